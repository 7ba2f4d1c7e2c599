/* writes.h -- sends the write or the call of an exchange, under its lease and its key.
 *
 * Most writes need no session. The others take these steps:
 *
 *     session.open    for a grant, a wait, or an Idempotency-Key
 *     _lease.claim    seq 1, with a key. If an earlier attempt has claimed it, its session is used
 *     the write       the next seq
 *     _lease.keep     the next seq, if the session now owns nodes
 *
 * Invariants: W1 all attempts with one key send the same seq in the same session, so they are applied
 * once, and a waiting call keeps its place. W2 a session that may get a declared grant expires within the
 * request's `ttl`. W3 a write under a lease has all of that lease's nodes as guards. */
#ifndef CORE_SERVER_CLIENTS_HTTP_WRITES_H
#define CORE_SERVER_CLIENTS_HTTP_WRITES_H

#include "core/server/clients/http/exchange.h"

/* Checks the Idempotency-Key, if there is one, and digests the request. False: it has failed. */
bool write_take_key(struct exchange *x);
/* The route has set the first group of x->write. */
void write_start(struct exchange *x);
/* The connection has closed. A client without a key cannot come back, so its place is given up. */
void write_abandon(struct exchange *x);
/* Packs the function and the arguments of a call of `_lease`. */
void write_put_lease_call(struct buf *out, const char *function, struct bytes handle);

#endif
