/* lock.c -- `tidelock lock PATH -- command`: runs a command while holding a lock: one of a
 * single holder, a semaphore (--limit), or a read-write lock (--shared, --exclusive). Several
 * paths are plain locks that are acquired together. With --call, it holds any declared grant. */
#include <stdlib.h>

#include "cli/commands.h"
#include "cli/coordination/hold.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "cli/exec/guardian.h"
#include "core/base/check.h"
#include "core/base/limits.h"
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

static void pack_paths(struct buf *params, const struct options *o)
{
    pack_cstr(params, o->words_count == 1 ? "path" : "paths");
    if (o->words_count > 1) pack_array(params, (uint32_t) o->words_count);
    for (size_t i = 0; i < o->words_count; i++) pack_cstr(params, o->words[i]);
}

/* The command runs for --max-hold, and the lock is held for as long as it takes to stop it. */
static void pack_max_hold(struct buf *params, const struct options *o)
{
    const uint64_t lease_ms = options_number(o, FLAG_SESSION_TIMEOUT, SESSION_TIMEOUT_DEFAULT_MS);

    if (!options_given(o, FLAG_MAX_HOLD)) return;
    pack_cstr(params, "max_hold");
    pack_uint(params, o->number[FLAG_MAX_HOLD] + guardian_stop_margin_ms((uint32_t) lease_ms));
}

/* --wait 0 does not wait at all; a lock that is not free is then answered with nil. */
static void pack_acquire(struct buf *params, const struct options *o)
{
    pack_map(params, 3u + options_given(o, FLAG_HOLDERS) + options_given(o, FLAG_MAX_HOLD) +
                         options_given(o, FLAG_MIN_HOLD) + options_given(o, FLAG_LABEL));
    pack_paths(params, o);
    if (options_given(o, FLAG_LABEL)) {
        pack_cstr(params, "label");
        pack_cstr(params, o->text[FLAG_LABEL]);
    }
    pack_max_hold(params, o);
    pack_number(params, "min_hold", o, FLAG_MIN_HOLD);
    pack_cstr(params, "try");
    pack_bool(params, options_number(o, FLAG_WAIT, 1) == 0);
    pack_number(params, "limit", o, FLAG_HOLDERS);
    /* An explicit delay also follows a release by another client, while the command runs. */
    pack_cstr(params, "delay");
    pack_uint(params, options_number(o, FLAG_DELAY, DELAY_MS_DEFAULT));
}

static void export_holder_nodes(const struct options *o)
{
    struct buf list = { 0 };

    unsetenv("TIDELOCK_LOCK_PATHS");
    unsetenv("TIDELOCK_LOCK_RESULT");
    if (o->words_count == 1) return;
    for (size_t i = 0; i < o->words_count; i++) buf_printf(&list, "%s/holder\n", o->words[i]);
    buf_put_u8(&list, 0);
    CHECK(setenv("TIDELOCK_LOCK_PATHS", (const char *) list.ptr, 1) == 0);
    buf_fini(&list);
}

static const struct hold_kind ANY_LOCK = {
    .given_back = "released",
    .name = "the lock",
    .meanwhile = "the lock remains held",
    .variable_path = "TIDELOCK_LOCK_PATH",
    .variable_token = "TIDELOCK_LOCK_TOKEN",
};

/* --- a declared grant --- */

/* --wait 0, --max-hold, --min-hold and --value replace the members `try`, `max_hold`, `min_hold` and `value`. */
static void pack_members(struct buf *params, msgpack_object_map map, const struct options *o)
{
    const bool try_only = options_number(o, FLAG_WAIT, 1) == 0;
    const bool is_limited = options_given(o, FLAG_MAX_HOLD), is_kept = options_given(o, FLAG_MIN_HOLD);
    const char *value = options_text(o, FLAG_CANDIDATE, NULL);
    struct buf members = { 0 };
    uint32_t count = 0;

    for (uint32_t i = 0; i < map.size; i++) {
        if (try_only && bytes_equal(rpc_bytes(&map.ptr[i].key), BYTES_LIT("try"))) continue;
        if (is_limited && bytes_equal(rpc_bytes(&map.ptr[i].key), BYTES_LIT("max_hold"))) continue;
        if (is_kept && bytes_equal(rpc_bytes(&map.ptr[i].key), BYTES_LIT("min_hold"))) continue;
        if (value != NULL && bytes_equal(rpc_bytes(&map.ptr[i].key), BYTES_LIT("value"))) continue;
        pack_object(&members, &map.ptr[i].key);
        pack_object(&members, &map.ptr[i].val);
        count++;
    }
    pack_map(params, count + try_only + is_limited + is_kept + (value != NULL));
    if (value != NULL) {
        pack_cstr(params, "value");
        pack_cstr(params, value);
    }
    pack_max_hold(params, o);
    buf_put_bytes_raw(params, buf_bytes(&members));
    buf_fini(&members);
    pack_number(params, "min_hold", o, FLAG_MIN_HOLD);
    if (!try_only) return;
    pack_cstr(params, "try");
    pack_bool(params, true);
}

/* Returns NULL, or what is wrong with the JSON. */
static const char *try_pack_call(struct buf *params, const struct options *o)
{
    const char *why = NULL;
    struct buf packed = { 0 };
    msgpack_unpacked args;

    msgpack_unpacked_init(&args);
    if (json_to_msgpack(bytes_str(o->words_count > 0 ? o->words[0] : "{}"), &packed, &why)) {
        (void) msgpack_unpack_next(&args, (const char *) packed.ptr, packed.len, NULL);
        why = args.data.type == MSGPACK_OBJECT_MAP ? NULL : "it is another value";
        if (why == NULL) pack_members(params, args.data.via.map, o);
    }
    msgpack_unpacked_destroy(&args);
    buf_fini(&packed);
    return why;
}

static void pack_call(struct buf *params, const struct options *o)
{
    (void) try_pack_call(params, o); /* lock_hold_declared() has checked it */
}

int lock_hold_declared(const struct options *o, struct hold_kind lock)
{
    struct buf unused = { 0 };
    const char *why = o->words_count > 1 ? "there are several" : try_pack_call(&unused, o);

    buf_fini(&unused);
    if (!is_plain_lock(o) || options_given(o, FLAG_DELAY) || options_given(o, FLAG_LABEL) ||
        options_given(o, FLAG_OBSERVE)) {
        return report_usage(o->command,
                            "--call cannot be combined with --limit, --shared, --exclusive, "
                            "--delay, --label or --observe; pass the function's own arguments");
    }
    if (why != NULL) {
        return report_usage(o->command,
                            "--call takes one JSON object, such as '{\"path\": \"/x\"}': %s", why);
    }
    lock.take = o->text[FLAG_CALL];
    lock.pack_take = pack_call;
    lock.give_back = NULL;
    lock.given_back = "released";
    return hold_run(o, &lock);
}

/* --- the built-in locks --- */

static int hold_built_in(const struct options *o)
{
    struct hold_kind lock = ANY_LOCK;
    const bool limit = options_given(o, FLAG_HOLDERS),
               shared = options_given(o, FLAG_SHARED);
    const bool exclusive = options_given(o, FLAG_EXCLUSIVE);

    if (limit + shared + exclusive > 1) {
        return report_usage(o->command, "pass only one of --limit, --shared and --exclusive");
    }
    if (!is_plain_lock(o) && (o->words_count > 1 || options_given(o, FLAG_MAX_HOLD))) {
        return report_usage(o->command, "--limit, --shared and --exclusive cannot be "
                                        "combined with several PATHs or with --max-hold");
    }
    lock.take = o->words_count > 1 ? "lock.acquire_all" : "lock.acquire";
    lock.pack_take = pack_acquire;
    lock.give_back = "lock.release";
    lock.remaining = "lock.remaining";
    if (limit) {
        lock.take = "semaphore.acquire";
        lock.give_back = "semaphore.release";
    } else if (shared || exclusive) {
        lock.take = shared ? "rwlock.read" : "rwlock.write";
        lock.give_back = "rwlock.release";
    }
    export_holder_nodes(o);
    return hold_run(o, &lock);
}

int command_lock(const struct options *o)
{
    struct hold_kind declared = ANY_LOCK;

    declared.variable_paths = "TIDELOCK_LOCK_PATHS";
    declared.variable_result = "TIDELOCK_LOCK_RESULT";
    if (options_given(o, FLAG_CALL)) return lock_hold_declared(o, declared);
    if (o->words_count > 0) return hold_built_in(o);
    return report_usage(o->command, "an argument is missing; usage: tidelock lock PATH ... -- COMMAND ...");
}
