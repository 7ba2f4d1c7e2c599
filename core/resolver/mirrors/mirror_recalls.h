/* mirror_recalls.h -- the leader's record of mirror leases, and the recalls that precede a write.
 * README.md has the design and its proof.
 *
 * The leader keeps one deadline for each subtree and server. core/replica/mirror_leases.h carries
 * the messages, and core/machine/mirror_holders.h tracks the clients of one server.
 *
 * Invariants:
 * L1 No transaction that changes a subtree is committed while a server holds a lease on it. A
 *    change of users, permissions or enabled subtrees counts as a change of every subtree.
 * L2 No lease is granted while a change of its subtree is committed but not applied.
 * L3 A new leader assumes that every member holds every lease.
 * L4 No lease is granted from the start of a recall until MIRROR_QUIET_MS after its end, and until
 *    the requests and calls that waited for it have had their turn. */
#ifndef CORE_RESOLVER_MIRRORS_MIRROR_RECALLS_H
#define CORE_RESOLVER_MIRRORS_MIRROR_RECALLS_H

#include "core/machine/mirror_subtrees.h"
#include "core/machine/roster.h"

struct resolver;

struct mirror_recall_counts {
    uint64_t recalls, timeouts; /* timeouts: recalls that waited for a lease to expire */
};

struct recall_timeout {
    struct buf subtree;
    nodes_set servers; /* they, or their clients, did not acknowledge the recall */
    uint64_t waited_ms;
};

/* L3. Call it after resolver_start(). */
void recalls_inherit(struct resolver *r, nodes_set members, uint64_t now_ms);
/* Records a lease of `server` on those subtrees of `mask` that can be leased now, and returns
 * them. The lease is valid only once a read that started before this call is confirmed. */
uint64_t recalls_grant(struct resolver *r, uint32_t server, uint64_t fingerprint,
                       uint64_t mask, uint64_t now_ms);

struct recall_message {
    uint32_t subtree, lease_ms;
    uint64_t number;
    nodes_set to;
};
/* Takes the next recall that must be sent, or sent again. */
bool recalls_next_message(struct resolver *r, uint64_t now_ms, uint64_t resend_after_ms,
                          struct recall_message *out);
void recalls_acknowledged(struct resolver *r, uint32_t server, uint32_t subtree,
                          uint64_t number, bool timed_out);
/* Ends the recalls whose leases are released or have expired, and resumes the work that waited. */
void recalls_finish(struct resolver *r, uint64_t now_ms);
struct mirror_recall_counts recalls_counts(const struct resolver *r);
/* The latest recall of this term that timed out, or NULL. */
const struct recall_timeout *recalls_last_timeout(const struct resolver *r);

#endif
