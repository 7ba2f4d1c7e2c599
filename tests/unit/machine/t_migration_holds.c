/* t_migration_holds.c -- migrations end, take turns, and keep all other recipe code away from their
 * data. */
#include "core/resolver/inside.h"
#include "tests/lib/recipes/trial_deploy.h"

#define RECIPE "/tidelock/recipes/r"

/* Functions for both versions of `r`. `cancel` and the trigger append the value of /v to /log. */
#define FUNCTIONS                                                                          \
    "function m.get(tx) return tx:get('/v') end\n"                                         \
    "function m.wait(tx) return tx:wait('/never') end\n"                                   \
    "function m.cancel(tx) tx:set('/log', tx:get('/log') .. tx:get('/v')) end\n"           \
    "m.on[#m.on + 1] = { path = '/watched/*', react = 'cancel' }\n"                        \
    "return m\n"

static const char OLD[] = "local m = { on = {} }\n" FUNCTIONS;
static const char NEW[] = STAGED("tx:set('/v', 'half')", "tx:set('/v', 'new')") FUNCTIONS;

static void prepare(void)
{
    begin();
    create("/v", "old");
    create("/log", "");
    create("/watched", "");
    IS(put_source("r", OLD), 0);
    t.rounds_max = 1;
}

static void succeed(void)
{
    create("/second", "");
    finish_migration("r", "/end");
}

static void callers_wait_however_they_reach_the_recipe(void)
{
    static const char *const users[] = {
        "local r = require 'r' return { f = function(tx) return r.get(tx) end }",
        "local u = require 'u0' return { f = function(tx) return u.f(tx) end }",
        "return { f = function(tx) return select(2, pcall(tx.call, tx, 'u1.f')) end }",
        "return { f = function(tx) tx:create('/watched/x') return tx:get('/log') end }",
    };
    static const char *const names[] = { "u0", "u1", "u2", "u3" };
    size_t calls[4];

    prepare();
    for (size_t i = 0; i < 4; i++) IS(put_source(names[i], users[i]), 0);
    IS(put_source("r", NEW), 0);
    for (size_t i = 0; i < 4; i++) {
        calls[i] = start_call(session, names[i], "f");
        STR(outcome(calls[i]), "waits");
        STR(outcome(start_call(0, names[i], "f")), "busy");
    }
    succeed();
    for (size_t i = 0; i < 3; i++) STR(outcome(calls[i]), "new");
    IS(answer(calls[3])->code, 0);
    STR(data("/log"), "new");
    end();
}

/* The calls wait while /v is "old", but not for /v: only the end of the migration runs them. */
static void its_end_runs_the_waiting_calls_that_use_the_recipe_and_no_others(void)
{
#define UNTIL_NEW(VALUE)                                                                   \
    " return { f = function(tx) if " VALUE " == 'old' then return tx:wait('/never') end "  \
    "return 'ran' end }"
    static const char *const users[] = {
        "local r = require 'r'" UNTIL_NEW("r.get(tx)"),
        UNTIL_NEW("tx:call('r.get')"),
        UNTIL_NEW("tx:get('/v')"),
    };
    static const char *const names[] = { "u0", "u1", "u2" };
    size_t calls[3];

    prepare();
    for (size_t i = 0; i < 3; i++) {
        IS(put_source(names[i], users[i]), 0);
        calls[i] = start_call(session, names[i], "f");
    }
    IS(put_source("r", NEW), 0);
    succeed();
    trial_advance(&t, 100);
    STR(outcome(calls[0]), "ran");
    STR(outcome(calls[1]), "ran");
    STR(outcome(calls[2]), "waits");
    end();
}

static void a_write_that_fires_its_trigger_is_busy_and_can_be_sent_again(void)
{
    const struct want w = want(WANT_CREATE, "/watched/x", "");
    struct request q = { .kind = REQUEST_WRITE, .wants_count = 1 };
    struct buf wants = { 0 };

    prepare();
    IS(put_source("r", NEW), 0);
    want_encode(&wants, &w);
    q.wants = buf_bytes(&wants);
    IS(answer(trial_send(&t, session, &q))->code, ERR_BUSY);
    succeed();
    ((struct trial_session *) (void *) t.sessions.ptr)->seq--;
    IS(answer(trial_send(&t, session, &q))->code, 0);
    STR(data("/log"), "new");
    buf_fini(&wants);
    end();
}

static void a_timer_of_a_dependent_waits(void)
{
    prepare();
    IS(put_source("user",
                  "local r = require 'r' return { on = { { every = 1000, run = '_t' } }, "
                  "_t = function(tx) r.cancel(tx) end }"),
       0);
    IS(put_source("r", NEW), 0);
    trial_leap(&t, 3000);
    trial_advance(&t, 200);
    STR(data("/log"), "");
    succeed();
    trial_advance(&t, 100);
    STR(data("/log"), "new");
    end();
}

static void cancel_does_not_run_for_a_call_that_only_waited_for_the_migration(void)
{
    prepare();
    IS(put_source("r", NEW), 0);
    const size_t first = start_call(session, "r", "wait"),
                 second = start_call(session, "r", "wait");
    const size_t third = start_call(session, "r", "wait");

    trial_cancel(&t, first);
    trial_new_leader(&t);
    trial_cancel(&t, second);
    STR(outcome(second), "cancelled");
    succeed();
    STR(data("/log"), "");
    trial_new_leader(&t);
    trial_cancel(&t, third);
    STR(data("/log"), "new");
    end();
}

static void cancel_runs_for_a_session_that_ends_under_a_new_leader(void)
{
    prepare();
    const size_t call = start_call(session, "r", "wait");

    IS(put_source("r", NEW), 0);
    trial_new_leader(&t);
    trial_end(&t, session);
    STR(outcome(call), "session_expired");
    STR(data("/log"), "");
    succeed();
    STR(data("/log"), "new");
    end();
}

static void end_work_during_migration(void)
{
    struct want w = want(WANT_CREATE_AS, "/watched/ttl", "");

    prepare();
    w.ttl_ms = 100;
    IS(answer(send_wants(&w, 1))->code, 0);
    const size_t call = start_call(session, "r", "wait");

    IS(put_source("r", NEW), 0);
    trial_cancel(&t, call);
    trial_advance(&t, 200);
    trial_new_leader(&t);
    STR(outcome(call), "cancelled");
    STR(data("/watched/ttl"), "none");
    STR(data("/log"), "old");
}

static void cancel_and_expiry_triggers_run_after_a_success(void)
{
    end_work_during_migration();
    succeed();
    STR(data("/log"), "oldnewnew");
    end();
}

static void cancel_and_expiry_triggers_run_after_a_failure(void)
{
    end_work_during_migration();
    finish_migration("r", "/fail");
    STR(data("/log"), "oldoldold");
    end();
}

static void a_trigger_that_the_new_source_lacks_misses_nothing_if_it_is_restored(void)
{
    const char *const source = STAGED("tx:create('/watched/own')", "") "return m";
    struct want w = want(WANT_CREATE_AS, "/watched/ttl", "");

    prepare();
    w.ttl_ms = 100;
    IS(answer(send_wants(&w, 1))->code, 0);
    IS(put_source("r", source), 0);
    IS(write_node(WANT_CREATE, "/watched/x", ""), ERR_BUSY);
    trial_advance(&t, 200);
    finish_migration("r", "/fail");
    STR(data("/log"), "oldold");
    IS(put_source("r", source), 0);
    finish_migration("r", "/end");
    create("/watched/x", "");
    STR(data("/log"), "oldold");
    IS(t.resolver->triggers->bindings_count, 0);
    end();
}

static void a_waiting_call_switches_to_all_new_libraries_together(void)
{
    const struct want put[] = {
        want(WANT_SET, "/tidelock/recipes/unit", "return { name = 'cents' }"),
        want(WANT_SET, RECIPE, STAGED("", "") "m.unit = require('unit').name return m"),
    };

    prepare();
    IS(put_source("unit", "return { name = 'euros' }"), 0);
    IS(put_source("r", "return { unit = require('unit').name }"), 0);
    IS(put_source("user", "local r = require 'r' return { f = function(tx) "
                          "return tx:get('/go') and r.unit or tx:wait() end }"),
       0);
    const size_t call = start_call(session, "user", "f");

    IS(answer(send_wants(put, 2))->code, 0);
    finish_migration("r", "/end");
    create("/go", "go");
    STR(outcome(call), "cents");
    end();
}

static void libraries_that_a_rollback_needs_cannot_change(void)
{
    prepare();
    IS(put_source("lib", "return { n = 1 }"), 0);
    IS(put_source("r", "return { n = require('lib').n }"), 0);
    IS(put_source("r", NEW), 0);
    trial_new_leader(&t);
    IS(write_node(WANT_DELETE, "/tidelock/recipes/lib", NULL), ERR_REFUSED);
    IS(put_source("user", "return { r = require 'r' }"), ERR_REFUSED);
    IS(put_source("other", "return { n = require('lib').n }"), 0);
    end();
}

static void an_endless_migration_does_not_block_another(void)
{
    prepare();
    IS(put_source("z", "return { n = 1 }"), 0);
    IS(put_source("r", NEW), 0);
    IS(put_source("z", "return { on = { { version = 2, migrate = '_m' } }, "
                       "_m = function(tx, e) return not e.at or nil end }"),
       0);
    await_migration("z");
    STR(data("/tidelock/versions/z"), "2");
    OK(migrates("r"));
    end();
}

static void of_two_migrations_that_need_each_other_the_newer_fails(void)
{
    prepare();
    IS(put_source("z", "return { get = function() return 'z' end }"), 0);
    IS(put_source("r", STAGED("", "tx:set('/v', tx:call('z.get'))") FUNCTIONS), 0);
    IS(put_source("z", STAGED("", "tx:call('r.get')") "return m"), 0);
    create("/second", "");
    await_migration("z");
    finish_migration("r", "/end");
    STR(data("/v"), "z");
    OK(strstr(data("/tidelock/migrations/z.failed"), "r: the recipe's data is being") !=
       NULL);
    end();
}

static const char *failure_of(const char *body)
{
    char source[400];

    snprintf(
        source, sizeof source,
        "return { on = { { version = 2, migrate = '_m' } }, _m = function(tx, e) %s end }",
        body);
    IS(put_source("r", source), 0);
    await_migration("r");
    return data("/tidelock/migrations/r.failed");
}

static void a_migration_that_makes_no_progress_fails(void)
{
    prepare();
    OK(strstr(failure_of("return 'again'"), "would never finish") != NULL);
    OK(strstr(failure_of("tx:set('/v', 'same') return 'v'"), "would never finish") != NULL);
    OK(strstr(failure_of("for i = 1, 2000 do tx:set('/v', tostring(i)) end return 'v'"),
              "would never finish") != NULL);
    STR(data("/v"), "old");
    end();
}

static void a_migration_without_a_cursor_may_still_make_progress(void)
{
    prepare();
    for (char name[] = "/from/a"; name[6] < 'f'; name[6]++) create(name, "");
    STR(failure_of(
            "for name in tx:each('/from') do tx:delete('/from/' .. name) return true end "
            "tx:set('/v', tx:get('/v') .. '+') return #tx:get('/v') < 9 or nil"),
        "none");
    STR(data("/v"), "old++++++");
    end();
}

static void a_source_must_have_every_version_after_that_of_the_data(void)
{
    prepare();
    OK(message_has(send_one(WANT_SET, RECIPE,
                            "return { on = { { version = 3, migrate = 'f' } }, f = type }"),
                   "no migration to version 2"));
    OK(message_has(send_one(WANT_SET, RECIPE,
                            "return { on = { { version = 2, migrate = 'f' }, "
                            "{ version = 4, migrate = 'f' } }, f = type }"),
                   "no migration to version 3"));
    STR(data(RECIPE), OLD);
    end();
}

static void a_multi_that_its_own_migration_would_hold_is_rejected_as_final(void)
{
    const struct want wants[] = { want(WANT_SET, RECIPE, NEW),
                                  want(WANT_CREATE, "/watched/x", "") };

    prepare();
    const size_t multi = send_wants(wants, 2);

    IS(answer(multi)->code, ERR_REFUSED);
    OK(message_has(multi, "a separate request"));
    OK(!migrates("r"));
    end();
}

static void a_recipe_that_a_failed_put_removed_gets_its_timers_back(void)
{
    const struct want wants[] = { want(WANT_DELETE, "/tidelock/recipes/u", NULL),
                                  want(WANT_SET, RECIPE, NEW) };

    prepare();
    IS(put_source("u", "return { f = function(tx) tx:later(60000, '_g') end,"
                       "_g = function(tx) tx:set('/log', tx:get('/log') .. 'x') end }"),
       0);
    for (int i = 0; i < 2; i++) {
        STR(outcome(start_call(0, "u", "f")), "");
        IS(answer(send_wants(wants, 2))->code, 0);
        finish_migration("r", "/fail");
    }
    trial_new_leader(&t);
    trial_leap(&t, 61000);
    trial_advance(&t, 200);
    STR(data("/log"), "xx");
    STR(outcome(start_call(0, "u", "f")), "");
    IS(answer(send_wants(wants, 2))->code, 0);
    succeed();
    trial_advance(&t, 200);
    STR(data("/tidelock/later/u"), "none");
    end();
}

int main(void)
{
    TEST(a_multi_that_its_own_migration_would_hold_is_rejected_as_final);
    TEST(a_recipe_that_a_failed_put_removed_gets_its_timers_back);
    TEST(callers_wait_however_they_reach_the_recipe);
    TEST(its_end_runs_the_waiting_calls_that_use_the_recipe_and_no_others);
    TEST(a_write_that_fires_its_trigger_is_busy_and_can_be_sent_again);
    TEST(a_timer_of_a_dependent_waits);
    TEST(cancel_does_not_run_for_a_call_that_only_waited_for_the_migration);
    TEST(cancel_runs_for_a_session_that_ends_under_a_new_leader);
    TEST(cancel_and_expiry_triggers_run_after_a_success);
    TEST(cancel_and_expiry_triggers_run_after_a_failure);
    TEST(a_trigger_that_the_new_source_lacks_misses_nothing_if_it_is_restored);
    TEST(a_waiting_call_switches_to_all_new_libraries_together);
    TEST(libraries_that_a_rollback_needs_cannot_change);
    TEST(an_endless_migration_does_not_block_another);
    TEST(of_two_migrations_that_need_each_other_the_newer_fails);
    TEST(a_migration_that_makes_no_progress_fails);
    TEST(a_migration_without_a_cursor_may_still_make_progress);
    TEST(a_source_must_have_every_version_after_that_of_the_data);
    return tap_done();
}
