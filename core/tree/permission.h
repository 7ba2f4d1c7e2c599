/* permission.h -- the permissions that can be requested for a path, and the callback
 * through which a transaction checks them.
 *
 * core/access makes the decisions, so the tree does not depend on users. Pure. */
#ifndef CORE_TREE_PERMISSION_H
#define CORE_TREE_PERMISSION_H

#include "core/base/bytes.h"

/* F(name, bit, word): the words of rules, and of refusals. */
#define PERMISSIONS(F)                                                                     \
    F(READ, 1, "read")                                                                     \
    F(CREATE, 2, "create") F(WRITE, 4, "write") F(DELETE, 8, "delete") F(ADMIN, 16, "admin")

enum permission {
#define F(name, bit, word) PERMISSION_##name = bit,
    PERMISSIONS(F)
#undef F
};
enum { PERMISSIONS_COUNT = 5 };
/* With one of them: by oneself, and not by a recipe that one may call. */
enum { PERMISSION_ALONE = 1 << PERMISSIONS_COUNT };

/* Whom a transaction acts for. What was denied is noted here, where a function that fails,
 * or goes on, cannot lose it: whoever commits asks for it last. */
struct permission_request {
    const char *name;
    bool (*may)(const struct permission_request *who, unsigned right, struct bytes path);
    /* A rule hides the node from who may read its parent: lists leave its name out. */
    bool (*hides)(const struct permission_request *who, struct bytes path);
    /* The first time that it is denied something; `denied` says what. NULL: nobody asks. */
    void (*refused)(const struct permission_request *who);
    bool only_notes; /* what is denied is noted, and done all the same */
    unsigned denied; /* the first that was; 0: none */
    struct buf denied_at;
};

/* Whether it may go on; `who` NULL: it may do all. */
bool permission_check(struct permission_request *who, unsigned right, struct bytes path);

#endif
