#include "core/access/owner.h"
#include "core/access/permissions_inside.h"
#include "core/access/recipe_words.h"
#include "core/tree/path.h"

static void put_needed(struct buf *out, struct bytes word, struct bytes path)
{
    buf_put_bytes_raw(out, BYTES_LIT("allow "));
    buf_put_bytes_raw(out, path_is_reserved(path) ? BYTES_LIT("admin") : word);
    buf_put_u8(out, ' ');
    rule_put_path(out, path);
}

/* Returns the first of `permissions` that the rules do not grant, or 0. */
static enum permission missing(const struct rules *rules, uint64_t recipe,
                               unsigned permissions, struct bytes path)
{
    for (unsigned right = 1; right <= PERMISSION_ADMIN; right *= 2) {
        if ((permissions & right) != 0 && !rules_may(rules, recipe, right, path))
            return right;
    }
    return 0;
}

static void explain_rights(const struct rules *rules, uint64_t recipe, unsigned rights,
                           struct bytes path, struct permissions_verdict *v)
{
    const enum permission lacks = missing(rules, recipe, rights, path);

    v->can = lacks == 0;
    buf_put_bytes_raw(&v->rule,
                      rules_why(rules, recipe, v->can ? rights & -rights : lacks, path));
}

static void explain_on_path(struct permissions *r, const struct rules *rules,
                            struct bytes word, struct bytes path,
                            struct permissions_verdict *v)
{
    struct bytes owned = own_names(word), recipe, function;

    if (right_of(word) != 0) {
        explain_rights(rules, 0, right_of(word), path, v);
    } else if (rule_word(&owned, &recipe)) {
        if (rules_deploy(rules, recipe)) explain_rights(rules, 0, PERMISSION_DATA, path, v);
    } else {
        recipe_word_split(word, &recipe, &function);
        explain_rights(rules, rules_function(rules, recipe, function), PERMISSION_DATA,
                       path, v);
        if (!v->can || permissions_may_call(r, rules, recipe, function)) return;
        v->can = false;
        buf_clear(&v->rule);
    }
}

/* True if `word` names a recipe that `user` owns. Rules of the form `allow RECIPE PATH`
 * have no effect for the recipe's owner (core/machine/recipe_owner.h). */
static bool names_own_recipe(struct permissions *r, struct bytes user, struct bytes word)
{
    struct bytes recipe, function;
    struct recipe_owner owner;

    recipe_word_split(word, &recipe, &function);
    return right_of(word) == 0 && owner_read(r->state, recipe, &owner) &&
           bytes_equal(user, bytes_str(owner.name));
}

void permissions_explain(struct permissions *r, uint64_t changed, struct bytes user,
                         struct bytes word, struct bytes path,
                         struct permissions_verdict *v)
{
    enum cluster_permission cluster;
    struct node n;
    /* The rules of an unknown user are built outside the cache, so that requests for
     * arbitrary names cannot fill it. */
    const bool is_stored = permissions_read_user(r, user, &n);
    struct rules *empty =
        is_stored ? NULL : rules_new(BYTES_LIT(""), user, &(struct rules_source){ 0 });
    const struct rules *rules = is_stored ? permissions_of_user(r, changed, user) : empty;

    buf_clear(&v->rule);
    buf_clear(&v->needs);
    v->can = bytes_equal(user, BYTES_LIT(PRINCIPAL_ADMIN_NAME));
    v->exists = v->can || bytes_equal(user, BYTES_LIT(PRINCIPAL_ANYBODY_NAME)) || is_stored;
    if (rules != NULL && !v->can && path_is_root(path) &&
        cluster_permission_of_word(word, &cluster)) {
        v->can = rules_grant(rules, cluster);
        buf_put_bytes_raw(&v->rule, rules_why_granted(rules, cluster));
    } else if (rules != NULL && !v->can) {
        explain_on_path(r, rules, word, path, v);
        if (names_own_recipe(r, user, word) && (v->can || v->rule.len == 0)) {
            buf_clear(&v->rule);
            explain_rights(rules, 0, PERMISSION_DATA, path, v);
            word = BYTES_LIT("read create write delete");
        }
    }
    if (!v->can && v->rule.len == 0) put_needed(&v->needs, word, path);
    rules_free(empty);
}
