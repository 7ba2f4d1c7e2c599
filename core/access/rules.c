#include "core/access/rules.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/access/key.h"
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

bool rules_may(const struct rules *r, uint64_t recipe, enum permission right,
               struct bytes path)
{
    const struct said s = say(r, path);
    const uint64_t words = asked(recipe, right, path);

    return (s.allowed & (words | PERMISSION_ADMIN)) != 0 && (s.denied & words) == 0;
}

bool rules_hide(const struct rules *r, uint64_t recipe, struct bytes path)
{
    return (say(r, path).denied & asked(recipe, PERMISSION_READ, path)) != 0;
}

bool rules_are_empty(const struct rules *r)
{
    bool empty = true;

    for (uint32_t i = 0; i < r->lines_count; i++) empty = empty && r->lines[i].denies;
    return empty;
}

bool rules_allow_some(const struct rules *r, uint64_t recipe)
{
    const uint64_t words = recipe | ((1u << PERMISSIONS_COUNT) - 1);

    for (uint32_t i = 0; i < r->lines_count; i++) {
        if (!r->lines[i].denies && (r->lines[i].words & words) != 0) return true;
    }
    return false;
}

uint64_t rules_recipe(const struct rules *r, struct bytes name)
{
    for (uint32_t i = 0; i < r->recipes_count; i++) {
        if (bytes_equal(r->recipes[i], name)) return UINT64_C(1) << (PERMISSIONS_COUNT + i);
    }
    return 0;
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

struct bytes rules_why(const struct rules *r, uint64_t recipe, enum permission right,
                       struct bytes path)
{
    const uint64_t words = asked(recipe, right, path);
    const struct bytes denied = first_line(r, true, words, path);

    return denied.ptr != NULL ? denied
                              : first_line(r, false, words | PERMISSION_ADMIN, path);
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

static bool words_read(struct rules *r, const struct rule_reader *reader,
                       const struct rules_source *source, struct line *l, struct buf *why)
{
    struct bytes words = reader->rule.words, word;

    while (rule_word(&words, &word)) {
        const enum permission right = right_of(word);
        const bool known =
            right != 0 || source->is_recipe == NULL || source->is_recipe(source->ctx, word);

        if (!known) {
            tell(reader, why,
                 "is not a permission or a recipe: use read, create, write, delete, admin, "
                 "or a name from `tidelock recipe list`",
                 word);
            return false;
        }
        const uint64_t bit = right != 0 ? (uint64_t) right : recipe_word(r, word);
        if (bit == 0) {
            tell(reader, why,
                 "exceeds the limit: a user's rules can name at most 59 recipes", word);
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
         "is reserved for the servers: only the admin permission applies there", l->path);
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
             "exceeds the limit: a user can have at most 1000 rules, including those "
             "inherited with `like`",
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

/* One user's text, as if it were `user`'s; what it is like goes to `likes`, unless that is
 * NULL. */
static bool text_read(struct rules *r, struct bytes text, struct bytes user,
                      const struct rules_source *source, struct buf *paths,
                      struct buf *likes, struct buf *why)
{
    struct rule_reader reader;
    bool good = true;

    rule_reader_init(&reader, text, user);
    while (good && rule_next(&reader)) {
        if (reader.rule.kind != RULE_LIKE) {
            good = line_add(r, &reader, source, paths, why);
        } else if (likes != NULL) {
            buf_put_uint(likes, reader.line);
            buf_put_bytes(likes, reader.rule.like);
        }
    }
    if (reader.mistake[0] != '\0') {
        buf_clear(why);
        buf_put_bytes_raw(why, bytes_str(reader.mistake));
        good = false;
    }
    rule_reader_fini(&reader);
    return good;
}

/* --- all of it --- */

/* The user's text and those that it is like, one behind the other: what is read borrows
 * from it. */
static bool texts_gather(struct rules *r, struct bytes likes, struct bytes user,
                         const struct rules_source *source, struct buf *why)
{
    struct reader reader = reader_of(likes);
    char text[200];

    while (reader_left(&reader) > 0) {
        const unsigned line = (unsigned) read_uint(&reader);
        const struct bytes name = read_bytes(&reader, ACCESS_NAME_MAX);
        const char *wrong = NULL;
        struct bytes theirs = { 0 };

        if (bytes_equal(name, user))
            wrong = "is the user being edited: a user cannot inherit its own rules";
        else if (!source->text_of(source->ctx, name, &theirs))
            wrong = "is not a user: add it first with `tidelock user add`";
        else if (theirs.len > RULES_BYTES_MAX)
            wrong = "has rules that exceed the size limit";
        buf_put_bytes(&r->texts, theirs);
        if (wrong == NULL || why == NULL) continue;
        snprintf(text, sizeof text, "line %u: `%.*s` %s", line, (int) name.len,
                 (const char *) name.ptr, wrong);
        buf_clear(why);
        buf_put_bytes_raw(why, bytes_str(text));
        return false;
    }
    return true;
}

/* The first text is the user's own. Without `why`, whoever is not there any more lends
 * nothing. */
static bool rules_read(struct rules *r, struct bytes text, struct bytes user,
                       const struct rules_source *source, struct buf *why)
{
    struct buf likes = { 0 }, scratch = { 0 };
    struct rules first = { 0 };
    bool good = text_read(&first, text, user, source, &scratch, &likes,
                          why == NULL ? &scratch : why);

    free(first.lines);
    buf_clear(&scratch);
    buf_put_bytes(&r->texts, text);
    good = good && texts_gather(r, buf_bytes(&likes), user, source, why);
    struct reader texts = reader_of(buf_bytes(&r->texts));
    while (good && reader_left(&texts) > 0) {
        good = text_read(r, read_bytes(&texts, SIZE_MAX), user, source, &r->paths, NULL,
                         why == NULL ? &scratch : why);
    }
    buf_fini(&likes);
    buf_fini(&scratch);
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

    if (!rules_read(r, text, user, &any, NULL)) {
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
    if (good) good = rules_read(&r, text, user, source, why);
    else buf_put_bytes_raw(why, BYTES_LIT("the rules of one user must not exceed 64 KiB"));
    buf_fini(&r.texts);
    buf_fini(&r.paths);
    free(r.lines);
    return good;
}
