/* lease_workload.h -- sessions keep one lock in leases (core/session/lease.h), which are renewed,
 * written under, asked to stop, released and left to expire while faults occur. The checks read the
 * chosen history.
 *
 *     V1  a write under a lease is applied only while that lease lives and is the lock's one holder
 *     V2  a lease that nobody releases or asks to stop keeps the lock for its time to live since the
 *         last renewal, whatever its session's timeout, and across changes of leader
 *     V3  a holder that is asked to stop keeps the lock for the grace period, and is not renewed
 *     V4  a lease that is not renewed ends, and frees the lock (T7 and T3 of tenure.h) */
#ifndef TESTS_SIM_LEASE_WORKLOAD_H
#define TESTS_SIM_LEASE_WORKLOAD_H

#include "core/base/bytes.h"
#include "tests/sim/world/base.h"

#define LEASE_WORKLOAD_LOCK   "/leased/lock"
#define LEASE_WORKLOAD_HOLDER LEASE_WORKLOAD_LOCK "/holder"

struct op;

void lease_workload_init(struct world *w);
void lease_workload_fini(struct world *w);
void lease_workload_start(struct world *w);
bool lease_workload_owns(uint64_t tag);
void lease_workload_answer(struct world *w, int code, struct bytes result);
/* Checks a chosen operation. `clock_ms` is the service clock of its batch. */
void lease_workload_op(struct world *w, uint64_t zxid, uint64_t clock_ms,
                       const struct op *op);

#endif
