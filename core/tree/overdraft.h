/* overdraft.h -- lets recipes finish work at a quota, and the built-in ones also on a full disk.
 *
 * Claiming an item or recording that a member has left takes space before it frees any. Such a
 * function runs with an overdraft (lua/api/tx_overdraft.c). It adds a fixed amount for each item,
 * member or waiting call, and adds no items or members. The triggers of a release share its overdraft
 * and may write anything, as may users' recipes. So an overdraft has a ceiling. Pure. */
#ifndef CORE_TREE_OVERDRAFT_H
#define CORE_TREE_OVERDRAFT_H

#include "core/base/bytes.h"

enum overdraft {
    OVERDRAFT_NONE = 0,
    OVERDRAFT_DATA, /* existing nodes may grow */
    OVERDRAFT_ALL,  /* nodes may be created, too */
};

/* The ceiling is a quota times the factor, or the tree's limit plus a fraction of it, and then plus
 * the margin. A claimed item with a lease has four nodes, and a registry's change log 4 MB. */
enum {
    OVERDRAFT_QUOTA_FACTOR = 4,
    OVERDRAFT_TREE_DIVISOR = 8,
    OVERDRAFT_MARGIN_NODES = 10000,
    OVERDRAFT_MARGIN_BYTES = 16 << 20,
};

struct tx;

/* Whether the transaction has an overdraft that covers this much more at `path`. */
bool overdraft_allows(struct tx *t, struct bytes path, uint64_t nodes, uint64_t bytes);

#endif
