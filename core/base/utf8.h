/* utf8.h -- which bytes are text in UTF-8: well-formed sequences as the Unicode standard
 * has them (3.9, D92), so no surrogates and nothing that could be written shorter. */
#ifndef CORE_BASE_UTF8_H
#define CORE_BASE_UTF8_H

#include <stdbool.h>

#include "core/base/bytes.h"

/* How many bytes the first character of `text` has, which is not empty; 0: it is none. */
size_t utf8_step(struct bytes text);
bool utf8_is_text(struct bytes text);
/* As much of its start as has room, and no half character. */
struct bytes utf8_head(struct bytes text, size_t len_max);
void utf8_put(struct buf *out, uint32_t c); /* a code point */

#endif
