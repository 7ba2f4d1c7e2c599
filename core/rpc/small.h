/* small.h -- scans and decodes a small message in one pass, without allocating.
 *
 * Nearly every message arrives whole and has few values. All others, and all invalid ones, take
 * rpc_scan() and rpc_decode(), which alone decide what is an error. A failed attempt costs at most
 * RPC_SMALL_VALUES steps. */
#ifndef CORE_RPC_SMALL_H
#define CORE_RPC_SMALL_H

#include "core/rpc/rpc.h"

enum { RPC_SMALL_VALUES = 64 };

struct rpc_small {
    struct rpc_message message; /* borrows from `values` and from the input */
    msgpack_object values[RPC_SMALL_VALUES];
};

/* Takes the place of rpc_scan() and rpc_decode(), with the same result, and returns the length of
 * the message. Returns 0 if the caller must use those functions instead. */
size_t rpc_small_decode(const struct rpc_scan *scan, struct bytes bytes, size_t size_max,
                        struct rpc_small *small);

/* For both decoders: checks the envelope of a message. ERR_BAD_MESSAGE. */
int rpc_message_of(const msgpack_object *root, struct rpc_message *m);

#endif
