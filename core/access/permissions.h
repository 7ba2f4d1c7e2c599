/* permissions.h -- who may what in one state: the rules of those who ask, found by the number
 * that travels with their requests (principal.h), and kept until something below /tidelock/access
 * changes.
 *
 * The leader has them of its newest state, each server of what it has applied: what is
 * told, and whether it may be told, come from one state. Pure.
 *
 * Invariant R1: an answer rests on the state as it is when it is asked for. */
#ifndef CORE_ACCESS_PERMISSIONS_H
#define CORE_ACCESS_PERMISSIONS_H

#include "core/access/denials.h"
#include "core/access/rules.h"
#include "core/access/principal.h"

struct rights_of; /* one who asked before */

struct rights {
    struct kv_view *state;
    enum access_mode mode;
    struct refusals *refusals; /* the caller's to set; NULL: nobody wants to know */
    uint64_t changed;          /* of rights_at(), when these were read */
    struct rights_of *known;
    uint32_t count, size;
    struct rights_asker {
        struct asked_for ask; /* first: its functions have nothing else */
        const struct rights_of *of;
        uint64_t recipe;
        struct refusals *refusals;
    } asker;
    struct buf scratch;
};

void rights_init(struct rights *r, struct kv_view *state, enum access_mode mode);
void rights_fini(struct rights *r);
void rights_forget(struct rights *r);

/* For one transaction, or one read, of `by`; `recipe`: whose function is called, null for
 * none. `changed`: struct tree_tally's, of that state. NULL: everything is allowed.
 * Borrowed until the next call of any of these. */
struct asked_for *rights_ask(struct rights *r, uint64_t changed, uint64_t by,
                             struct bytes recipe);

/* These two are about the latest rights_ask(), which did not return NULL. False: the server
 * is closed, and no rule of the caller could allow the recipe's functions anything. */
bool rights_may_call(const struct rights *r);
void rights_note_denied_call(struct rights *r, struct bytes recipe);

/* It has a name; or it has none, and rules say what such may do. */
bool rights_known(struct rights *r, uint64_t changed, uint64_t by);

/* The name of the user whose shares (user_shares.h) a request of `by` draws on. Empty if
 * none apply: the server is not closed, the user administers "/", or the key was deleted.
 * Borrowed like the result of rights_ask(). */
struct bytes rights_limited_user(struct rights *r, uint64_t changed, uint64_t by);

/* The transaction since which these rights are what they are; 0: as long as anybody can
 * tell. */
uint64_t rights_since(struct rights *r, uint64_t changed, uint64_t by);

/* For a person: of a user, by name. */
struct rights_verdict {
    bool can;
    struct buf rule;  /* which allowed or denied it; empty: none did */
    struct buf needs; /* ... and the rule that would allow it */
};
/* `word`: a right; or a recipe, which wants to read, create, write and delete. */
void rights_explain(struct rights *r, struct bytes user, struct bytes word,
                    struct bytes path, struct rights_verdict *v);

#endif
