/* acl_reads.h -- applies ZooKeeper ACLs to the reads and watches of native clients.
 *
 * The rule is in core/tree/acl_access.h. The ZooKeeper port has more identities, and checks them
 * itself (zookeeper/acl_check.h). */
#ifndef CORE_SERVER_CLIENTS_ACL_READS_H
#define CORE_SERVER_CLIENTS_ACL_READS_H

#include "core/server/clients/conn.h"
#include "core/tree/node.h"
#include "core/tree/visibility.h"
#include "core/watch/events.h"

/* True if the ACL of the node at `path` grants the connection any of `permissions`. */
bool conn_acl_admits(const struct conn *c, struct bytes path, struct bytes acl,
                     unsigned permissions);

static inline bool conn_acl_hides(const struct conn *c, struct bytes path,
                                  const struct node *n)
{
    return n->acl.len > 0 && !conn_acl_admits(c, path, n->acl, ACL_READ);
}

bool conn_acl_hides_path(const struct conn *c, struct kv_view *view, struct bytes path);
/* True if the connection may see the ACL itself. It must be allowed to read the node. */
bool conn_sees_acl(const struct conn *c, struct bytes path, struct bytes acl);
/* True if a chunk of a backup has a node or an ACL that the connection may not read. The
 * permission `backup` passes all ACLs, but not where everybody has it. An ACL also protects other
 * entries: large data, and the names of children. The check therefore `is_unsure`, and denies, if the
 * reader has skipped entries or a private node has changed since the backup began. */
bool conn_acl_denies_backup(const struct conn *c, struct bytes cells, bool is_unsure);
/* Replaces `out` with the NUL-terminated error message for a read that an ACL denies. */
void acl_read_denial_text(struct buf *out, struct bytes path);

/* False if no ACL can hide an event of the transaction `zxid` from this connection. */
bool conn_acl_may_hide(const struct conn *c, uint64_t zxid);
enum visibility conn_acl_judge(const struct conn *c, const struct event *e, uint64_t zxid);

/* A private directory also hides the events below it from a watch of a tree. False if no directory
 * above the event can do that for any connection. *open is empty for a transaction's first event, and
 * spares the others the directories that were already checked. */
bool acl_above_may_hide(struct service *s, const struct event *e, uint64_t zxid,
                        struct bytes *open);
/* False for an administrator, and for ZooKeeper clients, whose port checks ACLs itself. */
bool conn_is_bound_by_acls(const struct conn *c);
/* The verdict of the nearest directory above the event that does not show it, and its path's length. */
enum visibility conn_acl_judge_above(const struct conn *c, const struct event *e,
                                     uint64_t zxid, size_t *len);

/* V2 and V3 of visibility.h, for the value of an event that is replayed. */
bool conn_may_replay_value(const struct conn *c, const struct event *e);

/* Filters paths for a client that has not logged in. All zero but `conn` is a new filter. */
struct public_names {
    const struct conn *conn; /* whose meter counts the lookups */
    struct buf parent;       /* of the latest path; the caller frees it */
    bool is_public;
    bool is_cut; /* the meter is spent, so no further path is public */
};
bool public_names_have(struct public_names *names, struct bytes path);
/* Whether a node may have had a private ACL that this server no longer has, or never had. */
bool acls_may_be_unknown(const struct service *s);

/* True if the connection must not resume a watch from `since`, because an ACL has changed. */
bool conn_acl_changed_since(const struct conn *c, uint64_t since);
/* Call before the events of each transaction. A changed ACL shows or hides nodes without an
 * event, so the watches on those nodes lag. */
void acl_watches_review(struct service *s, struct bytes ops, uint64_t zxid);

#endif
