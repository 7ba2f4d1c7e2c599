/* buf_trim.h -- frees the unused part of a connection's buffer.
 *
 * The limits on input and output count the length of a buffer. Without trimming, each connection
 * could keep the capacity that its largest message needed, and no limit would count it. */
#ifndef CORE_SERVER_CLIENTS_BUF_TRIM_H
#define CORE_SERVER_CLIENTS_BUF_TRIM_H

#include "core/base/bytes.h"

/* Output buffers are also freed after each write if there are many connections. */
enum { BUF_TRIM_OUTPUT_BYTES = 64 << 10, BUF_TRIM_INPUT_BYTES = 8 << 10 };

/* Afterwards, the capacity is at most `kept_bytes` or twice the length. The
 * contents may move. */
static inline void buf_trim(struct buf *b, size_t kept_bytes)
{
    if (b->cap <= kept_bytes || b->len >= b->cap / 2) return;
    struct buf trimmed = { 0 };

    buf_put_bytes_raw(&trimmed, buf_bytes(b));
    buf_fini(b);
    *b = trimmed;
}

#endif
