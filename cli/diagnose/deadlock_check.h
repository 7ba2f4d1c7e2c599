/* deadlock_check.h -- doctor's check for sessions that wait for each other's locks. */
#ifndef CLI_DIAGNOSE_DEADLOCK_CHECK_H
#define CLI_DIAGNOSE_DEADLOCK_CHECK_H

#include "cli/common/remote.h"
#include "core/health/findings.h"

void deadlock_check(struct findings *f, const struct server *leader, uint64_t limit_ms);

#endif
