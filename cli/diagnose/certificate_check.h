/* certificate_check.h -- the check of `tidelock doctor` for the caller's own certificate. */
#ifndef CLI_DIAGNOSE_CERTIFICATE_CHECK_H
#define CLI_DIAGNOSE_CERTIFICATE_CHECK_H

#include "cli/common/options.h"
#include "core/health/findings.h"

/* Adds a finding if the client certificate in the access file or in $TIDELOCK_TLS expires
 * soon. The servers report only their own certificates. */
void certificate_check(struct findings *f, const struct options *o);

#endif
