/* lease.c -- leases, which keep a client's grants after it has been closed. */
#include <stdio.h>
#include <stdlib.h>

#include "core/client/call.h"

uint32_t client_lease_ms(tl_client *c)
{
    return c->lease_ms;
}

void client_leave_session(tl_client *c)
{
    tl_drain(c);
    client_lock(c);
    client_core_leave_session(c->core);
    client_unlock(c);
}

/* Consumes `args`. The caller destroys `result`, which borrows from `*value`, and frees that. */
static int call_lease(tl_client *c, const char *function, struct buf *args,
                      const tl_guard *guard, void **value, msgpack_unpacked *result)
{
    size_t len = 0;
    const int code = tl_call(c, function, args->ptr, args->len, 0, guard, value, &len);

    buf_fini(args);
    msgpack_unpacked_init(result);
    if (code == 0) (void) msgpack_unpack_next(result, *value, len, NULL);
    return code;
}

static int call_with_handle(tl_client *c, const char *function, const char *handle,
                            void **value, msgpack_unpacked *result)
{
    struct buf args = { 0 };

    pack_map(&args, 1);
    pack_cstr(&args, "handle");
    pack_cstr(&args, handle == NULL ? "" : handle);
    return call_lease(c, function, &args, TL_UNGUARDED, value, result);
}

int tl_keep(tl_client *c, char handle[TL_HANDLE_MAX])
{
    struct buf args = { 0 };
    msgpack_unpacked result;
    void *value = NULL;

    pack_map(&args, 1);
    pack_cstr(&args, "ttl");
    pack_uint(&args, c->lease_ms);
    const int code = call_lease(c, "_lease.keep", &args, NULL, &value, &result);
    const struct bytes text = rpc_bytes(rpc_member(&result.data, "handle"));

    snprintf(handle, TL_HANDLE_MAX, "%.*s", (int) text.len,
             text.len > 0 ? (const char *) text.ptr : "");
    msgpack_unpacked_destroy(&result);
    free(value);
    if (code != 0) return code;
    client_leave_session(c);
    tl_shutdown(c);
    return 0;
}

/* One allocation, whose guards are followed by their paths. */
struct renewed_lease {
    tl_lease lease;
    tl_guard_group group;
    tl_guard guards[];
};

static const msgpack_object *element(const msgpack_object *list, size_t index)
{
    const bool exists =
        list != NULL && list->type == MSGPACK_OBJECT_ARRAY && index < list->via.array.size;

    return exists ? &list->via.array.ptr[index] : NULL;
}

static tl_lease *lease_new(const msgpack_object *description)
{
    const msgpack_object *list = rpc_member(description, "guards");
    size_t count = 0, bytes = sizeof(struct renewed_lease);

    for (; element(list, count) != NULL; count++)
        bytes += sizeof(tl_guard) + rpc_bytes(element(element(list, count), 0)).len + 1;
    struct renewed_lease *l = mem_zalloc(bytes);
    char *text = (char *) (l->guards + count);

    for (size_t i = 0; i < count; i++) {
        const struct bytes path = rpc_bytes(element(element(list, i), 0));

        l->guards[i] = (tl_guard){ text, rpc_uint(element(element(list, i), 1), 0) };
        if (path.len > 0) memcpy(text, path.ptr, path.len);
        text += path.len + 1;
    }
    l->lease.token = rpc_uint(rpc_member(description, "token"), 0);
    l->lease.guard = tl_guard_all(&l->group, l->guards, count);
    return &l->lease;
}

int tl_lease_renew(tl_client *c, const char *handle, tl_lease **lease)
{
    msgpack_unpacked result;
    void *value = NULL;
    const int code = call_with_handle(c, "_lease.renew", handle, &value, &result);

    if (lease != NULL) *lease = code == 0 ? lease_new(&result.data) : NULL;
    msgpack_unpacked_destroy(&result);
    free(value);
    return code;
}

int tl_lease_release(tl_client *c, const char *handle, bool *was_held)
{
    msgpack_unpacked result;
    void *value = NULL;
    const int code = call_with_handle(c, "_lease.release", handle, &value, &result);

    if (was_held != NULL) *was_held = rpc_is_true(rpc_member(&result.data, "released"));
    msgpack_unpacked_destroy(&result);
    free(value);
    return code;
}
