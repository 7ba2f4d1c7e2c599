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

/* Appends the request that passes the seq of a session. */
void rejected_request_encode(struct buf *out, uint64_t session, uint64_t seq, uint64_t ack);
bool request_is_rejected(const struct request *q);

/* A client abandons a rejected request by resending it with a single guard: that this session,
 * which never exists, is alive. The request then fails with ERR_CANCELLED and that result is
 * stored, so no other copy of it can still take effect. If a copy took effect before, the
 * client gets that result instead. Leaders of earlier releases return ERR_GUARD_FAILED. */
#define ABANDON_SESSION UINT64_MAX
bool request_is_abandoned(const struct request *q);

/* Responds with an error that is not stored, and passes the seq if there is one. */
void txn_skip_rejected(struct resolver *r, const struct asker *a, int code,
                       struct bytes detail);

#endif
