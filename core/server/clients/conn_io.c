#include "core/server/clients/conn_io.h"

#include <string.h>

#include "core/base/check.h"
#include "core/server/clients/admission.h"
#include "core/server/clients/authenticate.h"
#include "core/server/clients/buf_trim.h"
#include "core/server/clients/conn_flush.h"
#include "core/server/clients/dispatch.h"
#include "core/server/clients/input_limit.h"
#include "core/server/clients/user_load.h"
#include "core/server/clients/watches.h"
#include "core/server/net/counters.h"
#include "core/server/net/socket_read.h"

/* --- bytes in --- */

static bool may_take(struct conn *c, struct bytes in)
{
    if (c->doomed || conn_slice_is_over(c) || !conn_has_room(c)) return false;
    if (c->service->slice.only_renewals && !c->wire->is_renewal(in)) return false;
    return load_may_take(c, 0);
}

static bool protocol_waits(struct conn *c, struct bytes message)
{
    c->is_held = c->wire->must_wait != NULL && c->wire->must_wait(c, message);
    return c->is_held;
}

/* Finds the next message, if it is complete and may be taken now. Cutting can scan a million
 * values, so a message that waits for its user's limits is not cut again until it may pass. */
static enum frame_result cut_next(struct conn *c, struct bytes rest, size_t *len)
{
    if (c->paused_len > 0 && !load_may_take(c, c->paused_len)) return FRAME_INCOMPLETE;
    c->paused_len = 0;
    const enum frame_result cut = c->wire->cut(c, rest, len);

    if (cut != FRAME_COMPLETE) return cut;
    if (protocol_waits(c, bytes_of(rest.ptr, *len))) return FRAME_INCOMPLETE;
    if (load_may_take(c, *len)) return FRAME_COMPLETE;
    c->paused_len = *len;
    return FRAME_INCOMPLETE;
}

/* Cuts messages off the front; returns how much was used. Stops where room ends. A connection that
 * is ending keeps no input, because the protocol's state describes bytes that are gone. */
static size_t messages_take(struct conn *c, struct bytes in)
{
    size_t used = 0, len = 0;

    while (!c->closing && c->parting_ms == 0 && used < in.len && c->skips == 0) {
        const struct bytes rest = bytes_of(in.ptr + used, in.len - used);

        if (!may_take(c, rest)) break;
        const enum frame_result cut = cut_next(c, rest, &len);
        if (cut == FRAME_INCOMPLETE) break;
        conn_note_work(c, REQUEST_WORK_BYTES + len);
        if (cut == FRAME_INVALID || !c->wire->take(c, bytes_of(rest.ptr, len))) {
            conn_part(c);
            break;
        }
        if (conn_awaits_key_check(c)) break; /* it comes again */
        used += len;
    }
    return c->parting_ms != 0 ? in.len : used;
}

/* What is left of the input; `used` of it made whole messages. A TLS handshake counts as a message. */
static void input_left(struct conn *c, size_t used)
{
    struct service *s = c->service;
    const size_t bytes = c->in.len + c->tls_accept.handshake_bytes + c->relay_bytes;

    if (used > 0 || c->in_counted == 0) c->message_ms = uv_now(s->loop);
    s->in_bytes += bytes - c->in_counted;
    c->in_counted = bytes;
    load_update(c);
    if (c->in.len == 0) buf_fini(&c->in); /* thousands of idle connections keep nothing */
    buf_trim(&c->in, BUF_TRIM_INPUT_BYTES);
    if (s->in_bytes > SERVICE_IN_MAX) input_limit_enforce(s);
}

static void input_take(struct conn *c, struct bytes got)
{
    const size_t skipped = c->skips < got.len ? (size_t) c->skips : got.len;
    size_t used;

    c->skips -= skipped;
    got = bytes_of(got.ptr + skipped, got.len - skipped);
    if (c->service->slice.conn != c) { /* it came with the end of a TLS handshake */
        buf_put_bytes_raw(&c->in, got);
        used = 0;
    } else if (c->in.len == 0) {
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

static void on_buffer(uv_handle_t *handle, size_t size, uv_buf_t *buf)
{
    (void) handle;
    (void) size;
    counter_note_input();
    *buf = uv_buf_init(NULL, 0); /* libuv then reports UV_ENOBUFS without reading */
}

static void stop_polling(struct conn *c)
{
    c->reading = false;
    (void) uv_read_stop(&c->stream); /* cannot fail */
}

static void wake_renewal(struct conn *c)
{
    if (c->load.user == NULL || c->wire->is_renewal == NULL) conn_wake(c);
    else scheduler_wake(c->service->scheduler, &c->renewal);
}

/* A socket that is reported again still waits for its turn. Polling it further would slow the loop. */
static void on_readable(uv_stream_t *stream, ssize_t code, const uv_buf_t *buf)
{
    struct conn *c = stream->data;

    (void) buf;
    if (code != UV_ENOBUFS) {
        conn_close(c);
        return;
    }
    if (c->is_readable) stop_polling(c);
    c->is_readable = true;
    if (c->renewed_last) wake_renewal(c);
    else conn_wake(c);
}

static void on_heard(void *ctx, struct bytes said)
{
    struct conn *c = ctx;

    c->heard_ms = uv_now(c->service->loop);
    input_take(c, said);
}

static void on_no_tls(void *ctx, const char *why)
{
    struct conn *c = ctx;

    if (tls_is_closed(c->tls_accept.tls_conn)) {
        conn_close(c); /* an orderly end, as at the end of the stream */
    } else {
        conn_reject(c, why);
    }
}

/* While its handshake waits for a turn. */
static void on_reads(void *ctx, bool reads)
{
    struct conn *c = ctx;

    c->shaking = !reads;
    if (!reads) return;
    input_left(c, 0);
    conn_wake(c);
}

static void tls_accept_open(struct conn *c)
{
    static const struct tls_accept_owner owner = { on_heard, on_no_tls, on_reads };

    c->tls_accept =
        (struct tls_accept){ .keyring =
                                 c->stream.type == UV_TCP ? c->service->keyring : NULL,
                             .kind = TLS_SERVICE,
                             .allows_tls_1_2 = c->wire->allows_tls_1_2,
                             .out = &c->out,
                             .owner = &owner,
                             .ctx = c };
    tls_accept_init(&c->tls_accept);
}

/* Renewals must get past a held message, so some input behind it is read. */
static bool has_input_room(struct conn *c)
{
    if (c->closing || c->shaking || (c->is_held && c->in.len > REQUEST_BYTES_MAX))
        return false;
    return conn_has_room(c) && load_may_take(c, c->in.len);
}

static void poll_if_room(struct conn *c)
{
    const bool has_room = has_input_room(c);

    if (c->closing) return;
    if (has_room && !c->reading && !c->is_readable) {
        c->reading = uv_read_start(&c->stream, on_buffer, on_readable) == 0;
        c->heard_ms = c->message_ms = uv_now(c->service->loop);
        if (!c->reading) conn_close(c);
    } else if (!has_room && c->reading) {
        stop_polling(c);
    }
}

/* What a step reads and does not take counts toward SERVICE_IN_MAX, where connections are closed. When
 * much of that is used, a read therefore at most doubles the connection's input. */
static size_t read_size(const struct conn *c)
{
    const struct service *s = c->service;

    if (!s->slice.only_renewals && s->in_bytes <= SERVICE_IN_MAX / SHARE_PART)
        return c->admission.admitted ? SERVICE_READ_BYTES : RPC_HELLO_BYTES_MAX;
    if (c->in.len < LOAD_SMALL_BYTES) return LOAD_SMALL_BYTES;
    return c->in.len < SERVICE_READ_BYTES ? c->in.len : SERVICE_READ_BYTES;
}

static void read_once(struct conn *c)
{
    const size_t size = read_size(c);
    const ssize_t got = socket_read(&c->stream, c->service->read_buffer, size);

    c->is_readable = got == (ssize_t) size;
    if (got < 0) conn_close(c);
    if (got <= 0) return;
    counters.received_bytes += (size_t) got;
    tls_accept_take(&c->tls_accept, bytes_of(c->service->read_buffer, (size_t) got));
    if (c->shaking && !c->closing) input_left(c, 0);
    if (c->in.len == 0 || !c->admission.admitted) conn_note_work(c, (size_t) got);
}

/* A large message is read in one step if it is there, or many half-read ones would fill the memory. */
static void input_continue(struct conn *c)
{
    enum { READS_MAX = 2 * RPC_BYTES_MAX / SERVICE_READ_BYTES };

    if (c->in.len > 0 && conn_has_room(c)) {
        const size_t used = messages_take(c, buf_bytes(&c->in));

        buf_drop(&c->in, used);
        if (c->wire->keep != NULL && c->in.len > 0 && c->skips == 0 && !c->closing)
            c->wire->keep(c, &c->in);
        input_left(c, used);
    }
    for (int reads = 0; c->is_readable && has_input_room(c); reads++) {
        const bool awaits_ping = c->is_held && reads == 0;

        if (c->service->slice.only_renewals && (reads > 0 || c->in.len > 0)) return;
        c->service->slice.is_over |= reads == READS_MAX;
        if (conn_slice_is_over(c) && !awaits_ping) return;
        read_once(c);
    }
}

/* --- steps --- */

/* The relayed messages may have kept jobs and events waiting for room. */
static void relay(struct conn *c)
{
    if (c->wire->relay == NULL || c->closing) return;
    const bool had_messages = c->relayed.len > 0;

    c->wire->relay(c);
    if (c->closing) return;
    conn_count_output(c);
    if (had_messages && c->feed_waits) watches_schedule(c);
    if (had_messages && !(list_empty(&c->confirmed) && list_empty(&c->queued)))
        conn_wake(c);
    input_left(c, 0);
}

static void work(struct conn *c)
{
    if (c->doomed) conn_reject(c, "the client is not reading the server's responses");
    if (c->ending && held_output_bytes(&c->held) == 0) conn_part(c);
    if (c->closing) return;
    dispatch_resume(c);
    relay(c);
    input_continue(c);
    poll_if_room(c);
}

/* Returns true if the slice ended before the work. */
static bool run_slice(struct conn *c, void (*run)(struct conn *c))
{
    struct slice *slice = &c->service->slice;

    *slice = (struct slice){ .conn = c };
    run(c);
    slice->conn = NULL;
    return slice->is_over;
}

static enum step_result work_step(struct work_source *source)
{
    struct conn *c = CONTAINER_OF(source, struct conn, work);

    c->retries = false;
    const bool has_more = run_slice(c, work);

    if (c->retries) return STEP_LATER;
    return has_more ? STEP_MORE : STEP_DONE;
}

void conn_resume(struct conn *c)
{
    if (c->feed_waits && c->feed.step(&c->feed) == STEP_MORE) watches_schedule(c);
    if (run_slice(c, work)) conn_wake(c);
}

static void take_renewals(struct conn *c)
{
    c->service->slice.only_renewals = true;
    input_continue(c);
    if (c->in.len > 0 || c->is_readable) conn_wake(c);
    poll_if_room(c);
}

static enum step_result renewal_step(struct work_source *source)
{
    (void) run_slice(CONTAINER_OF(source, struct conn, renewal), take_renewals);
    return STEP_DONE;
}

/* Reads that waited for the events go at once, because the connection may soon be behind again. */
static enum step_result feed_step(struct work_source *source)
{
    struct conn *c = CONTAINER_OF(source, struct conn, feed);
    const bool was_behind = c->is_behind;
    const enum step_result result = watches_step(c);

    if (was_behind && !c->is_behind) (void) run_slice(c, dispatch_resume);
    if (was_behind &&
        (c->ending || !c->reading || !list_empty(&c->queued) || !list_empty(&c->confirmed)))
        conn_wake(c);
    if (out_unflushed(&c->out) >= (was_behind ? 1 : CONN_BULK_BYTES_AIM) && !c->out.busy)
        conn_flush(c);
    return result;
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
        memcpy(c->address, V4_MAPPED_PREFIX, V4_MAPPED_PREFIX_BYTES);
        memcpy(c->address + V4_MAPPED_PREFIX_BYTES,
               &((struct sockaddr_in *) &name)->sin_addr, 4);
    }
}

static void stream_init(struct conn *c, uv_handle_type type)
{
    uv_loop_t *loop = c->service->loop;

    CHECK((type == UV_TCP ? uv_tcp_init(loop, &c->tcp) : uv_pipe_init(loop, &c->pipe, 0)) ==
          0);
    c->stream.data = c;
}

struct conn *conn_new(struct service *s, struct protocol_listener *listener,
                      uv_handle_type type)
{
    struct conn *c = mem_zalloc(sizeof *c + listener->wire->conn_bytes);

    c->service = s;
    c->wire = listener->wire;
    c->protocol_listener = listener;
    c->all = listener->all;
    s->conns_count++;
    c->number = ++s->conns_ever;
    c->opened_ms = c->moved_ms = uv_now(s->loop);
    list_init(&c->member);
    c->work = (struct work_source){ .step = work_step, .stage = STAGE_CLIENTS };
    c->feed = (struct work_source){ .step = feed_step, .stage = STAGE_CLIENTS };
    c->flush = (struct work_source){ .step = conn_flush_step, .stage = STAGE_CLIENTS };
    c->renewal = (struct work_source){ .step = renewal_step,
                                       .stage = STAGE_CLIENTS,
                                       .account_id = ACCOUNT_SYSTEM };
    load_assign(c, NULL);
    list_init(&c->queued);
    list_init(&c->started);
    list_init(&c->confirmed);
    list_init(&c->answered);
    list_init(&c->sessions);
    list_init(&c->auxiliaries);
    lease_client_init(&c->leases);
    list_push(&s->conns, &c->member);
    stream_init(c, type);
    out_init(&c->out, &c->stream, &s->dirties);
    c->out.needs_last_record = c->wire->needs_last_record;
    tls_accept_open(c);
    auth_init(c);
    if (c->wire->conn_open != NULL) c->wire->conn_open(c);
    return c;
}

void conn_begin(struct conn *c)
{
    address_take(c);
    admission_arrive(c);
    if (c->closing) return;
    if (c->stream.type == UV_TCP) {
        (void) uv_tcp_nodelay(&c->tcp, 1); /* without it all works, only slower */
    }
    poll_if_room(c);
}

void conn_accept(struct entrance *e)
{
    struct conn *c = conn_new(e->service, e->protocol_listener, e->stream.type);

    if (uv_accept(&e->stream, &c->stream) == 0) conn_begin(c);
    else conn_close(c);
}

/* While others wait for memory for output, a client must read something between two sweeps. */
static bool has_stopped_reading(struct conn *c, uint64_t now_ms)
{
    const size_t left = out_unacknowledged(&c->out);

    if (left > 0 && left == c->unread && c->out.written == c->written)
        return now_ms - c->moved_ms > CONN_UNREAD_MS || load_output_is_full(c) ||
               c->service->out_bytes > SERVICE_OUT_AIM;
    c->unread = left;
    c->written = c->out.written;
    c->moved_ms = now_ms;
    return false;
}

void conn_sweep(struct conn *c, uint64_t now_ms)
{
    const bool awaits_rest =
        c->reading && c->in.len > 0 && !c->is_held && !source_has_work(&c->work);

    auth_sweep(c, now_ms);
    if (source_has_work(&c->work) && c->load.user != NULL) wake_renewal(c);
    if (now_ms - c->heard_ms > CONN_RESTS_MS) conn_release_buffers(c);
    if (c->parting_ms != 0) {
        if (now_ms - c->parting_ms > CONN_PARTING_MS) conn_close(c);
    } else if (!c->greeted &&
               now_ms - tls_accept_since_ms(&c->tls_accept, c->opened_ms) > CONN_HELLO_MS) {
        conn_send_close_reason(c, c->wire->greet_first);
    } else if (!c->admission.admitted &&
               now_ms - tls_accept_since_ms(&c->tls_accept, c->opened_ms) > CONN_HELLO_MS) {
        conn_send_close_reason(c, auth_why_unauthenticated(c));
    } else if (awaits_rest && now_ms - c->heard_ms > CONN_SILENT_MS) {
        conn_reject(c, "the client stopped sending in the middle of a message");
    } else if (awaits_rest && now_ms - c->message_ms > CONN_MESSAGE_MS) {
        conn_reject(c, "the client took too long to send a message");
    } else if (has_stopped_reading(c, now_ms)) {
        conn_reject(c, "the client stopped reading");
    }
}
