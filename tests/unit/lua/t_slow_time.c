/* t_slow_time.c -- CPU time that fuel does not explain is paid for, and other time is not.
 *
 * Method: the tests spend time by the thread's CPU clock, so the machine's speed does not matter. */
#include <lauxlib.h>
#include <unistd.h>

#include "core/base/limits.h"
#include "lua/sandbox/cpu_clock.h"
#include "lua/sandbox/sandbox.h"
#include "lua/sandbox/keys.h"
#include "tests/lib/tap.h"

static struct sandbox s;

static int spin(lua_State *L)
{
    const uint64_t until_us = cpu_clock_ns() / 1000 + *(uint64_t *) lua_touserdata(L, 1);

    while (cpu_clock_ns() / 1000 < until_us) continue;
    return 0;
}

static int spin_checked(lua_State *L)
{
    const uint64_t until_us = cpu_clock_ns() / 1000 + *(uint64_t *) lua_touserdata(L, 1);

    while (cpu_clock_ns() / 1000 < until_us) sandbox_check_stall(L);
    return 0;
}

static int pause_thread(lua_State *L)
{
    usleep((useconds_t) * (uint64_t *) lua_touserdata(L, 1));
    return 0;
}

static uint64_t fuel_of(lua_CFunction function, uint64_t us)
{
    sandbox_refill(&s);
    IS(sandbox_call(&s, function, &us), LUA_OK);
    return SCRIPT_FUEL_MAX - s.fuel;
}

static void begin(uint64_t cpu_ms_max)
{
    IS(sandbox_open(
           &s, (struct sandbox_budget){ SCRIPT_MEMORY_MAX, SCRIPT_FUEL_MAX, cpu_ms_max }),
       0);
    (void) fuel_of(spin, 0); /* allocates the call's frame */
}

static void many_short_slow_runs_use_up_one_budget(void)
{
    uint64_t fuel = 0;

    begin(10);
    for (int i = 0; i < 1000 && fuel < SCRIPT_FUEL_MAX; i++) fuel += fuel_of(spin, 2000);
    OK(fuel >= SCRIPT_FUEL_MAX);
    sandbox_close(&s);
}

static void time_without_the_cpu_costs_nothing(void)
{
    begin(10);
    usleep(20000);
    for (int i = 0; i < 3; i++) OK(fuel_of(pause_thread, 30000) < SCRIPT_FUEL_MAX / 2);
    sandbox_close(&s);
}

static void without_a_time_limit_fuel_is_exact(void)
{
    begin(0);
    for (int i = 0; i < 3; i++) IS(fuel_of(spin, 10000), 0);
    sandbox_close(&s);
}

static void a_run_with_the_rest_of_a_budget_stalls_sooner(void)
{
    begin(10);
    sandbox_refill(&s);
    const uint64_t full_ns = s.stall_ns_max;
    uint64_t us = 10000000;

    sandbox_limit(&s, 1000);
    IS(s.stall_ns_max, full_ns / 3);
    OK(sandbox_call(&s, spin_checked, &us) != LUA_OK);
    IS(s.over, SANDBOX_TIME);
    sandbox_close(&s);
}

static bool pushes_keys;

static int spin_over_keys(lua_State *L)
{
    const uint64_t until_us = cpu_clock_ns() / 1000 + 2000000;

    lua_newtable(L);
    for (; cpu_clock_ns() / 1000 < until_us; lua_settop(L, 2)) {
        s.is_check_due = true;
        lua_pushnil(L);
        if (pushes_keys) key_push(L, &(struct key){ .integer = 1 });
        else (void) sandbox_next(L, 2);
    }
    return 0;
}

static void a_loop_over_keys_ends_after_a_signal(void)
{
    for (int i = 0; i < 2; i++) {
        pushes_keys = i == 1;
        begin(10);
        sandbox_refill(&s);
        OK(sandbox_call(&s, spin_over_keys, NULL) != LUA_OK && s.over == SANDBOX_TIME);
        sandbox_close(&s);
    }
}

static int spin_while_fuel_is_left(lua_State *L)
{
    uint64_t *longest_us = lua_touserdata(L, 1);

    while (sandbox_fuel_left(&s) > 0) *longest_us = (s.cpu_last_ns - s.cpu_first_ns) / 1000;
    return 0;
}

static void a_run_that_asks_is_told_to_end_well_before_its_time_limit(void)
{
    uint64_t longest_us = 0;

    begin(50);
    sandbox_refill(&s);
    IS(sandbox_call(&s, spin_while_fuel_is_left, &longest_us), LUA_OK);
    OK(longest_us < 30000);
    OK(s.cpu_last_ns - s.cpu_first_ns >= 30000000);
    sandbox_close(&s);
}

int main(void)
{
    TEST(many_short_slow_runs_use_up_one_budget);
    TEST(time_without_the_cpu_costs_nothing);
    TEST(without_a_time_limit_fuel_is_exact);
    TEST(a_run_with_the_rest_of_a_budget_stalls_sooner);
    TEST(a_loop_over_keys_ends_after_a_signal);
    TEST(a_run_that_asks_is_told_to_end_well_before_its_time_limit);
    return tap_done();
}
