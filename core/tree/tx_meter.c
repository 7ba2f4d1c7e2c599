#include "core/tree/tx_meter.h"

#include "core/base/errors.h"
#include "core/tree/quota.h"
#include "core/tree/tx_inside.h"
#include "core/tree/walk.h"

/* The remainder outlives the transaction, so that many small charges add up too. */
void tx_charge(struct tx *t, uint64_t cost)
{
    t->cost += cost;
    t->cost_remainder += cost;
    if (t->work != NULL) *t->work += t->cost_remainder / COST_OF_TURN_WORK;
    t->cost_remainder %= COST_OF_TURN_WORK;
}

bool tx_count_subtree(struct tx *t, struct bytes top, uint64_t work_max, uint64_t *nodes,
                      uint64_t *bytes)
{
    const uint64_t work = tree_count(tx_seek_view(t), top, work_max, nodes, bytes);

    if (t->work != NULL) *t->work += work < work_max ? work : work_max;
    return work <= work_max;
}

uint64_t tx_estimate_quotas(struct tx *t, struct bytes path)
{
    if (t->tally.quotas == 0) return 0;
    const uint64_t cost = cost_of_quotas(quotas_above(&t->over.view, path), path);

    tx_charge(t, cost / 4); /* even if the operation is then rejected */
    return cost;
}

uint64_t tx_slow_seeks_us(const struct tx *t)
{
    return kv_slow_seeks_us(&t->over.view) - t->seeks_before_us;
}

int tx_reject_slow_seeks(struct tx *t)
{
    tx_why(t, "the transaction's searches in the database take too long: use several "
              "transactions");
    return ERR_TOO_LARGE;
}

size_t tx_held_bytes_max(const struct tx *t)
{
    if (!t->full) return TX_HELD_BYTES_MAX;
    return t->flush_is_behind ? TX_HELD_BYTES_BEHIND_MAX : TX_HELD_BYTES_FULL_MAX;
}

int tx_check_cost(struct tx *t, uint64_t cost)
{
    if (t->over.bytes > tx_held_bytes_max(t)) {
        tx_why(
            t,
            "%sthe nodes that one transaction changes, with their parents, are limited to "
            "%zu MiB: use several transactions",
            t->full ? "because the disk is full, " : "", tx_held_bytes_max(t) >> 20);
        return ERR_TOO_LARGE;
    }
    if (tx_slow_seeks_us(t) > TX_SLOW_SEEKS_US_MAX) return tx_reject_slow_seeks(t);
    if (t->cost + cost <= TX_COST_MAX) return 0;
    tx_why(t,
           "the transaction would process more than %d MiB of stored data, where a parent "
           "and nested quotas count once for each child: use several transactions, or keep "
           "large data in nodes without children",
           TX_COST_MAX >> 20);
    return ERR_TOO_LARGE;
}

/* The bytes from the database count too, in case a loop has not charged for what it only reads.
 * A slow seek can repeat in every step, so it ends only a step that has made progress. What the
 * disk has delivered stays cached, so long waits end any step. */
bool tx_step_is_full(const struct tx *t)
{
    const uint64_t waited_us = kv_waited_us(&t->over.view) - t->waited_before_us;

    return waited_us >= (t->ops.len > 0 ? 1u : 4u) * TX_STEP_WAIT_US_MAX ||
           t->cost >= TX_STEP_COST_MAX || t->over.bytes >= tx_held_bytes_max(t) / 4 ||
           kv_loaded_bytes(&t->over.view) - t->loaded_before >= TX_HELD_BYTES_MAX ||
           (t->ops.len > 0 && tx_slow_seeks_us(t) >= TX_SLOW_SEEKS_US_MAX / 16);
}
