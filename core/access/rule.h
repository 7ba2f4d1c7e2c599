/* rule.h -- the rules of one user as text, line by line.
 *
 *     like  readers                         # has its rules too; those that it is like it
 * has not allow read create write delete /apps/web allow lock election /locks/${user}    #
 * recipes: there they do what the user may not allow read /apps only                 # that
 * node, and nothing below it deny  read /apps/(any)/secrets        # written as a star: one
 * whole part of a path
 *
 * Words may have commas between them. A path with a space, or one that begins a comment,
 * stands in double quotes, where a backslash takes the next character as it is. Pure. */
#ifndef CORE_ACCESS_RULE_H
#define CORE_ACCESS_RULE_H

#include "core/tree/permission.h"

enum {
    RULES_BYTES_MAX = 64 << 10, /* of one user's text */
    RULES_MAX = 1000,           /* with those of whom it is like */
    RULE_ANY = 1,               /* the one byte of a part that stands for any */
};

enum rule_kind { RULE_ALLOW = 1, RULE_DENY, RULE_LIKE };

struct rule {
    enum rule_kind kind;
    struct bytes text;  /* the line, without its comment */
    struct bytes words; /* of ALLOW and DENY: see rule_word() */
    struct bytes like;  /* of LIKE: the name */
    bool only;
    struct buf path; /* ${user} replaced, RULE_ANY in the place of stars */
};

struct rule_reader {
    struct reader text;
    struct bytes user; /* whose rules they are, or are taken over */
    unsigned line;     /* of the rule that was read last */
    char mistake[320]; /* empty: there is none */
    struct rule rule;
};

void rule_reader_init(struct rule_reader *r, struct bytes text, struct bytes user);
void rule_reader_fini(struct rule_reader *r);

/* The next rule into r->rule, borrowed until the next call. False at the end, and at a
 * mistake: r->mistake names the line, the word, and what to do. */
bool rule_next(struct rule_reader *r);

/* Adds this line to the text of somebody's rules, or removes those that say the same; the
 * text that comes of it into `out` (cleared first). False: there was none to remove. */
bool rules_edit(struct bytes text, struct bytes line, bool removes, struct buf *out);

/* Takes the next word off `words`; false when there is none. */
bool rule_word(struct bytes *words, struct bytes *word);
/* The right of that name, or 0. */
enum permission right_of(struct bytes word);
/* Its word; of the first, when there are several. */
const char *right_name(unsigned right);
/* The path as a rule has it, in quotes where it needs them. */
void rule_put_path(struct buf *out, struct bytes path);

#endif
