#include "core/server/net/out.h"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/ioctl.h>

#include "core/base/check.h"

enum { KEEP_BYTES = 64 << 10 }; /* of an idle connection's buffers */
enum { PIECE_BYTES = 4 << 20 };   /* of a backlog are encrypted in one iteration */

void out_init(struct out *o, uv_stream_t *stream, struct list *dirties)
{
    *o = (struct out){ .stream = stream, .dirties = dirties };
    list_init(&o->dirty);
    list_init(&o->deferred);
}

void out_fini(struct out *o)
{
    CHECK(!o->busy);
    list_remove(&o->dirty);
    list_remove(&o->deferred);
    out_drop(o);
    free(o->request);
    o->request = NULL;
    buf_fini(&o->pending);
    buf_fini(&o->backlog);
    buf_fini(&o->writing);
    buf_fini(&o->wire);
}

static void become_dirty(struct out *o)
{
    if (list_empty(&o->dirty)) list_push(o->dirties, &o->dirty);
}

struct buf *out_buf(struct out *o)
{
    become_dirty(o);
    return &o->pending;
}

size_t out_queued(const struct out *o)
{
    return o->pending.len + o->backlog.len + o->writing.len + o->wire.len;
}

size_t out_unacknowledged(const struct out *o)
{
    const size_t waiting = uv_stream_get_write_queue_size(o->stream);
    uv_os_fd_t fd;
    int in_kernel = 0;

    if (waiting == 0 || uv_fileno((const uv_handle_t *) o->stream, &fd) != 0) return waiting;
    return ioctl(fd, SIOCOUTQ, &in_kernel) == 0 ? waiting + (size_t) in_kernel : waiting;
}

void out_limit_unsent(struct out *o, int bytes)
{
    uv_os_fd_t fd;

    if (o->stream->type != UV_TCP || uv_fileno((uv_handle_t *) o->stream, &fd) != 0) return;
    /* A failure only makes small messages wait longer. */
    (void) setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof bytes);
}

void out_discard_at_close(struct out *o)
{
    const struct linger at_once = { .l_onoff = 1, .l_linger = 0 };
    uv_os_fd_t fd;

    if (o->stream->type != UV_TCP || uv_fileno((uv_handle_t *) o->stream, &fd) != 0) return;
    /* After a failure, the kernel resets the connection at the client's next message. */
    (void) setsockopt(fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
}

void out_release_buffers(struct out *o)
{
    if (o->pending.len == 0) buf_fini(&o->pending);
    if (o->wire.len == 0) buf_fini(&o->wire);
    if (!o->busy) buf_fini(&o->writing);
}

void out_hold(struct out *o)
{
    CHECK(o->pending.len == 0);
    o->holds = true;
}

void out_encrypt(struct out *o, struct tls_conn *tls_conn)
{
    CHECK(o->holds);
    o->tls_conn = tls_conn;
    become_dirty(o);
}

struct buf *out_wire(struct out *o)
{
    CHECK(o->holds);
    become_dirty(o);
    return &o->wire;
}

void out_drop(struct out *o)
{
    buf_clear(&o->pending);
}

static void forget(struct buf *b)
{
    if (b->cap > KEEP_BYTES) {
        buf_fini(b);
    } else {
        buf_clear(b);
    }
}

static void on_written(uv_write_t *request, int status)
{
    struct out *o = request->data;

    MAYBE(status < 0); /* then the reading side hears of it too, and the owner closes */
    o->busy = false;
    o->written += o->writing.len;
    forget(&o->writing);
    (void)out_buf(o); /* the owner's next flush goes on, and sees that there is room */
}

static int write_rest(struct out *o, struct buf *ready, size_t done)
{
    struct buf taken = *ready;

    *ready = o->writing;
    o->writing = taken;
    const uv_buf_t rest =
        uv_buf_init((char *)taken.ptr + done, (unsigned)(taken.len - done));
    if (o->request == NULL) o->request = mem_zalloc(sizeof *o->request);
    o->request->data = o;
    int code = uv_write(o->request, o->stream, &rest, 1, on_written);
    o->busy = code == 0;
    if (code != 0) forget(&o->writing);
    return code;
}

static bool seal(struct out *o, struct bytes plain)
{
    if (o->needs_last_record == NULL || plain.len < 2 ||
        (o->backlog.len == 0 && !o->needs_last_record(plain))) /* a piece can begin anywhere */
        return tls_put(o->tls_conn, plain, &o->wire);
    return tls_put(o->tls_conn, bytes_of(plain.ptr, plain.len - 1), &o->wire) &&
           tls_put(o->tls_conn, bytes_of(plain.ptr + plain.len - 1, 1), &o->wire);
}

static bool tls_backlog(struct out *o, size_t bytes_max)
{
    const size_t left = o->backlog.len - o->backlog_at, len = left < bytes_max ? left : bytes_max;
    const bool works = seal(o, bytes_of(o->backlog.ptr + o->backlog_at, len));

    o->backlog_at += len;
    if (len < left) return works;
    buf_fini(&o->backlog);
    o->backlog_at = 0;
    return works;
}

/* False: the connection is broken. */
static bool tls_pending(struct out *o, size_t bytes_max)
{
    if (o->tls_conn == NULL) return true;
    if (o->backlog.len == 0 && o->pending.len > bytes_max) {
        o->backlog = o->pending;
        o->pending = (struct buf){ 0 };
    }
    if (o->backlog.len > 0 && !tls_backlog(o, bytes_max)) return false;
    if (o->backlog.len > 0 || o->pending.len == 0 || o->pending.len > bytes_max) return true;
    const bool works = seal(o, buf_bytes(&o->pending));

    forget(&o->pending);
    return works;
}

size_t out_unflushed(const struct out *o)
{
    return o->pending.len + o->backlog.len - o->backlog_at;
}

static int flush(struct out *o, size_t encrypted_max)
{
    struct buf *ready = o->holds ? &o->wire : &o->pending;

    list_remove(&o->dirty);
    list_remove(&o->deferred);
    if (o->busy) return 0;
    if (!tls_pending(o, encrypted_max)) return UV_EPROTO;
    if (ready->len == 0) return 0;
    const uv_buf_t all = uv_buf_init((char *)ready->ptr, (unsigned)ready->len);
    int done = uv_try_write(o->stream, &all, 1);
    if (done == UV_EAGAIN) done = 0;
    if (done < 0) return done;
    o->written += (size_t)done;
    if ((size_t)done < ready->len) return write_rest(o, ready, (size_t)done);
    forget(ready);
    if (o->tls_conn != NULL && out_unflushed(o) > 0) become_dirty(o);
    return 0;
}

int out_flush(struct out *o)
{
    return flush(o, SIZE_MAX);
}

int out_flush_piece(struct out *o)
{
    return flush(o, PIECE_BYTES);
}

void out_flush_all(struct list *dirties, void (*each)(struct out *o, int code))
{
    while (!list_empty(dirties)) {
        struct out *o = LIST_FIRST(dirties, struct out, dirty);
        each(o, out_flush(o));
    }
}

void out_defer(struct out *o, struct list *deferred)
{
    if (!out_is_dirty(o)) return;
    list_remove(&o->dirty);
    if (list_empty(&o->deferred)) list_push(deferred, &o->deferred);
}
