#include "core/server/admin/http_conn.h"

#include <netinet/in.h>
#include <stdlib.h>

#include "core/base/check.h"

enum {
    STEP_MS = 5000,  /* for a request to come, and for its answer to be read */
    IDLE_MS = 90000, /* between two requests: more than a scraper waits */
    WAITS_MS = 700,  /* a probe gives up after a second */
    READ_BYTES = 4096,
};

/* --- the end --- */

static void on_closed(uv_handle_t *handle)
{
    struct http_conn *v = handle->data;

    list_remove(&v->member);
    v->admin->http_conns_count--;
    out_fini(&v->out);
    buf_fini(&v->in);
    free(v);
}

void http_conn_close(struct http_conn *v)
{
    if (v->closing) return;
    v->closing = true;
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

/* --- answers --- */

static void put(struct http_conn *v, const struct http_reply *reply, bool last, bool head)
{
    v->last = last;
    http_answer(out_buf(&v->out), reply, last, head);
}

static void refuse(struct http_conn *v, int status, const char *why)
{
    struct http_reply reply = { .status = status, .type = "text/plain; charset=utf-8" };

    if (status == 405) strcpy(reply.headers, "Allow: GET, HEAD\r\n");
    buf_put_bytes_raw(&reply.body, bytes_str(why));
    buf_put_u8(&reply.body, '\n');
    put(v, &reply, true, false);
    buf_fini(&reply.body);
}

static void answer(struct http_conn *v, const struct http_request *r)
{
    struct http_reply reply = { .status = 200, .type = "text/plain; charset=utf-8" };

    admin_answer(v->admin, r, v->near, &reply);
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
        if (status == 0) return;
        if (status == 200) {
            if (v->waits_ms == 0) v->waits_ms = now_ms + WAITS_MS;
            if (!admin_answers(v->admin, &r) && now_ms < v->waits_ms) return;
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
    } else if (v->in.len > 0) {
        take(v, now_ms);
    }
}

/* --- start --- */

static void on_buffer(uv_handle_t *handle, size_t size, uv_buf_t *buf)
{
    struct http_conn *v = handle->data;

    (void) size;
    buf_reserve(&v->in, READ_BYTES);
    *buf = uv_buf_init((char *) v->in.ptr + v->in.len, READ_BYTES);
}

static void on_read(uv_stream_t *stream, ssize_t got, const uv_buf_t *buf)
{
    struct http_conn *v = stream->data;
    const uint64_t now_ms = uv_now(v->admin->loop);

    (void) buf;
    if (got < 0) {
        http_conn_close(v);
        return;
    }
    if (got == 0) return;
    if (v->in.len == 0) v->since_ms = now_ms;
    v->in.len += (size_t) got;
    if (v->last) buf_clear(&v->in); /* closing on unread bytes would take the answer back */
    if (v->in.len > 2 * HTTP_HEAD_BYTES_MAX) http_conn_close(v);
    take(v, now_ms);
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
    if (uv_accept(listener, &v->stream) != 0 || !room ||
        uv_read_start(&v->stream, on_buffer, on_read) != 0)
        http_conn_close(v);
    else v->near = is_near(v);
}
