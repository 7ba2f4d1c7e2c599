/* log_recent.h -- keeps the newest log lines that report problems, for operators who
 * cannot read the server's log. */
#ifndef CORE_BASE_LOG_RECENT_H
#define CORE_BASE_LOG_RECENT_H

#include "core/base/bytes.h"

enum { LOG_RECENT_BYTES = 64 << 10 }; /* enough for about 400 log lines */

/* Stores complete lines, each with its newline. Thread-safe. */
void log_recent_keep(struct bytes line);
/* Appends the stored lines, oldest first. */
void log_recent_read(struct buf *out);

#endif
