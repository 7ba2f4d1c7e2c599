/* setting.h -- parses one line of tidelockd.conf or of an access file. Pure.
 *
 *     Key = value          # a comment must follow a space
 *     key = "a # b"        double or single quotes preserve their content
 *
 * Keys may contain upper-case letters, and _ in place of -. Releases up to 0.1.0 took
 * everything after the equals sign as the value. `literal` holds that text, including
 * quotes and comments. The server uses it to detect a data directory that such a release
 * created under the literal name. */
#ifndef CORE_BASE_SETTING_H
#define CORE_BASE_SETTING_H

#include "core/base/bytes.h"

enum { SETTING_KEY_MAX = 128 };

struct setting {
    char key[SETTING_KEY_MAX]; /* in lower case, with - for _; truncated if necessary */
    /* Both are borrowed from the line. Their `ptr` is NULL if it has no equals sign. */
    struct bytes value, literal;
};

/* Returns NULL on success. On failure, returns an error text to print after `key`, such as
 * "has an opening quote but no closing quote". If the line has no equals sign, `key` holds
 * the beginning of the line. For an empty line or a comment, `value.ptr` is NULL. */
const char *setting_read(struct bytes line, struct setting *s);

#endif
