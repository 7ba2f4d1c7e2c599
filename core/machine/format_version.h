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

struct format_version {
    uint32_t number;   /* LEVEL_FIRST where there is no cell */
    uint64_t founding; /* 0 at level 1 */
    uint32_t recoveries;
};

void format_version_encode(struct buf *out, const struct format_version *l); /* appends */
/* ERR_BAD_MESSAGE. ERR_OTHER_VERSION for a level above LEVEL_NEWEST, which l->number names.
 */
int format_version_decode(struct bytes bytes, struct format_version *l);

/* The cell's. ERR_DAMAGED, ERR_OTHER_VERSION. */
int format_version_read(struct kv_view *v, struct format_version *l);
/* The cell, of whom an op puts; the same for the leader's pending state and for apply. */
void format_version_apply(struct kv_overlay *o, uint64_t zxid, struct bytes level);
/* Stores the level in an empty state before machine_init(), without a transaction. For
 * in-memory clusters, which have no bootstrap. */
void format_version_preset(struct kv_overlay *o, uint32_t number);
void format_version_put(struct tx *t, const struct format_version *l);

/* For who moves cells without a machine: the level that this cell names, 0 if it is another
 * cell. */
uint32_t format_version_peek(struct bytes key, struct bytes value);

#endif
