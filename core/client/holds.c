/* holds.c -- remembers what the client has been granted and has not released. A tl_lock is a
 * plain value, so this is where its deadline, its other nodes and its release function are found. */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/client/grants.h"

struct hold *hold_find(const tl_client *c, uint64_t token)
{
    if (c->holds.count == 0) return NULL;
    for (struct table_link *at = table_chain(&c->holds, hash_u64(token, 0)); at != NULL;
         at = at->next) {
        struct hold *h = CONTAINER_OF(at, struct hold, by_token);

        if (h->token == token) return h;
    }
    return NULL;
}

static bool repeats_prefix(const tl_client *c, const msgpack_object *path)
{
    return c->prefix[0] != '\0' && prefix_covers(c, prefix_strip(c, rpc_bytes(path)));
}

msgpack_object_array grant_paths(const msgpack_object *grant)
{
    const msgpack_object *paths = rpc_member(grant, "paths");

    return paths != NULL && paths->type == MSGPACK_OBJECT_ARRAY
               ? paths->via.array
               : (msgpack_object_array){ 0 };
}

static void take_paths(tl_client *c, struct hold *h, msgpack_object_array paths)
{
    for (uint32_t i = 0; i < paths.size; i++) {
        buf_put_bytes(&h->paths, rpc_bytes(&paths.ptr[i]));
        h->repeats_prefix |= repeats_prefix(c, &paths.ptr[i]);
    }
    if (paths.size > 0) c->multi_locks++;
}

struct hold *hold_add(tl_client *c, const msgpack_object *grant,
                      const struct grant_function *release, struct bytes release_name)
{
    const uint64_t token = rpc_uint(rpc_member(grant, "token"), 0);
    const struct bytes path = rpc_bytes(rpc_member(grant, "path"));
    struct hold *h = mem_zalloc(sizeof *h + release_name.len + 1 + path.len);

    *h = (struct hold){
        .token = token, .count = 1, .deadline_ms = NEVER_MS, .release = release
    };
    h->release_name = memcpy(h + 1, release_name.ptr, release_name.len);
    h->path = bytes_of(h->release_name + release_name.len + 1, path.len);
    if (path.len > 0) memcpy(h->release_name + release_name.len + 1, path.ptr, path.len);
    list_init(&h->in_fence);
    grant_pack(&h->release_args, grant, 0);
    h->repeats_prefix = repeats_prefix(c, rpc_member(grant, "path"));
    take_paths(c, h, grant_paths(grant));
    table_add(&c->holds, &h->by_token, hash_u64(token, 0));
    return h;
}

static void hold_free(tl_client *c, struct hold *h)
{
    if (h->paths.ptr != NULL) c->multi_locks--;
    table_remove(&c->holds, &h->by_token);
    list_remove(&h->in_fence);
    buf_fini(&h->paths);
    buf_fini(&h->release_args);
    free(h);
}

static bool drop_path(struct buf *paths, struct bytes path)
{
    struct reader r = reader_of(buf_bytes(paths));

    for (size_t left; (left = reader_left(&r)) > 0;) {
        if (!bytes_equal(read_bytes(&r, SIZE_MAX), path)) continue;
        memmove(paths->ptr + paths->len - left, paths->ptr + paths->len - reader_left(&r),
                reader_left(&r));
        paths->len -= left - reader_left(&r);
        return true;
    }
    return false;
}

static bool drop_paths(struct hold *h, const msgpack_object *grant)
{
    const msgpack_object_array paths = grant_paths(grant);
    bool dropped = drop_path(&h->paths, rpc_bytes(rpc_member(grant, "path")));

    for (uint32_t i = 0; i < paths.size; i++)
        dropped |= drop_path(&h->paths, rpc_bytes(&paths.ptr[i]));
    return dropped;
}

bool hold_release(tl_client *c, const msgpack_object *grant)
{
    struct hold *h = hold_find(c, rpc_uint(rpc_member(grant, "token"), 0));

    if (h == NULL) return false;
    if (h->count > 1) {
        h->count--;
        return true;
    }
    if (h->paths.len > 0 && !drop_paths(h, grant)) return false;
    if (h->paths.len == 0) hold_free(c, h);
    return true;
}

void hold_forget(tl_client *c, uint64_t token)
{
    if (hold_find(c, token) != NULL) hold_free(c, hold_find(c, token));
}

size_t holds_count(const tl_client *c)
{
    size_t count = 0;

    for (size_t i = 0; i < c->holds.size; i++) {
        for (struct table_link *at = c->holds.chains[i]; at != NULL; at = at->next) {
            count += !CONTAINER_OF(at, struct hold, by_token)->lost;
        }
    }
    return count;
}

void holds_clear(tl_client *c)
{
    for (size_t i = 0; c->holds.count > 0; i++) {
        while (c->holds.chains[i] != NULL) {
            hold_free(c, CONTAINER_OF(c->holds.chains[i], struct hold, by_token));
        }
    }
}

void holds_expire(tl_client *c)
{
    for (size_t i = 0; i < c->holds.size; i++) {
        for (struct table_link *at = c->holds.chains[i], *next; at != NULL; at = next) {
            struct hold *h = CONTAINER_OF(at, struct hold, by_token);

            next = at->next;
            h->lost = h->has_expired = true;
            if (list_empty(&h->in_fence)) hold_free(c, h);
        }
    }
}

void holds_acknowledge(tl_client *c)
{
    LIST_EACH_SAFE(at, after, &c->fence)
    {
        struct hold *h = CONTAINER_OF(at, struct hold, in_fence);

        if (h->has_expired && !h->in_block) hold_free(c, h);
    }
}

void hold_set_fence(tl_client *c, struct hold *h, bool fences)
{
    if (h == NULL) return;
    list_remove(&h->in_fence);
    if (fences) list_push(&c->fence, &h->in_fence);
}

bool hold_has_node(const struct hold *h, struct bytes path)
{
    for (struct reader r = reader_of(buf_bytes(&h->paths)); reader_left(&r) > 0;) {
        if (bytes_equal(read_bytes(&r, SIZE_MAX), path)) return true;
    }
    return h->paths.len == 0 && bytes_equal(h->path, path);
}

/* --- binding.h --- */

/* Takes the client's lock. */
static struct hold *lock_and_find(tl_client *c, uint64_t token)
{
    client_lock(c);
    return c->inherited ? NULL : hold_find(c, token);
}

enum hold_state hold_state(tl_client *c, uint64_t token)
{
    const struct hold *h = lock_and_find(c, token);
    const enum hold_state state = h == NULL                  ? HOLD_RELEASED
                                  : list_empty(&h->in_fence) ? HOLD_ENDED
                                                             : HOLD_FENCES;

    client_unlock(c);
    return state;
}

void hold_mark_block(tl_client *c, uint64_t token)
{
    struct hold *h = lock_and_find(c, token);

    if (h != NULL) h->in_block = true;
    client_unlock(c);
}

void hold_release_expired(tl_client *c, uint64_t token)
{
    struct hold *h = lock_and_find(c, token);

    if (h != NULL && --h->count == 0) hold_free(c, h);
    client_unlock(c);
}
