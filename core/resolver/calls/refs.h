/* refs.h -- the nodes on which waiting calls depend, by path.
 *
 * A waiting call has a *reference* to the node of each of its guards (machine/request.h),
 * and after a second also to its places in queues. The deadlock search follows references
 * from a node to the calls that keep it in place. If such a node is deleted:
 *
 *     the reference      by the node's own session    in any other way
 *     a condition        the call fails               the call fails
 *     GUARD_HOLDING      it is dropped                the call fails
 *     GUARD_FENCE        it is dropped                the call fails
 *     a place            it is dropped                it is dropped
 *
 * A later leader could not tell a released node from a lost one, so the call's record
 * (call_records.h) has a bit for each released guard of its fence. A token would not do, because all
 * locks of one grant share it. */
#ifndef CORE_RESOLVER_CALLS_REFS_H
#define CORE_RESOLVER_CALLS_REFS_H

#include "core/resolver/calls/calls.h"

/* It exists while it has references or children. */
struct ref_node {
    struct table_link link;
    struct list refs;
    struct list children, by_parent; /* the children that have references */
    struct ref_node *parent;         /* while it has references */
    uint64_t owner;                  /* the session of an ephemeral node, or 0 */
    uint64_t weight;                 /* the number in its data, as of a holder of permits */
    size_t vertex;                   /* belongs to the deadlock search */
    struct bytes path;               /* the bytes that follow this struct */
};

struct call_ref {
    struct list by_node, by_call;
    struct ref_node *node;
    struct parked_call *call;
    uint64_t token;
    enum guard_role role;
    uint32_t guard; /* its index among the call's guards */
    bool is_place;  /* then `role` means nothing */
    bool is_leased; /* the node has a time limit */
    bool is_lost;   /* the node is gone, and the call fails in its next run */
};

struct ref_node *ref_node_find(const struct resolver *r, struct bytes path);
/* The call whose place the node is, or NULL. `node` may be NULL. */
const struct parked_call *ref_node_waiter(const struct ref_node *node);
/* The memory of the references that the call has while it waits, at most. */
size_t refs_bytes(const struct request *q);
/* The call begins to wait at this leader. */
void refs_add_guards(struct resolver *r, struct parked_call *c, const struct request *q);
void refs_add_place(struct resolver *r, struct parked_call *c, struct bytes path,
                    const struct node *n);
void refs_drop(struct resolver *r, struct parked_call *c);
/* Checks the guards that are no conditions, in the call's transaction. False: the call has
 * been rejected or put off. */
bool refs_pass(struct resolver *r, const struct parked_call *c, const struct request *q);
void refs_follow(struct resolver *r, const struct txn *t);

/* Reads the number at the end of a node's data; 0 if there is none. */
uint64_t number_at_end(struct bytes data);

#endif
