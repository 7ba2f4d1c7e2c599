/* held.h -- frames of peers that wait until the cells that they are about are in memory.
 *
 * Forwarded requests and batches make the replica read. While the disk is cold (state.h) that
 * would hold up the whole loop, so such a frame is kept here until its cells have been read
 * ahead. Those that are kept go on in the order in which they came, even when a later one is
 * ready sooner: a gap among forwarded requests costs more than a wait. All others pass them
 * by, heartbeats above all. The replica stands that: frames may be late and overtaken.
 * A disk is known to be cold only after a wait, so a batch of very many uncached cells is always kept.
 * Forwarded requests of all users share the queue, so they wait only briefly.
 * A call finds out what it reads when its turn comes (core/tree/io_budget.h). */
#ifndef CORE_SERVER_LOOP_HELD_H
#define CORE_SERVER_LOOP_HELD_H

#include "core/server/loop/cells.h"
#include "core/server/peers/peers.h"
#include "core/state/state.h"

/* Beyond the first two, the sender is slowed down. The rest is for what it has in flight, and what
 * finds no room goes on at once. */
enum { HELD_BUSY = 128, HELD_BUSY_BYTES = 8 << 20, HELD_MAX = 4096, HELD_BYTES_MAX = 32 << 20 };
/* Of one loop iteration. The state is flushed and its cache trimmed only between iterations. */
enum { HELD_CPU_MS_MAX = 30 };
enum { HELD_FORWARD_MS_MAX = 20 }; /* and until the loop next wakes */
/* While the disk is warm, a batch is kept only if it is this large and has this many uncached cells. */
enum { HELD_LARGE_FRAME_BYTES = 8 << 10, HELD_MANY_CELLS = 1000 };

struct held_frames {
    struct state *state;
    void *ctx;
    void (*give)(void *ctx, struct peer_id from, struct bytes frame); /* NULL: nobody is left */
    uint32_t (*cpu_ms)(void *ctx); /* of this thread; may be NULL */
    uint64_t (*now_ms)(void *ctx); /* may be NULL */
    uint32_t spent_ms;             /* by `give` in this loop iteration */
    struct list frames;
    uint32_t count;
    size_t bytes;
    struct cells_seen seen; /* since the queue was last empty */
};

void held_init(struct held_frames *h);
/* True: it, or what it is a copy of, is kept, and `give` will have it in state_ahead_turn().
 * During a catch-up, this call may itself pass older frames to `give`. */
bool held_take(struct held_frames *h, struct peer_id from, struct bytes frame);
/* Call in each loop iteration. It gives the frames for which the previous one had no time. */
void held_turn(struct held_frames *h);
static inline bool held_is_busy(const struct held_frames *h)
{
    return h->count >= HELD_BUSY || h->bytes >= HELD_BUSY_BYTES;
}
bool held_again(const struct held_frames *h); /* the loop must not sleep */

#endif
