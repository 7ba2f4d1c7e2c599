/* read_auth.h -- authorizes the requests that this server handles locally: reads,
 * queries, watches and status requests.
 *
 * Permissions come from the same applied state that serves the request. The leader
 * authorizes writes and calls (core/resolver/txn/auth_check.c). */
#ifndef CORE_SERVER_CLIENTS_READ_AUTH_H
#define CORE_SERVER_CLIENTS_READ_AUTH_H

#include "core/access/permissions.h"
#include "core/base/limits.h"
#include "core/machine/recipe_viewer.h"
#include "core/server/clients/conn.h"

/* The permissions for one read, or NULL if everything is allowed. The result is valid
 * until the next check for any connection. */
struct permission_request *conn_authorize(const struct conn *c);

/* Replaces `out` with the NUL-terminated error message for a denied read of `path`. */
void read_denial_text(struct buf *out, struct bytes path);

/* Filters a listing by its reader's permissions, and counts the skipped nodes. */
struct hidden {
    struct permission_request *who; /* NULL: nothing is hidden */
    uint32_t count;
};
/* The most hidden nodes that one page may skip. A page that needs to skip more fails with
 * ERR_TOO_LARGE, because it wastes too much work. */
enum { HIDDEN_MAX = LIMIT(5000, 50) };
/* Returns true if the listing must omit this node. Normally the user needs read permission on
 * the node. With `name_only`, the node is omitted only if a deny rule covers reading it. */
bool hidden_is(struct hidden *h, struct bytes path, bool name_only);

/* Filters the names of one node's children. The rules can single out only a few names, so most
 * names need no check of their whole path. */
struct hidden_names {
    struct hidden hidden;
    const struct rules *rules;
    struct buf path; /* of the latest child; the caller frees it */
    size_t parent_len;
    uint32_t depth;
    bool knows_others, hides_others; /* the names that no rule has */
};
struct hidden_names hidden_names_of(const struct conn *c, struct bytes parent);
bool hidden_names_have(struct hidden_names *h, struct bytes name);

/* True if the connection is authenticated, or unauthenticated clients have permissions. */
bool conn_is_known(const struct conn *c);
/* Both functions check a cluster permission of the connection. conn_is_granted() only
 * evaluates the rules. conn_require() also records a denial, and returns whether the
 * request may proceed. */
bool conn_is_granted(const struct conn *c, enum cluster_permission permission);
bool conn_require(const struct conn *c, enum cluster_permission permission);
/* Whether a rule lets the connection's user deploy some recipe. */
bool conn_deploys(const struct conn *c);
/* Returns which recipe runs the connection may see. */
struct recipe_viewer conn_recipe_viewer(const struct conn *c);
/* Returns the user whose limits apply to this connection; see
 * permissions_limited_user(). */
struct bytes conn_limited_user(const struct conn *c);

/* Returns the transaction that last changed the connection's permissions, or 0 if none
 * did. */
uint64_t conn_permissions_since(const struct conn *c);
/* See permissions_compilation(). */
uint64_t conn_rules_compilation(const struct conn *c);
/* See permissions_are_compiled(). */
bool conn_rules_are_compiled(const struct conn *c);

#endif
