/* account.h -- what waiting calls and held requests take of their users' shares.
 *
 * Invariants: U2 a user's SHARE_WAITING_CALLS and SHARE_WAITING_BYTES cover exactly its waiting calls
 * and held requests. A new leader counts them as their servers resend them. The bytes of a call beyond
 * its request are in its call_account().
 * U3 calls.kept_bytes covers those of all users, but at most one share for each account. */
#ifndef CORE_RESOLVER_CALLS_ACCOUNT_H
#define CORE_RESOLVER_CALLS_ACCOUNT_H

#include "core/resolver/calls/calls.h"

/* One account covers all that the leader keeps in memory for a waiting call or a held request. A
 * call pays for its request. It also pays for its paths, askers and sources, except for the first
 * CALL_FREE_BYTES, so that a call that waits for a few paths does not fail at the limit when it runs again. */
enum { CALL_FREE_BYTES = 2048 };

/* Whether the user and the cluster have room for more. If not, `why`, unless NULL, has the limit. */
bool kept_admit(struct resolver *r, const struct user_usage *u, unsigned calls,
                size_t bytes, char why[SHARE_WHY_MAX]);
void kept_add(struct resolver *r, struct user_usage *u, unsigned calls, size_t bytes);
void kept_remove(struct resolver *r, struct user_usage *u, unsigned calls, size_t bytes);

/* What the call would have to pay if it took `more` bytes in addition. */
size_t call_kept_bytes(const struct parked_call *c, size_t more);
/* kept_admit() for a call that is about to wait with watches of `more` bytes. */
bool call_admit(struct resolver *r, const struct parked_call *c, size_t more,
                char why[SHARE_WHY_MAX]);
void call_charge(struct resolver *r, struct parked_call *c);
void call_uncharge(struct resolver *r, struct parked_call *c);
/* After its size has changed. Does nothing unless it is charged. */
void call_recharge(struct resolver *r, struct parked_call *c);

/* Whether the cluster, which has `count` waiting calls or held requests, may have one more. */
bool cluster_admit(uint64_t count, const struct user_usage *u, size_t request_len);
/* Each copy of a waiting call keeps a request slot on the server that it came through, which cannot
 * tell it from the release that would wake it. So the leader keeps slots free there. */
bool origin_admit(const struct resolver *r, const struct user_usage *u, uint32_t origin,
                  size_t request_len);
void origin_add(struct resolver *r, uint32_t origin, size_t request_len);
void origin_remove(struct resolver *r, uint32_t origin, size_t request_len);
/* True: if another resent call kept the slots of its earlier copies, they could take the room that
 * its user needs for a release. Copies count too, because more calls may follow them. */
bool calls_are_many(const struct resolver *r, size_t request_len);

#endif
