/* rejected_request.h -- a request that is refused before it did anything must not cost its session
 * the requests behind it, which wait for its seq.
 *
 * Its seq is *passed*: noted as seen, without a result, as that of a call that waits. The
 * next one is in turn then. Whoever sends the same seq again, with the same request or a
 * mended one, has it resolved as if it came for the first time, and once: only then there
 * is a result.
 *
 * A server that refuses a write before the leader saw it sends a request in its place that
 * does nothing but that: a multi of one check, that nothing stands at the empty path. A
 * leader that does not know the meaning refuses it for good, which passes the seq as well.
 * Pure. */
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

/* Answers with a code that is stored nowhere; the seq, if there is one, is passed. */
void txn_skip_rejected(struct resolver *r, const struct asker *a, int code,
                       struct bytes detail);

#endif
