/* connect.h -- handles the connect request, which opens or resumes a session, and renews
 * sessions.
 *
 * "Expired" is final for a client, so the server sends it only after a quorum has
 * confirmed the expiry. A server that cannot confirm it closes the connection, and the
 * client tries another server. Any message from a client renews its session. Renewals
 * are sent to the leader once a second.
 *
 * A session is resumed in two steps. A confirmed read checks the
 * password, and a write then fences the session's earlier connections
 * (core/resolver/sessions/session_fence.h). The client gets its response after both. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_CONNECT_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_CONNECT_H

#include "core/machine/batch.h"
#include "core/machine/request.h"
#include "core/server/clients/zookeeper/conn_state.h"

/* Returns false if the message is not a connect request. */
bool zk_connect_request(struct conn *c, struct bytes message);
void zk_connect_opened(struct buf *out, struct job *j, const struct result *r);
int zk_connect_attached(struct buf *out, struct job *j);
void zk_connect_rejected(struct buf *out, struct job *j, int code);

/* Adds the connection's session and epoch to a write, so that the leader can reject writes
 * from the session's earlier connections. */
void zk_fence_request(struct conn *c, struct request *r);

/* For client_protocol.sweep: renews the session, or disconnects a client that this server
 * cannot serve. */
void zk_look_after(struct conn *c);
/* Call for each message of a connection that has been greeted. */
void zk_note_message(struct conn *c);

#endif
