/* A user's calls that wait in another team's recipe cannot use up what its other calls need. */
#include "core/machine/resolver/calls/account.h"
#include "core/machine/resolver/txn/pacing.h"
#include "tests/lib/recipes/trial_mirror.h"
#include "tests/lib/recipes/trial_teams.h"

#define BURN      "while tx:fuel() > 300000 do end "
#define COUNT_RUN "tx:create('/pay/runs/', '', { sequential = true }) "
#define AWAIT_GO  "if not tx:exists('/pay/go') then return tx:wait() end "

static uint64_t shop;
static struct user_shares shares;

static void begin_with_recipe(const char *functions)
{
    begin();
    trial_end(&t, open_team("first")); /* turns access control on */
    shares = (struct user_shares){ 0 };
    t.resolver->shares = &shares;
    const uint64_t pay = open_team("pay");

    shop = open_team("shop");
    create("/pay/runs", "");
    put_as(pay, "pay_a", formatted("return { %s }", functions));
    put_as(shop, "shop_a",
           "return { f = function(tx) " AWAIT_GO
           "return '' .. tx:count('/pay/runs') end }");
    IS(write_node(WANT_SET, ACCESS_USERS "/shop",
                  "allow own shop_* /shop\nallow read,pay_a /pay"),
       0);
}

static struct user_usage *usage_of(const char *name)
{
    return user_ledger_entry(&t.resolver->usage, bytes_str(name));
}

/* Returns how many of `count` calls wait. */
static int park(const char *recipe, int count)
{
    int waiting = 0;

    while (count-- > 0)
        waiting += strcmp(outcome(start_call(shop, recipe, "f")), "waits") == 0;
    return waiting;
}

static void a_woken_call_passes_its_users_slow_calls_in_another_teams_recipe(void)
{
    begin_with_recipe("f = function(tx) " AWAIT_GO BURN COUNT_RUN "end");
    IS(park("pay_a", 20), 20);
    const size_t own = start_call(shop, "shop_a", "f");

    create("/pay/go", "");
    trial_advance(&t, 100);
    STR(outcome(own), "1");
    IS(children_at("/pay/runs"), 20);
    end();
}

static void the_paths_that_another_team_chooses_have_their_own_limit(void)
{
    enum { CALL_BYTES = 100000 };

    begin_with_recipe(
        "f = function(tx) for i = 1, 100 do "
        "tx:exists('/pay/' .. tx.id .. i .. ('x'):rep(900)) end return tx:wait() end");
    shares.max[SHARE_WAITING_BYTES] = 3 * CALL_BYTES;
    IS(park("pay_a", 5), 2);
    OK(usage_of("shop")->used[SHARE_WAITING_BYTES] < 1000);
    shares_check(t.resolver);
    trial_end(&t, shop);
    IS(t.resolver->calls->kept_bytes, 0);
    end();
}

/* Two calls wait in a queue. Creating /pay/go makes the first one fail. */
static void begin_with_queue(const char *cancel)
{
    begin_with_recipe(
        formatted("f = function(tx) tx:enter('/pay/q') " AWAIT_GO "tx:fail('no') end,"
                  "g = function(tx) tx:enter('/pay/q') return tx:wait('/pay/never') end,"
                  "cancel = function(tx) %s end",
                  cancel));
    IS(park("pay_a", 1), 1);
    STR(outcome(start_call(shop, "pay_a", "g")), "waits");
}

static void end_with_one_call_and_entries(uint64_t entries)
{
    create("/pay/go", "");
    IS(children_at("/pay/q/queue"), entries);
    IS(children_at("/pay/q/calls"), 1);
    end();
}

static void a_call_leaves_its_queue_although_its_cancel_fails(void)
{
    begin_with_queue("tx:leave('/pay/q') error('no')");
    end_with_one_call_and_entries(1);
}

static void or_although_the_recipes_owner_has_lost_its_permission(void)
{
    begin_with_queue("tx:leave('/pay/q')");
    IS(write_node(WANT_SET, ACCESS_USERS "/pay", "allow own pay_* /other"), 0);
    end_with_one_call_and_entries(1);
}

static void an_overwritten_note_deletes_no_other_node(void)
{
    begin_with_queue("error('no')");
    create("/pay/q/queue/other", "");
    IS(write_node(WANT_SET, formatted("/pay/q/calls/s%" PRIu64 "-2", shop),
                  "/pay/q/queue/other"),
       0);
    end_with_one_call_and_entries(3);
    begin_with_recipe(
        "f = function(tx) if tx:exists('/pay/go') then tx:fail('no') end tx:enter('/pay/q')"
        "tx:set('/pay/q/calls/' .. tx.id, tx:create('/pay/runs/lock', '', { ephemeral = "
        "true }))"
        "return tx:wait('/pay/go') end, cancel = function() error('no') end");
    IS(park("pay_a", 1), 1);
    create("/pay/go", "");
    IS(children_at("/pay/runs"), 1);
    end();
}

static void but_the_calls_still_count_against_their_user(void)
{
    begin_with_recipe("f = function(tx) " AWAIT_GO "end");
    shares.max[SHARE_WAITING_CALLS] = 5;
    IS(park("shop_a", 2), 2);
    IS(park("pay_a", 5), 3);
    end();
}

static void a_user_who_holds_little_can_wait_when_others_have_filled_the_cluster(void)
{
    begin_with_recipe("f = function() end");
    kept_add(t.resolver, usage_of("pay"), 0, PENDING_BYTES_MAX);
    kept_add(t.resolver, usage_of("first"), 0, PENDING_BYTES_MAX);
    OK(!kept_admit(t.resolver, usage_of("pay"), 1, 100, NULL));
    OK(kept_admit(t.resolver, usage_of("shop"), 1, 100, NULL));
    kept_remove(t.resolver, usage_of("first"), 0, PENDING_BYTES_MAX);
    kept_remove(t.resolver, usage_of("pay"), 0, PENDING_BYTES_MAX);
    end();
}

static bool call_awaits_cleanup(const char *recipe)
{
    struct buf request = { 0 };

    request_encode(&request, &(struct request){ .kind = REQUEST_CALL,
                                                .recipe = bytes_str(recipe),
                                                .function = BYTES_LIT("f"),
                                                .args = BYTES_LIT("\xc0") });
    const bool waits =
        pacing_of_held(t.resolver, usage_of("shop"), buf_bytes(&request)).awaits_cleanup;

    buf_fini(&request);
    return waits;
}

static void another_teams_deferred_cancel_holds_a_retry_but_no_lock(void)
{
    begin_with_recipe("f = function(tx) " AWAIT_GO
                      "tx:fail('no') end, cancel = function(tx) " COUNT_RUN "end");
    IS(park("pay_a", 3), 3);
    lease_mirror("/pay/runs");
    create("/pay/go", "");
    recalls_finish(t.resolver, t.now.now_ms + 2000);
    OK(call_awaits_cleanup("pay_a"));
    OK(!call_awaits_cleanup("lock") && !call_awaits_cleanup("shop_a"));
    trial_advance(&t, 100);
    IS(children_at("/pay/runs"), 3);
    OK(!call_awaits_cleanup("pay_a"));
    end();
}

int main(void)
{
    TEST(a_woken_call_passes_its_users_slow_calls_in_another_teams_recipe);
    TEST(the_paths_that_another_team_chooses_have_their_own_limit);
    TEST(a_call_leaves_its_queue_although_its_cancel_fails);
    TEST(or_although_the_recipes_owner_has_lost_its_permission);
    TEST(an_overwritten_note_deletes_no_other_node);
    TEST(but_the_calls_still_count_against_their_user);
    TEST(a_user_who_holds_little_can_wait_when_others_have_filled_the_cluster);
    TEST(another_teams_deferred_cancel_holds_a_retry_but_no_lock);
    return tap_done();
}
