/* lock.c -- `tidelock lock PATH -- command`: runs a command while holding a lock: one of a
 * single holder, a semaphore (--limit), or a read-write lock (--shared, --exclusive). */
#include "cli/commands.h"
#include "cli/coordination/hold.h"
#include "cli/common/report.h"
#include "core/rpc/rpc.h"

static void pack_number(struct buf *params, const char *name, const struct options *o,
                        enum flag flag)
{
    if (!options_given(o, flag)) return;
    pack_cstr(params, name);
    pack_uint(params, o->number[flag]);
}

enum { DELAY_MS_DEFAULT = 5000 };

static bool is_plain_lock(const struct options *o)
{
    return !options_given(o, FLAG_HOLDERS) && !options_given(o, FLAG_SHARED) &&
           !options_given(o, FLAG_EXCLUSIVE);
}

/* --wait 0 does not wait at all; a lock that is not free is then answered with nil. */
static void pack_acquire(struct buf *params, const struct options *o)
{
    pack_map(params, 2u + options_given(o, FLAG_HOLDERS) + is_plain_lock(o));
    pack_cstr(params, "path");
    pack_cstr(params, o->words[0]);
    pack_cstr(params, "try");
    pack_bool(params, options_number(o, FLAG_WAIT, 1) == 0);
    pack_number(params, "limit", o, FLAG_HOLDERS);
    if (!is_plain_lock(o)) return;
    /* An explicit delay also follows a release by another client, while the command runs. */
    pack_cstr(params, "delay");
    pack_uint(params, options_number(o, FLAG_DELAY, DELAY_MS_DEFAULT));
}

int command_lock(const struct options *o)
{
    struct hold_kind lock = {
        .take = "lock.acquire",
        .pack_take = pack_acquire,
        .give_back = "lock.release",
        .name = "the lock",
        .meanwhile = "the lock remains held",
        .variable_path = "TIDELOCK_LOCK_PATH",
        .variable_token = "TIDELOCK_LOCK_TOKEN",
    };
    const bool limit = options_given(o, FLAG_HOLDERS),
               shared = options_given(o, FLAG_SHARED);
    const bool exclusive = options_given(o, FLAG_EXCLUSIVE);

    if (limit + shared + exclusive + options_given(o, FLAG_DELAY) > 1) {
        return report_usage(o->command,
                            "pass only one of --limit, --shared, --exclusive and --delay");
    }
    if (limit) {
        lock.take = "semaphore.acquire";
        lock.give_back = "semaphore.release";
    } else if (shared || exclusive) {
        lock.take = shared ? "rwlock.read" : "rwlock.write";
        lock.give_back = "rwlock.release";
    }
    return hold_run(o, &lock);
}
