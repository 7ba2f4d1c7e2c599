/* quota_check.h -- the `tidelock doctor` check for quotas that are used up. */
#ifndef CLI_DIAGNOSE_QUOTA_CHECK_H
#define CLI_DIAGNOSE_QUOTA_CHECK_H

#include "cli/common/remote.h"
#include "core/health/findings.h"

void quota_check(struct findings *f, const struct server *leader, uint64_t limit_ms);

#endif
