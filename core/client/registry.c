/* registry.c -- service discovery: the recipe "registry". */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/client/built_in_grants.h"
#include "core/client/listing.h"

static uint32_t count_given(const char *a, const char *b)
{
    return 0u + (a != NULL) + (b != NULL);
}

static void put_text(struct client_call *call, const char *name, const char *text)
{
    if (text != NULL) call_member_bytes(call, name, text, strlen(text));
}

static void build_join(struct client_call *call, tl_client *c, const char *path,
                       const char *id, const char *data, uint32_t health_timeout_ms)
{
    call_acquire(call, c, &REGISTRY_JOIN, path,
                 count_given(id, data) + (health_timeout_ms != 0), 0);
    if (health_timeout_ms != 0)
        pack_uint(call_member(call, "health_timeout"), health_timeout_ms);
    put_text(call, "id", id);
    put_text(call, "data", data);
}

int tl_registry_join(tl_client *c, const char *path, const char *id, const char *data,
                     tl_lock *membership)
{
    return tl_registry_join_as(c, path, id, data, 0, membership);
}

int tl_registry_join_as(tl_client *c, const char *path, const char *id, const char *data,
                        uint32_t health_timeout_ms, tl_lock *membership)
{
    struct client_call call;

    build_join(&call, c, path, id, data, health_timeout_ms);
    return call_wait(&call, &(struct call_out){ .lock = membership });
}

uint64_t tl_registry_join_async(tl_client *c, const char *path, const char *id,
                                const char *data, tl_done_fn done, void *ctx)
{
    struct client_call call;

    build_join(&call, c, path, id, data, 0);
    return call_ask(&call, done, ctx);
}

/* A membership's path is GROUP/members/ID. The guard protects a successor with the same ID. */
static void build_update(struct client_call *call, tl_client *c, const tl_lock *membership,
                         const char *state, const char *data)
{
    const char *slash = strrchr(membership->path, '/');
    const size_t members_len = slash == NULL ? 0 : (size_t) (slash - membership->path);
    const size_t suffix_len = strlen("/members");
    char group[sizeof membership->path] = "/";

    if (members_len > suffix_len) memcpy(group, membership->path, members_len - suffix_len);
    call_recipe(call, c, METHOD_CALL, "registry.update", group,
                1 + count_given(state, data));
    put_text(call, "id", slash == NULL ? "" : slash + 1);
    put_text(call, "state", state);
    put_text(call, "data", data);
    call_guard(call, &(tl_guard){ membership->path, membership->token });
}

int tl_registry_update(tl_client *c, const tl_lock *membership, const char *state,
                       const char *data)
{
    struct client_call call;

    build_update(&call, c, membership, state, data);
    return call_wait(&call, &(struct call_out){ 0 });
}

uint64_t tl_registry_update_async(tl_client *c, const tl_lock *membership,
                                  const char *state, const char *data, tl_done_fn done,
                                  void *ctx)
{
    struct client_call call;

    build_update(&call, c, membership, state, data);
    return call_ask(&call, done, ctx);
}

int tl_registry_heartbeat(tl_client *c, const tl_lock *membership)
{
    struct client_call call;

    call_recipe(&call, c, METHOD_CALL, "registry.heartbeat", membership->path, 1);
    pack_uint(call_member(&call, "token"), membership->token);
    call_guard(&call, &(tl_guard){ membership->path, membership->token });
    call.fence = FENCE_NONE;
    return call_wait(&call, &(struct call_out){ 0 });
}

int tl_registry_leave(tl_client *c, const tl_lock *membership)
{
    return grant_release(c, &REGISTRY_LEAVE, membership);
}

uint64_t tl_registry_leave_async(tl_client *c, const tl_lock *membership, tl_done_fn done,
                                 void *ctx)
{
    return grant_release_async(c, &REGISTRY_LEAVE, membership, done, ctx);
}

/* --- listing --- */

struct member_listing {
    struct buf
        texts; /* the ID, data and state of each member, each followed by a zero byte */
    struct buf numbers; /* the lengths of its ID and data, and its session */
    size_t count;
};

static void keep_text(struct buf *texts, const msgpack_object *text)
{
    buf_put_bytes_raw(texts, rpc_bytes(text));
    buf_put_u8(texts, 0);
}

static void keep_members(struct member_listing *l, const msgpack_object *page)
{
    const msgpack_object *members = rpc_member(page, "members");

    if (members == NULL || members->type != MSGPACK_OBJECT_ARRAY) return;
    for (uint32_t i = 0; i < members->via.array.size; i++, l->count++) {
        const msgpack_object *member = &members->via.array.ptr[i];

        buf_put_u64(&l->numbers, rpc_bytes(rpc_member(member, "id")).len);
        buf_put_u64(&l->numbers, rpc_bytes(rpc_member(member, "data")).len);
        buf_put_u64(&l->numbers, rpc_uint(rpc_member(member, "session"), 0));
        keep_text(&l->texts, rpc_member(member, "id"));
        keep_text(&l->texts, rpc_member(member, "data"));
        keep_text(&l->texts, rpc_member(member, "state"));
    }
}

static void build_page(struct client_call *call, tl_client *c, const char *path,
                       struct bytes after)
{
    call_recipe(call, c, METHOD_QUERY, "registry.list", path, after.len > 0);
    if (after.len > 0) pack_bin(call_member(call, "after"), after);
}

static int read_members(struct member_listing *l, tl_client *c, const char *path)
{
    struct client_call call;
    msgpack_unpacked page;
    void *value = NULL;
    size_t len = 0;

    build_page(&call, c, path, BYTES_LIT(""));
    call_list_all(&call, BYTES_LIT(""));
    const int code =
        call_wait(&call, &(struct call_out){ .value = &value, .value_len = &len });

    msgpack_unpacked_init(&page);
    if (code == 0 &&
        msgpack_unpack_next(&page, value, len, NULL) == MSGPACK_UNPACK_SUCCESS) {
        keep_members(l, &page.data);
    }
    msgpack_unpacked_destroy(&page);
    tl_free(value);
    return code;
}

/* One allocation holds the array and then its strings. */
static tl_member *members_of(const struct member_listing *l)
{
    tl_member *members = mem_alloc(l->count * sizeof *members + l->texts.len);
    const char *text = memcpy(members + l->count, l->texts.ptr, l->texts.len);

    for (size_t i = 0; i < l->count; i++) {
        const uint8_t *numbers = l->numbers.ptr + i * 3 * sizeof(uint64_t);
        tl_member *m = &members[i];

        *m = (tl_member){ .id = text,
                          .data = text + get_u64(numbers) + 1,
                          .len = (size_t) get_u64(numbers + sizeof(uint64_t)),
                          .session = get_u64(numbers + 2 * sizeof(uint64_t)) };
        m->state = m->data + m->len + 1;
        text = m->state + strlen(m->state) + 1;
    }
    return members;
}

int tl_registry_members(tl_client *c, const char *path, tl_member **members, size_t *count)
{
    CLIENT_RETAINED(c);
    struct member_listing l = { 0 };
    const int code = read_members(&l, c, path);

    *count = code == 0 ? l.count : 0;
    *members = *count == 0 ? NULL : members_of(&l);
    buf_fini(&l.texts);
    buf_fini(&l.numbers);
    return code;
}

uint64_t tl_registry_page_async(tl_client *c, const char *path, const char *after,
                                tl_done_fn done, void *ctx)
{
    struct client_call call;

    build_page(&call, c, path, bytes_str(after == NULL ? "" : after));
    return call_ask(&call, done, ctx);
}
