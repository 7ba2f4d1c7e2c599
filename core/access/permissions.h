/* permissions.h -- checks a principal's permissions in one state.
 *
 * Rules are looked up by the principal's number (principal.h), and cached until a node
 * that they were compiled from changes. The leader checks against its newest state.
 * Other servers check against their applied state, so a response and its authorization
 * come from the same state. Pure.
 *
 * Invariant R1: a decision reflects the state at the time of the check. */
#ifndef CORE_ACCESS_PERMISSIONS_H
#define CORE_ACCESS_PERMISSIONS_H

#include "core/access/denials.h"
#include "core/access/rules.h"
#include "core/access/principal.h"
#include "core/access/user_shares.h"

struct permissions_of; /* the cached rules of one principal */

struct compiled_users {
    struct user_ledger users; /* an entry keeps its address while others are added */
    /* Advances when the state may have changed. An entry of an earlier epoch is not in use, and
     * is compared with the state before its next use. */
    uint64_t epoch;
};

struct permissions {
    struct kv_view *state;
    enum access_mode mode;
    /* The caller sets this field. If it is NULL, denials are not recorded. */
    struct denials *denials;
    /* The value of permissions_check()'s `changed` argument for which the cache is valid. A
     * call with a different value revalidates the cache. */
    uint64_t changed;
    struct permissions_of *known;
    uint32_t count, size;
    struct compiled_users known_users; /* owns the rules of `known` */
    uint64_t compilations, compiled_bytes;
    uint64_t turn, compiled_before_turn; /* of permissions_user_must_wait() */
    uint64_t waited_us;                  /* for the disk, in that turn */
    /* While a migration's step runs: its recipe's owner, or NULL. */
    const char *migrating_owner;
    bool step_used_function_rule; /* for a write that this owner may not make directly */
    struct permissions_checker {
        /* This field must be first, because its callbacks cast its address to the enclosing
         * struct. */
        struct permission_request ask;
        const struct permissions_of *of;
        uint64_t recipe;
        /* A bit mask of the functions that `recipe` is currently calling; see
         * permissions_function(). */
        uint64_t called;
        /* A bit mask of all functions that `recipe` has called so far. */
        uint64_t has_called;
        struct denials *denials;
    } asker;
    struct permissions_by_name {
        uint64_t changed;
        struct compiled_users compiled;
    } by_name;
    struct buf scratch;
};

void permissions_init(struct permissions *r, struct kv_view *state, enum access_mode mode);
void permissions_fini(struct permissions *r);
/* Call this if the state's history is replaced, so that a zxid may be used a second time. */
void permissions_forget(struct permissions *r);

/* Prepares the checks for one transaction or read by the principal `by`. `recipe` is the
 * recipe being called, or null. Pass the state's `access_zxid` (struct tree_tally) as
 * `changed`. Returns NULL if everything is allowed. The result is valid until the next call
 * into this module. */
struct permission_request *permissions_check(struct permissions *r, uint64_t changed,
                                             uint64_t by, struct bytes recipe);

/* True with `access = open` for all but administrators: see struct acl_subject. Call it before
 * permissions_check(). */
bool permissions_is_anonymous(struct permissions *r, uint64_t changed, uint64_t by);

/* Returns true if the principal may call this function. Later checks then also apply the
 * rules that name the function. Call it only after permissions_check() has returned
 * non-NULL. To record a denial, call permissions_note_denied_call(). */
bool permissions_begin_call(struct permissions *r, struct bytes recipe,
                            struct bytes function);
void permissions_note_denied_call(struct permissions *r, struct bytes recipe);

/* Returns the bit mask that represents this function in the current principal's rules. The
 * current principal is the one last passed to permissions_check(). */
uint64_t permissions_function(const struct permissions *r, struct bytes recipe,
                              struct bytes function);

/* The current principal's rules, or NULL if it has no permissions. */
const struct rules *permissions_rules(const struct permissions *r);

/* Returns the rules of the named user, or NULL if there is no such user. The result is
 * valid until this function is called with a different `changed`. Calling this function
 * does not invalidate the result of permissions_check(). */
const struct rules *permissions_of_user(struct permissions *r, uint64_t changed,
                                        struct bytes user);

/* True if the rules grant a cluster permission. Always true with `access = open`. */
bool permissions_grant(struct permissions *r, uint64_t changed, uint64_t by,
                       enum cluster_permission permission);
/* Returns true if a request that needs this cluster permission may proceed. Records a
 * denial if the rules do not grant the permission. */
bool permissions_require(struct permissions *r, uint64_t changed, uint64_t by,
                         enum cluster_permission permission);

/* True if the principal is authenticated, or if rules exist for unauthenticated clients. */
bool permissions_known(struct permissions *r, uint64_t changed, uint64_t by);

/* Returns the name of the user whose limits (user_shares.h) apply to a request of principal
 * `by`. The name is empty if no limits apply: the access mode is not `closed`, the user
 * administers "/", or the key was deleted. The name is valid until the next call into this
 * module. */
struct bytes permissions_limited_user(struct permissions *r, uint64_t changed, uint64_t by);

/* Returns the zxid of the latest change to this principal's permissions, or 0 if none is
 * known. */
uint64_t permissions_since(struct permissions *r, uint64_t changed, uint64_t by);

/* Identifies the principal's compiled rules: equal results mean equal rules. Returns 0 for an
 * administrator or a deleted key. */
uint64_t permissions_compilation(struct permissions *r, uint64_t changed, uint64_t by);

/* False if the next check for this principal must compile rules, which can take milliseconds. */
bool permissions_are_compiled(struct permissions *r, uint64_t changed, uint64_t by);
/* True if the user's rules are large and not compiled, and the loop iteration `turn` has no time
 * left for that. One change of a role can affect thousands of users, and the others must pass them.
 * Small rules have a higher limit. After long disk waits, it is true for all that need a read. */
bool permissions_user_must_wait(struct permissions *r, uint64_t turn, uint64_t changed,
                                const char *user);

/* The explanation of a decision about a named user, for display. */
struct permissions_verdict {
    bool can;
    bool exists;      /* the user has a node, or is `admin` or `anybody` */
    struct buf rule;  /* the deciding rule; empty if none matched */
    struct buf needs; /* the rule that would allow the access */
};
/* Explains whether the rules give `user` the access `word` at `path`. `word` is what
 * follows `allow` in a rule: a permission, a recipe, a function or "own RECIPE". Unless
 * `word` is a permission, the user needs all of read, create, write and delete. */
void permissions_explain(struct permissions *r, uint64_t changed, struct bytes user,
                         struct bytes word, struct bytes path,
                         struct permissions_verdict *v);

#endif
