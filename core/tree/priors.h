/* priors.h -- the nodes that one transaction replaced, kept for node history (core/history).
 *
 * History omits what coordination creates and deletes all the time: ephemeral nodes, and the
 * transient nodes of recipes. It also omits the server's own subtrees, which hold keys. Pure. */
#ifndef CORE_TREE_PRIORS_H
#define CORE_TREE_PRIORS_H

#include "core/tree/op.h"

/* A node of this path is created and deleted to erase history. Its data is the request. */
#define ERASURES_PATH "/tidelock/history"
#define ERASURE_PATH  ERASURES_PATH "/erase"

enum {
    DELETED_BYTES_MAX = 32 << 20, /* of data, in the subtree that one operation deletes */
    PRIORS_BYTES_MAX = 2 * DELETED_BYTES_MAX,
};

struct prior {
    enum op_kind kind;       /* CREATE, SET or DELETE; TOUCH if it set an ACL */
    struct bytes path, data; /* of the op */
    /* Before the op; after it for CREATE and TOUCH. Only DELETE has an ACL that is not private. */
    struct node node;
    bool lacks_data; /* the transaction has exceeded PRIORS_BYTES_MAX */
};

/* All zero is empty. */
struct priors {
    struct buf all;
    struct bytes erasure; /* the data of ERASURE_PATH, if the transaction created it */
    struct kv_view *view; /* the state */
    int64_t time_ms;
};

void priors_fini(struct priors *p);
void priors_clear(struct priors *p);

bool node_has_history(struct bytes path, const struct node *n);
/* Copies the node's data, from `v` if it lacks it, and borrows from `op`. Ignores a node without history. */
void priors_add(struct priors *p, struct kv_view *v, const struct op *op,
                const struct node *n);
/* `r` reads `all`. Returns false at the end. */
bool priors_next(struct reader *r, struct prior *prior);

#endif
