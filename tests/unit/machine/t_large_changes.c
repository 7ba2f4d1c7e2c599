/* After a transaction that changes many large nodes, the leader leaves time for the flush. */
#include "core/access/user_pace.h"
#include "core/machine/resolver/inside.h"
#include "tests/lib/recipes/trial_teams.h"

enum { PAUSE_MS = 976 }; /* for the 16 MB that `large` changes */

static const char RECIPE[] =
    "local m = { on = { { path = '/pay/fuse/*', react = '_gone' } } }\n"
    "function m.large(tx) for i = 1, 32 do tx:touch('/pay/large/' .. i) end\n"
    "  tx:create('/pay/done/' .. tx.id .. '-', '', { sequential = true }) end\n"
    "function m._gone(tx, e) if e.kind == 'delete' then m.large(tx) end end\n"
    "function m.with_timer(tx) m.large(tx) tx:later(1, '_small') end\n"
    "function m.again(tx) m.large(tx) tx:later(1, 'again') end\n"
    "function m._small(tx) tx:create('/pay/small', 'done') end\n"
    "function m.woken(tx) if not tx:exists('/pay/go') then return tx:wait() end m._small(tx) end\n"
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

static void the_pause_by_time_applies_only_while_another_user_is_active(void)
{
    for (int is_alone = 0; is_alone <= 1; is_alone++) {
        begin_large();
        if (!is_alone) keep_another_user_active();
        IS(answer(start_call(pay, "pay_a", "with_timer"))->code, 0);
        trial_advance(&t, PAUSE_MS - 100);
        STR(data("/pay/small"), is_alone ? "done" : "none");
        trial_advance(&t, 200);
        STR(data("/pay/small"), "done");
        end_large();
    }
}

static void the_users_sessions_expire_after_the_pause(void)
{
    begin_large();
    keep_another_user_active();
    const uint64_t holder = trial_open_as(&t, 1000, trial_add_user(&t, BYTES_LIT("pay")));

    IS(answer(start_call(holder, "pay_a", "hold"))->code, 0);
    trial_vanish(&t, holder);
    trial_advance(&t, 900);
    IS(answer(start_call(pay, "pay_a", "large"))->code, 0);
    trial_advance(&t, PAUSE_MS - 100);
    STR(data("/pay/held"), "held");
    trial_advance(&t, 200);
    STR(data("/pay/held"), "none");
    end_large();
}

static void a_queue_of_large_changes_does_not_starve_the_users_other_queues(void)
{
    begin_large();
    keep_another_user_active();
    (void) start_call(pay, "pay_a", "woken");
    IS(answer(start_call(pay, "pay_a", "again"))->code, 0);
    trial_advance(&t, PAUSE_MS + 200);
    IS(children_at("/pay/done"), 2);
    create("/pay/go", "");
    trial_advance(&t, PAUSE_MS + 200);
    STR(data("/pay/small"), "done");
    end_large();
}

static void expiries_with_triggers_pause_but_those_without_go_on(void)
{
    begin_large();
    keep_another_user_active();
    for (uint64_t i = 0; i < 3; i++) create_with_ttl(formatted("/pay/fuse/%d", (int) i), 1 + 50 * i);
    create_with_ttl("/plain", 300);
    trial_advance(&t, PAUSE_MS - 100);
    IS(children_at("/pay/done"), 1);
    STR(data("/plain"), "none");
    trial_advance(&t, 3 * PAUSE_MS);
    IS(children_at("/pay/done"), 3);
    end_large();
}

int main(void)
{
    TEST(a_users_other_queues_wait_while_the_flush_is_far_behind);
    TEST(the_pause_by_time_applies_only_while_another_user_is_active);
    TEST(the_users_sessions_expire_after_the_pause);
    TEST(a_queue_of_large_changes_does_not_starve_the_users_other_queues);
    TEST(expiries_with_triggers_pause_but_those_without_go_on);
    return tap_done();
}
