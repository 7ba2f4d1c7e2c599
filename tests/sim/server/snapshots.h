/* snapshots.h -- servers keep little log, and states go from one to another. */
#ifndef TESTS_SIM_SNAPSHOTS_H
#define TESTS_SIM_SNAPSHOTS_H

#include "core/replica/snapshot.h"

struct server;

void sim_store_init(struct server *n);
struct snapshot_store sim_store(struct server *n);
void sim_trim(struct server *n, uint64_t flushed); /* cuts the log */

#endif
