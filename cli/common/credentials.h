/* credentials.h -- chooses a command's access file and servers.
 *
 * --access names the access file, and otherwise $TIDELOCK_ACCESS does. The servers come
 * from the first of --servers, --access, $TIDELOCK_SERVERS and $TIDELOCK_ACCESS that is
 * set. If none is, root connects to the Unix socket of this machine's server, where it
 * is an administrator. */
#ifndef CLI_COMMON_CREDENTIALS_H
#define CLI_COMMON_CREDENTIALS_H

#include "cli/common/options.h"

/* Before a command runs. A file that is of no use is told of by credentials_check() only: not
 * every command needs it. */
void credentials_take(struct options *o);
/* False: servers cannot be asked, with one line in `why`. */
bool credentials_check(char *why, size_t size);

#endif
