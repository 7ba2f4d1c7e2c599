/* rival_check.h -- keeps a restored or recovered server from becoming a second cluster.
 *
 * Before it first serves, the server queries the peer port of every other server in `members`
 * and of every former member. It poses as a new server of an unknown cluster, to which every
 * release responds with its cluster ID.
 *
 *     result                                      action
 *     a server belongs to a third cluster         record that, and exit
 *     a majority still runs the old cluster       wait
 *     a former member is not known to be empty    wait, unless the operator has accepted a loss
 *     a majority is empty, stopped or old         serve
 *     otherwise                                   wait, unless the operator has declared
 *                                                 the majority lost
 *
 * A stopped server may have newer writes, and looks like a lost one. A member therefore counts as
 * empty only if it responds without a cluster, or asks to join. Development servers, and those that
 * no other machine can reach, are trials of a backup and ignore the former members.
 *
 * A server listens before it queries, so of two restored servers that can reach each other, at
 * least one finds the other and never serves. `force-new-cluster` skips the check.
 *
 * Two restored servers can both pass if they run at different times. Until its cluster has grown
 * again, a server therefore keeps querying, and also queries before it serves after a restart. Now
 * only another successor of the same cluster counts (lineage.h), because a former address may
 * have a new owner. A starting server yields to a serving one, and otherwise the earlier restore
 * yields to the later one.
 *
 * Meanwhile, the server also announces itself to the former members. If they start empty, they
 * learn of it and do not create a cluster among themselves. */
#ifndef CORE_SERVER_PEERS_RIVAL_CHECK_H
#define CORE_SERVER_PEERS_RIVAL_CHECK_H

#include "core/server/peers/peers.h"

struct rival_check;

/* Call it after peers_start(). Returns NULL unless the identity has `awaits_check`, and clears
 * that field when the server may serve. */
struct rival_check *rival_check_start(struct peers *p);
/* Accepts NULL. Call it before peers_stop(), and free() when the loop has run out. */
void rival_check_stop(struct rival_check *c);

#endif
