/* t_preempt.c -- a signal ends a recipe in the middle of an instruction, and harms nothing else. */
#include <lua.h>
#include <time.h>

#include "core/base/rng.h"
#include "tests/lib/recipes/sandbox_rig.h"

/* The message has no line, because the run did not reach its next instruction. */
#define LEFT                                                                               \
    "over_budget: time: the call exceeded its CPU time limit of 40 ms; split the work "    \
    "across several calls"

/* No keys collide until one more doubles the table. All collide then, and that takes seconds.
 * Filling the table takes about 6 ms, which must be far below the limit. */
#define FULL_TABLE "local t = {} for i = 1, 32768 do t[i * 65535] = 1 end "

static void begin(uint64_t cpu_ms_max)
{
    bench_init(&b,
               (struct sandbox_budget){ SCRIPT_MEMORY_MAX, SCRIPT_FUEL_MAX, cpu_ms_max });
    bench_session_open(&b, 1);
    bench_recipe_put(&b, "honest",
                     bytes_str("return { f = function() return ('ok'):upper() end }"));
}

/* On a slow machine, the time can be over before the slow operation begins. */
static bool is_left(const char *recipe, const char *source)
{
    const char *text = "";

    bench_recipe_put(&b, recipe, bytes_str(source));
    for (int i = 0; i < 20 && strstr(text, LEFT) == NULL; i++) {
        b.time_ms += 3600000; /* the function is no longer throttled */
        text = bench_text(&b, bench_call(&b, 1, "h.f", "{}"));
    }
    return has(text, LEFT);
}

static void a_slow_instruction_is_left_wherever_recipe_code_runs(void)
{
    begin(40);
    OK(is_left("h", "return { f = function() " FULL_TABLE "t[-1] = 1 end }"));
    OK(is_left("h", "return { f = function() " FULL_TABLE
                    "pcall(table.move, { 1 }, 1, 1, -1, t) end }"));
    OK(is_left("h",
               "return { f = function(tx) pcall(tx.get, tx) " FULL_TABLE "t.a = 1 end }"));
    OK(is_left("h", FULL_TABLE "t[-1] = 1"));
    bench_recipe_put(&b, "h", bytes_str("local g = require 'g' return { f = g.f }"));
    OK(is_left("g", FULL_TABLE "t[-1] = 1"));
    OK(is_left("g", "about = { _declarations = 1, type = {}, select = {} } "
                    "for i = 1, 32766 do _ENV[i * 65535] = true end return _ENV"));
    bench_recipe_put(
        &b, "h", bytes_str("return { f = function(tx) pcall(tx.call, tx, 'g.f') end }"));
    bench_recipe_put(&b, "g",
                     bytes_str("return { f = function() " FULL_TABLE "t.a = 1 end }"));
    OK(has(bench_text(&b, bench_call(&b, 1, "h.f", "{}")), "over_budget: time"));
    honest();
    bench_fini(&b);
}

static void the_compiler_is_left_when_it_rehashes_colliding_constants(void)
{
    struct buf source = { 0 }, padded = { 0 };

    begin(100);
    buf_put_text(&source, "return {");
    for (uint64_t i = 2; i < 32778; i++)
        buf_printf(&source, "%llu,", (unsigned long long) (i * 65535));
    buf_put_text(&source, "}");
    /* Puts the rehash into the last piece of 512 bytes, after which only a signal can end it. */
    while ((padded.len + source.len) % 512 != 0) buf_put_u8(&padded, ' ');
    buf_put_bytes_raw(&padded, buf_bytes(&source));
    bench_recipe_put(&b, "h", buf_bytes(&padded));
    OK(has(bench_text(&b, bench_call(&b, 1, "h.f", "{}")), "too long to compile"));
    buf_fini(&padded);
    honest();
    buf_fini(&source);
    bench_fini(&b);
}

static void a_recipe_that_was_left_works_again_and_has_written_nothing(void)
{
    begin(40);
    OK(is_left("h",
               "local kept = { 'kept' } return { "
               "f = function(tx) kept[1] = 0 tx:create('/n') " FULL_TABLE "t.a = 1 end, "
               "g = function(tx) return tx:exists('/n') or kept[1] end }"));
    STR(bench_text(&b, bench_call(&b, 1, "h.g", "{}")), "\"kept\"");
    bench_fini(&b);
}

/* Each operation follows a chain of colliding keys for thousands of names that are not in it. */
static void a_slow_loop_of_the_host_ends_by_the_clock(void)
{
#ifdef __SANITIZE_ADDRESS__
    begin(1); /* the stall limit is higher, although Lua itself is no slower */
#else
    begin(5);
#endif
    OK(has(run("local t, kinds = {}, { ['...'] = 'any' } "
               "for i = 1, 1024 do t[i * 1023] = 1 end "
               "for i = 1, 20000 do kinds['a' .. i] = 'any?' end "
               "for i = 1, 3 do tx:check(t, kinds) end"),
           "over_budget: time"));
    bench_fini(&b);
}

static void a_repeated_key_ends_the_slow_decoding_of_a_map(void)
{
    struct buf args = { 0 };

    begin(60000);
    buf_put(&args, "\xdf\x00\x02\x04\x00", 5); /* a map of 1,024 + 131,072 entries */
    for (uint32_t i = 1, key = 1023; i <= 1024; i++, key += 1023) {
        buf_put(&args,
                (uint8_t[]){ 0xce, 0, (uint8_t) (key >> 16), (uint8_t) (key >> 8),
                             (uint8_t) key, 1 },
                6);
    }
    for (int i = 0; i < 131072; i++)
        buf_put(&args, (uint8_t[]){ 0xa1, (uint8_t) ('0' + i % 64), 0xc0 }, 3);
    OK(has(bench_text(&b, bench_call_packed(&b, 1, "honest.f", buf_bytes(&args))),
           "a map has the key 0 twice"));
    buf_fini(&args);
    bench_fini(&b);
}

struct counted_call {
    struct preemptible_call call;
    int polls, signals;
};

static int poll_in_call(struct preemptible_call *call)
{
    for (int i = 0; i < CONTAINER_OF(call, struct counted_call, call)->polls; i++)
        preempt_poll(0);
    return 0;
}

static bool count_signal(struct preemptible_call *call)
{
    return ++CONTAINER_OF(call, struct counted_call, call)->signals == 2;
}

static void only_a_call_that_spans_two_polls_gets_a_signal(void)
{
    struct counted_call c = { { poll_in_call, count_signal }, .polls = 1 };

    preempt_enable();
    for (int i = 0; i < 3; i++) IS(preempt_call(&c.call), 0);
    IS(c.signals, 0);
    c.polls = 5;
    IS(preempt_call(&c.call), PREEMPT_LEFT);
    IS(c.signals, 2);
}

/* With the signals this close, runs are left at arbitrary points. The sanitizers check the rest. */
static void signals_at_random_moments_corrupt_nothing(void)
{
    static const char *const statements[] = {
        "table.sort(list)",
        "x = s:gsub('.', { x = 'yy' })",
        "x = table.concat(list, s:sub(1, 9)):upper()",
        "x = json.decode(json.encode(list))",
        "for k in pairs { a = 1, b = 2 } do x = pcall(tx.create, tx, '/' .. k, s) end",
        "for name in tx:each('/') do x = tx:stat('/' .. name) end",
        "x = pcall(tx.call, tx, 'honest.f')",
        "x = ('%.99f'):rep(50):format(table.unpack(list))",
    };
    struct sigevent event = { .sigev_notify = SIGEV_SIGNAL, .sigev_signo = PREEMPT_SIGNAL };
    const struct timespec period = { .tv_nsec = 100000 };
    const size_t kinds = sizeof statements / sizeof *statements;
    struct rng rng;
    timer_t timer;
    char body[600];

    rng_init(&rng, tap_seed(1));
    IS(timer_create(CLOCK_MONOTONIC, &event, &timer), 0);
    IS(timer_settime(timer, 0, &(struct itimerspec){ period, period }, NULL), 0);
    for (int i = 0; i < 100; i++) {
        const char *first = statements[rng_below(&rng, kinds)];

        begin(1);
        snprintf(
            body, sizeof body,
            "local s, list, x = ('x'):rep(5000), {} "
            "for i = 1, 2000 do list[i] = i * 7919 %% 2003 end while true do %s %s end",
            first, statements[rng_below(&rng, kinds)]);
        OK(has(run(body), "over_budget"));
        bench_fini(&b);
    }
    IS(timer_delete(timer), 0);
}

static bool is_late, is_overdue;

static bool has_passed(bool is_run)
{
    return is_run ? is_late : is_overdue;
}

#define COMPARES                                                                           \
    "local s = ('\\0'):rep(1000):rep(16) for _ = 1, 1500 do if s < s then error() end "    \
    "end "

static void the_deadlines_of_a_request_end_a_slow_run_first_and_then_a_check(void)
{
    struct script_result checked = { 0 };

    begin(60000);
    preempt_set_deadline(has_passed);
    bench_recipe_put(&b, "h",
                     bytes_str("return { f = function() " COMPARES "return 1 end }"));
    STR(bench_text(&b, bench_call(&b, 1, "h.f", "{}")), "1");
    is_late = true;
    OK(has(bench_text(&b, bench_call(&b, 1, "h.f", "{}")),
           "over_budget: time: the recipes of this request"));
    host_scripts(b.host)->check(host_scripts(b.host), NULL, BYTES_LIT("g"),
                                BYTES_LIT(COMPARES "return { f = function() end }"),
                                &checked);
    IS(checked.outcome, SCRIPT_DONE);
    is_overdue = true;
    script_result_clear(&checked);
    host_scripts(b.host)->check(host_scripts(b.host), NULL, BYTES_LIT("g"),
                                BYTES_LIT(COMPARES "return { g = function() end }"),
                                &checked);
    IS(checked.outcome, SCRIPT_ERROR);
    buf_fini(&checked.value);
    buf_fini(&checked.message);
    buf_fini(&checked.paths);
    preempt_set_deadline(NULL);
    bench_fini(&b);
}

static int names_looked_up;
static bool turns_late; /* while the stack of an error is noted */

int __real_lua_getinfo(lua_State *L, const char *what, lua_Debug *at);
int __wrap_lua_getinfo(lua_State *L, const char *what, lua_Debug *at);
int __wrap_lua_getinfo(lua_State *L, const char *what, lua_Debug *at)
{
    names_looked_up += strchr(what, 'n') != NULL;
    if (turns_late && strchr(what, 'S') != NULL) {
        is_late = true;
        IS(raise(PREEMPT_SIGNAL), 0);
    }
    return __real_lua_getinfo(L, what, at);
}

/* One name can take 100 ms, and no signal can end that. */
static void an_error_looks_up_only_names_that_it_shows_and_none_after_the_deadline(void)
{
    static const char body[] = "local function g() error('no') end g()";

    begin(60000);
    preempt_set_deadline(has_passed);
    is_late = is_overdue = false;
    names_looked_up = 0;
    OK(has(run(body), "script_failed"));
    IS(names_looked_up, 2);
    turns_late = true;
    OK(has(run(body), "script_failed"));
    IS(names_looked_up, 2);
    turns_late = false;
    preempt_set_deadline(NULL);
    bench_fini(&b);
}

int main(void)
{
    TEST(only_a_call_that_spans_two_polls_gets_a_signal);
    preemption_begin();
    TEST(a_slow_instruction_is_left_wherever_recipe_code_runs);
    TEST(the_compiler_is_left_when_it_rehashes_colliding_constants);
    TEST(a_recipe_that_was_left_works_again_and_has_written_nothing);
    TEST(a_slow_loop_of_the_host_ends_by_the_clock);
    TEST(a_repeated_key_ends_the_slow_decoding_of_a_map);
    TEST(signals_at_random_moments_corrupt_nothing);
    TEST(the_deadlines_of_a_request_end_a_slow_run_first_and_then_a_check);
    TEST(an_error_looks_up_only_names_that_it_shows_and_none_after_the_deadline);
    return tap_done();
}
