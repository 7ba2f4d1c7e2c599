/* rules_compile.c -- validates the text of a user's rules, and compiles it together with the
 * rules that the user inherits. See rules.h. */
#include "core/access/rules_inside.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/access/recipe_words.h"
#include "core/base/hash.h"
#include "core/tree/path.h"

/* --- reading the text --- */

/* Returns the recipe's bit, or 0 if the rules name too many recipes. */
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

static bool own_read(const struct rule_reader *reader, struct line *l, struct buf *why)
{
    struct bytes names = l->owns, name = BYTES_LIT("own");
    const char *wrong = NULL;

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
        return "is not a function that clients can call: check its name, or deploy its "
               "recipe first";
    if (bytes_equal(word, BYTES_LIT("own")))
        return "is misplaced or has no recipe names after it: write an ownership rule as "
               "`allow own RECIPE... PATH`";
    return "is not a permission or a recipe. The permissions are read, create, write, "
           "delete, admin, own, backup and monitor. Deploy a recipe before you name it; "
           "`tidelock recipe list` shows the deployed ones";
}

static bool words_read(struct rules *r, const struct rule_reader *reader,
                       const struct rules_source *source, struct line *l, struct buf *why)
{
    struct bytes words = reader->rule.words, word;

    l->owns = own_names(words);
    if (l->owns.ptr != NULL) return own_read(reader, l, why);
    while (rule_word(&words, &word)) {
        const enum permission right = right_of(word);
        const bool known =
            right != 0 || source->is_recipe == NULL || rules_recipe(r, word) != 0 ||
            source->is_recipe(source->ctx, word); /* this may load the recipe */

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

/* Only `admin` has an effect below /tidelock, so a rule with other permissions there is
 * rejected. */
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

/* Inherited text is only borrowed. Its comments and `like` lines are not kept. */
static void rule_keep_text(struct rules *r, struct rule *rule)
{
    uint8_t *copy = mem_alloc(rule->text.len);

    memcpy(copy, rule->text.ptr, rule->text.len);
    buf_put(&r->texts, &copy, sizeof copy);
    rule->words.ptr = copy + (rule->words.ptr - rule->text.ptr);
    rule->text.ptr = copy;
}

static bool line_add(struct rules *r, struct rule_reader *reader,
                     const struct rules_source *source, struct buf *paths, struct buf *why)
{
    struct rule *rule = &reader->rule;

    rule_keep_text(r, rule);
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
    /* The buffer can move until all rules are read, so only the length is stored for now. */
    l.path = bytes_of(NULL, rule->path.len);
    buf_put_bytes_raw(paths, buf_bytes(&rule->path));
    r->lines[r->lines_count++] = l;
    return true;
}

/* --- inheritance --- */

enum { ANCESTRY_SLOTS = 2 * (RULES_INHERITED_MAX + 1) };

/* The users whose rules apply, each once. The first is the user itself. */
struct ancestry {
    struct buf users; /* of struct ancestor */
    bool strict;      /* a cycle or a missing user is an error */
    struct buf *why;
    uint16_t slots[ANCESTRY_SLOTS]; /* a hash table of 1 + the index of a user; 0: empty */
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

static uint16_t *ancestry_slot(struct ancestry *a, struct bytes name)
{
    size_t at = hash_bytes(name, 0) % ANCESTRY_SLOTS;

    while (a->slots[at] != 0 &&
           !bytes_equal(name, bytes_str(ancestor_at(a, a->slots[at] - 1u)->name)))
        at = (at + 1) % ANCESTRY_SLOTS;
    return &a->slots[at];
}

static bool ancestry_add(struct ancestry *a, struct bytes name, unsigned line)
{
    struct ancestor added = { .line = line };
    uint16_t *slot = ancestry_slot(a, name);

    if (*slot != 0) {
        return *slot > 1 || !a->strict ||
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
    *slot = (uint16_t) ancestors_count(a);
    return true;
}

/* Adds the rules in the text of the ancestor `index`, and the users that it inherits from. */
static bool text_read(struct rules *r, struct ancestry *a, size_t index, struct bytes text,
                      const struct rules_source *source)
{
    const unsigned line = ancestor_at(a, index)->line;
    struct rule_reader reader;
    bool good = true, inherits = true;

    rule_reader_init(&reader, text, bytes_str(r->user));
    reader.strict = a->strict && index == 0;
    while (good && inherits && rule_next(&reader)) {
        if (reader.rule.kind != RULE_LIKE) {
            good = line_add(r, &reader, source, &r->paths, a->why);
        } else {
            inherits = ancestry_add(a, reader.rule.like, index > 0 ? line : reader.line);
        }
    }
    if (reader.mistake[0] != '\0') {
        buf_put_text(a->why, reader.mistake);
        good = false;
    }
    if (!good && index > 0)
        buf_printf(a->why, " (in the rules of %s)", ancestor_at(a, index)->name);
    rule_reader_fini(&reader);
    return good && inherits;
}

static bool inherited_read(struct rules *r, struct ancestry *a, size_t index,
                           const struct rules_source *source)
{
    /* Owners remove recipes and functions, which must not prevent changes to other rules. */
    const struct rules_source any_name = { 0 };
    const struct ancestor *parent = ancestor_at(a, index);
    struct bytes text;

    if (source->text_of(source->ctx, bytes_str(parent->name), &text))
        return text_read(r, a, index, text, &any_name);
    return !a->strict ||
           ancestry_fail(a, parent->line, bytes_str(parent->name),
                         "is not a user: add it first with `tidelock user add`");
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

/* --- compiling --- */

static bool rules_read(struct rules *r, struct bytes text, struct bytes user, bool strict,
                       const struct rules_source *source, struct buf *why)
{
    struct ancestry a = { .strict = strict, .why = why };

    snprintf(r->user, sizeof r->user, "%.*s", (int) user.len, (const char *) user.ptr);
    bool good = ancestry_add(&a, user, 0) && text_read(r, &a, 0, text, source);

    for (size_t i = 1; good && i < ancestors_count(&a); i++)
        good = inherited_read(r, &a, i, source);
    buf_fini(&a.users);
    return good;
}

static void rules_fini(struct rules *r)
{
    void **texts = (void **) (void *) r->texts.ptr;

    for (size_t i = 0; i < r->texts.len / sizeof *texts; i++) free(texts[i]);
    buf_fini(&r->yielded);
    buf_fini(&r->texts);
    buf_fini(&r->paths);
    buf_fini(&r->levels);
    free(r->places);
    free(r->table);
    free(r->lines);
}

struct rules *rules_share(struct rules *r)
{
    if (r != NULL) r->other_owners++;
    return r;
}

void rules_free(struct rules *r)
{
    if (r == NULL || r->other_owners-- > 0) return;
    rules_fini(r);
    free(r);
}

/* Appends the own names that begin with ${user}, expanded for `user`. */
static void put_user_names(const struct rules *r, struct bytes user, struct buf *out)
{
    struct buf all = { 0 };
    struct bytes name;

    rules_put_own_names(r, &all);
    for (struct bytes names = buf_bytes(&all); rule_word(&names, &name);) {
        if (!own_name_has_user(name)) continue;
        own_name_expand(out, name, user);
        buf_put_u8(out, ' ');
    }
    buf_fini(&all);
}

static bool any_overlap(struct bytes names, struct bytes pattern)
{
    struct bytes name;

    while (rule_word(&names, &name)) {
        if (own_names_overlap(name, pattern)) return true;
    }
    return false;
}

static void yield_to(struct rules *r, struct bytes own, struct bytes user,
                     const struct rules_source *source)
{
    const struct rules_source alone = { .ctx = source->ctx, .text_of = source->text_of };
    struct buf pattern = { 0 }, why = { 0 };
    struct rules theirs = { 0 };
    struct bytes text;

    buf_put_bytes_raw(&pattern, user);
    buf_put_u8(&pattern, '*');
    if (any_overlap(own, buf_bytes(&pattern)) &&
        source->text_of(source->ctx, user, &text) &&
        rules_read(&theirs, text, user, false, &alone, &why))
        put_user_names(&theirs, user, &r->yielded);
    rules_fini(&theirs);
    buf_fini(&why);
    buf_fini(&pattern);
}

/* With the role `own ${user}_*`, the user web must not get the recipes of web_eu. */
static void yield_to_longer_names(struct rules *r, struct bytes user,
                                  const struct rules_source *source)
{
    struct buf own = { 0 }, name = { 0 };

    put_user_names(r, user, &own);
    buf_put_bytes_raw(&name, user);
    while (own.len > 0 && source->next_user(source->ctx, &name) &&
           bytes_begin_with(buf_bytes(&name), user))
        yield_to(r, buf_bytes(&own), buf_bytes(&name), source);
    buf_fini(&own);
    buf_fini(&name);
}

struct rules *rules_new(struct bytes text, struct bytes user,
                        const struct rules_source *source)
{
    /* A recipe that a rule names may have been removed since, so every name is accepted. */
    const struct rules_source any = { .ctx = source->ctx, .text_of = source->text_of };
    struct rules *r = mem_zalloc(sizeof *r);
    struct buf why = { 0 };
    const bool good = rules_read(r, text, user, false, &any, &why);

    buf_fini(&why);
    if (!good) {
        rules_free(r);
        return NULL;
    }
    if (source->next_user != NULL) yield_to_longer_names(r, user, source);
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
    rules_fini(&r);
    return good;
}
