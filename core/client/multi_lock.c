/* multi_lock.c -- several locks at once, and locks with a maximum hold time. */
#include <stdio.h>

#include "core/client/call.h"

static const char *check_arguments(const char *const *paths, size_t count,
                                   const tl_lock_options *o, tl_lock_watcher **watcher)
{
    if (paths == NULL || count == 0 || count > TL_LOCKS_MAX)
        return "the number of lock paths must be between 1 and 64";
    if (o->size != sizeof *o) return "options.size must be sizeof(tl_lock_options)";
    if (count > 1 && (o->flags & TL_REENTRANT) != 0)
        return "a reentrant lock cannot be acquired together with other locks";
    if (o->max_hold_ms != 0 && watcher == NULL)
        return "the option max_hold_ms requires a non-NULL `watcher` argument";
    return NULL;
}

static void build_acquire(struct client_call *call, tl_client *c, const char *const *paths,
                          size_t count, const tl_lock_options *o)
{
    const uint32_t more = 0u + (o->delay_ms != 0) + (o->max_hold_ms != 0);

    if (count == 1) {
        call_acquire(call, c, "lock.acquire", paths[0], more, o->flags);
    } else {
        call_function(call, c, METHOD_CALL, "lock.acquire_all");
        pack_map(call_arg(call), 1 + more + ((o->flags & TL_TRY) != 0));
        struct buf *list = call_member(call, "paths");

        pack_array(list, (uint32_t) count);
        for (size_t i = 0; i < count; i++) call_put_path(call, list, paths[i]);
        call_expect_grant(call, o->flags);
    }
    if (o->delay_ms != 0) {
        pack_uint(call_member(call, "delay"), o->delay_ms == TL_NO_DELAY ? 0 : o->delay_ms);
    }
    if (o->max_hold_ms != 0) pack_uint(call_member(call, "max_hold"), o->max_hold_ms);
    call_wait_limit(call, o->wait_ms);
}

/* `remaining_ms` counts from `sent_ms`. If the call has waited, much of it may have passed, and
 * a second call gets a current value. */
static int find_deadline(tl_client *c, const tl_lock *lock, uint64_t sent_ms,
                         int64_t remaining_ms, uint64_t *deadline_ms)
{
    const uint64_t now_ms = client_now_ms();
    struct client_call call;

    if (now_ms - sent_ms > (uint64_t) remaining_ms / HOLD_REFRESH_SHARE) {
        call_recipe(&call, c, METHOD_CALL, "lock.remaining", lock->path, 1);
        pack_uint(call_member(&call, "token"), lock->token);
        sent_ms = now_ms;
        const int code = call_wait_number(&call, "remaining", &remaining_ms);

        if (code != 0) return code;
    }
    *deadline_ms = sent_ms + (uint64_t) remaining_ms;
    if (client_now_ms() < *deadline_ms) return 0;
    return client_fail(ERR_NO_NODE, "the lock was granted, but its hold time ran out "
                                    "before the call returned");
}

static void build_release(struct client_call *call, tl_client *c, const tl_lock *locks,
                          size_t count)
{
    call_recipe(call, c, METHOD_CALL, "lock.release", locks[0].path, 2);
    struct buf *list = call_member(call, "paths");

    pack_array(list, (uint32_t) count);
    for (size_t i = 0; i < count; i++) call_put_path(call, list, locks[i].path);
    call->outcome = release_outcome_of("lock.release");
    call_end_grant(call, &(tl_guard){ locks[0].path, locks[0].token });
    for (size_t i = 1; i < count && call->code == 0; i++) {
        grant_mark_releasing(c, &(tl_guard){ locks[i].path, locks[i].token });
    }
}

uint64_t tl_lock_release_all_async(tl_client *c, const tl_lock *locks, size_t count,
                                   tl_done_fn done, void *ctx)
{
    struct client_call call;

    if (count == 1) return tl_lock_release_async(c, locks, done, ctx);
    if (count == 0 || count > TL_LOCKS_MAX) {
        call_function(&call, c, METHOD_CALL, "lock.release");
        call_fail(&call, ERR_BAD_PARAMS,
                  "the number of locks to release must be between 1 and 64");
    } else {
        build_release(&call, c, locks, count);
    }
    return call_ask(&call, done, ctx);
}

int tl_lock_release_all(tl_client *c, const tl_lock *locks, size_t count)
{
    struct client_call call;

    if (count == 1) return tl_lock_release(c, locks);
    if (count == 0 || count > TL_LOCKS_MAX)
        return client_fail(ERR_BAD_PARAMS,
                           "the number of locks to release must be between 1 and 64");
    build_release(&call, c, locks, count);
    return call_wait(&call, &(struct call_out){ 0 });
}

int tl_lock_acquire_all(tl_client *c, const char *const *paths, size_t count,
                        const tl_lock_options *options, tl_lock *locks,
                        tl_lock_watcher **watcher)
{
    const tl_lock_options *o =
        options != NULL ? options : &(tl_lock_options){ .size = sizeof *o };
    const char *why = check_arguments(paths, count, o, watcher);
    const uint64_t sent_ms = client_now_ms();
    struct client_call call;
    uint64_t deadline_ms = 0;
    int64_t remaining_ms;
    void *value = NULL;
    size_t len = 0;
    CLIENT_RETAINED(c);

    if (watcher != NULL) *watcher = NULL;
    if (why != NULL) return client_fail(ERR_BAD_OPTION, why);
    build_acquire(&call, c, paths, count, o);
    int code = call_wait(
        &call, &(struct call_out){ .lock = locks, .value = &value, .value_len = &len });
    const bool is_limited =
        code == 0 && tl_value_number(value, len, "remaining", &remaining_ms);

    tl_free(value);
    if (code != 0) return code;
    for (size_t i = 0; i < count; i++) {
        snprintf(locks[i].path, sizeof locks[i].path, "%s/holder", paths[i]);
        locks[i].token = locks[0].token;
    }
    if (watcher == NULL) return 0;
    if (is_limited) code = find_deadline(c, locks, sent_ms, remaining_ms, &deadline_ms);
    if (code == 0)
        code = tl_lock_watch_all(c, locks, count, deadline_ms, o->on_end, o->ctx, watcher);
    if (code != 0) (void) tl_lock_release_all_async(c, locks, count, NULL, NULL);
    return code;
}
