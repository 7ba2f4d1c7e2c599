/* credentials.h -- chooses a command's access file and servers.
 *
 * The access file comes from --access, or else $TIDELOCK_ACCESS. The servers come from
 * --servers, --access, $TIDELOCK_SERVERS or $TIDELOCK_ACCESS, in that order of precedence.
 *
 * If none of these is set, root connects as an administrator to the local server's Unix
 * socket. When using that socket, root authenticates to other servers with the local
 * server's certificate. If the local server is down, diagnostic commands use the addresses
 * in its configuration file. */
#ifndef CLI_COMMON_CREDENTIALS_H
#define CLI_COMMON_CREDENTIALS_H

#include "cli/common/options.h"

/* Call before a command runs. An invalid file is reported only by credentials_check(),
 * because some commands do not need it. */
void credentials_take(struct options *o);
/* True if the local server is down and the addresses were taken from its configuration. */
bool credentials_use_configured_servers(void);
/* Makes later connections use the local server's certificate, in a cluster where TLS is
 * optional. Returns false if TLS is mandatory or there is no certificate. If a server turns
 * out not to support TLS, call credentials_withdraw_certificate(). */
bool credentials_offer_certificate(void);
void credentials_withdraw_certificate(void);
/* Returns false, with one line in `why`, if the credentials cannot be used. */
bool credentials_check(char *why, size_t size);

#endif
