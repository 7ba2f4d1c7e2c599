/* shares.h -- what the resolver charges to a user's shares (core/access/user_shares.h).
 *
 * Invariants:
 *   U1  Once a leader has taken over all sessions, a user's SHARE_SESSIONS is the number
 *       of its live sessions in the pending state.
 *   U2  A user's SHARE_WAITING_CALLS and SHARE_WAITING_BYTES cover exactly its waiting
 *       calls and held requests. */
#ifndef CORE_MACHINE_RESOLVER_SHARES_H
#define CORE_MACHINE_RESOLVER_SHARES_H

#include "core/machine/resolver/inside.h"

/* False: a new leader has not reached this session yet, and counts it when it does. */
bool session_counted(const struct resolver *r, uint64_t id);
/* For a live session, when it is opened or taken over. */
void session_count(struct resolver *r, uint64_t id);
/* Just before the transaction that ends the session is committed. */
void session_uncount(struct resolver *r, uint64_t id);
/* Whether the ledger has all sessions. If not, the current attempt is put off. */
bool sessions_await_count(struct resolver *r);

/* For a request that the leader keeps in memory: a waiting call or a held request. */
bool waiting_admit(struct resolver *r, const struct user_usage *u, struct bytes request,
                   char why[SHARE_WHY_MAX]);
void waiting_count(struct user_usage *u, struct bytes request);
void waiting_uncount(struct user_usage *u, struct bytes request);

/* Appends a woken call to r->ready. If its user has many calls there, it goes to the user's
 * backlog, so that a mass wake-up of one user's calls does not delay other users' calls. */
void ready_push(struct resolver *r, struct parked_call *c);
void ready_remove(struct resolver *r, struct parked_call *c); /* it may be in no list */

/* Empty for NULL. */
struct bytes usage_name(const struct user_usage *u);

/* U1 and U2, by counting everything again. For tests. */
void shares_check(struct resolver *r);

/* session_renewals.c: takes over the next few sessions. */
void renewals_load_some(struct resolver *r);

#endif
