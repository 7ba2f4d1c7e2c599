/* bootstrap.h -- `bootstrap = auto`: decides whether an initial member with an empty
 * data directory creates a cluster or joins one.
 *
 * The server starts as an initial member, and a cluster is created once all members
 * report that they are new (core/server/README.md). If a member already belongs to a
 * cluster and rejects this server, whose data directory was lost, the process restarts
 * and joins that cluster. It has made no Paxos promise by then.
 *
 * The restart executes the same program with the same arguments and an additional
 * environment variable, so nothing that the first start opened remains. */
#ifndef CORE_SERVER_SETUP_BOOTSTRAP_H
#define CORE_SERVER_SETUP_BOOTSTRAP_H

#include "core/server/setup/identity.h"

/* Restarts the process to join the cluster with these client addresses
 * ("host:port,..."). Returns only on failure. */
void bootstrap_join(const struct identity *i, const char *servers);

/* Restarts the same program with the same arguments. Returns only on failure. */
void bootstrap_start(void);

/* Applies to `c` what this process found before it restarted, if anything. */
void bootstrap_read(struct config *c);

#endif
