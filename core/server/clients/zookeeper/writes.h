/* writes.h -- what goes through the log.
 *
 * A write is guarded by the life of its session, so one whose session is over changes
 * nothing. One that makes ephemeral nodes belongs to the session and needs its next `seq`.
 * A server that the client left may still have such a write under way, and win: then the
 * answer is of that one, and does not fit what was asked here. The connection ends in that
 * case, which tells the client that the outcome is open. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_WRITES_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_WRITES_H

#include "core/server/clients/zookeeper/write_builder.h"

/* A request of this type; `body` is what stands behind the head. */
void zk_write_ask(struct job *j, int32_t type, struct bytes body);
void zk_multi_ask(struct job *j, struct bytes body);
void zk_written(struct buf *out, struct job *j, const struct result *r);
void zk_multi_written(struct buf *out, struct job *j, const struct result *r);

/* --- for both --- */

/* One operation: what it wants, judged, into `wants`. 0, or what it is refused with.
 * ZK_WRONG_PATH: no node can have this path, which its parent comes before. */
int zk_want_take(struct conn *c, const struct jute_ask *ask, struct zk_write_ops *wants);
enum { ZK_GUARDS = 2 };                                        /* that every write has */
void zk_wants_send(struct job *j, struct zk_write_ops *wants); /* and frees them */
/* Whether a result is what came of a create at `path`. */
bool zk_is_created(const struct result_part *part, struct bytes path);
/* As the list of the node has it behind the transaction `zxid`. */
void zk_stat_complete(struct conn *c, uint64_t zxid, struct bytes path,
                      struct stat_view *stat);

#endif
