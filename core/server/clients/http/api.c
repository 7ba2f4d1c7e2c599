#include "core/server/clients/http/api.h"

#include <stdlib.h>

#include "core/server/clients/conn_io.h"
#include "core/server/clients/http/guard.h"
#include "core/server/clients/http/writes.h"
#include "core/server/clients/msgpack/protocol.h"
#include "core/server/clients/service.h"

enum {
    IDLE_MS = 120000, /* longer than proxies keep an idle connection */
    ZONE_BYTES = 16 << 10,
    CHUNKED_BYTES_MAX = 2 * REQUEST_BYTES_MAX,
};

/* --- input --- */

static void give_back(struct conn *c, struct bytes in)
{
    const struct http_api_port *port = ((struct http_all *) c->all)->port;
    struct http_socket socket;

    if (out_flush(&c->out) == 0 && http_socket_take(&socket, &c->tls_accept, in)) {
        port->give_back(port->ctx, &socket);
        conn_close(c);
    } else {
        conn_end(c);
    }
}

static bool expects_continue(struct bytes fields)
{
    struct bytes name, value;

    while (http_field_next(&fields, &name, &value)) {
        if (http_is_word(name, "expect")) return http_is_word(value, "100-continue");
    }
    return false;
}

static void begin_body(struct exchange *x, const struct http_request *r, struct bytes in)
{
    x->state = EXCHANGE_BODY;
    x->is_chunked = r->is_chunked;
    x->body_len = (size_t) r->body_len;
    if (r->body_len > REQUEST_BYTES_MAX)
        problem_send(x, 413, ERR_TOO_LARGE, REQUEST_BYTES_TOLD);
    else if (in.len == x->head_len && !r->is_version_1_0 && expects_continue(r->fields))
        buf_put_text(out_buf(&x->conn->out), "HTTP/1.1 100 Continue\r\n\r\n");
}

/* The head is checked first, so a client without credentials cannot make the server hold a body. */
static void read_head(struct exchange *x, struct bytes in)
{
    struct http_request r;
    const char *why;
    const int status = http_read(in, &r, &x->head_len, &why);

    if (status == 0) return;
    if (status == 200 && !r.is_api) {
        give_back(x->conn, in);
        return;
    }
    x->state = EXCHANGE_HEAD;
    x->is_head = r.head;
    x->is_version_1_0 = r.is_version_1_0;
    x->closes |= r.last;
    if (status != 200) problem_send(x, status, ERR_BAD_MESSAGE, why);
    else if (guard_admits(x, &r)) begin_body(x, &r, in);
}

static bool has_body(struct exchange *x, struct bytes body)
{
    if (!x->is_chunked) return body.len >= x->body_len;
    size_t end = x->body_len;
    const int status = http_read_chunks(body, &end, NULL);

    if (status == 400) {
        problem_send(x, 400, ERR_BAD_MESSAGE,
                     "a chunk is malformed, or has an extension or a trailer");
    } else if ((status == 0 ? body.len : end) > CHUNKED_BYTES_MAX) {
        problem_send(x, 413, ERR_TOO_LARGE, REQUEST_BYTES_TOLD);
    } else {
        /* The last chunk is read again if the request has to wait for its user's limits. */
        x->body_len = status == 0 ? end : x->body_len;
        x->chunks_len = end;
        return status == 200;
    }
    return false;
}

static bool must_wait(struct conn *c, struct bytes message)
{
    (void) message;
    return exchange_of(c)->state >= EXCHANGE_RUNNING;
}

static enum frame_result cut(struct conn *c, struct bytes in, size_t *len)
{
    struct exchange *x = exchange_of(c);

    *len = in.len;
    c->is_held = false;
    if (must_wait(c, in)) return FRAME_COMPLETE;
    if (x->state < EXCHANGE_BODY) read_head(x, in);
    if (c->closing || x->state != EXCHANGE_BODY ||
        !has_body(x, bytes_of(in.ptr + x->head_len, in.len - x->head_len)))
        return FRAME_INCOMPLETE;
    *len = x->head_len + (x->is_chunked ? x->chunks_len : x->body_len);
    return FRAME_COMPLETE;
}

static bool take(struct conn *c, struct bytes message)
{
    struct exchange *x = exchange_of(c);
    struct buf joined = { 0 };
    struct http_request r;
    const char *why;
    size_t len, at = 0;

    CHECK(http_read(message, &r, &len, &why) == 200);
    x->body = bytes_of(message.ptr + len, message.len - len);
    if (r.is_chunked) {
        CHECK(http_read_chunks(x->body, &at, &joined) == 200);
        x->body = joined.len > 0 ? buf_bytes(&joined) : BYTES_LIT("");
    }
    x->state = EXCHANGE_RUNNING;
    x->began_ms = exchange_now_ms(x);
    x->deadline_ms = x->began_ms + HTTP_RESPONSE_MS;
    if (x->body.len > REQUEST_BYTES_MAX)
        problem_send(x, 413, ERR_TOO_LARGE, REQUEST_BYTES_TOLD);
    else routes_start(x, &r);
    buf_fini(&joined);
    msgpack_zone_clear(&((struct http_all *) c->all)->zone);
    exchange_settle(x);
    return true;
}

/* --- the connection --- */

static void relay(struct conn *c)
{
    exchange_continue(exchange_of(c));
}

static void send_close_reason(struct conn *c, const char *why)
{
    struct exchange *x = exchange_of(c);
    const bool is_limit = rpc_error_persists(ERR_BUSY, bytes_str(why));

    if (x->state == EXCHANGE_IDLE) return;
    x->closes = true;
    problem_send(x, is_limit ? 429 : 503, is_limit ? ERR_BUSY : ERR_CLOSED, why);
}

static void sweep(struct conn *c)
{
    const struct exchange *x = exchange_of(c);

    if (x->state == EXCHANGE_IDLE && c->in.len == 0 && conn_output_bytes(c) == 0 &&
        exchange_now_ms(x) - x->idle_since_ms > IDLE_MS)
        conn_end(c);
}

static void open_conn(struct conn *c)
{
    struct exchange *x = exchange_of(c);

    MSGPACK_PROTOCOL.conn_open(c);
    x->native.proto = RPC_PROTO_MAX;
    x->conn = c;
    x->state = EXCHANGE_HEAD; /* a full server responds before it has read the request */
}

static void free_timer(uv_handle_t *timer)
{
    free(timer);
}

static void close_conn(struct conn *c)
{
    struct exchange *x = exchange_of(c);

    write_abandon(x);
    exchange_clear(x);
    if (x->timer != NULL) uv_close((uv_handle_t *) x->timer, free_timer);
}

static void open_all(struct service *s, void *own)
{
    MSGPACK_PROTOCOL.open(s, own);
    CHECK(msgpack_zone_init(&((struct http_all *) own)->zone, ZONE_BYTES));
}

static void close_all(void *own)
{
    struct http_all *all = own;

    MSGPACK_PROTOCOL.close(own);
    msgpack_zone_destroy(&all->zone);
    buf_fini(&all->request);
}

/* Jobs are encoded as on the native port. Only the input and the relay differ. */
void http_api_init(struct http_api_port *port, struct service *s,
                   void (*adopt)(void *ctx, const struct http_socket *socket), void *ctx)
{
    struct client_protocol *p = &port->protocol;

    *port = (struct http_api_port){ s, MSGPACK_PROTOCOL, adopt, ctx };
    p->name = "http";
    p->greet_first = "the request did not arrive in time";
    p->conn_bytes = sizeof(struct exchange);
    p->service_bytes = sizeof(struct http_all);
    p->open = open_all;
    p->close = close_all;
    p->conn_open = open_conn;
    p->conn_close = close_conn;
    p->sweep = sweep;
    p->cut = cut;
    p->must_wait = must_wait;
    p->take = take;
    p->relay = relay;
    p->send_close_reason = send_close_reason;
    p->turn = NULL;
    p->keep = NULL;
    p->is_renewal = NULL;
}

void http_api_adopt(struct http_api_port *port, const struct http_socket *socket)
{
    struct protocol_listener *listener = service_protocol(port->service, &port->protocol);
    struct conn *c = conn_new(port->service, listener, socket->type);

    ((struct http_all *) listener->all)->port = port;
    buf_put_bytes_raw(&c->in, socket->input);
    if (http_socket_give(socket, &c->tls_accept)) conn_begin(c);
    else conn_close(c);
    conn_wake(c);
}
