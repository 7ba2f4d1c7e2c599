/* later_writes.h -- finds out whether a stopped server has writes that a rebuilt cluster lacks.
 *
 * Only changes to the nodes of applications, to users and to recipes count. Servers and backup jobs
 * write other nodes even in an idle cluster. A restore or a recovery raises the zxid above all
 * earlier ones, so zxids can be compared across them. */
#ifndef CORE_OFFLINE_LATER_WRITES_H
#define CORE_OFFLINE_LATER_WRITES_H

#include "core/server/setup/datadir.h"

/* True if the readable part of the log or the state has a write after `zxid`. A vote counts, because
 * it may have been acknowledged. The caller holds the lock. No vote is applied. */
bool later_writes_exist(const struct datadir *d, uint64_t zxid);

#endif
