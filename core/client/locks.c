/* locks.c -- read-write locks and semaphores: the recipes "rwlock" and "semaphore". */
#include "core/client/built_in_grants.h"

static void build_rwlock(struct client_call *call, tl_client *c,
                         const struct grant_function *function, const char *path,
                         uint32_t wait_ms, unsigned flags)
{
    call_acquire(call, c, function, path, 0, flags);
    call_wait_limit(call, wait_ms);
}

int tl_rwlock_read(tl_client *c, const char *path, uint32_t wait_ms, unsigned flags,
                   tl_lock *lock)
{
    struct client_call call;

    build_rwlock(&call, c, &RWLOCK_READ, path, wait_ms, flags);
    return call_wait(&call, &(struct call_out){ .lock = lock });
}

uint64_t tl_rwlock_read_async(tl_client *c, const char *path, uint32_t wait_ms,
                              unsigned flags, tl_done_fn done, void *ctx)
{
    struct client_call call;

    build_rwlock(&call, c, &RWLOCK_READ, path, wait_ms, flags);
    return call_ask(&call, done, ctx);
}

int tl_rwlock_write(tl_client *c, const char *path, uint32_t wait_ms, unsigned flags,
                    tl_lock *lock)
{
    struct client_call call;

    build_rwlock(&call, c, &RWLOCK_WRITE, path, wait_ms, flags);
    return call_wait(&call, &(struct call_out){ .lock = lock });
}

uint64_t tl_rwlock_write_async(tl_client *c, const char *path, uint32_t wait_ms,
                               unsigned flags, tl_done_fn done, void *ctx)
{
    struct client_call call;

    build_rwlock(&call, c, &RWLOCK_WRITE, path, wait_ms, flags);
    return call_ask(&call, done, ctx);
}

int tl_rwlock_release(tl_client *c, const tl_lock *lock)
{
    return grant_release(c, &RWLOCK_RELEASE, lock);
}

uint64_t tl_rwlock_release_async(tl_client *c, const tl_lock *lock, tl_done_fn done,
                                 void *ctx)
{
    return grant_release_async(c, &RWLOCK_RELEASE, lock, done, ctx);
}

/* --- semaphores --- */

static void build_semaphore(struct client_call *call, tl_client *c, const char *path,
                            uint32_t limit, uint32_t weight, unsigned flags)
{
    call_acquire(call, c, &SEMAPHORE_ACQUIRE, path, 0u + (limit != 0) + (weight != 0),
                 flags);
    if (limit != 0) pack_uint(call_member(call, "limit"), limit);
    if (weight != 0) pack_uint(call_member(call, "weight"), weight);
}

int tl_semaphore_acquire(tl_client *c, const char *path, uint32_t limit, uint32_t weight,
                         uint32_t wait_ms, unsigned flags, tl_lock *permit)
{
    struct client_call call;

    build_semaphore(&call, c, path, limit, weight, flags);
    call_wait_limit(&call, wait_ms);
    return call_wait(&call, &(struct call_out){ .lock = permit });
}

uint64_t tl_semaphore_acquire_async(tl_client *c, const char *path, uint32_t limit,
                                    uint32_t weight, uint32_t wait_ms, unsigned flags,
                                    tl_done_fn done, void *ctx)
{
    struct client_call call;

    build_semaphore(&call, c, path, limit, weight, flags);
    call_wait_limit(&call, wait_ms);
    return call_ask(&call, done, ctx);
}

int tl_semaphore_release(tl_client *c, const tl_lock *permit)
{
    return grant_release(c, &SEMAPHORE_RELEASE, permit);
}

uint64_t tl_semaphore_release_async(tl_client *c, const tl_lock *permit, tl_done_fn done,
                                    void *ctx)
{
    return grant_release_async(c, &SEMAPHORE_RELEASE, permit, done, ctx);
}
