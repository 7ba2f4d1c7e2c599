/* recipe_words.h -- the words of a rule (rule.h) that name recipes and functions.
 *
 *     allow shop /shop                 # every function of the recipe `shop`
 *     allow shop.browse /shop          # one function; shop:browse is the same
 *     allow own pay_* ledger /apps/pay # the user deploys these recipes
 *
 * After `own`, a name may begin with ${user}, and a final star matches any suffix. Pure. */
#ifndef CORE_ACCESS_RECIPE_WORDS_H
#define CORE_ACCESS_RECIPE_WORDS_H

#include "core/tree/permission.h"

/* Splits a word at its dot or colon. `function` is null bytes if the word has neither. */
void recipe_word_split(struct bytes word, struct bytes *recipe, struct bytes *function);

/* Whether the word allows or denies calls of this function. The word `lock` also names the
 * functions behind `tidelock lock --limit`, `--shared` and `--exclusive`. */
bool recipe_word_names(struct bytes word, struct bytes recipe, struct bytes function);

struct rules;
/* Gets one of the words in compiled rules (rules.h). Returns false after the last one. */
bool rules_recipe_word_at(const struct rules *r, uint32_t index, struct bytes *word);

/* Returns the names that follow `own`, or null bytes if these are not the words of an `own`
 * rule. `own` alone names a recipe. */
struct bytes own_names(struct bytes words);
bool own_name_is_valid(struct bytes name);

struct own_name {
    struct bytes text; /* between ${user} and the star */
    bool has_user, has_star;
};

struct own_name own_name_parse(struct bytes name);
bool own_name_has_user(struct bytes name);
/* Appends the name with ${user} replaced. */
void own_name_expand(struct buf *out, struct bytes name, struct bytes user);
/* Whether some recipe matches both expanded names. */
bool own_names_overlap(struct bytes one, struct bytes other);

/* Returns the name of the recipe that the node at `path` belongs to, if whoever deploys that
 * recipe has this permission on the node. Otherwise returns null bytes. */
struct bytes recipe_of_node(struct bytes path, enum permission right);

#define RECIPE_SOURCES    "/tidelock/recipes"
#define RECIPE_MIGRATIONS "/tidelock/migrations"

#endif
