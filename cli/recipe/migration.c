#include "cli/recipe/migration.h"

#include <time.h>

#include "cli/common/ask.h"
#include "cli/common/fetch.h"
#include "cli/common/report.h"
#include "cli/recipe/recipe.h"
#include "core/base/os_time.h"
#include "core/machine/migration_state.h"
#include "core/machine/script.h"

enum { POLL_MS = 50, FIRST_REPORT_MS = 1000, REPORT_MS = 3000 };

/* Reads the node of a recipe's migration, or the note about its failure. */
static int fetch(const struct options *o, struct remote *remote, struct bytes name,
                 const char *suffix, struct fetched_node *n)
{
    return fetch_node(o, remote, n, SCRIPT_MIGRATIONS "/%.*s%s", PRINTED(name), suffix);
}

int migration_read_stamp(const struct options *o, struct remote *remote, struct bytes name,
                         struct recipe_stamp *stamp)
{
    struct fetched_node n = { 0 };
    const int code = fetch_node(o, remote, &n, SCRIPT_HISTORY "/%.*s", PRINTED(name));

    *stamp = recipe_stamp_decode(buf_bytes(&n.data));
    buf_fini(&n.data);
    return code == ERR_NO_NODE || code == ERR_NOT_PERMITTED ? 0 : code;
}

int migration_find(const struct options *o, struct remote *remote, struct bytes name,
                   bool *runs)
{
    struct fetched_node n = { 0 };
    const int code = fetch(o, remote, name, "", &n);

    *runs = code == 0;
    buf_fini(&n.data);
    return code == ERR_NO_NODE ? 0 : code;
}

int migration_reject_late_abort(const struct options *o, struct remote *remote,
                                struct bytes name, uint64_t since_zxid, uint64_t zxid)
{
    struct fetched_node n = { 0 };
    const int code = fetch(o, remote, name, SCRIPT_MIGRATION_FAILED, &n);

    buf_fini(&n.data);
    if (code == ERR_NO_NODE || (code == 0 && n.mzxid <= since_zxid)) return 0;
    if (code != 0) return ask_fail(o, code, remote->message);
    struct buf advice = { 0 };

    buf_printf(&advice,
               "the data migration of %.*s failed, which has already triggered an "
               "automatic rollback",
               PRINTED(name));
    if (zxid != 0) {
        buf_printf(&advice,
                   ". To restore an even older version, run `tidelock recipe rollback %s "
                   "%llu`",
                   o->words[0], (unsigned long long) zxid);
    }
    report_note(o->command, "nothing was changed: %.*s", PRINTED(advice));
    buf_fini(&advice);
    return CLI_CONFLICT;
}

static void report_progress(const struct options *o, struct remote *remote,
                            struct bytes name, struct bytes data)
{
    struct migration_state member, s;
    struct fetched_node lead = { 0 };
    struct buf text = { 0 };

    if (migration_state_decode(name, data, &member) &&
        fetch(o, remote, member.lead, "", &lead) == 0 &&
        migration_state_decode(member.lead, buf_bytes(&lead.data), &s)) {
        migration_describe(&text, &s);
        if (s.phase == MIGRATION_RUNNING) {
            buf_printf(&text,
                       "; to abort the migration, run `tidelock recipe rollback %.*s`",
                       PRINTED(s.lead));
        }
        report_note(o->command, "%.*s", PRINTED(text));
    }
    buf_fini(&lead.data);
    buf_fini(&text);
}

/* Waits for the recipe's migration to end. Returns ERR_NO_NODE once it has ended, or another
 * error code on failure. A migration that began after `zxid` belongs to another client and is
 * not awaited. */
static int await_end(const struct options *o, struct remote *remote, struct bytes name,
                     uint64_t zxid, struct fetched_node *n)
{
    const struct timespec pause = { .tv_nsec = POLL_MS * 1000000 };
    uint64_t report_ms = os_ms(CLOCK_MONOTONIC) + FIRST_REPORT_MS;
    int code;

    while ((code = fetch(o, remote, name, "", n)) == 0 && n->czxid <= zxid) {
        if (os_ms(CLOCK_MONOTONIC) >= report_ms) {
            report_progress(o, remote, name, buf_bytes(&n->data));
            report_ms = os_ms(CLOCK_MONOTONIC) + REPORT_MS;
        }
        nanosleep(&pause, NULL);
    }
    return code == 0 ? ERR_NO_NODE : code;
}

/* Reports that the migration's state could not be read. The message says that the recipe was
 * stored, so that the user does not retry. */
static int report_unknown(const struct options *o, struct remote *remote, struct bytes name,
                          int code)
{
    report_note(o->command,
                "%.*s was stored, but the command could not check whether a data migration "
                "is running; run `tidelock doctor`",
                PRINTED(name));
    return code == ERR_NOT_PERMITTED ? 0 : ask_fail(o, code, remote->message);
}

/* Prints why a migration failed. If another recipe in the same deployment caused the
 * failure, `reason` begins with that recipe's name, and the full reason is fetched from its
 * record. */
static void report_failure(const struct options *o, struct remote *remote,
                           struct bytes name, const struct fetched_node *reason)
{
    struct bytes why = buf_bytes(&reason->data), rest = why;
    const struct bytes culprit = bytes_cut(&rest, ':');
    struct fetched_node whole = { 0 };

    if (rest.len > 1 && recipe_name_is_legal(culprit) &&
        fetch(o, remote, culprit, SCRIPT_MIGRATION_FAILED, &whole) == 0 &&
        whole.mzxid == reason->mzxid) {
        name = culprit;
        why = buf_bytes(&whole.data);
    }
    report_note(o->command,
                "%.*s: the previous version was restored, because the recipe's data could "
                "not be migrated: %.*s",
                PRINTED(name), PRINTED(why));
    buf_fini(&whole.data);
}

int migration_await(const struct options *o, struct remote *remote, struct bytes name,
                    uint64_t zxid, bool *aborted)
{
    struct fetched_node n = { 0 };
    int code = await_end(o, remote, name, zxid, &n), status = 0;

    if (code == ERR_NO_NODE) {
        code = fetch(o, remote, name, SCRIPT_MIGRATION_FAILED, &n);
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
