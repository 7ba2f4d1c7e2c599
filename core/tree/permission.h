/* permission.h -- what somebody wants to do at a path, as those ask who read and write for them.
 *
 * Who may what is core/access's matter. Here stands only how a transaction asks it, so that
 * the tree needs to know nothing of users. Pure. */
#ifndef CORE_TREE_PERMISSION_H
#define CORE_TREE_PERMISSION_H

#include "core/base/bytes.h"

/* F(name, bit, word): the words of rules, and of refusals. */
#define RIGHTS(F)                                                                          \
    F(READ, 1, "read")                                                                     \
    F(CREATE, 2, "create") F(WRITE, 4, "write") F(DELETE, 8, "delete") F(ADMIN, 16, "admin")

enum right {
#define F(name, bit, word) RIGHT_##name = bit,
    RIGHTS(F)
#undef F
};
enum { RIGHTS_COUNT = 5 };
/* With one of them: by oneself, and not by a recipe that one may call. */
enum { RIGHT_ALONE = 1 << RIGHTS_COUNT };

/* Whom a transaction acts for. What was denied is noted here, where a function that fails,
 * or goes on, cannot lose it: whoever commits asks for it last. */
struct asked_for {
    const char *name;
    bool (*may)(const struct asked_for *who, unsigned right, struct bytes path);
    /* A rule hides the node from who may read its parent: lists leave its name out. */
    bool (*hides)(const struct asked_for *who, struct bytes path);
    /* The first time that it is denied something; `denied` says what. NULL: nobody asks. */
    void (*refused)(const struct asked_for *who);
    bool only_notes; /* what is denied is noted, and done all the same */
    unsigned denied; /* the first that was; 0: none */
    struct buf denied_at;
};

/* Whether it may go on; `who` NULL: it may do all. */
bool right_ask(struct asked_for *who, unsigned right, struct bytes path);

#endif
