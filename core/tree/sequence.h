/* sequence.h -- carries a node's sequence counter (`created` in node.h) over to a copy.
 *
 * Creating the children of a copy counts only the children that still exist. Without the
 * original counter, new sequential children would sort before the copied ones or collide
 * with them. Counters only increase. Pure. */
#ifndef CORE_TREE_SEQUENCE_H
#define CORE_TREE_SEQUENCE_H

#include "core/base/level.h"
#include "core/tree/tx.h"

/* A client cannot raise a counter beyond ten digits, where names no longer sort. */
#define SEQUENCE_RAISE_MAX UINT64_C(9999999999)

enum { SEQUENCE_DIGITS = 10 }; /* of a sequential name, at least */

/* Appends the number as it stands in a sequential name. */
void sequence_put(struct buf *out, uint64_t number);

/* Raises the counter of `path` to `next` if it is lower. Requires the permission to create
 * there. ERR_NO_NODE, ERR_EPHEMERAL_PARENT, ERR_TOO_LARGE. */
int tx_raise_sequence(struct tx *t, struct bytes path, uint64_t next);

/* The same without any check, for a node that this transaction has created. */
void tx_append_sequence(struct tx *t, struct bytes path, uint64_t next);

/* For a new sequential node whose number has more than ten `digits`: ERR_TOO_LARGE while an older
 * sibling with a shorter number would sort after it. */
int tx_check_sorts_last(struct tx *t, struct bytes path, size_t digits);

#endif
