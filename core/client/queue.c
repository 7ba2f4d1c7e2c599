/* queue.c -- work queues: the recipe "queue". */
#include "core/client/built_in_grants.h"

static void build_add(struct client_call *call, tl_client *c, const char *path,
                      struct bytes item, int priority, const tl_guard *guard)
{
    call_recipe(call, c, METHOD_CALL, "queue.add", path, priority == -1 ? 1 : 2);
    call_member_bytes(call, "value", item.ptr, item.len);
    if (priority != -1) pack_int(call_member(call, "priority"), priority);
    call_guard(call, guard);
}

int tl_queue_add(tl_client *c, const char *path, const void *data, size_t len, int priority,
                 const tl_guard *guard)
{
    struct client_call call;

    build_add(&call, c, path, bytes_of(data, len), priority, guard);
    return call_wait(&call, &(struct call_out){ 0 });
}

uint64_t tl_queue_add_async(tl_client *c, const char *path, const void *data, size_t len,
                            int priority, const tl_guard *guard, tl_done_fn done, void *ctx)
{
    struct client_call call;

    build_add(&call, c, path, bytes_of(data, len), priority, guard);
    return call_ask(&call, done, ctx);
}

static void drop_item(char **data, size_t *len)
{
    tl_free(*data);
    *data = NULL;
    *len = 0;
}

int tl_queue_claim(tl_client *c, const char *path, uint32_t wait_ms, unsigned flags,
                   tl_lock *claim, char **data, size_t *len)
{
    struct client_call call;

    call_acquire(&call, c, &QUEUE_CLAIM, path, 0, flags);
    call_wait_limit(&call, wait_ms);
    const int code =
        call_wait(&call, &(struct call_out){ .lock = claim, .data = data, .len = len });

    if (code != 0) drop_item(data, len);
    return code;
}

uint64_t tl_queue_claim_async(tl_client *c, const char *path, uint32_t wait_ms,
                              unsigned flags, tl_done_fn done, void *ctx)
{
    struct client_call call;

    call_acquire(&call, c, &QUEUE_CLAIM, path, 0, flags);
    call_wait_limit(&call, wait_ms);
    return call_ask(&call, done, ctx);
}

int tl_queue_done(tl_client *c, const tl_lock *claim)
{
    return grant_release(c, &QUEUE_DONE, claim);
}

uint64_t tl_queue_done_async(tl_client *c, const tl_lock *claim, tl_done_fn done, void *ctx)
{
    return grant_release_async(c, &QUEUE_DONE, claim, done, ctx);
}

int tl_queue_give_back(tl_client *c, const tl_lock *claim)
{
    return grant_release(c, &QUEUE_GIVE_BACK, claim);
}

uint64_t tl_queue_give_back_async(tl_client *c, const tl_lock *claim, tl_done_fn done,
                                  void *ctx)
{
    return grant_release_async(c, &QUEUE_GIVE_BACK, claim, done, ctx);
}

static void build_unused(struct client_call *call, tl_client *c, const tl_lock *claim)
{
    call_give_back(call, c, &QUEUE_GIVE_BACK, claim, 1);
    pack_bool(call_member(call, "unused"), true);
}

int tl_queue_give_back_unused(tl_client *c, const tl_lock *claim)
{
    struct client_call call;

    build_unused(&call, c, claim);
    return call_wait(&call, &(struct call_out){ 0 });
}

uint64_t tl_queue_give_back_unused_async(tl_client *c, const tl_lock *claim,
                                         tl_done_fn done, void *ctx)
{
    struct client_call call;

    build_unused(&call, c, claim);
    return call_ask(&call, done, ctx);
}

/* A claim can be given back after a cancellation, unlike the result of `queue.take`. Once
 * `queue.done` may take effect, the caller must get the item, or it would be lost. */
int tl_queue_take(tl_client *c, const char *path, uint32_t wait_ms, unsigned flags,
                  char **data, size_t *len)
{
    CLIENT_RETAINED(c);
    tl_lock claim;
    int code = tl_queue_claim(c, path, wait_ms, flags, &claim, data, len);

    if (code != 0) return code;
    code = tl_queue_done(c, &claim);
    if (code == 0 || tl_maybe_done()) return 0;
    drop_item(data, len);
    return code;
}
