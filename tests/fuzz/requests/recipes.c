#include "tests/fuzz/requests/recipes.h"

#include <ctype.h>
#include <lauxlib.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "lua/api/tx.h"
#include "tests/fuzz/requests/choices.h"
#include "tests/fuzz/requests/values.h"
#include "tests/lib/recipes/declared_arguments.h"

enum { FUNCTIONS_MAX = 256, WORDS_MAX = 256, NAME_BYTES = 48 };

static struct declared_function functions[FUNCTIONS_MAX];
static uint32_t builtin_count, functions_count, recipe_count;
static uint32_t first_of_recipe[FUNCTIONS_MAX];
static uint32_t focus;
static char words[WORDS_MAX][NAME_BYTES];
static uint32_t words_count;
static uint32_t nesting; /* programs contain data and calls, which may contain programs */

/* --- reading the sources --- */

static void add_word(const char *literal)
{
    char word[NAME_BYTES], end = 0;

    if (sscanf(literal, "%20[a-z.]%c", word, &end) != 2 || (end != '"' && end != '/'))
        return;
    for (uint32_t i = 0; i < words_count; i++) {
        if (strcmp(words[i], word) == 0) return;
    }
    if (words_count < WORDS_MAX) memcpy(words[words_count++], word, sizeof word);
}

/* Numbers that a `<const>` is set to are limits; literals that start with a slash are the
 * names of a recipe's own nodes. */
static void read_constants(const char *source)
{
    for (const char *at = source; (at = strstr(at, "<const> = ")) != NULL;) {
        at += strlen("<const> = ");
        for (char *end; isdigit((unsigned char) *at); at = end + strspn(end, ", "))
            values_add_limit(strtoull(at, &end, 0));
    }
    for (const char *at = source; (at = strstr(at, "\"/")) != NULL;) add_word(at += 2);
}

static int compare_labels(const void *a, const void *b)
{
    return strcmp(((const struct declared_function *) a)->label,
                  ((const struct declared_function *) b)->label);
}

static void read_tx_functions(void)
{
    lua_State *L = luaL_newstate();

    tx_object_setup(L);
    tx_object_push_methods(L);
    for (lua_pushnil(L); lua_next(L, -2) != 0; lua_pop(L, 1)) {
        CHECK(functions_count < FUNCTIONS_MAX);
        snprintf(functions[functions_count++].label, sizeof functions[0].label, "tx:%s",
                 lua_tostring(L, -2));
    }
    lua_close(L);
    /* The order of a Lua table differs between processes. */
    qsort(&functions[builtin_count], functions_count - builtin_count, sizeof functions[0],
          compare_labels);
}

void recipes_init(void)
{
    for (const struct recipe_shipped *r = RECIPES_SHIPPED; r->name != NULL; r++) {
        char *source = strndup((const char *) r->source, r->len);

        first_of_recipe[recipe_count++] = functions_count;
        functions_count += declared_functions(r, &functions[functions_count],
                                              FUNCTIONS_MAX - functions_count);
        CHECK(functions_count > first_of_recipe[recipe_count - 1]);
        read_constants(source);
        free(source);
    }
    first_of_recipe[recipe_count] = builtin_count = functions_count;
    read_tx_functions();
}

uint32_t recipes_count(void)
{
    return functions_count;
}

const char *recipes_label(uint32_t function)
{
    return functions[function].label;
}

static uint32_t choose_tx_function(void)
{
    return builtin_count + choose(functions_count - builtin_count);
}

void recipes_focus(uint32_t recipe)
{
    focus = recipe % recipe_count;
}

uint32_t recipes_choose(void)
{
    const uint32_t kind = choose(4);
    const uint32_t first = first_of_recipe[focus];

    if (kind < 2) return first + choose(first_of_recipe[focus + 1] - first);
    return kind == 2 ? choose(builtin_count) : choose_tx_function();
}

struct bytes recipes_word(void)
{
    return bytes_str(words[choose(words_count)]);
}

struct bytes recipes_source(void)
{
    const struct recipe_shipped *r = &PROBE_RECIPES[choose(PROBE_COUNT)];

    if (one_in(4)) r = &RECIPES_SHIPPED[choose(recipe_count)];
    return bytes_of(r->source, r->len);
}

/* --- arguments of built-in recipes --- */

static void pack_items(struct buf *out)
{
    const uint32_t count = value_count(100);

    pack_array(out, count);
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t members = 1 + choose(3);

        pack_map(out, members);
        pack_cstr(out, "path");
        pack_str(out, value_path());
        if (members > 1) pack_cstr(out, "data"), pack_str(out, value_data());
        if (members > 2) pack_cstr(out, "version"), pack_uint(out, value_number());
    }
}

static void pack_paths(struct buf *out)
{
    const uint32_t count = one_in(8) ? value_count(64) : 1 + choose(3);

    pack_array(out, count);
    for (uint32_t i = 0; i < count; i++) pack_str(out, value_path());
}

static bool is_text(struct bytes kind)
{
    return bytes_equal(kind, BYTES_LIT("string")) ||
           bytes_equal(kind, BYTES_LIT("bytes")) || bytes_equal(kind, BYTES_LIT("name"));
}

static void pack_parameter(struct buf *out, const struct declared_argument *p)
{
    const struct bytes kind = bytes_of(p->kind, strcspn(p->kind, "?"));
    const uint32_t source = choose(32);

    if (source < 24 && value_pack_remembered(out, bytes_str(p->name))) return;
    if (source == 31) value_pack_any(out);
    else if (strcmp(p->name, "path") == 0) pack_str(out, value_path());
    else if (bytes_equal(kind, BYTES_LIT("path"))) pack_str(out, value_path());
    else if (bytes_equal(kind, BYTES_LIT("natural"))) pack_uint(out, value_number());
    else if (bytes_equal(kind, BYTES_LIT("integer"))) pack_int(out, value_integer());
    else if (bytes_equal(kind, BYTES_LIT("boolean"))) pack_bool(out, !one_in(4));
    else if (strcmp(p->name, "paths") == 0) pack_paths(out);
    else if (strcmp(p->name, "items") == 0) pack_items(out);
    else if (is_text(kind)) pack_str(out, value_text(bytes_str(p->name)));
    else value_pack_any(out);
}

static void pack_builtin_call(struct buf *out, const struct declared_function *f)
{
    struct buf members = { 0 };
    uint32_t count = 0;

    for (uint32_t i = 0; i < f->count; i++) {
        const struct declared_argument *p = &f->arguments[i];

        if (strchr(p->kind, '?') != NULL && !one_in(3)) continue;
        pack_cstr(&members, p->name);
        pack_parameter(&members, p);
        count++;
    }
    pack_cstr(out, f->label);
    pack_map(out, count);
    buf_put_bytes_raw(out, value_keep(&members));
}

/* --- arguments of `tx` functions --- */

/* p path, d data, n number, a any value, c options of create, v {version}, w {within},
 * k kinds for tx:check(), f a function's name and arguments, l a function of `probe` and a
 * program. */
static const char *signature_of(const char *name)
{
    static const char *const signatures[][2] = {
        { "now", "" },
        { "clock", "" },
        { "children", "pdn" },
        { "each", "pd" },
        { "page", "pdn" },
        { "find", "pd" },
        { "owned", "pp" },
        { "granted", "pnd" },
        { "enter", "pd" },
        { "create", "pdc" },
        { "set", "pdv" },
        { "delete", "pv" },
        { "check", "ak" },
        { "validate", "pd" },
        { "fail", "dda" },
        { "log", "ada" },
        { "wait", "ppw" },
        { "call", "f" },
        { "check_kind", "pdn" },
        { "reserve", "pdd" },
        { "waiters", "pdn" },
        { "later", "nl" },
        { "fuel", "" },
        { "lease", "p" },
        { "require_level", "nd" },
        { "wait_gone", "ppw" },
        { "take_turn", "ppp" },
        { "grant", "pd" },
        { "claim", "pd" },
        { "overdraft", "" },
    };

    for (size_t i = 0; i < COUNT_OF(signatures); i++) {
        if (strcmp(signatures[i][0], name) == 0) return signatures[i][1];
    }
    return "paa";
}

static void pack_create_options(struct buf *out)
{
    static const char *const names[] = { "parents",   "ephemeral", "sequential",
                                         "container", "transient", "attached",
                                         "ttl",       "linger",    "lease" };
    const uint32_t count = choose(4);

    pack_map(out, count);
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t which = i == 0 ? 0 : choose(COUNT_OF(names));

        pack_cstr(out, names[which]);
        if (which < COUNT_OF(names) - 3) pack_bool(out, true);
        else pack_uint(out, value_number());
    }
}

static void pack_tx_argument(struct buf *out, char type)
{
    static const char *const set_options[] = { "version", "version", "transient",
                                               "shared" };
    static const char *const kinds[] = {
        "path", "natural?", "number", "table", "any", "?"
    };

    if (type == 'v' || type == 'w' || type == 'k') pack_map(out, 1);
    if (type == 'p') pack_str(out, value_path());
    if (type == 'd') pack_str(out, value_data());
    if (type == 'n') pack_int(out, value_integer());
    if (type == 'a') value_pack_any(out);
    if (type == 'c') pack_create_options(out);
    if (type == 'v') pack_cstr(out, CHOOSE_IN(set_options)), pack_int(out, value_integer());
    if (type == 'w') pack_cstr(out, "within"), pack_uint(out, value_number());
    if (type == 'k') pack_str(out, value_data()), pack_cstr(out, CHOOSE_IN(kinds));
    if (type == 'f') recipes_pack_call(out, recipes_choose());
    if (type == 'l') pack_cstr(out, "run"), recipes_pack_program(out);
}

static void pack_instruction(struct buf *out, uint32_t function)
{
    const char *name = functions[function].label + strlen("tx:");
    const char *signature = signature_of(name);
    uint32_t count = (uint32_t) strlen(signature);

    if (count > 1 && one_in(2)) count = 1 + choose(count);
    if (signature[0] == 'p' && one_in(64)) {
        count = (uint32_t) value_near_limit(TX_WAIT_PATHS_MAX);
        signature = NULL; /* paths only */
    }
    const bool ends_in_pair =
        signature != NULL && count > 0 && strchr("fl", signature[count - 1]) != NULL;

    pack_array(out, 1 + count + ends_in_pair);
    pack_cstr(out, name);
    for (uint32_t i = 0; i < count; i++) {
        const char type = signature == NULL ? 'p' : signature[i];

        pack_tx_argument(out, type != 'f' && type != 'l' && one_in(32) ? 'a' : type);
    }
}

static void pack_program(struct buf *out, uint32_t first)
{
    const uint32_t count = nesting > 1 ? 0 : 1 + choose(3);

    nesting++;
    pack_map(out, 3);
    pack_cstr(out, "catch");
    pack_bool(out, one_in(3));
    pack_cstr(out, "times");
    pack_uint(out, one_in(32) ? value_near_limit(CALL_OPS_MAX) : 1);
    pack_cstr(out, "instructions");
    pack_array(out, count);
    for (uint32_t i = 0; i < count; i++)
        pack_instruction(out, i == 0 ? first : choose_tx_function());
    nesting--;
}

void recipes_pack_program(struct buf *out)
{
    pack_program(out, choose_tx_function());
}

void recipes_pack_call(struct buf *out, uint32_t function)
{
    if (function < builtin_count) {
        pack_builtin_call(out, &functions[function]);
    } else {
        pack_cstr(out, "probe.run");
        pack_program(out, function);
    }
}
