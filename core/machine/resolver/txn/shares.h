/* shares.h -- the leader's ledger of what each user holds (core/access/user_shares.h). An entry is
 * valid until the term ends. */
#ifndef CORE_MACHINE_RESOLVER_TXN_SHARES_H
#define CORE_MACHINE_RESOLVER_TXN_SHARES_H

#include "core/machine/resolver/txn/state.h"

/* The entry to check this request against; NULL if no share applies to its user. */
struct user_usage *principal_usage(struct resolver *r, const struct asker *a);
/* The entry of the session's owner, who may be an administrator; NULL if it has no owner, or if
 * shares apply to no user. */
struct user_usage *session_usage(struct resolver *r, uint64_t session);
struct user_usage *owner_usage(struct resolver *r, struct bytes recipe); /* likewise */
/* Empty for NULL. */
struct bytes usage_name(const struct user_usage *u);

#endif
