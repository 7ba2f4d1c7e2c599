/* multi_lock.c -- several locks at once, and locks with a maximum hold time. */
#include <stdio.h>

#include "core/client/built_in_grants.h"

static const char *check_arguments(const char *const *paths, size_t count,
                                   const tl_lock_options *o, tl_lock_watcher **watcher)
{
    if (paths == NULL || count == 0 || count > TL_LOCKS_MAX)
        return "the number of lock paths must be between 1 and 64";
    if (o->size != sizeof *o && o->size != offsetof(tl_lock_options, label))
        return "options.size must be sizeof(tl_lock_options)";
    if (count > 1 && (o->flags & TL_REENTRANT) != 0)
        return "a reentrant lock cannot be acquired together with other locks";
    if (o->max_hold_ms != 0 && watcher == NULL)
        return "the option max_hold_ms requires a non-NULL `watcher` argument";
    return NULL;
}

static void build_acquire(struct client_call *call, tl_client *c, const char *const *paths,
                          size_t count, const tl_lock_options *o)
{
    const char *label = o->size == sizeof *o ? o->label : NULL;
    const uint32_t min_hold_ms = o->size == sizeof *o ? o->min_hold_ms : 0;
    const uint32_t more = 0u + (o->delay_ms != 0) + (o->max_hold_ms != 0) +
                          (min_hold_ms != 0) + (label != NULL);

    if (count == 1) {
        call_acquire(call, c, &LOCK_ACQUIRE, paths[0], more, o->flags);
    } else {
        call_function(call, c, METHOD_CALL, LOCK_ACQUIRE_ALL.name);
        pack_map(call_arg(call), 1 + more + call_flags_count(o->flags));
        struct buf *list = call_member(call, "paths");

        pack_array(list, (uint32_t) count);
        for (size_t i = 0; i < count; i++) call_put_path(call, list, paths[i]);
        call_expect_grant(call, &LOCK_ACQUIRE_ALL, o->flags);
    }
    if (o->delay_ms != 0) {
        pack_uint(call_member(call, "delay"), o->delay_ms == TL_NO_DELAY ? 0 : o->delay_ms);
    }
    if (o->max_hold_ms != 0) pack_uint(call_member(call, "max_hold"), o->max_hold_ms);
    if (min_hold_ms != 0) pack_uint(call_member(call, "min_hold"), min_hold_ms);
    if (label != NULL) pack_cstr(call_member(call, "label"), label);
    call_wait_limit(call, o->wait_ms);
}

static void build_release(struct client_call *call, tl_client *c, const tl_lock *locks,
                          size_t count)
{
    call_give_back(call, c, &LOCK_RELEASE, &locks[0], 1);
    struct buf *list = call_member(call, "paths");

    pack_array(list, (uint32_t) count);
    for (size_t i = 0; i < count; i++) call_put_path(call, list, locks[i].path);
}

uint64_t tl_lock_release_all_async(tl_client *c, const tl_lock *locks, size_t count,
                                   tl_done_fn done, void *ctx)
{
    struct client_call call;

    if (count == 1) return tl_lock_release_async(c, locks, done, ctx);
    if (count == 0 || count > TL_LOCKS_MAX) {
        call_function(&call, c, METHOD_CALL, LOCK_RELEASE.name);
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
    struct client_call call;
    CLIENT_RETAINED(c);

    if (watcher != NULL) *watcher = NULL;
    if (why != NULL) return client_fail(ERR_BAD_OPTION, why);
    build_acquire(&call, c, paths, count, o);
    int code = call_wait(&call, &(struct call_out){ .lock = locks });

    if (code != 0) return code;
    for (size_t i = 0; i < count; i++) {
        snprintf(locks[i].path, sizeof locks[i].path, "%s/holder", paths[i]);
        locks[i].token = locks[0].token;
    }
    if (watcher == NULL) return 0;
    code = tl_lock_watch_all(c, locks, count, 0, o->on_end, o->ctx, watcher);
    if (code != 0) (void) tl_lock_release_all_async(c, locks, count, NULL, NULL);
    return code;
}
