/* undo.h -- the undo log of a migration. It records what each step overwrites, and restores it
 * without overwriting what other clients have written since.
 *
 * A node is called *own* if a step of the migration wrote it last, as its mzxid shows.
 * Overwriting an own node needs no undo record, because an earlier record already has the
 * value to restore. The undo goes through the records backward, and changes only own nodes.
 * A restored node is no longer own. If a client wrote a node between two steps, the undo
 * therefore restores the client's value and skips the older record.
 *
 * Undoing the deletion of an own node is the exception. The recreated node must stay own, so
 * that older records still apply to it. Such a deletion is called an *intermediate* change.
 * Intermediate changes are undone in separate transactions, and the nodes that these
 * transactions write count as own.
 *
 * Children of the lead's node (migration_state.h):
 *
 *     <10 digits>   a slice: the records of one step, whose zxid is the slice's czxid
 *     own-<zxid>    marks a transaction that undid intermediate changes
 *     gone-<hash>   a path that older records leave alone: a client has deleted what a step
 *                   created, or the undo must keep a write (undo_scope.h)
 *     put-<n>       pieces of the records of the put itself: sources, history and bindings
 *
 *     record = kind u8 | path | previous data, or null | was a container u8
 *
 * Four kinds of records carry extra information. UNDO_NOTE describes the preceding record.
 * An UNDO_NOTE at the start of a slice means that release 0.3.0 or later wrote the slice.
 * Release 0.2.0 skips notes and records every write, so all changes in its slices count as
 * intermediate. UNDO_ACL follows a deletion, and holds the deleted node's ZooKeeper ACL.
 * UNDO_CONTAINER describes a container above a deleted node. That record is used only if
 * the container's grace period ends before the undo. UNDO_KEPT names a write that stays. */
#ifndef CORE_RESOLVER_UNDO_H
#define CORE_RESOLVER_UNDO_H

#include "core/machine/migration_state.h"

struct resolver;

struct undo_summary {
    uint64_t writes;
    /* True if a write changes something. Setting a node to its current data does not count. */
    bool changes_data;
    /* True if at least one write needed an undo record. No record is needed to overwrite a
     * node that the migration has already written. */
    bool reaches_nodes;
};

/* The zxids of a migration's slices, in the leader's memory. One step can ask about thousands of
 * nodes whether they are own, which is too many to search the slices for. Starts as zeros. */
struct undo_steps {
    uint64_t began;   /* of the migration */
    uint64_t next;    /* the number of the first slice that is not loaded */
    struct buf zxids; /* uint64_t, ascending */
};

/* Loads the missing zxids for about one turn. It must return true before each call of
 * undo_record_step() or undo_some(). */
bool undo_load_steps(struct resolver *r, const struct migration_state *s,
                     struct undo_steps *steps);

/* Adds the writes of the current transaction to the undo log. `s` is the state of the
 * migration's lead recipe, and the caller must store it afterwards. Returns 0, or an error with
 * details in r->tx.why if undoing the writes would be impossible. It reads more nodes than
 * the step, so it belongs to the same attempt, and can put the transaction off. */
int undo_record_step(struct resolver *r, struct migration_state *s,
                     const struct undo_steps *steps, struct undo_summary *summary);

/* Undoes the next portion of the undo log, newest first, and updates `s`. The writes go into
 * the current transaction. The undo is complete when s->slices is 0. */
void undo_some(struct resolver *r, struct migration_state *s,
               const struct undo_steps *steps);

/* Adds a recipe put (the current transaction) to the undo log: its changes to sources, history
 * and bindings. Returns 0 or ERR_TOO_LARGE. undo_put() reverts them in one transaction. */
int undo_record_put(struct resolver *r, const struct migration_state *s);
void undo_put(struct resolver *r, const struct migration_state *s);

#endif
