/* t_recipe_lookup.c -- which sources `tx:call` and `require` can load. */
#include "tests/lib/recipes/recipe_bench.h"
#include "tests/lib/tap.h"

static struct recipe_bench b;

static void begin(const char *source)
{
    bench_init(&b, (struct sandbox_budget){ SCRIPT_MEMORY_MAX, SCRIPT_FUEL_MAX, 50 });
    bench_session_open(&b, 1);
    bench_recipe_put(&b, "h", bytes_str(source));
}

static const char *call(void)
{
    return bench_text(&b, bench_call(&b, 1, "h.f", "{}"));
}

static void a_node_below_a_recipe_is_not_a_recipe(void)
{
    char name[903] = "x/";

    memset(name + 2, 'L', 900);
    begin("return { f = function(tx) return tx:call('x/' .. ('L'):rep(900) .. '.f') end }");
    bench_recipe_put(&b, name, bytes_str("return { f = function() return 1 end }"));
    OK(strstr(call(), "no_recipe") != NULL);
    bench_fini(&b);
}

static void a_recipe_with_a_time_limit_can_require_a_built_in_recipe(void)
{
    begin("local c = require 'counter' return { f = function() return type(c.add) end }");
    STR(call(), "\"function\"");
    bench_fini(&b);
}

static void a_stored_trigger_with_an_overlong_name_gets_no_statistics(void)
{
    static const char name[1000] = "_f";
    const struct script_call trigger = { .recipe = BYTES_LIT("h"),
                                         .function = bytes_of(name, sizeof name) };
    struct host_stats stats;
    struct tx tx;

    begin("return {}");
    tx_init(&tx, &b.state.view, 0);
    host_scripts(b.host)->undone(host_scripts(b.host), &trigger, &tx, BYTES_LIT("no fuel"));
    OK(!host_stats(b.host, 0, &stats));
    tx_fini(&tx);
    bench_fini(&b);
}

int main(void)
{
    TEST(a_stored_trigger_with_an_overlong_name_gets_no_statistics);
    TEST(a_recipe_with_a_time_limit_can_require_a_built_in_recipe);
    TEST(a_node_below_a_recipe_is_not_a_recipe);
    return tap_done();
}
