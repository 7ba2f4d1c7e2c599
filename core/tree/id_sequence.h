/* id_sequence.h -- recognizes the node of a sequence of the `id` recipe, whose data is "last N".
 * Restores and imports must not lower N. Pure. */
#ifndef CORE_TREE_ID_SEQUENCE_H
#define CORE_TREE_ID_SEQUENCE_H

#include "core/kv/kv.h"

#define ID_SEQUENCE_PREFIX "last "
/* A new sequence begins after the number in this node, because it may have been used in writes that a
 * restore or a recovery has lost. Other data means that the operator has not chosen a number. */
#define ID_SEQUENCE_SKIPPED_NODE "/tidelock/skipped-ids"

enum { ID_SEQUENCE_DIGITS_MAX = 19 };

/* Returns false if the data is not that of a sequence. */
static inline bool id_sequence_last(struct bytes data, uint64_t *last)
{
    const struct bytes prefix = BYTES_LIT(ID_SEQUENCE_PREFIX);

    if (data.len <= prefix.len || data.len > prefix.len + ID_SEQUENCE_DIGITS_MAX ||
        !bytes_begin_with(data, prefix))
        return false;
    *last = 0;
    for (size_t i = prefix.len; i < data.len; i++) {
        if (data.ptr[i] < '0' || data.ptr[i] > '9') return false;
        *last = *last * 10 + (uint64_t) (data.ptr[i] - '0');
    }
    return true;
}

/* Reads that number, which is 0 without the node. Returns false if none was chosen. */
bool id_sequence_skipped(struct kv_view *v, uint64_t *count);

/* True if both are the data of a sequence, and `after` has the higher number. */
static inline bool id_sequence_rises(struct bytes before, struct bytes after)
{
    uint64_t from, to;

    return id_sequence_last(before, &from) && id_sequence_last(after, &to) && to > from;
}

#endif
