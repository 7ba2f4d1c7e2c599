/* A transaction on top of another one, which it joins when it has ended well. */
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/limits.h"
#include "core/tree/containers.h"
#include "core/tree/tx.h"
#include "core/tree/tx_meter.h"

uint32_t tx_ops_left(const struct tx *t)
{
    const uint32_t max = t->ops_max == 0 ? MULTI_OPS_MAX : t->ops_max;
    const uint32_t used = t->ops_count - t->subtree_ops;

    return used < max ? max - used : 0; /* the server's own ops are appended unchecked */
}

void tx_begin_inside(struct tx *t, struct tx *around)
{
    CHECK(tx_ops_left(around) > 0);
    tx_init(t, &around->over.view, around->over.view.seed);
    t->ops_max = tx_ops_left(around);
    t->ops_count = t->subtree_ops =
        around->subtree_ops; /* these have a bound of their own */
    t->cleanup_ops = around->cleanup_ops;
    t->cleanup_us = around->cleanup_us;
    t->zxid = around->zxid;
    t->time_ms = around->time_ms;
    t->clock_ms = around->clock_ms;
    t->clock_lag_ms = around->clock_lag_ms;
    t->level = around->level;
    t->tally = around->tally;
    t->limits = around->limits;
    t->full = around->full;
    t->flush_is_behind = around->flush_is_behind;
    t->rewritten_bytes = around->rewritten_bytes;
    t->reserve_bytes = around->reserve_bytes;
    t->overdraft = around->overdraft;
    t->nodes_before = around->nodes_before;
    t->bytes_before = around->bytes_before;
    t->work = around->work;
    t->cost = around->cost;
    t->held_around = around->held_around + around->over.bytes;
    t->waited_before_us = around->waited_before_us;
    t->seeks_before_us = around->seeks_before_us;
    t->prefetches = around->prefetches;
    t->session = around->session;
    t->reserved_allowed = around->reserved_allowed;
    t->read_only = around->read_only;
    t->track_reads = around->track_reads;
    t->io_budget = around->io_budget;
    t->who = around->who;
    t->acls = around->acls;
    t->by = around->by;
    t->is_late = around->is_late;
    t->late_context = around->late_context;
    t->permissions = around->permissions;
}

int tx_join(struct tx *around, struct tx *t)
{
    if (tx_bytes(around) + tx_bytes(t) > TX_BYTES_MAX) return ERR_TOO_LARGE;
    if (around->judged.len > 0 && t->judged.len > 0 &&
        around->judged.len + t->judged.len > TX_BYTES_MAX)
        return ERR_TOO_LARGE;
    /* Each has checked only its own cells, and they may be the same ones. */
    const size_t overlap = t->full ? TX_HELD_BYTES_BEHIND_MAX : TX_HELD_BYTES_MAX;

    if (t->ops.len > 0 && around->over.bytes + t->over.bytes > tx_held_bytes_max(t) + overlap)
        return ERR_TOO_LARGE;
    for (struct reader unasked = reader_of(buf_bytes(&t->unasked)); reader_left(&unasked) > 0;) {
        buf_put_uint(&around->unasked, around->ops.len + read_uint(&unasked));
    }
    buf_put_bytes_raw(&around->ops, buf_bytes(&t->ops));
    buf_put_bytes_raw(&around->reads, buf_bytes(&t->reads));
    buf_put_bytes_raw(&around->emptied, buf_bytes(&t->emptied));
    buf_put_bytes_raw(&around->judged, buf_bytes(&t->judged));
    around->ops_count += t->ops_count - around->subtree_ops;
    around->subtree_ops = t->subtree_ops;
    around->cleanup_ops = t->cleanup_ops;
    around->cleanup_us = t->cleanup_us;
    around->tally = t->tally;
    around->cost = t->cost;
    around->rewritten_bytes = t->rewritten_bytes;
    around->reserve_bytes = t->reserve_bytes;
    kv_overlay_move(&t->over, &around->over, around->zxid);
    return 0;
}
