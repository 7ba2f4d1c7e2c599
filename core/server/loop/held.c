#include "core/server/loop/held.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/replica/frame.h"

struct kept {
    struct list link;
    struct held_frames *held;
    struct state_ahead ahead;
    struct peer_id from;
    struct ballot ballot; /* of a batch, and its slot */
    uint64_t slot;        /* 0: it is none */
    uint32_t cell_count;  /* of a batch */
    uint64_t came_ms;
    bool ready;
    bool catches_up; /* a LEARN frame */
    bool given;      /* it has left the queue, and only its read is unfinished */
    struct buf frame;
};

void held_init(struct held_frames *h)
{
    list_init(&h->frames);
}

static void drop(struct kept *k)
{
    buf_fini(&k->ahead.cells);
    free(k);
}

static uint32_t cpu_ms(const struct held_frames *h)
{
    return h->cpu_ms == NULL ? 0 : h->cpu_ms(h->ctx);
}

static uint64_t now_ms(const struct held_frames *h)
{
    return h->now_ms == NULL ? 0 : h->now_ms(h->ctx);
}

static void give_first(struct held_frames *h)
{
    struct kept *k = LIST_FIRST(&h->frames, struct kept, link);

    if (h->give != NULL) {
        const uint32_t began_ms = cpu_ms(h);

        h->give(h->ctx, k->from, buf_bytes(&k->frame));
        h->spent_ms += cpu_ms(h) - began_ms;
    }
    h->count--;
    h->bytes -= k->frame.len;
    list_remove(&k->link);
    buf_fini(&k->frame);
    k->given = true;
    if (k->ready) drop(k);
    else state_ahead_cancel(h->state, &k->ahead);
}

bool held_again(const struct held_frames *h)
{
    if (list_empty(&h->frames)) return false;
    const struct kept *k = LIST_FIRST(&h->frames, struct kept, link);

    return k->ready || (k->ahead.is_brief && now_ms(h) - k->came_ms >= HELD_FORWARD_MS_MAX);
}

static void give_ready(struct held_frames *h)
{
    while (held_again(h) && h->spent_ms < HELD_CPU_MS_MAX) give_first(h);
}

void held_turn(struct held_frames *h)
{
    h->spent_ms = 0;
    give_ready(h);
}

static void on_done(struct state_ahead *ahead)
{
    struct kept *k = CONTAINER_OF(ahead, struct kept, ahead);

    state_ahead_keep(k->held->state, ahead);
    k->ready = true;
    if (k->given) drop(k);
    else give_ready(k->held);
}

/* A batch is sent again and again while it is not answered. To read ahead for each copy
 * would hold up the first. */
static bool is_kept(const struct held_frames *h, const struct kept *new)
{
    LIST_EACH(at, &h->frames)
    {
        const struct kept *k = CONTAINER_OF(at, struct kept, link);

        if (new->slot != 0 && k->slot == new->slot && k->from.node == new->from.node &&
            k->from.incarnation ==
                new->from.incarnation &&ballot_cmp(k->ballot, new->ballot) == 0) {
            return true;
        }
    }
    return false;
}

enum held_verdict { GOES_ON, WAITS, IS_KEPT };

/* What the frame will read, if it is one that may wait. */
static enum held_verdict judge(struct held_frames *h, struct bytes bytes, bool is_warm,
                               struct kept *new)
{
    enum held_verdict verdict = GOES_ON;
    struct frame f;

    if (frame_decode(bytes, &f) != 0) return GOES_ON;
    const bool asks = f.kind == FRAME_FORWARD;
    const bool batch = f.kind == FRAME_PAXOS &&
                       (f.paxos.kind == PAXOS_ACCEPT || f.paxos.kind == PAXOS_LEARN);

    /* Nobody pays for this, and the resolver waits for the disk by itself, one user at a time. */
    new->ahead.is_brief = asks;
    new->ahead.is_parallel = batch;
    if (batch) {
        new->slot = f.paxos.slot;
        new->ballot = f.paxos.ballot;
        new->catches_up = f.paxos.kind == PAXOS_LEARN;
    }
    if (batch || (asks && !is_warm)) verdict = is_kept(h, new) ? IS_KEPT : WAITS;
    if (verdict == WAITS && asks) cells_of_forwarded(h->state, &f, &new->ahead.cells);
    if (verdict == WAITS && f.paxos.vote.proposal.batch != NULL) {
        new->cell_count = cells_of_batch(h->state, blob_bytes(f.paxos.vote.proposal.batch), is_warm ? HELD_MANY_CELLS : 0, &h->seen, &new->ahead.cells);
    }
    blob_unref(f.paxos.vote.proposal.batch);
    return verdict;
}

static void keep(struct held_frames *h, const struct kept *new, struct bytes frame)
{
    struct kept *k = mem_alloc(sizeof *k);

    *k = *new;
    k->came_ms = now_ms(h);
    k->ahead.first = true;
    k->ahead.done = on_done;
    k->ready = k->ahead.cells.len == 0;
    buf_put_bytes_raw(&k->frame, frame);
    h->count++;
    h->bytes += frame.len;
    list_push(&h->frames, &k->link);
    if (!k->ready) state_ahead(h->state, &k->ahead);
}

static bool has_room(const struct held_frames *h, size_t len)
{
    return h->count < HELD_MAX && h->bytes + len <= HELD_BYTES_MAX;
}

/* The replica discards a slot that overtakes more than a window of others, and then the whole
 * rest of the catch-up. So the oldest frame stops waiting instead. */
static void make_room(struct held_frames *h, size_t len)
{
    if (h->count == 0 || has_room(h, len)) return;
    do give_first(h);
    while (h->count > 0 && !has_room(h, len) && h->spent_ms < HELD_CPU_MS_MAX);
    give_ready(h);
}

bool held_take(struct held_frames *h, struct peer_id from, struct bytes frame)
{
    struct kept new = { .held = h, .from = from };
    const bool is_warm = h->count == 0 && !state_is_cold(h->state);

    if (is_warm && frame.len < HELD_LARGE_FRAME_BYTES) return false;
    h->seen.round += h->count == 0;
    const enum held_verdict verdict = judge(h, frame, is_warm, &new);

    if (verdict == WAITS && new.catches_up) make_room(h, frame.len);
    const bool fits = has_room(h, frame.len);

    if (verdict == IS_KEPT) return true;
    const bool reads_little = is_warm ? new.cell_count < HELD_MANY_CELLS : new.ahead.cells.len == 0;

    if (verdict == GOES_ON || !fits || (reads_little && h->count == 0)) {
        h->seen.round += new.ahead.cells.len > 0; /* its nodes are not read after all */
        buf_fini(&new.ahead.cells);
        return false;
    }
    keep(h, &new, frame);
    return true;
}
