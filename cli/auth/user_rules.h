/* user_rules.h -- the text in which a user's rules stand, as the commands read and change
 * it. */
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

/* Adds the rule, or takes it out however it is written there; all other lines stay as they
 * are. False: there is nothing to do. `rule`: its words with one blank between them. */
bool user_rule_change(struct buf *text, struct bytes rule, bool removes);

/* Tells of an error of such a request; the exit status. */
int user_fail(const struct options *o, int code, const char *name, const char *message);

#endif
