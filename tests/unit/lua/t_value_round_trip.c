/* t_value_round_trip.c -- no value changes silently between a caller, JSON and a recipe. */
#include "core/base/limits.h"
#include "tests/lib/recipes/recipe_bench.h"
#include "tests/lib/tap.h"

static struct recipe_bench b;

/* Calls a function with this body. `about` is its declaration, and `args` a Lua expression. */
static const char *run_as(const char *about, const char *body, const char *args)
{
    char source[1200];

    snprintf(source, sizeof source,
             "return { about = { _declarations = 1, f = { %s } }, "
             "f = function(tx, args) %s end }",
             about, body);
    bench_recipe_put(&b, "r", bytes_str(source));
    return bench_text(&b, bench_call(&b, 1, "r.f", args));
}

static const char *run(const char *body)
{
    return run_as("", body, "{}");
}

static bool has(const char *text, const char *part)
{
    if (strstr(text, part) != NULL) return true;
    printf("# \"%s\" is not in \"%s\"\n", part, text);
    return false;
}

static void a_document_survives_each_conversion(void)
{
    STR(run("for _, text in ipairs { 'null', '{\"a\":null}', '[null,{\"a\":null},[]]', "
            "'{\"a\":{\"b\":null,\"c\":{}},\"d\":[],\"e\":1.0,\"f\":false}' } do "
            "local v = msgpack.decode(msgpack.encode(json.decode(text))) "
            "v = tx:call('echo.back', v) "
            "if json.encode(v) ~= text then return json.encode(v) end end return 'same'"),
        "\"same\"");
    STR(run_as("", "return args", "{ a = null, b = { [1] = null, [3] = 1 } }"),
        "{\"a\"=>nil, \"b\"=>{1=>nil, 3=>1}}");
}

static void a_null_member_reads_as_nil(void)
{
    const char *body = "local n = 0 for _ in pairs(args) do n = n + 1 end "
                       "tx:check(args, { max = 'natural?' }) "
                       "return { args.max or 1000, n, map(args) }";

    STR(run_as("", body, "{ max = null }"), "[1000, 0, {\"max\"=>nil}]");
    STR(run_as("args = { max = 'natural?' }", body, "{ max = null }"),
        "[1000, 0, {\"max\"=>nil}]");
    OK(has(run_as("args = { max = 'natural' }", "", "{ max = null }"), "max is missing"));
}

static void an_assignment_replaces_a_null_member(void)
{
    STR(run_as("", "args.a = nil args.b = 1 args.c = 1 args.c = nil args.e = 2 return args",
               "{ a = null, b = null, c = null, d = null }"),
        "{\"b\"=>1, \"d\"=>nil, \"e\"=>2}");
}

static void ambiguous_keys_are_errors(void)
{
    OK(has(run("return json.encode { [1] = 1, ['1'] = 2 }"), "both the keys 1 and"));
    OK(has(run("local t = json.decode '{\"5\":null}' t[5] = 1 return json.encode(t)"),
           "both the keys 5 and"));
    OK(has(run("tx:fail('a', 'b', { [2] = 1, ['2'] = 2 })"), "cannot be encoded"));
    OK(has(run("return json.decode '{\"a\":1,\"a\":2}'"), "the key \"a\" twice"));
    OK(has(run("return json.decode '{\"a\":1,\"a\":null}'"), "the key \"a\" twice"));
    OK(has(run("return json.decode '{\"a\":null,\"a\":2}'"), "the key \"a\" twice"));
    OK(has(run("return msgpack.decode '\\x82\\xa1k\\x01\\xc4\\x01k\\x02'"), "key k twice"));
}

static void an_empty_list_stays_a_list(void)
{
    STR(run("return tx:children('/none')"), "[]");
    STR(run_as("result = { l = { 'list', of = 'any' }, m = { 'map', of = 'any' }, "
               "n = { 'map', of = { 'list', of = 'any' } } }",
               "local none = {} return { l = none, m = none, n = { a = none } }", "{}"),
        "{\"l\"=>[], \"m\"=>{}, \"n\"=>{\"a\"=>[]}}");
}

static void a_whole_float_is_a_whole_number(void)
{
    STR(run("tx:create('/t', 'x', { ttl = 10000 / 2 }) "
            "tx:set('/t', 'y', { version = 0.0 }) return tx:stat('/t').ttl"),
        "5000");
    OK(has(run("tx:create('/u', 'x', { ttl = 0.5 })"), "whole number"));
    OK(has(run("tx:create('/u', 'x', { ttl = '5000' })"), "whole number"));
    OK(has(run_as("", "tx:check(args, { a = 'integer', b = 'string' })", "{ a = 2.0 }"),
           "b is missing"));
    STR(run_as("result = { 'list', of = 'natural' }", "return { 10 / 2 }", "{}"), "[5]");
}

static const char *details_of(const char *arguments)
{
    char body[200];

    snprintf(body, sizeof body, "return select(2, pcall(tx.fail, tx, %s)).details",
             arguments);
    return run(body);
}

static void a_refusal_has_one_shape(void)
{
    const char *full = "{\"code\"=>\"full\", \"size\"=>3}";

    STR(details_of("'full', 'no room', { size = 3 }"), full);
    STR(details_of("'no room', { code = 'full', size = 3 }"), full);
    STR(details_of("'full', 'no room'"), "{\"code\"=>\"full\"}");
    STR(details_of("'no room'"), "nil");
    STR(details_of("'no room', { 1 }"), "{\"details\"=>[1]}");
    STR(details_of("'full', 'no room', { code = 404 }"),
        "{\"code\"=>\"full\", \"details\"=>{\"code\"=>404}}");
}

static void a_nil_does_not_erase_data(void)
{
    STR(run("tx:create('/a', 'x') pcall(tx.set, tx, '/a', args.typo) return tx:get('/a')"),
        "\"x\"");
    OK(has(run("tx:set('/a', args.typo)"), "pass `null`"));
    STR(run("tx:set('/a', null) tx:set('/a', nil) return tx:get('/a')"), "nil");
}

static void a_failure_cannot_be_returned(void)
{
    OK(has(run("tx:create('/w') return nil, 'why'"), "nil and a second value (why)"));
    OK(has(run("tx:create('/w') return false, 'why'"), "false and a second value (why)"));
    STR(run("return tx:exists('/w')"), "false");
    STR(run("return ('a'):gsub('a', 'b')"), "\"b\"");
}

int main(void)
{
    bench_init(&b, (struct sandbox_budget){ .memory_max = SCRIPT_MEMORY_MAX,
                                            .fuel_max = SCRIPT_FUEL_MAX });
    bench_session_open(&b, 1);
    bench_recipe_put(&b, "echo",
                     BYTES_LIT("return { back = function(_, v) return v end }"));
    TEST(a_document_survives_each_conversion);
    TEST(a_null_member_reads_as_nil);
    TEST(an_assignment_replaces_a_null_member);
    TEST(ambiguous_keys_are_errors);
    TEST(an_empty_list_stays_a_list);
    TEST(a_whole_float_is_a_whole_number);
    TEST(a_refusal_has_one_shape);
    TEST(a_nil_does_not_erase_data);
    TEST(a_failure_cannot_be_returned);
    bench_fini(&b);
    return tap_done();
}
