/* oversized.h -- a request that is too large costs a session neither its connection nor the
 * requests behind it: its data is skipped as it comes, and what is left is a small message
 * with the same msgid, session and seq, which is refused like any other. A connection
 * without a session has nothing to lose, and is closed (protocol.c). */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_OVERSIZED_H
#define CORE_SERVER_CLIENTS_MSGPACK_OVERSIZED_H

#include "core/rpc/rpc.h"

/* The data that ends `in` unfinished is cut off; returns how many bytes are still to come
 * of it, which nobody is to read. */
uint64_t oversized_shorten(struct rpc_scan *scan, struct buf *in);

#endif
