/* t_user_endings.c -- the ends of one user's sessions do not delay those of another. */
#include "core/tree/tx_meter.h"
#include "tests/lib/machine/paced_rig.h"

static uint64_t open_with_results(uint64_t count)
{
    const uint64_t session = rig_open(&g);

    for (uint64_t seq = 1; seq <= count; seq++)
        rig_call(&g, (struct rig_id){ session, seq }, "any.echo", "1");
    rig_settle(&g);
    return session;
}

static void the_end_of_a_session_with_many_results_uses_up_the_turn(void)
{
    begin();
    g.resolver->permissions.mode = ACCESS_OPEN;
    const uint64_t few = open_with_results(10), many = open_with_results(2000);

    rig_close(&g, few);
    OK(resolver_room(g.resolver));
    rig_close(&g, many);
    OK(resolver_fuel(g.resolver) >= TURN_FUEL_MAX);
    end();
}

static uint64_t open_with_exceptions(uint64_t count)
{
    struct request q = { .kind = REQUEST_ACK,
                         .session = open_with_results(count),
                         .target_seq = count };
    struct buf all = { 0 };

    for (uint64_t seq = 1; seq <= count; seq++) buf_put_u64(&all, seq);
    q.except = buf_bytes(&all);
    IS(code_of(rig_submit(&g, &q)), 0);
    buf_fini(&all);
    return q.session;
}

static void results_that_an_acknowledgement_has_excepted_are_charged_when_dropped(void)
{
    enum { RESULTS = TURN_FUEL_MAX / DROP_FUEL };
    struct session s;

    begin();
    shares = (struct user_shares){ .max = { [SHARE_WORK] = USER_WORK_PERCENT } };
    const uint64_t first = open_with_exceptions(RESULTS),
                   second = open_with_exceptions(RESULTS);
    const uint64_t writer = open_with_exceptions(RESULTS);

    g.ack = RESULTS;
    rig_call(&g, (struct rig_id){ writer, RESULTS + 1 }, "any.echo", "1");
    OK(g.resolver->tx.cost >= RESULTS * COST_OF_WALKED_NODE);
    rig_pass(&g, 4999);
    OK(!is_paused(OTHER));
    for (int i = 0; i < 3; i++) rig_pass(&g, 1);
    OK(!session_read(&g.resolver->pending.view, first, &s));
    OK(session_read(&g.resolver->pending.view, second, &s));
    end();
}

static void an_expiry_that_takes_several_turns_gives_other_users_as_many(void)
{
    enum { OF_A_TURN = TURN_FUEL_MAX / DROP_FUEL, TURNS = 3 };
    uint64_t other = 0;
    struct session s;

    begin();
    shares.max[SHARE_SESSIONS] = 0;
    open_with_results(TURNS * OF_A_TURN);
    const uint64_t next = rig_open(&g);

    g.by = OTHER;
    for (int i = 0; i < 2 * TURNS; i++) other = open_with_results(OF_A_TURN / 2);
    for (int i = 0; i <= TURNS; i++) {
        rig_pass(&g, i == 0 ? 5000 : 1);
        rig_take(&g);
        while (machine_slot(&g.machine) < g.taken) rig_apply(&g);
    }
    OK(!session_read(&g.resolver->pending.view, other, &s));
    OK(session_read(&g.resolver->pending.view, next, &s));
    end();
}

static bool forced_end_is_paused(uint64_t session)
{
    rig_submit(&g, &(struct request){ .kind = REQUEST_SESSION_CLOSE,
                                      .by = PRINCIPAL_ADMIN,
                                      .session = session,
                                      .ack = REQUEST_CLOSE_FORCED });
    return g.code == ERR_RESTING;
}

static void an_administrator_pauses_between_costly_ends_but_not_for_their_owner(void)
{
    begin_paced();
    const uint64_t first = open_with_results(2000), second = open_with_results(1);

    OK(!is_paused(OTHER));
    rig_call(&g, (struct rig_id){ 0 }, "any.dear", "1");
    OK(!forced_end_is_paused(first));
    OK(forced_end_is_paused(second));
    rig_pass(&g, LONGEST_PAUSE_MS);
    OK(!forced_end_is_paused(second));
    end();
}

/* The other reads of an expiry cost fuel, which would end the tick anyway. */
static void chill_only_sessions(const uint64_t *sessions, int count, uint32_t read_us)
{
    rig_chill(&g, read_us);
    for (int i = 0; i < count; i++) (void) session_user(&g.disk.view, sessions[i]);
    for (int i = 0; i < COLD_DISK_BLOCKS / 64; i++) g.disk.warm[i] = ~g.disk.warm[i];
}

/* Sessions are overdue if the leader was busy. */
static void expiring_sessions_wait_for_a_cold_disk_only_briefly_in_each_tick(void)
{
    enum { COUNT = 400, READ_US = 500, WAIT_US_MAX = 20000 };

    for (int is_overdue = 0; is_overdue < 2; is_overdue++) {
        uint64_t sessions[COUNT], longest_us = 0;

        begin();
        shares.max[SHARE_SESSIONS] = 0;
        for (int i = 0; i < COUNT; i++) sessions[i] = rig_open(&g);
        rig_settle(&g);
        chill_only_sessions(sessions, COUNT, READ_US);
        g.now.now_ms += is_overdue ? 6000 : 5000;
        for (int i = 0; i < COUNT; i++) {
            const uint64_t before_us = g.disk.far.waited_us;

            rig_pass(&g, 10);
            if (g.disk.far.waited_us - before_us > longest_us)
                longest_us = g.disk.far.waited_us - before_us;
            rig_settle(&g);
        }
        OK(longest_us > 0 && longest_us <= WAIT_US_MAX);
        IS(user_ledger_entry(&g.resolver->usage, BYTES_LIT("anybody"))
               ->used[SHARE_SESSIONS],
           0);
        end();
    }
}

static void a_session_waits_only_one_turn_for_a_mass_expiry_of_another_user(void)
{
    enum { MANY = 2500 };
    struct session s;

    for (int is_inherited = 0; is_inherited < 2; is_inherited++) {
        begin();
        shares.max[SHARE_SESSIONS] = 0;
        for (int i = 0; i < MANY; i++) open_ask();
        const uint64_t last = rig_open(&g);

        g.by = OTHER;
        const uint64_t other = rig_open(&g);

        if (is_inherited) rig_new_reign(&g, 0);
        while (!g.resolver->sessions->renewals.loaded) rig_pass(&g, 1);
        rig_pass(&g, 5000);
        rig_pass(&g, 1);
        OK(!session_read(&g.resolver->pending.view, other, &s));
        OK(session_read(&g.resolver->pending.view, last, &s));
        end();
    }
}

/* The cleanup of a call for /slow takes a whole turn. */
static void run_with_cancel(struct scripts *s, const struct script_call *call,
                            struct tx *tx, struct script_result *out)
{
    rig_run_script(s, call, tx, out);
    out->has_cancel = true;
    if (call->cancel && bytes_equal(call->args, BYTES_LIT("/slow")))
        out->fuel = TURN_FUEL_MAX;
}

static void cheap_steps_of_an_ending_session_do_not_alternate_with_expensive_ones(void)
{
    enum { WAITING = 40 };

    begin();
    shares.max[SHARE_WAITING_CALLS] = 0;
    g.scripts.run = run_with_cancel;
    for (int is_other = 0; is_other < 2; is_other++, g.by = OTHER) {
        const uint64_t session = rig_open(&g);

        for (uint64_t seq = 1; seq <= WAITING; seq++)
            wait_for(session, seq, is_other ? "/x" : "/slow");
    }
    for (int i = 0; i < 4; i++) rig_pass(&g, 5000);
    IS(user_ledger_entry(&g.resolver->usage, BYTES_LIT("other"))->used[SHARE_WAITING_CALLS],
       0);
    OK(g.resolver->calls->kept_bytes > 0);
    rig_new_reign(&g, 0);
    end();
}

int main(void)
{
    TEST(the_end_of_a_session_with_many_results_uses_up_the_turn);
    TEST(results_that_an_acknowledgement_has_excepted_are_charged_when_dropped);
    TEST(an_expiry_that_takes_several_turns_gives_other_users_as_many);
    TEST(an_administrator_pauses_between_costly_ends_but_not_for_their_owner);
    TEST(expiring_sessions_wait_for_a_cold_disk_only_briefly_in_each_tick);
    TEST(a_session_waits_only_one_turn_for_a_mass_expiry_of_another_user);
    TEST(cheap_steps_of_an_ending_session_do_not_alternate_with_expensive_ones);
    return tap_done();
}
