/* t_json_decode.c -- json.decode in a recipe: numbers at the limits of each parsing path, and
 * tables whose size differs from what their first members suggest. */
#include "core/base/limits.h"
#include "tests/lib/recipes/recipe_bench.h"
#include "tests/lib/tap.h"

static struct recipe_bench b;

static void fresh(void)
{
    bench_init(&b, (struct sandbox_budget){ .memory_max = SCRIPT_MEMORY_MAX,
                                            .fuel_max = SCRIPT_FUEL_MAX });
    bench_session_open(&b, 1);
}

static const char *run(const char *body)
{
    char source[1200];

    snprintf(source, sizeof source, "return { f = function() %s end }", body);
    bench_recipe_put(&b, "h", bytes_str(source));
    return bench_text(&b, bench_call(&b, 1, "h.f", "{}"));
}

static void integers_are_exact_and_stay_integers(void)
{
    fresh();
    STR(run("for _, s in ipairs { '0', '7', '-7', '99999999999999999', "
            "'999999999999999999', "
            "'-999999999999999999', '1000000000000000000', '9223372036854775807', "
            "'-9223372036854775808' } do "
            "local v = json.decode(s) "
            "if math.type(v) ~= 'integer' or ('%d'):format(v) ~= s then return s end "
            "end return 'all'"),
        "\"all\"");
    STR(run("for _, s in ipairs { '1.0', '1e2', '-0.5', '1E2', '123456789012345678.5' } do "
            "if math.type(json.decode(s)) ~= 'float' then return s end end return 'all'"),
        "\"all\"");
    bench_fini(&b);
}

static void what_is_no_number_is_refused(void)
{
    fresh();
    STR(run("for _, s in ipairs { '-', '01', '-01', '1.', '.5', '+1', '1e', '--1', '1-', "
            "'0x1', "
            "'9223372036854775808', '[1 2]' } do "
            "if pcall(json.decode, s) then return s end end return 'none'"),
        "\"none\"");
    bench_fini(&b);
}

static void floats_of_each_length_are_read(void)
{
    fresh();
    STR(run("for text, want in pairs(map { ['0.0'] = 0.0, ['-0.5'] = -0.5, "
            "['0.00000000000000000'] = 0.0, ['0.30000000000000004'] = 0.1 + 0.2, "
            "['1.234567890123456789'] = 1.2345678901234568, "
            "['12345678901234567890.5'] = 12345678901234567890.5, "
            "['0.00000000000000000000025'] = 2.5e-22, ['2.5e-3'] = 0.0025 }) do "
            "for _, t in ipairs { text, '[' .. text .. ',1]' } do "
            "local v = json.decode(t) if (v == want or v[1] == want) ~= true then return t "
            "end "
            "end end return 'all'"),
        "\"all\"");
    bench_fini(&b);
}

/* Uses names with common prefixes or suffixes, at all lengths around the cached length of a
 * name. */
static void names_that_are_alike_stay_apart(void)
{
    fresh();
    STR(run("local names, text = {}, {} "
            "for _, c in ipairs { 'a', 'b' } do for n = 0, 40 do "
            "for _, name in ipairs { c:rep(n) .. 'x', 'x' .. c:rep(n), c:rep(n) .. 'xy' } "
            "do "
            "names[name] = #name + n text[#text + 1] = ('{\\\"%s\\\":%d}'):format(name, "
            "#name + n) "
            "end end end "
            "local all = table.concat(text, ',') "
            "local read, i = json.decode('[' .. all .. ',' .. all .. ']'), 0 "
            "for _, member in ipairs(msgpack.decode(msgpack.encode(read))) do "
            "for name, n in pairs(member) do i = i + 1 "
            "if names[name] == nil or ('{\\\"%s\\\":%d}'):format(name, n) ~= text[(i - 1) "
            "% #text + 1] "
            "then return name end end end return i == 2 * #text and 'all'"),
        "\"all\"");
    bench_fini(&b);
}

static void uneven_values_are_whole(void)
{
    fresh();
    STR(run("local long = ('x'):rep(3000) "
            "for _, n in ipairs { 31, 32, 33, 64, 65, 1500 } do "
            "local list, members = {}, {} "
            "for i = 1, n do list[i] = i == 1 and '\"' .. long .. '\"' or '' .. i "
            "members[i] = ('\"m%d\":%s'):format(i, list[i]) end "
            "members[n + 1] = '\"m0\":\"last\"' "
            "local l = json.decode('[' .. table.concat(list, ',') .. ']') "
            "local m = json.decode('{' .. table.concat(members, ',') .. '}') "
            "if #l ~= n or l[1] ~= long or l[n] ~= n or m.m1 ~= long or m.m0 ~= 'last' "
            "or m['m' .. n] ~= n then return n end end return 'whole'"),
        "\"whole\"");
    bench_fini(&b);
}

int main(void)
{
    TEST(integers_are_exact_and_stay_integers);
    TEST(what_is_no_number_is_refused);
    TEST(floats_of_each_length_are_read);
    TEST(names_that_are_alike_stay_apart);
    TEST(uneven_values_are_whole);
    return tap_done();
}
