/* shares.h -- the leader's ledger of what each user holds (core/access/user_shares.h). An entry is
 * valid until the term ends. */
#ifndef CORE_RESOLVER_TXN_SHARES_H
#define CORE_RESOLVER_TXN_SHARES_H

#include "core/resolver/txn/state.h"

void leader_ledgers_init(struct leader_ledgers *l);
void leader_ledgers_clear(struct leader_ledgers *l);

/* The entry to check this request against; NULL if no share applies to its user. */
struct user_usage *principal_usage(struct resolver *r, const struct asker *a);
/* The entry of the session's owner, who may be an administrator; NULL if it has no owner, or if
 * shares apply to no user. */
struct user_usage *session_usage(struct resolver *r, uint64_t session);
struct user_usage *owner_usage(struct resolver *r, struct bytes recipe); /* likewise */
/* A recipe decides how often its waiting calls run, how long they take and which paths they keep.
 * Another team must not spend what the caller's locks need, so calls of other owners' recipes have a
 * second entry for those costs. Returns that entry, or `u` for any other recipe. */
struct user_usage *call_account(struct resolver *r, struct user_usage *u,
                                struct bytes recipe);
/* Empty for NULL. */
struct bytes usage_name(const struct user_usage *u);

#endif
