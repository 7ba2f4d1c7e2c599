/* t_table_order.c -- a table's encoding depends only on its content, not on its size or
 * insertion order.
 *
 * Method: tables of many sizes, including the limits in lua/sandbox/keys.c, are filled in order
 * and in a scattered order. Their encoding is compared with an independently built text. */
#include "core/base/limits.h"
#include "tests/lib/recipes/recipe_bench.h"
#include "tests/lib/tap.h"

static struct recipe_bench b;

static void fresh(void)
{
    bench_init(&b, (struct sandbox_budget){ .memory_max = SCRIPT_MEMORY_MAX,
                                            .fuel_max = 100 * (uint64_t) SCRIPT_FUEL_MAX });
    bench_session_open(&b, 1);
}

static const char *run(const char *body)
{
    char source[1200];

    snprintf(source, sizeof source, "return { f = function() %s end }", body);
    bench_recipe_put(&b, "h", bytes_str(source));
    return bench_text(&b, bench_call(&b, 1, "h.f", "{}"));
}

/* `each(n, f)` calls f with 1 to n, scattered: 7919 is a prime above every n. */
#define SIZES                                                                              \
    "local sizes <const> = { 0, 1, 2, 8, 9, 31, 32, 33, 64, 65, 1023, 1024, 1025, 1500 } " \
    "local function each(n, f) "                                                           \
    "for i = 1, 7918 do local at = i * 4001 % 7919 if at <= n then f(at) end end end "

static void lists_are_the_same_however_they_grew(void)
{
    fresh();
    STR(run(SIZES "for _, n in ipairs(sizes) do "
                  "local a, b, text = array {}, array {}, {} "
                  "for i = 1, n do a[i] = i text[i] = tostring(i) end "
                  "each(n, function(i) b[i] = i end) "
                  "local want = '[' .. table.concat(text, ',') .. ']' "
                  "if json.encode(a) ~= want or json.encode(b) ~= want then return n end "
                  "if msgpack.encode(a) ~= msgpack.encode(b) then return -n end end return "
                  "'same'"),
        "\"same\"");
    bench_fini(&b);
}

static void members_stand_in_order_however_they_grew(void)
{
    fresh();
    STR(run(SIZES "for _, n in ipairs(sizes) do "
                  "local a, b, text = { last = {x = 1} }, { last = {x = 1} }, {} "
                  "for i = 1, n do local k = ('k%04d'):format(i) "
                  "a[k] = i text[i] = '\"' .. k .. '\":' .. i end "
                  "each(n, function(i) b[('k%04d'):format(i)] = i end) "
                  "text[n + 1] = '\"last\":{\"x\":1}' "
                  "local want = '{' .. table.concat(text, ',') .. '}' "
                  "if json.encode(a) ~= want or json.encode(b) ~= want then return n end "
                  "if msgpack.encode(a) ~= msgpack.encode(b) then return -n end end return "
                  "'same'"),
        "\"same\"");
    bench_fini(&b);
}

static void a_list_with_a_hole_or_a_name_is_none(void)
{
    fresh();
    STR(run("return json.encode { 1, 2, a = 3 }"), "\"{\"1\":1,\"2\":2,\"a\":3}\"");
    STR(run("return json.encode { [1] = 1, [3] = 3 }"), "\"{\"1\":1,\"3\":3}\"");
    STR(run("return json.encode { 1, { 1, 2, a = 3 }, { 1, 2 } }"),
        "\"[1,{\"1\":1,\"2\":2,\"a\":3},[1,2]]\"");
    STR(run("return json.encode { [2] = 2, [0] = 0, [-1] = {} }"),
        "\"{\"-1\":{},\"0\":0,\"2\":2}\"");
    bench_fini(&b);
}

/* Each level looks like an array until its last key. No level may be walked again for each
 * enclosing level. */
static void what_is_nearly_a_list_costs_no_more_the_deeper_it_lies(void)
{
    fresh();
    STR(run("local t = 0 for _ = 1, 60 do t = { t, x = 1 } end "
            "local _, levels = json.encode(t):gsub('\"x\":1', '') return levels"),
        "60");
    STR(run("local t = 0 for _ = 1, 11 do t = { t, x = 1 } end "
            "return msgpack.decode(msgpack.encode(t))[1][1][1].x"),
        "1");
    bench_fini(&b);
}

int main(void)
{
    TEST(lists_are_the_same_however_they_grew);
    TEST(members_stand_in_order_however_they_grew);
    TEST(a_list_with_a_hole_or_a_name_is_none);
    TEST(what_is_nearly_a_list_costs_no_more_the_deeper_it_lies);
    return tap_done();
}
