/* rules.h -- one user's rules (rule.h), compiled for fast permission checks.
 *
 * A rule applies to its node and everything below it. An action is allowed if any rule
 * allows it and no rule denies it. Neither order nor the longest match matters. If a
 * rule names a recipe, that recipe's functions may read, create, write and delete on
 * behalf of the user. `admin` also allows all of these, and is required for quotas and
 * for everything below /tidelock. Denying `admin` takes away all that `admin` allowed there.
 * `own` allows reading, creating, writing and deleting on its path, and gives access to the
 * nodes that store the named recipes (recipe_words.h).
 *
 * The rules form a tree of path components, so the cost of a check depends on the depth
 * of the path and not on the number of rules. Pure. */
#ifndef CORE_ACCESS_RULES_H
#define CORE_ACCESS_RULES_H

#include "core/access/rule.h"

struct rules;

/* Permissions for the cluster as a whole, which a rule grants on "/". `admin` includes the
 * others. In a rule, those are spelled @backup and @monitor: a plain word names a recipe, and
 * a rule for a recipe must never come to grant more. */
enum cluster_permission {
    CLUSTER_ADMIN,
    CLUSTER_BACKUP,
    CLUSTER_MONITOR,
    CLUSTER_PERMISSIONS
};
const char *cluster_permission_name(enum cluster_permission permission);
/* Returns false if no cluster permission has this name. */
bool cluster_permission_find(struct bytes word, enum cluster_permission *permission);

/* The same two functions for the spelling in rules. */
const char *cluster_permission_word(enum cluster_permission permission);
bool cluster_permission_of_word(struct bytes word, enum cluster_permission *permission);

/* `backup` allows everything in this subtree, and `monitor` allows reading it. */
#define RULES_BACKUP_NODES "/tidelock/backup"

enum { RULES_INHERITED_MAX = 1000 }; /* users reached through `like`, at any depth */

/* The lookups in the state that rules depend on. */
struct rules_source {
    void *ctx;
    /* Whether this recipe or function (recipe_words.h) exists. If NULL, every name is
     * accepted. */
    bool (*is_recipe)(void *ctx, struct bytes name);
    /* The cluster may have servers that would ignore `own` rules and names of functions. */
    bool before_level_3;
    /* The text of another user's rules, borrowed until the next call; false: no such user.
     */
    bool (*text_of)(void *ctx, struct bytes user, struct bytes *text);
};

/* Whether this text is valid as the rules of `user`. If not, `why` (cleared first) names
 * the line, the word and the remedy. */
bool rules_check(struct bytes text, struct bytes user, const struct rules_source *source,
                 struct buf *why);

/* Commands accept `backup` and `monitor` for @backup and @monitor if no recipe has that name.
 * Replaces `out` with the rule `line` in that spelling, and returns whether it differs. If
 * `source` is NULL, no recipe exists. */
bool rules_spell_cluster_words(struct bytes line, const struct rules_source *source,
                               struct buf *out);

/* Whether `text` has the line `like PARENT`. */
bool rules_inherit_from(struct bytes text, struct bytes parent);

/* Compiles the rules, including those inherited with `like`. Returns NULL for invalid
 * text, which may have been stored before validation existed. Such a user has no
 * permissions. */
struct rules *rules_new(struct bytes text, struct bytes user,
                        const struct rules_source *source);
void rules_free(struct rules *r);
bool rules_are_empty(const struct rules *r); /* they allow nothing, anywhere */

/* Returns the value that represents a recipe in these rules, or 0 if no rule names it. */
uint64_t rules_recipe(const struct rules *r, struct bytes name);

/* The same for all words that name this function, including its recipe's name. */
uint64_t rules_function(const struct rules *r, struct bytes recipe, struct bytes function);

/* Whether the function may run at all for this user; `r` may be NULL. A user who deploys the
 * recipe, or has a rule that names the function or the recipe, may call it. Permissions on
 * nodes are enough only if the recipe has no owner and no rule allows single functions of
 * it. */
bool rules_may_call(const struct rules *r, struct bytes recipe, struct bytes function,
                    bool has_owner);

/* Whether the user may store this recipe, through an `own` rule or `admin` on its node. */
bool rules_deploy(const struct rules *r, struct bytes recipe);
bool rules_deploy_some(const struct rules *r);
/* The `own` rule that names this recipe, or null bytes. */
struct bytes rules_why_owned(const struct rules *r, struct bytes recipe);

/* `recipe` comes from rules_recipe() or rules_function(), or is 0 for the user's direct requests. */
bool rules_may(const struct rules *r, uint64_t recipe, enum permission right,
               struct bytes path);
bool rules_grant(const struct rules *r, enum cluster_permission permission);
/* Like rules_why(), for a cluster permission. */
struct bytes rules_why_granted(const struct rules *r, enum cluster_permission permission);
/* True if a rule denies reading the path. */
bool rules_hide(const struct rules *r, uint64_t recipe, struct bytes path);

/* Returns the text of the rule that allowed or denied the action, or null bytes if no
 * rule allows it. This is slow, because it scans all rules. */
struct bytes rules_why(const struct rules *r, uint64_t recipe, enum permission right,
                       struct bytes path);

#endif
