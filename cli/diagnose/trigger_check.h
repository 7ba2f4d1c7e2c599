/* trigger_check.h -- the part of `tidelock doctor` that reports the triggers that do not run
 * because their owner has lost access to their path. */
#ifndef CLI_DIAGNOSE_TRIGGER_CHECK_H
#define CLI_DIAGNOSE_TRIGGER_CHECK_H

#include "cli/common/remote.h"
#include "core/health/checks.h"

void trigger_check(struct findings *f, const struct server *leader, uint64_t limit_ms);

#endif
