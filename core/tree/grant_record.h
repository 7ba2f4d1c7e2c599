/* grant_record.h -- what the state knows about a grant besides its node: which functions gave it, how
 * it is released, and how long its path stays taken.
 *
 *     TREE_GRANTS/<token>.<hash of the holder's path>
 *         path, until_ms, lock_len, then the givers:  function, release, inner_release, paths, nodes
 *
 * A call of a built-in recipe without `min_hold` stores no record: its nodes never change within a format
 * level, and a record would double its writes. Grants that a leader of 0.5.0 gave have none either. Such a
 * leader also leaves records behind, so a record counts only while its holder's node has that token.
 * Records are exempt from quotas and permissions. Pure.
 *
 * Invariants:
 *   G1  A record is deleted in the transaction that deletes its holder's node.
 *   G2  If that node goes before `until_ms`, a placeholder keeps its path taken until then. Only a
 *       recursive delete leaves none.
 *   G3  The record of a grant whose holder was asked to stop is a TTL node, and its expiry is that of
 *       the holder's node. Nothing moves that deadline to a later time. */
#ifndef CORE_TREE_GRANT_RECORD_H
#define CORE_TREE_GRANT_RECORD_H

#include "core/tree/tx.h"

#define TREE_GRANTS "/tidelock/grants"

/* A function that has returned the grant. All names have the form RECIPE.FUNCTION. */
struct grant_giver {
    struct bytes function, release;
    struct bytes inner_release; /* of the giver from which it got the grant; may be empty */
    struct bytes
        paths; /* of its result, each as buf_put_bytes(); only for an inner giver */
    struct bytes
        nodes; /* likewise all that its run took, if it has a release function of its own */
};

/* It borrows from the view, until the next change. */
struct grant_record {
    struct bytes path;   /* of the holder's node */
    uint64_t until_ms;   /* the end of `min_hold` on the service clock, or 0 */
    uint64_t lock_len;   /* the lock's path is this prefix of `path` */
    struct bytes givers; /* for grant_giver_next(); the latest first */
    uint64_t mzxid;      /* of the record's node */
    uint64_t revoke_ms;  /* G3: the deadline on the service clock, or 0 */
};

void grant_giver_put(struct buf *givers, const struct grant_giver *g);
bool grant_giver_next(struct reader *givers, struct grant_giver *g);

/* Returns false if the node is not a valid record. */
bool grant_record_decode(const struct node *n, struct grant_record *record);
bool grant_record_find(struct kv_view *v, struct bytes path, uint64_t token,
                       struct grant_record *record);
/* Reads the holder's node of the record `n` at `path`. False: it is no record, or a stale one. */
bool grant_record_holder(struct kv_view *v, struct bytes path, const struct node *n,
                         struct bytes *holder_path, struct node *holder);
/* Creates or replaces the record. Returns 0, ERR_TOO_LARGE, ERR_NOT_EMPTY or
 * ERR_EPHEMERAL_PARENT. */
int grant_record_put(struct tx *t, uint64_t token, const struct grant_record *record);

/* Call before the node `n` at `path` is deleted. Deletes its record, and returns the milliseconds for
 * which the path must stay taken. */
uint64_t grant_record_end(struct tx *t, struct bytes path, const struct node *n);

#endif
