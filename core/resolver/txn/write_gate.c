/* write_gate.c -- keeps the leader's changes from outrunning the flush and the followers.
 *
 * A small request can change many large cells, so the log's backlog does not slow it down. The
 * scheduler's write gate (rule 5 of scheduler.h) therefore follows two backlogs: the cells that await a
 * flush, and the cost of the transactions that are not applied yet. */
#include "core/resolver/txn/state.h"
#include "core/tree/tx_meter.h"

enum {
    BYTES_OF_A_CELL = 96, /* the memory that even a deletion takes */
    /* The reserve of a full disk must take a flush. What remains of the threshold must still make the
     * state begin one. */
    FULL_DISK_DIVISOR = 6,
};

static uint64_t unflushed_bytes(const struct resolver *r)
{
    return r->machine->applied->bytes + r->pending.bytes;
}

bool write_gate_flush_is_behind(const struct resolver *r)
{
    return unflushed_bytes(r) >=
           r->gate.unflushed_bytes_max / (r->full ? FULL_DISK_DIVISOR : 1);
}

static uint64_t max_of(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* The larger backlog counts, in multiples of its threshold. */
void write_gate_update(struct resolver *r)
{
    const uint64_t cells = r->machine->applied->count + r->pending.count;
    const uint64_t unflushed = max_of(unflushed_bytes(r), cells * BYTES_OF_A_CELL);
    const uint64_t multiple = max_of(unflushed / r->gate.unflushed_bytes_max,
                                     backlog_size(&r->gate.unapplied) / UNAPPLIED_COST_MAX);

    scheduler_set_gate(r->scheduler,
                       max_of(multiple, r->full && write_gate_flush_is_behind(r)), 1);
}

void write_gate_charge(struct resolver *r, uint64_t cells, uint64_t bytes)
{
    scheduler_charge_bytes(r->scheduler, bytes + cells * WRITE_CELL_BYTES +
                                             r->tx.cost / COST_OF_LOADED_BYTE);
    write_gate_update(r);
}
