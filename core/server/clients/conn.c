#include "core/server/clients/conn.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/log.h"
#include "core/server/clients/dispatch.h"
#include "core/server/clients/authenticate.h"
#include "core/server/net/counters.h"

/* --- the end --- */

static void on_closed(uv_handle_t *handle)
{
    struct conn *c = handle->data;

    list_remove(&c->member);
    list_remove(&c->wake);
    c->service->conns_count--;
    counters.sent_bytes += c->out.written;
    c->service->in_bytes -= c->in_counted;
    c->service->out_bytes -= c->out_counted;
    if (c->wire->conn_close != NULL) c->wire->conn_close(c);
    tls_accept_fini(&c->tls_accept);
    out_fini(&c->out);
    buf_fini(&c->in);
    free(c);
}

void conn_close(struct conn *c)
{
    if (c->closing) return;
    c->closing = true;
    c->service->in_bytes -= c->in_counted;
    c->in_counted = 0;
    dispatch_abandon(c);
    watches_forget(c);
    attached_forget(c);
    load_assign(c, NULL);
    admission_leave(c);
    tls_accept_close(&c->tls_accept);
    uv_close((uv_handle_t *) &c->stream, on_closed);
}

void conn_doom(struct conn *c)
{
    c->doomed = true;
    conn_wake(c);
}

void conn_end(struct conn *c)
{
    c->ending = true;
    conn_wake(c);
}

static void refuse(struct conn *c, const char *why)
{
    counters.conns_ended++;
    log_line(LOG_DEBUG, "clients", "msg=\"connection closed\" why=\"%s\"", why);
    conn_close(c);
}

/* The rest that comes in is read and dropped: closing on unread bytes would make the kernel
 * throw away what was said last. */
void conn_part(struct conn *c)
{
    if (c->closing || c->parting_ms != 0) return;
    c->parting_ms = uv_now(c->service->loop);
    if (out_flush(&c->out) != 0 || uv_shutdown(&c->parting, &c->stream, NULL) != 0) {
        conn_close(c);
    }
}

void conn_send_close_reason(struct conn *c, const char *why)
{
    log_line(LOG_DEBUG, "clients", "msg=\"connection closed\" why=\"%s\"", why);
    if (c->wire->send_close_reason != NULL) c->wire->send_close_reason(c, why);
    conn_part(c);
}

/* --- room --- */

bool conn_has_room(const struct conn *c)
{
    const struct jobs *all = &c->service->jobs;
    const uint32_t asked = c->jobs - c->calls;

    if (c->parting_ms != 0) return true; /* for what is read to be dropped */
    if (auth_needs_recheck(c)) return false;
    if (c->ending || c->last != 0 || (c->one_by_one && c->jobs > 0)) return false;
    if (asked >= CONN_JOBS_MAX || out_queued(&c->out) >= CONN_OUT_AIM) return false;
    return asked < share_of(PENDING_COUNT_MAX, all->count, SHARE_JOBS_MIN) &&
           c->job_bytes - c->call_bytes <= share_of(PENDING_BYTES_MAX, all->bytes, 0);
}

/* Large waiting calls must not keep out a small one, which may be a release. */
bool conn_has_call_room(const struct conn *c, size_t call_bytes)
{
    const struct jobs *all = &c->service->jobs;

    return c->calls < share_of(PENDING_COUNT_MAX, all->count, SHARE_JOBS_MIN) &&
           (call_bytes <= LOAD_SMALL_BYTES ||
            c->call_bytes <= share_of(PENDING_BYTES_MAX, all->bytes, 0));
}

bool conn_is_tired(struct conn *c, bool last)
{
    const struct shares *all = &c->service->shares;

    if (!share_is_over(all, &c->share) && !shares_are_over(all, last) && !load_is_tired(c))
        return false;
    conn_wake(c);
    return true;
}

void conn_spend(struct conn *c, size_t bytes)
{
    struct shares *all = &c->service->shares;
    const uint32_t cost = share_spend(all, &c->share, bytes);

    c->work += cost;
    if (c->load.user != NULL) share_of_user_spend(all, &c->load.user->turn, cost);
}

struct buf *conn_out(struct conn *c)
{
    if (out_queued(&c->out) > CONN_OUT_MAX) conn_doom(c);
    return out_buf(&c->out);
}

void conn_wake(struct conn *c)
{
    if (!c->closing && list_empty(&c->wake)) list_push(&c->service->wakes, &c->wake);
}

/* --- bytes in --- */

/* When all have had their share one message is still looked at: it may be one that does not
 * wait (dispatch.c). What does, stands in the queue then. */
static bool may_take(struct conn *c)
{
    const struct shares *all = &c->service->shares;
    const bool has_spent =
        load_is_tired(c) ? c->share.turn == all->turn : share_is_over(all, &c->share);

    if (!conn_has_room(c) || !load_may_take(c, 0)) return false;
    if (list_empty(&c->queued) && !has_spent) return true;
    return !conn_is_tired(c, false);
}

/* Cuts messages off the front; returns how much was used. Stops where room ends. */
static size_t messages_take(struct conn *c, struct bytes in)
{
    size_t used = 0, len = 0;

    while (!c->closing && used < in.len && c->skips == 0 && may_take(c)) {
        if (c->parting_ms != 0) return in.len;
        const struct bytes rest = bytes_of(in.ptr + used, in.len - used);
        const enum frame_result cut = c->wire->cut(c, rest, &len);
        if (cut == FRAME_INCOMPLETE || (cut == FRAME_COMPLETE && !load_may_take(c, len)))
            break;
        if (cut == FRAME_COMPLETE) conn_spend(c, len);
        if (cut == FRAME_INVALID || !c->wire->take(c, bytes_of(rest.ptr, len))) {
            conn_part(c);
            return in.len;
        }
        if (auth_needs_recheck(c)) break; /* the same message comes again */
        used += len;
    }
    return used;
}

/* What its user holds, if that is more than a share. */
static uint64_t input_excess(const struct conn *c)
{
    const uint64_t bytes = c->load.user == NULL ? 0 : c->load.user->input_bytes;

    return bytes > SERVICE_IN_MAX / SHARE_PART ? bytes : 0;
}

static bool is_slower(const struct conn *c, const struct conn *other)
{
    if (input_excess(c) != input_excess(other))
        return input_excess(c) > input_excess(other);
    return c->message_ms < other->message_ms;
}

/* Room is made by the one that took longest: the others may be whole soon. */
static void close_slowest(struct service *s)
{
    struct conn *slowest = NULL;

    LIST_EACH(at, &s->conns)
    {
        struct conn *c = CONTAINER_OF(at, struct conn, member);
        if (c->closing || c->in.len == 0) continue;
        if (slowest == NULL || is_slower(c, slowest)) slowest = c;
    }
    if (slowest != NULL) refuse(slowest, "too many incomplete messages");
}

/* What is left of the input; `used` of it made whole messages. */
static void input_left(struct conn *c, size_t used)
{
    struct service *s = c->service;

    if (used > 0 || c->in_counted == 0) c->message_ms = uv_now(s->loop);
    s->in_bytes += c->in.len - c->in_counted;
    c->in_counted = c->in.len;
    load_update(c);
    if (c->in.len == 0) buf_fini(&c->in); /* thousands of idle connections keep nothing */
    if (s->in_bytes > SERVICE_IN_MAX) close_slowest(s);
}

static void input_take(struct conn *c, struct bytes got)
{
    const size_t skipped = c->skips < got.len ? (size_t) c->skips : got.len;
    size_t used;

    c->skips -= skipped;
    got = bytes_of(got.ptr + skipped, got.len - skipped);
    if (c->in.len == 0) {
        used = messages_take(c, got);
        if (used < got.len && !c->closing) buf_put(&c->in, got.ptr + used, got.len - used);
    } else {
        buf_put_bytes_raw(&c->in, got);
        used = messages_take(c, buf_bytes(&c->in));
        buf_drop(&c->in, used);
    }
    if (c->wire->keep != NULL && c->in.len > 0 && c->skips == 0 && !c->closing) {
        c->wire->keep(c, &c->in);
    }
    input_left(c, used);
}

static void read_on(struct conn *c);

static void on_buffer(uv_handle_t *handle, size_t size, uv_buf_t *buf)
{
    struct conn *c = handle->data;

    (void) size;
    *buf =
        uv_buf_init((char *) c->service->read_buffer,
                    load_reads_little(c) ? SERVICE_READ_LITTLE_BYTES : SERVICE_READ_BYTES);
}

static void on_read(uv_stream_t *stream, ssize_t got, const uv_buf_t *buf)
{
    struct conn *c = stream->data;

    if (got == 0) return;
    if (got < 0) {
        conn_close(c);
        return;
    }
    counters.received_bytes += (size_t) got;
    tls_accept_take(&c->tls_accept, bytes_of(buf->base, (size_t) got));
}

static void on_heard(void *ctx, struct bytes said)
{
    struct conn *c = ctx;

    c->heard_ms = uv_now(c->service->loop);
    input_take(c, said);
    read_on(c);
}

static void on_no_tls(void *ctx, const char *why)
{
    refuse(ctx, why);
}

/* While its handshake waits for a turn. */
static void on_reads(void *ctx, bool reads)
{
    struct conn *c = ctx;

    c->shaking = !reads;
    read_on(c);
}

static void tls_accept_open(struct conn *c)
{
    static const struct tls_accept_owner owner = { on_heard, on_no_tls, on_reads };

    c->tls_accept =
        (struct tls_accept){ .keyring =
                                 c->stream.type == UV_TCP ? c->service->keyring : NULL,
                             .kind = TLS_SERVICE,
                             .out = &c->out,
                             .owner = &owner,
                             .ctx = c };
    tls_accept_init(&c->tls_accept);
}

bool conn_must_encrypt(const struct conn *c)
{
    const struct keyring *k = c->tls_accept.keyring;

    if (c->service->config->access == ACCESS_CLOSED && c->stream.type == UV_TCP) {
        return tls_accept_is_plain(&c->tls_accept);
    }
    return k != NULL && !k->config.takes_plain && tls_accept_is_plain(&c->tls_accept);
}

bool conn_is_server(const struct conn *c)
{
    const struct keyring *k = c->service->keyring;

    return k == NULL || k->config.takes_plain || tls_accept_is_server(&c->tls_accept);
}

/* Reads while there is room. */
static void read_on(struct conn *c)
{
    if (c->closing) return;
    bool room = !c->shaking && conn_has_room(c) && load_may_take(c, c->in.len) &&
                (c->in.len == 0 || !conn_is_tired(c, false));
    if (room && !c->reading) {
        c->reading = uv_read_start(&c->stream, on_buffer, on_read) == 0;
        c->heard_ms = c->message_ms = uv_now(c->service->loop);
        if (!c->reading) conn_close(c);
    } else if (!room && c->reading) {
        c->reading = false;
        (void) uv_read_stop(&c->stream); /* cannot fail */
    }
}

void conn_resume(struct conn *c)
{
    if (c->doomed) {
        refuse(c, "the client does not read its responses");
        return;
    }
    if (c->ending) conn_part(c);
    if (c->closing) return;
    dispatch_resume(c);
    if (c->in.len > 0 && conn_has_room(c)) {
        size_t used = messages_take(c, buf_bytes(&c->in));
        buf_drop(&c->in, used);
        input_left(c, used);
    }
    read_on(c);
}

/* --- start --- */

static void address_take(struct conn *c)
{
    struct sockaddr_storage name = { 0 };
    int len = sizeof name;

    if (c->stream.type != UV_TCP) return;
    if (uv_tcp_getpeername(&c->tcp, (struct sockaddr *) &name, &len) != 0) return;
    if (name.ss_family == AF_INET6) {
        memcpy(c->address, &((struct sockaddr_in6 *) &name)->sin6_addr, sizeof c->address);
    } else {
        memcpy(c->address, &((struct sockaddr_in *) &name)->sin_addr, 4);
    }
}

static void stream_init(struct conn *c, const uv_stream_t *listener)
{
    uv_loop_t *loop = c->service->loop;

    CHECK((listener->type == UV_TCP ? uv_tcp_init(loop, &c->tcp)
                                    : uv_pipe_init(loop, &c->pipe, 0)) == 0);
    c->stream.data = c;
}

void conn_accept(struct entrance *e)
{
    struct service *s = e->service;
    struct conn *c = mem_zalloc(sizeof *c + e->protocol_listener->wire->conn_bytes);

    c->service = s;
    c->wire = e->protocol_listener->wire;
    c->protocol_listener = e->protocol_listener;
    c->all = e->protocol_listener->all;
    s->conns_count++;
    c->number = ++s->conns_ever;
    c->opened_ms = c->moved_ms = uv_now(s->loop);
    list_init(&c->member);
    list_init(&c->wake);
    list_init(&c->queued);
    list_init(&c->started);
    list_init(&c->confirmed);
    list_init(&c->answered);
    list_init(&c->sessions);
    list_push(&s->conns, &c->member);
    stream_init(c, &e->stream);
    out_init(&c->out, &c->stream, &s->dirties);
    tls_accept_open(c);
    auth_init(c);
    if (c->wire->conn_open != NULL) c->wire->conn_open(c);
    if (uv_accept(&e->stream, &c->stream) != 0) {
        conn_close(c);
        return;
    }
    address_take(c);
    admission_arrive(c);
    if (c->closing) return;
    if (c->stream.type == UV_TCP) {
        (void) uv_tcp_nodelay(&c->tcp, 1); /* without it all works, only slower */
    }
    read_on(c);
}

/* Nothing of what is under way was read since it was looked at last. */
static bool is_unread(struct conn *c, uint64_t now_ms)
{
    const size_t left = uv_stream_get_write_queue_size(&c->stream);
    const bool stands = left > 0 && left == c->unread && c->out.written == c->written;

    c->unread = left;
    c->written = c->out.written;
    c->moved_ms = now_ms;
    return stands;
}

/* Connections of one user count together. */
static bool is_fuller(const struct conn *c, const struct conn *other)
{
    const struct user_load *a = c->load.user, *b = other->load.user;

    if (a == b) return c->out_counted > other->out_counted;
    return (a == NULL ? c->out_counted : a->usage.used[SHARE_OUTPUT_BYTES]) >
           (b == NULL ? other->out_counted : b->usage.used[SHARE_OUTPUT_BYTES]);
}

static void close_fullest(struct service *s)
{
    struct conn *fullest = NULL;

    LIST_EACH(at, &s->conns)
    {
        struct conn *c = CONTAINER_OF(at, struct conn, member);
        if (c->closing || c->doomed || c->out_counted == 0) continue;
        if (fullest == NULL || is_fuller(c, fullest)) fullest = c;
    }
    if (fullest != NULL) conn_doom(fullest);
}

void conn_flushed(struct conn *c)
{
    struct service *s = c->service;
    const size_t left = out_queued(&c->out);

    s->out_bytes += left - c->out_counted;
    c->out_counted = left;
    load_update(c);
    if (s->out_bytes > SERVICE_OUT_MAX) close_fullest(s);
}

void conn_sweep(struct conn *c, uint64_t now_ms)
{
    auth_sweep(c, now_ms);
    if (now_ms - c->heard_ms > CONN_RESTS_MS) tls_accept_release_buffers(&c->tls_accept);
    if (c->parting_ms != 0) {
        if (now_ms - c->parting_ms > CONN_PARTING_MS) conn_close(c);
    } else if (!c->greeted &&
               now_ms - tls_accept_since_ms(&c->tls_accept, c->opened_ms) > CONN_HELLO_MS) {
        conn_send_close_reason(c, c->wire->greet_first);
    } else if (!c->admission.admitted &&
               now_ms - tls_accept_since_ms(&c->tls_accept, c->opened_ms) > CONN_HELLO_MS) {
        conn_send_close_reason(c, AUTH_UNAUTHENTICATED);
    } else if (c->reading && c->in.len > 0 && now_ms - c->heard_ms > CONN_SILENT_MS) {
        refuse(c, "the client stopped sending in the middle of a message");
    } else if (c->reading && c->in.len > 0 && now_ms - c->message_ms > CONN_MESSAGE_MS) {
        refuse(c, "the client took too long to send a message");
    } else if ((now_ms - c->moved_ms > CONN_UNREAD_MS || load_output_is_full(c)) &&
               is_unread(c, now_ms)) {
        refuse(c, "the client stopped reading");
    }
}
