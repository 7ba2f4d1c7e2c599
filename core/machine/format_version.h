/* format_version.h -- the level of all formats that the cluster stands at, and its lineage.
 *
 * Cell 'm' "level": level | founding u64 | recoveries. At level 1 there is no such cell,
 * and so no LINEAGE: which founding this state goes back to, and how often a survivor of a
 * lost majority has gone on alone since (core/server/recover.h). Of two states of one
 * founding the one with more recoveries counts.
 *
 * OP_LEVEL holds the same bytes; one that names level 1 takes the cell away. Pure. */
#ifndef CORE_MACHINE_FORMAT_VERSION_H
#define CORE_MACHINE_FORMAT_VERSION_H

#include "core/base/bytes.h"
#include "core/base/level.h"
#include "core/tree/tx.h"

struct level {
    uint32_t number;   /* LEVEL_FIRST where there is no cell */
    uint64_t founding; /* 0 at level 1 */
    uint32_t recoveries;
};

void level_encode(struct buf *out, const struct level *l); /* appends */
/* ERR_BAD_MESSAGE. ERR_OTHER_VERSION for a level above LEVEL_NEWEST, which l->number names.
 */
int level_decode(struct bytes bytes, struct level *l);

/* The cell's. ERR_DAMAGED, ERR_OTHER_VERSION. */
int level_read(struct kv_view *v, struct level *l);
/* The cell, of whom an op puts; the same for the leader's pending state and for apply. */
void level_apply(struct kv_overlay *o, uint64_t zxid, struct bytes level);
/* Stores the level in an empty state before machine_init(), without a transaction. For
 * in-memory clusters, which have no bootstrap. */
void level_preset(struct kv_overlay *o, uint32_t number);
void level_put(struct tx *t, const struct level *l);

/* For who moves cells without a machine: the level that this cell names, 0 if it is another
 * cell. */
uint32_t level_peek(struct bytes key, struct bytes value);

#endif
