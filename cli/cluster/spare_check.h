/* spare_check.h -- keeps a membership change from costing the cluster its fault tolerance. */
#ifndef CLI_CLUSTER_SPARE_CHECK_H
#define CLI_CLUSTER_SPARE_CHECK_H

#include "cli/common/options.h"

/* Refuses, unless --force was given, to take the vote of a healthy server while another voter is
 * unhealthy, or if fewer than three voters would remain. Taking an unhealthy server's vote never
 * lowers the fault tolerance. Prints any refusal, and returns the exit status. */
int spare_check(const struct options *o, uint32_t id);

#endif
