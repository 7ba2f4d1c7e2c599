/* escape.h -- formats a user's text for a message: on one line, with control and
 * invisible characters escaped.
 *
 * This reveals mistakes such as a trailing newline, or a no-break space copied from a
 * web page. */
#ifndef CORE_BASE_ESCAPE_H
#define CORE_BASE_ESCAPE_H

#include "core/base/bytes.h"

enum { ESCAPE_MAX = 256, ESCAPE_STEP_MAX = 8 };

/* A newline becomes `\n`, and an escape character `\x1b`. Truncated text ends in "...". */
struct escaped_text {
    char text[ESCAPE_MAX];
};
struct escaped_text escape_text(struct bytes text);

/* Writes the first byte or character of `text` to `out`, escaped and NUL-terminated.
 * Returns the number of bytes consumed. `text` must not be empty. */
size_t escape_step(struct bytes text, char out[ESCAPE_STEP_MAX]);

#endif
