/* permission.h -- the permissions that can be requested for a path, and the callback
 * through which a transaction checks them.
 *
 * core/access makes the decisions, so the tree does not depend on users. Pure. */
#ifndef CORE_TREE_PERMISSION_H
#define CORE_TREE_PERMISSION_H

#include "core/base/bytes.h"

/* F(name, bit, word). The word is used in rules and in denials. */
#define PERMISSIONS(F)                                                                     \
    F(READ, 1, "read")                                                                     \
    F(CREATE, 2, "create") F(WRITE, 4, "write") F(DELETE, 8, "delete") F(ADMIN, 16, "admin")

enum permission {
#define F(name, bit, word) PERMISSION_##name = bit,
    PERMISSIONS(F)
#undef F
};
enum {
    PERMISSIONS_COUNT = 5,
    PERMISSION_DATA =
        PERMISSION_READ | PERMISSION_CREATE | PERMISSION_WRITE | PERMISSION_DELETE
};
/* Combined with a permission: the user must have it directly, not through a recipe. */
enum { PERMISSION_ALONE = 1 << PERMISSIONS_COUNT };

/* The principal that a transaction acts for. Denials are recorded here, so they are not
 * lost whether a function fails or continues. The committer checks for them last. */
struct permission_request {
    const char *name;
    bool (*may)(const struct permission_request *who, unsigned right, struct bytes path);
    /* True if a rule hides the node from readers of its parent, so that listings omit
     * it. */
    bool (*hides)(const struct permission_request *who, struct bytes path);
    /* Called on the first denial, which is in `denied`. May be NULL. */
    void (*refused)(const struct permission_request *who);
    bool only_notes; /* denials are recorded but not enforced */
    unsigned denied; /* the first denied permission; 0: none */
    struct buf denied_at;
    char recipe[72]; /* the recipe that was called, for the error message; or "" */
    /* A principal that must be allowed too, or NULL. While a recipe acts as its owner, this is
     * the recipe's caller. */
    struct permission_request *around;
};

/* Whether the operation may proceed. If `who` is NULL, everything is allowed. */
bool permission_check(struct permission_request *who, unsigned right, struct bytes path);

#endif
