/* hearing.h -- what watches must tell, known from what was chosen (I5).
 *
 *     H1  a watch tells of every transaction that concerns it, from the zxid on at which it
 *         was armed: in order, whole, none left out, none twice; LAGGED alone may jump
 *     H2  it tells of nothing that did not happen, nor before it was chosen
 *     H3  no answer on a connection names a zxid whose events an armed watch has not told
 *     H4  it tells what happened: the kind, the path, the data
 *     H5  a snapshot, with the changes told along with it, adds up to the tree at the zxid of
 *         its end; from there on H1 holds
 *
 * Which transactions concern a watch, and what it is told of them, is judged here from the
 * ops, in a few lines of its own. */
#ifndef TESTS_SIM_HEARING_H
#define TESTS_SIM_HEARING_H

#include "core/base/bytes.h"
#include "tests/sim/world/base.h"

enum hearing_kind {
    HEARING_CREATED = 1,
    HEARING_CHANGED,
    HEARING_DELETED,
    HEARING_CHILDREN,
};

void hearing_init(struct world *w);
void hearing_fini(struct world *w);

/* The history, in the order of zxids; a transaction's ops in theirs. */
void hearing_txn(struct world *w, uint64_t zxid);
void hearing_op(struct world *w, enum hearing_kind kind, struct bytes path,
                struct bytes data);

struct heard { /* by one watch */
    struct world *world;
    uint32_t guest; /* for people */
    struct bytes path;
    bool data, children, value;
    bool tree;     /* of all below the path as well, which is not the root */
    bool snapshot; /* it is told first what stands there */
    bool armed;    /* it has been, once */
    bool whole;    /* what it was told is complete: not while a snapshot is told */
    uint64_t sum;  /* of the nodes that a snapshot told of, as they stand now */
    uint64_t at;   /* everything up to here was told, */
    uint32_t next; /* but for what comes from here on in that transaction */
    uint64_t sure; /* >= at: and nothing concerns it from there up to here */
};

void heard_armed(struct heard *h, uint64_t zxid);
void heard_lagged(struct heard *h, uint64_t zxid); /* armed again, and may have missed some */
/* It begins behind a zxid up to which another watch of the path was told everything. */
void heard_before(struct heard *h, uint64_t zxid);
void heard_event(struct heard *h, enum hearing_kind kind, uint64_t zxid, struct bytes path,
                 struct bytes data);
/* Of a snapshot: a node, whose data that transaction changed last; and its end. */
void heard_node(struct heard *h, uint64_t zxid, struct bytes path, struct bytes data);
void heard_ready(struct heard *h, uint64_t zxid);
/* An answer named this zxid, on a connection where the watch is armed. */
void heard_shown(struct heard *h, uint64_t zxid);
bool heard_all(struct heard *h); /* nothing is left to be told */

#endif
