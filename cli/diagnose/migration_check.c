#include "cli/diagnose/migration_check.h"

#include "cli/common/ask.h"
#include "cli/common/children.h"
#include "cli/common/fetch.h"
#include "cli/common/report.h"
#include "core/machine/migration_state.h"
#include "core/machine/script.h"

enum { CHECK_TIMEOUT_MS = 2000 };

static void finding_add(struct findings *f, const struct migration_state *s,
                        uint64_t since_ms)
{
    struct buf what = { 0 }, to_do = { 0 };

    migration_describe(&what, s);
    if (s->phase == MIGRATION_RUNNING) {
        buf_printf(&to_do,
                   "wait for the migration to finish, or abort it with `tidelock recipe "
                   "rollback %.*s`",
                   PRINTED(s->lead));
    } else {
        buf_put_text(&to_do, "wait for the migration to finish");
    }
    buf_put_u8(&to_do, '\0');
    findings_add(f, FINDING_WARN, "migration", (const char *) to_do.ptr,
                 "recipe %.*s; calls to this recipe have been blocked since %s",
                 PRINTED(what), report_time(since_ms).text);
    buf_fini(&what);
    buf_fini(&to_do);
}

static int check_all(struct findings *f, const struct options *o, struct remote *remote)
{
    struct buf names = { 0 };
    struct fetched_node n = { 0 };
    struct migration_state s;
    int code = children_ask(o, remote, BYTES_LIT(SCRIPT_MIGRATIONS), &names);

    for (struct reader r = reader_of(buf_bytes(&names));
         code == 0 && reader_left(&r) > 0;) {
        const struct bytes name = read_bytes(&r, SIZE_MAX);

        if (memchr(name.ptr, '.', name.len) != NULL) continue;
        code = fetch_node(o, remote, &n, SCRIPT_MIGRATIONS "/%.*s", PRINTED(name));
        if (code == 0 && migration_state_decode(name, buf_bytes(&n.data), &s) &&
            bytes_equal(s.lead, name)) {
            finding_add(f, &s, n.ctime_ms);
        }
        if (code == ERR_NO_NODE) code = 0;
    }
    buf_fini(&names);
    buf_fini(&n.data);
    return code == ERR_NO_NODE ? 0 : code;
}

void migration_check(struct findings *f, const struct options *o)
{
    struct options brief = *o;
    struct remote remote;

    if (brief.timeout_ms > CHECK_TIMEOUT_MS) brief.timeout_ms = CHECK_TIMEOUT_MS;
    int code = remote_open(&remote, &brief, 0);

    if (code == 0) {
        code = check_all(f, &brief, &remote);
        remote_close(&remote);
    }
    if (code == 0) return;
    findings_add(
        f, code == ERR_NOT_PERMITTED ? FINDING_SKIPPED : FINDING_WARN, "migration", NULL,
        "recipe migrations were not checked: reading " SCRIPT_MIGRATIONS " failed with %s",
        error_name(code));
}
