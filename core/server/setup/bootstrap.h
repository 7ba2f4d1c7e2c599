/* bootstrap.h -- decides whether an initial member with an empty data directory creates a
 * cluster, joins one or waits.
 *
 * An empty directory looks the same at a first start and after a loss. A server therefore creates a
 * cluster only with the file HOST_MAY_CREATE, which `tidelock init` or `tidelock deploy install` gives
 * it, and which it deletes when it has a cluster. A single server on loopback is for tests,
 * and needs no such file, unless it has `bootstrap = auto`.
 *
 * With `bootstrap = auto`, the server starts as an initial member, and a cluster is created once all
 * members report that they are new (core/server/README.md). If this server has lost its data directory,
 * the cluster already exists and a member rejects it. The process then restarts and joins
 * that cluster. This is safe because the server has made no Paxos promise from the empty
 * directory.
 *
 * The restart executes the same program with the same arguments and an additional
 * environment variable, so no file or socket from the first start stays open. */
#ifndef CORE_SERVER_SETUP_BOOTSTRAP_H
#define CORE_SERVER_SETUP_BOOTSTRAP_H

#include "core/server/setup/identity.h"

bool bootstrap_is_permitted(const struct config *c);
/* A server that needs no permission stays alone. If it were emptied, it would serve beside its cluster. */
bool bootstrap_forbids_members(const struct config *c);
/* What the operator can do for a server without that permission. */
const char *bootstrap_advice(const struct config *c);
/* Gives the permission. Returns 0, or an error code and one line in `why`. */
int bootstrap_permit(const struct config *c, char why[CONFIG_WHY_MAX]);

/* Restarts the process to join the cluster with these client addresses
 * ("host:port,..."). Returns only on failure. */
void bootstrap_join(const struct identity *i, const char *servers);

/* Restarts the same program with the same arguments. Returns only on failure. */
void bootstrap_start(void);

/* If this process restarted itself to join a cluster, applies that cluster's addresses to
 * `c`. */
void bootstrap_read(struct config *c);

#endif
