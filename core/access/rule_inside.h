/* rule_inside.h -- what the files that implement rule.h share. */
#ifndef CORE_ACCESS_RULE_INSIDE_H
#define CORE_ACCESS_RULE_INSIDE_H

#include "core/access/rule.h"

static inline bool rule_is_space(uint8_t c)
{
    return c == ' ' || c == '\t';
}

static inline void rule_skip(struct bytes *s, size_t count)
{
    if (count > 0) *s = bytes_of(s->ptr + count, s->len - count);
}

/* Sets r->mistake, prefixed with the line number. Always returns false. */
bool rule_mistake(struct rule_reader *r, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* The printable start of `s`, for a message. */
enum { RULE_SHOWN_MAX = 80 };
const char *rule_shown(struct bytes s, char text[RULE_SHOWN_MAX + 4]);

/* If `s` starts with a character that is invisible or looks like ASCII syntax, such as a
 * no-break space or a typographic quote, returns its code point. Otherwise returns 0. */
uint32_t rule_lookalike(struct bytes s);

/* Takes the path off the front of `rest`, and stores it in r->rule.path. */
bool rule_path_read(struct rule_reader *r, struct bytes *rest);

#endif
