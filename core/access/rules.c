#include "core/access/rules.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/access/key.h"
#include "core/access/recipe_words.h"
#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/tree/path.h"

enum { RECIPES_MAX = 64 - PERMISSIONS_COUNT };

/* One part of the path of some rules, and what they say. */
struct rule_place {
    uint32_t parent; /* index of the part before it */
    struct bytes part;
    uint64_t allowed, denied;           /* here and below */
    uint64_t allowed_here, denied_here; /* by rules with `only` */
    bool any_below;                     /* a part behind this one is a star */
    bool ends;                          /* no part is behind it */
};

struct line {
    bool denies, only;
    uint64_t words;
    struct bytes text, path;
    struct bytes owns; /* the names in an `own` rule; else null */
};

struct rules {
    struct rule_place *places; /* the first is the root */
    uint32_t places_count, places_cap;
    uint32_t *table; /* of indexes, by parent and part; 0: nothing is there */
    uint32_t table_size;
    struct line *lines;
    uint32_t lines_count;
    struct bytes recipes[RECIPES_MAX];
    uint32_t recipes_count;
    char user[ACCESS_NAME_MAX + 1];
    bool deploys;            /* some rule could allow storing a recipe */
    struct buf texts, paths; /* all that lines and recipes borrow from */
};

/* --- the tree of parts --- */

/* Few parts, often long ones: their ends differ. */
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

/* 0: no rule has that part there. */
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

/* Takes the next part off a path that begins with a slash; false at its end. */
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

/* --- asking --- */

struct said {
    uint64_t allowed, denied;
};

static inline void hear(struct said *s, const struct rule_place *p, bool last)
{
    s->allowed |= p->allowed | (last ? p->allowed_here : 0);
    s->denied |= p->denied | (last ? p->denied_here : 0);
}

/* Where stars stand a path has more than one way through the rules. */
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

/* What is asked for in truth: the words of which one has to be allowed, and none denied. */
static uint64_t asked(uint64_t recipe, enum permission right, struct bytes path)
{
    return path_is_reserved(path) || right == PERMISSION_ADMIN ? PERMISSION_ADMIN
                                                               : right | recipe;
}

/* The words that decide: those asked for, and `admin` unless one of them is allowed. */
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

/* The cluster permission that opens the backup nodes to this action, or CLUSTER_ADMIN. */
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
    for (uint32_t i = 0; r->deploys && i < r->lines_count; i++) {
        if (own_names_match(r->lines[i].owns, bytes_str(r->user), recipe))
            return r->lines[i].text;
    }
    return (struct bytes){ 0 };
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

/* Whoever deploys a recipe may use its nodes, and list the recipes and the migrations. */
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

/* The words that name single functions of the recipe. */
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

/* Whether one of the words is denied on every node that the line applies to. */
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

/* Whether a rule allows one of `wanted` on a node where none of `undenied` is denied. */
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

/* --- why --- */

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

/* --- reading the text --- */

/* 0: there are too many. */
static uint64_t recipe_word(struct rules *r, struct bytes name)
{
    const uint64_t known = rules_recipe(r, name);

    if (known != 0) return known;
    if (r->recipes_count == RECIPES_MAX) return 0;
    r->recipes[r->recipes_count++] = name;
    return UINT64_C(1) << (PERMISSIONS_COUNT + r->recipes_count - 1);
}

static void tell(const struct rule_reader *reader, struct buf *why, const char *text,
                 struct bytes word)
{
    char line[400];

    snprintf(line, sizeof line, "line %u: `%.*s` %s", reader->line,
             (int) (word.len > 80 ? 80 : word.len), (const char *) word.ptr, text);
    buf_clear(why);
    buf_put_bytes_raw(why, bytes_str(line));
}

static const char LEVEL_TOO_LOW[] =
    "requires format level 3: run `tidelock upgrade finish`";

static bool own_read(const struct rule_reader *reader, const struct rules_source *source,
                     struct line *l, struct buf *why)
{
    struct bytes names = l->owns, name = BYTES_LIT("own");
    const char *wrong = source->before_level_3 ? LEVEL_TOO_LOW : NULL;

    if (l->denies) {
        wrong =
            "cannot be used in a deny rule. To end a user's ownership of recipes, remove "
            "the `allow own` rule. To stop the user from changing one recipe, write "
            "`deny admin /tidelock/recipes/NAME`";
    }
    while (wrong == NULL && rule_word(&names, &name)) {
        if (own_name_is_valid(name)) continue;
        wrong = "is not a recipe name or a prefix such as pay_*. Only those may follow "
                "`allow own`, as in `allow own pay_* /apps/pay`. Put other permissions "
                "in a separate rule";
    }
    if (wrong != NULL) tell(reader, why, wrong, name);
    l->words = PERMISSION_DATA;
    return wrong == NULL;
}

static bool names_function(struct bytes word)
{
    struct bytes recipe, function;

    recipe_word_split(word, &recipe, &function);
    return function.ptr != NULL;
}

/* Explains a word that names no permission, recipe or function. */
static const char *unknown_word(struct bytes word)
{
    if (names_function(word))
        return "is not a function that clients can call: check its name";
    if (bytes_equal(word, BYTES_LIT("own")))
        return "is misplaced or has no recipe names after it: write an ownership rule as "
               "`allow own RECIPE... PATH`";
    return "is not a permission or a recipe. The permissions are read, create, write, "
           "delete, admin, own, backup and monitor. To see the recipes, run `tidelock "
           "recipe list`";
}

static bool words_read(struct rules *r, const struct rule_reader *reader,
                       const struct rules_source *source, struct line *l, struct buf *why)
{
    struct bytes words = reader->rule.words, word;

    l->owns = own_names(words);
    if (l->owns.ptr != NULL) return own_read(reader, source, l, why);
    while (rule_word(&words, &word)) {
        const enum permission right = right_of(word);
        const bool known =
            right != 0 || source->is_recipe == NULL || source->is_recipe(source->ctx, word);

        enum cluster_permission cluster;
        const bool is_cluster = right == 0 && cluster_permission_of_word(word, &cluster);

        if (!known && cluster_permission_find(word, &cluster)) {
            tell(reader, why,
                 "is not a recipe. If you mean the cluster-wide permission, write @ "
                 "before the name, as in `allow @backup /`",
                 word);
            return false;
        }
        if (is_cluster && !path_is_root(l->path)) {
            tell(reader, why,
                 "applies to the whole cluster, so the path in this rule "
                 "must be /",
                 word);
            return false;
        }
        if (!known && !is_cluster) {
            tell(reader, why, unknown_word(word), word);
            return false;
        }
        if (source->before_level_3 && names_function(word)) {
            tell(reader, why, LEVEL_TOO_LOW, word);
            return false;
        }
        const uint64_t bit = right != 0 ? (uint64_t) right : recipe_word(r, word);
        if (bit == 0) {
            tell(reader, why,
                 "cannot be added: one user's rules can name at most 59 different "
                 "recipes and functions",
                 word);
            return false;
        }
        l->words |= bit;
    }
    return true;
}

/* Below /tidelock there is one right, and the others would only seem to help. */
static bool fits_reserved(const struct rule_reader *reader, const struct line *l,
                          struct buf *why)
{
    if (!path_is_reserved(l->path) || l->words == PERMISSION_ADMIN) return true;
    tell(reader, why,
         "is a path reserved for the servers: a rule for this path may name only the "
         "`admin` permission",
         l->path);
    return false;
}

static bool line_add(struct rules *r, struct rule_reader *reader,
                     const struct rules_source *source, struct buf *paths, struct buf *why)
{
    struct rule *rule = &reader->rule;
    struct line l = { .denies = rule->kind == RULE_DENY,
                      .only = rule->only,
                      .text = rule->text,
                      .path = buf_bytes(&rule->path) };

    if (!words_read(r, reader, source, &l, why) || !fits_reserved(reader, &l, why))
        return false;
    if (r->lines_count == RULES_MAX) {
        tell(reader, why,
             "exceeds the limit of 1000 rules per user; inherited rules count toward this "
             "limit",
             l.text);
        return false;
    }
    if ((r->lines_count & (r->lines_count - 1)) == 0) {
        r->lines =
            mem_grow(r->lines, (r->lines_count == 0 ? 1 : 2 * r->lines_count) * sizeof l);
    }
    /* Where the path will stand is known when all are read: until then, how far in. */
    l.path = bytes_of(NULL, rule->path.len);
    buf_put_bytes_raw(paths, buf_bytes(&rule->path));
    r->lines[r->lines_count++] = l;
    return true;
}

/* Reads one user's text as the rules of `user`. */
static bool text_read(struct rules *r, struct bytes text, struct bytes user, bool strict,
                      const struct rules_source *source, struct buf *why)
{
    struct rule_reader reader;
    bool good = true;

    rule_reader_init(&reader, text, user);
    reader.strict = strict;
    while (good && rule_next(&reader)) {
        if (reader.rule.kind != RULE_LIKE)
            good = line_add(r, &reader, source, &r->paths, why);
    }
    if (reader.mistake[0] != '\0') {
        buf_clear(why);
        buf_put_bytes_raw(why, bytes_str(reader.mistake));
        good = false;
    }
    rule_reader_fini(&reader);
    return good;
}

/* --- inheritance --- */

/* The users whose rules apply, each once. The first is the user itself. */
struct ancestry {
    struct buf users; /* of struct ancestor */
    bool strict;      /* a cycle or a missing user is an error */
    struct buf *why;
};

struct ancestor {
    char name[ACCESS_NAME_MAX + 1];
    unsigned line; /* of the user's own `like` that leads here */
};

static size_t ancestors_count(const struct ancestry *a)
{
    return a->users.len / sizeof(struct ancestor);
}

static struct ancestor *ancestor_at(const struct ancestry *a, size_t index)
{
    return (struct ancestor *) (void *) a->users.ptr + index;
}

static bool ancestry_fail(struct ancestry *a, unsigned line, struct bytes name,
                          const char *text)
{
    tell(&(struct rule_reader){ .line = line }, a->why, text, name);
    return false;
}

static bool ancestry_add(struct ancestry *a, struct bytes name, unsigned line)
{
    struct ancestor added = { .line = line };

    for (size_t i = 0; i < ancestors_count(a); i++) {
        if (!bytes_equal(name, bytes_str(ancestor_at(a, i)->name))) continue;
        return i > 0 || !a->strict ||
               ancestry_fail(a, line, name,
                             "would create an inheritance cycle: a user cannot inherit its "
                             "own rules, directly or through other users");
    }
    if (ancestors_count(a) > RULES_INHERITED_MAX) {
        return ancestry_fail(a, line, name,
                             "cannot be added: a user can inherit rules from at most 1000 "
                             "users");
    }
    snprintf(added.name, sizeof added.name, "%.*s", (int) name.len,
             (const char *) name.ptr);
    buf_put(&a->users, &added, sizeof added);
    return true;
}

/* Adds the users that `text` inherits from. Syntax errors are left to text_read(). */
static bool ancestry_follow(struct ancestry *a, struct bytes text, unsigned line)
{
    struct rule_reader reader;
    bool good = true;
    const struct ancestor user = *ancestor_at(a, 0); /* the list grows meanwhile */

    rule_reader_init(&reader, text, bytes_str(user.name));
    while (good && rule_next(&reader)) {
        if (reader.rule.kind == RULE_LIKE)
            good = ancestry_add(a, reader.rule.like, line != 0 ? line : reader.line);
    }
    rule_reader_fini(&reader);
    return good;
}

/* Copies the text of every ancestor into r->texts, from which the rules borrow. */
static bool texts_gather(struct rules *r, struct ancestry *a, struct bytes text,
                         const struct rules_source *source)
{
    buf_put_bytes(&r->texts, text);
    if (!ancestry_follow(a, text, 0)) return false;
    for (size_t i = 1; i < ancestors_count(a); i++) {
        const struct ancestor parent = *ancestor_at(a, i);
        const struct bytes name = bytes_str(parent.name);

        if (!source->text_of(source->ctx, name, &text)) {
            if (a->strict) {
                return ancestry_fail(
                    a, parent.line, name,
                    "is not a user: add it first with `tidelock user add`");
            }
            text = BYTES_LIT("");
        }
        buf_put_bytes(&r->texts, text);
        if (!ancestry_follow(a, text, parent.line)) return false;
    }
    return true;
}

bool rules_inherit_from(struct bytes text, struct bytes parent)
{
    struct rule_reader reader;
    bool found = false;

    rule_reader_init(&reader, text, parent);
    while (!found && rule_next(&reader))
        found = reader.rule.kind == RULE_LIKE && bytes_equal(reader.rule.like, parent);
    rule_reader_fini(&reader);
    return found;
}

bool rules_spell_cluster_words(struct bytes line, const struct rules_source *source,
                               struct buf *out)
{
    const uint8_t *copied = line.ptr;
    enum cluster_permission cluster;
    struct rule_reader reader;
    struct bytes words = { 0 }, word;

    buf_clear(out);
    rule_reader_init(&reader, line, BYTES_LIT("user"));
    if (rule_next(&reader) && own_names(reader.rule.words).ptr == NULL)
        words = reader.rule.words;
    while (words.len > 0 && rule_word(&words, &word)) {
        if (!cluster_permission_find(word, &cluster) || cluster == CLUSTER_ADMIN) continue;
        if (source != NULL && source->is_recipe(source->ctx, word)) continue;
        buf_put(out, copied, (size_t) (word.ptr - copied));
        buf_put_u8(out, '@');
        copied = word.ptr;
    }
    buf_put(out, copied, (size_t) (line.ptr + line.len - copied));
    rule_reader_fini(&reader);
    return out->len != line.len;
}

/* --- all of it --- */

static bool rules_read(struct rules *r, struct bytes text, struct bytes user, bool strict,
                       const struct rules_source *source, struct buf *why)
{
    struct ancestry a = { .strict = strict, .why = why };
    bool good = ancestry_add(&a, user, 0) && texts_gather(r, &a, text, source);
    struct reader texts = reader_of(buf_bytes(&r->texts));

    /* Owners remove recipes and functions, which must not prevent changes to other rules. */
    const struct rules_source any_name = { 0 };

    snprintf(r->user, sizeof r->user, "%.*s", (int) user.len, (const char *) user.ptr);
    for (size_t i = 0; good && reader_left(&texts) > 0; i++) {
        good = text_read(r, read_bytes(&texts, SIZE_MAX), user, strict && i == 0,
                         i == 0 ? source : &any_name, why);
        if (!good && i > 0)
            buf_printf(why, " (in the rules of %s)", ancestor_at(&a, i)->name);
    }
    buf_fini(&a.users);
    return good;
}

static void rules_place(struct rules *r)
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

void rules_free(struct rules *r)
{
    if (r == NULL) return;
    buf_fini(&r->texts);
    buf_fini(&r->paths);
    free(r->places);
    free(r->table);
    free(r->lines);
    free(r);
}

struct rules *rules_new(struct bytes text, struct bytes user,
                        const struct rules_source *source)
{
    /* What was a recipe when the rule was written may have gone. */
    const struct rules_source any = { .ctx = source->ctx, .text_of = source->text_of };
    struct rules *r = mem_zalloc(sizeof *r);
    struct buf why = { 0 };
    const bool good = rules_read(r, text, user, false, &any, &why);

    buf_fini(&why);
    if (!good) {
        rules_free(r);
        return NULL;
    }
    rules_place(r);
    return r;
}

bool rules_check(struct bytes text, struct bytes user, const struct rules_source *source,
                 struct buf *why)
{
    struct rules r = { 0 };
    bool good = text.len <= RULES_BYTES_MAX;

    buf_clear(why);
    if (good) good = rules_read(&r, text, user, true, source, why);
    else buf_put_bytes_raw(why, BYTES_LIT("the rules of one user must not exceed 64 KiB"));
    buf_fini(&r.texts);
    buf_fini(&r.paths);
    free(r.lines);
    return good;
}
