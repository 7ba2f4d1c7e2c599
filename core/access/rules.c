/* rules.c -- evaluates compiled rules. rules_compile.c builds them from their text. */
#include "core/access/rules_inside.h"

#include <stdlib.h>

#include "core/access/recipe_words.h"
#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/tree/path.h"
#include "core/tree/visibility.h"

/* --- the index of path components --- */

/* Components are often long and differ only near the end, so the hash covers all their bytes. */
static uint32_t slot_of(const struct rules *r, uint32_t depth, struct bytes part)
{
    uint64_t h = depth * UINT64_C(0x9e3779b97f4a7c15) + part.len;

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

/* Returns the table's entry for this component. It holds 0 if no rule has the component. */
static inline uint32_t *entry_of(const struct rules *r, uint32_t depth, struct bytes part)
{
    for (uint32_t at = slot_of(r, depth, part);; at = (at + 1) & (r->table_size - 1)) {
        const struct rule_place *p = &r->places[r->table[at]];

        if (r->table[at] == 0 || (p->depth == depth && part_equal(p->part, part)))
            return &r->table[at];
    }
}

static void places_grow(struct rules *r)
{
    r->places_cap = r->places_cap == 0 ? 16 : 2 * r->places_cap;
    r->places = mem_grow(r->places, r->places_cap * sizeof *r->places);
    r->table_size = 2 * r->places_cap;
    free(r->table);
    r->table = mem_zalloc(r->table_size * sizeof *r->table);
    for (uint32_t i = 1; i < r->places_count; i++)
        *entry_of(r, r->places[i].depth, r->places[i].part) = i;
}

/* Rules are added in order, so only the latest place of a component can be in `group`. */
static struct rule_place *place_make(struct rules *r, uint16_t depth, struct bytes part,
                                     uint16_t group)
{
    if (r->places_count == r->places_cap) places_grow(r);
    uint32_t *entry = entry_of(r, depth, part);

    if (*entry == 0 || r->places[*entry].group != group) {
        r->places[r->places_count] = (struct rule_place){
            .part = part, .depth = depth, .group = group, .next = *entry
        };
        *entry = r->places_count++;
    }
    return &r->places[*entry];
}

static inline struct rule_level *level_at(const struct rules *r, uint32_t depth)
{
    return (struct rule_level *) (void *) r->levels.ptr + depth;
}

static struct rule_level *level_make(struct rules *r, uint32_t depth)
{
    static const struct rule_level empty;

    while (r->levels.len <= depth * sizeof empty) buf_put(&r->levels, &empty, sizeof empty);
    return level_at(r, depth);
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

static void set_add(struct rule_set *set, uint16_t group, uint64_t lines)
{
    set->groups |= 1u << group;
    set->lines[group] |= lines;
}

/* The names in `own` rules are indexed like components, at depths that no path has. A name that
 * ends with a star is one deeper. */
enum { DEPTH_OF_OWN = 0xfff0, DEPTH_OF_OWN_WITH_USER = 0xfff2, DEPTH_OF_YIELDED = 0xfff4 };

static void place_names(struct rules *r, struct bytes names, uint16_t depth, uint32_t index)
{
    struct bytes word;

    while (rule_word(&names, &word)) {
        const struct own_name name = own_name_parse(word);
        const int at = (name.has_user ? DEPTH_OF_OWN_WITH_USER : depth) + name.has_star;

        place_make(r, (uint16_t) at, name.text, (uint16_t) (index / 64))->lines |=
            UINT64_C(1) << index % 64;
        if (name.has_star && name.text.len > r->own_prefix_max)
            r->own_prefix_max = name.text.len;
    }
}

static void place_rule(struct rules *r, uint32_t index)
{
    const struct line *l = &r->lines[index];
    const uint64_t bit = UINT64_C(1) << index % 64;
    const uint16_t group = (uint16_t) (index / 64);
    struct bytes path = l->path, part;
    uint16_t depth = 0;

    for (; next_part(&path, &part); depth++) {
        if (part.len == 1 && part.ptr[0] == RULE_ANY) {
            set_add(&level_make(r, depth)->any, group, bit);
        } else {
            place_make(r, depth, part, group)->lines |= bit;
        }
    }
    set_add(&level_make(r, depth)->ends, group, bit);
    set_add(&r->all, group, bit);
    place_names(r, l->owns, DEPTH_OF_OWN, index);
    r->deploys |= !l->denies && (l->owns.ptr != NULL || admits_sources(l));
}

enum { MERGE_SLOTS = 2 * RULES_MAX };

static bool have_same_scope(const struct line *a, const struct line *b)
{
    return a->denies == b->denies && a->only == b->only && bytes_equal(a->path, b->path);
}

/* A check then visits one rule for each path. `firsts` is a hash table of 1 + the index of a rule.
 * Returns true if the rule is the first of its scope. */
static bool merge_rule(struct rules *r, uint16_t firsts[MERGE_SLOTS], uint32_t index)
{
    const struct line *l = &r->lines[index];
    size_t at = hash_bytes(l->path, 0) % MERGE_SLOTS;

    while (firsts[at] != 0 && !have_same_scope(&r->lines[firsts[at] - 1], l))
        at = (at + 1) % MERGE_SLOTS;
    if (firsts[at] == 0) firsts[at] = (uint16_t) (index + 1);
    r->lines[firsts[at] - 1].merged_words |= l->words;
    return firsts[at] == index + 1;
}

/* --- checks --- */

struct said {
    uint64_t allowed, denied;
    uint32_t visits; /* of rules and their groups */
};

/* Adds the rules in one group of a set. `last` means that their path is the checked path. */
static inline void hear(struct said *s, const struct line *group, uint64_t lines, bool last)
{
    for (; lines != 0; lines &= lines - 1) {
        const struct line *l = &group[__builtin_ctzll(lines)];

        s->visits++;
        if (l->only && !last) continue;
        s->allowed |= l->denies ? 0 : l->merged_words;
        s->denied |= l->denies ? l->merged_words : 0;
    }
}

static inline void set_narrow(struct rule_set *set, int group, uint64_t lines)
{
    set->lines[group] &= lines;
    if (set->lines[group] == 0) set->groups &= ~(1u << group);
}

/* Takes the rules whose path ends here out of `matching`, and adds what they say. */
static inline void hear_ending(struct said *s, const struct rules *r,
                               struct rule_set *matching, const struct rule_set *ends,
                               bool last)
{
    for (uint32_t left = matching->groups & ends->groups; left != 0; left &= left - 1) {
        const int group = __builtin_ctz(left);

        hear(s, &r->lines[64 * group], matching->lines[group] & ends->lines[group], last);
        set_narrow(matching, group, ~ends->lines[group]);
    }
}

/* Keeps the rules that have `part` or a star at this depth. */
static inline void match_part(const struct rules *r, struct rule_set *matching,
                              uint32_t depth, struct bytes part)
{
    const struct rule_set *any = &level_at(r, depth)->any;
    uint32_t named = 0;

    for (uint32_t at = *entry_of(r, depth, part); at != 0; at = r->places[at].next) {
        const struct rule_place *p = &r->places[at];

        set_narrow(matching, p->group, p->lines | any->lines[p->group]);
        named |= 1u << p->group;
    }
    matching->groups &= named | any->groups;
    for (uint32_t left = matching->groups & ~named; left != 0; left &= left - 1)
        set_narrow(matching, __builtin_ctz(left), any->lines[__builtin_ctz(left)]);
}

/* Takes one lookup for each component, however many rules match through their wildcards. */
static inline struct said say_among(const struct rules *r, struct rule_set matching,
                                    struct bytes path)
{
    struct said s = { 0 };
    struct bytes part;

    for (uint32_t depth = 0; matching.groups != 0; depth++) {
        s.visits += 2 * (uint32_t) (31 - __builtin_clz(matching.groups));
        hear_ending(&s, r, &matching, &level_at(r, depth)->ends, path.len <= 1);
        if (matching.groups == 0 || !next_part(&path, &part)) break;
        match_part(r, &matching, depth, part);
    }
    return s;
}

static struct said say(const struct rules *r, struct bytes path)
{
    return say_among(r, r->distinct, path);
}

/* What is denied for every descendant. A rule with `only` covers a single depth, so each depth counts. */
static uint64_t denied_below(const struct rules *r, struct rule_set matching,
                             struct bytes path)
{
    static const uint8_t any = RULE_ANY;
    struct said above = { 0 };
    uint64_t denied = UINT64_MAX;
    bool is_below = false;
    struct bytes part;

    for (uint32_t depth = 0; matching.groups != 0; depth++) {
        struct rule_set ending = matching;
        struct said here = above;

        hear_ending(&here, r, &ending, &level_at(r, depth)->ends, true);
        if (is_below) denied &= here.denied;
        hear_ending(&above, r, &matching, &level_at(r, depth)->ends, false);
        is_below = is_below || !next_part(&path, &part);
        if (matching.groups != 0)
            match_part(r, &matching, depth, is_below ? bytes_of(&any, 1) : part);
    }
    return denied & above.denied;
}

/* Without these notes, each call would check the path of every allow rule. */
static void note_denials(struct rules *r, struct rule_set denying)
{
    for (uint32_t i = 0; i < r->lines_count; i++) {
        struct line *l = &r->lines[i];

        l->overruled_here = l->denies ? 0 : say_among(r, denying, l->path).denied;
        l->overruled_below = l->overruled_here == 0 || l->only
                                 ? l->overruled_here
                                 : denied_below(r, denying, l->path);
    }
}

void rules_place(struct rules *r)
{
    uint16_t firsts[MERGE_SLOTS] = { 0 };
    struct rule_set denying = { 0 };
    size_t at = 0;

    r->places_count = 1;
    places_grow(r);
    for (uint32_t i = 0; i < r->lines_count; i++) {
        r->lines[i].path.ptr = r->paths.ptr + at;
        at += r->lines[i].path.len;
        place_rule(r, i);
        if (!merge_rule(r, firsts, i)) continue;
        set_add(&r->distinct, (uint16_t) (i / 64), UINT64_C(1) << i % 64);
        if (r->lines[i].denies)
            set_add(&denying, (uint16_t) (i / 64), UINT64_C(1) << i % 64);
    }
    CHECK(at == r->paths.len);
    place_names(r, buf_bytes(&r->yielded), DEPTH_OF_YIELDED, 0);
    if (denying.groups != 0) note_denials(r, denying);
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

/* Returns the index of the first rule with this component, or `first` if that is lower. */
static uint32_t first_with_part(const struct rules *r, uint32_t depth, struct bytes part,
                                uint32_t first)
{
    for (uint32_t at = *entry_of(r, depth, part); at != 0; at = r->places[at].next) {
        const struct rule_place *p = &r->places[at];
        const uint32_t index = (uint32_t) (64 * p->group + __builtin_ctzll(p->lines));

        if (index < first) first = index;
    }
    return first;
}

static uint32_t first_with_name(const struct rules *r, uint32_t depth, struct bytes recipe,
                                uint32_t first)
{
    for (size_t len = 0; len <= recipe.len && len <= r->own_prefix_max; len++)
        first = first_with_part(r, depth + 1, bytes_of(recipe.ptr, len), first);
    return first_with_part(r, depth, recipe, first);
}

static struct bytes text_of_line(const struct rules *r, uint32_t index)
{
    return index < r->lines_count ? r->lines[index].text : (struct bytes){ 0 };
}

struct bytes rules_why_owned(const struct rules *r, struct bytes recipe)
{
    const struct bytes user = bytes_str(r->user);

    if (recipe.ptr == NULL) recipe = BYTES_LIT("");
    uint32_t first = first_with_name(r, DEPTH_OF_OWN, recipe, RULES_MAX);

    if (bytes_begin_with(recipe, user) &&
        first_with_name(r, DEPTH_OF_YIELDED, recipe, RULES_MAX) == RULES_MAX) {
        const struct bytes rest = bytes_of(recipe.ptr + user.len, recipe.len - user.len);

        first = first_with_name(r, DEPTH_OF_OWN_WITH_USER, rest, first);
    }
    return text_of_line(r, first);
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

/* V2 of visibility.h. */
static bool withholds_version(const struct rules *r, uint64_t recipe, struct bytes path)
{
    const struct bytes config = visibility_config_of(path);

    return config.len > 0 &&
           !permits(say(r, config), asked(recipe, PERMISSION_WRITE, config));
}

bool rules_may(const struct rules *r, uint64_t recipe, enum permission right,
               struct bytes path)
{
    return rules_may_metered(r, recipe, right, path, NULL);
}

bool rules_may_metered(const struct rules *r, uint64_t recipe, enum permission right,
                       struct bytes path, uint64_t *steps)
{
    enum { VISITS_OF_A_STEP = 6 };
    const struct said s = say(r, path);

    if (steps != NULL) *steps += s.visits / VISITS_OF_A_STEP;
    return (permits(s, asked(recipe, right, path)) &&
            (right != PERMISSION_READ || !withholds_version(r, recipe, path))) ||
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

bool rules_name_part(const struct rules *r, uint32_t depth, struct bytes part)
{
    return *entry_of(r, depth, part) != 0;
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

bool rules_recipe_word_at(const struct rules *r, uint32_t index, struct bytes *word)
{
    if (index < r->recipes_count) *word = r->recipes[index];
    return index < r->recipes_count;
}

/* --- calls --- */

/* The server supplies functions named FUNCTION.SUFFIX, which have the rules of FUNCTION. */
uint64_t rules_function(const struct rules *r, struct bytes recipe, struct bytes function)
{
    uint64_t words = 0;

    if (r->recipes_count > 0 && function.len > 0) function = bytes_cut(&function, '.');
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
static bool is_overruled(const struct line *l, uint64_t words)
{
    return (l->overruled_here & words) != 0 && (l->overruled_below & words) != 0;
}

/* True if some node has an allow rule for a name in `wanted`, and no deny rule for any name
 * in `undenied`. Both arguments are bit masks of permissions and recipes. */
static bool allow_somewhere(const struct rules *r, uint64_t wanted, uint64_t undenied)
{
    for (uint32_t i = 0; wanted != 0 && i < r->lines_count; i++) {
        const struct line *l = &r->lines[i];

        if (!l->denies && (l->words & wanted) != 0 && !is_overruled(l, undenied))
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

static struct bytes first_line(const struct rules *r, bool denies, uint64_t words,
                               struct bytes path)
{
    struct rule_set matching = r->all;
    uint32_t first = RULES_MAX;
    struct bytes part;

    for (uint32_t depth = 0; matching.groups != 0; depth++) {
        const struct rule_set *ends = &level_at(r, depth)->ends;

        for (uint32_t left = matching.groups & ends->groups; left != 0; left &= left - 1) {
            const int group = __builtin_ctz(left);

            for (uint64_t lines = matching.lines[group] & ends->lines[group]; lines != 0;
                 lines &= lines - 1) {
                const uint32_t i = (uint32_t) (64 * group + __builtin_ctzll(lines));
                const struct line *l = &r->lines[i];

                if (i < first && l->denies == denies && (l->words & words) != 0 &&
                    (!l->only || path.len <= 1))
                    first = i;
            }
        }
        if (!next_part(&path, &part)) break;
        match_part(r, &matching, depth, part);
    }
    return text_of_line(r, first);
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

bool rules_path_at(const struct rules *r, uint32_t index, struct bytes *path)
{
    if (index < r->lines_count) *path = r->lines[index].path;
    return index < r->lines_count;
}
