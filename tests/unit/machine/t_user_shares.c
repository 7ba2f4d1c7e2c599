/* t_user_shares.c -- the leader's ledger of what each user holds. */
#include "tests/lib/machine/level_3.h"
#include "tests/lib/machine/two_users_rig.h"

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

static uint64_t expire_a_large_session(void)
{
    const uint64_t large = rig_open(&g);

    for (uint64_t seq = 1; seq <= 2 * CLOSE_NODES_MAX; seq++)
        rig_create(&g, (struct rig_id){ large, seq }, "/e", TX_EPHEMERAL | TX_SEQUENTIAL);
    rig_settle(&g);
    rig_pass(&g, 6000);
    while (rig_take(&g)) rig_apply(&g);
    return large;
}

/* A user could otherwise gather any number of them, which each new leader must load. */
static void a_session_counts_until_its_last_node_is_deleted(void)
{
    for (int has_new_leader = 0; has_new_leader <= 1; has_new_leader++) {
        begin();
        shares.max[SHARE_SESSIONS] = 1;
        const uint64_t large = expire_a_large_session();

        if (has_new_leader) rig_new_reign(&g, 0);
        OK(session_is_ending(&g.store.view, large));
        OK(open_is_rejected());
        shares_check(g.resolver);
        for (int i = 0; i < 100; i++) {
            rig_pass(&g, 10);
            rig_settle(&g);
        }
        IS(code_of(open_ask()), 0);
        end();
    }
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

    lower_to_level_3(&g.machine, g.resolver);
    lower_to_level_3(&g.twin, NULL);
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

    g.resolver->gate.unflushed_bytes_max = g.store.bytes / 2;
    for (int i = LARGE_PARENTS - 1; i >= 0; i--)
        rig_create(&g, (struct rig_id){ session, 1 + (uint64_t) i }, child_of(i), 0);
    OK(children_of_large_parents() < LARGE_PARENTS);
    g.resolver->gate.unflushed_bytes_max = SIZE_MAX;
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
    g.resolver->gate.unflushed_bytes_max = g.store.bytes / 2;
    for (int i = 0; i < 15; i++) (void) children_of_large_parents();
    OK(children_of_large_parents() >= LARGE_PARENTS / 2);
    g.resolver->gate.unflushed_bytes_max = SIZE_MAX;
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
    g.resolver->gate.unflushed_bytes_max = g.store.bytes / 2;
    for (int i = 0; i < 60; i++) (void) children_of_large_parents();
    OK(children_of_large_parents() >= LARGE_PARENTS / 2);
    g.resolver->gate.unflushed_bytes_max = SIZE_MAX;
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
    g.resolver->gate.unflushed_bytes_max = g.store.bytes / 2;
    for (int i = 0; i < 70; i++) (void) children_of_large_parents();
    OK(children_of_large_parents() > 0 && !rig_exists(&g, "/held"));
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

static void a_user_with_few_waiting_calls_may_exceed_the_limit_of_the_cluster(void)
{
    const char *const full = "busy: the cluster has reached the limit";

    begin();
    shares.max[SHARE_WAITING_CALLS] = 0;
    const uint64_t session = rig_open(&g);

    g.resolver->calls->count = WAITING_CALLS_MAX;
    for (uint64_t seq = 1; seq <= 16; seq++) wait_for(session, seq, "/never");
    OK(is_rejected(wait_for(session, 17, "/never"), full));
    IS(g.resolver->calls->count, WAITING_CALLS_MAX + 16);
    g.by = OTHER;
    g.resolver->calls->count = WAITING_CALLS_MAX + WAITING_CALLS_MAX / 16;
    OK(is_rejected(wait_for(rig_open(&g), 1, "/never"), full));
    g.resolver->calls->count = 16;
    end();
}

static void its_requests_that_arrive_early_may_exceed_that_limit_too(void)
{
    begin();
    shares.max[SHARE_WAITING_CALLS] = 0;
    const uint64_t session = rig_open(&g);

    g.resolver->calls->helds_count += WAITING_CALLS_MAX;
    for (uint64_t seq = 2; seq <= 17; seq++) wait_for(session, seq, "/never");
    OK(is_rejected(wait_for(session, 18, "/never"), "busy: a session's writes"));
    g.resolver->calls->helds_count -= WAITING_CALLS_MAX;
    IS(g.resolver->calls->helds_count, 16);
    end();
}

static void calls_without_a_user_leave_their_server_room_for_writes_too(void)
{
    begin();
    g.resolver->permissions.mode = ACCESS_OPEN;
    const uint64_t session = rig_open(&g);
    struct origin_calls *origin = &g.resolver->calls->by_origin[g.origin];

    origin->count = PENDING_COUNT_MAX - PENDING_COUNT_MAX / 64;
    IS(code_of(wait_for(session, 1, "/never")), 1);
    origin->count = PENDING_COUNT_MAX - 1;
    OK(is_rejected(wait_for(session, 2, "/never"), "busy: too many calls are waiting"));
    origin->count = 1;
    origin->request_bytes += PENDING_BYTES_MAX - REQUEST_BYTES_MAX;
    OK(is_rejected(wait_for(session, 3, "/never"), "busy: too many calls are waiting"));
    end();
}

static void the_sessions_of_a_cluster_are_limited_without_users_too(void)
{
    begin();
    g.resolver->permissions.mode = ACCESS_OPEN;
    g.resolver->sessions->endings_by_session.count = CLUSTER_SESSIONS_MAX - 1;
    const uint64_t last = open_ask(), beyond = open_ask();

    g.resolver->sessions->endings_by_session.count = 0;
    IS(code_of(last), 0);
    OK(is_rejected(beyond, "busy: the cluster has reached the limit of 2000000 sessions"));
    end();
}

enum { LONG_PATHS = 200, LONG_PATH_BYTES = 900 };

/* The argument "one" waits for the path of its seq, and "all" for the paths of all seqs. */
static void run_with_long_paths(struct scripts *s, const struct script_call *call,
                                struct tx *tx, struct script_result *out)
{
    char path[LONG_PATH_BYTES + 1];

    (void) s;
    (void) tx;
    out->outcome = SCRIPT_WAIT;
    for (unsigned i = 1; i <= LONG_PATHS; i++) {
        snprintf(path, sizeof path, "/%0*u", LONG_PATH_BYTES - 1, i);
        if (i == call->seq || bytes_equal(call->args, BYTES_LIT("all")))
            buf_put_bytes(&out->paths, bytes_str(path));
    }
    if (bytes_equal(call->args, BYTES_LIT("wake")))
        buf_put_bytes(&out->paths, BYTES_LIT("/wake"));
}

static void inherited_paths_take_no_room_from_other_users_and_cannot_pile_up(void)
{
    enum { SHARE_BYTES = LONG_PATHS * LONG_PATH_BYTES / 4 };

    begin();
    g.scripts.run = run_with_long_paths;
    shares.max[SHARE_WAITING_CALLS] = 0;
    shares.max[SHARE_WAITING_BYTES] = SHARE_BYTES;
    const uint64_t first = rig_open(&g), heir = rig_open(&g);

    for (uint64_t seq = 1; seq <= LONG_PATHS; seq++) wait_for(first, seq, "one");
    wait_for(heir, 1, "all");
    const uint64_t woken = wait_for(heir, 2, "wake");

    IS(code_of(rig_close(&g, first)), 0);
    IS(g.resolver->calls->kept_bytes, SHARE_BYTES);
    put("/wake", "");
    OK(is_rejected(woken, "busy: limit user-waiting-bytes-max reached"));
    end();
}

static void a_mass_wake_up_does_not_delay_another_users_call(void)
{
    enum { MANY = 200 };
    uint64_t tags[MANY];

    begin();
    shares.max[SHARE_WAITING_CALLS] = MANY;
    const uint64_t session = rig_open(&g);

    for (uint64_t i = 0; i < MANY; i++) tags[i] = wait_for(session, 1 + i, "/x");
    g.by = OTHER;
    const uint64_t other = wait_for(rig_open(&g), 1, "/x");

    put("/x", "1");
    OK(g.answers[other].count == 1);
    OK(g.answers[other].zxid < g.answers[tags[MANY / 2]].zxid);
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

static void a_mass_timeout_does_not_delay_another_users_timeout(void)
{
    enum { MANY = 200 };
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

int main(void)
{
    TEST(a_session_counts_until_it_is_closed_or_expires);
    TEST(a_session_counts_until_its_last_node_is_deleted);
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
    TEST(waiting_calls_leave_request_slots_free_on_their_server);
    TEST(a_user_with_few_waiting_calls_may_exceed_the_limit_of_the_cluster);
    TEST(its_requests_that_arrive_early_may_exceed_that_limit_too);
    TEST(calls_without_a_user_leave_their_server_room_for_writes_too);
    TEST(the_sessions_of_a_cluster_are_limited_without_users_too);
    TEST(inherited_paths_take_no_room_from_other_users_and_cannot_pile_up);
    TEST(a_mass_wake_up_does_not_delay_another_users_call);
    TEST(held_requests_do_not_starve_woken_calls);
    TEST(a_mass_timeout_does_not_delay_another_users_timeout);
    return tap_done();
}
