/* authenticate.h -- determines the user of a connection.
 *
 * Credentials are tried in this order, and the first one present is used:
 *
 *     1  A key in its `hello`.
 *     2  A certificate. This cluster's server certificate has all permissions. Any other
 *        certificate identifies the user registered for its URI, DNS name or IP.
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
#include "core/kv/kv.h"
#include "core/server/net/tls_accept.h"

struct conn;
struct service;

enum { AUTH_RECHECK_MS = 1000 };

/* Returns the principal of a connection's first credential, or PRINCIPAL_ANYBODY if that is
 * missing or unknown. `key` is null if the client sent none. */
uint64_t auth_identify(struct kv_view *v, const uv_stream_t *stream,
                       const struct tls_accept *tls, struct bytes key);

/* Authenticates a connection. `key` is null if the client sent none. Returns:
 *
 *     0            The handshake is complete.
 *     ERR_PENDING  The handler must not respond. It gets the same message again, unless
 *                  the connection closes.
 *     otherwise    ERR_TLS_REQUIRED, ERR_BAD_KEY or ERR_BUSY (admission.h). The handler
 *                  sends the error with `*why`, and the connection then closes.
 * */
int auth_hello(struct conn *c, struct bytes key, const char **why);
void auth_sweep(struct conn *c, uint64_t now_ms);

/* Sets the principal that applies until the connection authenticates. */
void auth_init(struct conn *c);

/* Returns the principal number that the connection's requests carry. */
uint64_t auth_principal(const struct conn *c);
/* Returns the flow that selects the account of the connection's requests (core/scheduler/account_id.h). */
uint64_t auth_flow(const struct conn *c);
/* True if the connection may attach the session. A session opened by an authenticated user is
 * reserved for that user. */
bool auth_owns(const struct conn *c, uint64_t session);
/* True if the session is another user's, and the key that opened it was deleted. */
bool auth_session_is_revoked(const struct conn *c, uint64_t session);
/* True if authentication is required, the connection has no user, and `anybody` has no
 * permissions. Such a connection may send little more than hello and ping. */
bool auth_is_unauthenticated(const struct conn *c);
/* Returns a static message that explains why an unauthenticated connection is refused. */
const char *auth_why_unauthenticated(const struct conn *c);

/* Call once per loop iteration. Closes the connections whose key was deleted. */
void auth_turn(struct service *s);

#endif
