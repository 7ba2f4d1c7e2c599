/* t_user_shares.c -- the leader's ledger of what each user holds, one rule a test.
 *
 * Method: the resolver's rig, closed by hand, with the users `anybody` and `other`. Every
 * test ends by counting everything again (shares_check()). */
#include "core/base/errors.h"
#include "core/machine/resolver/inside.h"
#include "core/machine/resolver/txn/full_growth.h"
#include "tests/lib/machine/resolver_rig.h"
#include "tests/lib/tap.h"

enum { OTHER = 7, SESSIONS = 2, CALLS = 3 };

static struct rig g;
static struct user_shares shares;

static int code_of(uint64_t tag)
{
    rig_settle(&g);
    return rig_answer(&g, tag)->code;
}

static void put(const char *path, const char *data)
{
    const struct want want = { .kind = WANT_CREATE,
                               .path = bytes_str(path),
                               .data = bytes_str(data),
                               .flags = TX_PARENTS };

    IS(code_of(rig_want(&g, (struct rig_id){ 0 }, &want)), 0);
}

static void begin(void)
{
    rig_init(&g, 1);
    put(ACCESS_USERS "/anybody", "allow read create write delete /");
    put(ACCESS_USERS "/other", "allow read create write delete /");
    put(ACCESS_KEYS "/7", "user other");
    shares = (struct user_shares){
        .max = { [SHARE_SESSIONS] = SESSIONS, [SHARE_WAITING_CALLS] = CALLS }
    };
    g.resolver->shares = &shares;
    g.resolver->permissions.mode = ACCESS_CLOSED;
    g.by = PRINCIPAL_ANYBODY;
}

static void end(void)
{
    rig_settle(&g);
    shares_check(g.resolver);
    rig_fini(&g);
}

static uint64_t open_ask(void)
{
    return rig_submit(&g, &(struct request){ .kind = REQUEST_SESSION_OPEN,
                                             .timeout_ms = 5000,
                                             .secret = BYTES_LIT("0123456789abcdef") });
}

static bool is_rejected(uint64_t tag, const char *start)
{
    return code_of(tag) == ERR_BUSY &&
           bytes_begin_with(rig_answer(&g, tag)->message, bytes_str(start));
}

static bool open_is_rejected(void)
{
    return is_rejected(open_ask(), "busy: limit user-sessions-max reached: user anybody ");
}

static uint64_t wait_for(uint64_t session, uint64_t seq, const char *path)
{
    return rig_call(&g, (struct rig_id){ session, seq }, "any.read", path);
}

static void a_session_counts_until_it_is_closed_or_expires(void)
{
    begin();
    const uint64_t first = rig_open(&g);

    rig_open(&g);
    OK(open_is_rejected());
    IS(shares.hits[SHARE_SESSIONS].count, 1);
    IS(code_of(rig_close(&g, first)), 0);
    IS(code_of(open_ask()), 0);
    OK(open_is_rejected());
    rig_pass(&g, 6000);
    for (int i = 0; i < SESSIONS; i++) IS(code_of(open_ask()), 0);
    end();
}

static void other_users_and_administrators_are_not_affected(void)
{
    begin();
    for (int i = 0; i < SESSIONS; i++) rig_open(&g);
    g.by = OTHER;
    IS(code_of(open_ask()), 0);
    g.by = PRINCIPAL_ADMIN;
    for (int i = 0; i <= SESSIONS; i++) IS(code_of(open_ask()), 0);
    end();
}

static void no_share_applies_unless_the_cluster_is_closed(void)
{
    for (enum access_mode mode = ACCESS_OPEN; mode < ACCESS_CLOSED; mode++) {
        begin();
        g.resolver->permissions.mode = mode;
        for (int i = 0; i <= SESSIONS; i++) IS(code_of(open_ask()), 0);
        end();
    }
}

static void a_new_leader_counts_the_chosen_sessions_only(void)
{
    begin();
    rig_open(&g);
    open_ask(); /* lost with the reign */
    rig_new_reign(&g, 0);
    IS(code_of(open_ask()), 0);
    OK(open_is_rejected());
    end();
}

static void an_open_waits_until_a_new_leader_has_counted_all_sessions(void)
{
    begin();
    g.by = PRINCIPAL_ADMIN;
    for (int i = 0; i < 2500; i++) open_ask(); /* more than a leader takes over at once */
    g.by = PRINCIPAL_ANYBODY;
    const uint64_t first = rig_open(&g);

    rig_open(&g);
    rig_new_reign(&g, 0);
    IS(code_of(rig_close(&g, first)), 0); /* before it was counted */
    rig_new_reign(&g, 0);
    g.patient = true;
    open_ask();
    IS(g.code, ERR_PENDING);
    while (!g.resolver->sessions->renewals.loaded) rig_pass(&g, 1);
    IS(code_of(open_ask()), 0);
    OK(open_is_rejected());
    end();
}

static void a_rejected_call_does_not_block_its_session(void)
{
    begin();
    const uint64_t one = rig_open(&g), two = rig_open(&g);

    for (uint64_t seq = 1; seq <= CALLS; seq++) wait_for(one, seq, "/x");
    OK(is_rejected(wait_for(two, 1, "/x"), "busy: limit user-waiting-calls-max reached"));
    OK(is_rejected(wait_for(two, 1, "/x"), "busy: limit user-waiting-calls-max reached"));
    IS(code_of(rig_call(&g, (struct rig_id){ two, 2 }, "any.echo", "1")), 0);
    IS(code_of(rig_cancel(&g, (struct rig_id){ one, 1 })), 0);
    const uint64_t admitted = wait_for(two, 3, "/x");

    put("/x", "1");
    IS(code_of(admitted), 0);
    end();
}

static void waiting_calls_are_limited_in_bytes(void)
{
    char path[600] = "/";

    begin();
    shares.max[SHARE_WAITING_BYTES] = 1000;
    memset(path + 1, 'x', sizeof path - 2);
    const uint64_t session = rig_open(&g);

    IS(code_of(wait_for(session, 1, path)), 1);
    OK(is_rejected(wait_for(session, 2, path),
                   "busy: limit user-waiting-bytes-max reached"));
    IS(code_of(wait_for(session, 3, "/x")), 1);
    end();
}

static void held_requests_count_once(void)
{
    uint64_t held[CALLS];

    begin();
    const uint64_t session = rig_open(&g);

    for (uint64_t i = 0; i < CALLS; i++) held[i] = wait_for(session, 2 + i, "/x");
    IS(code_of(wait_for(session, 2 + CALLS, "/x")), ERR_BUSY);
    shares_check(g.resolver);
    rig_call(&g, (struct rig_id){ session, 1 }, "any.echo", "1");
    for (int i = 0; i < CALLS; i++) IS(code_of(held[i]), 1); /* they wait now */
    IS(code_of(rig_close(&g, session)), 0);
    end();
}

enum { LARGE_PARENTS = 8 };

/* Two changed parents fill what a queue may add while the flush is behind. */
static void put_large_parents(void)
{
    static char data[600000], path[16];

    memset(data, 'x', sizeof data - 1);
    for (int i = 0; i < LARGE_PARENTS; i++) {
        snprintf(path, sizeof path, "/p%d", i);
        put(path, data);
    }
}

static const char *child_of(int parent)
{
    static char path[24];

    snprintf(path, sizeof path, "/p%d/child", parent);
    return path;
}

static int children_of_large_parents(void)
{
    int count = 0;

    for (int i = 0; i < 10; i++) {
        rig_pass(&g, 10);
        rig_settle(&g);
    }
    for (int i = 0; i < LARGE_PARENTS; i++) count += rig_exists(&g, child_of(i));
    return count;
}

static void held_requests_wait_for_the_flush_too(void)
{
    begin();
    shares.max[SHARE_WAITING_CALLS] = 0;
    put_large_parents();
    const uint64_t session = rig_open(&g);

    g.resolver->unflushed_bytes_max = 1;
    for (int i = LARGE_PARENTS - 1; i >= 0; i--)
        rig_create(&g, (struct rig_id){ session, 1 + (uint64_t) i }, child_of(i), 0);
    OK(children_of_large_parents() <= 2);
    g.resolver->unflushed_bytes_max = SIZE_MAX;
    IS(children_of_large_parents(), LARGE_PARENTS);
    end();
}

static void expiries_that_have_changed_much_wait_for_the_flush(void)
{
    begin();
    put_large_parents();
    for (int i = 0; i < LARGE_PARENTS; i++) {
        const struct want w = { .kind = WANT_CREATE_AS,
                                .path = bytes_str(child_of(i)),
                                .ttl_ms = 1000 + 10 * (uint64_t) i };

        IS(code_of(rig_want(&g, (struct rig_id){ 0 }, &w)), 0);
    }
    g.resolver->unflushed_bytes_max = 1;
    for (int i = 0; i < 15; i++) (void) children_of_large_parents();
    /* The queue and the search for quiet directories each get two. */
    IS(children_of_large_parents(), LARGE_PARENTS - 4);
    g.resolver->unflushed_bytes_max = SIZE_MAX;
    IS(children_of_large_parents(), 0);
    end();
}

static void session_ends_that_have_changed_much_wait_for_the_flush(void)
{
    begin();
    shares.max[SHARE_SESSIONS] = 0;
    put_large_parents();
    for (int i = 0; i < LARGE_PARENTS; i++) {
        const struct rig_id id = { rig_open(&g), 1 };

        IS(code_of(rig_create(&g, id, child_of(i), TX_EPHEMERAL)), 0);
        rig_pass(&g, 100); /* so that each session expires in another tick */
    }
    g.resolver->unflushed_bytes_max = 1;
    for (int i = 0; i < 60; i++) (void) children_of_large_parents();
    IS(children_of_large_parents(), LARGE_PARENTS - 2);
    g.resolver->unflushed_bytes_max = SIZE_MAX;
    IS(children_of_large_parents(), 0);
    end();
}

static void other_users_sessions_expire_while_a_users_ends_wait_for_the_flush(void)
{
    begin();
    shares.max[SHARE_SESSIONS] = 0;
    put_large_parents();
    for (int i = 0; i < LARGE_PARENTS; i++) {
        IS(code_of(rig_create(&g, (struct rig_id){ rig_open(&g), 1 }, child_of(i),
                              TX_EPHEMERAL)),
           0);
        rig_pass(&g, 100);
    }
    g.by = OTHER;
    IS(code_of(rig_create(&g, (struct rig_id){ rig_open(&g), 1 }, "/held", TX_EPHEMERAL)),
       0);
    g.resolver->unflushed_bytes_max = 1;
    for (int i = 0; i < 70; i++) (void) children_of_large_parents();
    OK(children_of_large_parents() > 0 && !rig_exists(&g, "/held"));
    end();
}

static int read_in_session(uint64_t session)
{
    const struct want get = { .kind = WANT_GET, .path = BYTES_LIT("/value") };

    return code_of(rig_want(&g, (struct rig_id){ session, 1 }, &get));
}

static void the_small_results_of_many_sessions_do_not_use_up_a_full_disk(void)
{
    enum { BYTES = 15000, FITTING = FULL_GROWTH_BYTES_MAX / BYTES };
    static char value[BYTES];
    int count = 0;

    begin();
    shares.max[SHARE_SESSIONS] = 0;
    put("/value", memset(value, 'x', BYTES - 1));
    put("/small", "");
    resolver_full(g.resolver, true);
    while (count < 2 * FITTING && read_in_session(rig_open(&g)) == 0) count++;
    OK(count > FITTING - 5 && count <= FITTING + 1);
    IS(read_in_session(rig_open(&g)), ERR_DISK_FULL);
    IS(code_of(rig_delete(&g, (struct rig_id){ rig_open(&g), 1 }, "/small")), 0);
    g.by = OTHER;
    IS(read_in_session(rig_open(&g)), 0);
    g.by = PRINCIPAL_ANYBODY;
    for (int i = 0; i < 100; i++) rig_pass(&g, 100); /* all sessions expire */
    IS(read_in_session(rig_open(&g)), 0);
    end();
}

static void waiting_calls_leave_request_slots_free_on_their_server(void)
{
    begin();
    shares.max[SHARE_WAITING_CALLS] = 0;
    const uint64_t session = rig_open(&g);
    uint64_t seq = 0;

    for (uint32_t i = 0; i <= NODES_MAX; i++)
        g.resolver->calls->by_origin[i].count =
            PENDING_COUNT_MAX * ORIGIN_WAITING_PERCENT / 100 - 20;
    while (seq < 20) wait_for(session, ++seq, "/never");
    OK(is_rejected(wait_for(session, ++seq, "/never"), "busy: too many calls are waiting"));
    g.by = OTHER;
    wait_for(rig_open(&g), 1, "/never");
    rig_settle(&g);
    IS(g.resolver->calls->count, 21);
    end();
}

static void among_many_calls_a_resent_one_replaces_only_the_copy_of_its_server(void)
{
    begin();
    shares.max[SHARE_WAITING_CALLS] = 0;
    const uint64_t session = rig_open(&g), first = wait_for(session, 1, "/soon");

    for (uint64_t seq = 2; seq <= PENDING_COUNT_MAX / 64; seq++) {
        wait_for(session, seq, "/never");
        rig_settle(&g);
    }
    const uint64_t second = wait_for(session, 1, "/soon");

    IS(code_of(first), ERR_BUSY);
    g.origin = 2; /* this server's copies may be older than `second` */
    const uint64_t third = wait_for(session, 1, "/soon"),
                   fourth = wait_for(session, 1, "/soon");

    IS(code_of(third), ERR_BUSY);
    put("/soon", "");
    OK(code_of(second) == 0 && code_of(fourth) == 0);
    end();
}

static void a_call_resent_too_often_answers_its_oldest_copy(void)
{
    begin();
    const uint64_t session = rig_open(&g);

    wait_for(session, 1, "/x");
    const uint64_t oldest = wait_for(session, 1, "/x");

    for (int i = 0; i < CALL_ASKERS_MAX; i++) IS(code_of(wait_for(session, 1, "/x")), 1);
    IS(code_of(oldest), ERR_BUSY);
    end();
}

static void a_mass_wake_up_does_not_delay_another_users_call(void)
{
    enum { MANY = 5 * USER_READY_CALLS_MAX };
    uint64_t tags[MANY];

    begin();
    shares.max[SHARE_WAITING_CALLS] = MANY;
    const uint64_t session = rig_open(&g);

    for (uint64_t i = 0; i < MANY; i++) tags[i] = wait_for(session, 1 + i, "/x");
    g.by = OTHER;
    const uint64_t other = wait_for(rig_open(&g), 1, "/x");

    put("/x", "1");
    OK(g.answers[other].count == 1);
    OK(g.answers[other].zxid < g.answers[tags[USER_READY_CALLS_MAX]].zxid);
    for (int i = 1; i < MANY; i++)
        OK(g.answers[tags[i - 1]].zxid < g.answers[tags[i]].zxid);
    end();
}

static void held_requests_do_not_starve_woken_calls(void)
{
    enum { MANY = 8 };
    uint64_t last = 0;

    begin();
    shares.max[SHARE_WAITING_CALLS] = MANY;
    const uint64_t session = rig_open(&g);

    for (uint64_t i = 0; i < MANY; i++)
        last = rig_call(&g, (struct rig_id){ session, 2 + i }, "any.dear", "1");
    g.by = OTHER;
    const uint64_t other = wait_for(rig_open(&g), 1, "/x");

    g.by = PRINCIPAL_ANYBODY;
    rig_create(&g, (struct rig_id){ session, 1 }, "/x", 0);
    for (int i = 0; i < MANY && code_of(last) == 1; i++) rig_pass(&g, 1);
    OK(code_of(last) == 0 && code_of(other) == 0);
    OK(g.answers[other].zxid < g.answers[last].zxid);
    end();
}

static uint64_t wait_briefly(uint64_t session, uint64_t seq)
{
    return rig_submit(&g, &(struct request){ .kind = REQUEST_CALL,
                                             .session = session,
                                             .seq = seq,
                                             .recipe = BYTES_LIT("any"),
                                             .function = BYTES_LIT("read"),
                                             .args = BYTES_LIT("/x"),
                                             .timeout_ms = 100 });
}

static void a_mass_timeout_does_not_delay_another_users_timeout(void)
{
    enum { MANY = 5 * USER_READY_CALLS_MAX };
    uint64_t last = 0;

    begin();
    shares.max[SHARE_WAITING_CALLS] = MANY;
    const uint64_t session = rig_open(&g);

    for (uint64_t i = 0; i < MANY; i++) last = wait_briefly(session, 1 + i);
    g.by = OTHER;
    const uint64_t other = wait_briefly(rig_open(&g), 1);

    rig_pass(&g, 100);
    OK(code_of(last) == ERR_TIMEOUT && code_of(other) == ERR_TIMEOUT);
    OK(g.answers[other].zxid < g.answers[last].zxid);
    end();
}

/* --- the leader's time --- */

enum { LONGEST_PAUSE_MS = 150 };

static void begin_paced(void)
{
    begin();
    shares = (struct user_shares){ .max = { [SHARE_WORK] = USER_WORK_PERCENT } };
    g.patient = true;
}

/* Also makes that user active. */
static bool is_paused(uint64_t by)
{
    const uint64_t before = g.by;

    g.by = by;
    rig_call(&g, (struct rig_id){ 0 }, "any.echo", "1");
    g.by = before;
    return g.code == ERR_RESTING;
}

static uint64_t open_with_results(uint64_t count)
{
    const uint64_t session = rig_open(&g);

    for (uint64_t seq = 1; seq <= count; seq++)
        rig_call(&g, (struct rig_id){ session, seq }, "any.echo", "1");
    rig_settle(&g);
    return session;
}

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

/* The other reads of an expiry cost fuel, which would end the tick anyway. */
static void chill_only_sessions(const uint64_t *sessions, int count, uint32_t read_us)
{
    rig_chill(&g, read_us);
    for (int i = 0; i < count; i++) (void) session_user(&g.disk.view, sessions[i]);
    for (int i = 0; i < COLD_DISK_BLOCKS / 64; i++) g.disk.warm[i] = ~g.disk.warm[i];
}

/* Sessions are overdue if their user has had its allowance, or if the leader was busy. */
static void expiring_sessions_wait_for_a_cold_disk_only_briefly_in_each_tick(void)
{
    enum { COUNT = 400, READ_US = 500, WAIT_US_MAX = 20000 };

    for (int is_overdue = 0; is_overdue < 2; is_overdue++) {
        uint64_t sessions[COUNT], longest_us = 0;

        begin();
        shares.max[SHARE_SESSIONS] = 0;
        for (int i = 0; i < COUNT; i++) sessions[i] = rig_open(&g);
        rig_settle(&g);
        if (is_overdue) {
            user_ledger_entry(&g.resolver->usage, BYTES_LIT("anybody"))->expiry_allowance =
                (struct user_allowance){ g.now.now_ms + 7000, TURN_FUEL_MAX };
        }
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
    TEST(a_session_counts_until_it_is_closed_or_expires);
    TEST(other_users_and_administrators_are_not_affected);
    TEST(no_share_applies_unless_the_cluster_is_closed);
    TEST(a_new_leader_counts_the_chosen_sessions_only);
    TEST(an_open_waits_until_a_new_leader_has_counted_all_sessions);
    TEST(a_rejected_call_does_not_block_its_session);
    TEST(waiting_calls_are_limited_in_bytes);
    TEST(held_requests_count_once);
    TEST(held_requests_wait_for_the_flush_too);
    TEST(expiries_that_have_changed_much_wait_for_the_flush);
    TEST(session_ends_that_have_changed_much_wait_for_the_flush);
    TEST(other_users_sessions_expire_while_a_users_ends_wait_for_the_flush);
    TEST(the_small_results_of_many_sessions_do_not_use_up_a_full_disk);
    TEST(waiting_calls_leave_request_slots_free_on_their_server);
    TEST(among_many_calls_a_resent_one_replaces_only_the_copy_of_its_server);
    TEST(a_call_resent_too_often_answers_its_oldest_copy);
    TEST(a_mass_wake_up_does_not_delay_another_users_call);
    TEST(held_requests_do_not_starve_woken_calls);
    TEST(a_mass_timeout_does_not_delay_another_users_timeout);
    TEST(held_requests_count_toward_their_users_share);
    TEST(the_cancel_of_a_call_that_times_out_counts_toward_its_users_share);
    TEST(a_costly_call_pauses_its_user_only_while_another_is_active);
    TEST(a_slow_call_pauses_its_user_for_its_time_whatever_its_fuel);
    TEST(large_writes_and_large_results_pause_their_user);
    TEST(woken_calls_pause_and_another_users_call_passes_them);
    TEST(waking_calls_counts_as_work_of_the_writer);
    TEST(the_end_of_a_session_with_many_results_uses_up_the_turn);
    TEST(an_administrator_pauses_between_costly_ends_but_not_for_their_owner);
    TEST(the_pause_for_a_long_call_begins_at_its_end);
    TEST(expiring_sessions_wait_for_a_cold_disk_only_briefly_in_each_tick);
    TEST(long_work_yields_to_a_user_who_only_has_a_session);
    return tap_done();
}
