#include "core/server/clients/conn_io.h"

#include <string.h>

#include "core/base/check.h"
#include "core/server/clients/admission.h"
#include "core/server/clients/authenticate.h"
#include "core/server/clients/buf_trim.h"
#include "core/server/clients/dispatch.h"
#include "core/server/clients/early_io.h"
#include "core/server/clients/input_limit.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/user_load.h"
#include "core/server/clients/watches.h"
#include "core/server/net/counters.h"

/* --- bytes in --- */

static bool has_spent(const struct conn *c, struct bytes in)
{
    const struct shares *all = &c->service->shares;

    /* Messages such as `ping` never wait, so their slices would add up beyond the turn. */
    if (!load_is_tired(c))
        return share_spent(all, &c->share) >=
               (shares_are_over(all, false) ? SHARE_MODEST_COST : SHARE_SLICE_COST);
    /* All connections that have not logged in share one account, and each must be able to leave it. */
    if (!c->admission.admitted && c->work < SHARE_SMALL_BYTES / SHARE_UNIT_BYTES)
        return false;
    if (c->share.turn == all->turn) return true;
    return load_is_overdrawn(c) &&
           (c->wire->is_renewal == NULL || !c->wire->is_renewal(in));
}

/* When all have had their share one message is still looked at: it may be one that does not
 * wait (dispatch.c). What does, stands in the queue then. */
static bool may_take(struct conn *c, struct bytes in)
{
    if (c->doomed || !conn_has_room(c) || !load_may_take(c, 0)) return false;
    if (list_empty(&c->queued) && !has_spent(c, in)) return true;
    return !conn_is_tired(c, false);
}

/* The protocol is asked again at every wake, so its work is charged even if nothing is taken. */
static bool protocol_waits(struct conn *c, struct bytes message)
{
    if (c->wire->must_wait == NULL) return false;
    meter_begin(c->service);
    const bool waits = c->wire->must_wait(c, message);
    const uint64_t steps = meter_steps(c->service);

    if (waits || steps >= SHARE_UNIT_BYTES) conn_spend(c, steps);
    if (waits) load_note_active(c);
    c->is_held = waits;
    return waits;
}

/* Ends the user's turn even if its messages were not metered. The time of all its connections adds
 * up, because each may take less than a tick of the clock. */
static void spend_cpu_time(struct conn *c, uint32_t *since_ms)
{
    struct service *s = c->service;
    const uint32_t ms = meter_cpu_ms(&s->meter) - *since_ms;

    if (ms == 0) return;
    struct share *cpu =
        c->load.user != NULL ? &c->load.user->input_cpu : &s->meter.input_cpu;

    *since_ms += ms;
    share_overdraw(&s->shares, cpu, ms);
    if (cpu->spent >= METER_SLICE_CPU_MS) conn_spend(c, SHARE_TURN_COST * SHARE_UNIT_BYTES);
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

    meter_begin(c->service);
    uint32_t cpu_ms = c->service->meter.began_cpu_ms;
    struct user_load *tired = load_is_tired(c) ? c->load.user : NULL;
    const uint64_t work = c->work;

    while (!c->closing && c->parting_ms == 0 && used < in.len && c->skips == 0) {
        const struct bytes rest = bytes_of(in.ptr + used, in.len - used);

        if (!may_take(c, rest)) break;
        const enum frame_result cut = cut_next(c, rest, &len);
        if (cut == FRAME_INCOMPLETE) break;
        if (cut == FRAME_COMPLETE) conn_spend(c, len);
        if (cut == FRAME_INVALID || !c->wire->take(c, bytes_of(rest.ptr, len))) {
            conn_part(c);
            break;
        }
        if (conn_awaits_key_check(c) || c->load.defers_report) break; /* it comes again */
        used += len;
        spend_cpu_time(c, &cpu_ms);
    }
    spend_cpu_time(c, &cpu_ms);
    /* Small messages are free, so that any number of renewals can pass. */
    if (tired != NULL && c->work - work > SHARE_SMALL_BYTES / SHARE_UNIT_BYTES)
        share_overdraw(&c->service->shares, &tired->overdraft, (uint32_t) (c->work - work));
    return c->parting_ms != 0 ? in.len : used;
}

/* What is left of the input; `used` of it made whole messages. A TLS handshake counts as a message. */
static void input_left(struct conn *c, size_t used)
{
    struct service *s = c->service;
    const size_t bytes = c->in.len + c->tls_accept.handshake_bytes;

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
    if (c->in.len == 0) {
        used = messages_take(c, got);
        if (used < got.len && !c->closing) buf_put(&c->in, got.ptr + used, got.len - used);
    } else {
        conn_note_slow_input(c); /* a few bytes can complete a large message */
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

/* Every readable connection is read once before any is read again, so one read must be cheap.
 * With the smallest TLS records, a kilobyte takes as long as a few requests. */
static unsigned read_size(const struct conn *c)
{
    const bool is_stranger =
        !c->admission.admitted && c->tls_accept.state == TLS_ACCEPT_OPEN;

    if (is_stranger || load_is_overdrawn(c)) return SHARE_SMALL_BYTES;
    return load_reads_little(c) ? SERVICE_READ_LITTLE_BYTES : SERVICE_READ_BYTES;
}

/* A TLS record takes about one unit of work. A few are part of a message's own cost. */
static void spend_on_records(struct conn *c, uint64_t records)
{
    if (records <= SHARE_SMALL_BYTES / SHARE_UNIT_BYTES) return;
    if (records > SHARE_USER_COST) load_note_many_records(c);
    if (load_is_tired(c))
        share_overdraw(&c->service->shares, &c->load.user->overdraft, (uint32_t) records);
    conn_spend(c, records * SHARE_UNIT_BYTES);
}

static void on_buffer(uv_handle_t *handle, size_t size, uv_buf_t *buf)
{
    struct conn *c = handle->data;

    (void) size;
    counter_note_input();
    pulse_check(&c->service->pulse);
    const unsigned bytes = read_budget_take(&c->service->reads, &c->read_round)
                               ? read_size(c)
                               : load_early_read_bytes(c);

    if (bytes == 0 && ++c->service->reads.unread == READ_BUDGET_POLL_SOCKETS)
        pulse_end_polling();
    /* For an empty buffer, libuv reports UV_ENOBUFS without reading. */
    *buf = uv_buf_init((char *) c->service->read_buffer, bytes);
}

static void read_take(struct conn *c, ssize_t got, const uv_buf_t *buf)
{
    if (got <= 0 || got > SERVICE_READ_LITTLE_BYTES) {
        if (got == 0 || got == UV_ENOBUFS) return;
        conn_note_slow_input(c);
        if (got < 0) {
            conn_close(c);
            return;
        }
        /* The bytes may never become a message. Reading is 32 times cheaper than taking them. */
        if (c->load.user != NULL) conn_spend(c, (size_t) got / SHARE_UNIT_BYTES);
    }
    counters.received_bytes += (size_t) got;
    const uint64_t records = tls_accept_records(&c->tls_accept);

    tls_accept_take(&c->tls_accept, bytes_of(buf->base, (size_t) got));
    if (c->shaking && !c->closing) input_left(c, 0);
    if (records > 0 && !c->closing)
        spend_on_records(c, tls_accept_records(&c->tls_accept) - records);
}

/* The clock of the early reads: CPU time and disk waits, such as those for a user's key and rules. */
static uint32_t input_clock_ms(struct service *s)
{
    const uint64_t waited_us = s->driver == NULL ? 0 : kv_waited_us(driver_view(s->driver));

    return meter_cpu_ms(&s->meter) + (uint32_t) (waited_us / 1000);
}

static void on_read(uv_stream_t *stream, ssize_t got, const uv_buf_t *buf)
{
    struct conn *c = stream->data;
    const uint32_t began_ms = input_clock_ms(c->service);

    read_take(c, got, buf);
    const uint32_t took_ms = input_clock_ms(c->service) - began_ms;

    if (took_ms > 0) load_charge_input(c->service, buf->len, took_ms);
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
    if (reads) input_left(c, 0);
    read_on(c);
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

/* Reads while there is room. A held message uses up every turn, and renewals must get past it. */
static void read_on(struct conn *c)
{
    if (c->closing) return;
    const size_t unlimited_bytes = c->is_held ? CONN_HELD_BYTES_MAX : 0;
    /* Each resume may move all of the input. */
    const bool is_backed_up = c->is_held && c->in.len > REQUEST_BYTES_MAX;
    bool room = !c->shaking && !is_backed_up && conn_has_room(c) &&
                load_may_take(c, c->in.len) &&
                (c->in.len <= unlimited_bytes || !conn_is_tired(c, false));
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
    pulse_check(&c->service->pulse);
    if (c->doomed) {
        conn_spend(c,
                   CONN_FREE_US * SHARE_UNIT_BYTES); /* thousands can be doomed at once */
        conn_reject(
            c, "the client is not reading the server's responses, or has too many events");
        return;
    }
    if (c->ending) conn_part(c);
    if (c->closing) return;
    /* Its snapshots may have paused at its user's output limit. */
    if (c->feed_waits && c->load.user != NULL) watches_written(c);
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
        memcpy(c->address, V4_MAPPED_PREFIX, V4_MAPPED_PREFIX_BYTES);
        memcpy(c->address + V4_MAPPED_PREFIX_BYTES,
               &((struct sockaddr_in *) &name)->sin_addr, 4);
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

    pulse_check(&s->pulse);
    c->service = s;
    c->wire = e->protocol_listener->wire;
    c->protocol_listener = e->protocol_listener;
    c->all = e->protocol_listener->all;
    s->conns_count++;
    c->number = ++s->conns_ever;
    c->opened_ms = c->moved_ms = uv_now(s->loop);
    list_init(&c->member);
    list_init(&c->wake);
    list_init(&c->opening.link);
    list_init(&c->queued);
    list_init(&c->started);
    list_init(&c->confirmed);
    list_init(&c->answered);
    list_init(&c->queries);
    list_init(&c->sessions);
    list_init(&c->auxiliaries);
    lease_client_init(&c->leases);
    list_push(&s->conns, &c->member);
    stream_init(c, &e->stream);
    out_init(&c->out, &c->stream, &s->dirties.arrived);
    c->out.needs_last_record = c->wire->needs_last_record;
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

/* At its user's output limit, a client must read something between two sweeps. */
static bool has_stopped_reading(struct conn *c, uint64_t now_ms)
{
    const size_t left = out_unacknowledged(&c->out);

    if (left > 0 && left == c->unread && c->out.written == c->written)
        return now_ms - c->moved_ms > CONN_UNREAD_MS || load_output_is_full(c);
    c->unread = left;
    c->written = c->out.written;
    c->moved_ms = now_ms;
    return false;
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
        if (c->closing || c->out_counted == 0) continue;
        if (fullest == NULL || is_fuller(c, fullest)) fullest = c;
    }
    if (fullest == NULL) return;
    conn_doom(fullest);
    conn_resume(fullest); /* closes it now: busy iterations may not get to its wake */
}

static void release_buffers(struct conn *c)
{
    out_release_buffers(&c->out);
    tls_accept_release_buffers(&c->tls_accept);
}

void conn_flushed(struct conn *c)
{
    struct service *s = c->service;

    counters.sent_bytes += c->out.written - c->sent_counted;
    c->sent_counted = c->out.written;
    conn_count_output(c);
    if (c->parting_ms != 0) conn_shut_down_if_flushed(c);
    if (s->conns_count > CONNS_KEEPING_BUFFERS) release_buffers(c);
    if (s->out_bytes > SERVICE_OUT_MAX) close_fullest(s);
}

void conn_sweep(struct conn *c, uint64_t now_ms)
{
    const bool awaits_rest = c->reading && c->in.len > 0 && !c->is_held;

    auth_sweep(c, now_ms);
    if (now_ms - c->heard_ms > CONN_RESTS_MS) release_buffers(c);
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
