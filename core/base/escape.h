/* escape.h -- formats a user's text so that it cannot control a terminal or forge a line.
 *
 * Control characters, characters that change the direction of text, and bytes that are not
 * UTF-8 are escaped: a newline becomes `\n`, ESC `\x1b` and U+202E `\u202e`. Invisible
 * characters are escaped too, which reveals mistakes such as a no-break space copied from a
 * web page. */
#ifndef CORE_BASE_ESCAPE_H
#define CORE_BASE_ESCAPE_H

#include "core/base/bytes.h"

enum { ESCAPE_MAX = 256, ESCAPE_STEP_MAX = 8 };

/* Escaped text of limited length, for use in a message. Truncated text ends in "...". */
struct escaped_text {
    char text[ESCAPE_MAX];
};
struct escaped_text escape_text(struct bytes text);

/* Appends all of the text, on one line. */
void escape_put(struct buf *out, struct bytes text);
/* Like escape_put(), but keeps line endings, tabs and invisible characters. Use it for
 * documents. */
void escape_put_lines(struct buf *out, struct bytes text);

/* Writes as many characters as fit, and a NUL. Returns the number of bytes consumed. */
size_t escape_copy(struct bytes text, char *out, size_t size);

/* Writes the first byte or character of `text` to `out`, escaped and NUL-terminated.
 * Returns the number of bytes consumed. `text` must not be empty. */
size_t escape_step(struct bytes text, char out[ESCAPE_STEP_MAX]);

#endif
