/* setting.h -- parses one line of tidelockd.conf or of an access file. Pure.
 *
 *     Key = value          # a comment must follow a space
 *     key = "a # b"        double or single quotes preserve their content
 *
 * Keys may contain upper-case letters, and _ in place of -. Releases up to 0.1.0 took
 * everything after the equals sign as the value. `literal` is that value, so that a
 * directory with such a name is not silently abandoned. */
#ifndef CORE_BASE_SETTING_H
#define CORE_BASE_SETTING_H

#include "core/base/bytes.h"

enum { SETTING_KEY_MAX = 128 };

struct setting {
    char key[SETTING_KEY_MAX]; /* in lower case, with - for _; truncated if necessary */
    /* Both are borrowed from the line. Their `ptr` is NULL if it has no equals sign. */
    struct bytes value, literal;
};

/* Returns NULL, or a description of the error that continues a sentence about `key`. If the
 * line has no equals sign, `key` is its start. Empty lines and comments have no value. */
const char *setting_read(struct bytes line, struct setting *s);

#endif
