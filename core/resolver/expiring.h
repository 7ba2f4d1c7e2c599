/* expiring.h -- deletes the nodes whose deadline has passed, one in each step.
 *
 * The 't' cells (core/tree/node.h) order all such nodes by deadline, so a lock's deadline can lie
 * behind a million others. The leader therefore keeps a second queue in memory, with the nodes
 * that hold up clients: leases, lock delays, and the nodes that calls wait for. That queue holds
 * only hints. A node that is missing from it, as after an election, still expires in its order.
 *
 * A node that fails or waits for a recall is skipped, so that it delays no other node. */
#ifndef CORE_RESOLVER_EXPIRING_H
#define CORE_RESOLVER_EXPIRING_H

#include "core/kv/kv.h"
#include "core/resolver/txn/work.h"

struct resolver;

enum expiry_queue { EXPIRY_LOCKS, EXPIRY_ALL, EXPIRY_QUEUES };

enum { EXPIRY_AWAITED_MAX = 4 }; /* paths of one call, because each costs a read */

struct expiring {
    struct work_item work[EXPIRY_QUEUES];
    uint32_t tries[EXPIRY_QUEUES];     /* that were put off in a row */
    struct kv_overlay locks;           /* the 't' keys of EXPIRY_LOCKS */
    struct buf skipped[EXPIRY_QUEUES]; /* the last key that each queue has skipped */
    struct buf hastened; /* the last key that was checked for `container_delay_ms` */
    uint64_t retry_ms;   /* when to go back to the nodes that failed; 0: none did */
    uint32_t container_delay_ms; /* as in struct resolver_config */
};

struct expiring *expiring_new(uint64_t seed, uint32_t container_delay_ms);
void expiring_clear(struct expiring *e); /* when the term ends */
void expiring_free(struct expiring *e);

void expiring_poll(struct resolver *r); /* in each tick */

/* Call after each commit, with its ops. */
void expiring_note_commit(struct resolver *r, struct bytes ops);
/* Call when a call begins to wait for this valid path. */
void expiring_note_awaited(struct resolver *r, struct bytes path);
/* Call after a recall. */
void expiring_resume(struct resolver *r);

#endif
