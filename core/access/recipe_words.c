#include "core/access/recipe_words.h"

#include "core/access/rule.h"

enum { NAME_BYTES_MAX = 64 };

static bool take_prefix(struct bytes *text, struct bytes prefix)
{
    if (!bytes_begin_with(*text, prefix)) return false;
    if (prefix.len > 0) *text = bytes_of(text->ptr + prefix.len, text->len - prefix.len);
    return true;
}

/* The length of the longest prefix that contains neither of two characters. */
static size_t span_until(struct bytes text, uint8_t one, uint8_t other)
{
    size_t len = 0;

    while (len < text.len && text.ptr[len] != one && text.ptr[len] != other) len++;
    return len;
}

/* --- functions --- */

void recipe_word_split(struct bytes word, struct bytes *recipe, struct bytes *function)
{
    const size_t len = span_until(word, '.', ':');

    *recipe = bytes_of(word.ptr, len);
    *function = (struct bytes){ 0 };
    if (len < word.len) *function = bytes_of(word.ptr + len + 1, word.len - len - 1);
}

static bool is_lock_variant(struct bytes recipe, struct bytes function)
{
    static const struct {
        const char *recipe, *function;
    } variants[] = { { "semaphore", "acquire" },
                     { "semaphore", "release" },
                     { "rwlock", "read" },
                     { "rwlock", "write" },
                     { "rwlock", "release" } };

    for (size_t i = 0; i < sizeof variants / sizeof *variants; i++) {
        if (bytes_equal(recipe, bytes_str(variants[i].recipe)) &&
            bytes_equal(function, bytes_str(variants[i].function))) {
            return true;
        }
    }
    return false;
}

bool recipe_word_names(struct bytes word, struct bytes recipe, struct bytes function)
{
    struct bytes its_recipe, its_function;

    if (bytes_equal(word, recipe)) return true;
    if (bytes_equal(word, BYTES_LIT("lock"))) return is_lock_variant(recipe, function);
    recipe_word_split(word, &its_recipe, &its_function);
    return its_function.len > 0 && bytes_equal(its_recipe, recipe) &&
           bytes_equal(its_function, function);
}

/* --- own --- */

struct bytes own_names(struct bytes words)
{
    struct bytes word, rest;

    if (!rule_word(&words, &word) || !bytes_equal(word, BYTES_LIT("own")))
        return (struct bytes){ 0 };
    rest = words;
    return rule_word(&rest, &word) ? words : (struct bytes){ 0 };
}

static bool take_star(struct bytes *name)
{
    const bool star = name->len > 0 && name->ptr[name->len - 1] == '*';

    name->len -= star;
    return star;
}

bool own_name_is_valid(struct bytes name)
{
    if (right_of(name) != 0) return false;
    const bool has_user = take_prefix(&name, BYTES_LIT("${user}"));

    (void) take_star(&name);
    for (size_t i = 0; i < name.len; i++) {
        const uint8_t c = name.ptr[i];
        const bool begins = c == '_' || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z');
        const bool continues = c == '-' || (c >= '0' && c <= '9');

        if (!begins && !(continues && (i > 0 || has_user))) return false;
    }
    return name.len <= NAME_BYTES_MAX;
}

struct own_name own_name_parse(struct bytes name)
{
    const bool has_user = take_prefix(&name, BYTES_LIT("${user}"));
    const bool has_star = take_star(&name);

    return (struct own_name){ .text = name, .has_user = has_user, .has_star = has_star };
}

bool own_name_has_user(struct bytes name)
{
    return take_prefix(&name, BYTES_LIT("${user}"));
}

void own_name_expand(struct buf *out, struct bytes name, struct bytes user)
{
    if (take_prefix(&name, BYTES_LIT("${user}"))) buf_put_bytes_raw(out, user);
    buf_put_bytes_raw(out, name);
}

bool own_names_overlap(struct bytes one, struct bytes other)
{
    const bool one_is_open = take_star(&one), other_is_open = take_star(&other);

    return (one_is_open && bytes_begin_with(other, one)) ||
           (other_is_open && bytes_begin_with(one, other)) || bytes_equal(one, other);
}

/* --- the nodes of a recipe --- */

/* The children of a migration's node stay hidden: they contain the previous values of
 * nodes that other owners' triggers have changed. */
static const struct {
    const char *directory;
    unsigned rights;
    bool descendants; /* also NAME/... */
    bool suffixes;    /* also NAME.SUFFIX */
} NODES[] = {
    { RECIPE_SOURCES "/", PERMISSION_DATA, false, false },
    { "/tidelock/history/", PERMISSION_READ, true, false },
    { "/tidelock/times/", PERMISSION_READ, true, false },
    { "/tidelock/owners/", PERMISSION_READ, false, false },
    { "/tidelock/versions/", PERMISSION_READ, false, false },
    { RECIPE_MIGRATIONS "/", PERMISSION_READ, false, true },
    { "/tidelock/later/", PERMISSION_READ | PERMISSION_DELETE, true, true },
};

/* The built-in recipe `registry` keeps the timers of all users, even if an `own` rule matches it. */
static bool holds_shared_timers(struct bytes path)
{
    return take_prefix(&path, BYTES_LIT("/tidelock/later/registry")) &&
           span_until(path, '/', '.') == 0;
}

struct bytes recipe_of_node(struct bytes path, enum permission right)
{
    if (holds_shared_timers(path)) return (struct bytes){ 0 };
    for (size_t i = 0; i < sizeof NODES / sizeof *NODES; i++) {
        if (!take_prefix(&path, bytes_str(NODES[i].directory))) continue;
        const size_t name = span_until(path, '/', '.'), node = span_until(path, '/', '/');

        if ((NODES[i].rights & right) == 0 || name == 0) break;
        if (node < path.len && !NODES[i].descendants) break;
        if (name < node && !NODES[i].suffixes) break;
        return bytes_of(path.ptr, name);
    }
    return (struct bytes){ 0 };
}
