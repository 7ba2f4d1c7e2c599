/* oversized.h -- rejects an oversized request without closing the session's connection
 * or affecting its later requests.
 *
 * The request's oversized data is discarded as it arrives. What remains is a small message
 * with the same msgid, session and seq, which is rejected like any invalid request. A
 * connection without a session is simply closed (protocol.c). */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_OVERSIZED_H
#define CORE_SERVER_CLIENTS_MSGPACK_OVERSIZED_H

#include "core/rpc/rpc.h"

/* If `in` ends in the middle of a string or binary value, replaces that value with an empty
 * one. Returns how many bytes of the value are still to arrive. The caller must discard
 * them. */
uint64_t oversized_shorten(struct rpc_scan *scan, struct buf *in);

#endif
