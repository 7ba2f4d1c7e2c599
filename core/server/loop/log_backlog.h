/* log_backlog.h -- counts the bytes that were given to the log and are not on disk yet.
 *
 * A follower applies chosen slots without waiting for its own disk. If its link is faster
 * than its disk, the log's queue would grow for as long as a catch-up or a burst lasts. While
 * the backlog is too large, the follower therefore sends no receipts, and the sender's pacer
 * stops after one window. A leader, whose followers can commit without it, takes no new requests.
 * The count is an upper bound that needs no memory per record. Pure.
 */
#ifndef CORE_SERVER_LOOP_LOG_BACKLOG_H
#define CORE_SERVER_LOOP_LOG_BACKLOG_H

#include <stdbool.h>
#include <stddef.h>

#include "core/base/backlog.h"

enum {
    LOG_BACKLOG_BYTES_MAX = 32 << 20,
    LOG_BACKLOG_RECORD_BYTES = 256, /* the memory of a queued record without its batch */
};

static inline void log_backlog_add(struct backlog *b, uint64_t seq, size_t batch_bytes)
{
    backlog_add(b, seq, LOG_BACKLOG_RECORD_BYTES + batch_bytes);
}

static inline bool log_backlog_is_large(const struct backlog *b)
{
    return backlog_size(b) > LOG_BACKLOG_BYTES_MAX;
}

#endif
