#include "core/server/setup/config_line.h"

#include <ctype.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "core/server/setup/config_keys.h"

static void key_fold(char *key)
{
    for (; *key != '\0'; key++) {
        *key = *key == '_' ? '-' : (char) tolower((unsigned char) *key);
    }
}

static bool is_blank(char c)
{
    return c == ' ' || c == '\t';
}

/* What stands between quotes. Behind them nothing may follow but a comment. */
static const char *quoted_read(struct config_line *l)
{
    char *end = strchr(l->value + 1, l->value[0]);

    if (end == NULL) return "has an opening quote but no closing quote";
    *end = '\0';
    const char *rest = config_trim(end + 1);

    if (*rest != '\0' && *rest != '#') {
        return "has text after its closing quote: only a comment (#) may follow";
    }
    l->value++;
    return NULL;
}

/* Those of word processors: ‘ ’ “ ” „ */
static bool is_typographic_quote(const char *text)
{
    return strncmp(text, "\xe2\x80", 2) == 0 && (uint8_t) text[2] >= 0x98 &&
           (uint8_t) text[2] <= 0x9f;
}

/* Other files have other comments: taken as a part of the value they would do harm later.
 */
static const char *plain_read(struct config_line *l)
{
    if (is_typographic_quote(l->value)) {
        return "begins with a typographic quote: use \" or ', or no quotes";
    }
    for (char *at = l->value; *at != '\0'; at++) {
        if (at > l->value && !is_blank(at[-1])) continue;
        if (*at == '#') {
            *at = '\0';
            config_trim(l->value);
            return NULL;
        }
        if (*at == ';' || strncmp(at, "//", 2) == 0) {
            if (at == l->value && *at == '/') continue; /* a path */
            return "has a ; or // after a space: begin a comment with #, or quote a value "
                   "that contains these characters";
        }
    }
    return NULL;
}

const char *config_line_read(struct config_line *l, char *text)
{
    char *key = config_trim(text), *equals;

    l->key = NULL;
    if (*key == '\0' || *key == '#' || *key == ';') return NULL;
    l->key = key;
    equals = strchr(key, '=');
    if (equals == NULL) return "is not of the form key = value";
    *equals = '\0';
    key_fold(config_trim(key));
    l->value = config_trim(equals + 1);
    snprintf(l->literal, sizeof l->literal, "%s", l->value);
    return l->value[0] == '"' || l->value[0] == '\'' ? quoted_read(l) : plain_read(l);
}
