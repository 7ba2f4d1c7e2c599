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

struct permissions_of; /* one who asked before */

struct permissions {
    struct kv_view *state;
    enum access_mode mode;
    struct denials *denials; /* the caller's to set; NULL: nobody wants to know */
    uint64_t changed;        /* of rights_at(), when these were read */
    struct permissions_of *known;
    uint32_t count, size;
    struct permissions_checker {
        struct permission_request ask; /* first: its functions have nothing else */
        const struct permissions_of *of;
        uint64_t recipe;
        struct denials *denials;
    } asker;
    struct buf scratch;
};

void permissions_init(struct permissions *r, struct kv_view *state, enum access_mode mode);
void permissions_fini(struct permissions *r);
void permissions_forget(struct permissions *r);

/* For one transaction, or one read, of `by`; `recipe`: whose function is called, null for
 * none. `changed`: struct tree_tally's, of that state. NULL: everything is allowed.
 * Borrowed until the next call of any of these. */
struct permission_request *permissions_check(struct permissions *r, uint64_t changed,
                                             uint64_t by, struct bytes recipe);

/* These two are about the latest permissions_check(), which did not return NULL. False: the server
 * is closed, and no rule of the caller could allow the recipe's functions anything. */
bool permissions_may_call(const struct permissions *r);
void permissions_note_denied_call(struct permissions *r, struct bytes recipe);

/* It has a name; or it has none, and rules say what such may do. */
bool permissions_known(struct permissions *r, uint64_t changed, uint64_t by);

/* The name of the user whose shares (user_shares.h) a request of `by` draws on. Empty if
 * none apply: the server is not closed, the user administers "/", or the key was deleted.
 * Borrowed like the result of permissions_check(). */
struct bytes permissions_limited_user(struct permissions *r, uint64_t changed, uint64_t by);

/* The transaction since which these rights are what they are; 0: as long as anybody can
 * tell. */
uint64_t permissions_since(struct permissions *r, uint64_t changed, uint64_t by);

/* For a person: of a user, by name. */
struct permissions_verdict {
    bool can;
    struct buf rule;  /* which allowed or denied it; empty: none did */
    struct buf needs; /* ... and the rule that would allow it */
};
/* `word`: a right; or a recipe, which wants to read, create, write and delete. */
void permissions_explain(struct permissions *r, struct bytes user, struct bytes word,
                         struct bytes path, struct permissions_verdict *v);

#endif
