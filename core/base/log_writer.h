/* log_writer.h -- the thread that log_start() starts, and its buffer. Only for log.c and
 * check.c.
 *
 * Lines are written whole and in order. If the buffer overflows, new lines are dropped until it
 * is half empty. A warning then reports how many were dropped. A failed write (a full disk, a
 * pipe without a reader) is retried every second. */
#ifndef CORE_BASE_LOG_WRITER_H
#define CORE_BASE_LOG_WRITER_H

#include <stddef.h>

enum {
    LOG_LINE_BYTES = 2048,
    LOG_WAITING_BYTES = 256 << 10, /* enough for about 1,500 log lines */
};

/* Queues a line without blocking. Before log_start(), it writes the line directly instead. */
void log_put(const char *line, size_t len);

/* Formats one line as log_line() does, and returns its length. */
size_t log_format(char line[LOG_LINE_BYTES], const char *level, const char *component,
                  const char *text);

#endif
