/* os_input.h -- reads files and streams that a user supplies, always up to a limit.
 *
 * Such input may be endless (/dev/zero, a pipe), so a caller reads it in one of three ways:
 * small input as a whole with os_read_all() (os_file.h), text by lines with
 * os_input_line(), and large input in pieces with os_input_more(). Not for pure layers. */
#ifndef CORE_BASE_OS_INPUT_H
#define CORE_BASE_OS_INPUT_H

#include <stdio.h>

#include "core/base/bytes.h"

enum os_input_status {
    OS_INPUT_OK = 0,
    OS_INPUT_END,
    OS_INPUT_FAILED, /* `error` is the errno */
    OS_INPUT_TOO_LARGE,
    OS_INPUT_LINE_TOO_LONG,
    OS_INPUT_NOT_TEXT, /* a line contains a NUL byte */
};

struct os_input {
    FILE *file;         /* borrowed */
    uint64_t bytes_max; /* of the whole input */
    uint64_t bytes;     /* read so far */
    enum os_input_status status;
    int error;
    bool after_cr;
};

/* Opens a file for reading without waiting for the writer of a FIFO: a FIFO that has none
 * reads as empty. Returns the descriptor, or -1 with errno. */
int os_input_open(const char *path);
FILE *os_input_fopen(const char *path);

/* Both functions return false once `status` is not OS_INPUT_OK. Use only one on an input.
 */

/* Replaces `line` with the next line, including its newline if it has one, which makes at
 * most `line_max` bytes. CRLF and CR become LF, as text_line() (text.h) treats all three
 * alike. A NUL that `line->len` does not count follows it. After a failure,
 * `line` holds the part that was read. */
bool os_input_line(struct os_input *in, struct buf *line, size_t line_max);
/* Appends the bytes that are available now, and waits only if there are none. */
bool os_input_more(struct os_input *in, struct buf *to);

#endif
