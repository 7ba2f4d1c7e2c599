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
    IS(end_with_triggers(8, FILL), 2);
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
