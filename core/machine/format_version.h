/* format_version.h -- the cluster's format level and lineage, as stored in the state.
 *
 * The entry 'm' "level" contains: level | founding u64 | recoveries. The lineage
 * consists of the cluster ID (`founding`) and the number of recoveries from a lost
 * quorum (core/offline/recover.h). Of two states with the same cluster ID, the state with
 * more recoveries supersedes the other. A cluster at level 1 stores no entry, and therefore
 * has no lineage.
 *
 * From level 3 on, a byte with the value 1 follows if `created_at_0_3` is set.
 *
 * OP_LEVEL contains the same bytes. An OP_LEVEL for level 1 deletes the entry. Pure. */
#ifndef CORE_MACHINE_FORMAT_VERSION_H
#define CORE_MACHINE_FORMAT_VERSION_H

#include "core/base/bytes.h"
#include "core/base/level.h"
#include "core/tree/tx.h"

struct format_version {
    uint32_t number;   /* LEVEL_FIRST if there is no entry */
    uint64_t founding; /* 0 at level 1 */
    uint32_t recoveries;
    bool created_at_0_3; /* the cluster was created at LEVEL_0_3 or above */
};

void format_version_encode(struct buf *out, const struct format_version *l);
/* Fails with ERR_BAD_MESSAGE, or with ERR_OTHER_VERSION if the level is above LEVEL_NEWEST.
 * After ERR_OTHER_VERSION, l->number is the unsupported level. */
int format_version_decode(struct bytes bytes, struct format_version *l);

/* Reads the stored entry. Fails with ERR_DAMAGED or ERR_OTHER_VERSION. */
int format_version_read(struct kv_view *v, struct format_version *l);
/* Applies an OP_LEVEL to `o`, which is the leader's pending state or the applied state. */
void format_version_apply(struct kv_overlay *o, uint64_t zxid, struct bytes level);
/* Stores the level in an empty state before machine_init(), without a transaction. For
 * in-memory clusters, which have no bootstrap. */
void format_version_preset(struct kv_overlay *o, uint32_t number);
void format_version_put(struct tx *t, const struct format_version *l);

/* Returns the format level in `value` if `key` is the level's key, and otherwise 0. For code
 * that copies entries without a state machine. */
uint32_t format_version_peek(struct bytes key, struct bytes value);

#endif
