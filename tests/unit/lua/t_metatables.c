/* t_metatables.c -- metatables, `next` and raw access work as in Lua, within the invariants of
 * lua/sandbox/metatables.h.
 *
 * Method: tests/lib/recipes/sandbox_rig.h. */
#include "tests/lib/recipes/sandbox_rig.h"

static void a_metatable_can_be_changed_after_it_is_set(void)
{
    STR(run("local Base, Class = {}, {} local o = setmetatable({ n = 2 }, Class) "
            "setmetatable(Class, Base) Class.__index, Base.__index = Class, Base "
            "function Base:twice() return 2 * self.n end "
            "return { o:twice(), getmetatable(o) == Class, getmetatable(setmetatable(o, "
            "nil)) == nil }"),
        "[4, true, true]");
}

static void every_event_calls_its_metamethod(void)
{
    STR(run("local m, seen = {}, {} local a, b = setmetatable({}, m), setmetatable({}, m) "
            "for name in ('add sub mul div mod pow unm idiv band bor bxor bnot shl shr "
            "concat "
            "len eq lt le call index newindex tostring'):gmatch('%a+') do "
            "m['__' .. name] = function() seen[#seen + 1] = name return '' end end "
            "local _ = { a + 1, 1 - a, a * a, a / 1, a % 1, a ^ 1, -a, a // 1, a & 1, a | "
            "1, a ~ 1, "
            "~a, a << 1, a >> 1, 'x' .. a, #a, a == b, a < b, a <= b, a(), a.x } a.x = 1 "
            "_ = ('%s'):format(a) return table.concat(seen, ' ')"),
        "\"add sub mul div mod pow unm idiv band bor bxor bnot shl shr concat len eq lt le "
        "call "
        "index newindex tostring\"");
}

static void an_event_without_a_metamethod_has_its_default(void)
{
    STR(run("local a, b = setmetatable({ 1 }, {}), setmetatable({}, {}) a[2] = 2 "
            "return { #a, a.x == nil, a == b, tostring(a) }"),
        "[2, true, false, \"table\"]");
    OK(has(run("return setmetatable({}, {}) + 1"),
           "h:1: attempt to perform arithmetic on a table"));
    OK(has(run("setmetatable({}, {})()"), "h:1: attempt to call a table value"));
}

static void the_libraries_respect_metamethods_and_raw_access_does_not(void)
{
    STR(run("local real = { 3, 1 } local p = setmetatable({}, { __index = real, __newindex "
            "= real, "
            "__len = function() return #real end, __pairs = function() return next, real "
            "end }) "
            "table.insert(p, 2) table.sort(p) local sum = 0 for _, v in pairs(p) do sum = "
            "sum + v end "
            "rawset(p, 'x', 1) return { table.concat(p), sum, rawlen(p), rawget(p, 1) == "
            "nil, "
            "real.x == nil, rawequal(p, p) }"),
        "[\"123\", 6, 0, true, true, true]");
}

static void a_table_keeps_its_encoding_with_a_metatable(void)
{
    STR(run("local m = {} local o = setmetatable(json.decode('{\"a\":null,\"b\":null}'), "
            "m) o.b = nil "
            "return json.encode { setmetatable(array {}, m), array(setmetatable({}, m)), "
            "setmetatable(setmetatable(array {}, m), nil), o }"),
        run("return '[[],[],[],{\"a\":null}]'"));
}

static void the_host_calls_no_metamethod(void)
{
#define TRAP                                                                               \
    "local function trap() tx:create('/trapped') error('trapped') end "                    \
    "local function o(t) return setmetatable(t, { __index = trap, __newindex = trap, "     \
    "__len = trap, __pairs = trap, __tostring = trap }) end "
    STR(run(TRAP
            "tx:create('/a', 'x', o {}) tx:check(o {}, o { n = 'integer?' }) tx:log(o {}) "
            "tx:release(tx:grant('/g/holder', '', o {})) tx:delete('/a', o {}) "
            "return o { json.encode(o { 1 }), tx:call('honest.f', o {}) }"),
        "[\"[1]\", \"OK\"]");
    STR(run(TRAP "error(o {})"), "script_failed: table");
    STR(run(TRAP "tx:fail('no', o { n = 1 })"), "refused: no");
    STR(run("tx:create('/b/c', 'x', setmetatable({}, { __index = { parents = true } })) "
            "return tx:delete_tree('/b')"),
        "2");
}

static void events_cost_fuel(void)
{
    /* A chain of 100 tables must cost as much as 100 events. */
    STR(run("local o = {} for i = 1, 100 do o = setmetatable({}, { __index = o }) end "
            "for i = 1, 5000 do local _ = o.x end"),
        FUEL);
    STR(run("local t = {} for i = 1, 2000 do t[i] = '' end "
            "for i = 0, 10 do t[1 << i] = nil end assert(rawlen(t) == 0) "
            "setmetatable(t, { __index = function() return '' end, __len = function() "
            "return 2000 end }) "
            "for i = 1, 500 do table.concat(t) end"),
        FUEL);
    OK(has(run("local o = {} setmetatable(o, { __index = o }) return o.x"),
           "stack overflow"));
    OK(has(run("local o = {} setmetatable(o, { __call = o }) o()"), "stack overflow"));
    STR(run("xpcall(function() while true do end end, function() end) return 1"), FUEL);
    STR(run("xpcall(error, function() while true do end end) return 1"), FUEL);
}

static void no_table_is_weak_or_finalized(void)
{
    STR(run("local ran = false local m = { __gc = function() ran = true end } "
            "local weak = setmetatable({ {} }, m) setmetatable({}, m) m.__mode = 'v' "
            "local s = ('x'):rep(10000) for i = 1, 2000 do local _ = s .. i end "
            "return { #weak, ran }"),
        "[1, false]");
    OK(has(run("local x <close> = setmetatable({}, { __close = error })"), "non-closable"));
}

static void the_metatables_of_the_sandbox_are_out_of_reach(void)
{
    STR(run("local _, fault = pcall(tx.fail, tx, 'no') local n = 0 "
            "for _, v in ipairs { '', tx, string, _G, fault, array {}, binary '', "
            "json.decode('{\"a\":null}') } do n = n + (getmetatable(v) == nil and 1 or 0) "
            "end "
            "for _, v in ipairs { '', tx, string, _G, fault } do "
            "n = n + (pcall(setmetatable, v, {}) and 0 or 10) end return n"),
        "58");
    STR(run("local o = setmetatable({}, { __metatable = 'mine' }) "
            "return { getmetatable(o), (pcall(setmetatable, o, nil)) }"),
        "[\"mine\", false]");
}

static void a_run_leaves_no_metatable_behind(void)
{
    bench_recipe_put(
        &b, "p",
        bytes_str("local m, plain = {}, {} local o = setmetatable({}, m) "
                  "return { f = function() local clean = not (o.x or plain.x or _G.x) "
                  "m.__index = { x = 1 } setmetatable(plain, m) rawset(_G, 'x', 1) "
                  "return clean end }"));
    for (int i = 0; i < 2; i++) STR(bench_text(&b, bench_call(&b, 1, "p.f", "{}")), "true");
}

static void keys_of_other_types_have_a_fixed_order(void)
{
    STR(run("local objects, t = {}, { [true] = 'f', [false] = 'e', [0.5] = 'd', [-0.5] = "
            "'c', x = 'b', 'a' } "
            "for i = 1, 9 do objects[i] = {} end for i = 9, 1, -1 do t[objects[i]] = i end "
            "local s = '' for _, v in pairs(t) do s = s .. v end for _, v in next, t do s "
            "= s .. v end "
            "return s"),
        "\"abcdef123456789abcdef123456789\"");
    OK(has(run("next { [type] = 1, [next] = 2 }"), "no fixed order"));
    OK(has(run("next({ a = 1, b = 2 }, 'c')"), "invalid key to 'next'"));
}

/* Traversals remove keys and run inside each other, and keys come back between them. */
static void next_visits_every_key_once(void)
{
    char body[900];

    snprintf(body, sizeof body,
             "local t, x = {}, %u local function pick(n) x = x * 48271 %% 2147483647 "
             "return x %% n end "
             "local function key() return pick(2) == 0 and pick(6) or 'k' .. pick(6) end "
             "local function walk(depth) local seen = {} for k in next, t do "
             "assert(not seen[k] and t[k]) seen[k] = true "
             "if pick(3) == 0 then t[k] = nil end if pick(5) == 0 then t[key()] = nil end "
             "if depth > 0 and pick(6) == 0 then walk(depth - 1) end end "
             "for k in pairs(t) do assert(seen[k]) end end "
             "for round = 1, 300 do if pick(9) == 0 then t = {} end "
             "for i = 1, pick(5) do t[key()] = true end walk(1) end return true",
             (unsigned) (tap_seed(1) % 2147483646 + 1));
    STR(run(body), "true");
}

static void a_table_is_drained_by_next_in_linear_time(void)
{
    STR(run("local t, n = {}, 0 for i = 1, 5000 do t['k' .. i] = i end "
            "while next(t) do t[next(t)], n = nil, n + 1 end return n"),
        "5000");
}

static void xpcall_passes_the_error_to_its_handler(void)
{
    STR(run("return { { xpcall(math.max, error, 1, 2) }, { xpcall(error, string.upper, "
            "'no') } }"),
        "[[true, 2], [false, \"NO\"]]");
}

static void the_standard_libraries_can_be_required(void)
{
    bench_recipe_put(
        &b, "p",
        bytes_str(
            "local s = require 'string' return { f = function() return s == string end }"));
    STR(bench_text(&b, bench_call(&b, 1, "p.f", "{}")), "true");
}

int main(void)
{
    fresh();
    TEST(a_metatable_can_be_changed_after_it_is_set);
    TEST(every_event_calls_its_metamethod);
    TEST(an_event_without_a_metamethod_has_its_default);
    TEST(the_libraries_respect_metamethods_and_raw_access_does_not);
    TEST(a_table_keeps_its_encoding_with_a_metatable);
    TEST(the_host_calls_no_metamethod);
    TEST(events_cost_fuel);
    TEST(no_table_is_weak_or_finalized);
    TEST(the_metatables_of_the_sandbox_are_out_of_reach);
    TEST(a_run_leaves_no_metatable_behind);
    TEST(keys_of_other_types_have_a_fixed_order);
    TEST(next_visits_every_key_once);
    TEST(a_table_is_drained_by_next_in_linear_time);
    TEST(xpcall_passes_the_error_to_its_handler);
    TEST(the_standard_libraries_can_be_required);
    honest();
    bench_fini(&b);
    return tap_done();
}
