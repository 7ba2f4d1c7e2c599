/* user_rules.h -- reads and edits the text of a user's rules for the `user` commands. */
#ifndef CLI_AUTH_USER_RULES_H
#define CLI_AUTH_USER_RULES_H

#include "cli/common/remote.h"

struct user_text {
    struct buf text; /* the caller frees it */
    uint64_t version;
};

/* 0, or a code: ERR_NO_NODE when there is no such user. */
int user_text_read(const struct options *o, struct remote *remote, struct bytes name,
                   struct user_text *t);

/* Adds the rule, or removes it however it is spelled in the text. Other lines are
 * unchanged. Returns false if there is nothing to do. The words of `rule` are separated
 * by single spaces. */
bool user_rule_change(struct buf *text, struct bytes rule, bool removes);

/* Prints the error of such a request, and returns the exit status. */
int user_fail(const struct options *o, int code, const char *name, const char *message);

#endif
