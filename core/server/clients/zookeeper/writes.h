/* writes.h -- the ZooKeeper requests that go through the Paxos log.
 *
 * A write changes nothing once its session has expired or has moved to another connection
 * (connect.h). This server only validates the arguments. The leader checks the ACLs, with the
 * identities that the write carries (core/resolver/zookeeper_writes.h). */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_WRITES_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_WRITES_H

#include "core/machine/request.h"
#include "core/server/clients/zookeeper/acl_check.h"

/* Builds the job for a request of this type. `body` is the request after its header. */
void zk_write_ask(struct job *j, int32_t type, struct bytes body);
void zk_multi_ask(struct job *j, struct bytes body);
void zk_written(struct buf *out, struct job *j, const struct result *r);
void zk_multi_written(struct buf *out, struct job *j, const struct result *r);
/* True if ZooKeeper has no error code for this result. The connection must then close. */
bool zk_write_has_no_reply(const struct result *r);

/* --- shared by single writes and multis --- */

struct zk_write_ops {
    struct buf wants;
    uint32_t count;
    bool ephemeral; /* some operation creates an ephemeral node */
};

void zk_want_add(struct zk_write_ops *ops, const struct want *w);

/* Validates one operation and adds it to `ops`. Returns 0 or an error. For ZK_WRONG_PATH (an
 * invalid path), the caller must check the parent node and report its error first. */
int zk_want_take(struct conn *c, const struct jute_ask *ask, struct zk_write_ops *ops);
/* Makes the job a write of these operations. Returns false if they are too many or too large. */
bool zk_wants_send(struct job *j, const struct zk_write_ops *ops);
/* Whether a result belongs to a create at `path`. */
bool zk_is_created(const struct result_part *part, struct bytes path);

#endif
