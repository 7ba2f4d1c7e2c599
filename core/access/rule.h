/* rule.h -- parses and edits the text of one user's permission rules, line by line.
 *
 *     like  readers                      # includes its rules, but not those it inherits
 *     allow read create write delete /apps/web
 *     allow lock election /locks/${user} # recipes may do there what the user may not
 *     allow read /apps only              # this node, and nothing below it
 *     deny  read /apps/(any)/secrets     # (any) is written as a star: one path component
 *
 * Words may be separated by commas. A path that contains a space or the start of a
 * comment goes in double quotes, where a backslash escapes the next character. Pure. */
#ifndef CORE_ACCESS_RULE_H
#define CORE_ACCESS_RULE_H

#include "core/tree/permission.h"

enum {
    RULES_BYTES_MAX = 64 << 10, /* of one user's text */
    RULES_MAX = 1000,           /* including the rules inherited with `like` */
    RULE_ANY = 1,               /* the single byte that represents a wildcard component */
};

enum rule_kind { RULE_ALLOW = 1, RULE_DENY, RULE_LIKE };

struct rule {
    enum rule_kind kind;
    struct bytes text;  /* the line, without its comment */
    struct bytes words; /* of ALLOW and DENY: see rule_word() */
    struct bytes like;  /* of LIKE: the name */
    bool only;
    struct buf path; /* with ${user} expanded, and RULE_ANY for each star */
};

struct rule_reader {
    struct reader text;
    struct bytes user; /* the user who owns or inherits the rules */
    unsigned line;     /* of the rule that was read last */
    char mistake[320]; /* empty: no error */
    struct rule rule;
};

void rule_reader_init(struct rule_reader *r, struct bytes text, struct bytes user);
void rule_reader_fini(struct rule_reader *r);

/* Reads the next rule into r->rule, which is valid until the next call. Returns false at
 * the end or on an error. r->mistake then names the line, the word and the remedy. */
bool rule_next(struct rule_reader *r);

/* Adds this line to a user's rules, or removes all equivalent lines. The new text
 * replaces the content of `out`. Returns false if there was no line to remove. */
bool rules_edit(struct bytes text, struct bytes line, bool removes, struct buf *out);

/* Takes the next word off `words`; false when there is none. */
bool rule_word(struct bytes *words, struct bytes *word);
/* Returns the permission with this name, or 0. */
enum permission right_of(struct bytes word);
/* Returns the name of a permission, or of the first if several are set. */
const char *right_name(unsigned right);
/* Appends the path in rule syntax, quoted if necessary. */
void rule_put_path(struct buf *out, struct bytes path);

#endif
