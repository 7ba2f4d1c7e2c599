#include "lua/host/lint.h"

#include <ctype.h>
#include <lauxlib.h>
#include <stdio.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/limits.h"
#include "lua/host/host_inside.h"
#include "lua/api/tx.h"

/* --- tokens --- */

enum token_kind { TOKEN_END = 0, TOKEN_NAME, TOKEN_TEXT, TOKEN_OTHER };

struct token {
    enum token_kind kind;
    struct bytes text;
    int line;
};

struct lexer {
    const char *at, *end;
    int line;
};

static int peek(const struct lexer *x, size_t ahead)
{
    return (size_t) (x->end - x->at) > ahead ? (unsigned char) x->at[ahead] : 0;
}

static void step(struct lexer *x)
{
    if (x->at == x->end) return;
    if (*x->at == '\n') x->line++;
    x->at++;
}

/* [[ or [==[: how many =, or -1. */
static int long_level(const struct lexer *x)
{
    size_t level = 0;

    if (peek(x, 0) != '[') return -1;
    while (peek(x, level + 1) == '=') level++;
    return peek(x, level + 1) == '[' ? (int) level : -1;
}

static void skip_long(struct lexer *x, int level)
{
    for (; x->at < x->end; step(x)) {
        int k = 0;

        if (*x->at != ']') continue;
        while (k < level && peek(x, (size_t) k + 1) == '=') k++;
        if (k == level && peek(x, (size_t) level + 1) == ']') {
            for (int i = 0; i < level + 2; i++) step(x);
            return;
        }
    }
}

static void skip_comment(struct lexer *x)
{
    int level;

    step(x);
    step(x);
    level = long_level(x);
    if (level >= 0) {
        skip_long(x, level);
        return;
    }
    while (x->at < x->end && *x->at != '\n') step(x);
}

static void skip_blank(struct lexer *x)
{
    while (x->at < x->end) {
        if (isspace((unsigned char) *x->at)) step(x);
        else if (peek(x, 0) == '-' && peek(x, 1) == '-') skip_comment(x);
        else return;
    }
}

static void skip_quoted(struct lexer *x)
{
    const char quote = *x->at;

    step(x);
    while (x->at < x->end && *x->at != quote && *x->at != '\n') {
        if (*x->at == '\\') step(x);
        step(x);
    }
    step(x);
}

static bool is_name_char(int c)
{
    return isalnum(c) || c == '_';
}

static struct token next_token(struct lexer *x)
{
    struct token t = { .kind = TOKEN_OTHER };
    const char *start;

    skip_blank(x);
    start = x->at;
    t.line = x->line;
    if (x->at == x->end) {
        t.kind = TOKEN_END;
    } else if (is_name_char(peek(x, 0))) {
        if (!isdigit(peek(x, 0))) t.kind = TOKEN_NAME;
        while (is_name_char(peek(x, 0))) step(x);
    } else if (*x->at == '"' || *x->at == '\'') {
        t.kind = TOKEN_TEXT;
        skip_quoted(x);
    } else if (long_level(x) >= 0) {
        t.kind = TOKEN_TEXT;
        skip_long(x, long_level(x));
    } else {
        step(x);
        if (x->at < x->end && (*start == '.' || *start == ':' || *start == '=') &&
            *x->at == *start) {
            step(x); /* .. :: == */
        }
    }
    t.text = bytes_of(start, (size_t) (x->at - start));
    return t;
}

static bool is(const struct token *t, const char *text)
{
    return bytes_equal(t->text, bytes_str(text));
}

/* --- what is known --- */

enum { NAMES_MAX = 16 }; /* on the left of one assignment */

struct lint {
    const char *name;
    struct buf *out;
    unsigned count;
    lua_State *L;       /* at 1 the environment, at 2 the names that are local, at 3 tx */
    struct token earlier, before, now, after;
    bool tx_is_variable; /* `local` or `for` declares the name, so it may be any table */
    struct lexer lexer;
    bool declares; /* between local, for or function's ( and what ends the list of names */
    int braces;
};

/* `format` has one %s, for `name`. */
static void tell(struct lint *l, int line, const char *format, struct bytes name)
{
    char shown[65];

    snprintf(shown, sizeof shown, "%.*s", (int) (name.len < 64 ? name.len : 64),
             (const char *) name.ptr);
    buf_printf(l->out, "%s:%d: %s\n", l->name, line, lua_pushfstring(l->L, format, shown));
    lua_pop(l->L, 1);
    l->count++;
}

static bool is_keyword(const struct token *t)
{
    static const char *const words[] = { "and", "break", "do", "else", "elseif", "end",
        "false", "for", "function", "goto", "if", "in", "local", "nil", "not", "or", "repeat",
        "return", "then", "true", "until", "while" };

    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (is(t, words[i])) return true;
    }
    return false;
}

/* Has the table at `index` that member? */
static bool has(lua_State *L, int index, struct bytes name)
{
    bool there;

    lua_pushlstring(L, (const char *) name.ptr, name.len);
    there = lua_gettable(L, index) != LUA_TNIL;
    lua_pop(L, 1);
    return there;
}

static void add_local(struct lint *l, struct bytes name)
{
    lua_pushlstring(l->L, (const char *) name.ptr, name.len);
    lua_pushboolean(l->L, 1);
    lua_rawset(l->L, 2);
}

static void advance(struct lint *l)
{
    l->earlier = l->before;
    l->before = l->now;
    l->now = l->after;
    l->after = next_token(&l->lexer);
}

static void rewind_to_start(struct lint *l, struct bytes source)
{
    l->lexer = (struct lexer){ (const char *) source.ptr,
                               (const char *) source.ptr + source.len, 1 };
    l->before = l->now = l->after = (struct token){ 0 };
    l->declares = false;
    advance(l);
    advance(l);
}

/* Names behind local and for up to = or in or the next statement; parameters up to the ). */
static void note_locals(struct lint *l)
{
    bool parameters = false;

    for (; l->now.kind != TOKEN_END; advance(l)) {
        if (parameters && is(&l->now, ":")) add_local(l, BYTES_LIT("self"));
        if (is(&l->now, "local") || is(&l->now, "for")) l->declares = true;
        else if (is(&l->now, "function")) parameters = true;
        else if (parameters && is(&l->now, "(")) l->declares = true;
        else if (is(&l->now, ")") || is(&l->now, "=") || is(&l->now, "in")) {
            l->declares = parameters = false;
        } else if (l->now.kind == TOKEN_NAME && !is_keyword(&l->now)) {
            bool attribute = is(&l->before, "<");
            bool more = is(&l->before, ",") || is(&l->before, "local") ||
                        is(&l->before, "for") || is(&l->before, "function") ||
                        is(&l->before, "(");

            l->tx_is_variable |= l->declares && more && !parameters && is(&l->now, "tx");
            if (l->declares && more && !attribute) add_local(l, l->now.text);
            else if (l->declares && !attribute) l->declares = parameters;
        }
    }
}

/* Whether the name in `now` begins `a = ` or `a, b = `, or names a function statement. */
static bool is_defined_here(const struct lint *l)
{
    struct lexer ahead = l->lexer;
    struct token after = l->after;

    if (is(&l->before, ".") || is(&l->before, ":")) return false;
    if (is(&l->before, "function")) return is(&after, "(");
    for (int i = 0; i < NAMES_MAX && is(&after, ",") && next_token(&ahead).kind == TOKEN_NAME; i++)
        after = next_token(&ahead);
    return is(&after, "=");
}

/* A global that is defined outside of all functions exists in every run, like a local there. */
static void note_globals(struct lint *l)
{
    int blocks = 0, braces = 0; /* blocks count from the outermost function */

    for (; l->now.kind != TOKEN_END; advance(l)) {
        const bool is_at_top = blocks == 0 || (blocks == 1 && is(&l->before, "function"));

        if (is(&l->now, "function")) blocks++;
        else if (blocks > 0 && (is(&l->now, "do") || is(&l->now, "if"))) blocks++;
        else if (blocks > 0 && is(&l->now, "end")) blocks--;
        else if (is(&l->now, "{")) braces++;
        else if (is(&l->now, "}")) braces--;
        else if (is_at_top && braces == 0 && l->now.kind == TOKEN_NAME && is_defined_here(l))
            add_local(l, l->now.text);
    }
}

/* --- findings --- */

static bool is_condition(const struct token *before, const struct token *after)
{
    return is(before, "or") || is(after, "or") || is(after, "and") || is(after, "then");
}

/* A portable module looks for what other versions of Lua have: `table.unpack or unpack`. */
static bool is_feature_test(const struct lint *l)
{
    static const char *const names[] = { "bit", "bit32", "collectgarbage", "coroutine", "debug",
        "getfenv", "io", "jit", "load", "loadstring", "module", "newproxy", "os", "package",
        "print", "setfenv", "unpack" };

    if (is(&l->after, ".") || is(&l->after, ":") || is(&l->after, "(") || is(&l->after, "[") ||
        is(&l->after, "{") || l->after.kind == TOKEN_TEXT)
        return false;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (is(&l->now, names[i])) return true;
    }
    return false;
}

static bool is_field_of_tx(const struct token *t)
{
    return is(t, "id") || is(t, "session") || is(t, "zxid") || is(t, "user") ||
           is(t, "caller") || is(t, "skipped_ids");
}

/* "tx.name". A method may be passed on, or be called with `tx` as its first argument. */
static void check_field_of_tx(struct lint *l)
{
    struct lexer ahead = l->lexer;
    const struct token next = next_token(&ahead), first = next_token(&ahead);
    const bool called = is(&next, "(") ? !is(&first, "tx") : next.kind == TOKEN_TEXT;

    if (l->tx_is_variable || is(&l->earlier, ".") || is_field_of_tx(&l->after)) return;
    if (!has(l->L, 3, l->after.text)) {
        tell(l, l->after.line,
             "%s is not a field of tx: the fields are caller, id, session, user and zxid",
             l->after.text);
    } else if (called) {
        tell(l, l->after.line, "%s is a method of tx: call it with a colon, not a dot",
             l->after.text);
    }
}

/* "tx:name", "string.name": of what we know all members. */
static void check_member(struct lint *l)
{
    const struct bytes owner = l->before.text, name = l->after.text;

    if (l->after.kind != TOKEN_NAME) return;
    if (is(&l->before, "tx") && is(&l->now, ":")) {
        if (!has(l->L, 3, name)) tell(l, l->after.line, "%s is not a method of tx", name);
        return;
    }
    if (is(&l->before, "tx") && is(&l->now, ".")) check_field_of_tx(l);
    if (!is(&l->now, ".") || l->before.kind != TOKEN_NAME || has(l->L, 2, owner)) return;
    struct lexer ahead = l->lexer;
    const struct token next = next_token(&ahead);

    if (is(&l->earlier, ".") || is(&l->before, "_G")) return;
    if (!is(&next, "(") && is_condition(&l->earlier, &next)) return;
    lua_pushlstring(l->L, (const char *) owner.ptr, owner.len);
    if (lua_gettable(l->L, 1) == LUA_TTABLE && !has(l->L, lua_gettop(l->L), name)) {
        tell(l, l->after.line, "%s is not a library function that recipes can use",
             name);
    }
    lua_pop(l->L, 1);
}

static void check_name(struct lint *l)
{
    const bool member = is(&l->before, ".") || is(&l->before, ":");
    const bool label = is(&l->before, "::") || is(&l->before, "goto");
    const bool attribute = is(&l->before, "<") && is(&l->after, ">");
    const bool assigned = is(&l->after, "=");
    const bool key = assigned && (is(&l->before, "{") || is(&l->before, ",") ||
                                  is(&l->before, ";"));

    if (member || label || attribute || is_keyword(&l->now) || has(l->L, 2, l->now.text)) {
        return;
    }
    if (key && l->braces > 0) return;
    if (assigned) {
        tell(l, l->now.line, "%s is assigned as a global: declare it with `local`",
             l->now.text);
    } else if (!has(l->L, 1, l->now.text) && !is(&l->now, "_ENV") && !is_feature_test(l)) {
        tell(l, l->now.line, "%s is not defined in the sandbox in which recipes run",
             l->now.text);
    }
}

static void check_all(struct lint *l)
{
    l->braces = 0;
    for (; l->now.kind != TOKEN_END; advance(l)) {
        if (is(&l->now, "{")) l->braces++;
        if (is(&l->now, "}")) l->braces--;
        if (l->now.kind == TOKEN_NAME) check_name(l);
        if (l->now.kind == TOKEN_OTHER) check_member(l);
    }
}

struct lint_work {
    struct lint lint;
    struct bytes source;
};

static int lint_protected(lua_State *L)
{
    struct lint_work *w = lua_touserdata(L, 1);

    lua_settop(L, 0);
    tx_object_setup(L);
    host_push_environment(L);
    lua_newtable(L);
    tx_object_push_methods(L);
    w->lint.L = L;
    rewind_to_start(&w->lint, w->source);
    note_locals(&w->lint);
    rewind_to_start(&w->lint, w->source);
    note_globals(&w->lint);
    rewind_to_start(&w->lint, w->source);
    check_all(&w->lint);
    return 0;
}

bool lint_loads(struct bytes name, struct bytes source, struct host_beside beside,
                struct buf *out)
{
    struct lua_host *h = host_new(
        (struct sandbox_budget){ .memory_max = SCRIPT_MEMORY_MAX, .fuel_max = SCRIPT_FUEL_MAX });
    struct scripts *s = host_scripts(h);
    struct script_result result = { 0 };

    host_look_beside(h, beside);
    s->check(s, NULL, name, source, &result);
    if (result.outcome == SCRIPT_ERROR) {
        buf_put_bytes_raw(out, buf_bytes(&result.message));
        buf_put_u8(out, '\n');
    }
    buf_fini(&result.value);
    buf_fini(&result.message);
    buf_fini(&result.paths);
    host_free(h);
    return result.outcome != SCRIPT_ERROR;
}

unsigned lint_run(struct bytes name, struct bytes source, struct host_beside beside,
                  struct buf *out)
{
    char title[80];
    struct lint_work w = { .lint = { .name = title, .out = out }, .source = source };
    struct sandbox s;

    snprintf(title, sizeof title, "%.*s", (int) (name.len < 64 ? name.len : 64),
             (const char *) name.ptr);
    if (!lint_loads(name, source, beside, out)) return 1;
    CHECK(sandbox_open(&s, (struct sandbox_budget){ .memory_max = 64u << 20,
                                                    .fuel_max = UINT64_MAX / 2 }) == 0);
    sandbox_refill(&s);
    CHECK(sandbox_call(&s, lint_protected, &w) == LUA_OK);
    sandbox_close(&s);
    return w.lint.count;
}
