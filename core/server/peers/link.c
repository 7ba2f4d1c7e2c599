#include "core/server/peers/link.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/level.h"
#include "core/base/log.h"
#include "core/server/peers/keepalive.h"
#include "core/server/peers/pieces.h"

enum {
    DELAY_MIN_MS = 20,
    DELAY_MAX_MS = 200,
    SILENT_MAX = 8,              /* so many dials take more than a second */
    QUEUED_BYTES_MAX = 32 << 20, /* to a peer that does not read */
};

static void dial_later(struct link *l);

/* --- the end of a connection --- */

static void on_timer_closed(uv_handle_t *handle)
{
    free(handle->data);
}

/* Nothing but the timer is left. */
static void end(struct link *l)
{
    CHECK(l->stopping && l->state == LINK_IDLE);
    uv_close((uv_handle_t *) &l->timer, on_timer_closed);
}

static void on_closed(uv_handle_t *handle)
{
    struct link *l = handle->data;

    out_fini(&l->out);
    tls_free(l->tls_conn);
    l->tls_conn = NULL;
    buf_fini(&l->in);
    l->refusal = 0;
    l->state = LINK_IDLE;
    if (l->stopping) {
        end(l);
    } else {
        dial_later(l);
    }
}

void link_close(struct link *l)
{
    bool was_up = l->state == LINK_UP;

    if (l->state != LINK_DIALLING && l->state != LINK_GREETING && !was_up) return;
    l->state = LINK_CLOSING;
    keepalive_lock();
    link_lend(l);
    keepalive_unlock();
    pacer_fini(&l->pacer);
    uv_timer_stop(&l->timer);
    uv_close((uv_handle_t *) &l->tcp, on_closed);
    if (!was_up) return;
    if (!l->stopping)
        log_line(LOG_INFO, "peers", "msg=\"peer lost\" node=%u", l->peer.node);
    l->context->down(l->context->peers, l->peer);
}

/* --- pacing --- */

/* A peer states its level, and takes frames, only once it has joined. */
static bool is_paced(const struct link *l)
{
    return l->state == LINK_UP && l->level_newest != 0;
}

/* A note must not land inside a partly written frame, or overtake a TLS record. */
void link_lend(struct link *l)
{
    const bool is_between_frames = is_paced(l) && !l->out.busy && l->out.wire.len == 0;
    uv_os_fd_t fd = -1;

    if (is_between_frames) (void) uv_fileno((uv_handle_t *) &l->tcp, &fd);
    keepalive_set_link(l->peer.node, fd, l->tls_conn);
}

void link_probe(struct link *l)
{
    if (is_paced(l)) pacer_probe(&l->pacer, uv_now(l->context->loop), out_buf(&l->out));
}

void link_tick(struct link *l)
{
    if (!is_paced(l) || pacer_tick(&l->pacer, l->context->election_ticks)) return;
    log_line(LOG_WARN, "peers",
             "msg=\"a peer has stopped confirming data; reconnecting\" node=%u", l->peer.node);
    link_close(l);
}

/* Frames are stamped with the time at which their loop iteration began, and the backlog ends at
 * the current time. It therefore never looks shorter than it does by the replica's clock. */
struct link_delay link_delay(struct link *l)
{
    const uint64_t now_ms = uv_hrtime() / 1000000;

    return is_paced(l) ? pacer_delay(&l->pacer, now_ms) : (struct link_delay){ 0 };
}

/* Returns false if `body` is not a receipt that this link expects. */
static bool take_receipt(struct link *l, struct bytes body)
{
    const bool transfers = link_delay(l).backlog_ms > 0;
    uint64_t position;

    if (!is_paced(l) || !piece_read_receipt(body, &position)) return false;
    if (!pacer_take_receipt(&l->pacer, uv_now(l->context->loop), position,
                            out_buf(&l->out)))
        return false;
    if (transfers) l->context->active(l->context->peers, l->peer);
    return true;
}

/* --- greeting --- */

static void set_greeting_limit(struct link *l, uint64_t limit_ms)
{
    if (limit_ms < LINK_GREETING_MS_MIN) limit_ms = LINK_GREETING_MS_MIN;
    if (limit_ms > LINK_GREETING_MS_MAX) limit_ms = LINK_GREETING_MS_MAX;
    l->greeting_limit_ms = (uint32_t) limit_ms;
}

static void refuse(struct link *l, int code)
{
    char text[ADDRESS_TEXT_MAX];

    address_format(&l->address, text);
    if (code == ERR_OTHER_DATA || code == ERR_NO_MEMBER) {
        peer_complain_stranger(l->context, l->peer.node, code);
    } else {
        peer_complain(l->context, text, code);
    }
    link_close(l);
}

/* An older program would take it for a frame that is none. */
void link_tell_place(struct link *l)
{
    char dialled[ADDRESS_TEXT_MAX];
    struct wire_place own;

    if (l->state != LINK_UP || l->level_newest == 0) return;
    l->context->own_place(l->context->peers, &own);
    address_format(&l->address, dialled);
    own.dialled = bytes_str(dialled);
    wire_place_put(out_buf(&l->out), &own);
}

static void up(struct link *l)
{
    l->state = LINK_UP;
    l->delay_ms = DELAY_MIN_MS;
    l->tries = l->silent = 0;
    l->sure = false;
    uv_timer_stop(&l->timer);
    log_line(LOG_INFO, "peers", "msg=\"peer connected\" node=%u", l->peer.node);
    set_greeting_limit(l, 2 * (uv_now(l->context->loop) - l->dialled_ms));
    link_tell_place(l);
    link_probe(l);
    l->context->up(l->context->peers, l->peer.node);
}

static void close_refused(struct link *l)
{
    const int code = l->refusal;

    l->refusal = 0;
    if (code != 0) {
        l->context->refused(l->context->peers, l->peer.node, code, l->refusal_number);
    }
    link_close(l);
}

/* A server that has not joined may want to, there: a hello says where clients are served. */
static bool on_refusal(struct link *l, int code, uint32_t number)
{
    l->refusal = code;
    l->refusal_number = number;
    if (!l->context->identity->joined) return true;
    close_refused(l);
    return false;
}

static bool on_refuser(struct link *l, struct bytes body)
{
    struct wire_hello theirs;

    if (wire_hello_read(body, &theirs) == 0)
        l->context->refuser(l->context->peers, &theirs);
    close_refused(l);
    return false;
}

static bool on_hello(void *ctx, struct bytes body)
{
    struct link *l = ctx;
    const struct wire_hello ours = { .cluster = l->context->cluster,
                                     .founding = l->context->identity->founding,
                                     .joined = l->context->identity->joined,
                                     .from = l->context->self,
                                     .to = l->peer.node };
    struct wire_hello theirs;
    uint32_t number;

    if (l->state == LINK_UP && take_receipt(l, body)) return true;
    if (l->refusal != 0) return on_refuser(l, body);
    int code = l->state == LINK_GREETING ? wire_refusal_read(body, &number) : 0;
    if (code != 0) return on_refusal(l, code, number);
    code = l->state == LINK_GREETING ? wire_hello_read(body, &theirs) : ERR_BAD_MESSAGE;
    if (code == 0) code = wire_hello_judge(&theirs, &ours);
    if (code == 0) code = l->context->greeted(l->context->peers, &theirs);
    if (code == ERR_OTHER_LEVEL) {
        peer_complain_level(l->context, &theirs);
        link_close(l);
        return false;
    }
    if (code != 0) {
        refuse(l, code);
        return false;
    }
    if (!l->context->agreed(l->context->peers, &theirs)) {
        link_close(l);
        return false;
    }
    l->peer.incarnation = theirs.incarnation;
    l->level_newest = theirs.level_newest;
    up(l);
    return true;
}

static void on_read_buffer(uv_handle_t *handle, size_t size, uv_buf_t *buf)
{
    struct link *l = handle->data;

    (void) size;
    peer_read_buffer(l->context, buf);
}

static void take_said(struct link *l, struct bytes said)
{
    static const size_t body_max = WIRE_HELLO_BYTES_MAX;

    if (!wire_feed(&l->in, said, &body_max, on_hello, l)) refuse(l, ERR_BAD_MESSAGE);
}

static void no_tls(struct link *l, const char *why)
{
    char text[ADDRESS_TEXT_MAX];

    address_format(&l->address, text);
    peer_complain_tls(l->context, text, why);
    link_close(l);
}

/* Whoever knows nothing of TLS closes the connection, or answers with something else. */
static bool is_without_tls(const struct link *l)
{
    return l->tls_conn != NULL && l->state == LINK_GREETING &&
           !tls_has_received(l->tls_conn);
}

static void lost(struct link *l)
{
    if (!is_without_tls(l)) {
        close_refused(l);
    } else if (peer_takes_plain(l->context) && !l->speaks_tls) {
        l->is_plain_next = true;
        link_close(l);
    } else {
        no_tls(
            l,
            "the other server closed the connection: check that the `tls` setting is "
            "also configured on that server");
    }
}

static void take_encrypted(struct link *l, struct bytes received)
{
    struct buf *room = &l->context->keyring->room;

    buf_clear(room);
    keepalive_lock();
    const bool works = tls_open(l->tls_conn, received, room, out_wire(&l->out));

    if (works) link_lend(l);
    else keepalive_set_link(l->peer.node, -1, NULL);
    keepalive_unlock();
    if (!works && is_without_tls(l)) {
        lost(l);
        return;
    }
    if (!works) {
        (void) out_flush(&l->out); /* tells the other side why, if it can */
        no_tls(l, tls_error(l->tls_conn));
        return;
    }
    if (tls_is_ready(l->tls_conn) && l->out.tls_conn == NULL)
        out_encrypt(&l->out, l->tls_conn);
    if (room->len > 0) take_said(l, buf_bytes(room));
}

static void on_read(uv_stream_t *stream, ssize_t got, const uv_buf_t *buf)
{
    struct link *l = stream->data;

    if (got < 0) {
        lost(l);
    } else if (l->tls_conn != NULL) {
        take_encrypted(l, bytes_of(buf->base, (size_t) got));
    } else {
        take_said(l, bytes_of(buf->base, (size_t) got));
    }
}

/* --- dialling --- */

/* Where a server starts that moment, the first guess has failed and the next one may answer, too.
 * So once one answers all are tried again from the first on. */
static bool begins_anew(struct link *l)
{
    if (l->tries <= 1 || l->sure) return false;
    l->sure = true;
    l->tries = 0;
    l->delay_ms = DELAY_MIN_MS;
    return true;
}

/* What is said from now on waits for the handshake. */
static void begin_tls(struct link *l)
{
    const bool plain = l->context->keyring == NULL || l->is_plain_next;

    l->is_plain_next = false;
    if (plain) return;
    l->tls_conn = tls_new(l->context->keyring->keys, TLS_PEER_DIALS, NULL);
    out_hold(&l->out);
    CHECK(tls_begin(l->tls_conn, out_wire(&l->out)));
}

static void on_connected(uv_connect_t *request, int status)
{
    struct link *l = request->data;

    if (l->state != LINK_DIALLING) return; /* closed meanwhile */
    if (status == UV_ECONNREFUSED && l->context->absent != NULL)
        l->context->absent(l->context->peers, l->peer.node);
    if (status == 0 && l->silent <= SILENT_MAX)
        l->silent = 0; /* else it may be the last resort */
    if (status != 0 || begins_anew(l) ||
        uv_read_start((uv_stream_t *) &l->tcp, on_read_buffer, on_read) != 0) {
        link_close(l);
        return;
    }
    peer_tcp_tune(&l->tcp);
    l->state = LINK_GREETING;
    begin_tls(l);
    peer_hello_put(l->context, l->peer.node, out_buf(&l->out));
}

static void on_time_limit(uv_timer_t *timer)
{
    struct link *l = timer->data;

    /* A host that does not accept the connection is down rather than distant. */
    if (l->state == LINK_GREETING)
        set_greeting_limit(l, 2 * (uint64_t) l->greeting_limit_ms);
    close_refused(l);
}

static void connect_to(struct link *l, const struct sockaddr *name)
{
    CHECK(uv_tcp_init(l->context->loop, &l->tcp) == 0);
    l->tcp.data = l->connect.data = l;
    out_init(&l->out, (uv_stream_t *) &l->tcp, &l->context->dirties);
    l->state = LINK_DIALLING;
    l->dialled_ms = uv_now(l->context->loop);
    uv_timer_start(&l->timer, on_time_limit, l->greeting_limit_ms, 0);
    if (uv_tcp_connect(&l->connect, &l->tcp, name, on_connected) != 0) link_close(l);
}

/* A name may have several addresses, of which some are old: each has its turn. */
static const struct sockaddr *address_of(const struct addrinfo *found, unsigned tries)
{
    const struct addrinfo *at = found;

    while (tries-- > 1) at = at->ai_next != NULL ? at->ai_next : found;
    return at->ai_addr;
}

static void on_resolved(uv_getaddrinfo_t *request, int status, struct addrinfo *found)
{
    struct link *l = request->data;

    l->state = LINK_IDLE;
    if (l->stopping) {
        end(l);
    } else if (status == 0) {
        connect_to(l, address_of(found, l->tries));
    } else {
        dial_later(l);
    }
    uv_freeaddrinfo(found);
}

static void resolve(struct link *l)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    char port[8];

    snprintf(port, sizeof port, "%u", (unsigned) l->address.port);
    l->resolve.data = l;
    l->state = LINK_RESOLVING;
    if (uv_getaddrinfo(l->context->loop, &l->resolve, on_resolved, l->address.host, port,
                       &hints) == 0) {
        return;
    }
    l->state = LINK_IDLE;
    dial_later(l);
}

static void dial(uv_timer_t *timer)
{
    struct link *l = timer->data;
    struct sockaddr_storage name;

    const bool last = l->silent++ >= SILENT_MAX;

    if (!l->context->next_place(l->context->peers, l->peer.node, l->tries++, last,
                                &l->address)) {
        dial_later(l);
    } else if (address_number(&l->address, &name)) {
        connect_to(l, (const struct sockaddr *) &name);
    } else {
        resolve(l);
    }
}

static void dial_later(struct link *l)
{
    CHECK(l->state == LINK_IDLE);
    uint64_t jitter = rng_below(&l->context->rng, DELAY_MIN_MS);
    uv_timer_start(&l->timer, dial, l->delay_ms + jitter, 0);
    l->delay_ms = l->delay_ms * 2 > DELAY_MAX_MS ? DELAY_MAX_MS : l->delay_ms * 2;
}

/* --- what peers.c uses --- */

struct link *link_new(struct peer_context *context, uint32_t node)
{
    struct link *l = mem_zalloc(sizeof *l);

    l->context = context;
    l->peer.node = node;
    l->state = LINK_IDLE;
    l->delay_ms = DELAY_MIN_MS;
    l->greeting_limit_ms = LINK_GREETING_MS_MIN;
    pacer_init(&l->pacer);
    CHECK(uv_timer_init(context->loop, &l->timer) == 0);
    l->timer.data = l;
    uv_timer_start(&l->timer, dial, 0, 0);
    return l;
}

void link_dial_now(struct link *l)
{
    l->delay_ms = DELAY_MIN_MS;
    if (l->state == LINK_IDLE) uv_timer_start(&l->timer, dial, 0, 0);
}

void link_speaks_tls(struct link *l, bool does)
{
    l->speaks_tls = does;
    if (does && l->state == LINK_UP && l->tls_conn == NULL && l->context->keyring != NULL) {
        link_close(l);
    }
}

void link_send(struct link *l, struct bytes body)
{
    if (l->state != LINK_UP) return;
    if (out_queued(&l->out) > QUEUED_BYTES_MAX) {
        /* What a paced link has written must stay: it may hold pieces of a frame. */
        if (!is_paced(l)) out_drop(&l->out);
    } else if (is_paced(l)) {
        pacer_send(&l->pacer, uv_now(l->context->loop), body, out_buf(&l->out));
    } else {
        wire_frame_put(out_buf(&l->out), body);
    }
}

void link_send_note(struct link *l, struct bytes body)
{
    if (is_paced(l) && out_queued(&l->out) <= QUEUED_BYTES_MAX)
        wire_frame_put(out_buf(&l->out), body);
}

void link_stop(struct link *l)
{
    l->stopping = true;
    uv_timer_stop(&l->timer);
    if (l->state == LINK_IDLE) {
        end(l);
    } else if (l->state == LINK_RESOLVING) {
        (void) uv_cancel((uv_req_t *) &l->resolve); /* its callback comes in any case */
    } else {
        link_close(l);
    }
}
