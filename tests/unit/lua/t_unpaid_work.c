/* t_unpaid_work.c -- work that is skipped, fails or only reads is limited like any other. */
#include "core/access/user_pace.h"
#include "core/machine/recipe_owner.h"
#include "core/resolver/inside.h"
#include "core/resolver/sessions/lock_search.h"
#include "core/resolver/txn/bookkeeping.h"
#include "core/tree/tx_meter.h"
#include "lua/host/host_inside.h"
#include "tests/lib/expect.h"
#include "tests/lib/recipes/trial_deploy.h"

/* Each trigger rewrites a large parent 400 times, and then fails. */
static void the_discarded_writes_of_an_expirys_triggers_do_not_add_up(void)
{
    begin();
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

/* True if one step does not get through 500 nodes below this many large parents. */
static bool lock_search_yields(int parents)
{
    struct lock_search search = { 0 };

    begin();
    IS(put_source("p", formatted("return { f = function(tx) local top = '/big' .. tx.zxid\n"
                                 "  tx:create(top, ('x'):rep(1000):rep(900))\n"
                                 "  for i = 1, %d do tx:create(top .. '/' .. i, '', { "
                                 "ephemeral = true }) end end }",
                                 500 / parents)),
       0);
    for (int i = 0; i < parents; i++) IS(answer(start_call(session, "p", "f"))->code, 0);
    resolver_turn(t.resolver);
    lock_search_start(&search, LOCKS_ALL, session, BYTES_LIT(""));
    lock_search_step(t.resolver, &search, session);
    const bool yields = search.is_running;

    lock_search_fini(&search);
    end();
    return yields;
}

static void the_search_for_locks_pays_once_for_each_large_parent(void)
{
    OK(lock_search_yields(20));
    OK(!lock_search_yields(1));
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

/* Four triggers make each expiry of /e slow, and the first creates the node again. */
static void check_that_slow_expiries_yield(const char *create)
{
    static struct quarantine quarantine = { .clock = &work_clock };
    struct user_shares shares = { .max = { [SHARE_WORK] = 50 } };
    const struct user_usage other = { .link.hash = 1 };
    char source[512];

    begin();
    snprintf(
        source, sizeof source,
        "local m = { on = {} } local function create(tx) %s end\n"
        "for i = 1, 4 do m.on[i] = { path = '/e', react = '_f' } end\n"
        "function m._f(tx) if not tx:exists('/e') then create(tx) end end\n"
        "function m.f(tx) create(tx) tx:create('/plain', 'x', { ttl = 60 }) end return m",
        create);
    IS(put_source("p", source), 0);
    IS(answer(start_call(session, "p", "f"))->code, 0);
    t.resolver->quarantine = &quarantine;
    t.resolver->shares = &shares;
    run_script = t.resolver->scripts->run;
    t.resolver->scripts->run = run_for_10_ms;
    pace_note_active(&shares, &other, t.now.now_ms);
    trial_advance(&t, 20);
    const uint64_t runs = t.resolver->runs;

    trial_advance(&t, 100);
    IS(t.resolver->runs, runs);
    STR(data("/plain"), "none");
    trial_advance(&t, 200);
    OK(t.resolver->runs > runs);
    t.resolver->shares = NULL;
    end();
}

static void slow_expiries_yield_to_active_users_but_plain_ones_go_on(void)
{
    check_that_slow_expiries_yield("tx:create('/e', '', { ttl = 1 })");
    check_that_slow_expiries_yield("tx:create('/e', '', { container = true }) "
                                   "tx:create('/e/child', '', { ttl = 1 })");
}

/* /e expires in 20 ms, and its triggers, which ann owns, then take 70 ms. */
static const struct user_usage *begin_with_owned_triggers(struct user_shares *shares)
{
    static struct quarantine quarantine = { .clock = &work_clock };

    begin();
    create(ACCESS_USERS "/ann", "allow own p /e");
    IS(put_source("p", "local m = { on = {}, _f = function() end }\n"
                       "for i = 1, 7 do m.on[i] = { path = '/e', react = '_f' } end\n"
                       "function m.f(tx) tx:create('/e', 'x', { ttl = 20 }) end return m"),
       0);
    IS(answer(start_call(session, "p", "f"))->code, 0);
    create(RECIPE_OWNERS "/p", "ann");
    t.resolver->quarantine = &quarantine;
    t.resolver->shares = shares;
    t.resolver->permissions.mode = ACCESS_CLOSED;
    run_script = t.resolver->scripts->run;
    t.resolver->scripts->run = run_for_10_ms;
    return user_ledger_entry(&t.resolver->usage, BYTES_LIT("ann"));
}

static void very_slow_triggers_of_an_expiry_pause_their_owner(void)
{
    struct user_shares shares = { .max = { [SHARE_WORK] = 50 } };
    const struct user_usage *ann = begin_with_owned_triggers(&shares);

    trial_advance(&t, 25);
    STR(data("/e"), "none");
    OK(pace_must_wait(&shares, ann, &ann->pace, t.now.now_ms + 70));
    OK(!pace_must_wait(&shares, ann, &ann->pace, t.now.now_ms + 200));
    end();
}

static void slow_triggers_do_not_extend_the_pause_of_another_user(void)
{
    struct user_shares shares = { .max = { [SHARE_WORK] = 50 } };
    const struct user_usage *ann = begin_with_owned_triggers(&shares);
    const struct user_usage bob = { .link.hash = 1 };

    pace_note_active(&shares, ann, t.now.now_ms);
    pace_charge_timed(&shares, &bob, &(struct user_pace){ 0 }, 0, 20, t.now.now_ms);
    trial_advance(&t, 25);
    STR(data("/e"), "none");
    OK(pace_must_wait(&shares, &bob, &bob.pace, t.now.now_ms));
    OK(!pace_must_wait(&shares, &bob, &bob.pace, t.now.now_ms + 70));
    end();
}

static void expiries_leave_a_gap_after_a_very_slow_query(void)
{
    struct user_shares shares = { .max = { [SHARE_WORK] = 50 } };
    const struct user_usage *ann = begin_with_owned_triggers(&shares);

    pace_charge_timed(&shares, ann, &(struct user_pace){ 0 }, 0, 200, t.now.now_ms);
    trial_advance(&t, 25);
    STR(data("/e"), "x");
    trial_advance(&t, 50);
    STR(data("/e"), "none");
    end();
}

/* Calls p.f to create the nodes, and lets a second pass. Each trigger then takes 10 ms. */
static void begin_late_expiries(struct user_shares *shares)
{
    static struct quarantine quarantine = { .clock = &work_clock };

    IS(answer(start_call(session, "p", "f"))->code, 0);
    t.resolver->quarantine = &quarantine;
    t.resolver->shares = shares;
    run_script = t.resolver->scripts->run;
    t.resolver->scripts->run = run_for_10_ms;
    t.now.now_ms += 1000;
    t.rounds_max = 1;
}

/* The queue and the search for quiet directories both find these nodes. */
static void slow_expiries_of_a_late_queue_never_follow_each_other_at_once(void)
{
    enum { NODES = 12, TRIGGERS = 4 };
    struct user_shares shares = { .max = { [SHARE_WORK] = 50 } };
    const struct user_usage other = { .link.hash = 1 };

    begin();
    IS(put_source("p", "local m = { on = {}, _f = function() end }\n"
                       "for i = 1, 4 do m.on[i] = { path = '/*/e', react = '_f' } end\n"
                       "function m.f(tx) for i = 1, 12 do\n"
                       "tx:create('/d' .. i .. '/e', '', { ttl = 100, parents = true }) "
                       "end end return m"),
       0);
    begin_late_expiries(&shares);
    const uint64_t first = t.resolver->runs;
    int idle_ms = 10;

    for (int ms = 0; ms < 3000; ms++) {
        const uint64_t runs = t.resolver->runs;

        pace_note_active(&shares, &other, t.now.now_ms);
        trial_advance(&t, 1);
        if (t.resolver->runs > runs)
            OK(t.resolver->runs - runs <= TRIGGERS && idle_ms >= 10);
        idle_ms = t.resolver->runs > runs ? 0 : idle_ms + 1;
    }
    IS(t.resolver->runs - first, (uint64_t) NODES * TRIGGERS);
    t.resolver->shares = NULL;
    end();
}

static void slow_expiries_of_quiet_directories_do_not_starve_the_queue(void)
{
    struct user_shares shares = { .max = { [SHARE_WORK] = 50 } };
    const struct user_usage other = { .link.hash = 1 };

    begin();
    IS(put_source("p", "local m = { on = {}, _f = function() end }\n"
                       "for i = 1, 3 do m.on[i] = { path = '/*/*', react = '_f' } end\n"
                       "function m.f(tx)\n"
                       "for i = 10, 15 do tx:create('/busy/' .. i, 'x', { ttl = 100, "
                       "parents = true }) end\n"
                       "for i = 1, 100 do tx:create('/d' .. i .. '/e', '', { ttl = 101, "
                       "parents = true }) end\n"
                       "end return m"),
       0);
    begin_late_expiries(&shares);
    for (int ms = 0; ms < 3000; ms += 10) {
        pace_note_active(&shares, &other, t.now.now_ms);
        trial_advance(&t, 10);
    }
    STR(data("/busy/15"), "none");
    t.resolver->shares = NULL;
    end();
}

int main(void)
{
    TEST(the_discarded_writes_of_an_expirys_triggers_do_not_add_up);
    TEST(triggers_that_a_migration_holds_pay_for_their_loads);
    TEST(the_search_for_locks_pays_once_for_each_large_parent);
    TEST(a_search_for_missing_parents_costs_even_if_it_creates_none);
    TEST(a_failed_inner_call_leaves_no_transaction_in_the_host);
    TEST(a_chain_of_triggers_ends_although_none_of_them_can_run);
    TEST(triggers_end_by_the_clock_if_fuel_misses_their_cost);
    TEST(slow_expiries_yield_to_active_users_but_plain_ones_go_on);
    TEST(very_slow_triggers_of_an_expiry_pause_their_owner);
    TEST(slow_triggers_do_not_extend_the_pause_of_another_user);
    TEST(expiries_leave_a_gap_after_a_very_slow_query);
    TEST(slow_expiries_of_a_late_queue_never_follow_each_other_at_once);
    TEST(slow_expiries_of_quiet_directories_do_not_starve_the_queue);
    return tap_done();
}
