/* node_writes.c -- the routes that write nodes. Each sends one `multi`. */
#include <inttypes.h>

#include "core/json/json.h"
#include "core/server/clients/http/handlers.h"
#include "core/server/clients/http/writes.h"

static void start_multi(struct exchange *x, exchange_step *done)
{
    x->write.method = METHOD_MULTI;
    x->write.arguments_count = 1;
    x->write.done = done;
    write_start(x);
}

/* --- one node --- */

static void on_node_written(struct exchange *x, msgpack_object *result)
{
    const msgpack_object_array *results = &rpc_member(result, "results")->via.array;
    const msgpack_object *stat =
        results->size == 0 ? NULL : rpc_member(&results->ptr[results->size - 1], "stat");

    buf_printf(&x->reply.body, "{\"zxid\":\"%" PRIu64 "\"",
               rpc_uint(rpc_member(result, "zxid"), 0));
    if (stat != NULL) {
        route_add_etag(x, stat);
        buf_put_text(&x->reply.body, ",\"stat\":");
        exchange_put_json(x, &x->reply.body, (msgpack_object *) stat);
    }
    buf_put_text(&x->reply.body, "}\n");
    exchange_reply(x, 200);
}

/* The guards of a lease have the index -1. */
static bool on_condition_error(struct exchange *x, int code, const msgpack_object *error)
{
    if (code == ERR_GUARD_FAILED &&
        rpc_int(rpc_member(rpc_member(error, "details"), "index"), -1) >= 0)
        problem_send(x, 412, ERR_BAD_VERSION, "the node was deleted or created again");
    else if (code == ERR_BAD_VERSION || code == ERR_NO_NODE || code == ERR_NODE_EXISTS)
        problem_send_native(x, 412, error);
    else return false;
    return true;
}

static struct buf *begin_op(struct exchange *x, const char *name, uint32_t further_parts)
{
    struct buf *out = &x->write.arguments;

    pack_array(out, 2 + further_parts);
    pack_cstr(out, name);
    pack_str(out, x->variable);
    return out;
}

static bool read_etag(struct bytes etag, uint64_t *czxid, uint64_t *version)
{
    if (etag.len < 2 || etag.ptr[0] != '"' || etag.ptr[etag.len - 1] != '"') return false;
    etag = bytes_of(etag.ptr + 1, etag.len - 2);
    return routes_read_number(bytes_cut(&etag, '-'), czxid) && *czxid != 0 &&
           routes_read_number(etag, version) && *version < UINT32_MAX;
}

/* Begins the list with the checks for If-Match. One operation must follow. False: it has failed. */
static bool begin_ops(struct exchange *x)
{
    const struct bytes etag = x->params[PARAM_IF_MATCH];
    const bool has_etag = etag.ptr != NULL && !http_is_word(etag, "*");
    uint64_t czxid = 0, version = 0;

    if (has_etag && !read_etag(etag, &czxid, &version)) {
        problem_bad_request(
            x, "If-Match must be `*`, or one ETag of this node with its quotes");
        return false;
    }
    if (etag.ptr != NULL || exchange_has(x, PARAM_IF_NONE_MATCH))
        x->write.failed = on_condition_error;
    pack_array(&x->write.arguments, has_etag ? 3 : 1);
    if (!has_etag) return true;
    pack_int(begin_op(x, "check", 1), (int32_t) version);
    pack_uint(begin_op(x, "guard", 1), czxid);
    return true;
}

void route_put_node(struct exchange *x)
{
    const bool creates = exchange_has(x, PARAM_IF_NONE_MATCH),
               replaces = exchange_has(x, PARAM_IF_MATCH),
               expires = exchange_has(x, PARAM_TTL);

    if (creates && (replaces || !http_is_word(x->params[PARAM_IF_NONE_MATCH], "*"))) {
        problem_bad_request(x, "If-None-Match must be `*` in a PUT, and excludes If-Match");
        return;
    }
    if (replaces && expires) {
        problem_bad_request(x, "`ttl` excludes If-Match: a node keeps its time to live");
        return;
    }
    if (!begin_ops(x)) return;
    struct buf *out =
        replaces ? begin_op(x, "set", 1) : begin_op(x, creates ? "create" : "put", 2);

    pack_bin(out, x->body);
    if (!replaces) pack_map(out, (uint32_t) creates + expires);
    if (creates) {
        pack_cstr(out, "parents");
        pack_bool(out, true);
    }
    if (expires) {
        pack_cstr(out, "ttl_ms");
        pack_uint(out, x->numbers[PARAM_TTL]);
    }
    start_multi(x, on_node_written);
}

void route_delete_node(struct exchange *x)
{
    if (!begin_ops(x)) return;
    (void) begin_op(x, exchange_has(x, PARAM_RECURSIVE) ? "delete_tree" : "delete", 0);
    start_multi(x, on_node_written);
}

/* --- transactions --- */

/* A repeated attempt whose lease has ended has fewer guards, and gets the others as results. */
static void on_transacted(struct exchange *x, msgpack_object *result)
{
    msgpack_object_array *results =
        &((msgpack_object *) rpc_member(result, "results"))->via.array;

    if (results->size > x->write.ops_count) {
        results->ptr += results->size - x->write.ops_count;
        results->size = x->write.ops_count;
    }
    exchange_reply_json(x, result);
}

bool route_read_base64(const msgpack_object *o, struct buf *data)
{
    const struct bytes text = rpc_bytes(rpc_member(o, "base64"));

    if (text.ptr == NULL || o->via.map.size != 1) return false;
    buf_reserve(data, text.len + 1);
    return base64_read(text, data->ptr, &data->len);
}

static bool put_base64(struct buf *out, const msgpack_object *o)
{
    struct buf data = { 0 };
    const bool is_valid = route_read_base64(o, &data);

    if (is_valid) pack_bin(out, buf_bytes(&data));
    buf_fini(&data);
    return is_valid;
}

/* Returns what is wrong with the operation, or NULL. */
static const char *put_op(struct buf *out, const msgpack_object_array *op)
{
    const struct bytes name = op->size > 0 ? rpc_bytes(op->ptr) : BYTES_LIT("");
    const bool ends_with_id = http_is_word(name, "guard") || http_is_word(name, "alive");
    uint64_t id;

    pack_array(out, op->size);
    for (uint32_t i = 0; i < op->size; i++) {
        const msgpack_object *part = &op->ptr[i];

        if (rpc_is_true(rpc_member(part, "ephemeral")))
            return "a transaction cannot create an ephemeral node: call a recipe, which "
                   "returns a lease";
        if (rpc_member(part, "base64") != NULL) {
            if (!put_base64(out, part)) return "a value is not valid Base64";
        } else if (ends_with_id && i + 1 == op->size &&
                   routes_read_number(rpc_bytes(part), &id)) {
            pack_uint(out, id);
        } else {
            pack_object(out, part);
        }
    }
    return NULL;
}

static const char *put_ops(struct exchange *x, const msgpack_object *body)
{
    static const char *const form =
        "the body must be {\"ops\": [[\"set\", PATH, DATA], ...]}";
    const msgpack_object *ops = rpc_member(body, "ops");
    const char *why = NULL;

    if (ops == NULL || ops->type != MSGPACK_OBJECT_ARRAY || body->via.map.size != 1)
        return form;
    x->write.ops_count = ops->via.array.size;
    pack_array(&x->write.arguments, ops->via.array.size);
    for (uint32_t i = 0; why == NULL && i < ops->via.array.size; i++) {
        const msgpack_object *op = &ops->via.array.ptr[i];

        why = op->type == MSGPACK_OBJECT_ARRAY ? put_op(&x->write.arguments, &op->via.array)
                                               : form;
    }
    return why;
}

void route_transact(struct exchange *x)
{
    struct buf packed = { 0 };
    const char *why = NULL;

    if (json_to_msgpack(x->body, &packed, &why))
        why = put_ops(x, exchange_unpack(x, buf_bytes(&packed)));
    buf_fini(&packed);
    if (why != NULL) problem_bad_request(x, why);
    else start_multi(x, on_transacted);
}
