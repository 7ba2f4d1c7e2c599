/* log_recent.h -- keeps the newest log lines that report problems, for operators who
 * cannot read the server's log. */
#ifndef CORE_BASE_LOG_RECENT_H
#define CORE_BASE_LOG_RECENT_H

#include "core/base/bytes.h"

enum { LOG_RECENT_BYTES = 64 << 10 }; /* some 400 lines */

/* Whole lines, each with its newline. From any thread. */
void log_recent_keep(struct bytes line);
/* Appends them, the oldest first. */
void log_recent_read(struct buf *out);

#endif
