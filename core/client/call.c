/* call.c -- builds a call's request, and reads it again. asking.h has what follows. */
#include "core/client/call.h"

#include "core/client/grants.h"
#include "core/client/listing.h"

enum { WAIT_GRACE_MS = 500 }; /* for the server's response after a wait limit has passed */

/* --- building --- */

void call_begin(struct client_call *call, tl_client *c, enum method method)
{
    const bool write = method == METHOD_CREATE || method == METHOD_SET || method == METHOD_PUT ||
                       method == METHOD_DELETE || method == METHOD_MULTI ||
                       method == METHOD_CALL || method == METHOD_TOUCH ||
                       method == METHOD_DELETE_TREE || method == METHOD_COPY ||
                       method == METHOD_QUOTA_SET;

    *call = (struct client_call){ .client = client_retain(c),
                           .interrupts = atomic_load(&c->interrupts),
                           .request = { .method = method, .write = write },
                           .timeout_ms = limit_of_ms(c->timeout_ms),
                           .stop_after_ms = NEVER_MS,
                           .reads = c->reads,
                           .max_lag_ms = c->max_lag_ms };
}

uint64_t limit_of_ms(uint32_t ms)
{
    return ms == TL_FOREVER ? CALL_LIMIT_NONE : ms;
}

struct buf *call_arg(struct client_call *call)
{
    call->request.args_count++;
    return &call->params;
}

struct buf *call_option(struct client_call *call, const char *name)
{
    call->request.options_count++;
    pack_cstr(&call->options, name);
    return &call->options;
}

void call_reads(struct client_call *call)
{
    const tl_client *c = call->client;

    switch (call->reads) {
    case TL_READS_STRONG:
        break;
    case TL_READS_ANY:
        call->request.is_local = true;
        pack_cstr(call_option(call, "consistency"), "any");
        break;
    case TL_READS_SESSION:
        pack_cstr(call_option(call, "consistency"), "session");
        pack_uint(call_option(call, "at_least"),
                  atomic_load_explicit(&c->zxid_newest, memory_order_relaxed));
        break;
    case TL_READS_BOUNDED:
        pack_cstr(call_option(call, "consistency"), "bounded");
        pack_uint(call_option(call, "max_lag_ms"), call->max_lag_ms);
        break;
    }
}

void call_fail(struct client_call *call, int code, const char *why)
{
    if (call->code != 0) return;
    call->code = code;
    call->why = why;
}

void call_full_path(struct client_call *call, struct buf *full, const char *path)
{
    if (path == NULL || path[0] != '/') {
        call_fail(call, ERR_BAD_PATH, "the path must begin with a slash");
    }
    if (path != NULL) prefix_put(call->client, full, path);
}

void call_put_path(struct client_call *call, struct buf *b, const char *path)
{
    struct buf full = { 0 };

    call_full_path(call, &full, path);
    pack_str(b, buf_bytes(&full));
    buf_fini(&full);
}

void call_path(struct client_call *call, const char *path)
{
    call_put_path(call, call_arg(call), path);
}

void call_function(struct client_call *call, tl_client *c, enum method method,
                   const char *function)
{
    call_begin(call, c, method);
    if (function == NULL) {
        call_fail(call, ERR_NO_FUNCTION, NULL);
        function = "";
    }
    pack_cstr(call_arg(call), function);
}

void call_recipe(struct client_call *call, tl_client *c, enum method method, const char *function,
                 const char *path, uint32_t more)
{
    call_function(call, c, method, function);
    pack_map(call_arg(call), 1 + more);
    call_put_path(call, call_member(call, "path"), path);
    if (method == METHOD_QUERY) call_reads(call);
}

struct buf *call_member(struct client_call *call, const char *name)
{
    pack_cstr(&call->params, name);
    return &call->params;
}

void call_member_bytes(struct client_call *call, const char *name, const void *data, size_t len)
{
    if (data == NULL && len != 0) call_fail(call, ERR_BAD_PARAMS, "data is NULL, but len is not 0");
    if (len > REQUEST_BYTES_MAX) call_fail(call, ERR_TOO_LARGE, REQUEST_BYTES_TOLD);
    pack_bin(call_member(call, name),
             data == NULL || call->code != 0 ? BYTES_LIT("") : bytes_of(data, len));
}

enum grant_role call_role(const struct client_call *call)
{
    return call->grant.function == NULL ? GRANT_NONE : call->grant.function->role;
}

/* Only an acquisition also gets a local timer, because its late result can always be undone. */
void call_wait_limit(struct client_call *call, uint32_t wait_ms)
{
    if (wait_ms == 0 || wait_ms == TL_FOREVER) return;
    call->request.wait_ms = wait_ms;
    if (call_role(call) == GRANT_ACQUIRE) call->stop_after_ms = (uint64_t) wait_ms + WAIT_GRACE_MS;
}

void call_fini(struct client_call *call)
{
    buf_fini(&call->params);
    buf_fini(&call->options);
    buf_fini(&call->holding.packed);
    listing_free(call->listing);
    client_release(&call->client);
}

/* --- reading it again --- */

const msgpack_object *call_element(const msgpack_object *list, uint32_t i)
{
    const bool has_it =
        list != NULL && list->type == MSGPACK_OBJECT_ARRAY && i < list->via.array.size;

    return has_it ? &list->via.array.ptr[i] : NULL;
}

void call_params_read(struct call_params *p, enum method method, struct bytes params)
{
    const bool is_recipe = method == METHOD_CALL || method == METHOD_QUERY;
    const char *bytes = (const char *) params.ptr;
    size_t at = 0;

    *p = (struct call_params){ .operation = bytes_str(rpc_method_name(method)) };
    if (params.len == 0) return;
    (void) msgpack_unpack_next(&p->function, bytes, params.len, &at);
    *(is_recipe ? &p->operation : &p->path) = rpc_bytes(&p->function.data);
    if (method == METHOD_MULTI)
        p->path = rpc_bytes(call_element(call_element(&p->function.data, 0), 1));
    if (!is_recipe || !value_is_sound(bytes_of(bytes + at, params.len - at))) return;
    (void) msgpack_unpack_next(&p->args, bytes, params.len, &at);
    p->path = rpc_bytes(rpc_member(&p->args.data, "path"));
    if (p->path.len == 0)
        p->path = rpc_bytes(call_element(rpc_member(&p->args.data, "paths"), 0));
}

void call_params_fini(struct call_params *p)
{
    msgpack_unpacked_destroy(&p->function);
    msgpack_unpacked_destroy(&p->args);
}

const msgpack_object *call_argument(const struct call_params *p, const char *name)
{
    return rpc_member(&p->args.data, name);
}
