#include "core/base/lua_requires.h"

#include <stdlib.h>
#include <string.h>

struct lua_scanner {
    struct bytes source;
    size_t at;
};

/* Returns -1 beyond the end. */
static int peek(const struct lua_scanner *s, size_t ahead)
{
    return s->at + ahead < s->source.len ? s->source.ptr[s->at + ahead] : -1;
}

static bool is_space(int c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

static bool is_word(int c)
{
    return c == '_' || (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') ||
           (c >= 'A' && c <= 'Z');
}

static struct bytes text_since(const struct lua_scanner *s, size_t start)
{
    return bytes_of(s->source.ptr + start, s->at - start);
}

/* The length of a long bracket such as [==[ at the current position, or 0. */
static size_t bracket_length(const struct lua_scanner *s, int bracket)
{
    size_t len = 1;

    if (peek(s, 0) != bracket) return 0;
    while (peek(s, len) == '=') len++;
    return peek(s, len) == bracket ? len + 1 : 0;
}

static struct bytes read_long_string(struct lua_scanner *s)
{
    const size_t len = bracket_length(s, '['), start = s->at + len;

    for (s->at = start; peek(s, 0) >= 0 && bracket_length(s, ']') != len;) s->at++;
    const struct bytes text = text_since(s, start);

    s->at += len;
    return text;
}

static void skip_escape(struct lua_scanner *s)
{
    const int kind = peek(s, 1);

    s->at += kind < 0 ? 1 : 2;
    if (kind == '\r' && peek(s, 0) == '\n') s->at++;
    while (kind == 'z' && is_space(peek(s, 0))) s->at++;
}

static struct bytes read_quoted_string(struct lua_scanner *s)
{
    const int quote = peek(s, 0);
    const size_t start = ++s->at;

    for (int c; (c = peek(s, 0)) >= 0 && c != quote && c != '\n';) {
        if (c == '\\') skip_escape(s);
        else s->at++;
    }
    const struct bytes text = text_since(s, start);

    s->at++;
    return text;
}

static void skip_comment(struct lua_scanner *s)
{
    s->at += strlen("--");
    if (bracket_length(s, '[') > 0) (void) read_long_string(s);
    else
        while (peek(s, 0) >= 0 && peek(s, 0) != '\n') s->at++;
}

/* Reads a word, or else one character. */
static struct bytes read_other(struct lua_scanner *s)
{
    const size_t start = s->at;

    while (is_word(peek(s, 0))) s->at++;
    if (s->at == start) s->at++;
    return text_since(s, start);
}

/* Finds the next string that follows the word `require`. Returns false at the end. */
static bool next_required(struct lua_scanner *s, struct bytes *name)
{
    bool follows_require = false;

    for (int c; (c = peek(s, 0)) >= 0;) {
        if (c == '-' && peek(s, 1) == '-') {
            skip_comment(s);
        } else if (c == '(' || is_space(c)) {
            s->at++;
        } else if (c == '"' || c == '\'' || bracket_length(s, '[') > 0) {
            *name = c == '[' ? read_long_string(s) : read_quoted_string(s);
            if (follows_require) return true;
        } else {
            follows_require = bytes_equal(read_other(s), bytes_str("require"));
        }
    }
    return false;
}

bool lua_source_requires(struct bytes source, const char *name)
{
    struct lua_scanner s = { .source = source };

    for (struct bytes required; next_required(&s, &required);) {
        if (bytes_equal(required, bytes_str(name))) return true;
    }
    return false;
}

void lua_source_list_requires(struct bytes source, size_t max, struct buf *names)
{
    struct lua_scanner s = { .source = source };

    for (struct bytes name; max > 0 && next_required(&s, &name); max--)
        buf_put_bytes(names, name);
}

/* --- ordering --- */

struct lua_dependent {
    struct lua_module module;
    bool *needs;    /* by index among the modules */
    size_t awaited; /* how many of those have no place yet */
    bool is_placed;
};

static int compare_names(const void *a, const void *b)
{
    const struct lua_module *x = a, *y = b;

    return bytes_cmp(x->name, y->name);
}

static void find_libraries(struct lua_dependent *d, const struct lua_module *by_name,
                           size_t count)
{
    struct lua_scanner s = { .source = d->module.source };

    d->needs = mem_zalloc(count * sizeof *d->needs);
    for (struct lua_module key = { 0 }; next_required(&s, &key.name);) {
        const struct lua_module *library =
            bsearch(&key, by_name, count, sizeof key, compare_names);

        if (library == NULL || d->needs[library - by_name]) continue;
        d->needs[library - by_name] = true;
        d->awaited++;
    }
}

static struct lua_module place_next(struct lua_dependent *all, size_t count)
{
    size_t next = 0;

    while (next < count && (all[next].is_placed || all[next].awaited > 0)) next++;
    if (next == count) {
        for (next = 0; all[next].is_placed;)
            next++; /* only cycles and their dependents are left */
    }
    all[next].is_placed = true;
    for (size_t i = 0; i < count; i++) all[i].awaited -= all[i].needs[next];
    return all[next].module;
}

struct bytes lua_modules_sort(struct lua_module *modules, size_t count)
{
    qsort(modules, count, sizeof *modules, compare_names);
    for (size_t i = 1; i < count; i++) {
        if (bytes_equal(modules[i - 1].name, modules[i].name)) return modules[i].name;
    }
    struct lua_dependent *all = mem_zalloc((count + 1) * sizeof *all);

    for (size_t i = 0; i < count; i++) {
        all[i].module = modules[i];
        find_libraries(&all[i], modules, count);
    }
    for (size_t i = 0; i < count; i++) modules[i] = place_next(all, count);
    for (size_t i = 0; i < count; i++) free(all[i].needs);
    free(all);
    return (struct bytes){ 0 };
}
