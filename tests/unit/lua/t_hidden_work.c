/* t_hidden_work.c -- work inside Lua that executes no instructions is limited too. */
#include "core/base/errors.h"
#include "core/base/rng.h"
#include "lua/sandbox/field_chains.h"
#include "lua/sandbox/cpu_clock.h"
#include "tests/lib/recipes/sandbox_rig.h"

static const char *run_repeated(const char *first, const char *part, int count)
{
    struct buf source = { 0 };

    buf_printf(&source, "return { f = function() local a = {} a.a, a[a] = a, a %s", first);
    for (int i = 0; i < count; i++) buf_put_text(&source, part);
    buf_put_text(&source, " return 1 end }");
    bench_recipe_put(&b, "h", buf_bytes(&source));
    buf_fini(&source);
    return bench_text(&b, bench_call(&b, 1, "h.f", "{}"));
}

static void a_long_chain_of_field_accesses_is_rejected(void)
{
    fresh();
    OK(has(run_repeated("a = a", ".a", 5000), "field accesses"));
    OK(has(run_repeated("a = a", "[(a.a.a or a).a]", 1000), "field accesses"));
    OK(has(run_repeated("a = a", " --\r. --[=[ ]] ]=] a", 5000), "field accesses"));
    OK(has(run_repeated("_ = '\\'--' a = a", ".a", 5000), "field accesses"));
    OK(has(run_repeated(
               "_ = a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a _ = a",
               "<a", 40000),
           "field accesses"));
    STR(run_repeated("a = a", ".a", 1000), "1");
    STR(run_repeated("", "a.a = a[a].a ", 5000), "1");
    honest();
    bench_fini(&b);
}

static void random_text_between_field_accesses_hides_none_of_them(void)
{
    static const char *const parts[] = {
        ".a",   " . a",       "--x\n.a",       "--[==[ ]] ' ]==].a",
        "[1]",  "['\\']--']", "[ [=[ ) ]=] ]", "[\"(\"]",
        "[(1)]"
    };
    struct rng rng;

    rng_init(&rng, tap_seed(1));
    for (int i = 0; i < 2000; i++) {
        const size_t count = rng_below(&rng, 40);
        struct buf source = { 0 };

        buf_put_text(&source, "x = a");
        for (size_t k = 0; k < count; k++)
            buf_put_text(&source, parts[rng_below(&rng, sizeof parts / sizeof *parts)]);
        IS(field_chains_longest(buf_bytes(&source), &(size_t){ 0 }), count);
        source.ptr[rng_below(&rng, source.len)] = (uint8_t) rng_next(&rng);
        source.len = rng_below(&rng, source.len);
        OK(field_chains_longest(buf_bytes(&source), &(size_t){ 0 }) <= source.len);
        buf_fini(&source);
    }
}

static void compiling_costs_fuel(void)
{
    fresh();
    STR(run_repeated("a = a", " or a", 16000), "1");
    OK(b.calls[0].last.fuel > 100000); /* the compiler follows 128 million links */
    bench_fini(&b);
}

/* A source that is stored is checked, and one request may store hundreds. */
static void a_check_pays_for_a_compilation_that_is_free_in_a_call(void)
{
    struct script_result out = { 0 };
    struct buf source = { 0 };
    struct lua_host *h =
        host_new((struct sandbox_budget){ SCRIPT_MEMORY_MAX, SCRIPT_FUEL_MAX, 10000 });

    buf_put_text(&source, "return { f = function(a) return a");
    for (int i = 0; i < 10000; i++) buf_put_text(&source, " or a");
    buf_put_text(&source, " end }");
    host_scripts(h)->check(host_scripts(h), NULL, BYTES_LIT("h"), buf_bytes(&source), &out);
    OK(out.outcome == SCRIPT_DONE && out.fuel > 2 * source.len);
    buf_fini(&source);
    buf_fini(&out.value);
    buf_fini(&out.message);
    buf_fini(&out.paths);
    host_free(h);
}

/* Each attempt at a deployment looks up these names again for every affected recipe. */
static void a_check_reports_a_limited_number_of_missing_libraries(void)
{
    struct script_result out = { 0 };
    struct lua_host *h =
        host_new((struct sandbox_budget){ SCRIPT_MEMORY_MAX, SCRIPT_FUEL_MAX, 0 });

    host_scripts(h)->check(
        host_scripts(h), NULL, BYTES_LIT("h"),
        BYTES_LIT("for i = 1, 500 do pcall(require, 'l' .. i) end return { 1 }"), &out);
    IS(out.outcome, SCRIPT_DONE);
    OK(script_names_have(buf_bytes(&out.paths), BYTES_LIT("l64")));
    OK(!script_names_have(buf_bytes(&out.paths), BYTES_LIT("l65")));
    buf_fini(&out.value);
    buf_fini(&out.message);
    buf_fini(&out.paths);
    host_free(h);
}

static void a_recipe_cannot_fail_with_pending(void)
{
    fresh();
    OK(has(run("local _, e = pcall(json.decode, '{') e.code = -32 error(e)"),
           "script_failed"));
    bench_fini(&b);
}

static void a_recipe_fails_with_a_code_of_the_server_only_if_the_server_raised_it(void)
{
    static const int forged[] = { ERR_SESSION_EXPIRED, ERR_GUARD_FAILED, ERR_BUSY,
                                  ERR_NO_QUORUM,       ERR_DISK_FULL,    ERR_NOT_ATTACHED,
                                  ERR_STOPPING,        ERR_CLOSED,       ERR_RESTING };
    char args[40];

    fresh();
    bench_recipe_put(
        &b, "h",
        BYTES_LIT("return { f = function(tx, args) "
                  "local _, e = pcall(json.decode, '{') e.code = args.code error(e) end, "
                  "g = function(tx) "
                  "error(select(2, pcall(tx.create, tx, '/e', '', { ephemeral = true }))) "
                  "end }"));
    OK(has(bench_text(&b, bench_call(&b, 0, "h.g", "{}")), "session_expired"));
    for (size_t i = 0; i < sizeof forged / sizeof *forged; i++) {
        snprintf(args, sizeof args, "{ code = %d }", forged[i]);
        OK(has(bench_text(&b, bench_call(&b, 1, "h.f", args)), "script_failed"));
    }
    OK(has(bench_text(&b, bench_call(&b, 1, "h.f", "{ code = -2 }")), "node_exists"));
    bench_fini(&b);
}

static void formatting_part_of_a_long_string_is_paid_for(void)
{
    fresh();
    STR(run("local s = ('x'):rep(1000):rep(1000) "
            "for i = 1, 2000 do string.format('%.1s', s) end"),
        FUEL);
    bench_fini(&b);
}

/* The keys share one hash chain, which each lookup of a missing key follows. */
#define COLLIDING                                                                          \
    "local t = {} for i = 1, 2000 do t[i * 2047] = 1 end for i = 0, 18 do t[1 << i] = 1 "  \
    "end "

static void long_ranges_of_a_table_with_colliding_keys_end_by_the_clock(void)
{
    bench_init(&b, (struct sandbox_budget){ SCRIPT_MEMORY_MAX, SCRIPT_FUEL_MAX, 15 });
    bench_session_open(&b, 1);
    OK(has(run(COLLIDING "table.move(t, 1, 400000, 1, {})"), "over_budget: time"));
    OK(has(run(COLLIDING "table.unpack(t, 1, 300000)"), "over_budget: time"));
    OK(has(run(COLLIDING "table.insert(t, 1, 1)"), "over_budget: time"));
    OK(has(run(COLLIDING "table.remove(t, 1)"), "over_budget: time"));
    bench_fini(&b);
}

static void many_empty_log_arguments_and_captures_are_paid_for(void)
{
    fresh();
    STR(run("local t = {} for i = 1, 10000 do t[i] = '' end "
            "local function log(...) for i = 1, 500 do tx:log(...) end end "
            "log(table.unpack(t))"),
        FUEL);
    STR(run("local _ = ('x'):rep(20):gsub('(y?)', ('%1'):rep(100000))"), FUEL);
    bench_fini(&b);
}

static int slow_loads;

/* The second line of each source runs only while it loads. */
static void spin_on_line_2(struct line_observer *o, lua_State *L, lua_Debug *at)
{
    const uint64_t until_us = cpu_clock_ns() / 1000 + 25000;

    (void) o, (void) L;
    if (at->currentline != 2) return;
    slow_loads++;
    while (cpu_clock_ns() / 1000 < until_us) continue;
}

static void the_loads_of_nested_calls_share_the_time_of_the_outermost(void)
{
    struct line_observer observer = { .line = spin_on_line_2 };
    char name[16], source[100];

    bench_init(&b, (struct sandbox_budget){ SCRIPT_MEMORY_MAX, SCRIPT_FUEL_MAX, 3 });
    for (int i = 0; i < 8; i++) {
        snprintf(name, sizeof name, "r%d", i);
        snprintf(source, sizeof source,
                 "local m = { f = function(tx) tx:call('r%d.f') end }\nreturn m", i + 1);
        bench_recipe_put(&b, name, bytes_str(source));
    }
    sandbox_observe_lines(&observer);
    OK(has(bench_text(&b, bench_call(&b, 1, "r0.f", "{}")), "over_budget"));
    sandbox_observe_lines(NULL);
    OK(slow_loads >= 2 && slow_loads <= 5);
    bench_fini(&b);
}

int main(void)
{
    preemption_begin();
    TEST(many_empty_log_arguments_and_captures_are_paid_for);
    TEST(a_long_chain_of_field_accesses_is_rejected);
    TEST(random_text_between_field_accesses_hides_none_of_them);
    TEST(compiling_costs_fuel);
    TEST(a_check_pays_for_a_compilation_that_is_free_in_a_call);
    TEST(a_check_reports_a_limited_number_of_missing_libraries);
    TEST(a_recipe_cannot_fail_with_pending);
    TEST(a_recipe_fails_with_a_code_of_the_server_only_if_the_server_raised_it);
    TEST(formatting_part_of_a_long_string_is_paid_for);
    TEST(long_ranges_of_a_table_with_colliding_keys_end_by_the_clock);
    TEST(the_loads_of_nested_calls_share_the_time_of_the_outermost);
    return tap_done();
}
