/* auth_workload.h -- a workload of users whose rules and keys an administrator changes
 * continuously.
 *
 * It runs in clusters with `access = closed`, alongside clients that have all
 * permissions. permission_model.h is the reference for these checks:
 *
 *     R1  Every operation that took effect was allowed by the rules in the state where it
 *         was resolved, and every denied request was not.
 *     R2  Every server authorizes each path by the rules in its own applied state.
 *     R3  Work that no client requested continues: tenure.h checks session expiry here too.
 *     R4  No user has more sessions than its share, and the leader's ledger agrees with its
 *         state (core/resolver/txn/shares.h). */
#ifndef TESTS_SIM_AUTH_WORKLOAD_H
#define TESTS_SIM_AUTH_WORKLOAD_H

#include "core/base/bytes.h"
#include "core/tree/op.h"
#include "tests/sim/world/base.h"

void auth_workload_init(struct world *w);
void auth_workload_fini(struct world *w);
void auth_workload_start(struct world *w);
bool auth_workload_idle(struct world *w);
bool auth_workload_owns(uint64_t tag);
void auth_workload_answer(struct world *w, uint64_t tag, int code, struct bytes result);
void auth_workload_op(struct world *w, uint64_t zxid,
                      const struct op *op); /* records an op of the history */
struct user_shares *auth_workload_shares(const struct world *w); /* for replica_config */
/* Returns the principal of the clients that have all permissions. */
uint64_t auth_workload_by(const struct world *w);

#endif
