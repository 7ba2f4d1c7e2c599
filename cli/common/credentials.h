/* credentials.h -- by which access file a command comes into a cluster, and which servers it
 * goes to when its flags name none.
 *
 * --access, or else $TIDELOCK_ACCESS, names the file. Servers are, in this order, those of
 * --servers, of --access, of $TIDELOCK_SERVERS and of $TIDELOCK_ACCESS. Without any of them
 * root goes to the server of this machine, through its Unix socket, where root is
 * administrator. */
#ifndef CLI_COMMON_CREDENTIALS_H
#define CLI_COMMON_CREDENTIALS_H

#include "cli/common/options.h"

/* Before a command runs. A file that is of no use is told of by credentials_check() only: not
 * every command needs it. */
void credentials_take(struct options *o);
/* False: servers cannot be asked, with one line in `why`. */
bool credentials_check(char *why, size_t size);

#endif
