/* t_unpaid_work.c -- work that is skipped, fails or only reads is limited like any other. */
#include "core/machine/recipe_owner.h"
#include "core/resolver/inside.h"
#include "core/resolver/sessions/lock_search.h"
#include "core/resolver/txn/bookkeeping.h"
#include "core/tree/tx_meter.h"
#include "lua/host/host_inside.h"
#include "tests/lib/machine/level_3.h"
#include "tests/lib/expect.h"
#include "tests/lib/recipes/trial_deploy.h"

/* Each trigger rewrites a large parent 400 times, and then fails. */
static void the_discarded_writes_of_an_expirys_triggers_do_not_add_up(void)
{
    begin();
    lower_to_level_3(&t.machine, t.resolver);
    IS(put_source("big", "return { f = function(tx) tx:create('/big', ('x'):rep(500000))\n"
                         "  tx:create('/e', '', { ephemeral = true }) end }"),
       0);
    IS(answer(start_call(session, "big", "f"))->code, 0);
    IS(put_source("p",
                  "local r = { on = {} }\n"
                  "for i = 1, 16 do r.on[i] = { path = '/e', react = '_f' .. i }\n"
                  "  r['_f' .. i] = function(tx)\n"
                  "    for k = 1, 400 do tx:create('/big/' .. k) end error('no') end end\n"
                  "return r"),
       0);
    const uint64_t runs = t.resolver->runs;

    IS(answer(trial_send(&t, session, &(struct request){ .kind = REQUEST_SESSION_CLOSE }))
           ->code,
       0);
    OK(t.resolver->runs > runs && t.resolver->runs < runs + 8);
    end();
}

/* The recipes are too large to be cached, and their migration keeps their triggers from running. */
static void triggers_that_a_migration_holds_pay_for_their_loads(void)
{
    static const char large[] = "require 'lib' local s = ('x'):rep(1000):rep(2200)\n"
                                "local other = s .. 'y' for _ = 1, 300000 do end\n"
                                "return { on = { { path = '/e/*', react = '_f' } },\n"
                                "  _f = function() local _ = s, other end }";

    begin();
    IS(put_source(
           "lib",
           "return { own = function(tx) for i = 1, 50 do\n"
           "  tx:create('/e/' .. i, '', { ephemeral = true, parents = true }) end end }"),
       0);
    IS(answer(start_call(session, "lib", "own"))->code, 0);
    IS(put_source("p", large), 0);
    IS(put_source("q", large), 0);
    t.rounds_max = 1;
    IS(put_source("lib", STAGED("", "") "return m"), 0);
    OK(migrates("lib"));
    const uint64_t runs = t.resolver->runs;

    trial_send(&t, session, &(struct request){ .kind = REQUEST_SESSION_CLOSE });
    OK(t.resolver->runs > runs && t.resolver->runs < runs + 40);
    end();
}

static void a_search_for_missing_parents_costs_even_if_it_creates_none(void)
{
    begin();
    IS(put_source(
           "p",
           "return { f = function(tx) tx:create('/e', '', { ephemeral = true }) end }"),
       0);
    IS(answer(start_call(session, "p", "f"))->code, 0);
    txn_begin(t.resolver, 0, 0);
    OK(!bookkeeping_make_parents(&t.resolver->tx, BYTES_LIT("/e/a/b/c/d"), NODE_CONTAINER));
    IS(t.resolver->tx.cost, 3 * COST_OF_WALKED_NODE);
    end();
}

static void a_failed_inner_call_leaves_no_transaction_in_the_host(void)
{
    begin();
    IS(put_source("inner", "return { f = function(tx) tx:create('/x') error('no') end }"),
       0);
    IS(put_source("p", "return { f = function(tx) tx:call('inner.f') end }"), 0);
    IS(answer(start_call(session, "p", "f"))->code, ERR_SCRIPT_FAILED);
    OK(!CONTAINER_OF(t.resolver->scripts, struct lua_host, scripts)->frames[1].tx_open);
    end();
}

static unsigned skipped_triggers;

static void count_skip(struct scripts *s, const struct script_call *call,
                       const struct tx *tx, struct bytes why)
{
    (void) s, (void) call, (void) tx, (void) why;
    skipped_triggers++;
}

/* The first trigger fills its transaction, so all 3,000 * 15 triggers of its writes are skipped. */
static void a_chain_of_triggers_ends_although_none_of_them_can_run(void)
{
    begin();
    create("/x", "");
    IS(put_source(
           "p",
           "local r = { on = { { path = '/e', react = '_fill' } }, _f = function() end }\n"
           "for i = 2, 16 do r.on[i] = { path = '/x', react = '_f' } end\n"
           "function r.own(tx) tx:create('/e', '', { ephemeral = true }) end\n"
           "function r._fill(tx, e) if e.kind ~= 'delete' then return end\n"
           "  for _ = 1, 3000 do tx:set('/x', '') end\n"
           "  for i = 1, 70 do tx:create('/d' .. i .. ('/d'):rep(99), '', { parents = true "
           "}) end\n"
           "end return r"),
       0);
    IS(answer(start_call(session, "p", "own"))->code, 0);
    t.resolver->scripts->undone = count_skip;
    trial_send(&t, session, &(struct request){ .kind = REQUEST_SESSION_CLOSE });
    STR(data("/d70"), "");
    OK(skipped_triggers > 0 && skipped_triggers < 20000);
    end();
}

static struct work_clock work_clock = { .stall_ms = 300 };
static void (*run_script)(struct scripts *, const struct script_call *, struct tx *,
                          struct script_result *);

static void run_for_10_ms(struct scripts *s, const struct script_call *call, struct tx *tx,
                          struct script_result *out)
{
    work_clock.cpu_ms += 10;
    t.resolver->stage.estimated_us += 10000;
    run_script(s, call, tx, out);
}

static void triggers_end_by_the_clock_if_fuel_misses_their_cost(void)
{
    static struct quarantine quarantine = { .clock = &work_clock };

    begin();
    IS(put_source(
           "p",
           "return { on = { { path = '/e/*', react = '_f' } }, _f = function() end,\n"
           "  f = function(tx) for i = 1, 100 do\n"
           "    tx:create('/e/' .. i, '', { ephemeral = true, parents = true }) end end }"),
       0);
    const uint64_t owner = trial_open(&t, 10000);

    IS(answer(start_call(owner, "p", "f"))->code, 0);
    t.resolver->quarantine = &quarantine;
    run_script = t.resolver->scripts->run;
    t.resolver->scripts->run = run_for_10_ms;
    t.rounds_max = 1;
    trial_send(&t, owner, &(struct request){ .kind = REQUEST_SESSION_CLOSE });
    OK(work_clock.cpu_ms < 800);
    trial_settle(&t);
    trial_advance(&t, 5000);
    STR(data("/e/99"), "none");
    IS(answer(start_call(session, "p", "f"))->code, ERR_OVER_BUDGET);
    end();
}

int main(void)
{
    TEST(the_discarded_writes_of_an_expirys_triggers_do_not_add_up);
    TEST(triggers_that_a_migration_holds_pay_for_their_loads);
    TEST(a_search_for_missing_parents_costs_even_if_it_creates_none);
    TEST(a_failed_inner_call_leaves_no_transaction_in_the_host);
    TEST(a_chain_of_triggers_ends_although_none_of_them_can_run);
    TEST(triggers_end_by_the_clock_if_fuel_misses_their_cost);
    return tap_done();
}
