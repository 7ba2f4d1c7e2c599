/* authenticate.h -- determines the user of a connection.
 *
 * The first credential in this list that the connection has decides:
 *
 *     1  A key in its `hello`.
 *     2  A certificate. This cluster's server certificate has all permissions. Any other
 *        certificate identifies the user who has its URI or DNS name.
 *     3  The peer of a Unix socket. Root and the server's own user can read the data
 *        directory anyway, so they are `admin`.
 *     4  No credential. If the server authenticates clients, the user is `anybody`.
 *
 * An unknown key is checked again a second later, and only then rejected. This gives a
 * new key time to replicate, and slows down guessing. Meanwhile the `hello` stays in the
 * input buffer, and no other message is taken from the connection.
 *
 * Invariant K1: a connection has no user until auth_hello() has identified it. */
#ifndef CORE_SERVER_CLIENTS_AUTHENTICATE_H
#define CORE_SERVER_CLIENTS_AUTHENTICATE_H

#include "core/base/bytes.h"

struct conn;
struct service;

enum { AUTH_RECHECK_MS = 1000 };
#define AUTH_UNAUTHENTICATED                                                               \
    "this server requires authentication: give the client an access file, which an "       \
    "administrator creates with `tidelock user add`"

/* 0: it is greeted from now on. ERR_PENDING: the wire says nothing, and gets the same
 * message again unless the connection ends. Else the wire refuses it, with `*why`, and the
 * connection ends behind that: ERR_TLS_REQUIRED, ERR_BAD_KEY, ERR_BUSY (admission.h).
 * `key`: null, if none was given. */
int auth_hello(struct conn *c, struct bytes key, const char **why);
void auth_sweep(struct conn *c, uint64_t now_ms);

/* Until it has said who it is. */
void auth_init(struct conn *c);

/* The number that its requests travel with. */
uint64_t auth_principal(const struct conn *c);
/* ... and the flow in which they take turns with those of others: core/replica/fair.h. */
uint64_t auth_flow(const struct conn *c);
/* Whoever opened a session with a name is the only one who may attach it. */
bool auth_owns(const struct conn *c, uint64_t session);
/* Where names are wanted it has none, and nobody has allowed anything to `anybody`: it may
 * say hello and ping, and little else. */
bool auth_is_unauthenticated(const struct conn *c);

/* Once a turn: connections whose key is gone end. */
void auth_turn(struct service *s);

#endif
