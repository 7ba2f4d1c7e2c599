#include "core/server/peers/inlet.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/level.h"
#include "core/base/limits.h"
#include "core/server/peers/pacer.h"

enum { RECEIPTS_BYTES_MAX = 1 << 20 }; /* queued for a sender that does not read them */

static void on_closed(uv_handle_t *handle)
{
    struct inlet *i = handle->data;

    list_remove(&i->member);
    tls_accept_fini(&i->tls_accept);
    out_fini(&i->out);
    buf_fini(&i->in);
    reassembly_fini(&i->reassembly);
    free(i);
}

void inlet_close(struct inlet *i)
{
    if (i->closing) return;
    i->closing = true;
    tls_accept_close(&i->tls_accept);
    uv_close((uv_handle_t *)&i->tcp, on_closed);
    if (i->peer.node != 0) i->context->down(i->context->peers, i->peer);
}

static void refuse(struct inlet *i, int code)
{
    char who[32];

    snprintf(who, sizeof who, "node-%u", (unsigned)i->peer.node);
    peer_complain(i->context, i->peer.node != 0 ? who : "unknown", code);
    inlet_close(i);
}

/* The sender has nothing under way to us, so the end does not overtake the refusal. The hello behind
 * it tells one that wants to join where clients are served. */
static void refuse_sender(struct inlet *i, const struct wire_hello *theirs, int code)
{
    uint32_t number;
    const int answer = peer_refusal(i->context, theirs, code, &number);

    if (answer != 0) {
        wire_refusal_put(out_buf(&i->out), answer, number);
        peer_hello_put(i->context, theirs->from, out_buf(&i->out));
        (void)out_flush(&i->out); /* if it is lost, the sender asks again */
    }
    inlet_close(i);
}

/* A server that comes again has lost its old connection, whether we noticed or not. */
static void replace_others(struct inlet *i)
{
    LIST_EACH_SAFE(at, after, i->all)
    {
        struct inlet *other = CONTAINER_OF(at, struct inlet, member);
        if (other == i || other->peer.node != i->peer.node) continue;
        if (other->peer.incarnation == i->peer.incarnation) inlet_close(other);
    }
}

static bool on_hello(struct inlet *i, struct bytes body)
{
    const struct wire_hello ours = { .cluster = i->context->cluster,
                                     .founding = i->context->identity->founding,
                                     .joined = i->context->identity->joined,
                                     .from = i->context->self };
    const bool is_trusted = !tls_accept_is_plain(&i->tls_accept) || peer_takes_plain(i->context);
    struct wire_hello theirs;

    int code = wire_hello_read(body, &theirs);
    if (code == 0) code = wire_hello_judge(&theirs, &ours);
    if (code == 0 && !is_trusted) code = ERR_TLS_REQUIRED;
    if (code == 0) code = i->context->greeted(i->context->peers, &theirs);
    if (code == ERR_WRONG_CLUSTER && is_trusted && theirs.to == i->context->self) {
        i->context->foreign(i->context->peers, &theirs);
    }
    if (code != 0) {
        refuse_sender(i, &theirs, code);
        return false;
    }
    i->peer = (struct peer_id){ theirs.from, theirs.incarnation };
    i->number = theirs.number;
    i->level_newest = theirs.level_newest;
    i->body_max = FRAME_BYTES_MAX;
    replace_others(i);
    i->context->speaks_tls(i->context->peers, i->peer.node, !tls_accept_is_plain(&i->tls_accept));
    peer_hello_put(i->context, i->peer.node, out_buf(&i->out));
    return true;
}

static bool is_paused(const struct inlet *i)
{
    return i->cpu_ms >= INLET_TURN_CPU_MS;
}

static bool deliver(struct inlet *i, struct bytes frame)
{
    const struct peer_context *c = i->context;
    const uint32_t began_ms = c->cpu_ms(c->peers);
    const bool is_valid = c->frame(c->peers, i->peer, frame);

    i->cpu_ms += c->cpu_ms(c->peers) - began_ms;
    return is_valid;
}

static bool on_frame(void *ctx, struct bytes body)
{
    struct inlet *i = ctx;
    struct bytes frame;

    if (i->peer.node == 0) return on_hello(i, body);
    const enum reassembly_result result = reassembly_take(&i->reassembly, body, &frame);

    if (result == REASSEMBLY_PENDING) return true;
    if (result == REASSEMBLY_FRAME && deliver(i, frame)) return !is_paused(i);
    refuse(i, ERR_BAD_MESSAGE);
    return false;
}

static void on_read_buffer(uv_handle_t *handle, size_t size, uv_buf_t *buf)
{
    struct inlet *i = handle->data;

    (void)size;
    peer_read_buffer(i->context, buf);
}

static void on_read(uv_stream_t *stream, ssize_t got, const uv_buf_t *buf)
{
    struct inlet *i = stream->data;

    if (got < 0) {
        inlet_close(i);
    } else {
        tls_accept_take(&i->tls_accept, bytes_of(buf->base, (size_t)got));
    }
}

bool inlet_is_transferring(const struct inlet *i)
{
    return i->peer.node != 0 && (i->in.len > 0 || reassembly_is_partial(&i->reassembly));
}

void inlet_send_receipt(struct inlet *i)
{
    if (i->closing || i->context->withholds_receipts) return;
    if (reassembly_owes_receipt(&i->reassembly))
        reassembly_put_receipt(&i->reassembly, out_buf(&i->out));
}

void inlet_tick(struct inlet *i)
{
    if (i->level_newest != 0 && ++i->silent_ticks > INLET_SILENT_TICKS_MAX + i->context->election_ticks) inlet_close(i);
    if (!i->closing && reassembly_owes_receipt(&i->reassembly))
        reassembly_put_least_receipt(&i->reassembly, out_buf(&i->out));
}

static void report_progress(struct inlet *i)
{
    if (out_queued(&i->out) > RECEIPTS_BYTES_MAX) {
        refuse(i, ERR_BAD_MESSAGE);
        return;
    }
    if (i->reassembly.position - i->reassembly.confirmed >= PACER_PIECE_BYTES)
        i->context->piece_ms = uv_now(i->context->loop);
    inlet_send_receipt(i);
    if (inlet_is_transferring(i)) i->context->active(i->context->peers, i->peer);
}

static void on_heard(void *ctx, struct bytes said)
{
    struct inlet *i = ctx;

    i->silent_ticks = 0;
    if (!wire_feed(&i->in, said, &i->body_max, on_frame, i)) refuse(i, ERR_BAD_MESSAGE);
    if (!i->closing && i->peer.node != 0) report_progress(i);
    if (!i->closing && is_paused(i)) (void)uv_read_stop((uv_stream_t *)&i->tcp);
}

static void on_no_tls(void *ctx, const char *why)
{
    struct inlet *i = ctx;

    peer_complain_tls(i->context, "unknown", why);
    inlet_close(i);
}

static void on_reads(void *ctx, bool reads)
{
    struct inlet *i = ctx;
    uv_stream_t *stream = (uv_stream_t *)&i->tcp;

    if (!reads) {
        (void)uv_read_stop(stream);
    } else if (uv_read_start(stream, on_read_buffer, on_read) != 0) {
        inlet_close(i);
    }
}

bool inlet_resume(struct inlet *i)
{
    const bool was_paused = is_paused(i) && !i->closing;

    i->cpu_ms = 0;
    if (!was_paused) return false;
    on_heard(i, BYTES_LIT(""));
    if (!i->closing && !is_paused(i)) on_reads(i, true);
    return true;
}

static void tls_accept_open(struct inlet *i)
{
    static const struct tls_accept_owner owner = { on_heard, on_no_tls, on_reads };

    i->tls_accept = (struct tls_accept){ .keyring = i->context->keyring,
                             .kind = TLS_PEER_ACCEPTS,
                             .out = &i->out,
                             .owner = &owner,
                             .ctx = i };
    tls_accept_init(&i->tls_accept);
}

void inlet_accept(uv_stream_t *listener, struct peer_context *context, struct list *all)
{
    struct inlet *i = mem_zalloc(sizeof *i);

    i->context = context;
    i->all = all;
    i->body_max = WIRE_HELLO_BYTES_MAX;
    i->opened_ms = uv_now(context->loop);
    list_init(&i->member);
    list_push(all, &i->member);
    CHECK(uv_tcp_init(context->loop, &i->tcp) == 0);
    i->tcp.data = i;
    out_init(&i->out, (uv_stream_t *)&i->tcp, &context->dirties);
    tls_accept_open(i);
    if (uv_accept(listener, (uv_stream_t *)&i->tcp) != 0 ||
        uv_read_start((uv_stream_t *)&i->tcp, on_read_buffer, on_read) != 0) {
        inlet_close(i);
        return;
    }
    peer_tcp_tune(&i->tcp);
}

void inlets_limit_strangers(struct list *all, unsigned max)
{
    struct inlet *oldest = NULL;
    unsigned count = 0;

    LIST_EACH(at, all)
    {
        struct inlet *i = CONTAINER_OF(at, struct inlet, member);

        if (!i->closing && i->peer.node == 0 && count++ == 0) oldest = i;
    }
    if (count > max) inlet_close(oldest);
}
