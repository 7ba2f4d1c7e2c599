/* A user's calls that wait in another team's recipe cannot use up what its other calls need. */
#include "core/resolver/calls/account.h"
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
    return user_ledger_entry(&t.resolver->ledgers.usage, bytes_str(name));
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
    create("/pay/go", "");
    OK(node_find(trial_view(&t), BYTES_LIT("/pay/q/queue/other"), &(struct node){ 0 }));
    IS(children_at("/pay/q/queue"), 2); /* the failed call's own entry is gone */
    end();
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

#define ON_LEAVING(body)                                                                   \
    "on = { { path = '/pay/*/queue/*', react = '_left' } }, cancel = function() "          \
    "error('no') end,"                                                                     \
    "_left = function(tx, e) if e.cause == 'closed' then " body " end end,"
#define ENTER_AND_FAIL "f = function(tx) tx:enter('/pay/q') " AWAIT_GO "tx:fail('no') end"

static void the_entry_of_a_failed_cancel_fires_triggers_that_cannot_keep_it(void)
{
    for (int fails = 0; fails <= 1; fails++) {
        begin_with_recipe(fails ? ON_LEAVING(COUNT_RUN "error('no')") ENTER_AND_FAIL
                                : ON_LEAVING(COUNT_RUN) ENTER_AND_FAIL);
        trial_time_out(&t, start_call(shop, "pay_a", "f"));
        IS(park("pay_a", 1), 1);
        create("/pay/go", "");
        IS(children_at("/pay/q/queue"), 0);
        IS(children_at("/pay/runs"), fails ? 0 : 2);
        end();
    }
}

static void a_failed_cancel_removes_a_limited_number_of_entries(void)
{
    begin_with_recipe(ON_LEAVING(
        COUNT_RUN) "f = function(tx) if tx:exists('/pay/go') then tx:fail('no') end "
                   "for i = 1, 300 do tx:enter('/pay/' .. i) end return tx:wait('/pay/go') "
                   "end");
    IS(park("pay_a", 1), 1);
    create("/pay/go", "");
    IS(children_at("/pay/runs"), 256);
    end();
}

static void (*run_script)(struct scripts *, const struct script_call *, struct tx *,
                          struct script_result *);

#define TAKE_LOCK                                                                          \
    "tx:create('/pay/q/queue/holder', '', { ephemeral = true, parents = true }) "
#define FORGE_NOTE                                                                         \
    "tx:create('/pay/q/calls/' .. tx.id, '/pay/q/queue/holder', { ephemeral = true, "      \
    "parents = true }) "                                                                   \
    "return tx:wait('/pay/go') "

static void end_with_the_lock_after_a_timeout(const char *recipe)
{
    const size_t call = start_call(shop, recipe, "f");

    STR(outcome(call), "waits");
    trial_time_out(&t, call);
    IS(children_at("/pay/q/calls"), 0);
    IS(children_at("/pay/q/queue"), 1);
    end();
}

static void a_forged_note_deletes_no_lock_of_the_caller(void)
{
    for (int leaves = 0; leaves <= 1; leaves++) {
        begin_with_recipe(formatted("take = function(tx) " TAKE_LOCK
                                    "end, f = function(tx) " FORGE_NOTE
                                    "end, cancel = function(tx) %s end",
                                    leaves ? "tx:leave('/pay/q')" : "error('no')"));
        STR(outcome(start_call(shop, "pay_a", "take")), "");
        end_with_the_lock_after_a_timeout("pay_a");
    }
    /* The lock has the note's transaction, but other code has created it. */
    begin_with_recipe("f = function(tx) " FORGE_NOTE "end");
    IS(put_source("outer",
                  "return { f = function(tx) " TAKE_LOCK
                  "return tx:call('pay_a.f') end, cancel = function() error('no') end }"),
       0);
    IS(write_node(WANT_SET, ACCESS_USERS "/shop", "allow outer,pay_a /pay"), 0);
    end_with_the_lock_after_a_timeout("outer");
}

enum { WIDE_CALLS = 300 };
#define WIDE                                                                               \
    "f = function(tx) for i = 1, 500 do tx:exists('/pay/' .. i) end return tx:wait() end"

static uint64_t runs_of_f, woken_first;

static void count_woken(struct scripts *s, const struct script_call *call, struct tx *tx,
                        struct script_result *out)
{
    uint64_t woken = 0;

    LIST_EACH(at, &lane_find(t.resolver, shop)->calls)
    woken += list_empty(&CONTAINER_OF(at, struct parked_call, by_lane)->watches);
    if (call->event == NULL && runs_of_f++ == 0) woken_first = woken;
    run_script(s, call, tx, out);
}

static void calls_with_many_paths_wake_in_steps_and_each_runs_once(void)
{
    for (int by_migration = 0; by_migration <= 1; by_migration++) {
        begin_with_recipe(WIDE);
        IS(park("pay_a", WIDE_CALLS), WIDE_CALLS);
        run_script = t.resolver->scripts->run;
        t.resolver->scripts->run = count_woken;
        runs_of_f = 0;
        if (by_migration)
            IS(put_source(
                   "pay_a",
                   "return { " WIDE
                   ", _m = function() end, on = { { version = 2, migrate = '_m' } } }"),
               0);
        else create("/pay/1", "");
        trial_advance(&t, 2000);
        OK(woken_first > 0 && woken_first < WIDE_CALLS);
        IS(runs_of_f, WIDE_CALLS);
        shares_check(t.resolver);
        end();
    }
}

static void a_call_with_few_paths_does_not_wait_behind_those(void)
{
    begin_with_recipe(WIDE ", g = function(tx) if not tx:exists('/pay/1') then "
                           "return tx:wait('/pay/1', '/pay/' .. ('x'):rep(900)) end "
                           "return 'done' end");
    IS(park("pay_a", WIDE_CALLS), WIDE_CALLS);
    const size_t narrow = start_call(shop, "pay_a", "g");
    const struct parked_call *c =
        CONTAINER_OF(lane_find(t.resolver, shop)->calls.prev, struct parked_call, by_lane);
    struct buf ops = { 0 };

    op_encode(&ops, &(struct op){ .kind = OP_SET, .path = BYTES_LIT("/pay/2") });
    watches_wake(t.resolver, buf_bytes(&ops));
    OK(!list_empty(&c->watches));
    buf_clear(&ops);
    op_encode(&ops, &(struct op){ .kind = OP_SET, .path = BYTES_LIT("/pay/1") });
    watches_wake(t.resolver, buf_bytes(&ops));
    OK(list_empty(&c->watches) && !list_empty(&t.resolver->calls->waking));
    buf_fini(&ops);
    create("/pay/1", "");
    trial_advance(&t, 2000);
    STR(outcome(narrow), "done");
    shares_check(t.resolver);
    end();
}

static void an_explanation_lists_the_woken_calls_in_their_order(void)
{
    static const char *const names[] = { "pay_a.a", "pay_a.b", "pay_a.c" };
    struct buf ops = { 0 }, woken = { 0 };

    begin_with_recipe("a = function(tx) " AWAIT_GO "end, b = function(tx) " AWAIT_GO
                      "end, c = function(tx) " AWAIT_GO "end");
    for (int i = 0; i < 3; i++)
        STR(outcome(start_call(shop, "pay_a", names[i] + 6)), "waits");
    op_encode(&ops, &(struct op){ .kind = OP_SET, .path = BYTES_LIT("/pay/go") });
    watches_would_wake(t.resolver, buf_bytes(&ops), &woken);
    struct reader list = reader_of(buf_bytes(&woken));

    for (int i = 0; i < 3; i++) BYTES(read_bytes(&list, SIZE_MAX), names[i]);
    buf_fini(&ops);
    buf_fini(&woken);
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
    TEST(the_entry_of_a_failed_cancel_fires_triggers_that_cannot_keep_it);
    TEST(a_failed_cancel_removes_a_limited_number_of_entries);
    TEST(a_forged_note_deletes_no_lock_of_the_caller);
    TEST(calls_with_many_paths_wake_in_steps_and_each_runs_once);
    TEST(a_call_with_few_paths_does_not_wait_behind_those);
    TEST(an_explanation_lists_the_woken_calls_in_their_order);
    return tap_done();
}
