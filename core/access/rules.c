/* rules.c -- evaluates compiled rules. rules_compile.c builds them from their text. */
#include "core/access/rules_inside.h"

#include <stdlib.h>

#include "core/access/recipe_words.h"
#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/tree/path.h"

/* --- the tree of path components --- */

/* Components are often long and differ only near the end, so the hash covers all their bytes. */
static uint32_t slot_of(const struct rules *r, uint32_t parent, struct bytes part)
{
    uint64_t h = parent * UINT64_C(0x9e3779b97f4a7c15) + part.len;

    for (size_t i = 0; i + 8 <= part.len; i += 8) {
        h = (h ^ get_u64(part.ptr + i)) * UINT64_C(0xff51afd7ed558ccd);
        h ^= h >> 32;
    }
    for (size_t i = part.len & ~(size_t) 7; i < part.len; i++)
        h = (h ^ part.ptr[i]) * 0x100000001b3;
    return (uint32_t) (h ^ h >> 32) & (r->table_size - 1);
}

static inline bool part_equal(struct bytes a, struct bytes b)
{
    return a.len == b.len && memcmp(a.ptr, b.ptr, a.len) == 0;
}

/* Returns 0 if no rule has this component below `parent`. */
static uint32_t place_find(const struct rules *r, uint32_t parent, struct bytes part)
{
    for (uint32_t at = slot_of(r, parent, part);; at = (at + 1) & (r->table_size - 1)) {
        const struct rule_place *p = &r->places[r->table[at]];

        if (r->table[at] == 0) return 0;
        if (p->parent == parent && part_equal(p->part, part)) return r->table[at];
    }
}

static void table_grow(struct rules *r)
{
    r->table_size *= 2;
    free(r->table);
    r->table = mem_zalloc(r->table_size * sizeof *r->table);
    for (uint32_t i = 1; i < r->places_count; i++) {
        uint32_t at = slot_of(r, r->places[i].parent, r->places[i].part);

        while (r->table[at] != 0) at = (at + 1) & (r->table_size - 1);
        r->table[at] = i;
    }
}

static uint32_t place_make(struct rules *r, uint32_t parent, struct bytes part)
{
    const uint32_t found = place_find(r, parent, part);

    if (found != 0) return found;
    if (r->places_count == r->places_cap) {
        r->places_cap *= 2;
        r->places = mem_grow(r->places, r->places_cap * sizeof *r->places);
    }
    r->places[r->places_count++] =
        (struct rule_place){ .parent = parent, .part = part, .ends = true };
    r->places[parent].ends = false;
    if (part.len == 1 && part.ptr[0] == RULE_ANY) r->places[parent].any_below = true;
    if (2 * r->places_count >= r->table_size) {
        table_grow(r);
    } else {
        uint32_t at = slot_of(r, parent, part);

        while (r->table[at] != 0) at = (at + 1) & (r->table_size - 1);
        r->table[at] = r->places_count - 1;
    }
    return r->places_count - 1;
}

/* Removes the first component from a path that begins with a slash. Returns false if no
 * component is left. */
static inline bool next_part(struct bytes *path, struct bytes *part)
{
    if (path->len <= 1) return false;
    const uint8_t *from = path->ptr + 1, *end = path->ptr + path->len;
    const uint8_t *at = from;

    while (at < end && *at != '/') at++;
    *part = bytes_of(from, (size_t) (at - from));
    *path = bytes_of(at, (size_t) (end - at));
    return true;
}

static bool admits_sources(const struct line *l)
{
    return (l->words & PERMISSION_ADMIN) != 0 &&
           (path_is_within(l->path, BYTES_LIT(RECIPE_SOURCES)) ||
            path_is_within(BYTES_LIT(RECIPE_SOURCES), l->path));
}

static void place_rule(struct rules *r, const struct line *l)
{
    struct bytes path = l->path, part;
    uint32_t at = 0;

    while (next_part(&path, &part)) at = place_make(r, at, part);
    struct rule_place *p = &r->places[at];
    uint64_t *words = l->denies ? l->only ? &p->denied_here : &p->denied
                      : l->only ? &p->allowed_here
                                : &p->allowed;
    *words |= l->words;
    r->deploys |= !l->denies && (l->owns.ptr != NULL || admits_sources(l));
}

void rules_place(struct rules *r)
{
    size_t at = 0;

    r->places_cap = 16;
    r->places = mem_alloc(r->places_cap * sizeof *r->places);
    r->places[r->places_count++] = (struct rule_place){ .ends = true };
    r->table_size = 32;
    r->table = mem_zalloc(r->table_size * sizeof *r->table);
    for (uint32_t i = 0; i < r->lines_count; i++) {
        r->lines[i].path.ptr = r->paths.ptr + at;
        at += r->lines[i].path.len;
        place_rule(r, &r->lines[i]);
    }
    CHECK(at == r->paths.len);
}

/* --- checks --- */

struct said {
    uint64_t allowed, denied;
};

static inline void hear(struct said *s, const struct rule_place *p, bool last)
{
    s->allowed |= p->allowed | (last ? p->allowed_here : 0);
    s->denied |= p->denied | (last ? p->denied_here : 0);
}

/* With wildcards, a path can match several branches of the tree. */
static void say_many(const struct rules *r, uint32_t from, struct bytes path,
                     struct said *s)
{
    static const uint8_t any = RULE_ANY;
    struct bytes part;
    uint32_t at;

    hear(s, &r->places[from], path.len <= 1);
    if (r->places[from].ends || !next_part(&path, &part)) return;
    at = place_find(r, from, part);
    if (at != 0) say_many(r, at, path, s);
    at = r->places[from].any_below ? place_find(r, from, bytes_of(&any, 1)) : 0;
    if (at != 0) say_many(r, at, path, s);
}

static struct said say(const struct rules *r, struct bytes path)
{
    struct said s = { 0 };
    struct bytes part;
    uint32_t at = 0;

    for (;;) {
        const struct rule_place *p = &r->places[at];

        if (p->any_below) {
            say_many(r, at, path, &s);
            return s;
        }
        hear(&s, p, path.len <= 1);
        if (p->ends || !next_part(&path, &part)) return s;
        at = place_find(r, at, part);
        if (at == 0) return s;
    }
}

/* Returns a bit mask of the permission and recipe names that can authorize this action. The
 * action is allowed if the rules allow at least one of them and deny none. */
static uint64_t asked(uint64_t recipe, enum permission right, struct bytes path)
{
    return path_is_reserved(path) || right == PERMISSION_ADMIN ? PERMISSION_ADMIN
                                                               : right | recipe;
}

/* Returns the bit mask of the permissions and recipes whose rules decide the action.
 * Normally that is `words`. If nothing in `words` is allowed but `admin` is, `admin` is
 * added, because it includes the other permissions. A `deny admin` rule thus affects only
 * actions that depend on `admin`. */
static uint64_t deciding(struct said s, uint64_t words)
{
    return (s.allowed & words) != 0 ? words : words | (s.allowed & PERMISSION_ADMIN);
}

static bool permits(struct said s, uint64_t words)
{
    words = deciding(s, words);
    return (s.allowed & words) != 0 && (s.denied & words) == 0;
}

const char *cluster_permission_name(enum cluster_permission permission)
{
    static const char *const names[CLUSTER_PERMISSIONS] = { "admin", "backup", "monitor" };

    return names[permission];
}

bool cluster_permission_find(struct bytes word, enum cluster_permission *permission)
{
    for (*permission = 0; *permission < CLUSTER_PERMISSIONS; (*permission)++) {
        if (bytes_equal(word, bytes_str(cluster_permission_name(*permission)))) return true;
    }
    return false;
}

const char *cluster_permission_word(enum cluster_permission permission)
{
    static const char *const words[CLUSTER_PERMISSIONS] = { "admin", "@backup",
                                                            "@monitor" };

    return words[permission];
}

bool cluster_permission_of_word(struct bytes word, enum cluster_permission *permission)
{
    for (*permission = 0; *permission < CLUSTER_PERMISSIONS; (*permission)++) {
        if (bytes_equal(word, bytes_str(cluster_permission_word(*permission)))) return true;
    }
    return false;
}

static uint64_t cluster_word(const struct rules *r, enum cluster_permission permission)
{
    if (permission == CLUSTER_ADMIN) return PERMISSION_ADMIN;
    return rules_recipe(r, bytes_str(cluster_permission_word(permission)));
}

bool rules_grant(const struct rules *r, enum cluster_permission permission)
{
    return permits(say(r, BYTES_LIT("/")), cluster_word(r, permission));
}

/* Returns CLUSTER_BACKUP or CLUSTER_MONITOR if `path` is within RULES_BACKUP_NODES and that
 * cluster permission allows the action. The result CLUSTER_ADMIN means that neither of them
 * applies. */
static enum cluster_permission backup_nodes_permission(const struct rules *r, struct said s,
                                                       enum permission right,
                                                       struct bytes path)
{
    if (!path_is_within(path, BYTES_LIT(RULES_BACKUP_NODES)) ||
        (s.denied & PERMISSION_ADMIN) != 0)
        return CLUSTER_ADMIN;
    if (rules_grant(r, CLUSTER_BACKUP)) return CLUSTER_BACKUP;
    return right == PERMISSION_READ && rules_grant(r, CLUSTER_MONITOR) ? CLUSTER_MONITOR
                                                                       : CLUSTER_ADMIN;
}

struct bytes rules_why_owned(const struct rules *r, struct bytes recipe)
{
    struct bytes user = { 0 };

    if (!own_names_match(buf_bytes(&r->yielded), user, recipe)) user = bytes_str(r->user);
    for (uint32_t i = 0; r->deploys && i < r->lines_count; i++) {
        if (own_names_match(r->lines[i].owns, user, recipe)) return r->lines[i].text;
    }
    return (struct bytes){ 0 };
}

void rules_put_own_names(const struct rules *r, struct buf *out)
{
    for (uint32_t i = 0; i < r->lines_count; i++) {
        if (r->lines[i].owns.ptr == NULL) continue;
        buf_put_bytes_raw(out, r->lines[i].owns);
        buf_put_u8(out, ' ');
    }
}

bool rules_deploy(const struct rules *r, struct bytes recipe)
{
    struct buf path = { 0 };

    if (!r->deploys) return false;
    path_join(&path, BYTES_LIT(RECIPE_SOURCES), recipe);
    const struct said s = say(r, buf_bytes(&path));

    buf_fini(&path);
    if ((s.denied & PERMISSION_ADMIN) != 0) return false;
    return (s.allowed & PERMISSION_ADMIN) != 0 || rules_why_owned(r, recipe).ptr != NULL;
}

bool rules_deploy_some(const struct rules *r)
{
    return r->deploys;
}

/* A user who may deploy a recipe may also access the nodes that store the recipe, and may list
 * all recipes and migrations. */
static bool deployer_may(const struct rules *r, struct said s, enum permission right,
                         struct bytes path)
{
    if (!r->deploys || (s.denied & PERMISSION_ADMIN) != 0) return false;
    if (bytes_equal(path, BYTES_LIT(RECIPE_SOURCES)) ||
        bytes_equal(path, BYTES_LIT(RECIPE_MIGRATIONS)))
        return right == PERMISSION_READ;
    const struct bytes recipe = recipe_of_node(path, right);

    return recipe.ptr != NULL && rules_deploy(r, recipe);
}

bool rules_may(const struct rules *r, uint64_t recipe, enum permission right,
               struct bytes path)
{
    const struct said s = say(r, path);

    return permits(s, asked(recipe, right, path)) ||
           backup_nodes_permission(r, s, right, path) != CLUSTER_ADMIN ||
           deployer_may(r, s, right, path);
}

bool rules_hide(const struct rules *r, uint64_t recipe, struct bytes path)
{
    if (bytes_begin_with(path, BYTES_LIT(RECIPE_SOURCES "/")) ||
        bytes_begin_with(path, BYTES_LIT(RECIPE_MIGRATIONS "/")))
        return !rules_may(r, recipe, PERMISSION_READ, path);
    return (say(r, path).denied & asked(recipe, PERMISSION_READ, path)) != 0;
}

bool rules_are_empty(const struct rules *r)
{
    bool empty = true;

    for (uint32_t i = 0; i < r->lines_count; i++) empty = empty && r->lines[i].denies;
    return empty;
}

uint64_t rules_recipe(const struct rules *r, struct bytes name)
{
    for (uint32_t i = 0; i < r->recipes_count; i++) {
        if (bytes_equal(r->recipes[i], name)) return UINT64_C(1) << (PERMISSIONS_COUNT + i);
    }
    return 0;
}

/* --- calls --- */

uint64_t rules_function(const struct rules *r, struct bytes recipe, struct bytes function)
{
    uint64_t words = 0;

    for (uint32_t i = 0; i < r->recipes_count; i++) {
        if (recipe_word_names(r->recipes[i], recipe, function))
            words |= UINT64_C(1) << (PERMISSIONS_COUNT + i);
    }
    return words;
}

/* Returns a bit mask of the recipe's functions that the rules name individually. */
static uint64_t functions_of(const struct rules *r, struct bytes recipe)
{
    struct bytes its_recipe, function;
    uint64_t words = 0;

    for (uint32_t i = 0; i < r->recipes_count; i++) {
        recipe_word_split(r->recipes[i], &its_recipe, &function);
        if (function.ptr != NULL && bytes_equal(its_recipe, recipe))
            words |= UINT64_C(1) << (PERMISSIONS_COUNT + i);
    }
    return words;
}

/* True if the allow rule `l` has no effect, because every node that it covers is also
 * covered by a deny rule. Only deny rules that name a permission or recipe in the bit mask
 * `words` are considered. */
static bool is_overruled(const struct rules *r, const struct line *l, uint64_t words)
{
    struct buf below = { 0 };

    if ((say(r, l->path).denied & words) == 0) return false;
    if (l->only) return true;
    path_join(&below, l->path, bytes_of(&(uint8_t){ RULE_ANY }, 1));
    const bool denied = (say(r, buf_bytes(&below)).denied & words) != 0;

    buf_fini(&below);
    return denied;
}

/* True if some node has an allow rule for a name in `wanted`, and no deny rule for any name
 * in `undenied`. Both arguments are bit masks of permissions and recipes. */
static bool allow_somewhere(const struct rules *r, uint64_t wanted, uint64_t undenied)
{
    for (uint32_t i = 0; wanted != 0 && i < r->lines_count; i++) {
        const struct line *l = &r->lines[i];

        if (!l->denies && (l->words & wanted) != 0 && !is_overruled(r, l, undenied))
            return true;
    }
    return false;
}

bool rules_may_call(const struct rules *r, struct bytes recipe, struct bytes function,
                    bool has_owner)
{
    if (r == NULL) return false;
    const uint64_t words = rules_function(r, recipe, function);

    if (allow_somewhere(r, words, words) || rules_deploy(r, recipe)) return true;
    if (has_owner || allow_somewhere(r, functions_of(r, recipe), 0)) return false;
    return allow_somewhere(r, PERMISSION_DATA | PERMISSION_ADMIN, words);
}

/* --- explanations --- */

static bool line_holds(const struct line *l, struct bytes path)
{
    struct bytes rule = l->path, want, part;

    while (next_part(&rule, &want)) {
        if (!next_part(&path, &part)) return false;
        if (!part_equal(want, part) && !(want.len == 1 && want.ptr[0] == RULE_ANY))
            return false;
    }
    return !l->only || path.len <= 1;
}

static struct bytes first_line(const struct rules *r, bool denies, uint64_t words,
                               struct bytes path)
{
    for (uint32_t i = 0; i < r->lines_count; i++) {
        const struct line *l = &r->lines[i];

        if (l->denies == denies && (l->words & words) != 0 && line_holds(l, path))
            return l->text;
    }
    return (struct bytes){ 0 };
}

static struct bytes deciding_line(const struct rules *r, uint64_t words, struct bytes path)
{
    words = deciding(say(r, path), words);
    const struct bytes denied = first_line(r, true, words, path);

    return denied.ptr != NULL ? denied : first_line(r, false, words, path);
}

struct bytes rules_why_granted(const struct rules *r, enum cluster_permission permission)
{
    return deciding_line(r, cluster_word(r, permission), BYTES_LIT("/"));
}

struct bytes rules_why(const struct rules *r, uint64_t recipe, enum permission right,
                       struct bytes path)
{
    const enum cluster_permission through =
        backup_nodes_permission(r, say(r, path), right, path);

    if (through != CLUSTER_ADMIN) return rules_why_granted(r, through);
    const struct bytes line = deciding_line(r, asked(recipe, right, path), path);
    const struct bytes of_node = recipe_of_node(path, right);

    return line.ptr == NULL && of_node.ptr != NULL ? rules_why_owned(r, of_node) : line;
}
