/* rule.h -- parses and edits the text of one user's permission rules, line by line.
 *
 *     like  readers                      # includes its rules, and those that it inherits
 *     allow read create write delete /apps/web
 *     allow lock election /locks/${user} # these recipes may use the path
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
    RULES_BYTES_MAX = 64 << 10, /* the maximum size of one user's rules */
    /* The maximum number of rules per user, including inherited rules. */
    RULES_MAX = 1000,
    RULE_ANY = 1, /* the single byte that represents a wildcard component */
};

enum rule_kind { RULE_ALLOW = 1, RULE_DENY, RULE_LIKE };

struct rule {
    enum rule_kind kind;
    struct bytes text;  /* the line, without its comment */
    struct bytes words; /* for ALLOW and DENY: the words, which rule_word() splits */
    struct bytes like;  /* for LIKE: the user whose rules are inherited */
    bool only;
    struct buf path; /* the path, with ${user} expanded and RULE_ANY for each star */
};

struct rule_reader {
    struct bytes text; /* the text that is not yet read */
    /* If true, the reader also rejects rules that are valid but are probably a mistake. The
     * caller sets it only for new text, because stored text must stay readable. */
    bool strict;
    struct bytes user; /* the user who owns or inherits the rules */
    unsigned line;     /* the line number of the rule that was read last */
    char mistake[320]; /* the error message; empty if there is no error */
    struct rule rule;
};

void rule_reader_init(struct rule_reader *r, struct bytes text, struct bytes user);
void rule_reader_fini(struct rule_reader *r);

/* Reads the next rule into r->rule, which is valid until the next call. Returns false at
 * the end or on an error. After an error, r->mistake gives the line, the invalid word and
 * how to fix it. */
bool rule_next(struct rule_reader *r);

enum rules_edit_result { RULES_CHANGED, RULES_UNCHANGED, RULES_NOT_FOUND, RULES_INVALID };

/* Adds the rule `line` to the rules in `text`. If `removes` is true, it instead removes the
 * permissions in `line` from every rule with the same kind (allow or deny) and path. Word
 * order and quoting do not matter.
 *
 * `out` receives the new text, or the error message if the result is RULES_INVALID. The
 * result is RULES_NOT_FOUND if no rule had one of the permissions to remove. */
enum rules_edit_result rules_edit(struct bytes text, struct bytes line, bool removes,
                                  struct buf *out);

/* Takes the next line off `text`, without its ending; false when there is none. */
bool rule_line(struct bytes *text, struct bytes *line);
/* Takes the next word off `words`; false when there is none. */
bool rule_word(struct bytes *words, struct bytes *word);
/* Returns the permission with this name, or 0. */
enum permission right_of(struct bytes word);
/* Returns the name of a permission. If several permissions are set, it names the first. */
const char *right_name(unsigned right);
/* Appends a node's path in rule syntax, so that every character is literal. */
void rule_put_path(struct buf *out, struct bytes path);
/* Appends a path pattern that a user typed, in rule syntax. A star and ${user} keep their
 * special meaning. A pattern that starts with a double quote is already in rule syntax. */
void rule_put_pattern(struct buf *out, struct bytes pattern);

#endif
