/* first_slot.h -- starts a new cluster at a high zxid.
 *
 * A batch must continue at the next zxid, and every release checks that. The jump is
 * therefore not in the log. Each initial member acts as if it had installed a snapshot of
 * an empty tree at slot 1, and servers that join later get a real snapshot. */
#ifndef CORE_REPLICA_FIRST_SLOT_H
#define CORE_REPLICA_FIRST_SLOT_H

#include "core/replica/replica.h"

/* Does nothing if the replica has applied a slot or `zxid` is 0. All initial members must
 * call it with the same zxid, after replica_found() and before any other input. */
void replica_skip_first_slot(struct replica *r, uint64_t zxid);

/* The same change to an empty state alone, for a log that continues at slot 2. */
void state_skip_first_slot(struct kv_overlay *applied, uint64_t zxid);

#endif
