/* buf_trim.h -- frees the unused part of a connection's buffer.
 *
 * The limits on input and output count the length of a buffer. Without trimming, each connection
 * could keep the capacity that its largest message needed, and no limit would count it. */
#ifndef CORE_SERVER_CLIENTS_BUF_TRIM_H
#define CORE_SERVER_CLIENTS_BUF_TRIM_H

#include "core/base/bytes.h"

enum { BUF_TRIM_KEPT_BYTES = 64 << 10 };

/* Afterwards, the capacity is at most BUF_TRIM_KEPT_BYTES or about four times the length. The
 * contents may move. */
static inline void buf_trim(struct buf *b)
{
    if (b->cap <= BUF_TRIM_KEPT_BYTES || b->len >= b->cap / 4) return;
    struct buf trimmed = { 0 };

    buf_put_bytes_raw(&trimmed, buf_bytes(b));
    buf_fini(b);
    *b = trimmed;
}

#endif
