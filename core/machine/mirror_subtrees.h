/* mirror_subtrees.h -- the subtrees for which an administrator has enabled linearizable mirrors.
 *
 * Each subtree is an ordinary node, so backups, snapshots and the audit log need no special case:
 *
 *     /tidelock/mirrors/<path, with % as %25 and / as %2F>  =  the lease in milliseconds, in decimal
 *
 * Other names and data are rejected, or ignored if stored below format level 3. Servers refer to a subtree by its index in the
 * table, and to a set of subtrees by a mask of these indexes. An index has the same meaning in two
 * tables if their fingerprints are equal. Pure. */
#ifndef CORE_MACHINE_MIRROR_SUBTREES_H
#define CORE_MACHINE_MIRROR_SUBTREES_H

#include "core/kv/kv.h"

#define MIRROR_DIRECTORY "/tidelock/mirrors"

enum {
    MIRROR_SUBTREES_MAX = 64, /* the bits of a mask */
    MIRROR_LEASE_MS_MIN = 100,
    MIRROR_LEASE_MS_DEFAULT = 1000,
    MIRROR_LEASE_MS_MAX = 10000,
};

struct mirror_subtree {
    struct buf path;
    uint32_t lease_ms;
};

struct mirror_subtrees { /* zeroed: empty */
    uint32_t count;
    uint64_t fingerprint;
    struct mirror_subtree at[MIRROR_SUBTREES_MAX];
};

void mirror_subtrees_load(struct mirror_subtrees *t, struct kv_view *v);
void mirror_subtrees_clear(struct mirror_subtrees *t); /* frees its memory */

uint64_t mirror_subtrees_all(const struct mirror_subtrees *t);
uint64_t mirror_subtrees_containing(const struct mirror_subtrees *t, struct bytes path);
/* The index of the smallest subtree that contains the path, or -1. */
int mirror_subtrees_innermost(const struct mirror_subtrees *t, struct bytes path);

/* Why this path cannot be enabled; NULL if it can. */
const char *mirror_subtree_mistake(struct bytes path);
/* Whether a node with this name in MIRROR_DIRECTORY and this data enables a subtree. */
bool mirror_entry_is_valid(struct bytes name, struct bytes data);
/* Appends the path of the subtree's node. */
void mirror_subtree_node(struct buf *out, struct bytes path);

static inline uint64_t subtree_bit(uint32_t index)
{
    return (uint64_t) 1 << index;
}

/* Removes the lowest index from a mask that is not empty, and returns it. */
static inline uint32_t subtree_take(uint64_t *mask)
{
    const uint32_t index = (uint32_t) __builtin_ctzll(*mask);

    *mask &= *mask - 1;
    return index;
}

#endif
