/* t_client_rejections.c -- what the client does about rejected writes, results behind a waiting
 * call, and a lost session or grant. The test plays the server: tests/lib/client/client_rig.h. */
#include "core/base/errors.h"
#include "tests/lib/client/client_rig.h"
#include "tests/lib/tap.h"

static void begin(void)
{
    open_core(TIMEOUT_MS);
}

static void reattach(void)
{
    reconnect();
    IS(say_zxid(newest(METHOD_SESSION_ATTACH), 1), 0);
}

static void say_cluster_full(const struct heard *h)
{
    struct buf b = { 0 };

    rpc_error(&b, h->msgid, ERR_DISK_FULL, ERROR_CLUSTER_FULL);
    IS(say(&b), 0);
}

static void a_persistent_rejection_ends_the_write_at_once_and_frees_its_seq(void)
{
    begin();
    (void) set(0);
    say_cluster_full(newest(METHOD_SET));
    IS(ended[0].times, 1);
    IS(ended[0].code, ERR_DISK_FULL);
    OK(!ended[0].maybe_done && !client_core_wants_other(core));
    (void) tick(0);
    OK(newest(METHOD_SET)->abandons);
    IS(newest(METHOD_SET)->seq, 1);
    (void) say_error(newest(METHOD_SET), ERR_CANCELLED);
    (void) set(1);
    IS(newest(METHOD_SET)->ack, 1);
    IS(ended[0].times, 1);
    close_core();
}

/* Returns with the abandoning request sent. */
static void reject_after_a_lost_connection(void)
{
    begin();
    (void) set(0);
    reattach();
    say_cluster_full(newest(METHOD_SET));
    IS(ended[0].times, 0);
    (void) tick(0);
    OK(newest(METHOD_SET)->abandons);
}

static void a_write_with_a_lost_copy_fails_only_once_that_copy_is_fenced(void)
{
    reject_after_a_lost_connection();
    (void) say_error(newest(METHOD_SET), ERR_CANCELLED);
    IS(ended[0].code, ERR_DISK_FULL);
    close_core();
}

static void a_lost_copy_that_took_effect_is_reported_as_success(void)
{
    reject_after_a_lost_connection();
    (void) say_zxid(newest(METHOD_SET), 9);
    IS(ended[0].times, 1);
    IS(ended[0].code, 0);
    close_core();
}

static void a_busy_server_is_retried_until_the_time_limit_and_then_reported(void)
{
    const uint64_t limit_ms = 2000;

    begin();
    const uint64_t until_ms = now + limit_ms;

    (void) ask(0, METHOD_SET, true, limit_ms);
    for (size_t answered = 0; ended[0].times == 0; (void) tick(1)) {
        if (count_of(METHOD_SET) == answered) continue;
        answered++;
        (void) say_error(newest(METHOD_SET), ERR_BUSY);
    }
    IS(ended[0].code, ERR_BUSY);
    OK(now > until_ms - 300 && now <= until_ms);
    close_core();
}

static void begin_rejected_call(void)
{
    begin();
    (void) ask(0, METHOD_CALL, true, 0);
    (void) say_error(newest(METHOD_CALL), ERR_BUSY);
}

/* Returns whether the client abandons the call. The writes keep the session alive. */
static bool reject_call_after(uint64_t gap_ms)
{
    for (const uint64_t until_ms = now + gap_ms; now < until_ms;) {
        (void) tick(500);
        (void) set(1);
        (void) say_zxid(newest(METHOD_SET), now);
    }
    (void) say_error(newest(METHOD_CALL), ERR_BUSY);
    return ended[0].code == ERR_BUSY;
}

static void slow_rejections_do_not_extend_the_retry_period(void)
{
    begin_rejected_call();
    OK(!reject_call_after(9000));
    OK(reject_call_after(9000));
    close_core();
}

static void a_call_that_has_waited_gets_a_new_retry_period(void)
{
    begin_rejected_call();
    OK(!reject_call_after(10000));
    OK(!reject_call_after(9000));
    OK(reject_call_after(1000));
    close_core();
}

static void results_behind_a_waiting_call_are_acknowledged_separately(void)
{
    begin();
    for (size_t i = 0; i < 1500; i++) {
        (void) set(i);
        (void) say_zxid(newest(METHOD_SET), 10 + i);
    }
    (void) set(1500);
    (void) say_zxid(newest(METHOD_SET), 2000);
    (void) tick(200);
    IS(count_of(METHOD_SESSION_ACK), 0); /* each write has acknowledged the one before */
    (void) ask(1501, METHOD_CALL, true, 0);
    for (size_t i = 1502; i < 1502 + SESSION_RESULTS_MAX / 16; i++) {
        (void) set(i);
        (void) say_zxid(newest(METHOD_SET), 1000 + i);
    }
    (void) tick(0);
    IS(count_of(METHOD_SESSION_ACK), 1);
    reattach(); /* it was not answered */
    (void) tick(0);
    IS(count_of(METHOD_SESSION_ACK), 1);
    close_core();
}

static void say_notification(const char *name, uint64_t session, uint64_t token,
                             bool by_owner)
{
    struct buf b = { 0 };

    rpc_notification_begin(&b, name);
    pack_array(&b, 4);
    pack_uint(&b, session);
    pack_cstr(&b, "/l/holder");
    pack_uint(&b, token);
    pack_bool(&b, by_owner);
    IS(say(&b), 0);
}

static void a_notification_ends_the_session_at_once(void)
{
    begin();
    say_notification("session_ended", SESSION + 1, 0, false);
    OK(!client_core_session_over(core));
    say_notification("session_ended", SESSION, 0, false);
    OK(client_core_session_gone(core));
    close_core();
}

static void note_grant_end(void *ctx, int code)
{
    *(int *) ctx = code;
}

static void a_grant_ends_only_with_its_own_node_and_is_checked_on_each_connection(void)
{
    int first = 1, second = 1;

    begin();
    struct client_grant *grants[] = {
        client_core_grant_watch(core, now, BYTES_LIT("/l/holder"), 5, note_grant_end,
                                &first),
        client_core_grant_watch(core, now, BYTES_LIT("/m/holder"), 5, note_grant_end,
                                &second),
    };

    say_notification("ephemeral_deleted", SESSION, 4, false);
    IS(first, 1);
    say_notification("ephemeral_deleted", SESSION, 5, false);
    IS(first, ERR_NO_NODE);
    IS(second, 1);
    reattach();
    IS(count_of(METHOD_GRANT_WATCH), 1);
    (void) say_zxid(newest(METHOD_GRANT_WATCH), 9); /* without `held` */
    IS(second, ERR_NO_NODE);
    client_grant_free(grants[0]);
    client_grant_free(grants[1]);
    close_core();
}

int main(void)
{
    TEST(a_persistent_rejection_ends_the_write_at_once_and_frees_its_seq);
    TEST(a_write_with_a_lost_copy_fails_only_once_that_copy_is_fenced);
    TEST(a_lost_copy_that_took_effect_is_reported_as_success);
    TEST(a_busy_server_is_retried_until_the_time_limit_and_then_reported);
    TEST(slow_rejections_do_not_extend_the_retry_period);
    TEST(a_call_that_has_waited_gets_a_new_retry_period);
    TEST(results_behind_a_waiting_call_are_acknowledged_separately);
    TEST(a_notification_ends_the_session_at_once);
    TEST(a_grant_ends_only_with_its_own_node_and_is_checked_on_each_connection);
    return tap_done();
}
