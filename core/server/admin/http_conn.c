#include "core/server/admin/http_conn.h"

#include <netinet/in.h>
#include <stdlib.h>

#include "core/base/check.h"

enum {
    STEP_MS = 5000,  /* for a request to come, and for its answer to be read */
    IDLE_MS = 90000, /* between two requests: more than a scraper waits */
    WAITS_MS = 700,  /* a probe gives up after a second */
};

/* --- the end --- */

static void on_closed(uv_handle_t *handle)
{
    struct http_conn *v = handle->data;

    list_remove(&v->member);
    v->admin->http_conns_count--;
    tls_accept_fini(&v->tls);
    out_fini(&v->out);
    session_lookup_fini(&v->lookup);
    if (v->in.cap > 0) explicit_bzero(v->in.ptr, v->in.cap); /* it may contain a key */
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

/* --- answers --- */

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
    session_lookup_fini(&v->lookup);
    if (r->options) {
        strcpy(reply.headers, HTTP_ALLOW);
        buf_clear(&reply.body);
    }
    put(v, &reply, r->last, r->head);
    buf_fini(&reply.body);
}

/* Takes the next request, if it is whole and the answer before it has left. */
static void take(struct http_conn *v, uint64_t now_ms)
{
    struct http_request r;
    const char *why = "";
    size_t len;

    while (!v->closing && !v->last && out_queued(&v->out) == 0) {
        const int status = http_read(buf_bytes(&v->in), &r, &len, &why);
        if (status == 0 && !v->input_ended) return;
        if (status == 0) {
            v->last = true;
        } else if (status == 200) {
            if (v->waits_ms == 0) v->waits_ms = now_ms + WAITS_MS;
            if (!admin_answers(v, &r) && now_ms < v->waits_ms) return;
            answer(v, &r);
            buf_drop(&v->in, len);
        } else {
            refuse(v, status, why);
        }
        v->waits_ms = 0;
        v->since_ms = now_ms;
        flush(v);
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

    (void) size;
    *buf = uv_buf_init((char *) v->admin->read_buffer, ADMIN_READ_BYTES);
}

/* A client that closes its sending side still gets the responses to its complete requests
 * (RFC 9112, section 9.6). */
static void on_read(uv_stream_t *stream, ssize_t got, const uv_buf_t *buf)
{
    struct http_conn *v = stream->data;

    if (got == UV_EOF) {
        v->input_ended = true;
        take(v, uv_now(v->admin->loop));
    } else if (got < 0) {
        http_conn_close(v);
    } else {
        tls_accept_take(&v->tls, bytes_of(buf->base, (size_t) got));
    }
}

static void on_plaintext(void *ctx, struct bytes received)
{
    struct http_conn *v = ctx;
    const uint64_t now_ms = uv_now(v->admin->loop);

    if (v->last) return; /* closing with unread input would discard the response */
    if (v->in.len == 0) v->since_ms = now_ms;
    buf_put_bytes_raw(&v->in, received);
    if (v->in.len > 2 * HTTP_HEAD_BYTES_MAX) http_conn_close(v);
    take(v, now_ms);
}

static void on_tls_failed(void *ctx, const char *why)
{
    (void) why; /* a browser that does not trust the certificate reports that itself */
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

/* Those who neither ask nor read make room for who comes. */
static bool make_room(struct admin *a)
{
    struct http_conn *oldest = NULL;

    if (a->http_conns_count < ADMIN_HTTP_CONNS_MAX) return true;
    LIST_EACH(at, &a->http_conns)
    {
        struct http_conn *v = CONTAINER_OF(at, struct http_conn, member);
        if (v->closing || v->in.len > 0 || out_queued(&v->out) > 0) continue;
        if (oldest == NULL || v->since_ms < oldest->since_ms) oldest = v;
    }
    if (oldest != NULL) http_conn_close(oldest);
    return oldest != NULL;
}

static bool is_near(struct http_conn *v)
{
    struct sockaddr_storage name = { 0 };
    int len = sizeof name;

    if (v->stream.type != UV_TCP) return true;
    if (uv_tcp_getpeername(&v->tcp, (struct sockaddr *) &name, &len) != 0) return false;
    if (name.ss_family == AF_INET) {
        return ntohl(((struct sockaddr_in *) &name)->sin_addr.s_addr) >> 24 == 127;
    }
    const struct in6_addr *a = &((struct sockaddr_in6 *) &name)->sin6_addr;
    return IN6_IS_ADDR_LOOPBACK(a) || (IN6_IS_ADDR_V4MAPPED(a) && a->s6_addr[12] == 127);
}

void http_conn_accept(struct admin *a, uv_stream_t *listener)
{
    struct http_conn *v = mem_zalloc(sizeof *v);
    const bool room = make_room(a);

    v->admin = a;
    v->since_ms = uv_now(a->loop);
    list_init(&v->member);
    list_push(&a->http_conns, &v->member);
    a->http_conns_count++;
    CHECK((listener->type == UV_TCP ? uv_tcp_init(a->loop, &v->tcp)
                                    : uv_pipe_init(a->loop, &v->pipe, 0)) == 0);
    v->stream.data = v;
    out_init(&v->out, &v->stream, &a->dirties);
    accept_tls(v, listener->type == UV_TCP ? a->service->keyring : NULL);
    if (uv_accept(listener, &v->stream) != 0 || !room ||
        uv_read_start(&v->stream, on_buffer, on_read) != 0)
        http_conn_close(v);
    else v->near = is_near(v);
}
