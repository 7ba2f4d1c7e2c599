/* node_reads.c -- the routes that read nodes, listings and history. */
#include <inttypes.h>
#include <stdio.h>

#include "core/server/clients/http/handlers.h"

enum { ETAG_BYTES_MAX = 48 };

/* The czxid keeps a node that was deleted and created again from having an earlier ETag. */
static void format_etag(char etag[ETAG_BYTES_MAX], const msgpack_object *stat)
{
    snprintf(etag, ETAG_BYTES_MAX, "\"%" PRIu64 "-%" PRIu32 "\"",
             rpc_uint(rpc_member(stat, "czxid"), 0),
             (uint32_t) rpc_int(rpc_member(stat, "version"), 0));
}

void route_add_etag(struct exchange *x, const msgpack_object *stat)
{
    char etag[ETAG_BYTES_MAX];

    format_etag(etag, stat);
    exchange_add_header(x, "ETag: %s", etag);
}

void route_put_read_options(const struct exchange *x, struct buf *out, uint32_t more)
{
    pack_map(out, more + exchange_has(x, PARAM_CONSISTENCY));
    if (!exchange_has(x, PARAM_CONSISTENCY)) return;
    pack_cstr(out, "consistency");
    pack_str(out, x->params[PARAM_CONSISTENCY]);
}

static void add_cursor(struct exchange *x, const msgpack_object *result)
{
    exchange_add_header(x, "Tidelock-Cursor: %" PRIu64,
                        rpc_uint(rpc_member(result, "zxid"), 0));
}

/* --- one node --- */

static bool is_not_modified(const struct exchange *x, const msgpack_object *stat)
{
    const struct bytes known = x->params[PARAM_IF_NONE_MATCH];
    char etag[ETAG_BYTES_MAX];

    if (known.ptr == NULL) return false;
    format_etag(etag, stat);
    return http_is_word(known, "*") ||
           memmem(known.ptr, known.len, etag, strlen(etag)) != NULL;
}

static void on_node(struct exchange *x, msgpack_object *result)
{
    route_add_etag(x, rpc_member(result, "stat"));
    add_cursor(x, result);
    if (exchange_has(x, PARAM_STAT)) {
        exchange_reply_json(x, result);
        return;
    }
    x->reply.type = "application/octet-stream";
    buf_put_bytes_raw(&x->reply.body, rpc_bytes(rpc_member(result, "data")));
    exchange_reply(x, is_not_modified(x, rpc_member(result, "stat")) ? 304 : 200);
}

/* The read had no zxid. A watch from the cursor before it may repeat changes, but misses none. */
static bool on_node_error(struct exchange *x, int code, const msgpack_object *error)
{
    (void) error;
    if (code == ERR_NO_NODE)
        exchange_add_header(x, "Tidelock-Cursor: %" PRIu64, x->listed_zxid);
    return false;
}

/* --- listings --- */

static void request_page(struct exchange *x, uint64_t snapshot);

static const char *name_of_list(const struct exchange *x)
{
    return exchange_has(x, PARAM_RECURSIVE) ? "nodes" : "children";
}

static void put_entries(struct exchange *x, const msgpack_object_array *page)
{
    for (uint32_t i = 0; i < page->size; i++) {
        if (x->listed_count++ > 0) buf_put_u8(&x->reply.body, ',');
        exchange_put_json(x, &x->reply.body, &page->ptr[i]);
    }
    if (page->size == 0) return;
    const msgpack_object *last = &page->ptr[page->size - 1];

    buf_clear(&x->listed_last);
    buf_put_bytes_raw(&x->listed_last,
                      rpc_bytes(rpc_is_text(last) ? last : rpc_member(last, "path")));
}

/* The following pages are strong reads, which wait until the client has read this one. */
static void on_page(struct exchange *x, msgpack_object *result)
{
    if (x->state != EXCHANGE_STREAMING) {
        x->listed_zxid = rpc_uint(rpc_member(result, "zxid"), 0);
        add_cursor(x, result);
        buf_printf(&x->reply.body, "{\"%s\":[", name_of_list(x));
    }
    put_entries(x, &rpc_member(result, name_of_list(x))->via.array);
    x->is_partial |= rpc_is_true(rpc_member(result, "partial"));
    if (!rpc_is_true(rpc_member(result, "more"))) {
        buf_printf(&x->reply.body, "],%s\"cursor\":\"%" PRIu64 "\"}\n",
                   x->is_partial ? "\"partial\":true," : "", x->listed_zxid);
        exchange_reply(x, 200);
    } else if (rpc_uint(rpc_member(result, "snapshot"), 0) == 0) {
        problem_send(x, 429, ERR_BUSY,
                     "the server has no room for the snapshot of a listing");
    } else if (exchange_stream(x)) {
        x->params[PARAM_CONSISTENCY] = (struct bytes){ 0 };
        x->deadline_ms = exchange_now_ms(x) + HTTP_RESPONSE_MS;
        request_page(x, rpc_uint(rpc_member(result, "snapshot"), 0));
    }
}

static void request_page(struct exchange *x, uint64_t snapshot)
{
    const bool is_tree = exchange_has(x, PARAM_RECURSIVE),
               continues = x->listed_last.len > 0;
    struct buf *out =
        exchange_request(x, is_tree ? METHOD_TREE : METHOD_CHILDREN, 2, on_page);

    pack_str(out, x->variable);
    route_put_read_options(x, out, 1u + is_tree + continues);
    pack_cstr(out, "snapshot");
    pack_uint(out, snapshot);
    if (is_tree) {
        pack_cstr(out, "data");
        pack_bool(out, true);
    }
    if (continues) {
        pack_cstr(out, "after");
        pack_str(out, buf_bytes(&x->listed_last));
    }
    if (snapshot == 0) x->on_error = on_node_error;
    exchange_send(x);
}

void route_get_node(struct exchange *x)
{
    const int listings = exchange_has(x, PARAM_CHILDREN) + exchange_has(x, PARAM_RECURSIVE);

    x->listed_zxid = driver_zxid(x->conn->service->driver);
    if (listings + exchange_has(x, PARAM_STAT) + exchange_has(x, PARAM_IF_NONE_MATCH) > 1) {
        problem_bad_request(
            x, "use only one of `stat`, `children`, `recursive` and If-None-Match");
    } else if (listings > 0) {
        request_page(x, 0);
    } else {
        struct buf *out = exchange_request(x, METHOD_GET, 2, on_node);

        pack_str(out, x->variable);
        route_put_read_options(x, out, 0);
        x->on_error = on_node_error;
        exchange_send(x);
    }
}

/* --- history --- */

static void on_history(struct exchange *x, msgpack_object *result)
{
    static const char *const flags[] = { "partial", "omitted", "more" };
    struct buf *out = &x->reply.body;

    buf_put_text(out, "{\"changes\":");
    exchange_put_json(x, out, (msgpack_object *) rpc_member(result, "changes"));
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
        buf_printf(out, ",\"%s\":%s", flags[i],
                   rpc_is_true(rpc_member(result, flags[i])) ? "true" : "false");
    }
    if (rpc_is_true(rpc_member(result, "more"))) {
        buf_printf(out, ",\"cursor\":\"%" PRIu64 "-%" PRIu64 "\"",
                   rpc_uint(rpc_member(result, "before"), 0),
                   rpc_uint(rpc_member(result, "before_index"), 0));
    }
    buf_put_text(out, "}\n");
    exchange_reply(x, 200);
}

void route_history(struct exchange *x)
{
    const bool continues = exchange_has(x, PARAM_CURSOR),
               limits = exchange_has(x, PARAM_LIMIT);
    struct bytes cursor = x->params[PARAM_CURSOR];
    uint64_t before = 0, index = 0;

    if (continues && !(routes_read_number(bytes_cut(&cursor, '-'), &before) &&
                       routes_read_number(cursor, &index))) {
        problem_bad_request(x, "`cursor` must come from an earlier page of the history");
        return;
    }
    struct buf *out = exchange_request(x, METHOD_HISTORY, 2, on_history);

    pack_str(out, x->variable);
    pack_map(out, 1u + limits + 2u * continues);
    pack_cstr(out, "recursive");
    pack_bool(out, exchange_has(x, PARAM_RECURSIVE));
    if (limits) {
        pack_cstr(out, "limit");
        pack_uint(out, x->numbers[PARAM_LIMIT]);
    }
    if (continues) {
        pack_cstr(out, "before");
        pack_uint(out, before);
        pack_cstr(out, "before_index");
        pack_uint(out, index);
    }
    exchange_send(x);
}
