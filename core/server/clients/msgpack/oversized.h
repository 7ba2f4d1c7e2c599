/* oversized.h -- rejects an oversized request without closing the session's connection
 * or affecting its later requests.
 *
 * The data is skipped as it arrives. What remains is a small message with the same
 * msgid, session and seq, which is rejected normally. A connection without a session has
 * nothing to lose, and is closed (protocol.c). */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_OVERSIZED_H
#define CORE_SERVER_CLIENTS_MSGPACK_OVERSIZED_H

#include "core/rpc/rpc.h"

/* Removes the incomplete data at the end of `in`. Returns the number of its bytes that
 * are still to arrive, which the caller must discard. */
uint64_t oversized_shorten(struct rpc_scan *scan, struct buf *in);

#endif
