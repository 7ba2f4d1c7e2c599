/* login.h -- authenticates and authorizes requests for the admin page and /api/.
 *
 * With `access = closed`, each request needs a credential of the client port
 * (core/server/clients/authenticate.h). The key is sent in the Authorization header. There
 * are no cookies and no login sessions, so a deleted key stops working at once. Decisions
 * use the applied state, and therefore need no quorum.
 *
 * Invariant L1: a key is accepted only over TLS, or from this machine. */
#ifndef CORE_SERVER_ADMIN_LOGIN_H
#define CORE_SERVER_ADMIN_LOGIN_H

#include "core/machine/recipe_viewer.h"
#include "core/server/admin/http_conn.h"

struct login {
    int status;      /* 200: authenticated, or no authentication is required; 401; 403 */
    const char *why; /* static; unless the status is 200 */
    struct access_principal who;
};

/* Also applies the `admin-ui` setting. */
struct login login_check(const struct http_conn *v, const struct http_request *r);
/* For /metrics, which needs no credential: a client without a key is the user `anybody`. */
struct login login_check_optional(const struct http_conn *v, const struct http_request *r);
/* For a request that another server has authenticated as the principal `key`. */
struct login login_of_peer(const struct admin *a, uint64_t key);
/* Audits a user's first request on a connection, and at most one unknown key per second, so
 * that unauthenticated clients cannot flood the audit log. */
void login_audit(struct http_conn *v, const struct http_request *r, const struct login *l);

/* Whether the user may see clients, sessions, lock holders and the configuration. */
bool login_may_monitor(const struct admin *a, const struct login *l);
bool login_may_read(const struct admin *a, const struct login *l, struct bytes path);
/* Whether the ZooKeeper ACL of the node at `path` allows reading it. */
bool login_passes_acl(const struct admin *a, const struct login *l, struct bytes path,
                      struct bytes acl);
/* Valid during this request. */
struct recipe_viewer login_viewer(const struct admin *a, const struct login *l);

#endif
