/* lease.h -- leases: sessions that no connection owns.
 *
 * A client opens a session with a bound on its later time to live, acquires its grants as usual, and calls
 * `_lease.keep`. Until then the session has its ordinary timeout, so a client that dies while it waits leaves
 * nothing behind. From then on the session lives as long as its *record*. It takes only another `keep`
 * or a close, which a client sends if it has missed the response:
 *
 *     TREE_LEASES/<session>    ttl_ms, then the path and token of each node that the session owned
 *
 * The record is an ephemeral node with a deadline on the service clock (core/tree/node_lease.h), so
 * neither a failover nor a restart gives a lease new time. A renewal replaces it.
 *
 * The session's stored timeout has the bound in its high bits. A leader of 0.5.0 ignores records, and takes
 * the whole number as the timeout. It therefore ends a lease late and never early, and leases need no format
 * level. Pure. */
#ifndef CORE_SESSION_LEASE_H
#define CORE_SESSION_LEASE_H

#include "core/base/limits.h"

#define TREE_LEASES "/tidelock/leases"
/* TREE_REQUEST_KEYS/<digest of a key>.<user> is an ephemeral node of the session that executes the
 * request with that Idempotency-Key. Its data is the request's digest. */
#define TREE_REQUEST_KEYS "/tidelock/request-keys"
#define LEASE_RECIPE      "_lease"
/* The origin server forwards this name, because a leader of 0.5.0 quotes it in its error. */
#define LEASE_RECIPE_FORWARDED                                                             \
    LEASE_RECIPE ": leases need version 0.6.0 or later on all servers"
#define LEASE_TTL_MIN_MS UINT64_C(1000)
#define LEASE_TTL_MAX_MS UINT64_C(2592000000) /* 30 days */

enum {
    LEASE_NODES_MAX = 100,         /* a renewal rewrites and returns them all */
    REQUEST_DIGEST_DIGITS = 32,    /* `_lease.claim` takes two digests, in hexadecimal */
    LEASE_BOUND_UNIT_MS = 1 << 20, /* of the bound in a stored timeout */
    /* The origin server turns the argument of a call into a MessagePack bin 16 of this size: a text,
     * padded with zeros. It is too long for the recipe log of a leader of 0.5.0, which would show a handle. */
    LEASE_ARGUMENT_BYTES = 1100,
};
_Static_assert(SESSION_TIMEOUT_MAX_MS < LEASE_BOUND_UNIT_MS,
               "a timeout fits below the bound");

/* What is added to the timeout of a session that may get this time to live. 0 for 0. */
static inline uint64_t lease_bound_ms(uint64_t ttl_ms)
{
    return (ttl_ms + LEASE_BOUND_UNIT_MS - 1) / LEASE_BOUND_UNIT_MS * LEASE_BOUND_UNIT_MS;
}

#endif
