/* rules.h -- what one user may do: the rules of rule.h, ready to be asked for each request.
 *
 * A rule holds for its node and all below it. What any rule allows is allowed, unless one
 * denies it; no order, no longest match. Where a rule names a recipe, its functions may
 * read, create, write and delete for the user. `admin` allows all of that, too; quotas, and
 * whatever lies below /tidelock, take it.
 *
 * The rules are a tree of the parts of paths, so an answer takes as long as a path has
 * parts, however many rules there are. Pure. */
#ifndef CORE_ACCESS_RULES_H
#define CORE_ACCESS_RULES_H

#include "core/access/rule.h"

struct rules;

/* What rules need to know of the state around them. */
struct rules_source {
    void *ctx;
    /* There is a recipe of that name. NULL: any name will do. */
    bool (*is_recipe)(void *ctx, struct bytes name);
    /* The text of another user's rules, borrowed until the next call; false: no such user.
     */
    bool (*text_of)(void *ctx, struct bytes user, struct bytes *text);
};

/* Whether this text may be stored as the rules of `user`. False: `why` (cleared first)
 * names the line, the word, and what to do. */
bool rules_check(struct bytes text, struct bytes user, const struct rules_source *source,
                 struct buf *why);

/* With those of whom it is like. What cannot be read any more, for it was stored before
 * that was checked, gives NULL: such a user may nothing. */
struct rules *rules_new(struct bytes text, struct bytes user,
                        const struct rules_source *source);
void rules_free(struct rules *r);
bool rules_are_empty(const struct rules *r); /* they allow nothing, anywhere */

/* What rules say of the calls of one recipe: 0 when none names it. */
uint64_t rules_recipe(const struct rules *r, struct bytes name);

/* Some rule allows a permission, or this recipe (from rules_recipe()), at some path. */
bool rules_allow_some(const struct rules *r, uint64_t recipe);

/* `recipe`: as rules_recipe() said, 0 for what the user asks for by itself. */
bool rules_may(const struct rules *r, uint64_t recipe, enum permission right,
               struct bytes path);
/* A rule denies to read it. */
bool rules_hide(const struct rules *r, uint64_t recipe, struct bytes path);

/* The rule that allowed it, or that denied it, as it stands in the text: null bytes, when
 * none allows it. Slow: it reads all rules. */
struct bytes rules_why(const struct rules *r, uint64_t recipe, enum permission right,
                       struct bytes path);

#endif
