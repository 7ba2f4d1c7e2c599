/* bootstrap.h -- `found-or-join`: an empty directory with the flags of a founder.
 *
 * It starts as a founder, and a cluster is founded when all members say that they are new,
 * as ever (README.md). If one of them belongs to a cluster already and refuses this server,
 * whose directory was lost, the process begins anew, as one that joins there. It has
 * promised nothing to anybody by then.
 *
 * The new start is the same program with the same arguments and an environment variable:
 * nothing of what was opened for the first one is left. */
#ifndef CORE_SERVER_SETUP_BOOTSTRAP_H
#define CORE_SERVER_SETUP_BOOTSTRAP_H

#include "core/server/setup/identity.h"

/* Clients' addresses of that cluster, "host:port,...". Returns when that is not possible.
 */
void bootstrap_join(const struct identity *i, const char *servers);

/* The same program with the same arguments from its beginning. Returns when that is not
 * possible. */
void bootstrap_start(void);

/* What an earlier start of this process found, for `c`; else it changes nothing. */
void bootstrap_read(struct config *c);

#endif
