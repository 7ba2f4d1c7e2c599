/* t_declarations.c -- the declarations in `about`: their format, and the checks that they drive. */
#include "core/base/limits.h"
#include "tests/lib/recipes/recipe_bench.h"
#include "tests/lib/tap.h"

static struct recipe_bench b;

static void fresh(void)
{
    bench_init(&b, (struct sandbox_budget){ .memory_max = SCRIPT_MEMORY_MAX,
                                            .fuel_max = SCRIPT_FUEL_MAX });
    bench_session_open(&b, 7);
}

/* Stores the recipe r, whose function f has this declaration and body. */
static void declare(const char *declaration, const char *body)
{
    char source[1500];

    snprintf(source, sizeof source,
             "return { about = { _declarations = 1, f = { %s } }, "
             "f = function(tx, args) %s end, "
             "cancel = function(tx, args) tx:create('/cancelled', math.type(args.n)) end }",
             declaration, body);
    bench_recipe_put(&b, "r", bytes_str(source));
}

static const char *call(const char *function, const char *args)
{
    return bench_text(&b, bench_call(&b, 7, function, args));
}

static bool has(const char *text, const char *part)
{
    if (strstr(text, part) != NULL) return true;
    printf("# \"%s\" is not in \"%s\"\n", part, text);
    return false;
}

static void arguments_are_checked_by_type_and_range(void)
{
    static const char *const cases[][3] = {
        { "'integer'", "1.5", "x must be an integer" },
        { "'integer'", "'1'", "x must be an integer" },
        { "'integer'", "nil", "x is missing" },
        { "'integer?'", "nil", "passed" },
        { "'natural'", "-1", "x must be an integer of 0 or more" },
        { "{ 'natural', min = 1, max = 3 }", "0", "x must be 1 to 3" },
        { "{ 'natural', min = 1, max = 3 }", "1", "passed" },
        { "{ 'natural', min = 1, max = 3 }", "3", "passed" },
        { "{ 'natural', min = 1, max = 3 }", "4", "x must be 1 to 3" },
        { "{ 'natural', max = 3, unit = 'days' }", "4", "x must be 0 to 3 (days)" },
        { "{ 'number', min = 1, unit = 'days' }", "0.5", "x must be 1 or more (days)" },
        { "{ 'number', max = 1 }", "1.5", "x must be 1 or less" },
        { "{ 'number', min = 1 }", "0.5", "x must be 1 or more" },
        { "'boolean'", "false", "passed" },
        { "'boolean'", "0", "x must be true or false" },
        { "'string'", "'\\255'", "x must be UTF-8 text" },
        { "'bytes'", "'\\255'", "passed" },
        { "{ 'bytes', max = 2 }", "'abc'", "x is longer than 2 bytes" },
        { "{ 'string', min = 1 }", "''", "x is shorter than 1 bytes" },
        { "{ 'string', one_of = { 'a', 'b', 'c' } }", "'d'", "x must be a, b or c" },
        { "{ 'string', one_of = { 'a', 'b', 'c' } }", "'c'", "passed" },
        { "'name'", "'a/b'", "x must be a valid node name" },
        { "'name'", "'..'", "x must be a valid node name" },
        { "'name'", "''", "x must be a valid node name" },
        { "'name'", "'a.b'", "passed" },
        { "'path'", "'/'", "bad_path: r: x must not be the root" },
        { "'path'", "'a'", "bad_path: r: x: a:" },
        { "'table'", "1", "x must be a table" },
        { "{ 'list', of = 'integer' }", "{ 1, 'a' }", "x[2] must be an integer" },
        { "{ 'list', of = 'integer' }", "{ 1, null }", "x[2] is missing" },
        { "{ 'list', of = 'integer?' }", "{ 1, null }", "passed" },
        { "{ 'list', of = 'integer' }", "{ a = 1 }", "x must be an array" },
        { "{ 'list', of = 'any', max = 1 }", "{ 1, 2 }",
          "x must be an array of 1 or less" },
        { "{ 'map', of = 'integer' }", "{ a = 1, b = true }", "x.b must be an integer" },
        { "{ 'map', of = 'integer' }", "{ 1 }", "x must be a map with string keys" },
        { "{ 'list', of = { a = 'name' } }", "{ { a = 'a', b = 1 } }",
          "unknown argument x[1].b" },
        { "{ ttl_ms = 'natural' }", "{ ttl = 1 }",
          "x.ttl_ms is missing; unknown argument x.ttl" },
        { "{ a = 'name', ['...'] = 'any' }", "{ a = 'a', b = 1 }", "passed" },
        { "{ a = 'name', ['...'] = 'any' }", "{ ab = 'a', ['a\\0'] = 'a' }",
          "x.a is missing" },
        { "{ a = 'integer?', ['...'] = 'any' }", "{ 1, 2, 3, 4, 5, 6, 7, a = 'a' }",
          "x.a must be an integer" },
        { "{ a = 'integer?', ['...'] = 'any' }", "{ 1, 2, 3, 4, 5, 6, 7, 8, 9, a = 'a' }",
          "x.a must be an integer" },
        { "{ a = 'integer?' }", "{ 1, 2, 3, 4, 5, 6, 7, 8, 9, a = 1 }",
          "unknown argument x.1" },
        { "{ 'integer', check = false }", "'a'", "passed" },
    };
    char declaration[200], args[100];

    fresh();
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        snprintf(declaration, sizeof declaration, "args = { x = %s }", cases[i][0]);
        snprintf(args, sizeof args, "{ x = %s }", cases[i][1]);
        declare(declaration, "return 'passed'");
        OK(has(call("r.f", args), cases[i][2]));
    }
    bench_fini(&b);
}

static void an_error_lists_only_the_first_of_many_choices(void)
{
    fresh();
    declare("args = { x = { 'string', one_of = (function() local all = {} "
            "for i = 1, 2000 do all[i] = 'choice-' .. i end return all end)() } }",
            "return 'passed'");
    OK(has(call("r.f", "{ x = 'choice-2000' }"), "passed"));
    OK(has(call("r.f", "{ x = 'other' }"), "choice-50 or another declared choice"));
    bench_fini(&b);
}

static void the_arguments_are_a_map_of_the_declared_names(void)
{
    fresh();
    declare("args = { x = 'integer?' }", "return type(args)");
    OK(has(call("r.f", "nil"), "table"));
    OK(has(call("r.f", "array {}"), "table"));
    OK(has(call("r.f", "{ y = 1 }"), "unknown argument y"));
    OK(has(call("r.f", "{ 1 }"), "the arguments must be a map"));
    OK(has(call("r.f", "5"), "the arguments must be a map"));
    declare("doc = 'No args.'", "return args");
    STR(call("r.f", "5"), "5");
    bench_fini(&b);
}

static void whole_floats_become_integers_at_any_depth_and_for_cancel(void)
{
    struct node n;

    fresh();
    declare("args = { l = { 'list', of = 'natural' }, m = { 'map', of = 'integer' } }",
            "return math.type(args.l[1]) .. math.type(args.m.a)");
    OK(has(call("r.f", "{ l = { 1.0 }, m = { a = 2.0 } }"), "integerinteger"));
    declare("args = { n = 'integer' }", "return tx:wait('/never')");
    bench_cancel(&b, bench_call(&b, 7, "r.f", "{ n = 2.0 }"));
    OK(bench_node_read(&b, "/cancelled", &n) && bytes_equal(n.data, BYTES_LIT("integer")));
    bench_fini(&b);
}

static void other_recipes_get_the_same_checks(void)
{
    fresh();
    declare("args = { x = 'integer' }", "return args.x");
    bench_recipe_put(
        &b, "user",
        BYTES_LIT("local r = require 'r' local f = r.f "
                  "r.f = function(tx, args) return f(tx, { x = args.y }) end "
                  "r.g = function(tx, args) return tx:call('r.f', args) end return r"));
    STR(call("user.f", "{ y = 3 }"),
        "3"); /* the library's declaration is not the dependent's */
    OK(has(call("user.f", "{ y = 'a' }"), "x must be an integer"));
    OK(has(call("user.g", "{ x = 'a' }"), "x must be an integer"));
    bench_fini(&b);
}

static void a_stored_recipe_loads_whatever_its_unmarked_table_holds(void)
{
    fresh();
    bench_recipe_put(
        &b, "old",
        BYTES_LIT("local m = { about = { 'note', owner = 'me', gone = { args = {} }, "
                  "f = { args = { x = 'a number' } }, g = { args = { x = 'string' } } } } "
                  "function m.f(tx, args) return m.about.owner .. args.y end "
                  "m.g = m.f return m"));
    OK(has(call("old.f", "{ x = 1, y = '!' }"), "me!"));
    OK(has(call("old.g", "{ x = 1 }"), "x must be a string"));
    bench_fini(&b);
}

static void an_invalid_declaration_is_rejected_with_its_position(void)
{
    static const char *const cases[][2] = {
        { "arg = {}", "about.f.arg: unknown key; expected one of doc, role" },
        { "args = { x = 'int' }", "about.f.args.x: unknown type \"int\"" },
        { "args = { 'x' }", "about.f.args: expected a table whose keys are names" },
        { "args = { x = { 'boolean', min = 1 } }", "about.f.args.x.min: unknown key" },
        { "args = { x = { 'integer', min = 2, max = 1 } }", "`min` is greater than `max`" },
        { "args = { x = 'list' }", "write { \"list\", of = TYPE }" },
        { "args = { x = { 'list' } }", "about.f.args.x.of: expected a type" },
        { "args = { x = { 'string', one_of = {} } }", "expected a list of strings" },
        { "args = { ['a\\0b'] = 'any' }", "a name must be 1 to 64 bytes" },
        { "result = (function() local t = {} t.t = t return t end)()",
          "more than 12 levels" },
        { "errors = { Full = '' }", "an error code must consist of" },
        { "waits = 1", "waits must be true or false" },
        { "doc = '\\255'", "about.f.doc: expected UTF-8 text" },
        { "}, g = {", "about.g: the recipe has no public function" },
        { "}, cancel = {", "about.cancel: the recipe has no public function" },
    };

    fresh();
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        declare(cases[i][0], "");
        OK(has(call("r.f", "nil"), cases[i][1]));
    }
    bench_fini(&b);
}

static void only_tests_check_results_errors_and_waiting(void)
{
    static const char *const cases[][3] = {
        { "result = { n = 'integer' }", "return { n = 1.5 }",
          "result.n must be an integer" },
        { "result = { n = 'integer' }", "return { n = 1, m = 2 }",
          "result.m is not declared" },
        { "result = { n = 'integer' }", "return nil", "result is missing" },
        { "result = 'nil'", "return 1", "result must be nil" },
        { "", "tx:fail('full', 'no space')",
          "the error code full, which is not listed in the `errors` table" },
        { "errors = { full = { fields = { size = 'natural' } } }",
          "tx:fail('No space', { code = 'full' })", "full.size is missing" },
        { "", "return tx:wait('/never')", "does not have `waits = true`" },
    };

    for (int checks = 0; checks < 2; checks++) {
        fresh();
        if (checks) host_check_outcomes(b.host);
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
            declare(cases[i][0], cases[i][1]);
            const char *text = call("r.f", "nil");

            OK(checks ? has(text, "script_failed: r.f does not match") &&
                            has(text, cases[i][2])
                      : strstr(text, "script_failed") == NULL);
        }
        declare("errors = { full = 'No space.' }", "tx:fail('full', 'no space')");
        OK(has(call("r.f", "nil"), "refused"));
        bench_fini(&b);
    }
}

/* Random tables as declarations and as arguments, which must fail with a message or pass. */
static void random_declarations_never_crash(void)
{
    static const char random[] =
        "(function() local x = %llu "
        "local words = { 'list', 'map?', 'record', 'integer', 'string?', 'name', 'any', "
        "'of', "
        "'fields', 'min', 'one_of', 'doc', '...', 1, 2, 1.5, true } "
        "local function pick(n) x = (x * 1103515245 + 12345) %% 2147483648 return x // "
        "65536 %% n + 1 end "
        "local function make(depth) if depth == 0 or pick(3) == 1 then return "
        "words[pick(#words)] end "
        "local t = { pick(2) == 1 and words[pick(7)] or nil } "
        "for _ = 2, pick(3) do t[words[6 + pick(9)]] = make(depth - 1) end return t end "
        "return { x = make(4) } end)()";
    const unsigned long long seed = tap_seed(1) % 1000000;
    char declaration[1000] = "args = ", args[900], caller[1000];

    fresh();
    for (unsigned long long i = 0; i < 300; i++) {
        snprintf(declaration + 7, sizeof declaration - 7, random, seed + i);
        snprintf(args, sizeof args, random, seed + 7919 * i);
        declare(declaration, "return 'passed'");
        snprintf(caller, sizeof caller,
                 "return { g = function(tx) return tx:call('r.f', %s) end }", args);
        bench_recipe_put(&b, "caller", bytes_str(caller));
        const char *text = call("caller.g", "nil");

        OK(strstr(text, "passed") != NULL || strstr(text, "refused") != NULL ||
           has(text, "about.f.args"));
    }
    bench_fini(&b);
}

int main(void)
{
    TEST(arguments_are_checked_by_type_and_range);
    TEST(an_error_lists_only_the_first_of_many_choices);
    TEST(the_arguments_are_a_map_of_the_declared_names);
    TEST(whole_floats_become_integers_at_any_depth_and_for_cancel);
    TEST(other_recipes_get_the_same_checks);
    TEST(a_stored_recipe_loads_whatever_its_unmarked_table_holds);
    TEST(an_invalid_declaration_is_rejected_with_its_position);
    TEST(only_tests_check_results_errors_and_waiting);
    TEST(random_declarations_never_crash);
    return tap_done();
}
