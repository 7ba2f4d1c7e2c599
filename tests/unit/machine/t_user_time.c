/* t_user_time.c -- each user's share of the leader's time. */
#include "core/tree/tx_meter.h"
#include "tests/lib/expect.h"
#include "tests/lib/machine/paced_rig.h"

static void a_costly_call_pauses_its_user_only_while_another_is_active(void)
{
    begin_paced();
    rig_call(&g, (struct rig_id){ 0 }, "any.dear", "1");
    OK(!is_paused(PRINCIPAL_ADMIN));
    OK(!is_paused(PRINCIPAL_ANYBODY));
    OK(!is_paused(OTHER));
    rig_call(&g, (struct rig_id){ 0 }, "any.dear", "1");
    OK(is_paused(PRINCIPAL_ANYBODY) && is_paused(PRINCIPAL_ANYBODY));
    OK(shares.pausing);
    IS(shares.hits[SHARE_WORK].count, 1);
    OK(!is_paused(OTHER) && !is_paused(PRINCIPAL_ADMIN));
    rig_pass(&g, LONGEST_PAUSE_MS);
    OK(!is_paused(PRINCIPAL_ANYBODY));
    end();
}

static void held_requests_count_toward_their_users_share(void)
{
    begin_paced();
    const uint64_t session = rig_open(&g);

    rig_call(&g, (struct rig_id){ session, 2 }, "any.dear", "1");
    OK(!is_paused(OTHER));
    rig_call(&g, (struct rig_id){ session, 1 }, "any.echo", "1");
    rig_pass(&g, 1);
    OK(is_paused(PRINCIPAL_ANYBODY));
    end();
}

/* Returns the tag of the last of ten calls that wait for their session's first request. */
static uint64_t hold_calls(uint64_t session, const char *function)
{
    uint64_t tag = 0;

    for (uint64_t seq = 2; seq <= 11; seq++)
        tag = rig_call(&g, (struct rig_id){ session, seq }, function, "1");
    rig_call(&g, (struct rig_id){ session, 1 }, "any.echo", "1");
    return tag;
}

static void cheap_held_requests_do_not_alternate_with_another_users_costly_ones(void)
{
    begin();
    shares = (struct user_shares){ 0 };
    const uint64_t costly = rig_open(&g);

    g.by = OTHER;
    const uint64_t cheap = rig_open(&g);

    g.by = PRINCIPAL_ANYBODY;
    for (uint64_t seq = 12; seq < 50; seq++)
        rig_call(&g, (struct rig_id){ costly, seq }, "any.dear", "1");
    (void) hold_calls(costly, "any.dear");
    g.by = OTHER;
    const uint64_t last = hold_calls(cheap, "any.echo");

    rig_pass(&g, 1);
    rig_pass(&g, 1);
    OK(resolver_stats(g.resolver).held > 0);
    rig_take(&g);
    while (machine_slot(&g.machine) < g.taken) rig_apply(&g);
    IS(rig_answer(&g, last)->code, 0);
    end();
}

static void run_with_costly_cancel(struct scripts *s, const struct script_call *call,
                                   struct tx *tx, struct script_result *out)
{
    rig_run_script(s, call, tx, out);
    if (call->cancel) out->fuel = SCRIPT_FUEL_MAX;
}

static void the_cancel_of_a_call_that_times_out_counts_toward_its_users_share(void)
{
    begin_paced();
    g.scripts.run = run_with_costly_cancel;
    const uint64_t session = rig_open(&g);
    const uint64_t first = wait_briefly(session, 1), second = wait_briefly(session, 2);

    rig_pass(&g, 99);
    OK(!is_paused(OTHER));
    rig_pass(&g, 1);
    rig_pass(&g, 1);
    IS(code_of(first), ERR_TIMEOUT);
    IS(code_of(second), 1);
    rig_pass(&g, LONGEST_PAUSE_MS);
    IS(code_of(second), ERR_TIMEOUT);
    end();
}

static void run_with_long_reads(struct scripts *s, const struct script_call *call,
                                struct tx *tx, struct script_result *out)
{
    char path[PATH_BYTES_MAX];
    struct node n;

    memset(path, 'x', sizeof path);
    path[0] = '/';
    for (int i = 0; i < 4000; i++) OK(!tx_read(tx, bytes_of(path, sizeof path), &n));
    rig_run_script(s, call, tx, out);
}

static void reads_of_long_paths_count_toward_their_users_share(void)
{
    begin_paced();
    OK(!is_paused(OTHER));
    g.scripts.run = run_with_long_reads;
    OK(!is_paused(PRINCIPAL_ANYBODY));
    OK(is_paused(PRINCIPAL_ANYBODY));
    end();
}

static uint64_t slow_us;

static uint64_t read_slow_us(void)
{
    return slow_us;
}

static void run_slowly(struct scripts *s, const struct script_call *call, struct tx *tx,
                       struct script_result *out)
{
    slow_us += 10000;
    rig_run_script(s, call, tx, out);
}

static void a_slow_call_pauses_its_user_for_its_time_whatever_its_fuel(void)
{
    static struct work_clock clock = { .slow_script_us = read_slow_us };
    static struct quarantine quarantine = { .clock = &clock };

    begin_paced();
    OK(!is_paused(OTHER));
    g.resolver->quarantine = &quarantine;
    g.scripts.run = run_slowly;
    rig_call(&g, (struct rig_id){ 0 }, "any.echo", "1");
    rig_pass(&g, 20);
    OK(is_paused(PRINCIPAL_ANYBODY));
    end();
}

static void large_writes_and_large_results_pause_their_user(void)
{
    static char large[900000];

    begin_paced();
    memset(large, 'x', sizeof large - 1);
    OK(!is_paused(OTHER));
    put("/large", large);
    OK(is_paused(PRINCIPAL_ANYBODY));
    rig_pass(&g, LONGEST_PAUSE_MS);
    IS(code_of(rig_call(&g, (struct rig_id){ 0 }, "any.read", "/large")), 0);
    OK(is_paused(PRINCIPAL_ANYBODY));
    end();
}

static void woken_calls_pause_and_another_users_call_passes_them(void)
{
    enum { MANY = WAITING_CALLS_MAX / 2 < 100 ? WAITING_CALLS_MAX / 2 : 100 };
    static char value[20000];
    uint64_t tags[MANY];

    begin_paced();
    memset(value, 'x', sizeof value - 1);
    const uint64_t session = rig_open(&g);

    for (uint64_t i = 0; i < MANY; i++) tags[i] = wait_for(session, 1 + i, "/x");
    g.by = OTHER;
    const uint64_t other = wait_for(rig_open(&g), 1, "/x");

    put("/x", value);
    IS(code_of(other), 0);
    IS(code_of(tags[MANY / 4]), 1);
    for (int i = 0; i < MANY && code_of(tags[MANY - 1]) == 1; i++) rig_pass(&g, 1);
    IS(code_of(tags[MANY - 1]), 0);
    for (int i = 1; i < MANY; i++)
        OK(g.answers[tags[i - 1]].zxid < g.answers[tags[i]].zxid);
    end();
}

static void waking_calls_counts_as_work_of_the_writer(void)
{
    begin();
    const uint64_t session = rig_open(&g);

    for (uint64_t seq = 1; seq <= CALLS; seq++) wait_for(session, seq, "/x");
    rig_pass(&g, 1);
    rig_create(&g, (struct rig_id){ 0 }, "/x", 0);
    OK(resolver_fuel(g.resolver) >= CALLS * WAKE_FUEL);
    end();
}

static struct work_clock long_clock;

static uint32_t run_ms;

static void run_long(struct scripts *s, const struct script_call *call, struct tx *tx,
                     struct script_result *out)
{
    long_clock.cpu_ms += run_ms;
    rig_run_script(s, call, tx, out);
}

static void the_pause_for_a_long_call_begins_at_its_end(void)
{
    static struct quarantine quarantine = { .clock = &long_clock };

    begin_paced();
    OK(!is_paused(OTHER));
    g.resolver->quarantine = &quarantine;
    g.scripts.run = run_long;
    run_ms = 200;
    rig_call(&g, (struct rig_id){ 0 }, "any.echo", "1");
    rig_pass(&g, 440);
    OK(is_paused(PRINCIPAL_ANYBODY));
    rig_pass(&g, 60);
    OK(!is_paused(PRINCIPAL_ANYBODY));
    end();
}

static void run_slowly_for_anybody(struct scripts *s, const struct script_call *call,
                                   struct tx *tx, struct script_result *out)
{
    rig_run_script(s, call, tx, out);
    if (out->outcome == SCRIPT_DONE && bytes_equal(call->user, BYTES_LIT("anybody")))
        out->fuel = TURN_FUEL_MAX;
}

static void cheap_woken_calls_do_not_alternate_with_expensive_ones(void)
{
    enum { WAITING = 3 * USER_READY_CALLS_MAX };
    uint64_t tags[2][WAITING];

    begin();
    shares.max[SHARE_WAITING_CALLS] = 0;
    g.scripts.run = run_slowly_for_anybody;
    for (int is_other = 0; is_other < 2; is_other++, g.by = OTHER) {
        const uint64_t session = rig_open(&g);

        for (uint64_t i = 0; i < WAITING; i++)
            tags[is_other][i] = wait_for(session, 1 + i, "/x");
    }
    put("/x", "");
    for (int i = 0; i < WAITING; i++) rig_pass(&g, 1);
    OK(code_of(tags[0][WAITING - 1]) == 0 && code_of(tags[1][WAITING - 1]) == 0);
    OK(g.answers[tags[1][WAITING - 1]].zxid < g.answers[tags[0][1]].zxid);
    for (int i = 1; i < WAITING; i++)
        OK(g.answers[tags[0][i - 1]].zxid < g.answers[tags[0][i]].zxid);
    end();
}

/* `anybody` polls with almost a turn's fuel. Other calls end with a tenth. */
static void run_polling(struct scripts *s, const struct script_call *call, struct tx *tx,
                        struct script_result *out)
{
    rig_run_script(s, call, tx, out);
    if (out->outcome == SCRIPT_DONE) out->fuel = TURN_FUEL_MAX / 10;
    if (!bytes_equal(call->user, BYTES_LIT("anybody"))) return;
    out->fuel = TURN_FUEL_MAX / 20 * 19;
    out->within_ms = 1;
}

static void a_user_who_polls_does_not_keep_passing_another_users_backlog(void)
{
    enum { WAITING = 60 };

    begin();
    shares.max[SHARE_WAITING_CALLS] = 0;
    g.scripts.run = run_polling;
    wait_for(rig_open(&g), 1, "/never");
    g.by = OTHER;
    const uint64_t session = rig_open(&g);

    for (uint64_t seq = 1; seq <= WAITING; seq++) wait_for(session, seq, "/x");
    put("/x", "");
    for (int i = 0; i < WAITING / 4; i++) rig_pass(&g, 10);
    IS(g.resolver->calls->count, 1);
    end();
}

static void a_user_has_one_place_among_the_held_requests_that_can_run(void)
{
    enum { MANY = 20 };
    uint64_t sessions[MANY + 1];

    begin_paced();
    for (int i = 0; i <= MANY; i++) {
        if (i == MANY) g.by = OTHER;
        sessions[i] = rig_open(&g);
    }
    g.by = PRINCIPAL_ANYBODY;
    g.patient = false;
    for (int i = 0; i < MANY; i++) {
        rig_call(&g, (struct rig_id){ sessions[i], 2 }, "any.dear", "1");
        rig_call(&g, (struct rig_id){ sessions[i], 1 }, "any.echo", "1");
    }
    resolver_turn(g.resolver);
    const struct list *ripe = &g.resolver->calls->ripe;

    OK(g.resolver->calls->helds_count > 2 && !list_empty(ripe) && ripe->next == ripe->prev);
    for (int i = 0; i < MANY; i++) rig_pass(&g, LONGEST_PAUSE_MS);
    IS(g.resolver->calls->helds_count, 0);
    end();
}

static void a_user_has_one_place_among_the_held_requests_that_were_put_off(void)
{
    enum { MANY = 5 };
    const struct want creates[] = { { .kind = WANT_CREATE, .path = BYTES_LIT("/x") },
                                    { .kind = WANT_CREATE, .path = BYTES_LIT("/y") },
                                    { .kind = WANT_CREATE, .path = BYTES_LIT("/z") } };
    const struct list *ripe;

    begin_paced();
    g.patient = false;
    ripe = &g.resolver->calls->ripe;
    for (int i = 0; i < MANY; i++) {
        const uint64_t session = rig_open(&g);

        rig_multi(&g, (struct rig_id){ session, 2 }, creates, 3);
        rig_chill(&g, IO_BUDGET_US);
        resolver_turn(g.resolver);
        rig_create(&g, (struct rig_id){ session, 1 }, "/first-", TX_SEQUENTIAL);
        rig_pass(&g, LONGEST_PAUSE_MS);
    }
    IS(g.resolver->calls->helds_count, MANY);
    OK(list_empty(ripe) && resolver_prefetch_subtree(g.resolver));
    OK(!list_empty(ripe) && ripe->next == ripe->prev);
    end();
}

/* Returns when a node expires that is due at once. One of the turns, or all, are very long. */
static uint64_t expiry_ms_after_long_turns(bool all_are_long)
{
    uint64_t ms = 0;

    begin_paced();
    rig_want(
        &g, (struct rig_id){ 0 },
        &(struct want){ .kind = WANT_CREATE_AS, .path = BYTES_LIT("/brief"), .ttl_ms = 1 });
    for (rig_settle(&g); ms < 1000 && rig_exists(&g, "/brief"); ms += 10) {
        if (ms == 0 || all_are_long) g.resolver->cpu_ms = 100;
        rig_pass(&g, 10);
        rig_settle(&g);
    }
    end();
    return ms;
}

static void background_work_leaves_a_gap_after_a_long_turn_but_does_not_starve(void)
{
    IS(expiry_ms_after_long_turns(false), 40);
    IS(expiry_ms_after_long_turns(true), 40);
}

static bool pauses_after(uint32_t ms, uint64_t session_of)
{
    static struct quarantine quarantine = { .clock = &long_clock };

    begin_paced();
    g.by = session_of;
    rig_open(&g);
    g.by = PRINCIPAL_ANYBODY;
    rig_pass(&g, 2000);
    g.resolver->quarantine = &quarantine;
    g.scripts.run = run_long;
    run_ms = ms;
    OK(!is_paused(PRINCIPAL_ANYBODY));
    rig_pass(&g, ms);
    const bool pauses = is_paused(PRINCIPAL_ANYBODY);

    end();
    return pauses;
}

static void long_work_yields_to_a_user_who_only_has_a_session(void)
{
    OK(pauses_after(40, OTHER));
    OK(!pauses_after(40, PRINCIPAL_ANYBODY));
    OK(pauses_after(60, PRINCIPAL_ANYBODY)); /* a follower cannot tell who has a session */
}

int main(void)
{
    TEST(held_requests_count_toward_their_users_share);
    TEST(cheap_held_requests_do_not_alternate_with_another_users_costly_ones);
    TEST(reads_of_long_paths_count_toward_their_users_share);
    TEST(the_cancel_of_a_call_that_times_out_counts_toward_its_users_share);
    TEST(a_costly_call_pauses_its_user_only_while_another_is_active);
    TEST(a_slow_call_pauses_its_user_for_its_time_whatever_its_fuel);
    TEST(large_writes_and_large_results_pause_their_user);
    TEST(woken_calls_pause_and_another_users_call_passes_them);
    TEST(waking_calls_counts_as_work_of_the_writer);
    TEST(the_pause_for_a_long_call_begins_at_its_end);
    TEST(a_user_who_polls_does_not_keep_passing_another_users_backlog);
    TEST(a_user_has_one_place_among_the_held_requests_that_can_run);
    TEST(a_user_has_one_place_among_the_held_requests_that_were_put_off);
    TEST(cheap_woken_calls_do_not_alternate_with_expensive_ones);
    TEST(background_work_leaves_a_gap_after_a_long_turn_but_does_not_starve);
    TEST(long_work_yields_to_a_user_who_only_has_a_session);
    return tap_done();
}
