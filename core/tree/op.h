/* op.h -- resolved operations: what the log holds of a transaction.
 *
 * A resolved op cannot fail. The leader checked everything when it made it, so applying it
 * is a pure function of the state; an op that does not fit the state is a bug (CHECK).
 * Every op names each path that it touches (the parent of a created or deleted node is
 * implied). Bytes, numbers as LEB128 unless said otherwise:
 *
 *     kind u8, then
 *     CREATE         path data owner        data: length + 1 and bytes; 0 = null
 *     SET            path data
 *     DELETE         path
 *     SESSION_OPEN   id timeout_ms secret
 *     SESSION_CLOSE  id                     its ephemerals are deleted by DELETEs before it
 *     MEMBERS        roster bytes           (core/machine/roster.h, who looks into them)
 *     TOUCH          path                   its TTL begins anew; of a transient node, the next
 *                                           check is scheduled (transient.h)
 *     QUOTA          path nodes_max bytes_max nodes bytes   used now; all 0: no quota more
 *     SESSION_END    id                     over, though not all of its nodes are gone yet
 *     LEVEL          level bytes            (core/machine/format_version.h); from level 2 on
 *     SESSION_ACK    id seq exceptions      (core/session/session.h); from level 3 on
 *     CREATE (32)    path data owner life u8 life_ms        of a node with a life (node.h)
 *     TOUCH (33)     path                   makes a transient node persistent; from level 3 on
 *     TOUCH (34)     path sequence          only raises the node's sequence counter; from level 3 on
 *     TOUCH (35)     path aversion u32 acl  only replaces the node's ACL; from level 3 on
 *     TOUCH (36)     path history           only overwrites the node's history; from level 3 on
 *     history        version u32 ctime mtime created
 *
 * Pure. */
#ifndef CORE_TREE_OP_H
#define CORE_TREE_OP_H

#include "core/base/bytes.h"
#include "core/tree/acl.h"
#include "core/tree/node.h"

enum op_kind {
    OP_CREATE = 1,
    OP_SET,
    OP_DELETE,
    OP_SESSION_OPEN,
    OP_SESSION_CLOSE,
    OP_MEMBERS,
    OP_TOUCH,
    OP_QUOTA,
    OP_SESSION_END,
    OP_LEVEL,
    OP_SESSION_ACK,
};

struct op {
    enum op_kind kind;
    struct bytes path;
    struct bytes data;  /* CREATE, SET: data; SESSION_OPEN: secret; MEMBERS: roster; LEVEL: level */
    uint64_t owner;     /* CREATE: owner; SESSION_*: id */
    uint64_t timeout_ms; /* SESSION_OPEN */
    uint64_t seq;        /* SESSION_ACK, whose exceptions are in `data` */
    enum node_life life; /* CREATE */
    uint64_t life_ms;
    bool keeps; /* TOUCH: the node becomes persistent */
    uint64_t sequence; /* TOUCH: if not 0, the new sequence counter (sequence.h) */
    bool sets_acl, restores; /* TOUCH: it stores `acl`, or `history` */
    struct node_acl acl;
    struct node_history history;
    uint64_t nodes_max, bytes_max, nodes, bytes; /* QUOTA */
};

/* Whether it has a path, and core/tree applies it: tree_apply(). */
bool op_is_of_tree(enum op_kind kind);

void op_encode(struct buf *out, const struct op *op); /* appends */

/* Reads the next op; ERR_BAD_MESSAGE when the bytes are none. Borrowed from the reader. */
int op_decode(struct reader *r, struct op *op);
/* Skips the slow check of the path: for bytes that op_decode() has accepted, or a transaction has written. */
int op_decode_valid(struct reader *r, struct op *op);

/* The encoding of a history, which requests share. */
void node_history_encode(struct buf *out, const struct node_history *h); /* appends */
struct node_history node_history_read(struct reader *r);

const char *op_name(enum op_kind kind);

#endif
