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
/* A flag to combine with a permission. The user must then hold the permission directly, not
 * through a recipe. */
enum { PERMISSION_ALONE = 1 << PERMISSIONS_COUNT };

/* The principal on whose behalf a transaction runs, and the first permission that it was
 * denied. The denial is recorded so that a recipe cannot hide it by catching the error.
 * Permissions are checked again just before the commit. */
struct permission_request {
    const char *name;
    bool (*may)(const struct permission_request *who, unsigned right, struct bytes path);
    /* True if listings of the parent must omit this node, because a rule hides it. */
    bool (*hides)(const struct permission_request *who, struct bytes path);
    /* Called on the first denial, which is in `denied`. May be NULL. */
    void (*refused)(const struct permission_request *who);
    uint64_t *steps;      /* a meter for expensive checks of `may`, or NULL */
    uint64_t rules_since; /* the transaction that last changed its rules; 0: unknown */
    bool only_notes;      /* denials are recorded but not enforced */
    unsigned denied;      /* the first denied permission, or 0 */
    struct buf denied_at;
    /* The name of the called recipe, for the error message. It may be empty. */
    char recipe[72];
    /* A second principal that must also have the permission, or NULL. While a recipe acts as
     * its owner, this is the recipe's caller. */
    struct permission_request *around;
    /* These fields are set only if this principal is the owner of a recipe; otherwise
     * `owner` is NULL. `owner` is the owner's name, and `owner_since` is the zxid at which
     * the ownership began. The field `name` then holds the name of the recipe's caller. */
    const char *owner;
    uint64_t owner_since;
};

/* Whether the operation may proceed. If `who` is NULL, everything is allowed. */
bool permission_check(struct permission_request *who, unsigned right, struct bytes path);
/* Like permission_check(), but ignores the principals in `around`. `who` must not be
 * NULL. */
bool permission_check_one(struct permission_request *who, unsigned right,
                          struct bytes path);
/* Returns the same result as permission_check(), but records no denial. */
bool permission_holds(const struct permission_request *who, unsigned right,
                      struct bytes path);

#endif
