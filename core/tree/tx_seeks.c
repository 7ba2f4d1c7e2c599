/* tx_seeks.c -- lets a transaction's seeks pause, and limits their total time (core/kv/pause.h). */
#include "core/tree/tx.h"
#include "core/tree/tx_meter.h"

struct kv_view *tx_seek_view(struct tx *t)
{
    struct io_budget *p = t->io_budget;

    if (p == NULL) return &t->over.view;
    struct kv_view *v =
        kv_pausable_init(&t->pausable, &t->over.view, p->tries, &p->gave_way);

    t->pausable.slow_until_us = t->seeks_before_us + TX_SLOW_SEEKS_US_MAX;
    return v;
}

void tx_seeks_begin(struct tx *t, struct io_budget *spare)
{
    if (t->io_budget != NULL) return;
    *spare = io_budget_of(&t->over.view, KV_TRIES_OF_LONGEST_SLICE);
    spare->max_us = UINT64_MAX;
    spare->is_final = true;
    t->io_budget = spare;
}

int tx_seeks_end(struct tx *t)
{
    struct io_budget *p = t->io_budget;

    if (p->is_final) t->io_budget = NULL;
    if (!p->gave_way || (!p->is_final && tx_slow_seeks_us(t) <= TX_SLOW_SEEKS_US_MAX))
        return 0;
    p->gave_way = false;
    return tx_reject_slow_seeks(t);
}
