/* log_writer.h -- the thread that log_start() starts, and its buffer. Only for log.c and
 * check.c.
 *
 * Lines are written whole and in order. Once a line is dropped, all further lines are
 * dropped until half of the buffer is free. A note with their number then takes their
 * place. A write that fails (a full disk, a pipe without a reader) is retried every
 * second. */
#ifndef CORE_BASE_LOG_WRITER_H
#define CORE_BASE_LOG_WRITER_H

#include <stddef.h>

enum {
    LOG_LINE_BYTES = 2048,
    LOG_WAITING_BYTES = 256 << 10, /* some 1,500 lines */
};

/* Never blocks after log_start(). Before that, it writes directly. */
void log_put(const char *line, size_t len);

/* Formats one line as log_line() does, and returns its length. */
size_t log_format(char line[LOG_LINE_BYTES], const char *level, const char *component,
                  const char *text);

#endif
