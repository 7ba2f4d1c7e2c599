/* rules.h -- one user's rules (rule.h), compiled for fast permission checks.
 *
 * A rule applies to its node and everything below it. An action is allowed if any rule
 * allows it and no rule denies it. The order of the rules does not matter, and a longer
 * path takes no precedence. If a rule names a recipe, that recipe's functions may read,
 * create, write and delete on behalf of the user. `admin` includes read, create, write and
 * delete, and is required for quotas and for everything below /tidelock. A rule that denies
 * `admin` on a path revokes everything that `admin` allowed on that path. `own` allows
 * reading, creating, writing and deleting on its path, and gives access to the nodes that
 * store the named recipes (recipe_words.h).
 *
 * The rules are indexed by the components of their paths. A check takes one lookup for each
 * component of the checked path, whatever the number of rules and wildcards. Pure. */
#ifndef CORE_ACCESS_RULES_H
#define CORE_ACCESS_RULES_H

#include "core/access/rule.h"

struct rules;

/* Cluster-wide permissions, which rules grant on "/". `admin` includes `backup` and
 * `monitor`. In a rule, the last two are spelled @backup and @monitor, to distinguish them
 * from recipes with the same names. */
enum cluster_permission {
    CLUSTER_ADMIN,
    CLUSTER_BACKUP,
    CLUSTER_MONITOR,
    CLUSTER_PERMISSIONS
};
const char *cluster_permission_name(enum cluster_permission permission);
/* Returns false if no cluster permission has this name. */
bool cluster_permission_find(struct bytes word, enum cluster_permission *permission);

/* These functions convert between a cluster permission and its name in a rule. */
const char *cluster_permission_word(enum cluster_permission permission);
bool cluster_permission_of_word(struct bytes word, enum cluster_permission *permission);

/* `backup` allows everything in this subtree, and `monitor` allows reading it. */
#define RULES_BACKUP_NODES "/tidelock/backup"

/* The most users whose rules one user can inherit through `like`, directly or
 * indirectly. */
enum { RULES_INHERITED_MAX = 1000 };

/* Callbacks that look up the recipes and users that rules refer to. */
struct rules_source {
    void *ctx;
    /* Whether this recipe or function (recipe_words.h) exists. If NULL, every name is
     * accepted. */
    bool (*is_recipe)(void *ctx, struct bytes name);
    /* Gets the text of another user's rules, which is valid until the next call. Returns
     * false if there is no such user. */
    bool (*text_of)(void *ctx, struct bytes user, struct bytes *text);
    /* Replaces `name` with the next user's name in byte order. Returns false after the last
     * user. May be NULL. It is used to resolve overlapping patterns: with `own ${user}_*`, the
     * user web must not own the recipes of the user web_eu. */
    bool (*next_user)(void *ctx, struct buf *name);
};

/* True if `text` is valid as the rules of `user`. Clears `why`, and on failure fills it
 * with a message that gives the line, the invalid word and how to fix it. */
bool rules_check(struct bytes text, struct bytes user, const struct rules_source *source,
                 struct buf *why);

/* Copies the rule `line` to `out`, and replaces `backup` and `monitor` by @backup and
 * @monitor unless a recipe has that name. This lets commands accept the short spelling.
 * Returns true if a word was replaced. A NULL `source` means that no recipe exists. */
bool rules_spell_cluster_words(struct bytes line, const struct rules_source *source,
                               struct buf *out);

/* Whether `text` has the line `like PARENT`. */
bool rules_inherit_from(struct bytes text, struct bytes parent);

/* Compiles the rules, including those inherited with `like`. Returns NULL for invalid
 * text, which may have been stored before validation existed. Such a user has no
 * permissions. `text` must be valid only until the first call of `text_of`. */
struct rules *rules_new(struct bytes text, struct bytes user,
                        const struct rules_source *source);
/* Returns `r`, which may be NULL. Each owner calls rules_free(). */
struct rules *rules_share(struct rules *r);
void rules_free(struct rules *r);
/* Gets the path of the rule at `index`, as in struct rule. Returns false after the last rule. */
bool rules_path_at(const struct rules *r, uint32_t index, struct bytes *path);
bool rules_are_empty(const struct rules *r); /* true if no rule allows anything */

/* Returns the bit that represents a recipe in these rules, or 0 if no rule names it. */
uint64_t rules_recipe(const struct rules *r, struct bytes name);

/* Returns the bits that represent the function and its recipe in these rules. A name that
 * no rule mentions has no bit. */
uint64_t rules_function(const struct rules *r, struct bytes recipe, struct bytes function);

/* True if the user may call the function. `r` may be NULL.
 *
 * A call is allowed if the user may deploy the recipe, or if a rule allows the function or
 * recipe by name. If the recipe has no owner and no rule allows one of its functions by
 * name, a permission such as `read` on any path is also enough. */
bool rules_may_call(const struct rules *r, struct bytes recipe, struct bytes function,
                    bool has_owner);

/* Whether the user may store this recipe, through an `own` rule or `admin` on its node. */
bool rules_deploy(const struct rules *r, struct bytes recipe);
bool rules_deploy_some(const struct rules *r);
/* Appends the names in all `own` rules as they are written, each followed by a space. */
void rules_put_own_names(const struct rules *r, struct buf *out);
/* Returns the text of the `own` rule that names this recipe, or null bytes. */
struct bytes rules_why_owned(const struct rules *r, struct bytes recipe);

/* `recipe` comes from rules_recipe() or rules_function(), or is 0 for the user's direct requests. */
bool rules_may(const struct rules *r, uint64_t recipe, enum permission right,
               struct bytes path);
/* Also adds what many matching rules cost to `*steps`, in units of about 30 ns. It may be NULL. */
bool rules_may_metered(const struct rules *r, uint64_t recipe, enum permission right,
                       struct bytes path, uint64_t *steps);
bool rules_grant(const struct rules *r, enum cluster_permission permission);
/* Returns the text of the rule that grants or denies a cluster permission, like rules_why(). */
struct bytes rules_why_granted(const struct rules *r, enum cluster_permission permission);
/* True if a rule denies reading the path. */
bool rules_hide(const struct rules *r, uint64_t recipe, struct bytes path);
/* True if the path of some rule has the component `part` after `depth` others. Outside
 * /tidelock, siblings for which this is false have the same permissions. */
bool rules_name_part(const struct rules *r, uint32_t depth, struct bytes part);

/* Returns the text of the rule that allowed or denied the action, or null bytes if no
 * rule allows it. */
struct bytes rules_why(const struct rules *r, uint64_t recipe, enum permission right,
                       struct bytes path);

#endif
