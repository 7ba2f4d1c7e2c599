/* connect.h -- the connect request, which opens a session or takes one over, and the life of
 * sessions.
 *
 * "Expired" ends a client for good, so it is said only when a majority has confirmed it; a
 * server that does not know closes the connection, and the client tries another one.
 * Whatever a client sends renews its session, which the leader is told once a second. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_CONNECT_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_CONNECT_H

#include "core/server/clients/zookeeper/conn_state.h"

/* False: it is no connect request. */
bool zk_connect_request(struct conn *c, struct bytes message);
void zk_connect_opened(struct buf *out, struct job *j, const struct result *r);
int zk_connect_attached(struct buf *out, struct job *j);
void zk_connect_rejected(struct buf *out, struct job *j, int code);

/* For client_protocol.turn: renews sessions, and lets go whom this server cannot serve. */
void zk_look_after(struct service *s, void *all);

#endif
