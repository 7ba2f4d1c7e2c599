/* The timers and triggers of one team do not delay those of another.
 *
 * Method: a slow function uses up a tick, and with t.rounds_max = 1 each step of virtual time is
 * one tick. */
#include "core/machine/later_share.h"
#include "core/resolver/deployment/recipe_migrations.h"
#include "core/resolver/inside.h"
#include "core/rpc/rpc.h"
#include "tests/lib/recipes/trial_teams.h"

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

/* Each trigger changes four large nodes. The trial never flushes, so a pause does not end. */
#define CHANGES_MUCH "for i = 1, 4 do tx:touch('/pay/large/' .. i) end"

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
    resolver_tick(t.resolver, t.now);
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
    const uint64_t fuel = resolver_fuel(t.resolver);

    OK(!version_is_pinned(t.resolver, BYTES_LIT("other"), UINT64_MAX, UINT64_MAX));
    IS(resolver_fuel(t.resolver), fuel);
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
    (void) open_team("pay");
    const uint64_t shop = open_team("shop");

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

int main(void)
{
    TEST(an_owner_with_many_timers_gets_no_more_turns_than_an_owner_with_one);
    TEST(endless_cheap_timers_without_an_owner_let_a_teams_timer_run);
    TEST(a_chain_of_timers_lets_its_owners_other_timers_run);
    TEST(cheap_timers_do_not_alternate_with_expensive_ones);
    TEST(no_node_expires_before_a_new_leader_has_loaded_all_triggers);
    TEST(a_registry_timer_that_awaits_a_recall_lets_those_of_other_users_pass);
    TEST(a_quarantined_registry_timer_stops_only_its_own_user_and_is_retried);
    TEST(a_team_with_many_recipes_does_not_evict_those_of_another);
    TEST(waiting_calls_do_not_use_up_the_loading_budget_of_a_deployment);
    TEST(a_node_that_a_call_waits_for_passes_any_backlog_of_expiries);
    return tap_done();
}
