/* connect.h -- handles the connect request, which opens or resumes a session, and renews
 * sessions.
 *
 * "Expired" is final for a client, so the server sends it only after a quorum has
 * confirmed the expiry. A server that cannot confirm it closes the connection, and the
 * client tries another server. Any message from a client renews its session. Renewals
 * are sent to the leader once a second. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_CONNECT_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_CONNECT_H

#include "core/server/clients/zookeeper/conn_state.h"

/* Returns false if the message is not a connect request. */
bool zk_connect_request(struct conn *c, struct bytes message);
void zk_connect_opened(struct buf *out, struct job *j, const struct result *r);
int zk_connect_attached(struct buf *out, struct job *j);
void zk_connect_rejected(struct buf *out, struct job *j, int code);

/* For client_protocol.turn: renews sessions, and disconnects the clients that this
 * server cannot serve. */
void zk_look_after(struct service *s, void *all);

#endif
