/* backup_check.h -- decides whether the scheduled backups work. Pure. */
#ifndef CORE_HEALTH_BACKUP_CHECK_H
#define CORE_HEALTH_BACKUP_CHECK_H

#include "core/health/checks.h"

/* Warns after a failed run, and after two runs that left no record. If the period of the
 * schedule is unknown, a backup may be CHECK_BACKUP_AGE_HOURS old. */
void check_backups(struct findings *f, const struct cluster_facts *c);

#endif
