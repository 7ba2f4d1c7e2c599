#include "core/server/peers/pacer.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/replica/frame.h"
#include "core/server/peers/pieces.h"
#include "core/server/peers/wire.h"

enum { SETTLE_MS_MAX = 1000, GROWTH_MAX = 4, BUSY_ITERATION_MS_MAX = 250 };

struct queued_frame {
    struct list member;
    uint64_t queued_ms;
    bool is_started; /* some of its pieces were sent */
    struct bytes rest;
    uint8_t bytes[];
};

/* A confirmed transfer stays in the backlog for as long again as it took. The receiver
 * still has to store the frame and respond, and the slower the link, the more a copy would
 * cost. */
struct transfer_record {
    struct list member;
    uint64_t position;
    uint64_t queued_ms;
    uint64_t settled_ms; /* UINT64_MAX until it is confirmed */
};

static uint64_t lesser(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t greater(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

void pacer_init(struct pacer *p)
{
    *p = (struct pacer){ 0 };
    list_init(&p->queue);
    list_init(&p->transfers);
}

void pacer_fini(struct pacer *p)
{
    LIST_EACH_SAFE(at, after, &p->queue)
    {
        free(CONTAINER_OF(at, struct queued_frame, member));
    }
    LIST_EACH_SAFE(at, after, &p->transfers)
    {
        free(CONTAINER_OF(at, struct transfer_record, member));
    }
    pacer_init(p);
}

/* --- the window --- */

static uint64_t window_bytes(const struct pacer *p)
{
    const uint64_t least = (uint64_t) (p->rtt_ms + PACER_QUEUE_MS) * PACER_BYTES_PER_MS_MIN;

    return lesser(greater(least, p->window_bytes), PACER_WINDOW_BYTES_MAX);
}

static uint64_t target_ms(const struct pacer *p)
{
    return 2 * (uint64_t) p->rtt_ms + PACER_QUEUE_MS;
}

void pacer_note_busy(struct pacer *p, enum pacer_end end, uint64_t now_ms,
                     uint64_t iteration_ms)
{
    struct busy_loop *b = &p->busy[end];
    /* A piece can span several iterations, so a shorter one lowers the estimate only gradually. */
    const uint64_t earlier_ms =
        now_ms < b->noted_ms + PACER_BUSY_MS ? b->iteration_ms * 7 / 8 : 0;

    b->noted_ms = now_ms;
    b->iteration_ms = greater(earlier_ms, lesser(iteration_ms, BUSY_ITERATION_MS_MAX));
}

/* A round trip can wait for two iterations at each end. It may not have, so the remaining time lets
 * the window at most double. */
static uint64_t without_busy_loops(const struct pacer *p, uint64_t took_ms)
{
    uint64_t waited_ms = 0;

    for (int end = 0; end < PACER_ENDS; end++) {
        const struct busy_loop *b = &p->busy[end];

        /* The report of the latest iteration may still be on its way. */
        if (b->noted_ms + b->iteration_ms >= p->timed.sent_ms)
            waited_ms += 2 * b->iteration_ms;
    }
    return greater(took_ms - lesser(took_ms, waited_ms), lesser(took_ms, target_ms(p) / 2));
}

/* A sender that had little in flight has not shown that the window is too large. */
static void adapt_window(struct pacer *p, uint64_t took_ms)
{
    const uint64_t goal_ms = target_ms(p);
    const uint64_t bytes =
        p->timed.unconfirmed_bytes * goal_ms / greater(took_ms, goal_ms / GROWTH_MAX);

    p->window_bytes = took_ms > goal_ms ? bytes : greater(p->window_bytes, bytes);
}

/* Any piece can lower the estimate. Only two probes with no faster piece between them can
 * raise it, which ignores a single pause of either server. */
static void adapt_rtt(struct pacer *p, uint64_t took_ms)
{
    const uint32_t sample_ms = (uint32_t) lesser(took_ms, PACER_RTT_MS_MAX);

    if (!p->has_rtt) p->rtt_ms = p->probe_ms = sample_ms;
    p->rtt_ms = (uint32_t) lesser(sample_ms, p->timed.is_probe ? p->probe_ms : p->rtt_ms);
    if (p->timed.is_probe || sample_ms < p->probe_ms) p->probe_ms = sample_ms;
    p->has_rtt = true;
}

static void time_newest_piece(struct pacer *p, uint64_t now_ms, uint64_t requested_before)
{
    if (p->timed.position != 0 || p->requested == requested_before) return;
    p->timed = (struct timed_piece){ .position = p->requested,
                                     .sent_ms = now_ms,
                                     .unconfirmed_bytes = p->requested - p->confirmed };
}

static bool has_room(const struct pacer *p)
{
    return p->sent - p->confirmed < window_bytes(p) || p->sent < p->granted; /* B2 */
}

bool pacer_is_congested(const struct pacer *p)
{
    return p->queue_bytes > window_bytes(p);
}

/* --- the backlog --- */

static void transfer_add(struct pacer *p, uint64_t queued_ms)
{
    struct transfer_record *t = mem_alloc(sizeof *t);

    *t = (struct transfer_record){ .position = p->sent,
                                   .queued_ms = queued_ms,
                                   .settled_ms = UINT64_MAX };
    list_push(&p->transfers, &t->member);
}

static void transfers_confirm(struct pacer *p, uint64_t now_ms)
{
    LIST_EACH(at, &p->transfers)
    {
        struct transfer_record *t = CONTAINER_OF(at, struct transfer_record, member);

        if (t->position > p->confirmed) return;
        if (t->settled_ms != UINT64_MAX) continue;
        t->settled_ms = now_ms + lesser(now_ms - t->queued_ms, SETTLE_MS_MAX);
    }
}

/* Returns the oldest transfer that is left, or NULL. */
static const struct transfer_record *transfers_settle(struct pacer *p, uint64_t now_ms)
{
    LIST_EACH_SAFE(at, after, &p->transfers)
    {
        struct transfer_record *t = CONTAINER_OF(at, struct transfer_record, member);

        if (now_ms < t->settled_ms) return t;
        list_remove(at);
        free(t);
    }
    return NULL;
}

struct link_delay pacer_delay(struct pacer *p, uint64_t now_ms)
{
    const struct transfer_record *oldest = transfers_settle(p, now_ms);
    struct link_delay delay = { .rtt_ms = p->rtt_ms, .is_paced = true };

    if (oldest == NULL && list_empty(&p->queue)) return delay;
    const uint64_t since_ms =
        oldest != NULL ? oldest->queued_ms
                       : LIST_FIRST(&p->queue, struct queued_frame, member)->queued_ms;

    delay.backlog_ms = (uint32_t) lesser(now_ms - since_ms + 1, UINT32_MAX); /* B4 */
    return delay;
}

/* --- writing --- */

static void write_piece(struct pacer *p, enum peer_piece_kind kind, struct bytes part,
                        struct buf *out)
{
    p->sent += WIRE_FRAME_HEADER + part.len;
    p->requested = p->sent;
    piece_put(out, kind, p->sent, part);
}

/* Small frames share a receipt, so that a single small write costs no further message. */
static void write_whole(struct pacer *p, uint64_t queued_ms, struct bytes frame,
                        bool overtakes, struct buf *out)
{
    const size_t start = wire_frame_begin(out);

    if (overtakes) buf_put_u8(out, FRAME_OVERTOOK); /* B3 */
    buf_put_bytes_raw(out, frame);
    wire_frame_end(out, start);
    p->sent += WIRE_FRAME_HEADER + frame.len;
    if (p->sent - p->requested < PACER_PIECE_BYTES) return;
    write_piece(p, PIECE_MARK, (struct bytes){ 0 }, out);
    transfer_add(p, queued_ms);
}

/* Writes as much of the frame as the window allows. Returns true when nothing is left. */
static bool write_bulk(struct pacer *p, struct queued_frame *f, struct buf *out)
{
    if (!f->is_started && f->rest.len <= PACER_PIECE_BYTES && has_room(p)) {
        write_whole(p, f->queued_ms, f->rest, false, out);
        return true;
    }
    while (f->rest.len > 0 && has_room(p)) {
        const struct bytes part =
            bytes_of(f->rest.ptr, lesser(f->rest.len, PACER_PIECE_BYTES));

        f->is_started = true;
        f->rest = bytes_of(part.ptr + part.len, f->rest.len - part.len);
        write_piece(p, f->rest.len > 0 ? PIECE_MORE : PIECE_LAST, part, out);
    }
    if (f->rest.len == 0) transfer_add(p, f->queued_ms);
    return f->rest.len == 0;
}

static void enqueue(struct pacer *p, const struct queued_frame *borrowed)
{
    struct queued_frame *f = mem_alloc(sizeof *f + borrowed->rest.len);

    *f = *borrowed;
    memcpy(f->bytes, borrowed->rest.ptr, borrowed->rest.len);
    f->rest.ptr = f->bytes;
    p->queue_bytes += f->rest.len;
    list_push(&p->queue, &f->member);
}

static void write_queue(struct pacer *p, struct buf *out)
{
    LIST_EACH_SAFE(at, after, &p->queue)
    {
        struct queued_frame *f = CONTAINER_OF(at, struct queued_frame, member);

        p->queue_bytes -= f->rest.len;
        if (!write_bulk(p, f, out)) {
            p->queue_bytes += f->rest.len;
            return;
        }
        list_remove(at);
        free(f);
    }
}

/* B5. Other frames alone can keep the window full. */
static void count_overtaking(struct pacer *p, size_t len, struct buf *out)
{
    p->overtaking_bytes += len;
    if (p->overtaking_bytes < PACER_PIECE_BYTES) return;
    p->overtaking_bytes = 0;
    p->granted = p->sent + PACER_PIECE_BYTES;
    write_queue(p, out);
}

void pacer_send(struct pacer *p, uint64_t now_ms, struct bytes frame, struct buf *out)
{
    struct queued_frame f = { .queued_ms = now_ms, .rest = frame };
    const bool is_first = list_empty(&p->queue);
    const uint64_t requested = p->requested;

    if (!frame_is_bulk(frame)) {
        write_whole(p, now_ms, frame, !is_first, out);
        if (!is_first) count_overtaking(p, frame.len, out);
    } else if (!is_first || !write_bulk(p, &f, out)) { /* B1 */
        if (p->queue_bytes <= PACER_QUEUE_BYTES_MAX) enqueue(p, &f);
    }
    time_newest_piece(p, now_ms, requested);
}

void pacer_probe(struct pacer *p, uint64_t now_ms, struct buf *out)
{
    const uint64_t requested = p->requested;

    if (p->confirmed < requested) return;
    p->window_bytes /= 2;
    write_piece(p, PIECE_MARK, (struct bytes){ 0 }, out);
    time_newest_piece(p, now_ms, requested);
    p->timed.is_probe = true;
}

bool pacer_tick(struct pacer *p, unsigned extra_ticks)
{
    return p->confirmed == p->requested ||
           ++p->silent_ticks <= PACER_SILENT_TICKS_MAX + extra_ticks;
}

bool pacer_take_receipt(struct pacer *p, uint64_t now_ms, uint64_t position,
                        struct buf *out)
{
    const uint64_t requested = p->requested;
    bool is_doubtful = false;

    if (position <= p->confirmed || position > requested) return false;
    p->confirmed = position;
    p->silent_ticks = 0;
    if (p->timed.position != 0 && position >= p->timed.position) {
        const uint64_t took_ms = now_ms - p->timed.sent_ms;

        is_doubtful = p->timed.is_probe && took_ms > target_ms(p);
        adapt_rtt(p, took_ms);
        if (!p->timed.is_probe) adapt_window(p, without_busy_loops(p, took_ms));
        p->timed.position = 0;
    }
    transfers_confirm(p, now_ms);
    (void) transfers_settle(p, now_ms);
    /* A slow probe may have measured an outage. Measure again at once, or the timeouts that
     * derive from the estimate would be seconds too long in the next outage. */
    if (is_doubtful) write_piece(p, PIECE_MARK, (struct bytes){ 0 }, out);
    write_queue(p, out);
    time_newest_piece(p, now_ms, requested);
    return true;
}
