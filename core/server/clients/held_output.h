/* held_output.h -- the output of a connection whose watch events are behind.
 *
 * Each message waits with the zxid that was the newest when it was written. The events up to that zxid
 * go first, so the client receives the same order as if nothing had been delayed. */
#ifndef CORE_SERVER_CLIENTS_HELD_OUTPUT_H
#define CORE_SERVER_CLIENTS_HELD_OUTPUT_H

#include "core/server/clients/service_state.h"

static inline size_t held_output_bytes(const struct held_output *h)
{
    return h->bytes.len - h->bytes_at;
}

/* To append messages that may show `zxid`, which never decreases. */
struct buf *held_output_buf(struct held_output *h, uint64_t zxid);
bool held_output_is_due(const struct held_output *h, uint64_t zxid);
/* Moves the messages that show at most `zxid` to `out`. */
void held_output_release(struct held_output *h, uint64_t zxid, struct buf *out);
void held_output_clear(struct held_output *h); /* also frees its memory */

#endif
