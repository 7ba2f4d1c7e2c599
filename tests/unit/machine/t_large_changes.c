/* After a transaction that changes many large nodes, the leader leaves time for the flush. */
#include "core/access/user_pace.h"
#include "core/resolver/inside.h"
#include "tests/lib/recipes/trial_teams.h"

enum { PAUSE_MS = 976 }; /* for the 16 MB that `large` changes */

static const char RECIPE[] =
    "local m = { on = { { path = '/pay/fuse/*', react = '_gone' } } }\n"
    "function m.large(tx) for i = 1, 32 do tx:touch('/pay/large/' .. i) end\n"
    "  tx:create('/pay/done/' .. tx.id .. '-', '', { sequential = true }) end\n"
    "function m._gone(tx, e) if e.kind ~= 'delete' then return end\n"
    "  while tx:fuel() > 500000 do end m.large(tx) end\n" /* one in each tick */
    "function m.with_timer(tx) m.large(tx) tx:later(1, '_small') end\n"
    "function m.twice(tx) tx:later(1, 'large') tx:later(2, 'large') end\n"
    "function m._small(tx) tx:create('/pay/small', 'done') end\n"
    "function m.small_timer(tx) tx:later(1, '_small') end\n"
    "function m.hold(tx) tx:create('/pay/held', 'held', { ephemeral = true }) end\n"
    "return m";

static struct user_shares shares;
static uint64_t pay;

static void begin_large(void)
{
    static char large[500000];

    begin();
    memset(large, 'x', sizeof large - 1);
    create("/pay", "");
    create("/pay/large", "");
    create("/pay/done", "");
    create("/pay/fuse", "");
    for (int i = 1; i <= 32; i++) create(formatted("/pay/large/%d", i), large);
    pay = open_team("pay");
    put_as(pay, "pay_a", RECIPE);
    shares = (struct user_shares){ .max[SHARE_WORK] = 100 };
    t.resolver->shares = &shares;
}

static void end_large(void)
{
    t.resolver->shares = NULL;
    end();
}

static void keep_another_user_active(void)
{
    const struct active_user forever = { 1, UINT64_MAX };

    shares.active[0] = shares.active[1] = forever;
}

static void a_users_other_queues_wait_while_the_flush_is_far_behind(void)
{
    begin_large();
    t.resolver->unflushed_bytes_max = 1;
    IS(answer(start_call(pay, "pay_a", "with_timer"))->code, 0);
    create("/other", "");
    trial_advance(&t, 2 * PAUSE_MS);
    STR(data("/pay/small"), "none");
    t.resolver->unflushed_bytes_max = SIZE_MAX;
    trial_advance(&t, 100);
    STR(data("/pay/small"), "done");
    end_large();
}

static void an_old_large_change_pauses_nothing(void)
{
    begin_large();
    IS(answer(start_call(pay, "pay_a", "large"))->code, 0);
    trial_advance(&t, 30000);
    t.resolver->unflushed_bytes_max = 1;
    IS(answer(start_call(pay, "pay_a", "small_timer"))->code, 0);
    trial_advance(&t, 100);
    STR(data("/pay/small"), "done");
    end_large();
}

static void the_pause_by_time_applies_only_while_another_user_is_active(void)
{
    for (int is_alone = 0; is_alone <= 1; is_alone++) {
        begin_large();
        if (!is_alone) keep_another_user_active();
        IS(answer(start_call(pay, "pay_a", "twice"))->code, 0);
        trial_advance(&t, PAUSE_MS - 100);
        IS(children_at("/pay/done"), is_alone ? 2 : 1);
        trial_advance(&t, 400);
        IS(children_at("/pay/done"), 2);
        end_large();
    }
}

static void let_a_session_expire(void)
{
    const uint64_t holder = trial_open_as(&t, 1000, trial_add_user(&t, BYTES_LIT("pay")));

    IS(answer(start_call(holder, "pay_a", "hold"))->code, 0);
    trial_vanish(&t, holder);
    trial_advance(&t, 900);
    IS(answer(start_call(pay, "pay_a", "with_timer"))->code, 0);
    trial_advance(&t, 300);
}

static void queues_without_large_changes_ignore_the_pause_by_time(void)
{
    begin_large();
    keep_another_user_active();
    let_a_session_expire();
    STR(data("/pay/held"), "none");
    STR(data("/pay/small"), "done");
    end_large();
}

static void the_users_sessions_expire_late_while_the_flush_is_far_behind(void)
{
    begin_large();
    t.resolver->unflushed_bytes_max = 1;
    let_a_session_expire();
    STR(data("/pay/held"), "held");
    t.resolver->unflushed_bytes_max = SIZE_MAX;
    trial_advance(&t, 100);
    STR(data("/pay/held"), "none");
    end_large();
}

/* The queue of expiries and the search ahead of it both make large changes. */
static void a_backlog_of_large_expiries_does_not_starve_another_teams_triggers(void)
{
    begin_large();
    create("/shop", "");
    put_as(open_team("shop"), "shop_a",
           "return { on = { { path = '/shop/*', react = '_f' } }, _f = function() end }");
    for (int i = 0; i < 40; i++) create_with_ttl(formatted("/pay/fuse/%d", i), 100);
    create_with_ttl("/shop/item", 200);
    keep_another_user_active();
    for (int i = 0; i < 9 * PAUSE_MS / 10; i++) trial_advance(&t, 10);
    STR(data("/shop/item"), "none");
    OK(children_at("/pay/done") <= 10);
    end_large();
}

/* The waiter's user pays for that expiry, but has not caused the large change. */
static void a_large_expiry_that_a_call_awaits_does_not_pause_that_call(void)
{
    begin_large();
    create("/shop", "");
    const uint64_t shop = open_team("shop");

    IS(write_node(WANT_SET, ACCESS_USERS "/shop",
                  "allow own shop_* /shop\nallow read /pay"),
       0);
    put_as(shop, "shop_a",
           "return { f = function(tx) if tx:exists('/pay/fuse/z') then\n"
           "  return tx:wait('/pay/fuse/z') end tx:create('/shop/woken', 'done') end }");
    for (int i = 0; i < 9; i++) create_with_ttl(formatted("/pay/fuse/%d", i), 100);
    create_with_ttl("/pay/fuse/z", 200);
    (void) start_call(shop, "shop_a", "f");
    t.resolver->unflushed_bytes_max = t.resolver->machine->applied->bytes * 9 / 10;
    for (int i = 0; i < 100; i++) trial_advance(&t, 10);
    STR(data("/pay/fuse/z"), "none");
    STR(data("/shop/woken"), "done");
    end_large();
}

static void expiries_with_triggers_pause_but_those_without_go_on(void)
{
    begin_large();
    keep_another_user_active();
    for (uint64_t i = 0; i < 3; i++)
        create_with_ttl(formatted("/pay/fuse/%d", (int) i), 1 + 50 * i);
    create_with_ttl("/plain", 300);
    trial_advance(&t, PAUSE_MS - 100);
    IS(children_at("/pay/done"), 2); /* one in its turn, and one ahead of it */
    STR(data("/plain"), "none");
    trial_advance(&t, 3 * PAUSE_MS);
    IS(children_at("/pay/done"), 3);
    end_large();
}

int main(void)
{
    TEST(a_users_other_queues_wait_while_the_flush_is_far_behind);
    TEST(an_old_large_change_pauses_nothing);
    TEST(the_pause_by_time_applies_only_while_another_user_is_active);
    TEST(queues_without_large_changes_ignore_the_pause_by_time);
    TEST(the_users_sessions_expire_late_while_the_flush_is_far_behind);
    TEST(a_backlog_of_large_expiries_does_not_starve_another_teams_triggers);
    TEST(a_large_expiry_that_a_call_awaits_does_not_pause_that_call);
    TEST(expiries_with_triggers_pause_but_those_without_go_on);
    return tap_done();
}
