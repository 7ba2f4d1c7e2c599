/* utf8.h -- validates UTF-8 as the Unicode standard defines it (3.9, D92), which
 * excludes surrogates and overlong encodings. */
#ifndef CORE_BASE_UTF8_H
#define CORE_BASE_UTF8_H

#include <stdbool.h>

#include "core/base/bytes.h"

/* Returns the length in bytes of the first character, or 0 if it is invalid. `text` must
 * not be empty. */
size_t utf8_step(struct bytes text);
bool utf8_is_text(struct bytes text);
/* Returns the longest prefix of at most `len_max` bytes that does not split a character. */
struct bytes utf8_head(struct bytes text, size_t len_max);
void utf8_put(struct buf *out, uint32_t c); /* appends one code point */

/* How many leading bytes to omit from two values, so that their first difference is among the next
 * `shown` bytes. It is 0 if that is so already, or if they are equal. */
size_t utf8_before_difference(struct bytes a, struct bytes b, size_t shown);

#endif
