#include "core/server/admin/http_conn.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/server/clients/http/guard.h"

enum {
    STEP_MS = 5000, /* the time limit for receiving a request, and for sending a response */
    /* The time limit between requests, which is longer than a scrape interval. */
    IDLE_MS = 90000,
    BUSY_READ_BYTES = 512, /* once the time budget is spent; enough for a health probe */
};

/* --- closing --- */

static void on_closed(uv_handle_t *handle)
{
    struct http_conn *v = handle->data;

    list_remove(&v->member);
    tls_accept_fini(&v->tls);
    out_fini(&v->out);
    api_fetch_fini(&v->fetch);
    /* The input may contain an access key. */
    if (v->in.cap > 0) explicit_bzero(v->in.ptr, v->in.cap);
    buf_fini(&v->in);
    free(v);
}

void http_conn_close(struct http_conn *v)
{
    if (v->closing) return;
    v->closing = true;
    tls_accept_close(&v->tls);
    uv_close((uv_handle_t *) &v->stream, on_closed);
}

static void on_parted(uv_shutdown_t *request, int status)
{
    (void) status;
    http_conn_close(request->data);
}

static void flush(struct http_conn *v)
{
    if (out_flush(&v->out) != 0) {
        http_conn_close(v);
    } else if (v->last) {
        v->parting.data = v;
        if (uv_shutdown(&v->parting, &v->stream, on_parted) != 0) http_conn_close(v);
    }
}

static void on_flushed(struct out *o, int code)
{
    if (code != 0) http_conn_close(CONTAINER_OF(o, struct http_conn, out));
}

void http_conn_flush_all(struct admin *a)
{
    out_flush_all(&a->dirties, on_flushed);
}

/* --- responses --- */

static void put(struct http_conn *v, const struct http_reply *reply, bool last, bool head)
{
    v->last = last;
    http_answer(out_buf(&v->out), reply, last, head);
}

static void refuse(struct http_conn *v, int status, const char *why)
{
    struct http_reply reply = { .status = status, .type = "text/plain; charset=utf-8" };

    if (status == 405) strcpy(reply.headers, HTTP_ALLOW);
    buf_put_bytes_raw(&reply.body, bytes_str(why));
    buf_put_u8(&reply.body, '\n');
    put(v, &reply, true, false);
    buf_fini(&reply.body);
}

static void answer(struct http_conn *v, const struct http_request *r)
{
    struct http_reply reply = { .status = 200, .type = "text/plain; charset=utf-8" };

    admin_answer(v, r, &reply);
    api_fetch_fini(&v->fetch);
    if (r->options) {
        strcpy(reply.headers, HTTP_ALLOW);
        buf_clear(&reply.body);
    }
    put(v, &reply, r->last, r->head);
    buf_fini(&reply.body);
}

/* From now on, the limits of client connections apply. */
static bool move_to_api(struct http_conn *v)
{
    struct http_socket socket;

    if (http_socket_take(&socket, &v->tls, buf_bytes(&v->in)))
        http_api_adopt(&v->admin->api, &socket);
    http_conn_close(v);
    return false;
}

/* Returns false if the next request is incomplete or must wait. */
static bool take_one(struct http_conn *v, uint64_t now_ms)
{
    struct http_request r;
    const char *why = "";
    size_t len;
    const int status = http_read(buf_bytes(&v->in), &r, &len, &why);

    if (status == 0 && !v->input_ended) return false;
    if (status == 0) {
        v->last = true;
    } else if (r.is_api && (v->admin->driver == NULL || v->admin->stopping)) {
        refuse(v, 503, "the server is starting or stopping: use another server");
    } else if (r.is_api) {
        return move_to_api(v);
    } else if (status == 200) {
        if (admin_is_busy(v->admin, &r, v->served_ms == now_ms)) return false;
        if (v->waits_ms == 0) v->waits_ms = now_ms + admin_waits_ms(&r);
        if (!admin_answers(v, &r) && now_ms < v->waits_ms) return false;
        answer(v, &r);
        buf_drop(&v->in, len);
    } else {
        refuse(v, status, why);
    }
    v->waits_ms = 0;
    v->since_ms = v->served_ms = now_ms;
    flush(v);
    return true;
}

/* Handles each request once it is complete and the previous response has been sent. */
static void take(struct http_conn *v, uint64_t now_ms)
{
    for (bool more = true; more && !v->closing && !v->last && out_queued(&v->out) == 0;) {
        const uint64_t began_ns = uv_hrtime();

        more = take_one(v, now_ms);
        admin_spend(v->admin, uv_hrtime() - began_ns);
    }
}

void http_conn_tick(struct http_conn *v, uint64_t now_ms)
{
    const bool idle = v->in.len == 0 && out_queued(&v->out) == 0 && !v->last;

    if (v->closing) return;
    if (now_ms - v->since_ms > (idle ? IDLE_MS : STEP_MS)) {
        http_conn_close(v);
    } else if (v->in.len > 0 || v->input_ended) {
        take(v, now_ms);
    }
}

/* --- start --- */

static void on_buffer(uv_handle_t *handle, size_t size, uv_buf_t *buf)
{
    struct http_conn *v = handle->data;
    const unsigned bytes =
        admin_slice_is_spent(v->admin) ? BUSY_READ_BYTES : ADMIN_READ_BYTES;

    (void) size;
    /* libuv would read 32 times, and small TLS records make that slow. */
    *buf = uv_buf_init((char *) v->admin->read_buffer,
                       v->read_in == v->admin->iteration ? 0 : bytes);
    v->read_in = v->admin->iteration;
}

/* The total replaces what take() has charged meanwhile. */
static void decrypt_and_take(struct http_conn *v, struct bytes received)
{
    const uint64_t began_ns = uv_hrtime(), spent_ns = v->admin->spent_ns;

    tls_accept_take(&v->tls, received);
    v->admin->spent_ns = spent_ns;
    admin_spend(v->admin, uv_hrtime() - began_ns);
}

/* A client that closes its sending side still gets the responses to its complete requests
 * (RFC 9112, section 9.6). */
static void on_read(uv_stream_t *stream, ssize_t got, const uv_buf_t *buf)
{
    struct http_conn *v = stream->data;

    if (got == UV_ENOBUFS) return;
    if (got == UV_EOF) {
        v->input_ended = true;
        take(v, uv_now(v->admin->loop));
    } else if (got < 0) {
        http_conn_close(v);
    } else {
        decrypt_and_take(v, bytes_of(buf->base, (size_t) got));
    }
}

static void on_plaintext(void *ctx, struct bytes received)
{
    struct http_conn *v = ctx;
    const uint64_t now_ms = uv_now(v->admin->loop);

    /* Drops input that follows the last request. It must still be read, because closing a
     * socket with unread input can discard the response. */
    if (v->last) return;
    if (v->in.len == 0) v->since_ms = now_ms;
    buf_put_bytes_raw(&v->in, received);
    if (out_is_dirty(&v->out)) flush(v); /* the end of a TLS handshake */
    take(v, now_ms);
    if (v->in.len > 2 * HTTP_HEAD_BYTES_MAX) http_conn_close(v);
}

static void on_tls_failed(void *ctx, const char *why)
{
    /* Does not log the failure. A browser that distrusts the certificate shows its own
     * error. */
    (void) why;
    http_conn_close(ctx);
}

static void on_tls_reads(void *ctx, bool reads)
{
    struct http_conn *v = ctx;

    if (!reads) (void) uv_read_stop(&v->stream);
    else if (uv_read_start(&v->stream, on_buffer, on_read) != 0) http_conn_close(v);
}

static void accept_tls(struct http_conn *v, struct keyring *keyring)
{
    static const struct tls_accept_owner owner = { on_plaintext, on_tls_failed,
                                                   on_tls_reads };

    v->tls = (struct tls_accept){
        .keyring = keyring, .kind = TLS_SERVICE, .out = &v->out, .owner = &owner, .ctx = v
    };
    tls_accept_init(&v->tls);
}

/* Records the client's address. The address stays zero for a client on a Unix socket. */
static void identify(struct http_conn *v)
{
    struct sockaddr_storage name = { 0 };
    int len = sizeof name;

    v->near = v->stream.type != UV_TCP;
    if (v->near || uv_tcp_getpeername(&v->tcp, (struct sockaddr *) &name, &len) != 0)
        return;
    if (name.ss_family == AF_INET) {
        memset(&v->address.s6_addr[10], 0xff, 2);
        memcpy(&v->address.s6_addr[12], &((struct sockaddr_in *) &name)->sin_addr, 4);
    } else {
        v->address = ((struct sockaddr_in6 *) &name)->sin6_addr;
    }
    v->near = IN6_IS_ADDR_LOOPBACK(&v->address) ||
              (IN6_IS_ADDR_V4MAPPED(&v->address) && v->address.s6_addr[12] == 127);
}

/* Counts the open connections from `address`, or all of them for NULL. */
static unsigned count_open(const struct admin *a, const struct in6_addr *address)
{
    unsigned count = 0;

    LIST_EACH(at, &a->http_conns)
    {
        const struct http_conn *v = CONTAINER_OF(at, struct http_conn, member);

        count +=
            !v->closing && (address == NULL || IN6_ARE_ADDR_EQUAL(&v->address, address));
    }
    return count;
}

/* Returns the sort key for eviction: the connection with the earliest time is evicted
 * first. A connection that waits for this server's response has a time in the future. */
static uint64_t client_due_ms(const struct http_conn *v)
{
    return v->waits_ms != 0 ? v->waits_ms : v->since_ms;
}

/* No connection is exempt from eviction. Otherwise one client could fill the admin port
 * with exempt connections. */
struct http_conn *http_conn_to_evict(const struct admin *a)
{
    struct http_conn *oldest = NULL;
    unsigned most = 0;

    if (count_open(a, NULL) <= ADMIN_HTTP_CONNS_MAX) return NULL;
    LIST_EACH(at, &a->http_conns)
    {
        struct http_conn *v = CONTAINER_OF(at, struct http_conn, member);
        const unsigned count = v->closing ? 0 : count_open(a, &v->address);

        if (count == 0 || count < most) continue;
        if (count > most || client_due_ms(v) < client_due_ms(oldest)) oldest = v;
        most = count;
    }
    return oldest;
}

static struct http_conn *http_conn_new(struct admin *a, uv_handle_type type)
{
    struct http_conn *v = mem_zalloc(sizeof *v);

    v->admin = a;
    v->since_ms = uv_now(a->loop);
    list_init(&v->member);
    list_push(&a->http_conns, &v->member);
    CHECK((type == UV_TCP ? uv_tcp_init(a->loop, &v->tcp)
                          : uv_pipe_init(a->loop, &v->pipe, 0)) == 0);
    v->stream.data = v;
    out_init(&v->out, &v->stream, &a->dirties);
    accept_tls(v, type == UV_TCP ? a->service->keyring : NULL);
    return v;
}

/* In a burst of API clients, most have not sent their request yet, and must not evict each other.
 * The API gives back a connection that turns out to be a probe. */
static bool overflows_to_api(const struct http_conn *v)
{
    const struct admin *a = v->admin;

    return v->tls.state == TLS_ACCEPT_FRESH && a->driver != NULL && !a->stopping &&
           count_open(a, NULL) > ADMIN_HTTP_CONNS_MAX / 2 &&
           a->service->conns_count < a->service->conns_max / 2 &&
           guard_why_unavailable(a->config, v->stream.type == UV_TCP, v->near) == NULL;
}

static void begin(struct http_conn *v, bool is_open)
{
    if (!is_open || uv_read_start(&v->stream, on_buffer, on_read) != 0) {
        http_conn_close(v);
        return;
    }
    identify(v);
    if (overflows_to_api(v)) (void) move_to_api(v);
    struct http_conn *evicted = http_conn_to_evict(v->admin);

    if (evicted != NULL) http_conn_close(evicted);
}

void http_conn_accept(struct admin *a, uv_stream_t *listener)
{
    struct http_conn *v = http_conn_new(a, listener->type);

    begin(v, uv_accept(listener, &v->stream) == 0);
}

void http_conn_adopt(struct admin *a, const struct http_socket *socket)
{
    struct http_conn *v = http_conn_new(a, socket->type);

    buf_put_bytes_raw(&v->in, socket->input);
    begin(v, http_socket_give(socket, &v->tls));
    take(v, uv_now(a->loop));
}
