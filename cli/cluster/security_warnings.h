/* security_warnings.h -- warns about servers that other machines can reach without
 * authentication, and about certificates that expire soon. */
#ifndef CLI_CLUSTER_SECURITY_WARNINGS_H
#define CLI_CLUSTER_SECURITY_WARNINGS_H

#include <stdbool.h>

#include "cli/common/probe.h"

enum { SECURITY_WARNING_TEXT_MAX = 200, CERT_WARNING_DAYS = 30 };

/* False: there is no warning. `bad`: the operator must act. */
struct server_security {
    char what[SECURITY_WARNING_TEXT_MAX];
    const char *to_do;
    bool bad;
};
bool security_warning_open(const struct probe *p, struct server_security *d);
bool security_warning_expiry(const struct probe *p, struct server_security *d);

#endif
