/* rule.h -- parses and edits the text of one user's permission rules, line by line.
 *
 *     like  readers                      # includes its rules, and those that it inherits
 *     allow read create write delete /apps/web
 *     allow lock election /locks/${user} # recipes may do there what the user may not
 *     allow read /apps only              # this node, and nothing below it
 *     deny  read /apps/(any)/secrets     # (any) is written as a star: one path component
 *
 * Words may be separated by commas. A path, or one name in it, may be put in double quotes,
 * where a star is literal and a backslash escapes the next character. Lines end with LF,
 * CR LF or CR, and may start with a byte order mark. Pure. */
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
    struct bytes text; /* not yet read */
    /* Set by the caller for new text. It rejects rules that are valid, but probably do not
     * mean what their author intended. Text that is already stored must stay readable. */
    bool strict;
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

enum rules_edit_result { RULES_CHANGED, RULES_UNCHANGED, RULES_NOT_FOUND, RULES_INVALID };

/* Adds the rule `line` to a user's rules, or removes its permissions from all rules of the
 * same kind and path, regardless of order and spelling. `out` is replaced by the new text, or
 * by the reason for RULES_INVALID. RULES_NOT_FOUND: one of the permissions was not there. */
enum rules_edit_result rules_edit(struct bytes text, struct bytes line, bool removes,
                                  struct buf *out);

/* Takes the next line off `text`, without its ending; false when there is none. */
bool rule_line(struct bytes *text, struct bytes *line);
/* Takes the next word off `words`; false when there is none. */
bool rule_word(struct bytes *words, struct bytes *word);
/* Returns the permission with this name, or 0. */
enum permission right_of(struct bytes word);
/* Returns the name of a permission, or of the first if several are set. */
const char *right_name(unsigned right);
/* Appends a node's path in rule syntax, so that every character is literal. */
void rule_put_path(struct buf *out, struct bytes path);
/* The same for a path that a person typed, in which a star and ${user} keep their meaning.
 * If it starts with a double quote, it is in rule syntax already. */
void rule_put_pattern(struct buf *out, struct bytes pattern);

#endif
