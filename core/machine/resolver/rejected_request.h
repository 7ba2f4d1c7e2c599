/* rejected_request.h -- keeps a rejected request from blocking the later requests of its
 * session, which wait for its seq.
 *
 * The seq is *passed*: it is recorded as seen but without a result, like the seq of a
 * waiting call. The next request can then run. If the client resends that seq, with the
 * same or a corrected request, it is resolved once as a new request, and only then has a
 * result.
 *
 * A server that rejects a write before the leader has seen it sends a placeholder that
 * only passes the seq. The placeholder is a multi that checks that no node exists at the
 * empty path. An older leader rejects it permanently, which also passes the seq. Pure. */
#ifndef CORE_MACHINE_RESOLVER_REJECTED_REQUEST_H
#define CORE_MACHINE_RESOLVER_REJECTED_REQUEST_H

#include "core/machine/request.h"

struct resolver;
struct asker;

/* Encodes a placeholder request that only uses up `seq`, so that the session's next request can
 * run. */
void rejected_request_encode(struct buf *out, uint64_t session, uint64_t seq, uint64_t ack);
bool request_is_rejected(const struct request *q);

/* The ID of a session that never exists, used to abandon a rejected request. The client resends
 * the request with a single guard that requires this session to be alive. The request fails
 * with ERR_CANCELLED (ERR_GUARD_FAILED on older leaders). That result is stored, so no other
 * copy of the request can take effect later. If a copy already took effect, the client gets
 * that copy's result. */
#define ABANDON_SESSION UINT64_MAX
bool request_is_abandoned(const struct request *q);

/* Responds with an error without storing it. Marks the request's seq, if any, as seen, so that
 * the session's next request can run. */
void txn_skip_rejected(struct resolver *r, const struct asker *a, int code,
                       struct bytes detail);

#endif
