/* migration_check.h -- the check of `tidelock doctor` for the data migrations of recipes. */
#ifndef CLI_DIAGNOSE_MIGRATION_CHECK_H
#define CLI_DIAGNOSE_MIGRATION_CHECK_H

#include "cli/common/remote.h"
#include "core/health/findings.h"

/* Adds a warning for each migration in progress, because it holds up the calls of its recipes. */
void migration_check(struct findings *f, const struct options *o);

#endif
