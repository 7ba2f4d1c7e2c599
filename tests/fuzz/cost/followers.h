/* followers.h -- work that every server does for a transaction, after the leader has metered it. */
#ifndef TESTS_FUZZ_COST_FOLLOWERS_H
#define TESTS_FUZZ_COST_FOLLOWERS_H

#include "tests/fuzz/requests/client.h"

/* Long names are copied and deleted again and again in a transaction that the audit log records. */
void audited_copies(struct client *c);
/* Expensive transactions overtake one batch on its way to a follower. */
void late_batch(struct client *c);
/* Requests, timers and expiries each change dozens of large nodes, which must be flushed. */
void large_changes(struct client *c);

#endif
