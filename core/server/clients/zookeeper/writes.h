/* writes.h -- the ZooKeeper requests that go through the log.
 *
 * A write is guarded by its session, so it changes nothing once the session has expired.
 * A write that creates ephemeral nodes belongs to the session and needs its next `seq`.
 * The client's previous server may still have such a write in flight, and that write may
 * win. The result then belongs to the other write and does not match this request. In
 * that case the connection closes, which shows the client that the outcome is unknown. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_WRITES_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_WRITES_H

#include "core/server/clients/zookeeper/write_builder.h"

/* Builds the job for a request of this type. `body` is the request after its header. */
void zk_write_ask(struct job *j, int32_t type, struct bytes body);
void zk_multi_ask(struct job *j, struct bytes body);
void zk_written(struct buf *out, struct job *j, const struct result *r);
void zk_multi_written(struct buf *out, struct job *j, const struct result *r);

/* --- shared by single writes and multis --- */

/* Checks one operation and adds it to `wants`. Returns 0 or the error. ZK_WRONG_PATH
 * means that the path is invalid, but an error about its parent takes precedence. */
int zk_want_take(struct conn *c, const struct jute_ask *ask, struct zk_write_ops *wants);
enum { ZK_GUARDS = 2 };                                        /* that every write has */
void zk_wants_send(struct job *j, struct zk_write_ops *wants); /* and frees them */
/* Whether a result belongs to a create at `path`. */
bool zk_is_created(const struct result_part *part, struct bytes path);
/* Completes the stat from the node's ACL as of transaction `zxid`. */
void zk_stat_complete(struct conn *c, uint64_t zxid, struct bytes path,
                      struct stat_view *stat);

#endif
