/* text.h -- splits text that people write into lines, whichever editor saved it. Pure.
 *
 * Every reader of a text format uses these functions, so that all formats accept the same
 * line endings, byte order marks and blanks. */
#ifndef CORE_BASE_TEXT_H
#define CORE_BASE_TEXT_H

#include "core/base/bytes.h"

/* Takes the first line off `rest`, and returns it without its LF, CRLF or CR. A byte order
 * mark is dropped from any line, because each of several concatenated files may have one. */
struct bytes text_line(struct bytes *rest);
struct bytes text_without_bom(struct bytes text);

/* The length in bytes of the blank that `text` begins with, or 0. Blanks are spaces, tabs,
 * line endings, and the no-break spaces of text that was copied from a web page. */
size_t text_blank_len(struct bytes text);
struct bytes text_trim(struct bytes text);

/* Whether the file that begins with these bytes is encoded in UTF-16. */
bool text_is_utf16(struct bytes start);

#endif
