/* security_warnings.h -- what servers tell of who may come in: open ones on addresses that others can
 * reach, and certificates that end. */
#ifndef CLI_CLUSTER_SECURITY_WARNINGS_H
#define CLI_CLUSTER_SECURITY_WARNINGS_H

#include <stdbool.h>

#include "cli/common/probe.h"

enum { DOORS_TEXT_MAX = 200, DOORS_DAYS = 30 };

/* False: there is nothing to say. `bad`: it must be seen to. */
struct door {
    char what[DOORS_TEXT_MAX];
    const char *to_do;
    bool bad;
};
bool door_is_open(const struct probe *p, struct door *d);
bool door_ends(const struct probe *p, struct door *d);

#endif
