/* enforcement.h -- warns when users or rules exist but some server does not enforce them.
 * check_enforcement() in core/health/checks.h makes the decision. */
#ifndef CLI_COMMON_ENFORCEMENT_H
#define CLI_COMMON_ENFORCEMENT_H

#include "cli/common/options.h"

/* Queries the servers in --servers and every member that they report, and prints the
 * warning on standard error. Servers that do not respond are not checked. */
void enforcement_warn(const struct options *o);

#endif
