/* config_line.h -- one line of a configuration file, as people write it.
 *
 *     Key = value          # a comment stands behind a blank
 *     key = "a # b"        quotes, double or single, keep what is between them
 *
 * Letters of a key may be large, and _ may stand for -. Releases up to 0.1.0 took
 * everything behind the equals sign as the value: `literal` is what they read, so that a
 * directory of that name is not left behind unnoticed. Internal to core/server. */
#ifndef CORE_SERVER_SETUP_CONFIG_LINE_H
#define CORE_SERVER_SETUP_CONFIG_LINE_H

#include <stdbool.h>

enum { CONFIG_LINE_MAX = 8192 };

struct config_line {
    char *key; /* NULL: there is nothing on this line */
    char *value;
    char literal[CONFIG_LINE_MAX]; /* the value as 0.1.0 read it */
};

/* Takes `text` apart, in place. NULL, or what is wrong with the line: it begins with what
 * `key` names then. */
const char *config_line_read(struct config_line *l, char *text);

#endif
