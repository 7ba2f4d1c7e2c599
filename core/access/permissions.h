/* permissions.h -- checks a principal's permissions in one state.
 *
 * Rules are looked up by the principal's number (principal.h), and cached until
 * something below /tidelock/access changes. The leader checks against its newest state.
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

struct permissions {
    struct kv_view *state;
    enum access_mode mode;
    struct denials *denials; /* set by the caller; NULL: denials are not recorded */
    uint64_t changed;        /* `changed` at the time when the cache was filled */
    struct permissions_of *known;
    uint32_t count, size;
    struct permissions_checker {
        /* Must be first: its callbacks get no other context. */
        struct permission_request ask;
        const struct permissions_of *of;
        uint64_t recipe;
        uint64_t
            called; /* permissions_function() of the functions that `recipe` is calling */
        struct denials *denials;
    } asker;
    struct permissions_by_name {
        uint64_t changed;
        struct user_ledger users; /* an entry keeps its address while others are added */
    } by_name;
    struct buf scratch;
};

void permissions_init(struct permissions *r, struct kv_view *state, enum access_mode mode);
void permissions_fini(struct permissions *r);
void permissions_forget(struct permissions *r);

/* Prepares the checks for one transaction or read by `by`. `recipe` is the recipe being
 * called, or null. `changed` comes from the state's struct tree_tally. Returns NULL if
 * everything is allowed. The result is valid until the next call into this module. */
struct permission_request *permissions_check(struct permissions *r, uint64_t changed,
                                             uint64_t by, struct bytes recipe);

/* Continues the latest permissions_check(), which must not have returned NULL, for a call of
 * this function: rules that name the function apply from now on. Returns false if the
 * function must not run (rules_may_call()). The second function records such a denial. */
bool permissions_begin_call(struct permissions *r, struct bytes recipe,
                            struct bytes function);
void permissions_note_denied_call(struct permissions *r, struct bytes recipe);

/* rules_function() for the principal of the latest permissions_check(). */
uint64_t permissions_function(const struct permissions *r, struct bytes recipe,
                              struct bytes function);

/* The rules of a named user; NULL if there is no such user. They are valid until this
 * function is called with another `changed`, and do not affect permissions_check(). */
const struct rules *permissions_of_user(struct permissions *r, uint64_t changed,
                                        struct bytes user);

/* Whether the rules grant a cluster permission. Always true on an open server. */
bool permissions_grant(struct permissions *r, uint64_t changed, uint64_t by,
                       enum cluster_permission permission);
/* Whether a request that needs it may proceed. It records a denial if it is not granted. */
bool permissions_require(struct permissions *r, uint64_t changed, uint64_t by,
                         enum cluster_permission permission);

/* True if the principal is authenticated, or if rules exist for unauthenticated clients. */
bool permissions_known(struct permissions *r, uint64_t changed, uint64_t by);

/* The name of the user whose shares (user_shares.h) a request of `by` draws on. Empty if
 * none apply: the server is not closed, the user administers "/", or the key was deleted.
 * Borrowed like the result of permissions_check(). */
struct bytes permissions_limited_user(struct permissions *r, uint64_t changed, uint64_t by);

/* Returns the transaction that last changed these permissions, or 0 if none is known. */
uint64_t permissions_since(struct permissions *r, uint64_t changed, uint64_t by);

/* The explanation of a decision about a named user, for display. */
struct permissions_verdict {
    bool can;
    bool exists;      /* the user has a node, or is `admin` or `anybody` */
    struct buf rule;  /* the rule that allowed or denied it; empty: none */
    struct buf needs; /* the rule that would allow it */
};
/* `word` is a permission, a recipe, a function or "own RECIPE". The last three need read,
 * create, write and delete. */
void permissions_explain(struct permissions *r, struct bytes user, struct bytes word,
                         struct bytes path, struct permissions_verdict *v);

#endif
