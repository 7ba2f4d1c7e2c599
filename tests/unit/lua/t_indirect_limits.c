/* t_indirect_limits.c -- a recipe cannot bypass its limits through triggers or other recipes.
 *
 * Method: lua/trial/trial.h, a whole server in memory. */
#include <stdio.h>

#include "tests/lib/recipes/trial_one.h"

static int put(const char *name, const char *body)
{
    char source[1200];

    snprintf(source, sizeof source, "local r = {} %s return r", body);
    return put_source(name, source);
}

static size_t call(const char *recipe, const char *function)
{
    struct request q = { .kind = REQUEST_CALL,
                         .recipe = bytes_str(recipe),
                         .function = bytes_str(function),
                         .args = BYTES_LIT("\xc0") };

    return trial_send(&t, session, &q);
}

static bool exists(const char *path)
{
    struct node n;

    return node_read(trial_view(&t), bytes_str(path), &n);
}

/* The restriction holds although the client that fired the trigger may write there. */
static void functions_that_react_leave_the_services_own_nodes_alone(void)
{
    begin();
    IS(put("sly", "r.on = { { path = '/a', react = 'f' } } "
                  "function r.f(tx) tx:create('/tidelock/recipes/mine', 'return {}') end"),
       0);
    IS(put("w", "function r.f(tx) tx:create('/a') end "
                "function r.g(tx) tx:create('/tidelock/x') end"),
       0);
    IS(write_node(WANT_CREATE, "/a", ""), ERR_RESERVED);
    IS(answer(call("w", "f"))->code, ERR_RESERVED);
    IS(answer(call("w", "g"))->code, ERR_RESERVED);
    OK(!exists("/a") && !exists("/tidelock/recipes/mine") && !exists("/tidelock/x"));
    end();
}

/* A container is deleted, a trigger writes in response, and that write fires a second trigger. */
static void what_is_written_behind_the_end_of_a_container_has_no_cause(void)
{
    begin();
    IS(put("one", "r.on = { { path = '/c', react = 'f' } } function r.f(tx, e) "
                  "if e.kind == 'delete' then tx:create('/was/' .. e.cause) end end"),
       0);
    IS(put("two", "r.on = { { path = '/was/*', react = 'f' } } function r.f(tx, e) "
                  "tx:create('/told-' .. tostring(e.cause)) end"),
       0);
    IS(put("w",
           "function r.f(tx) tx:create('/was') tx:create('/c', nil, { container = true }) "
           "tx:create('/c/d') tx:delete('/c/d') end"),
       0);
    IS(answer(call("w", "f"))->code, 0);
    OK(exists("/was/emptied"));
    OK(exists("/told-nil") && !exists("/told-emptied"));
    end();
}

/* Each of its calls is well within the budget. */
static void a_run_shares_one_budget_with_all_that_it_calls(void)
{
    begin();
    IS(put("in", "function r.burn() local n = 0 for i = 1, 40000 do n = n + i end end"), 0);
    IS(put("out",
           "function r.once(tx) tx:call('in.burn') end "
           "function r.often(tx) for _ = 1, 100 do tx:call('in.burn') end end "
           "function r.caught(tx) for _ = 1, 100 do pcall(tx.call, tx, 'in.burn') end "
           "end"),
       0);
    IS(answer(call("out", "once"))->code, 0);
    IS(answer(call("out", "often"))->code, ERR_OVER_BUDGET);
    IS(answer(call("out", "caught"))->code, ERR_OVER_BUDGET);
    end();
}

/* The inner function repeatedly waits for a second, which suspends the outer call. */
static void one_that_is_called_waits_for_a_time_as_any_other(void)
{
    begin();
    IS(put("in", "function r.wait(tx) tx:create('/runs/', nil, { sequential = true, "
                 "parents = true }) if tx:count('/runs') == 3 then return 3 end "
                 "return tx:wait('/none', { within = 1000 }) end"),
       0);
    IS(put("out", "function r.f(tx) return tx:call('in.wait') end"), 0);
    const size_t waits = call("out", "f");
    trial_advance(&t, 1500);
    IS(answer(waits)->code, 1);
    trial_advance(&t, 1000);
    IS(answer(waits)->code, 0);
    end();
}

static void a_clean_up_that_calls_another_recipe_runs_what_it_names(void)
{
    begin();
    IS(put("in", "function r.give(tx) tx:create('/given') end "
                 "function r.cancel(tx) tx:create('/wrong') end"),
       0);
    IS(put("out", "function r.f(tx) return tx:wait('/none') end "
                  "function r.cancel(tx) tx:call('in.give') end"),
       0);
    const size_t waits = call("out", "f");
    IS(answer(waits)->code, 1);
    trial_cancel(&t, waits);
    IS(answer(waits)->code, ERR_CANCELLED);
    OK(exists("/given") && !exists("/wrong"));
    end();
}

/* Covers every way to store a source. */
static void a_source_that_does_not_load_is_refused_however_it_comes(void)
{
    struct want w = want(WANT_CREATE_AS, "/tidelock/recipes/bad", "return {");

    begin();
    w.flags = TX_PARENTS;
    w.ttl_ms = 60000;
    IS(answer(send_wants(&w, 1))->code,
       write_node(WANT_CREATE, "/tidelock/recipes/worse", "{"));
    OK(!exists("/tidelock/recipes/bad") && !exists("/tidelock/recipes/worse"));
    end();
}

/* The delay applies only to holders that disappear. A client that closes its session has
 * finished its work. */
static void names_linger_when_a_session_expires_and_not_when_it_is_closed(void)
{
    begin();
    IS(put("w", "function r.f(tx) tx:create('/h', nil, { ephemeral = true, linger = 5000 "
                "}) end"),
       0);
    IS(answer(call("w", "f"))->code, 0);
    trial_end(&t, session);
    OK(!exists("/h"));
    session = trial_open(&t, 2000);
    IS(answer(call("w", "f"))->code, 0);
    trial_vanish(&t, session);
    trial_advance(&t, 4000);
    OK(exists("/h"));
    trial_advance(&t, 6000);
    OK(!exists("/h"));
    end();
}

int main(void)
{
    TEST(a_run_shares_one_budget_with_all_that_it_calls);
    TEST(one_that_is_called_waits_for_a_time_as_any_other);
    TEST(a_clean_up_that_calls_another_recipe_runs_what_it_names);
    TEST(a_source_that_does_not_load_is_refused_however_it_comes);
    TEST(names_linger_when_a_session_expires_and_not_when_it_is_closed);
    TEST(what_is_written_behind_the_end_of_a_container_has_no_cause);
    TEST(functions_that_react_leave_the_services_own_nodes_alone);
    return tap_done();
}
