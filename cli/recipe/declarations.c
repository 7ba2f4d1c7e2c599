#include "cli/recipe/declarations.h"

#include <stdio.h>

#include "cli/common/ask.h"
#include "cli/common/report.h"
#include "cli/recipe/requires.h"
#include "cli/recipe/stored_sources.h"
#include "core/base/errors.h"
#include "lua/tools/tools.h"

/* From this format level on, every server checks declarations. */
enum { LEVEL_OF_DECLARATIONS = 3 };

/* --- from a cluster --- */

static void on_about(void *ctx, const msgpack_object *result)
{
    const msgpack_object *value = rpc_member(result, "value");

    if (value != NULL) pack_object(ctx, value);
}

static int query_about(const struct options *o, struct remote *remote, struct bytes name,
                       struct bytes function, struct buf *about)
{
    struct buf target = { 0 };
    struct ask a;

    buf_printf(&target, "%.*s.", PRINTED(name));
    if (function.ptr != NULL) buf_printf(&target, "%.*s.", PRINTED(function));
    buf_put_text(&target, SCRIPT_ABOUT);
    ask_init(&a, o, METHOD_QUERY, false);
    pack_str(&a.params, buf_bytes(&target));
    pack_nil(&a.params);
    a.args_count = 2;
    const int code = ask_send_once(&a, remote, on_about, about);

    buf_fini(&target);
    return code;
}

static bool load_stored(struct stored_sources *s, struct bytes name, struct buf *about)
{
    struct bytes source;
    const bool loads =
        stored_sources_find(s, name, &source) &&
        host_about(name, source, (struct host_beside){ stored_sources_find, s }, about,
                   NULL);

    stored_sources_fini(s);
    return loads;
}

int declarations_ask(const struct options *o, struct remote *remote, struct bytes name,
                     struct bytes function, struct buf *about)
{
    struct stored_sources s = { .o = o };

    if (remote != NULL) return query_about(o, remote, name, function, about);
    return load_stored(&s, name, about) ? 0 : ERR_NO_RECIPE;
}

/* --- before a put --- */

/* A library is found next to the file or, if it is not deployed together with it, in the cluster. */
struct put_libraries {
    struct host_beside files;
    struct stored_sources stored;
};

static bool find_library(void *ctx, struct bytes name, struct bytes *source)
{
    struct put_libraries *l = ctx;

    return (l->files.find != NULL && l->files.find(l->files.ctx, name, source)) ||
           stored_sources_find(&l->stored, name, source);
}

static bool load_new(const struct options *o, struct remote *remote, const char *file,
                     struct tool_input *input, struct bytes source, struct buf *about)
{
    struct libraries files;
    struct put_libraries l = { libraries_begin(&files, file),
                               { .o = o, .remote = remote } };
    const bool loads = host_about(input->recipe, source,
                                  (struct host_beside){ find_library, &l }, about, NULL);

    input->about = buf_bytes(about);
    stored_sources_fini(&l.stored);
    libraries_fini(&files);
    return loads;
}

/* Returns true if there is no breaking change. */
static bool report_breaks(const struct options *o, const struct tool_input *input)
{
    struct buf lines = { 0 };

    (void) tool_run("breaking", input, &lines);
    for (struct bytes rest = buf_bytes(&lines); rest.len > 0;) {
        const struct bytes line = bytes_cut(&rest, '\n');

        report_note(o->command, "warning: this can break callers of %.*s", PRINTED(line));
    }
    const bool compatible = lines.len == 0;

    buf_fini(&lines);
    return compatible;
}

/* A stored version that does not load has no callers to break. */
static int compare_with_stored(const struct options *o, struct remote *remote,
                               struct tool_input *input)
{
    struct buf before = { 0 };
    const int code =
        declarations_ask(o, remote, input->recipe, (struct bytes){ 0 }, &before);

    input->before = buf_bytes(&before);
    const bool compatible = code != 0 || before.len == 0 || report_breaks(o, input);

    buf_fini(&before);
    if (!options_given(o, FLAG_COMPATIBLE)) return 0;
    if (code != 0 && code != ERR_NO_RECIPE && code != ERR_SCRIPT_FAILED) {
        return ask_fail(o, code, remote->message);
    }
    if (compatible) return 0;
    report_note(o->command,
                "nothing was stored; omit --compatible to store the change anyway");
    return CLI_CONFLICT;
}

/* The servers reject a source that does not load, and report the reason. */
int declarations_review(const struct options *o, struct remote *remote, const char *file,
                        struct bytes name, struct bytes source)
{
    struct tool_input input = { .recipe = name };
    struct buf about = { 0 };
    int status = 0;

    if (load_new(o, remote, file, &input, source, &about)) {
        /* --shipped already accepts that other clients rely on the recipe. */
        if (!options_given(o, FLAG_SHIPPED) || options_given(o, FLAG_COMPATIBLE)) {
            status = compare_with_stored(o, remote, &input);
        }
    }
    buf_fini(&about);
    return status;
}
