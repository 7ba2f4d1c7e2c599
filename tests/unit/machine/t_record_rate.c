/* Lock delays and deferred cleanups count toward no quota, so each user adds them at a fixed rate. */
#include "core/machine/later_share.h"
#include "core/resolver/inside.h"
#include "core/resolver/txn/pacing.h"
#include "core/tree/lock_delay.h"
#include "tests/lib/recipes/trial_teams.h"

/* 4 MiB are free. Nine rounds exceed that by 360 ms. */
enum { GRANTS = 3800, FREE_ROUNDS = 8, PAUSE_MS = 360 };

static const char RECIPE[] =
    "local m = { on = { { path = '/pay/fuse', react = '_gone' } } }\n"
    "function m.grant(tx) tx:create('/pay/grants')\n"
    "  local prefix, options = '/pay/grants/' .. tx.id .. '-', { ephemeral = true, linger "
    "= 60000 }\n"
    "  for i = 1, 3800 do tx:create(prefix .. i, nil, options) end end\n"
    "function m.revoke(tx) tx:delete_tree('/pay/grants') end\n"
    "function m.nested(tx) tx:call('pay_b.revoke') end\n"
    "function m.by_timer(tx) tx:later(1, 'revoke') end\n"
    "function m._gone(tx, e) if e.kind == 'delete' then m.revoke(tx) end end\n"
    "function m.by_expiry(tx) tx:create('/pay/fuse', '', { ttl = 1 }) end\n"
    "function m.mark(tx) tx:later(1, '_mark') end\n"
    "function m._mark(tx) tx:create('/pay/mark', 'done') end\n"
    "function m.empty(tx)\n"
    "  local prefix = '/pay/' .. tx.id .. ('b'):rep(900)\n"
    "  for i = 1, 500 do tx:create(prefix .. i, '', { container = true })\n"
    "    tx:delete(tx:create(prefix .. i .. '/c')) end\n"
    "  tx:set('/pay', ('x'):rep(1000):rep(1000))\n"
    "  for _ = 1, 300 do tx:touch('/pay') end tx:set('/pay', '') end\n"
    "return m";

static struct user_shares shares;
static uint64_t pay, second, shop;

static void begin_teams(void)
{
    begin();
    create("/pay", "");
    create("/shop", "");
    pay = open_team("pay");
    second = trial_open_as(&t, 10000, trial_add_user(&t, BYTES_LIT("pay")));
    shop = open_team("shop");
    put_as(pay, "pay_a", RECIPE);
    put_as(pay, "pay_b",
           "return { revoke = function(tx) tx:delete_tree('/pay/grants') end }");
    put_as(shop, "shop_a",
           "return { mark = function(tx) tx:later(1, '_mark') end,"
           " _mark = function(tx) tx:set('/shop', 'done') end }");
    shares = (struct user_shares){ .max[SHARE_WORK] = 100 };
    t.resolver->shares = &shares;
}

static void end_teams(void)
{
    t.resolver->shares = NULL;
    end();
}

/* The trial never pauses a request, so timers show who is paused. */
static void set_timers(void)
{
    IS(answer(start_call(pay, "pay_a", "mark"))->code, 0);
    IS(answer(start_call(shop, "shop_a", "mark"))->code, 0);
}

static void revoke_round(const char *function)
{
    IS(answer(start_call(pay, "pay_a", "grant"))->code, 0);
    IS(answer(start_call(second, "pay_a", function))->code, 0);
    for (int ms = 0; ms < 20 && strcmp(data("/pay/grants"), "none") != 0; ms++)
        trial_advance(&t, 1);
    STR(data("/pay/grants"), "none");
}

static void a_user_waits_after_a_burst_of_lock_delays(void)
{
    static const char *const functions[] = { "revoke", "nested", "by_timer", "by_expiry" };

    for (size_t f = 0; f < sizeof functions / sizeof *functions; f++) {
        begin_teams();
        for (int i = 0; i <= FREE_ROUNDS; i++) revoke_round(functions[f]);
        IS(children_at(TREE_LOCK_DELAYS), (FREE_ROUNDS + 1) * GRANTS);
        set_timers();
        trial_advance(&t, PAUSE_MS - 100);
        STR(data("/shop"), "done");
        STR(data("/pay/mark"), "none");
        trial_advance(&t, 200);
        STR(data("/pay/mark"), "done");
        end_teams();
    }
}

/* Each call lists 450 KB of containers. */
static void a_user_waits_after_a_burst_of_deferred_containers(void)
{
    begin_teams();
    for (int i = 0; i < 10; i++) IS(answer(start_call(pay, "pay_a", "empty"))->code, 0);
    set_timers();
    trial_advance(&t, 100);
    STR(data("/pay/mark"), "none");
    trial_advance(&t, 1000);
    STR(data("/pay/mark"), "done");
    end_teams();
}

static void the_owner_pays_for_the_trigger_of_an_expiry_that_another_user_awaits(void)
{
    begin_teams();
    IS(write_node(WANT_SET, ACCESS_USERS "/shop",
                  "allow own shop_* /shop\nallow read /pay"),
       0);
    put_as(shop, "shop_b",
           "return { f = function(tx) if tx:exists('/pay/fuse') then\n"
           "  return tx:wait('/pay/fuse') end end }");
    IS(answer(start_call(pay, "pay_a", "grant"))->code, 0);
    create_with_ttl("/pay/earlier", 100);
    create_with_ttl("/pay/fuse", 200);
    (void) start_call(shop, "shop_b", "f");
    t.resolver->slow_expiries_rest_ms = UINT64_MAX; /* pauses the queue of expiries */
    for (int i = 0; i < 60; i++) trial_advance(&t, 10);
    STR(data("/pay/fuse"), "none");
    OK(user_ledger_find(&t.resolver->usage, BYTES_LIT("pay"))->records_until > 0);
    IS(user_ledger_find(&t.resolver->usage, BYTES_LIT("shop"))->records_until, 0);
    end_teams();
}

#define FILL                                                                               \
    "local prefix = '/pay/boxes/' .. ('b'):rep(900) "                                      \
    "for i = 1, 500 do if not tx:exists(prefix .. i) then "                                \
    "  tx:create(prefix .. i, '', { container = true, parents = true }) end "              \
    "  tx:delete(tx:create(prefix .. i .. '/c')) end "                                     \
    "tx:set('/pay', ('x'):rep(1000):rep(1000)) "                                           \
    "for _ = 1, 300 do tx:touch('/pay') end tx:set('/pay', '') "                           \
    "tx:create('/pay/runs/', '', { sequential = true, parents = true }) "

/* Each run lists 450 KB, and 6 MiB and one second's rate allow 15. */
static void a_trigger_that_refills_its_containers_is_stopped(void)
{
    begin_teams();
    put_as(pay, "pay_c",
           "local m = { on = { { path = '/pay/boxes/*', react = '_f' } } } "
           "function m.fill(tx) " FILL "end "
           "function m._f(tx, e) "
           "  if e.kind == 'delete' and not tx:exists(e.path) then m.fill(tx) end end "
           "return m");
    IS(answer(start_call(pay, "pay_c", "fill"))->code, 0);
    for (int i = 0; i < 100; i++) trial_advance(&t, 10);
    OK(children_at("/pay/runs") >= 14 && children_at("/pay/runs") <= 16);
    end_teams();
}

static void a_built_in_recipes_timers_wait_for_their_users_records(void)
{
    enum { GROUPS = 20 };

    begin();
    open_team_with_groups("", GROUPS);
    shares = (struct user_shares){ .max[SHARE_WORK] = 100 };
    t.resolver->shares = &shares;
    trial_advance(&t, 4900);
    pacing_count_records(t.resolver,
                         user_ledger_entry(&t.resolver->usage, BYTES_LIT("pay")), 5 << 20);
    for (int i = 0; i < 100; i++) trial_advance(&t, 10);
    IS(children_at(LATER_BY_CALLER "/@pay"), GROUPS);
    for (int i = 0; i < 250; i++) trial_advance(&t, 10);
    IS(children_at(LATER_BY_CALLER "/@pay"), 0);
    end_teams();
}

int main(void)
{
    TEST(a_user_waits_after_a_burst_of_lock_delays);
    TEST(a_user_waits_after_a_burst_of_deferred_containers);
    TEST(the_owner_pays_for_the_trigger_of_an_expiry_that_another_user_awaits);
    TEST(a_trigger_that_refills_its_containers_is_stopped);
    TEST(a_built_in_recipes_timers_wait_for_their_users_records);
    return tap_done();
}
