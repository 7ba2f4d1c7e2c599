/* rejected_request.h -- keeps a rejected request from blocking its session.
 *
 * A session's requests run in the order of their sequence numbers (seq), so a missing
 * number would block all later requests. A rejected request's seq is therefore *passed*:
 * recorded as seen, but without a result. If the client resends that seq, it runs once as a
 * new request.
 *
 * When a server rejects a write without forwarding it, the server sends the leader a
 * placeholder request with the same seq. The placeholder is a `multi` request with one
 * check: that no node exists at the empty path. An older leader rejects the placeholder,
 * which also unblocks the session. Pure. */
#ifndef CORE_RESOLVER_TXN_REJECTED_REQUEST_H
#define CORE_RESOLVER_TXN_REJECTED_REQUEST_H

#include "core/machine/request.h"

struct resolver;
struct asker;

/* Encodes a placeholder request. It only consumes the sequence number `seq`, so that the
 * session's next request can run. It counts toward the limits of the principal `by`. */
void rejected_request_encode(struct buf *out, uint64_t by, uint64_t session, uint64_t seq,
                             uint64_t ack);
bool request_is_rejected(const struct request *q);

/* A session ID that never exists. To abandon a request, a client resends it with a guard
 * that requires this session to be alive.
 *
 * The guard fails with ERR_CANCELLED (ERR_GUARD_FAILED on older leaders). The failure is
 * stored as the request's result, so a delayed duplicate cannot take effect. If the request
 * has already taken effect, the client gets its original result. */
#define ABANDON_SESSION UINT64_MAX
bool request_is_abandoned(const struct request *q);

/* Responds with an error, but does not store it as the request's result. Consumes the
 * request's sequence number, if any, so that the session's next request can run. */
void txn_skip_rejected(struct resolver *r, const struct asker *a, int code,
                       struct bytes detail);

#endif
