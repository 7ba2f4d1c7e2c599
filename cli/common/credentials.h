/* credentials.h -- chooses a command's access file and servers.
 *
 * --access names the access file, and otherwise $TIDELOCK_ACCESS does. The servers come
 * from the first of --servers, --access, $TIDELOCK_SERVERS and $TIDELOCK_ACCESS that is
 * set. If none is, root connects to the Unix socket of this machine's server, where it
 * is an administrator. Whenever root uses that socket, it authenticates to the other
 * servers with this server's certificate. If this machine's server is down, the commands that
 * diagnose the cluster use the addresses in its configuration instead. */
#ifndef CLI_COMMON_CREDENTIALS_H
#define CLI_COMMON_CREDENTIALS_H

#include "cli/common/options.h"

/* Call before a command runs. An invalid file is reported only by credentials_check(),
 * because some commands do not need it. */
void credentials_take(struct options *o);
/* True if the local server is down and the addresses were taken from its configuration. */
bool credentials_use_configured_servers(void);
/* Makes later connections use the local server's certificate. Returns false unless that server
 * has a certificate and TLS is optional. Call credentials_withdraw_certificate() if a server
 * turns out not to support TLS. */
bool credentials_offer_certificate(void);
void credentials_withdraw_certificate(void);
/* Returns false, with one line in `why`, if the credentials cannot be used. */
bool credentials_check(char *why, size_t size);

#endif
