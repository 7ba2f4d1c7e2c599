#include <stdio.h>

#include "core/access/owner.h"
#include "core/access/permissions_inside.h"
#include "core/access/requirement.h"
#include "core/tree/path.h"

static bool may_through_called(const struct permissions_checker *a, unsigned right,
                               struct bytes path)
{
    return a->called != 0 && (right & PERMISSION_ALONE) == 0 &&
           rules_may(a->of->rules, a->recipe | a->called, (enum permission) right, path);
}

static bool may(const struct permission_request *ask, unsigned right, struct bytes path)
{
    const struct permissions_checker *a = (const struct permissions_checker *) ask;
    const uint64_t recipe = (right & PERMISSION_ALONE) != 0 ? 0 : a->recipe;
    const enum permission one = (enum permission)(right & ~(unsigned) PERMISSION_ALONE);

    if (may_through_called(a, right, path)) return true;
    return a->of->rules != NULL &&
           rules_may_metered(a->of->rules, recipe, one, path, ask->steps);
}

/* True if a rule `allow RECIPE PATH` for the running recipe would fix the denial. Such a
 * rule is preferred, because it grants less than direct access to the path. */
static bool needs_only_recipe(const struct permission_request *ask)
{
    const struct bytes path = buf_bytes(&ask->denied_at);

    return ask->recipe[0] != '\0' && strlen(ask->recipe) < DENIAL_WORD_MAX &&
           (ask->denied & ~(unsigned) PERMISSION_DATA) == 0 && !path_is_reserved(path) &&
           !path_is_root(path);
}

static void refused(const struct permission_request *ask)
{
    const struct permissions_checker *a = (const struct permissions_checker *) ask;
    const struct requirement needed =
        requirement_of(ask->denied, buf_bytes(&ask->denied_at));

    denials_add(a->denials, a->of->by,
                needs_only_recipe(ask) ? ask->recipe : needed.rule_word, needed.path);
}

static bool hides(const struct permission_request *ask, struct bytes path)
{
    const struct permissions_checker *a = (const struct permissions_checker *) ask;

    if (a->of->rules == NULL || rules_hide(a->of->rules, a->recipe, path)) return true;
    return a->called != 0 && rules_hide(a->of->rules, a->called, path) &&
           !rules_may(a->of->rules, a->recipe, PERMISSION_READ, path);
}

struct permission_request *permissions_check(struct permissions *r, uint64_t changed,
                                             uint64_t by, struct bytes recipe)
{
    struct permissions_checker *a = &r->asker;

    if (r->mode == ACCESS_OPEN) return NULL;
    a->of = permissions_find(r, changed, by);
    if (a->of->admin) return NULL;
    a->recipe =
        recipe.len == 0 || a->of->rules == NULL ? 0 : rules_recipe(a->of->rules, recipe);
    a->called = a->has_called = 0;
    a->ask.name = a->of->name;
    const size_t recipe_len = recipe.len < sizeof a->ask.recipe ? recipe.len : 0;

    if (recipe_len > 0) memcpy(a->ask.recipe, recipe.ptr, recipe_len);
    a->ask.recipe[recipe_len] = '\0';
    a->ask.may = may;
    a->ask.steps = NULL;
    a->ask.rules_since = a->of->since;
    a->ask.hides = hides;
    a->ask.refused = refused;
    a->denials = r->denials;
    a->ask.denied = 0;
    a->ask.only_notes = r->mode == ACCESS_WATCH;
    return &a->ask;
}

bool permissions_is_anonymous(struct permissions *r, uint64_t changed, uint64_t by)
{
    if (r->mode != ACCESS_OPEN || by == PRINCIPAL_ADMIN) return false;
    return by < PRINCIPAL_KEYS_FIRST || !permissions_find(r, changed, by)->administers;
}

/* True if the rules allow a call of the function. The first check assumes that the recipe
 * has an owner, which is the stricter case. The owner is looked up only if that assumption
 * decides the result. */
bool permissions_may_call(struct permissions *r, const struct rules *rules,
                          struct bytes recipe, struct bytes function)
{
    struct recipe_owner owner;

    return rules_may_call(rules, recipe, function, true) ||
           (rules_may_call(rules, recipe, function, false) &&
            !owner_read(r->state, recipe, &owner));
}

bool permissions_begin_call(struct permissions *r, struct bytes recipe,
                            struct bytes function)
{
    struct permissions_checker *a = &r->asker;

    if (a->of->rules != NULL) a->recipe = rules_function(a->of->rules, recipe, function);
    return r->mode != ACCESS_CLOSED ||
           permissions_may_call(r, a->of->rules, recipe, function);
}

uint64_t permissions_function(const struct permissions *r, struct bytes recipe,
                              struct bytes function)
{
    const struct rules *rules = r->asker.of->rules;

    return rules == NULL ? 0 : rules_function(rules, recipe, function);
}

const struct rules *permissions_rules(const struct permissions *r)
{
    return r->asker.of->rules;
}

void permissions_note_denied_call(struct permissions *r, struct bytes recipe)
{
    char word[DENIAL_WORD_MAX];

    snprintf(word, sizeof word, "%.*s", (int) recipe.len, (const char *) recipe.ptr);
    denials_add(r->denials, r->asker.of->by, word, BYTES_LIT("/"));
}

bool permissions_grant(struct permissions *r, uint64_t changed, uint64_t by,
                       enum cluster_permission permission)
{
    if (r->mode == ACCESS_OPEN) return true;
    const struct permissions_of *of = permissions_find(r, changed, by);

    return of->admin || (of->rules != NULL && rules_grant(of->rules, permission));
}

bool permissions_require(struct permissions *r, uint64_t changed, uint64_t by,
                         enum cluster_permission permission)
{
    const struct requirement needed = requirement_of_cluster(permission);

    if (permissions_grant(r, changed, by, permission)) return true;
    denials_add(r->denials, permissions_find(r, changed, by)->by, needed.rule_word,
                needed.path);
    return r->mode == ACCESS_WATCH;
}

/* Renewals ask this and cannot wait, so it must not compile the rules of a user who has a key. */
bool permissions_known(struct permissions *r, uint64_t changed, uint64_t by)
{
    const struct permissions_of *cached = permissions_cached(r, changed, by);
    struct access_principal who;

    if (by >= PRINCIPAL_KEYS_FIRST)
        return cached != NULL ? cached->name[0] != '\0'
                              : principal_find(r->state, by, &who);
    const struct permissions_of *of = permissions_find(r, changed, by);

    return of->admin ||
           (of->rules != NULL && (by != PRINCIPAL_ANYBODY || !rules_are_empty(of->rules)));
}

struct bytes permissions_limited_user(struct permissions *r, uint64_t changed, uint64_t by)
{
    if (r->mode != ACCESS_CLOSED) return BYTES_LIT("");
    const struct permissions_of *of = permissions_find(r, changed, by);

    return of->admin || of->administers ? BYTES_LIT("") : bytes_str(of->name);
}

uint64_t permissions_since(struct permissions *r, uint64_t changed, uint64_t by)
{
    return r->mode != ACCESS_CLOSED ? 0 : permissions_find(r, changed, by)->since;
}

uint64_t permissions_compilation(struct permissions *r, uint64_t changed, uint64_t by)
{
    return r->mode == ACCESS_OPEN ? 0 : permissions_find(r, changed, by)->compilation;
}
