/* why_slow.h -- `tidelock why slow`: prints the slowest requests, and what happened
 * while they ran. */
#ifndef CLI_DIAGNOSE_WHY_SLOW_H
#define CLI_DIAGNOSE_WHY_SLOW_H

#include "cli/common/options.h"

/* Prints any error, and returns the exit status. */
int why_slow_print(const struct options *o);

#endif
