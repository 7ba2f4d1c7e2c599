/* The server cleans up after every call that has waited and then does not succeed
 * (core/resolver/calls/cleanups.h), and retries cleanups that lack room. */
#include "core/resolver/calls/call_records.h"
#include "tests/lib/recipes/trial_mirror.h"
#include "tests/lib/recipes/trial_teams.h"

#define WAIT_OR_FAIL                                                                       \
    "if tx:exists('/fail') then tx:fail('no') end "                                        \
    "if tx:exists('/done') then return 'done' end return tx:wait() "

static const char WITH_CANCEL[] =
    "return { f = function(tx) " WAIT_OR_FAIL "end, cancel = function(tx) "
    "tx:create('/out/', '', { sequential = true }) end }";
static const char WITHOUT_CANCEL[] =
    "return { f = function(tx) tx:enter('/q') " WAIT_OR_FAIL "end }";

static uint64_t caller;

static size_t begin_with_call(const char *source)
{
    begin();
    create("/out", "");
    IS(put_source("r", source), 0);
    caller = trial_open(&t, 1000);
    const size_t call = start_call(caller, "r", "f");

    STR(outcome(call), "waits");
    return call;
}

static void end_with_cancels(uint64_t count)
{
    IS(children_at("/out"), count);
    IS(children_at("/tidelock/calls"), 0);
    IS(children_at(CLEANUP_RETRIES), 0);
    end();
}

static void limit_nodes(const char *path, uint64_t nodes)
{
    struct want w = want(WANT_QUOTA, path, NULL);

    w.nodes_max = nodes;
    IS(answer(send_wants(&w, 1))->code, 0);
}

static void a_call_without_cancel_leaves_its_queue_however_it_ends(void)
{
    for (int way = 0; way < 6; way++) {
        const size_t call = begin_with_call(WITHOUT_CANCEL);

        if (way >= 3) trial_new_leader(&t);
        IS(children_at("/q/queue"), 1);
        if (way % 3 == 0) trial_time_out(&t, call);
        if (way % 3 == 1) trial_cancel(&t, call);
        if (way % 3 == 2) create("/fail", "");
        OK(answer(call)->code < 0);
        IS(children_at("/q/queue") + children_at("/q/calls"), 0);
        end_with_cancels(0);
    }
}

static void a_new_leader_runs_the_cancel_of_a_caller_that_has_died(void)
{
    begin_with_call(WITH_CANCEL);
    trial_vanish(&t, caller);
    trial_lose_leader(&t);
    trial_advance(&t, 3000);
    end_with_cancels(1);
}

static void a_call_that_has_ended_is_not_cancelled_again_with_its_session(void)
{
    for (int fails = 0; fails <= 1; fails++) {
        const size_t call = begin_with_call(WITH_CANCEL);

        trial_new_leader(&t);
        create(fails ? "/fail" : "/done", "");
        IS(answer(call)->code < 0, fails);
        IS(children_at("/tidelock/calls"), 0);
        trial_end(&t, caller);
        end_with_cancels((uint64_t) fails);
    }
}

static void nor_is_one_whose_record_an_older_leader_has_left(void)
{
    const size_t call = begin_with_call(WITH_CANCEL);

    LIST_FIRST(&lane_find(t.resolver, caller)->calls, struct parked_call, by_lane)
        ->has_record = false;
    create("/done", "");
    STR(outcome(call), "done");
    IS(children_at("/tidelock/calls"), 1);
    trial_end(&t, caller);
    end_with_cancels(0);
}

static void an_error_waits_for_the_cleanup_of_its_call(void)
{
    const size_t call = begin_with_call(WITH_CANCEL);

    lease_mirror("/out");
    create("/fail", "");
    STR(outcome(call), "waits");
    IS(children_at("/out"), 0);
    trial_new_leader(&t);
    OK(answer(call)->code < 0);
    end_with_cancels(1);
}

static void fill_quota(void)
{
    create("/out/full", "");
    limit_nodes("/out", 2);
}

static void end_after_one_retry(void)
{
    trial_advance(&t, 10000);
    IS(children_at("/out"), 1);
    trial_new_leader(&t);
    limit_nodes("/out", 100);
    trial_advance(&t, 10000);
    end_with_cancels(2);
}

static void a_cancel_that_fails_at_a_quota_runs_once_there_is_room(void)
{
    const size_t call = begin_with_call(WITH_CANCEL);

    fill_quota();
    trial_time_out(&t, call);
    IS(answer(call)->code, ERR_TIMEOUT);
    end_after_one_retry();
}

static void so_does_one_whose_call_has_failed_on_a_full_disk(void)
{
    const size_t call = begin_with_call(
        "local function add(tx) tx:create('/out/', '', { sequential = true }) end "
        "return { cancel = add, f = function(tx) if tx:exists('/out/done') then add(tx) "
        "end "
        "return tx:wait() end }");

    trial_lose_leader(&t);
    create("/out/done", "");
    resolver_full(t.resolver, true);
    trial_resend(&t, call);
    IS(answer(call)->code, ERR_DISK_FULL);
    IS(session_judge(trial_view(&t), caller, 1, 0), SESSION_REPEATED);
    resolver_full(t.resolver, false);
    trial_advance(&t, 10000);
    end_with_cancels(2);
}

static void begin_with_trigger(const char *body)
{
    begin();
    create("/out", "");
    create("/in", "");
    IS(put_source("r", formatted("return { on = { { path = '/in/*', react = '_f' } }, _f = "
                                 "function(tx, e) if e.kind == 'delete' then %s end end }",
                                 body)),
       0);
    create_with_ttl("/in/n", 100);
}

static void so_does_the_trigger_of_an_expiry(void)
{
    begin_with_trigger("tx:create('/out/', e.path, { sequential = true })");
    fill_quota();
    end_after_one_retry();
}

static void a_trigger_that_fails_by_itself_is_not_retried(void)
{
    begin_with_trigger("tx:fail('no')");
    trial_advance(&t, 200);
    IS(children_at("/in"), 0);
    end_with_cancels(0);
}

static void a_session_with_a_cleanup_still_loses_its_nodes_at_once(void)
{
    begin_with_call(
        "return { f = function(tx) for i = 1, 300 do tx:create('/out/' .. i, '', "
        "{ ephemeral = true }) end return tx:wait('/never') end, "
        "cancel = function() end }");
    const uint64_t zxid = t.machine.zxid;

    trial_end(&t, caller);
    IS(t.machine.zxid - zxid,
       4); /* the call's answer, the mark, the cleanup and the nodes */
    end_with_cancels(0);
}

static void a_woken_call_waits_until_its_user_has_room_for_the_result(void)
{
    static struct user_shares shares = { .max = { [SHARE_RESULT_BYTES] = 150000 } };

    begin();
    trial_end(&t, open_team("first")); /* turns access control on */
    t.resolver->shares = &shares;
    const uint64_t one = open_team("pay");
    const uint64_t other = trial_open_as(&t, 10000, trial_principal(&t, one));

    put_as(
        one, "pay_a",
        "return { f = function(tx) if not tx:exists('/pay/go') then return tx:wait() end "
        "return ('x'):rep(100000) end }");
    const size_t first = start_call(one, "pay_a", "f"),
                 second = start_call(other, "pay_a", "f");

    create("/pay/go", "");
    trial_advance(&t, 100);
    IS(answer(first)->code, 0);
    STR(outcome(second), "waits");
    trial_end(&t, one);
    trial_advance(&t, 100);
    IS(answer(second)->code, 0);
    end();
}

int main(void)
{
    TEST(a_call_without_cancel_leaves_its_queue_however_it_ends);
    TEST(a_new_leader_runs_the_cancel_of_a_caller_that_has_died);
    TEST(a_call_that_has_ended_is_not_cancelled_again_with_its_session);
    TEST(nor_is_one_whose_record_an_older_leader_has_left);
    TEST(an_error_waits_for_the_cleanup_of_its_call);
    TEST(a_cancel_that_fails_at_a_quota_runs_once_there_is_room);
    TEST(so_does_one_whose_call_has_failed_on_a_full_disk);
    TEST(so_does_the_trigger_of_an_expiry);
    TEST(a_trigger_that_fails_by_itself_is_not_retried);
    TEST(a_session_with_a_cleanup_still_loses_its_nodes_at_once);
    TEST(a_woken_call_waits_until_its_user_has_room_for_the_result);
    return tap_done();
}
