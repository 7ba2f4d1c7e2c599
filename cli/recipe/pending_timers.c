#include "cli/recipe/pending_timers.h"

#include <inttypes.h>

#include "cli/common/ask.h"
#include "cli/common/children.h"
#include "cli/common/fetch.h"
#include "cli/common/report.h"
#include "cli/recipe/stored_sources.h"
#include "core/base/escape.h"
#include "core/base/errors.h"
#include "core/machine/later.h"

/* --- the functions of the stored recipe --- */

static bool read_functions(const struct options *o, struct remote *remote,
                           struct bytes name, struct buf *functions)
{
    struct stored_sources s = { .o = o, .remote = remote };
    struct bytes source;
    const bool loads =
        stored_sources_find(&s, name, &source) &&
        host_describe(name, source, (struct host_beside){ stored_sources_find, &s },
                      functions, NULL);

    stored_sources_fini(&s);
    return loads;
}

/* --- before the change --- */

void pending_timers_read(const struct options *o, struct remote *remote, struct bytes name,
                         struct pending_timers *p)
{
    struct fetched_node n = { 0 };
    struct buf path = { 0 };

    *p = (struct pending_timers){ 0 };
    for (int retries = 0; retries <= 1; retries++) {
        later_directory(&path, name, retries);
        if (fetch_node(o, remote, &n, "%.*s", PRINTED(path)) == 0) p->count += n.children;
    }
    if (p->count > 0) p->loads = read_functions(o, remote, name, &p->functions);
    buf_fini(&n.data);
    buf_fini(&path);
}

void pending_timers_fini(struct pending_timers *p)
{
    buf_fini(&p->functions);
}

/* --- after the change --- */

void pending_timers_report_removal(const struct options *o, struct bytes name,
                                   const struct pending_timers *p)
{
    if (p->count == 0) return;
    report_note(o->command, "%.*s: discarded %" PRIu64 " pending one-shot timer%s",
                PRINTED(name), p->count, p->count == 1 ? "" : "s");
}

/* Appends the `removed` functions that the timers in a directory call to `called`, each once. */
static void find_called(const struct options *o, struct remote *remote,
                        const struct buf *directory, const struct buf *removed,
                        struct buf *called)
{
    struct buf names = { 0 };
    struct fetched_node n = { 0 };
    int code = children_ask(o, remote, buf_bytes(directory), &names);

    for (struct reader r = reader_of(buf_bytes(&names));
         (code == 0 || code == ERR_NO_NODE) && reader_left(&r) > 0 &&
         called->len < removed->len;) {
        const struct bytes timer = read_bytes(&r, SIZE_MAX);
        struct later l;
        int64_t time_ms;

        code = fetch_node(o, remote, &n, "%.*s/%.*s", PRINTED(*directory), PRINTED(timer));
        if (code == 0 &&
            later_decode(timer, &(struct node){ .data = buf_bytes(&n.data) }, &l,
                         &time_ms) &&
            script_names_have(buf_bytes(removed), l.function) &&
            !script_names_have(buf_bytes(called), l.function)) {
            buf_put_bytes(called, l.function);
        }
    }
    buf_fini(&names);
    buf_fini(&n.data);
}

static void report_called(const struct options *o, struct remote *remote, struct bytes name,
                          const struct buf *removed)
{
    struct buf directory = { 0 }, called = { 0 };

    for (int retries = 0; retries <= 1; retries++) {
        later_directory(&directory, name, retries);
        find_called(o, remote, &directory, removed, &called);
    }
    for (struct reader r = reader_of(buf_bytes(&called)); reader_left(&r) > 0;) {
        report_note(
            o->command,
            "warning: pending timers will fail because they call %.*s.%s, which no longer "
            "exists. Restore that function, or discard the failed timers with `tidelock "
            "delete --recursive %.*s`",
            PRINTED(name), escape_text(read_bytes(&r, SIZE_MAX)).text, PRINTED(directory));
    }
    buf_fini(&directory);
    buf_fini(&called);
}

void pending_timers_report_orphans(const struct options *o, struct remote *remote,
                                   struct bytes name, const struct pending_timers *p)
{
    struct buf functions = { 0 }, removed = { 0 };

    if (p->count == 0) return;
    if (p->loads && read_functions(o, remote, name, &functions)) {
        for (struct reader r = reader_of(buf_bytes(&p->functions)); reader_left(&r) > 0;) {
            const struct bytes function = read_bytes(&r, SIZE_MAX);

            if (!script_names_have(buf_bytes(&functions), function))
                buf_put_bytes(&removed, function);
        }
    } else {
        report_note(
            o->command,
            "%.*s: the recipe or one of its libraries could not be read, so its pending "
            "timers were not checked; they may call functions that no longer exist",
            PRINTED(name));
    }
    if (removed.len > 0) report_called(o, remote, name, &removed);
    buf_fini(&functions);
    buf_fini(&removed);
}
