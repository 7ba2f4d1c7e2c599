/* The fuel that deployments and timers are charged, and how they treat records at their limits.
 *
 * Method: trial_one.h. Most rules call the resolver's internal functions between two turns. */
#include <stdlib.h>
#include "core/resolver/deployment/dependents.h"
#include "core/resolver/inside.h"
#include "core/resolver/triggers/timer_failures.h"
#include "tests/lib/expect.h"
#include "tests/lib/recipes/trial_deploy.h"

#define PLAIN "return { f = type }"

static struct node node_at(const char *path)
{
    struct node n;

    return node_read(trial_view(&t), bytes_str(path), &n) ? n : (struct node){ 0 };
}

/* --- dependents --- */

/* The fuel for checking the dependents of `name`, as if it had just been replaced. */
static uint64_t fuel_of_update(const char *name, bool unchecked)
{
    struct resolver *r = t.resolver;
    const uint64_t before = r->fuel;
    struct buf names = { 0 }, why = { 0 };
    struct kv_overlay set;

    buf_put_bytes(&names, bytes_str(name));
    kv_overlay_init(&set, NULL, r->seed);
    kv_put(&set, bytes_str(name), BYTES_LIT(""), 0);
    txn_begin(r, 0, CALL_OPS_MAX);
    IS(dependents_update(r, &names, &set, unchecked, &why), 0);
    IS(dependents_end(r, 0, &why), 0);
    IS(names.len, strlen(name) + 1); /* no triggers have changed */
    kv_overlay_fini(&set);
    buf_fini(&names);
    return r->fuel - before;
}

static void each_source_is_scanned_once_and_only_dependents_are_loaded(void)
{
    begin();
    IS(put_source("lib", formatted("%-160s", PLAIN)) +
           put_source("other", formatted("%-320s", PLAIN)),
       0);
    dependents_forget(t.resolver);
    IS(fuel_of_update("lib", false), 2 * 100 + (200 + 10) + (200 + 20));
    IS(fuel_of_update("lib", false), 0);
    const uint64_t unchecked = fuel_of_update("lib", true);

    IS(unchecked, 10000 + t.resolver->out.fuel);
    IS(put_source("user", "return require 'lib'") + put_source("word", PLAIN " -- require"),
       0);
    for (int i = 0; i < 2; i++) { /* a result is not kept */
        const uint64_t fuel = fuel_of_update("lib", false);

        IS(fuel, 10000 + t.resolver->out.fuel + (5 + 100)); /* a pair */
    }
    OK(fuel_of_update("word", false) > 10000);
    IS(fuel_of_update("other", false), 0);
    IS(write_node(WANT_DELETE, SCRIPT_DIRECTORY "/user", NULL), 0);
    IS(fuel_of_update("lib", false), 0);
    end();
}

static void a_library_that_two_recipes_share_is_listed_once(void)
{
    struct kv_overlay libraries;

    kv_overlay_init(&libraries, NULL, 1);
    begin();
    IS(put_source("lib", PLAIN) + put_source("a", "return require 'lib'") +
           put_source("b", "return require 'lib'"),
       0);
    OK(dependents_add_libraries(t.resolver, BYTES_LIT("lib"), &libraries));
    IS(libraries.count, 0);
    OK(dependents_add_libraries(t.resolver, BYTES_LIT("a"), &libraries));
    OK(dependents_add_libraries(t.resolver, BYTES_LIT("b"), &libraries));
    IS(libraries.count, 1);
    OK(kv_get(&libraries.view, BYTES_LIT("lib"), &(struct bytes){ 0 }));
    kv_overlay_fini(&libraries);
    end();
}

static void a_new_leader_pins_inherited_versions_for_a_minute_if_it_has_sessions(void)
{
    const struct bytes name = BYTES_LIT("r");

    begin();
    trial_advance(&t, 1000);
    create("/n", ""); /* so that the new leader's clock does not begin at 0 */
    trial_new_leader(&t);
    struct resolver *r = t.resolver;
    const uint64_t inherited = r->zxid_inherited, clock_ms = r->clock.ms;

    OK(version_is_pinned(r, name, inherited, UINT64_MAX));
    OK(!version_is_pinned(r, name, inherited + 1, UINT64_MAX));
    for (uint64_t ms = 59999; ms <= 60000; ms++) {
        r->clock.ms = r->clock.base_ms + ms;
        IS(version_is_pinned(r, name, inherited, UINT64_MAX), ms < 60000);
    }
    r->clock.ms = clock_ms;
    trial_end(&t, session);
    OK(r->sessions->renewals.loaded && !version_is_pinned(r, name, inherited, UINT64_MAX));
    r->sessions->renewals.loaded = false;
    OK(version_is_pinned(r, name, inherited, UINT64_MAX));
    r->sessions->renewals.loaded = true;
    end();
}

/* --- timers --- */

static struct timer *scheduled(const char *recipe)
{
    return timer_find(t.resolver, TIMER_SCHEDULED, bytes_str(recipe));
}

static void a_timer_needs_a_valid_name_and_a_valid_schedule(void)
{
    static const struct {
        const char *pattern;
        size_t function_len;
        bool is_valid;
    } cases[] = {
        { "/../1000/0", SCRIPT_NAME_BYTES_MAX, true },
        { "/../1000/0", SCRIPT_NAME_BYTES_MAX + 1, false },
        { "/../1/0", 1, false },
        { "/../1000/-1", 1, false },
        { "/../1000", 1, false },
    };
    struct buf bindings = { 0 };

    begin();
    OK(timer_new(t.resolver, TIMER_QUEUE, BYTES_LIT("")) == NULL);
    OK(timer_new(t.resolver, TIMER_QUEUE,
                 bytes_str(repeated("x", SCRIPT_NAME_BYTES_MAX + 1))) == NULL);
    for (size_t i = 0; i < COUNT_OF(cases) + 2; i++) {
        const size_t k = i < COUNT_OF(cases) ? i : 0;
        const int width = i < COUNT_OF(cases) ? 0 : (int) (63 + i - COUNT_OF(cases));

        buf_clear(&bindings);
        script_binding_put(
            &bindings, &(struct script_binding){
                           .pattern = bytes_str(formatted("%-*s", width, cases[k].pattern)),
                           .function = bytes_str(repeated("f", cases[k].function_len)) });
        schedules_load(t.resolver, BYTES_LIT("r"), buf_bytes(&bindings));
        IS(scheduled("r") != NULL, cases[k].is_valid && width < 64);
    }
    OK(!timer_store(t.resolver, BYTES_LIT("invalid"), BYTES_LIT(""), NODE_STAYS));
    buf_fini(&bindings);
    end();
}

static void a_timer_sleeps_until_the_earliest_of_its_schedules_and_a_look_costs_fuel(void)
{
    begin();
    IS(put_source("r", "return { on = { { every = 7000, run = 'f' }, { every = 5000, run = "
                       "'f' } }, f = function() end }"),
       0);
    for (int i = 0; i < 20; i++) {
        trial_advance(&t, 1000);
        const uint64_t now_ms = (uint64_t) t.resolver->batch.time_ms;
        const uint64_t five = now_ms / 5000 * 5000 + 5000,
                       seven = now_ms / 7000 * 7000 + 7000;

        IS(scheduled("r")->due.ms, five < seven ? five : seven);
    }
    const uint64_t fuel = t.resolver->fuel;

    timer_wake_at(t.resolver, scheduled("r"), 0);
    resolver_tick(t.resolver, t.now);
    IS(t.resolver->fuel - fuel, 0);
    IS(resolver_timers_failing(t.resolver), 0);
    IS(write_node(WANT_DELETE, SCRIPT_DIRECTORY "/r", NULL), 0);
    trial_advance(&t, 1);
    OK(scheduled("r") == NULL && list_empty(&t.resolver->triggers->timers.all));
    end();
}

static void a_timer_looks_again_every_50_ms_while_its_recipe_migrates(void)
{
    begin();
    IS(put_source("r", PLAIN), 0);
    t.rounds_max = 1;
    IS(put_source(
           "r",
           STAGED("", "") "m.on[2] = { every = 60000, run = 'f' } m.f = type return m"),
       0);
    timer_wake_at(t.resolver, scheduled("r"), 0);
    resolver_turn(t.resolver);
    work_remove(
        &LIST_FIRST(&t.resolver->deployments->leads.by_age, struct lead, by_age)->work);
    resolver_tick(t.resolver, t.now);
    IS(scheduled("r")->due.ms, t.resolver->batch.time_ms + 50);
    trial_new_leader(&t);
    finish_migration("r", "/end");
    end();
}

static void a_failure_is_logged_again_after_exactly_a_minute_and_not_after_a_recovery(void)
{
    struct timer_failure f;

    begin();
    struct resolver *r = t.resolver;
    struct timer *timer = timer_new(r, TIMER_QUEUE, BYTES_LIT("r"));

    timer_set_failures(r, timer, 1, ERR_REFUSED);
    timer_set_failures(r, timer, 2, ERR_REFUSED);
    OK(resolver_take_timer_failure(r, &f) && !resolver_take_timer_failure(r, &f));
    r->now_ms += 59999;
    timer_set_failures(r, timer, 3, ERR_REFUSED);
    OK(!resolver_take_timer_failure(r, &f));
    r->now_ms++;
    timer_set_failures(r, timer, 4, ERR_REFUSED);
    OK(resolver_take_timer_failure(r, &f) && f.failures == 4);
    IS(resolver_failing_timers(r, &f, 0), 0);
    r->now_ms += 60000;
    timer_set_failures(r, timer, 5, ERR_REFUSED);
    timer_free(r, timer);
    OK(!resolver_take_timer_failure(r, &f));
    r->now_ms -= 120000;
    end();
}

/* Stores the progress of a round that covers the latest scheduled time. */
static void write_progress(uint64_t steps, const char *trailer)
{
    const uint64_t last_ms = strtoull(data(SCRIPT_TIMES "/r/f"), NULL, 10);
    struct want w = want(WANT_CREATE, SCRIPT_TIMES "/r/f/run", NULL);
    struct buf record = { 0 };

    buf_put_uint(&record, last_ms);
    buf_put_uint(&record, last_ms - 1);
    buf_put_uint(&record, 0);
    buf_put_uint(&record, steps);
    buf_put_uint(&record, 0);
    buf_put_u8(&record, 0);
    buf_put_bytes(&record, BYTES_LIT("\1"));
    buf_put_text(&record, trailer);
    w.data = buf_bytes(&record);
    IS(answer(send_wants(&w, 1))->code, 0);
    buf_fini(&record);
    trial_new_leader(&t);
}

static void a_run_ends_at_its_limit_of_steps_and_a_damaged_record_continues_nothing(void)
{
    struct timer_failure f;

    for (int damaged = 0; damaged <= 1; damaged++) {
        begin();
        IS(put_source(
               "r",
               "return { on = { { every = 60000, run = 'f' } }, f = function(tx, e) "
               "tx:create('/ran/' .. e.at, nil, { parents = true }) return e.at + 1 end }"),
           0);
        write_progress(TIMER_STEPS_MAX - 3, damaged ? "x" : "");
        IS(node_at("/ran").children, damaged ? 0 : 2);
        IS(resolver_failing_timers(t.resolver, &f, 1), !damaged);
        if (!damaged) IS(f.code, ERR_OVER_BUDGET);
        end();
    }
}

static void a_node_below_the_record_of_a_run_stops_the_timer(void)
{
    struct timer_failure f;

    begin();
    IS(put_source("r", "return { on = { { every = 60000, run = 'f' } }, f = function(tx) "
                       "tx:create('/ran') end }"),
       0);
    create(SCRIPT_TIMES "/r/f/run/stray", "");
    trial_leap(&t, 60000);
    trial_advance(&t, 1);
    OK(resolver_failing_timers(t.resolver, &f, 1) == 1 && f.code == ERR_RESERVED);
    STR(data("/ran"), "none");
    end();
}

static void a_put_keeps_the_record_of_a_function_only_if_its_schedules_stay(void)
{
    static const struct {
        const char *schedules;
        bool stays;
    } cases[] = {
        { "{ every = 90000, run = 'f' }, { every = 60000, run = 'f' }", true },
        { "{ every = 60000, run = 'f' }", false },
        { "{ every = 60000, run = 'f' }, { every = 70000, run = 'f' }", false },
        { "{ every = 60000, run = 'f' }, { every = 90000, run = 'f' }, { every = 70000, "
          "run = 'f' }",
          false },
    };
    static const char source[] = "return { on = { %s }, f = function() end }";

    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        begin();
        IS(put_source("r", formatted(source, cases[0].schedules)), 0);
        const uint64_t czxid = node_at(SCRIPT_TIMES "/r/f").czxid;

        create(SCRIPT_TIMES "/r/unscheduled", "");
        IS(put_source("r", formatted(source, cases[i].schedules)), 0);
        IS(node_at(SCRIPT_TIMES "/r/f").czxid == czxid, cases[i].stays);
        STR(data(SCRIPT_TIMES "/r/unscheduled"), "none");
        end();
    }
}

int main(void)
{
    TEST(each_source_is_scanned_once_and_only_dependents_are_loaded);
    TEST(a_library_that_two_recipes_share_is_listed_once);
    TEST(a_new_leader_pins_inherited_versions_for_a_minute_if_it_has_sessions);
    TEST(a_timer_needs_a_valid_name_and_a_valid_schedule);
    TEST(a_timer_sleeps_until_the_earliest_of_its_schedules_and_a_look_costs_fuel);
    TEST(a_timer_looks_again_every_50_ms_while_its_recipe_migrates);
    TEST(a_failure_is_logged_again_after_exactly_a_minute_and_not_after_a_recovery);
    TEST(a_run_ends_at_its_limit_of_steps_and_a_damaged_record_continues_nothing);
    TEST(a_node_below_the_record_of_a_run_stops_the_timer);
    TEST(a_put_keeps_the_record_of_a_function_only_if_its_schedules_stay);
    return tap_done();
}
