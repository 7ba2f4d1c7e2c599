/* permissions_inside.h -- what the files behind permissions.h share.
 *
 *     permissions.c          the checks
 *     permissions_cache.c    reads and caches compiled rules
 *     permissions_turns.c    limits the compiling in one loop iteration
 *     permissions_explain.c  explains a decision about a named user */
#ifndef CORE_ACCESS_PERMISSIONS_INSIDE_H
#define CORE_ACCESS_PERMISSIONS_INSIDE_H

#include "core/access/permissions.h"
#include "core/tree/node.h"

struct permissions_of {
    bool there; /* false if this cache entry is free */
    bool admin;
    bool administers; /* the principal's rules allow `admin` at "/" */
    char name[ACCESS_NAME_MAX + 1];
    uint64_t by;
    uint64_t since, compilation;
    const struct rules *rules; /* shared by a user's keys; NULL: no permissions */
};

struct named_rules {
    /* This field must be first, because ledger entries are cast to this struct. Only the
     * user's name in it is used. */
    struct user_usage user;
    uint64_t epoch;       /* in which the entry was last compared with the state */
    uint64_t compilation; /* 0: not compiled yet */
    uint64_t since;       /* the newest mzxid of the texts that were compiled */
    bool exists;          /* the user has a node */
    bool lacks_source;    /* the user, or one that it inherits from, has no node */
    /* The name and user_stamp() of each user that the compiler looked at. */
    struct buf sources;
    bool lists_users; /* the compiler looked for names that begin with this user's name */
    uint32_t longer_names;   /* how many it found */
    uint64_t asked_at;       /* 1 + `changed` of the last permissions_are_compiled() */
    bool was_current;        /* its answer */
    bool is_sized, is_large; /* since then */
    struct rules *rules;
};

/* Compiles the principal's rules if they are not cached. */
const struct permissions_of *permissions_find(struct permissions *r, uint64_t changed,
                                              uint64_t by);
/* NULL if the principal is not cached for this value of `changed`. */
const struct permissions_of *permissions_cached(struct permissions *r, uint64_t changed,
                                                uint64_t by);
/* True if compiling the rules again would give the same result (invariant R1). */
bool permissions_are_current(struct permissions *r, const struct named_rules *named);

/* These two add their disk waits to `waited_us`. */
bool permissions_read_user(struct permissions *r, struct bytes name, struct node *n);
bool permissions_read_principal(struct permissions *r, uint64_t by,
                                struct access_principal *who);
/* Advances `name` to the next user, if that user's name begins with `prefix`. */
bool permissions_next_longer_name(struct permissions *r, const char *prefix,
                                  struct buf *name);

bool permissions_may_call(struct permissions *r, const struct rules *rules,
                          struct bytes recipe, struct bytes function);

#endif
