/* authenticate.h -- who is at the other end of a connection.
 *
 * One name, by the first of these that it has:
 *
 *     1 the key that its greeting brings
 *     2 its certificate: one of this cluster's servers has all there is anyway; another
 *       issuer's counts by its URI or DNS name, if some user has that
 *     3 the peer of a Unix socket: root and the server's own user may read the data
 *       directory, so they are `admin`
 *     4 none: `anybody`, where names are wanted
 *
 * A key that does not fit is looked at again a second later, and refused only then: this
 * server may not have heard of a new one yet, and nobody tries many. Meanwhile the greeting
 * stays where it is and nothing else is taken from that connection.
 *
 * Invariant K1: until auth_hello() says who a connection is, it is nobody. */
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
