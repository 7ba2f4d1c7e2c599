/* The timers and triggers of one team do not delay those of another.
 *
 * Method: a slow function uses up a tick, and with t.rounds_max = 1 each step of virtual time is
 * one tick. */
#include "core/access/user_pace.h"
#include "core/machine/later_share.h"
#include "core/resolver/deployment/recipe_migrations.h"
#include "core/resolver/inside.h"
#include "core/rpc/rpc.h"
#include "tests/lib/recipes/trial_teams.h"

static void slow_registry_timers_do_not_delay_those_of_another_user(void)
{
    enum { GROUPS = 20 };

    begin();
    open_team_with_groups("while tx:fuel() > 500000 do end", GROUPS);
    const uint64_t shop = open_team("shop");

    put_as(shop, "shop_a", TIMERS);
    IS(answer(start_call(shop, "shop_a", "join"))->code, 0);
    t.rounds_max = 1;
    for (int i = 0; i < 6000 && children_at(LATER_BY_CALLER "/@shop") > 0; i++)
        trial_advance(&t, 1);
    IS(children_at(LATER_BY_CALLER "/@shop"), 0);
    OK(children_at(LATER_BY_CALLER "/@pay") > GROUPS / 2);
    trial_advance(&t, 5000);
    IS(children_at("/tidelock/later"), 0);
    end();
}

static void an_owner_with_many_timers_gets_no_more_turns_than_an_owner_with_one(void)
{
    enum { RECIPES = 20 };
    static struct user_shares unlimited;

    begin();
    const uint64_t pay = open_team("pay"), shop = open_team("shop");

    create("/pay", "");
    t.resolver->shares = &unlimited;
    for (int i = 0; i <= RECIPES; i++) {
        char name[16];

        snprintf(name, sizeof name, i < RECIPES ? "pay_%d" : "shop_%d", i);
        put_as(i < RECIPES ? pay : shop, name,
               formatted(
                   "return { f = function(tx) tx:later(1000, '_f') end, _f = function(tx)\n"
                   "while tx:fuel() > 500000 do end tx:create('%s/' .. tx.id, '') end }",
                   i < RECIPES ? "/pay" : "/shop"));
        IS(answer(start_call(session, name, "f"))->code, 0);
    }
    create("/shop", "");
    t.rounds_max = 1;
    for (int i = 0; i < 2000 && children_at("/shop") == 0; i++) trial_advance(&t, 1);
    IS(children_at("/shop"), 1);
    OK(children_at("/pay") < RECIPES / 2);
    trial_advance(&t, 5000);
    IS(children_at("/pay"), RECIPES);
    t.resolver->shares = NULL;
    end();
}

static void cheap_timers_do_not_alternate_with_expensive_ones(void)
{
    enum { CHEAP = 40 };
    static struct user_shares unlimited;

    begin();
    const uint64_t pay = open_team("pay"), shop = open_team("shop");
    int ticks = 0;

    create("/shop", "");
    t.resolver->shares = &unlimited;
    t.rounds_max = 1;
    put_as(pay, "pay_a",
           "return { f = function(tx) for i = 1, 600000 do end tx:later(0, 'f') end }");
    put_as(
        shop, "shop_a",
        formatted("return { f = function(tx) for i = 1, %d do tx:later(0, '_f', i) end end,"
                  "_f = function(tx, i) tx:create('/shop/' .. i, '') end }",
                  CHEAP));
    IS(answer(start_call(pay, "pay_a", "f"))->code, 0);
    IS(answer(start_call(shop, "shop_a", "f"))->code, 0);
    for (; ticks < 2 * CHEAP && children_at("/shop") < CHEAP; ticks++) trial_advance(&t, 1);
    OK(ticks < CHEAP / 4);
    t.resolver->shares = NULL;
    end();
}

/* The chain's steps end when they have used up a tick, or earlier when their owner must pause. */
static void a_chain_of_timers_lets_its_owners_other_timers_run(void)
{
    const struct user_usage other = { .link.hash = 1 };
    static struct user_shares limits;

    for (int run = 0; run < 6; run++) {
        begin();
        const uint64_t pay = open_team("pay");

        limits = (struct user_shares){ .max = { [SHARE_WORK] = run % 2 == 0 ? 0 : 2 } };
        t.resolver->shares = &limits;
        t.rounds_max = 1;
        create("/pay", "");
        put_as(pay, "pay_chain",
               formatted(
                   "return { f = function(tx) for i = 1, %d do end tx:later(0, 'f') end }",
                   run / 2 * 20000));
        put_as(pay, "pay_other",
               "return { on = { { every = 1000, run = '_f' } }, f = function(tx) "
               "tx:later(500, '_f') end,"
               "_f = function(tx) tx:create('/pay/' .. tx.id, '') end }");
        IS(answer(start_call(session, "pay_other", "f"))->code, 0);
        IS(answer(start_call(session, "pay_chain", "f"))->code, 0);
        const uint64_t before = children_at("/pay");

        for (int ms = 0; ms < 3500; ms += 10) {
            pace_note_active(&limits, &other, t.now.now_ms);
            trial_advance(&t, 10);
        }
        OK(children_at("/pay") - before >= 4);
        t.resolver->shares = NULL;
        end();
    }
}

static void endless_cheap_timers_without_an_owner_let_a_teams_timer_run(void)
{
    for (int work = 0; work < 3000; work += 500) {
        begin();
        const uint64_t shop = open_team("shop");

        t.rounds_max = 1;
        create(SCRIPT_DIRECTORY "/jobs",
               formatted("return { f = function(tx) tx:later(0, '_f') end,"
                         "_f = function(tx) for i = 1, %d do end tx:later(0, '_f') end }",
                         work));
        put_as(shop, "shop_a",
               "return { f = function(tx) tx:later(1, '_f') end,"
               "_f = function(tx) tx:create('/shop', '') end }");
        IS(answer(start_call(shop, "jobs", "f"))->code, 0);
        IS(answer(start_call(shop, "shop_a", "f"))->code, 0);
        for (int tick = 0; tick < 6; tick++) trial_advance(&t, 1);
        IS(children_at("/tidelock/later/shop_a"), 0);
        end();
    }
}

#define SLOW "while tx:fuel() > 700000 do end "

static void many_cheap_registry_timers_run_between_two_steps_of_a_slow_timer(void)
{
    enum { GROUPS = 20 };

    begin();
    const uint64_t pay = open_team_with_groups("", GROUPS);

    put_as(pay, "pay_slow",
           "return { f = function(tx) tx:later(5000, '_f') end,"
           "_f = function(tx) " SLOW "tx:later(0, '_f') end }");
    IS(answer(start_call(pay, "pay_slow", "f"))->code, 0);
    trial_advance(&t, 4999);
    IS(children_at("/tidelock/later/registry"), GROUPS);
    t.rounds_max = 1;
    for (int tick = 0; tick < 4; tick++) trial_advance(&t, 1);
    IS(children_at(LATER_BY_CALLER "/@pay"), 0);
    IS(children_at("/tidelock/later/pay_slow"), 1);
    end();
}

static void overtake_expiries_whose_trigger(const char *does)
{
    enum { NODES = 1000 };

    begin();
    create("/pay", "");
    put_as(open_team("pay"), "pay_a",
           formatted("return { on = { { path = '/pay/*', react = '_f' } }, _f = "
                     "function(tx, event)\n"
                     "if event.kind == 'delete' then %s end end }",
                     does));
    for (int i = 0; i < NODES; i++) create_with_ttl(formatted("/pay/%d", i), 1);
    create_with_ttl("/plain", 2);
    t.rounds_max = 1;
    trial_advance(&t, 2);
    IS(children_at("/pay"), NODES - 1);
    STR(data("/plain"), "none");
    end();
}

static void a_node_without_triggers_overtakes_a_thousand_slow_expiries_in_one_tick(void)
{
    overtake_expiries_whose_trigger(SLOW);
    overtake_expiries_whose_trigger(
        "tx:set('/pay', ('x'):rep(1000):rep(270))"); /* fills the batch */
}

/* Each trigger changes four large nodes. The trial never flushes, so a pause does not end. */
#define CHANGES_MUCH "for i = 1, 4 do tx:touch('/pay/large/' .. i) end"

static void begin_flush_pause(void)
{
    static char large[500000];

    memset(large, 'x', sizeof large - 1);
    create("/pay/large", "");
    for (int i = 1; i <= 4; i++) create(formatted("/pay/large/%d", i), large);
    t.resolver->unflushed_bytes_max = 1;
}

static void cheap_timers_that_change_large_nodes_wait_for_the_flush(void)
{
    begin();
    create("/pay", "");
    create("/done", "");
    IS(put_source(
           "a", "return { f = function(tx) for i = 1, 4 do tx:later(100, '_f', i) end end,"
                "_f = function(tx, i) tx:touch('/pay/large/' .. i)\n"
                "tx:create('/done/' .. i, '') end }"),
       0);
    IS(answer(start_call(session, "a", "f"))->code, 0);
    begin_flush_pause();
    trial_advance(&t, 200);
    OK(children_at("/done") > 0 && children_at("/done") < 4);
    end();
}

static void a_node_without_triggers_expires_while_others_wait_for_the_flush(void)
{
    begin();
    create("/pay", "");
    put_as(open_team("pay"), "pay_a",
           "return { on = { { path = '/pay/*', react = '_f' } }, _f = function(tx, event)\n"
           "if event.kind == 'delete' then " CHANGES_MUCH " end end }");
    for (int i = 0; i < 100; i++) create_with_ttl(formatted("/pay/%d", i), 100);
    create_with_ttl("/plain", 500);
    begin_flush_pause();
    trial_advance(&t, 600);
    OK(children_at("/pay") > 50);
    STR(data("/plain"), "none");
    end();
}

static void no_node_expires_before_a_new_leader_has_loaded_all_triggers(void)
{
    begin();
    create("/pay", "");
    IS(put_source("a",
                  "return { on = { { path = '/a', react = '_f' } }, _f = function() end }"),
       0);
    for (int i = 0; i < LOADED_RECIPES_MAX; i++)
        IS(put_source(
               formatted("m%d", i),
               "return { on = { { every = 60000, run = '_f' } }, _f = function() end }"),
           0);
    put_as(open_team("pay"), "pay_a",
           "return { on = { { path = '/pay/*', react = '_f' } }, _f = function() end }");
    create_with_ttl("/pay/n", 100);
    resolver_stop(t.resolver);
    resolver_start(t.resolver, t.now.now_ms);
    t.resolver->now_ms = t.now.now_ms += 1000;
    OK(t.resolver->triggers->bindings_count > 0);
    nodes_overtake(t.resolver);
    OK(!resolver_has_batch(t.resolver));
    trial_advance(&t, 2000);
    STR(data("/pay/n"), "none");
    end();
}

static void a_registry_timer_that_awaits_a_recall_lets_those_of_other_users_pass(void)
{
    struct buf mirrored = { 0 };

    begin();
    open_team_with_groups("", 1);
    const uint64_t shop = open_team("shop");
    const struct mirror_subtrees *all = &t.resolver->mirrors->subtrees;

    put_as(shop, "shop_a", TIMERS);
    IS(answer(start_call(shop, "shop_a", "join"))->code, 0);
    mirror_subtree_node(&mirrored, BYTES_LIT("/pay"));
    create(as_text(buf_bytes(&mirrored)), "10000");
    trial_advance(&t, 4000);
    OK(recalls_grant(t.resolver, 2, all->fingerprint,
                     mirror_subtrees_containing(all, BYTES_LIT("/pay")),
                     t.now.now_ms) != 0);
    trial_advance(&t, 1500);
    IS(children_at(LATER_BY_CALLER "/@shop"), 0);
    IS(children_at(LATER_BY_CALLER "/@pay"), 1);
    IS(children_at("/tidelock/later/registry.retry"), 0);
    recalls_finish(t.resolver, t.now.now_ms + 10000);
    trial_advance(&t, MIRROR_QUIET_MS);
    IS(children_at("/tidelock/later"), 0);
    buf_fini(&mirrored);
    end();
}

static struct quarantine quarantine;
static struct scripts original;
/* The fingerprints that are blamed for a stall in a timer's function, and next to it. */
static uint64_t blamed_inside, blamed_outside;

static void run_and_note_blame(struct scripts *s, const struct script_call *call,
                               struct tx *tx, struct script_result *out)
{
    if (call->event != NULL && call->event->cause == SCRIPT_LATER &&
        bytes_equal(call->recipe, BYTES_LIT("registry"))) {
        blamed_inside = work_fingerprint(quarantine.current);
        blamed_outside = work_fingerprint(quarantine.background);
    }
    original.run(s, call, tx, out);
}

static void note_blame_for_next_timer(void)
{
    original = *t.resolver->scripts;
    t.resolver->scripts->run = run_and_note_blame;
    trial_advance(&t, 5000);
    *t.resolver->scripts = original;
}

static void quarantine_one_users_timer(const uint64_t *blamed)
{
    begin();
    const uint64_t pay = open_team_with_groups("", 1), shop = open_team("shop");

    quarantine = (struct quarantine){ 0 };
    t.resolver->quarantine = &quarantine;
    note_blame_for_next_timer();
    quarantine_add(&quarantine, *blamed, t.now.now_ms + QUARANTINE_MS);
    put_as(shop, "shop_a", TIMERS);
    IS(answer(start_call(pay, "pay_a", "join"))->code, 0);
    IS(answer(start_call(shop, "shop_a", "join"))->code, 0);
    trial_advance(&t, 5000);
    IS(children_at(LATER_BY_CALLER "/@shop"), 0);
    IS(children_at(LATER_BY_CALLER "/@pay"), 1);
    IS(children_at("/tidelock/later/registry.retry"), 1);
    quarantine_expire(&quarantine, UINT64_MAX);
    trial_advance(&t, 5000);
    IS(children_at("/tidelock/later"), 0);
    end();
}

static void a_quarantined_registry_timer_stops_only_its_own_user_and_is_retried(void)
{
    quarantine_one_users_timer(&blamed_inside);
    quarantine_one_users_timer(&blamed_outside);
}

static struct work_clock slow_clock;

static void run_for_long(struct scripts *s, const struct script_call *call, struct tx *tx,
                         struct script_result *out)
{
    slow_clock.cpu_ms += TURN_CPU_MS_MAX;
    original.run(s, call, tx, out);
}

static void a_chain_of_timers_loses_its_place_when_cpu_time_ends_the_tick(void)
{
    begin();
    t.rounds_max = 1;
    IS(put_source("chain", "return { f = function(tx) tx:later(0, 'f') end }"), 0);
    IS(put_source(
           "other",
           "return { f = function(tx) tx:later(500, '_f') end,"
           "_f = function(tx) tx:create('/done', '') tx:create('/done/1', '') end }"),
       0);
    IS(answer(start_call(session, "other", "f"))->code, 0);
    IS(answer(start_call(session, "chain", "f"))->code, 0);
    quarantine = (struct quarantine){ .clock = &slow_clock };
    t.resolver->quarantine = &quarantine;
    original = *t.resolver->scripts;
    t.resolver->scripts->run = run_for_long;
    for (int ms = 0; ms < 1000; ms += 10) trial_advance(&t, 10);
    *t.resolver->scripts = original;
    IS(children_at("/done"), 1);
    end();
}

static uint64_t loading_work;

static void run_and_count_work(struct scripts *s, const struct script_call *call,
                               struct tx *tx, struct script_result *out)
{
    const uint64_t before = *tx->work;

    original.run(s, call, tx, out);
    loading_work += *tx->work - before;
}

static uint64_t work_of_call(uint64_t team, const char *recipe)
{
    const uint64_t before = loading_work;

    IS(answer(start_call(team, recipe, "f"))->code, 0);
    return loading_work - before;
}

static void a_team_with_many_recipes_does_not_evict_those_of_another(void)
{
    static const char source[] =
        "local s = ('x'):rep(300000) return { f = function() return #s end }";

    begin();
    const uint64_t pay = open_team("pay"), shop = open_team("shop");

    original = *t.resolver->scripts;
    t.resolver->scripts->run = run_and_count_work;
    host_limit_cache(t.host, 1);
    put_as(shop, "shop_a", source);
    (void) work_of_call(shop, "shop_a");
    const uint64_t cached = work_of_call(shop, "shop_a");

    for (int i = 0; i < 2 * HOST_STATES_MIN; i++) {
        put_as(pay, formatted("pay_%d", i), source);
        (void) work_of_call(pay, formatted("pay_%d", i));
    }
    IS(work_of_call(shop, "shop_a"), cached);
    OK(work_of_call(pay, "pay_0") > cached);
    *t.resolver->scripts = original;
    end();
}

static void waiting_calls_do_not_use_up_the_loading_budget_of_a_deployment(void)
{
    begin();
    IS(put_source("r", "return { f = function(tx) return tx:wait('/never') end }"), 0);
    for (int i = 0; i < 1000; i++) (void) start_call(session, "r", "f");
    resolver_turn(t.resolver);
    OK(!version_is_pinned(t.resolver, BYTES_LIT("other"), UINT64_MAX, UINT64_MAX));
    IS(t.resolver->fuel, 0);
    OK(resolver_fuel(t.resolver) > 0);
    end();
}

static void an_expiry_whose_paths_are_expensive_to_match_does_not_overtake(void)
{
    enum { DEPTH = 300 };
    char path[8 + 2 * DEPTH] = "/pay";

    begin();
    create("/pay", "");
    IS(put_source(
           "chain",
           "return { f = function(tx) for i = 1, 299 do\n"
           "tx:create('/pay' .. ('/a'):rep(i), nil, { container = true }) end end }"),
       0);
    IS(answer(start_call(open_team("pay"), "chain", "f"))->code, 0);
    for (int i = 0; i < DEPTH; i++) strcat(path, "/a");
    create_with_ttl(path, 1000);
    IS(put_source(
           "patterns",
           "local m = { on = {}, _f = function() end } for i = 1, 16 do\n"
           "m.on[i] = { path = '/pay' .. ('/*'):rep(400), react = '_f' } end return m"),
       0);
    t.resolver->now_ms = t.now.now_ms += 2000;
    nodes_overtake(t.resolver);
    OK(!resolver_has_batch(t.resolver));
    OK(t.resolver->match_steps < 2 * MATCH_STEPS_SLOW);
    const uint64_t runs = t.resolver->runs;

    trial_advance(&t, 1000);
    OK(t.resolver->runs > runs); /* so the next one is paced */
    IS(children_at("/pay"), 0);
    end();
}

static void a_node_of_a_quiet_directory_passes_a_backlog_of_expensive_expiries(void)
{
    enum { NODES = 4000 };
    static char large[1000000];

    begin();
    create("/teams", "");
    create("/teams/pay", "");
    create("/teams/shop", "");
    for (int i = 0; i < NODES; i++) create_with_ttl(formatted("/teams/pay/%d", i), 1);
    create_with_ttl("/teams/shop/lease", 2);
    for (int i = 0; i < 6 * BYPASS_PLACES; i++) { /* some have the place of a busy one */
        create(formatted("/d%d", i), "");
        create(formatted("/d%d/x", i), "");
        create_with_ttl(formatted("/d%d/x/lease", i), 2);
    }
    IS(put_source("check", "return { on = { { path = '/teams/shop/*', validate = '_f' } }, "
                           "_f = function() end }"),
       0);
    memset(large, 'x', sizeof large - 1);
    IS(write_node(WANT_SET, "/teams/pay", large), 0);
    t.now.now_ms += 1000;
    t.rounds_max = 1;
    for (int i = 0; i < 100 && children_at("/teams/shop") > 0; i++) trial_advance(&t, 1);
    for (int i = 0; i < 6 * BYPASS_PLACES; i++) IS(children_at(formatted("/d%d/x", i)), 0);
    IS(children_at("/teams/shop"), 0);
    OK(children_at("/teams/pay") > NODES / 2);
    end();
}

static size_t wait_for_node(uint64_t team, const char *path)
{
    struct request q = { .kind = REQUEST_CALL,
                         .recipe = BYTES_LIT("slow"),
                         .function = BYTES_LIT("wait") };
    struct buf args = { 0 };

    pack_cstr(&args, path);
    q.args = buf_bytes(&args);
    const size_t call = trial_send(&t, team, &q);

    buf_fini(&args);
    return call;
}

/* The nodes share a directory and all fire a trigger, so only the waiting call sets one apart. */
static void a_node_that_a_call_waits_for_passes_any_backlog_of_expiries(void)
{
    enum { NODES = 300 };
    struct user_shares shares = { .max = { [SHARE_WORK] = 50 } };

    begin();
    const uint64_t pay = open_team("pay"), shop = open_team("shop");

    t.resolver->shares = &shares;
    create("/all", "");
    for (int i = 0; i < NODES; i++) create_with_ttl(formatted("/all/%d", i), 1000);
    create_with_ttl("/all/lease", 1001);
    create_with_ttl("/all/later", 100000);
    IS(put_source("slow", "return { on = { { path = '/all/*', react = '_f' } },"
                          "_f = function(tx) " SLOW "end, wait = function(tx, path)"
                          "  if tx:exists(path) then return tx:wait('/all/later', path) "
                          "end return 'gone' end }"),
       0);
    for (int i = 0; i < 2; i++)
        IS(write_node(WANT_SET, i ? ACCESS_USERS "/pay" : ACCESS_USERS "/shop",
                      "allow read /all"),
           0);
    for (int i = 0; i < NODES; i++) wait_for_node(pay, formatted("/all/%d", i));
    const size_t call = wait_for_node(shop, "/all/lease");

    STR(outcome(call), "waits");
    t.now.now_ms += 2000;
    t.rounds_max = 1;
    for (int i = 0; i < 40; i++) trial_advance(&t, 1);
    STR(outcome(call), "gone");
    OK(children_at("/all") > NODES / 2);
    trial_advance(&t, 5000);
    STR(data("/all/later"), "");
    t.resolver->shares = NULL;
    end();
}

static void a_node_of_a_quiet_directory_fires_its_trigger_ahead_of_slow_ones(void)
{
    enum { NODES = 300 };

    begin();
    create("/teams", "");
    create("/teams/pay", "");
    create("/teams/shop", "");
    for (int i = 0; i < NODES; i++) create_with_ttl(formatted("/teams/pay/%d", i), 1000);
    create_with_ttl("/teams/shop/lease", 1001);
    IS(put_source("r", "return { on = { { path = '/teams/pay/*', react = '_slow' },"
                       "{ path = '/teams/shop/*', react = '_note' } },"
                       "_slow = function(tx) " SLOW "end,"
                       "_note = function(tx) tx:create('/gone', 'yes') end }"),
       0);
    t.now.now_ms += 2000;
    t.rounds_max = 1;
    for (int i = 0; i < 40; i++) trial_advance(&t, 1);
    STR(data("/gone"), "yes");
    OK(children_at("/teams/pay") > NODES / 2);
    end();
}

/* Returns how many of a user's awaited nodes pass a backlog in 100 ms, while another user is active. */
static uint64_t awaited_nodes_that_pass(struct user_shares *shares)
{
    enum { NODES = 300, AWAITED = 100 };

    begin();
    const uint64_t pay = open_team("pay"), shop = open_team("shop");

    t.resolver->shares = shares;
    create("/all", "");
    for (int i = 0; i < NODES; i++) create_with_ttl(formatted("/all/%d", i), 1000);
    for (int i = 0; i < AWAITED; i++)
        create_with_ttl(formatted("/all/awaited-%d", i), 1001);
    IS(put_source("slow", "return { on = { { path = '/all/*', react = '_f' } },"
                          "_f = function(tx) " SLOW "end, wait = function(tx, path)"
                          "  if tx:exists(path) then return tx:wait(path) end end }"),
       0);
    IS(write_node(WANT_SET, ACCESS_USERS "/pay", "allow read /all"), 0);
    for (int i = 0; i < AWAITED; i++) wait_for_node(pay, formatted("/all/awaited-%d", i));
    t.now.now_ms += 2000;
    t.rounds_max = 1;
    wait_for_node(shop, "/other");
    for (int i = 0; i < 100; i++) trial_advance(&t, 1);
    uint64_t passed = 0;
    struct node n;

    for (int i = 0; i < AWAITED; i++)
        passed +=
            !node_read(trial_view(&t), bytes_str(formatted("/all/awaited-%d", i)), &n);
    t.resolver->shares = NULL;
    end();
    return passed;
}

static void awaited_expiries_count_against_the_share_of_the_waiting_user(void)
{
    struct user_shares none = { 0 }, half = { .max = { [SHARE_WORK] = 50 } };

    OK(awaited_nodes_that_pass(&half) * 4 < awaited_nodes_that_pass(&none));
}

static void cheap_triggers_of_expiries_that_write_much_yield_to_an_active_user(void)
{
    enum { NODES = 100 };
    struct user_shares half = { .max = { [SHARE_WORK] = 50 } };

    begin();
    const uint64_t shop = open_team("shop");

    create("/pay", "");
    put_as(open_team("pay"), "pay_a",
           "local large = ('x'):rep(1000):rep(500)\n"
           "return { on = { { path = '/pay/*', react = '_f' } }, _f = function(tx, e)\n"
           "if e.kind == 'delete' then tx:set('/pay', large) end end }");
    for (int i = 0; i < NODES; i++) create_with_ttl(formatted("/pay/%d", i), 1000);
    t.now.now_ms += 1000;
    t.resolver->shares = &half;
    t.rounds_max = 1;
    wait_for_node(shop, "/other");
    for (int i = 0; i < 100; i++) trial_advance(&t, 1);
    OK(children_at("/pay") < NODES && children_at("/pay") >= NODES - 6);
    t.resolver->shares = NULL;
    end();
}

int main(void)
{
    TEST(slow_registry_timers_do_not_delay_those_of_another_user);
    TEST(an_owner_with_many_timers_gets_no_more_turns_than_an_owner_with_one);
    TEST(endless_cheap_timers_without_an_owner_let_a_teams_timer_run);
    TEST(a_chain_of_timers_lets_its_owners_other_timers_run);
    TEST(a_chain_of_timers_loses_its_place_when_cpu_time_ends_the_tick);
    TEST(cheap_timers_do_not_alternate_with_expensive_ones);
    TEST(many_cheap_registry_timers_run_between_two_steps_of_a_slow_timer);
    TEST(a_node_without_triggers_overtakes_a_thousand_slow_expiries_in_one_tick);
    TEST(cheap_timers_that_change_large_nodes_wait_for_the_flush);
    TEST(a_node_without_triggers_expires_while_others_wait_for_the_flush);
    TEST(no_node_expires_before_a_new_leader_has_loaded_all_triggers);
    TEST(a_registry_timer_that_awaits_a_recall_lets_those_of_other_users_pass);
    TEST(a_quarantined_registry_timer_stops_only_its_own_user_and_is_retried);
    TEST(a_team_with_many_recipes_does_not_evict_those_of_another);
    TEST(waiting_calls_do_not_use_up_the_loading_budget_of_a_deployment);
    TEST(an_expiry_whose_paths_are_expensive_to_match_does_not_overtake);
    TEST(a_node_of_a_quiet_directory_passes_a_backlog_of_expensive_expiries);
    TEST(a_node_that_a_call_waits_for_passes_any_backlog_of_expiries);
    TEST(a_node_of_a_quiet_directory_fires_its_trigger_ahead_of_slow_ones);
    TEST(awaited_expiries_count_against_the_share_of_the_waiting_user);
    TEST(cheap_triggers_of_expiries_that_write_much_yield_to_an_active_user);
    return tap_done();
}
