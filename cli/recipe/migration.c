#include "cli/recipe/migration.h"

#include <time.h>

#include "cli/common/ask.h"
#include "cli/common/report.h"
#include "cli/recipe/recipe.h"
#include "core/base/os_time.h"
#include "core/machine/migration_state.h"
#include "core/machine/script.h"

enum { POLL_MS = 50, FIRST_REPORT_MS = 1000, REPORT_MS = 3000 };

struct fetched {
    struct buf data;
    uint64_t czxid, mzxid;
};

static void on_node(void *ctx, const msgpack_object *result)
{
    const msgpack_object *stat = rpc_member(result, "stat");
    struct fetched *n = ctx;

    buf_put_bytes_raw(&n->data, rpc_bytes(rpc_member(result, "data")));
    n->czxid = rpc_uint(rpc_member(stat, "czxid"), 0);
    n->mzxid = rpc_uint(rpc_member(stat, "mzxid"), 0);
}

/* Reads DIRECTORY/<name><suffix>. Returns 0, ERR_NO_NODE, or another code. */
static int fetch(const struct options *o, struct remote *remote, const char *directory,
                 struct bytes name, const char *suffix, struct fetched *n)
{
    struct buf path = { 0 };
    struct ask a;

    buf_printf(&path, "%s/%.*s%s", directory, (int) name.len, (const char *) name.ptr,
               suffix);
    ask_init(&a, o, METHOD_GET, false);
    pack_str(&a.params, buf_bytes(&path));
    a.args_count = 1;
    buf_clear(&n->data);
    const int code = ask_send(&a, remote, on_node, n);

    ask_fini(&a);
    buf_fini(&path);
    return code;
}

int migration_read_stamp(const struct options *o, struct remote *remote, struct bytes name,
                         struct recipe_stamp *stamp)
{
    struct fetched n = { 0 };
    const int code = fetch(o, remote, SCRIPT_HISTORY, name, "", &n);

    *stamp = recipe_stamp_decode(buf_bytes(&n.data));
    buf_fini(&n.data);
    return code == ERR_NO_NODE || code == ERR_NOT_PERMITTED ? 0 : code;
}

int migration_find(const struct options *o, struct remote *remote, struct bytes name,
                   bool *runs)
{
    struct fetched n = { 0 };
    const int code = fetch(o, remote, SCRIPT_MIGRATIONS, name, "", &n);

    *runs = code == 0;
    buf_fini(&n.data);
    return code == ERR_NO_NODE ? 0 : code;
}

int migration_reject_late_abort(const struct options *o, struct remote *remote,
                                struct bytes name, uint64_t since_zxid, uint64_t zxid)
{
    struct fetched n = { 0 };
    const int code = fetch(o, remote, SCRIPT_MIGRATIONS, name, SCRIPT_MIGRATION_FAILED, &n);

    buf_fini(&n.data);
    if (code == ERR_NO_NODE || (code == 0 && n.mzxid <= since_zxid)) return 0;
    if (code != 0) return ask_fail(o, code, remote->message);
    struct buf advice = { 0 };

    buf_printf(&advice,
               "the data migration of %.*s failed, which has already triggered an "
               "automatic rollback",
               (int) name.len, (const char *) name.ptr);
    if (zxid != 0) {
        buf_printf(&advice,
                   ". To restore an even older version, run `tidelock recipe rollback %s "
                   "%llu`",
                   o->words[0], (unsigned long long) zxid);
    }
    report_note(o->command, "nothing was changed: %.*s", (int) advice.len,
                (const char *) advice.ptr);
    buf_fini(&advice);
    return CLI_CONFLICT;
}

static void report_progress(const struct options *o, struct remote *remote,
                            struct bytes name, struct bytes data)
{
    struct migration_state member, s;
    struct fetched lead = { 0 };
    struct buf text = { 0 };

    if (migration_state_decode(name, data, &member) &&
        fetch(o, remote, SCRIPT_MIGRATIONS, member.lead, "", &lead) == 0 &&
        migration_state_decode(member.lead, buf_bytes(&lead.data), &s)) {
        migration_describe(&text, &s);
        if (s.phase == MIGRATION_RUNNING) {
            buf_printf(&text,
                       "; to abort the migration, run `tidelock recipe rollback %.*s`",
                       (int) s.lead.len, (const char *) s.lead.ptr);
        }
        report_note(o->command, "%.*s", (int) text.len, (const char *) text.ptr);
    }
    buf_fini(&lead.data);
    buf_fini(&text);
}

static uint64_t now_ms(void)
{
    return os_ns(CLOCK_MONOTONIC) / 1000000;
}

/* Returns ERR_NO_NODE when the migration is over, or another error. A migration that began after
 * `zxid` is another client's. */
static int await_end(const struct options *o, struct remote *remote, struct bytes name,
                     uint64_t zxid, struct fetched *n)
{
    const struct timespec pause = { .tv_nsec = POLL_MS * 1000000 };
    uint64_t report_ms = now_ms() + FIRST_REPORT_MS;
    int code;

    while ((code = fetch(o, remote, SCRIPT_MIGRATIONS, name, "", n)) == 0 &&
           n->czxid <= zxid) {
        if (now_ms() >= report_ms) {
            report_progress(o, remote, name, buf_bytes(&n->data));
            report_ms = now_ms() + REPORT_MS;
        }
        nanosleep(&pause, NULL);
    }
    return code == 0 ? ERR_NO_NODE : code;
}

/* The write has succeeded, so a failure to read the migration's state must not suggest a retry. */
static int report_unknown(const struct options *o, struct remote *remote, struct bytes name,
                          int code)
{
    report_note(o->command,
                "%.*s was stored, but the command could not check whether a data migration "
                "is running; run `tidelock doctor`",
                (int) name.len, (const char *) name.ptr);
    return code == ERR_NOT_PERMITTED ? 0 : ask_fail(o, code, remote->message);
}

/* In the other recipes of the put, the reason is shortened and begins with the name of the recipe
 * whose function failed. */
static void report_failure(const struct options *o, struct remote *remote,
                           struct bytes name, const struct fetched *reason)
{
    struct bytes why = buf_bytes(&reason->data), rest = why;
    const struct bytes culprit = bytes_cut(&rest, ':');
    struct fetched whole = { 0 };

    if (rest.len > 1 && recipe_name_is_legal(culprit) &&
        fetch(o, remote, SCRIPT_MIGRATIONS, culprit, SCRIPT_MIGRATION_FAILED, &whole) ==
            0 &&
        whole.mzxid == reason->mzxid) {
        name = culprit;
        why = buf_bytes(&whole.data);
    }
    report_note(o->command,
                "%.*s: the previous version was restored, because the recipe's data could "
                "not be migrated: %.*s",
                (int) name.len, (const char *) name.ptr, (int) why.len,
                (const char *) why.ptr);
    buf_fini(&whole.data);
}

int migration_await(const struct options *o, struct remote *remote, struct bytes name,
                    uint64_t zxid, bool *aborted)
{
    struct fetched n = { 0 };
    int code = await_end(o, remote, name, zxid, &n), status = 0;

    if (code == ERR_NO_NODE) {
        code = fetch(o, remote, SCRIPT_MIGRATIONS, name, SCRIPT_MIGRATION_FAILED, &n);
    }
    if (code == 0 && n.mzxid == zxid && !*aborted) {
        report_note(o->command,
                    "the data migration was aborted, and the previous recipe code and data "
                    "were restored");
        *aborted = true;
    } else if (code == 0 && n.mzxid > zxid) {
        report_failure(o, remote, name, &n);
        status = CLI_FAILED;
    } else if (code != 0 && code != ERR_NO_NODE) {
        status = report_unknown(o, remote, name, code);
    }
    buf_fini(&n.data);
    return status;
}
