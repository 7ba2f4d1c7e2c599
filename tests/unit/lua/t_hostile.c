/* t_hostile.c -- what broke or stalled others who run scripts of their users: Redis, Lua
 * itself, MediaWiki. Each line names the case; t_sandbox.c has our own rules.
 *
 * Method: tests/lib/recipes/sandbox_rig.h. A script may do what it says or be refused in the words
 * given here; an honest recipe must work after each. Sanitizers see what it does to memory. */
#include "tests/lib/recipes/sandbox_rig.h"

static const struct attack {
    const char *seen, *body, *says;
} ATTACKS[] = {
    /* Work in places where an instruction hook does not fire, or where it can be caught. */
    { "iterator", "for _ in function() return 1 end do end", FUEL },
    { "gsub callback", "return ('x'):gsub('x', function() while true do end end)", FUEL },
    { "gsub callback that errs", "while true do pcall(string.gsub, 'x', 'x', error) end", FUEL },
    { "comparator that lies", "local t = {} for i = 1, 2000 do t[i] = i end "
      "while true do pcall(table.sort, t, function() return true end) end", FUEL },
    { "gsub over a megabyte", "local s = ('x'):rep(1000000) for i = 1, 200 do "
      "s:gsub('x', '') end", FUEL },
    { "concat of a million", "local t = {} for i = 1, 1e6 do t[i] = i end "
      "return #table.concat(t)", "over_budget: " },
    { "zero-length repetition", "return #(''):rep(1000000000000000000)", "0" },
    { "length of others", "table.insert(setmetatable({}, { __len = function() return 1e9 end }), "
      "1, 1)", FUEL },

    /* CVE-2014-5461: fixed parameters and many arguments beside them. */
    { "varargs", "local function g(a1,a2,a3,a4,a5,a6,a7,a8,a9,a10,a11,a12,a13,a14,a15,a16,a17,"
      "a18,a19,a20,a21,a22,a23,a24,a25,a26,a27,a28,a29,a30,a31,a32,a33,a34,a35,a36,a37,a38,"
      "a39,a40,a41,a42,a43,a44,a45,a46,a47,a48,a49,a50,...) return select('#', ...) end "
      "return g(table.unpack({}, 1, 8000))", "7950" },
    /* CVE-2021-44647, -44964, -43519 need coroutines, __gc or __close. */
    { "to be closed", "local x <close> = {} return 1", "non-closable value" },
    { "to be closed, nothing", "local x <close> = nil for i = 1, 3 do local y <close> = false "
      "if i == 2 then break end end return 1", "1" },
    /* CVE-2022-28805: a constant as _ENV. */
    { "constant _ENV", "local _ENV <const> = 11 X = 'hi'", "attempt to index" },
    { "nil _ENV", "local _ENV = nil return x", "attempt to index" },
    /* CVE-2022-33099: an error within the handling of a full stack. */
    { "error in a deep error", "local function f(x) pcall(f, x) error(x.y.z) end f(1)",
      "script_failed: " },
    { "deep error with a long text", "local n = ('x'):rep(10000) "
      "local function f() local ok, e = pcall(f) error(tostring(e) .. n) end f()", "" },
    { "wrong bits", "return { 0xffffffffffffffff & 0, -1 >> 63, 1 << 64, 1 << -1, "
      "math.mininteger // -1, math.mininteger % -1 }", "[0, 1, 0, 0, -9223372036854775808, 0]" },
    { "division by zero", "return 1 // 0", "script_failed: h:1: attempt to" },
    { "remainder by zero", "return 1 % 0", "script_failed: h:1: attempt to" },

    /* CVE-2021-32626, -2018-11218: answers that are deep, wide, or in themselves. */
    { "cycle", "local t = {} t[1] = t return t", "nested deeper" },
    { "cycle of two", "local a, b = {}, {} a.b = b b.a = a return a", "nested deeper" },
    { "wide answer", "local t = {} for i = 1, 100000 do t[i] = i end return #t", "100000" },
    /* CVE-2022-24834: 2 GB of output from little memory. */
    { "one string, often", "local s, t = ('x'):rep(1000000), {} for i = 1, 4000 do t[i] = s end "
      "return t", "too_large" },
    { "one table, often", "local t = { 'x' } for i = 1, 11 do "
      "t = { t, t, t, t, t, t, t, t, t, t } end return t", "" },
    { "error details, often", "local s, t = ('x'):rep(1000000), {} "
      "for i = 1, 4000 do t[i] = s end tx:fail('a', 'b', t)", "" },
    { "arguments of another, often", "local s, t = ('x'):rep(1000000), {} "
      "for i = 1, 4000 do t[i] = s end return tx:call('honest.f', t)", "" },

    /* CVE-2024-31449, -2018-11219: numbers at the edge, in text and as positions. */
    { "least integer as text", "return string.format('%d %x %5.3d %i', math.mininteger, "
      "math.mininteger, math.mininteger, -0)",
      "-9223372036854775808 8000000000000000 -9223372036854775808 0" },
    { "format without end", "return string.format('%' .. ('0'):rep(500) .. 'd', 1)",
      "invalid" },
    { "position before the start", "return { ('abc'):sub(math.mininteger, math.maxinteger), "
      "('abc'):byte(math.mininteger, math.maxinteger) }", "[\"abc\", 97, 98, 99]" },
    /* CVE-2025-46817: the ends of a range that cannot be subtracted. */
    { "unpack past all", "return table.unpack({}, math.mininteger, math.mininteger + 1e9)",
      "over_budget" },
    { "unpack at the end", "return { table.unpack({}, math.maxinteger, math.maxinteger) }",
      "{}" },
    { "concat at the end", "return table.concat({ 1 }, '', math.maxinteger - 1, "
      "math.maxinteger)", "invalid value" },
    { "move at the end", "table.move({ 1, 2 }, 1, 2, math.maxinteger)", "wrap around" },

    /* CVE-2022-24735, -2025-46818: what callers share. */
    { "methods of strings", "getmetatable('').__index = nil", "a nil value" },
    { "methods of numbers", "local x = 1 return x.y", "attempt to index a number value" },
    { "of the transaction", "tx.now = function() return 0 end", "script_failed: " },
    /* A script that is ended must leave nothing of what it wrote. */
    { "writes, and then never ends", "tx:create('/left', 'x') while true do end", FUEL },
    { "writes, and then fills memory", "tx:create('/left', 'x') local s = 'x' "
      "while true do s = s .. s end", MEMORY },
};

static void what_broke_others_is_refused_or_costs_its_budget(void)
{
    struct node n;

    fresh();
    for (size_t i = 0; i < sizeof ATTACKS / sizeof *ATTACKS; i++) {
        const struct attack *a = &ATTACKS[i];

        if (strstr(run(a->body), a->says) == NULL) {
            printf("# %s: \"%s\" is not in \"%s\"\n", a->seen, a->says, run(a->body));
            OK(false);
        }
        honest();
        OK(!bench_node_read(&b, "/left", &n));
    }
    tree_check(&b.state.view);
    bench_fini(&b);
}

/* CVE-2018-11218 again: functions that push as many values as they were given. */
static void every_function_takes_any_number_of_arguments(void)
{
    static const char *const lists[] = {
        "string, { 'byte', 'char', 'find', 'format', 'gmatch', 'gsub', 'len' }",
        "string, { 'lower', 'match', 'rep', 'reverse', 'sub', 'upper' }",
        "table, { 'concat', 'insert', 'move', 'pack', 'remove', 'sort', 'unpack' }",
        "utf8, { 'char', 'codepoint', 'len', 'offset' }",
        "math, { 'abs', 'ceil', 'floor', 'fmod', 'max', 'min', 'sqrt', 'tointeger', 'ult' }",
        "_ENV, { 'assert', 'error', 'ipairs', 'pairs', 'pcall', 'select' }",
        "_ENV, { 'tonumber', 'tostring', 'type', 'array', 'map', 'binary' }",
    };
    char body[600];

    fresh();
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        snprintf(body, sizeof body,
                 "local lib, names = %s for _, name in ipairs(names) do local f = lib[name] "
                 "pcall(f) for _, first in ipairs { 1, 'x', names } do pcall(f, first) "
                 "pcall(f, first, table.unpack({}, 1, 250)) end "
                 "pcall(f, table.unpack(names, 1, 8000)) end return 'alive'", lists[i]);
        STR(run(body), "\"alive\"");
    }
    honest();
    bench_fini(&b);
}

/* CVE-2025-46819 and others: text that ends where the lexer does not expect it. */
static void a_chunk_that_ends_anywhere_is_refused(void)
{
    static const char *const ends[] = { "return [[", "return [==[ ]=]", "return [=", "--[[",
        "--[==[ ]]", "return '", "return '\\", "return '\\x", "return '\\u{",
        "return '\\u{7fffffff",
        "return '\\z", "return 0x", "return 0x1p", "return 1e", "return 1..2", "return ...[",
        "goto", "::a", "local x <", "local x <const", "for", "function f(", "return {[", "\\",
        "return '\\300'", "return '\\u{80000000}'", "\x1b", "\xef\xbb\xbf\x1bLua", "#!\x1bLua" };

    fresh();
    for (size_t i = 0; i < sizeof ends / sizeof *ends; i++) {
        bench_recipe_put(&b, "h", bytes_str(ends[i]));
        OK(has(bench_text(&b, bench_call(&b, 1, "h.f", "{}")), "script_failed: "));
    }
    honest();
    bench_fini(&b);
}

/* Lua draws another seed of its hashes for each state, so the order of a plain table would
 * differ from state to state. */
static void a_run_writes_the_same_in_every_state(void)
{
    static const char *const body =
        "local t, out = {}, '' for i = 1, 300 do t['k' .. i * 7919 % 1000] = i end "
        "for k, v in pairs(t) do out = out .. k .. v end "
        "return { #out, out:sub(1, 60), tostring(t), tostring(f), 0.1 + 0.2, 1e100 }";
    char first[600] = "";

    for (int i = 0; i < 8; i++) {
        fresh();
        const char *text = run(body);
        if (i == 0) snprintf(first, sizeof first, "%s", text);
        STR(text, first);
        bench_fini(&b);
    }
    OK(strstr(first, "k0") != NULL || strstr(first, "k1") != NULL);
}

int main(void)
{
    TEST(what_broke_others_is_refused_or_costs_its_budget);
    TEST(every_function_takes_any_number_of_arguments);
    TEST(a_chunk_that_ends_anywhere_is_refused);
    TEST(a_run_writes_the_same_in_every_state);
    return tap_done();
}
