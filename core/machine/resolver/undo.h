/* undo.h -- the undo log of a migration. It records what each step overwrites, and restores it
 * without overwriting what other clients have written since.
 *
 * A node is the migration's *own* if its mzxid is that of a step. A step records no set of an own
 * node, because an earlier record already has the value to restore. The undo goes through the
 * records backward, and changes only own nodes. A restored node is no longer own, so if a client
 * wrote it between two steps, the older record is skipped and the client's value stays.
 *
 * The deletion of an own node is the exception: the node is created again, and must remain own for
 * the older record. Such *intermediate* changes are undone in separate transactions, whose zxids
 * count as own too.
 *
 * Children of the lead's node (migration_state.h):
 *
 *     <10 digits>   a slice: the records of one step, whose zxid is the slice's czxid
 *     own-<zxid>    marks a transaction that undid intermediate changes
 *     gone-<hash>   a path that a step created and a client deleted, so it stays deleted
 *     put-<n>       pieces of the records of the put itself: sources, history and bindings
 *
 *     record = kind u8 | path | previous data, or null | was a container u8
 *
 * A record of kind UNDO_NOTE describes the record before it; as the first record, it marks the
 * slice as written by release 0.3.0 or later. Release 0.2.0 skips notes. Its own slices record
 * every write, so all their changes are intermediate. A record of kind UNDO_ACL has the ZooKeeper
 * ACL of the node whose deletion precedes it. A record of kind UNDO_CONTAINER describes a container
 * above a deleted node, and is used only if the container's grace period has ended meanwhile. */
#ifndef CORE_MACHINE_RESOLVER_UNDO_H
#define CORE_MACHINE_RESOLVER_UNDO_H

#include "core/machine/migration_state.h"

struct resolver;

struct undo_summary {
    uint64_t writes;
    bool changes_data;  /* some write is not a set to the value that the node had */
    bool reaches_nodes; /* some write is not a set of an own node */
};

/* Adds the writes of the current transaction to the log of the lead `s`, which the caller then
 * stores. Returns 0, or an error with details in r->tx.why if they could not be undone. */
int undo_record_step(struct resolver *r, struct migration_state *s,
                     struct undo_summary *summary);

/* Undoes some of the newest changes in the current transaction, and updates `s`. The undo is
 * complete when s->slices is 0. */
void undo_some(struct resolver *r, struct migration_state *s);

/* Records what the current transaction, a put, did to the nodes that describe recipes. Returns 0
 * or ERR_TOO_LARGE. undo_put() reverts all of it in one transaction. */
int undo_record_put(struct resolver *r, const struct migration_state *s);
void undo_put(struct resolver *r, const struct migration_state *s);

#endif
