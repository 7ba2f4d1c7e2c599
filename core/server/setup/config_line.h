/* config_line.h -- parses one line of a configuration file.
 *
 *     Key = value          # a comment must follow a space
 *     key = "a # b"        double or single quotes preserve their content
 *
 * Keys may contain upper-case letters, and _ in place of -. Releases up to 0.1.0 took
 * everything after the equals sign as the value. `literal` is that value, so that a
 * directory with such a name is not silently abandoned. Internal to core/server. */
#ifndef CORE_SERVER_SETUP_CONFIG_LINE_H
#define CORE_SERVER_SETUP_CONFIG_LINE_H

#include <stdbool.h>

enum { CONFIG_LINE_MAX = 8192 };

struct config_line {
    char *key; /* NULL: there is nothing on this line */
    char *value;
    char literal[CONFIG_LINE_MAX]; /* the value as 0.1.0 read it */
};

/* Splits `text` in place. Returns NULL, or a description of the error. After an error,
 * `key` is the start of the line. */
const char *config_line_read(struct config_line *l, char *text);

#endif
