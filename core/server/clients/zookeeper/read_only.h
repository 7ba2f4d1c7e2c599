/* read_only.h -- serves reads without a quorum, if `zookeeper-read-only` is set and the client's
 * connect request allows it.
 *
 * Invariants:
 * R1  No request of a read-only connection reaches the replica. Its session is neither opened,
 *     renewed nor closed in the cluster.
 * R2  A read-only server never reports that a session has expired, because its state may be old.
 * R3  A read-only connection stays read-only, and is closed when the server has a leader again. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_READ_ONLY_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_READ_ONLY_H

#include "core/server/clients/zookeeper/conn_state.h"

/* Whether the server has lacked a leader for so long that clients should try another server. */
bool zk_is_leaderless(const struct service *s);
bool zk_serves_read_only(const struct service *s);

/* Makes the connection read-only, and `j` its connect request. Session 0 gets an ID that no
 * other server knows. Returns false if this server cannot verify the session. */
bool zk_read_only_connect(struct job *j, uint64_t session, struct bytes password);
/* For a read-only connection: returns true, and prepares the reply, if the request would need
 * a quorum. */
bool zk_read_only_intercepts(struct job *j, int32_t type);
/* For a read-only connection: closes it by R3, or if it has been idle for its timeout. */
void zk_read_only_sweep(struct conn *c);

#endif
