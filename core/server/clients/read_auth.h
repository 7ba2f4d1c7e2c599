/* read_auth.h -- authorizes the requests that this server handles locally: reads,
 * queries, watches and status requests.
 *
 * Permissions come from the same applied state that serves the request. The leader
 * authorizes writes and calls (core/machine/resolver/auth_check.c). */
#ifndef CORE_SERVER_CLIENTS_READ_AUTH_H
#define CORE_SERVER_CLIENTS_READ_AUTH_H

#include "core/access/permissions.h"
#include "core/base/limits.h"
#include "core/server/clients/conn.h"

/* For one read; NULL: it may see all. Borrowed until anybody else is asked about. */
struct permission_request *conn_authorize(const struct conn *c);

/* A list that leaves out what is hidden from its reader: whether this one is, and how much
 * was passed over. */
struct hidden {
    struct permission_request *who; /* NULL: nothing is */
    uint32_t count;
};
/* More of it on one page are too much work for nothing: ERR_TOO_LARGE. */
enum { HIDDEN_MAX = LIMIT(5000, 50) };
/* `name_only`: who may read the parent sees it, unless a rule denies it. */
bool hidden_is(struct hidden *h, struct bytes path, bool name_only);

/* It has a name, or somebody gave rights to those who have none. */
bool conn_is_known(const struct conn *c);
bool conn_administers(const struct conn *c);
/* As permissions_limited_user(). */
struct bytes conn_limited_user(const struct conn *c);

/* The transaction since which it may what it may; 0: it was never otherwise. */
uint64_t conn_permissions_since(const struct conn *c);

#endif
