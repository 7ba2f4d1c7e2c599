/* stats.h -- statistics of the log and the state, for status reports and metrics. */
#ifndef CORE_SERVER_LOOP_STATS_H
#define CORE_SERVER_LOOP_STATS_H

#include "core/server/loop/driver.h"
#include "core/server/loop/leader_history.h"

struct driver_stats {
    uint64_t log_bytes;
    uint64_t
        log_slot_first;   /* the oldest readable slot in the log, or 0 if there is none */
    int64_t log_since_ms; /* the UTC time of the oldest batch in the log, or 0 */
    bool disk_full;       /* writes that grow the tree are rejected */
};

struct driver_stats driver_stats(struct driver *d);
const struct leader_history *driver_leaders(const struct driver *d);

#endif
