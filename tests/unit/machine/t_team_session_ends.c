/* A team's triggers cannot make the end of another user's session long.
 *
 * Method: with t.rounds_max = 1, each step of virtual time is one tick. */
#include "core/resolver/inside.h"
#include "tests/lib/recipes/trial_mirror.h"
#include "tests/lib/recipes/trial_teams.h"

enum { PLANTED = 30 };

static uint64_t pay, shop;
static struct user_shares unlimited;

static void begin_with_teams(void)
{
    begin();
    pay = open_team("pay");
    t.resolver->shares = &unlimited;
    shop = open_team("shop");
    put_as(pay, "pay_a", TIMERS);
    put_as(shop, "shop_a", TIMERS);
    IS(write_node(WANT_SET, ACCESS_USERS "/shop",
                  "allow own shop_* /shop\nallow read,create /pay\nallow pay_a /pay"),
       0);
}

/* `count` triggers run `body` for each deleted node that fits the pattern. */
static void put_triggers(const char *pattern, int count, const char *body)
{
    put_as(pay, "pay_t",
           formatted("local m = { on = {} }"
                     "for i = 1, %d do m.on[i] = { path = '%s', react = '_f' } end "
                     "function m._f(tx, e) if e.kind == 'delete' then %s end end return m",
                     count, pattern, body));
}

static void run_as_shop(uint64_t owner, const char *recipe, const char *body)
{
    write_recipe_as(owner, WANT_SET, recipe,
                    formatted("return { f = function(tx) %s end }", body));
    IS(answer(start_call(shop, recipe, "f"))->code, 0);
}

static void tick_until_empty(const char *path)
{
    for (int i = 0; i < 20000 && children_at(path) > 0; i++) trial_advance(&t, 1);
    IS(children_at(path), 0);
}

static void end_with_planted_locks(bool by_pay, const char *pattern)
{
    begin_with_teams();
    put_triggers(pattern, 2, "while tx:fuel() > 300000 do end");
    run_as_shop(
        by_pay ? pay : shop, by_pay ? "pay_a" : "shop_a",
        "for i = 1, 30 do tx:create('/pay/e/' .. i, '', { container = true, parents = true "
        "})"
        "tx:create('/pay/e/' .. i .. '/n', '', { ephemeral = true, linger = 1 }) end");
    run_as_shop(shop, "shop_a",
                "for i = 1, 1500 do tx:create('/pay/bulk/' .. i, '', { ephemeral = true, "
                "parents = true }) end "
                "tx:create('/shop/lock/n', '', { ephemeral = true, parents = true, "
                "transient = true })");
    t.rounds_max = 1;
    trial_end(&t, shop);
    tick_until_empty("/shop/lock");
    OK(children_at("/pay/e") > PLANTED / 2);
    tick_until_empty("/pay/e");
    IS(children_at("/pay/bulk") == 0,
       by_pay); /* only planted locks follow the user's other nodes */
    tick_until_empty("/pay/bulk");
    end();
}

static void locks_that_another_team_took_go_after_the_users_own(void)
{
    end_with_planted_locks(true, "/pay/e/*");
}

static void so_do_locks_that_fire_another_teams_trigger(void)
{
    end_with_planted_locks(false, "/pay/e/*/n");
}

static void and_locks_whose_container_fires_one(void)
{
    end_with_planted_locks(false, "/pay/e/*");
}

static void a_lock_that_another_team_observes_waits_for_no_cancel_and_no_planted_lock(void)
{
    begin_with_teams();
    put_triggers("/pay/*/*", 2, "while e.path < '/pay/f' and tx:fuel() > 300000 do end");
    run_as_shop(pay, "pay_a",
                "for i = 1, 30 do tx:create('/pay/e/' .. i, '',"
                "{ ephemeral = true, parents = true, linger = 1 }) end");
    run_as_shop(
        shop, "shop_a",
        "tx:create('/pay/lock/n', '', { ephemeral = true, parents = true, linger = 1 })");
    put_as(
        shop, "shop_w",
        "return { f = function(tx) return tx:wait('/shop/never') end,"
        "cancel = function(tx) while tx:fuel() > 500000 do end "
        "tx:create('/shop/cancelled/', '', { parents = true, sequential = true }) end }");
    for (int i = 0; i < 20; i++) STR(outcome(start_call(shop, "shop_w", "f")), "waits");
    t.rounds_max = 1;
    trial_end(&t, shop);
    tick_until_empty("/pay/lock");
    OK(children_at("/shop/cancelled") < 10 && children_at("/pay/e") == PLANTED);
    tick_until_empty("/pay/e");
    IS(children_at("/shop/cancelled"), 20);
    end();
}

static void end_beside_waiting_trigger(const char *body, bool is_mirrored,
                                       const char *cancel)
{
    begin_with_teams();
    for (int i = 0; i < 200; i++) create(formatted("/pay/d/%d/c", i), "");
    put_triggers("/pay/x/*", 1, body);
    run_as_shop(
        shop, "shop_a",
        "tx:create('/pay/x/a', '', { ephemeral = true, parents = true })"
        "tx:create('/shop/lock/n', '', { ephemeral = true, parents = true, linger = 1 })");
    put_as(shop, "shop_w",
           formatted(
               "return { f = function(tx) return tx:wait('/shop/never') end, cancel = %s }",
               cancel));
    const uint64_t call = start_call(shop, "shop_w", "f");

    if (is_mirrored) lease_mirror("/pay/d");
    t.rounds_max = 1;
    trial_end(&t, shop);
    for (int ms = 0; ms < 6; ms++) trial_advance(&t, 1);
    IS(children_at("/shop/lock"), 0);
    IS(children_at("/pay/x"), 1);
    IS(answer(call)->code, ERR_SESSION_EXPIRED);
    if (is_mirrored) recalls_finish(t.resolver, t.now.now_ms + 2000);
    tick_until_empty("/pay/x");
    IS(children_at("/pay/d"), 199);
    end();
}

static void a_lock_does_not_wait_for_the_prefetches_of_another_teams_trigger(void)
{
    end_beside_waiting_trigger(
        "local top = '/pay/d/' .. tx:now() % 200 "
        "for i = 1, 300 do tx:create(top .. '/' .. i) end tx:delete_tree(top)",
        false, "nil");
}

static void nor_for_the_mirrors_that_it_changes(void)
{
    end_beside_waiting_trigger("tx:delete_tree('/pay/d/0')", true, "nil");
    end_beside_waiting_trigger("tx:delete_tree('/pay/d/0')", true, "function() end");
}

static void a_plain_node_of_the_user_does_not_wait_for_planted_nodes(void)
{
    begin_with_teams();
    put_triggers("/pay/e/*", 2, "while tx:fuel() > 300000 do end");
    run_as_shop(pay, "pay_a",
                "for i = 1, 30 do tx:create('/pay/e/' .. i, '', { ephemeral = true, "
                "parents = true }) end");
    run_as_shop(shop, "shop_a",
                "tx:create('/pay/e/own', '', { ephemeral = true })"
                "tx:create('/shop/leader/n', '', { ephemeral = true, parents = true })");
    t.rounds_max = 1;
    trial_end(&t, shop);
    tick_until_empty("/shop/leader");
    for (int i = 0; i < 20000 && strcmp(data("/pay/e/own"), "") == 0; i++)
        trial_advance(&t, 1);
    OK(children_at("/pay/e") > PLANTED / 2);
    tick_until_empty("/pay/e");
    end();
}

static void a_held_lock_waits_for_only_one_recall_of_a_cancel(void)
{
    begin_with_teams();
    create("/pay/d", "");
    run_as_shop(
        shop, "shop_a",
        "tx:create('/shop/lock/n', '', { ephemeral = true, parents = true, linger = 1 })");
    put_as(shop, "shop_w",
           "return { f = function(tx) return tx:wait('/shop/never') end, "
           "cancel = function(tx) tx:create('/pay/d/locks', "
           "tostring(tx:count('/shop/lock'))) end }");
    STR(outcome(start_call(shop, "shop_w", "f")), "waits");
    lease_mirror("/pay/d");
    trial_end(&t, shop);
    trial_advance(&t, 5);
    recalls_finish(t.resolver, t.now.now_ms + 2000);
    trial_advance(&t, 100);
    STR(data("/pay/d/locks"), "0");
    end();
}

static void end_beside_mirrored_lock(void)
{
    begin_with_teams();
    run_as_shop(
        shop, "shop_a",
        "for _, path in ipairs { '/pay/d/n', '/shop/lock/n' } do "
        "tx:create(path, '', { ephemeral = true, parents = true, linger = 1 }) end");
    lease_mirror("/pay/d");
    trial_end(&t, shop);
    trial_advance(&t, 10);
    IS(children_at("/shop/lock"), 1); /* the end can still be atomic */
    recalls_finish(t.resolver, t.now.now_ms + 2000);
}

static bool grants_lease_in(uint64_t ms)
{
    const struct mirror_subtrees *all = &t.resolver->mirrors->subtrees;

    return recalls_grant(t.resolver, 2, all->fingerprint, mirror_subtrees_all(all),
                         t.now.now_ms + ms) != 0;
}

static void a_lock_waits_for_only_one_recall_of_the_sessions_other_nodes(void)
{
    end_beside_mirrored_lock();
    OK(grants_lease_in(MIRROR_WRITER_MS_MAX));
    trial_advance(&t, 10);
    IS(children_at("/shop/lock"), 0);
    IS(children_at("/pay/d"), 1);
    recalls_finish(t.resolver, t.now.now_ms + MIRROR_WRITER_MS_MAX + 2000);
    tick_until_empty("/pay/d");
    end();
}

static void a_mirror_gets_no_new_lease_before_a_paused_end_has_had_its_turn(void)
{
    end_beside_mirrored_lock();
    user_ledger_find(&t.resolver->usage, BYTES_LIT("shop"))->ending_paces[1].paid_us =
        UINT64_MAX;
    unlimited.max[SHARE_WORK] = 50;
    unlimited.active[0] = (struct active_user){ .until_ms = UINT64_MAX };
    create("/pay/d/written", "");
    for (int ms = 0; ms < 3 * MIRROR_QUIET_MS; ms++) trial_advance(&t, 1);
    OK(!grants_lease_in(0));
    unlimited = (struct user_shares){ 0 };
    tick_until_empty("/shop/lock");
    OK(grants_lease_in(MIRROR_QUIET_MS));
    end();
}

static void a_transaction_stops_waiting_for_another_users_prefetch(void)
{
    const struct bytes top = BYTES_LIT("/pay");
    struct subtree_prefetches all;

    subtree_prefetches_init(&all, NULL);
    all.user = 1;
    IS(subtree_prefetches_request(&all, top, SUBTREE_PREFETCH_DELETE, 1), ERR_PENDING);
    all.tries = SUBTREE_PREFETCH_TRIES_MAX;
    OK(subtree_prefetches_can_help(&all, top, SUBTREE_PREFETCH_DELETE));
    all.user = 2;
    OK(!subtree_prefetches_can_help(&all, top, SUBTREE_PREFETCH_DELETE));
    subtree_prefetches_clear(&all);
}

#define OWN_NODE(NAME)                                                                     \
    "tx:create('/pay/x/" NAME "', '', { ephemeral = true, parents = true })"
#define FILL                                                                               \
    "local n = tx:count('/pay/d') for i = 1, 200 do tx:create('/pay/d/' .. n + i .. "      \
    "('/a'):rep(44), '', { parents = true }) end "

/* Returns the number of trigger runs. */
static uint64_t end_with_triggers(int count, const char *body)
{
    create("/pay/d", "");
    put_triggers("/pay/x/*", count, body);
    run_as_shop(pay, "pay_a", OWN_NODE("a"));
    const uint64_t runs = trial_runs(&t);

    trial_end(&t, shop);
    IS(children_at("/pay/x"), 0);
    return trial_runs(&t) - runs;
}

static void the_parents_that_triggers_create_count_toward_their_budgets(void)
{
    begin_with_teams();
    (void) end_with_triggers(8, FILL);
    IS(children_at("/pay/d"), 3 * 200);
    end();
}

static void the_fuel_of_further_triggers_does_not_pay_for_those_parents(void)
{
    begin_with_teams();
    put_as(pay, "pay_c",
           "return { on = { { path = '/pay/d/*', react = '_f' } },"
           "_f = function(tx) while tx:fuel() > 50000 do end end }");
    (void) end_with_triggers(8, FILL);
    IS(children_at("/pay/d"), 2 * 200);
    end();
}

static void the_patterns_that_their_writes_nearly_fit_count_too(void)
{
    begin_with_teams();
    put_as(pay, "pay_c",
           "local m = { on = {}, _f = function() end } for i = 1, 16 do "
           "m.on[i] = { path = '/pay/*/*/*/no', react = '_f' } end return m");
    IS(end_with_triggers(8, FILL), 2 + 1); /* slow matching counts as a run */
    IS(children_at("/pay/d"), 2 * 200);
    end();
}

static void so_do_parents_that_are_discarded(void)
{
    begin_with_teams();
    IS(end_with_triggers(8, FILL "error('no')"), 4);
    end();
}

static void an_emptied_container_shares_the_extra_budgets_of_its_node(void)
{
    begin_with_teams();
    put_as(pay, "pay_c",
           "return { on = { { path = '/pay/x', react = '_f' } }, _f = function(tx, e)"
           "if e.kind == 'delete' then tx:create('/pay/done/x', '', { parents = true }) "
           "end end }");
    run_as_shop(pay, "pay_a",
                "tx:create('/pay/x', '', { container = true, parents = true })");
    (void) end_with_triggers(1, FILL);
    IS(children_at("/pay/done"), 1);
    end();
}

static void a_failed_trigger_pays_for_its_writes_only_once(void)
{
    begin_with_teams();
    IS(end_with_triggers(7, "for i = 1, 3000 do tx:create('/pay/d/' .. i) end error('no')"),
       7);
    end();
}

static struct work_clock work_clock = { .stall_ms = 300 };
static struct quarantine quarantine = { .clock = &work_clock };
static struct scripts real;
static uint32_t longest_ms;

static void note_slow(struct work_clock *clock, const struct guarded_work *work,
                      uint32_t ms)
{
    (void) clock, (void) work;
    if (ms > longest_ms) longest_ms = ms;
}

static void run_for_10_ms(struct scripts *s, const struct script_call *call, struct tx *tx,
                          struct script_result *out)
{
    real.run(s, call, tx, out);
    work_clock.cpu_ms += 10;
}

/* Each trigger starts a chain of 140 ms that uses almost no fuel. */
static void all_builds_and_chains_of_an_end_share_one_deadline(void)
{
    begin_with_teams();
    create("/pay/k", "");
    put_as(pay, "pay_k",
           "return { on = { { path = '/pay/k', react = '_f' } }, _f = function() end }");
    put_triggers("/pay/x/*", 2,
                 "for i = 1, 13 do tx:set('/pay/k', '') end tx:create('/pay/done/', '', { "
                 "sequential = true, parents = true })");
    run_as_shop(pay, "pay_a", OWN_NODE("a") OWN_NODE("b"));
    real = *t.resolver->scripts;
    t.resolver->scripts->run = run_for_10_ms;
    t.resolver->quarantine = &quarantine;
    work_clock.slow = note_slow;
    trial_end(&t, shop);
    tick_until_empty("/pay/x");
    IS(longest_ms, 230);
    IS(children_at("/pay/done"), 4);
    end();
}

int main(void)
{
    TEST(locks_that_another_team_took_go_after_the_users_own);
    TEST(so_do_locks_that_fire_another_teams_trigger);
    TEST(and_locks_whose_container_fires_one);
    TEST(a_lock_that_another_team_observes_waits_for_no_cancel_and_no_planted_lock);
    TEST(a_lock_does_not_wait_for_the_prefetches_of_another_teams_trigger);
    TEST(nor_for_the_mirrors_that_it_changes);
    TEST(a_plain_node_of_the_user_does_not_wait_for_planted_nodes);
    TEST(a_held_lock_waits_for_only_one_recall_of_a_cancel);
    TEST(a_lock_waits_for_only_one_recall_of_the_sessions_other_nodes);
    TEST(a_mirror_gets_no_new_lease_before_a_paused_end_has_had_its_turn);
    TEST(a_transaction_stops_waiting_for_another_users_prefetch);
    TEST(the_parents_that_triggers_create_count_toward_their_budgets);
    TEST(the_fuel_of_further_triggers_does_not_pay_for_those_parents);
    TEST(the_patterns_that_their_writes_nearly_fit_count_too);
    TEST(so_do_parents_that_are_discarded);
    TEST(an_emptied_container_shares_the_extra_budgets_of_its_node);
    TEST(a_failed_trigger_pays_for_its_writes_only_once);
    TEST(all_builds_and_chains_of_an_end_share_one_deadline);
    return tap_done();
}
