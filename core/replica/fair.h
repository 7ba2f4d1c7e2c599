/* fair.h -- a queue of things in flows, which take turns; within a flow they keep their
 * order.
 *
 * A flow is what one client's connection asks of one server (the origin). So one that asks
 * for thousands of things costs the others a turn of its own at a time, and not all of
 * them. A turn is some cheap things, or a dear one: what lies together is done together.
 *
 * Flows of one user are one in the round of all, and take turns within that: so nobody gets
 * more by opening more connections. The user stands in the upper bits of a flow's number; 0
 * there is nobody, whose flows are each for itself.
 *
 * A hundred flows of dear things make a long round. So a flow that begins with what looks
 * cheap does not wait for it: it comes behind the next dear thing. Should it be dear
 * itself, it lets no others ahead in turn, so the round goes on. Administrators are the
 * exception: they pass after any expensive item that an ordinary user ends, so that they can act
 * while many users overload the cluster. Flows without a user count as administrators.
 *
 * The queue owns none of the things; they bring their item. Pure; flows that are empty cost
 * nothing. */
#ifndef CORE_REPLICA_FAIR_H
#define CORE_REPLICA_FAIR_H

#include "core/base/list.h"
#include "core/base/table.h"

enum { FAIR_USER_SHIFT = 40 };
enum { FAIR_ORDINARY_USER = 1 }; /* this bit of a user's number is clear for administrators */

struct fair_crowd { /* the flows of one user, or one flow of nobody */
    struct list in_ring; /* while one of them has its turn to come */
    struct list flows;   /* ... those */
    struct list in_hurry;   /* of fair.hurried */
    bool is_ahead;          /* of the round */
    struct table_link link; /* of a user's */
    uint64_t user;
    size_t count; /* of all its flows */
};

struct fair_flow {
    struct table_link link;
    struct list in_ring; /* of its crowd, or of those that rest; or of the spare ones */
    struct fair_crowd *crowd, own;
    struct list items;
    uint32_t origin;
    uint64_t number;
};

struct fair_item { /* zeroed: in no queue */
    struct list link;
    struct fair_flow *flow; /* NULL: in none */
};

enum { FAIR_TURN = 32 }; /* what a flow may cost before it is another one's turn */

struct fair {
    struct table flows, crowds;
    struct list ring; /* of crowds */
    struct list fail_fast; /* ... that go ahead behind the next dear thing */
    struct list admins;    /* the same, for administrators */
    struct list spare;
    struct list resting; /* flows that are passed over */
    struct list paused;  /* crowds that are passed over */
    size_t count; /* items */
    uint64_t spent; /* of the turn of the first flow, */
    uint64_t crowd_spent; /* and of that of the first crowd */
};

void fair_init(struct fair *f);
void fair_fini(struct fair *f); /* it is empty (CHECK) */

/* Behind all of its flow; a flow that had none goes behind all others. */
void fair_push(struct fair *f, uint32_t origin, uint64_t flow, struct fair_item *item);
/* What was just pushed looks cheap. It counts if its user has nothing else here. */
void fair_hurry(struct fair *f, struct fair_item *item);
/* Whose turn it is; NULL: the queue is empty, or rests. The same until it is removed. */
struct fair_item *fair_first(const struct fair *f);
/* The first item, which has cost so much (1 = a cheap one): it leaves. */
void fair_end(struct fair *f, uint64_t cost);
/* The first item has to wait, and its flow with it, until fair_wake(). The attempt has cost
 * its user so much. */
void fair_rest(struct fair *f, uint64_t cost);
void fair_wake(struct fair *f); /* all that rest */
/* The first item has to wait, and all flows of its user with it, until fair_resume(). */
void fair_pause(struct fair *f);
void fair_resume(struct fair *f);
/* Any item. */
void fair_remove(struct fair *f, struct fair_item *item);

static inline bool fair_holds(const struct fair_item *item)
{
    return item->flow != NULL;
}

#endif
