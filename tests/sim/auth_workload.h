/* auth_workload.h -- users with names, whose rules and keys change all the while, and an
 * administrator who changes them. They live in clusters that judge (`access = closed`),
 * beside clients that may do all. Judged by permission_model.h:
 *
 *     R1  what took effect was allowed by the rules of the state on which it was resolved,
 *         each op of it; what was refused for want of a right was not (access.md: A1)
 *     R2  every server, whatever it has applied, says of each path what the rules of just
 *         that state say (A2)
 *     R3  what nobody asks for goes on: tenure.h judges ends of sessions here too (A3)
 *     R4  no user has more sessions than its share, and the leader's ledger agrees with its
 *         state (core/machine/resolver/shares.h) */
#ifndef TESTS_SIM_AUTH_WORKLOAD_H
#define TESTS_SIM_AUTH_WORKLOAD_H

#include "core/base/bytes.h"
#include "core/tree/op.h"
#include "tests/sim/base.h"

void auth_workload_init(struct world *w);
void auth_workload_fini(struct world *w);
void auth_workload_start(struct world *w);
bool auth_workload_idle(struct world *w);
bool auth_workload_owns(uint64_t tag);
void auth_workload_answer(struct world *w, uint64_t tag, int code, struct bytes result);
void auth_workload_op(struct world *w, uint64_t zxid,
                      const struct op *op);                      /* of the history */
struct user_shares *auth_workload_shares(const struct world *w); /* for replica_config */
/* With what number those ask who may do all. */
uint64_t auth_workload_by(const struct world *w);

#endif
