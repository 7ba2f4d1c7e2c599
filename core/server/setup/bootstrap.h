/* bootstrap.h -- `bootstrap = auto`: decides whether an initial member with an empty
 * data directory creates a cluster or joins one.
 *
 * The server starts as an initial member, and a cluster is created once all members report
 * that they are new (core/server/README.md). If this server has lost its data directory,
 * the cluster already exists and a member rejects it. The process then restarts and joins
 * that cluster. This is safe because the server has made no Paxos promise from the empty
 * directory.
 *
 * The restart executes the same program with the same arguments and an additional
 * environment variable, so no file or socket from the first start stays open. */
#ifndef CORE_SERVER_SETUP_BOOTSTRAP_H
#define CORE_SERVER_SETUP_BOOTSTRAP_H

#include "core/server/setup/identity.h"

/* Restarts the process to join the cluster with these client addresses
 * ("host:port,..."). Returns only on failure. */
void bootstrap_join(const struct identity *i, const char *servers);

/* Restarts the same program with the same arguments. Returns only on failure. */
void bootstrap_start(void);

/* If this process restarted itself to join a cluster, applies that cluster's addresses to
 * `c`. */
void bootstrap_read(struct config *c);

#endif
