/* Every cause of a change waits for the recall of a mirror lease, and delays nothing else. */
#include "core/base/errors.h"
#include "core/resolver/inside.h"
#include "tests/lib/machine/resolver_one.h"

enum { SERVER = 2, LEASE_MS = 1000, RIG_SESSION_MS = 5000, UNANSWERED = 1 };

static const struct rig_id none = { 0 };

static uint64_t enable(const char *path, const char *lease)
{
    struct buf node = { 0 };

    mirror_subtree_node(&node, bytes_str(path));
    const uint64_t tag = rig_want(&g, none,
                                  &(struct want){ .kind = WANT_CREATE,
                                                  .path = buf_bytes(&node),
                                                  .data = bytes_str(lease),
                                                  .flags = TX_PARENTS });

    buf_fini(&node);
    rig_settle(&g);
    return tag;
}

static int store(enum want_kind kind, const char *path, const char *data, uint32_t flags)
{
    const uint64_t tag = rig_want(&g, none,
                                  &(struct want){ .kind = kind,
                                                  .path = bytes_str(path),
                                                  .data = bytes_str(data),
                                                  .version = -1,
                                                  .flags = flags });

    rig_settle(&g);
    return code(tag);
}

static bool is_granted(const char *path)
{
    const struct mirror_subtrees *t = &g.resolver->mirrors->subtrees;
    const uint64_t mask = mirror_subtrees_containing(t, bytes_str(path));

    return recalls_grant(g.resolver, SERVER, t->fingerprint, mask, g.now.now_ms) != 0;
}

static void pass(uint64_t ms)
{
    rig_pass(&g, ms);
    recalls_finish(g.resolver, g.now.now_ms);
    (void) resolver_prefetch_subtree(g.resolver);
    rig_pass(&g, 0);
    rig_settle(&g);
}

static void begin_enabled(void)
{
    begin();
    g.patient = true;
    enable("/m", "1000");
    rig_create(&g, none, "/m", 0);
    rig_settle(&g);
}

static void lease(void)
{
    pass(MIRROR_QUIET_MS);
    OK(is_granted("/m"));
}

/* A recall must be in progress, and a write elsewhere must not wait for it. */
static void acknowledge(void)
{
    struct recall_message m = { 0 };
    const uint64_t elsewhere = rig_create(&g, none, "/elsewhere-", TX_SEQUENTIAL);

    rig_settle(&g);
    IS(code(elsewhere), 0);
    OK(recalls_next_message(g.resolver, g.now.now_ms, 100, &m));
    IS(m.to, node_bit(SERVER));
    recalls_acknowledged(g.resolver, SERVER, m.subtree, m.number, false);
    pass(0);
}

static uint64_t acquire(uint64_t session, uint64_t timeout_ms)
{
    const uint64_t tag = rig_submit(&g, &(struct request){ .kind = REQUEST_CALL,
                                                           .session = session,
                                                           .seq = 1,
                                                           .recipe = BYTES_LIT("lock"),
                                                           .function = BYTES_LIT("acquire"),
                                                           .args = BYTES_LIT("/m"),
                                                           .timeout_ms = timeout_ms });

    rig_settle(&g);
    return tag;
}

#define TICKET "/m/queue/w-0000000000"

static void a_large_write_keeps_its_prefetch_while_it_waits(void)
{
    const struct want delete = { .kind = WANT_DELETE_TREE, .path = BYTES_LIT("/m") };
    int wakes = 0;

    begin_enabled();
    for (unsigned i = 0; i < 2 * STEP_NODES_MAX; i++) {
        rig_create(&g, none, "/m/n", TX_SEQUENTIAL);
        rig_settle(&g);
    }
    lease();
    rig_want(&g, id(a, 1), &delete);
    for (int turn = 0; turn < 100; turn++) {
        IS(g.code, ERR_PENDING);
        if (!resolver_prefetch_subtree(g.resolver)) continue;
        wakes++;
        rig_want(&g, id(a, 1), &delete);
    }
    IS(wakes, 1);
    acknowledge();
    rig_want(&g, id(a, 1), &delete);
    rig_settle(&g);
    OK(!rig_exists(&g, "/m"));
    end();
}

static void a_write_waits_for_the_acknowledgement(void)
{
    begin_enabled();
    lease();
    rig_create(&g, id(a, 1), "/m/x", 0);
    IS(g.code, ERR_PENDING);
    OK(!is_granted("/m"));
    acknowledge();
    OK(!is_granted("/m")); /* the writer gets its turn first */
    rig_create(&g, id(a, 1), "/m/x", 0);
    rig_settle(&g);
    OK(rig_exists(&g, "/m/x"));
    IS(recalls_counts(g.resolver).timeouts, 0);
    OK(recalls_last_timeout(g.resolver) == NULL);
    end();
}

static void a_silent_holder_delays_a_write_by_one_lease(void)
{
    begin_enabled();
    lease();
    pass(LEASE_MS - 1);
    rig_delete(&g, none, "/m");
    IS(g.code, ERR_PENDING);
    pass(1);
    rig_delete(&g, none, "/m");
    IS(g.code, 0);
    IS(recalls_counts(g.resolver).timeouts, 1);
    IS(recalls_last_timeout(g.resolver)->servers, node_bit(SERVER));
    end();
}

static void no_lease_is_granted_before_a_write_is_applied(void)
{
    begin_enabled();
    rig_set(&g, none, "/m", "x");
    rig_pass(&g, 2 * MIRROR_QUIET_MS);
    OK(!is_granted("/m"));
    rig_settle(&g);
    OK(is_granted("/m"));
    end();
}

static void an_earlier_acknowledgement_does_not_end_a_recall(void)
{
    struct recall_message m = { 0 };

    begin_enabled();
    lease();
    rig_set(&g, none, "/m", "x");
    OK(recalls_next_message(g.resolver, g.now.now_ms, 0, &m));
    acknowledge();
    lease();
    rig_set(&g, none, "/m", "x");
    recalls_acknowledged(g.resolver, SERVER, m.subtree, m.number, false);
    pass(0);
    rig_set(&g, none, "/m", "x");
    IS(g.code, ERR_PENDING);
    end();
}

static void no_lease_is_granted_until_a_paused_expiry_has_had_its_turn(void)
{
    begin_enabled();
    rig_want(
        &g, none,
        &(struct want){ .kind = WANT_CREATE_AS, .path = BYTES_LIT("/m/e"), .ttl_ms = 300 });
    rig_settle(&g);
    lease();
    pass(300);
    g.resolver->gate.unflushed_bytes_max = 1; /* shuts the write gate */
    acknowledge();
    for (int i = 0; i < 20; i++) {
        OK(!is_granted("/m") && rig_exists(&g, "/m/e"));
        pass(20);
    }
    g.resolver->gate.unflushed_bytes_max = SIZE_MAX;
    pass(20);
    OK(!rig_exists(&g, "/m/e"));
    lease();
    end();
}

static void no_lease_is_granted_until_a_delayed_writer_has_had_its_turn(void)
{
    begin_enabled();
    lease();
    const uint64_t tag = rig_set(&g, none, "/m", "x");

    acknowledge();
    for (int i = 0; i < 20; i++) {
        pass(MIRROR_QUIET_MS);
        rig_create(&g, none, "/ahead-", TX_SEQUENTIAL);
        OK(!is_granted("/m"));
    }
    const uint64_t last = g.tag;

    g.tag = tag - 1; /* the same request comes again */
    rig_set(&g, none, "/m", "x");
    g.tag = last;
    pass(0);
    IS(code(tag), 0);
    pass(MIRROR_QUIET_MS);
    rig_create(&g, none, "/ahead-", TX_SEQUENTIAL);
    OK(is_granted("/m"));
    end();
}

static void no_lease_is_granted_while_a_held_writer_waits_for_the_disk(void)
{
    enum { NODES = 20 };
    struct want sets[NODES + 1];
    char paths[NODES][16];
    int passes = 0;

    begin_enabled();
    for (int i = 0; i <= NODES; i++) {
        if (i < NODES) snprintf(paths[i], sizeof paths[i], "/n%d", i);
        if (i < NODES) rig_create(&g, none, paths[i], 0);
        sets[i] = (struct want){ .kind = WANT_SET,
                                 .path = bytes_str(i < NODES ? paths[i] : "/m"),
                                 .version = -1 };
    }
    lease();
    const uint64_t held = rig_multi(&g, id(a, 2), sets, NODES + 1);

    rig_create(&g, id(a, 1), "/first", 0);
    rig_settle(&g);
    g.patient = false;
    rig_chill(&g, IO_BUDGET_US);
    acknowledge();
    for (; code(held) == UNANSWERED && passes < 2 * NODES; passes++) {
        OK(!is_granted("/m"));
        pass(MIRROR_QUIET_MS);
    }
    OK(passes > 3);
    IS(code(held), 0);
    end();
}

static void a_write_to_two_subtrees_keeps_both_until_it_runs(void)
{
    const struct want both[] = { { .kind = WANT_CREATE, .path = BYTES_LIT("/m/x") },
                                 { .kind = WANT_CREATE, .path = BYTES_LIT("/n") } };

    begin_enabled();
    enable("/n", "1000");
    lease();
    rig_multi(&g, none, both, 2);
    pass(LEASE_MS / 2);
    OK(!is_granted("/n"));
    pass(LEASE_MS / 2);
    rig_multi(&g, none, both, 2);
    IS(g.code, 0);
    end();
}

static void a_request_that_was_held_at_a_gap_waits(void)
{
    begin_enabled();
    lease();
    const uint64_t second = rig_create(&g, id(a, 2), "/m/x", 0);
    const uint64_t third = rig_delete(&g, id(a, 3), "/first");

    rig_create(&g, id(a, 1), "/first", 0);
    rig_settle(&g);
    IS(code(second), UNANSWERED);
    IS(code(third), UNANSWERED);
    acknowledge();
    IS(code(second), 0);
    IS(code(third), 0);
    end();
}

static void a_new_call_waits(void)
{
    begin_enabled();
    lease();
    acquire(a, 0);
    IS(g.code, ERR_PENDING);
    IS(resolver_stats(g.resolver).waiting, 0);
    acknowledge();
    IS(code(acquire(a, 0)), 0);
    end();
}

static void the_cleanup_of_a_call_that_times_out_waits(void)
{
    begin_enabled();
    acquire(a, 0);
    const uint64_t tag = acquire(b, 300);

    lease();
    pass(300);
    IS(code(tag), UNANSWERED);
    OK(rig_exists(&g, TICKET));
    acknowledge();
    IS(code(tag), ERR_TIMEOUT);
    OK(!rig_exists(&g, TICKET));
    end();
}

static void a_cancellation_waits(void)
{
    begin_enabled();
    acquire(a, 0);
    const uint64_t tag = acquire(b, 0);

    lease();
    rig_cancel(&g, id(b, 1));
    IS(g.code, ERR_PENDING);
    acknowledge();
    IS(code(tag), UNANSWERED);
    rig_cancel(&g, id(b, 1));
    rig_settle(&g);
    IS(code(tag), ERR_CANCELLED);
    end();
}

/* Lets the call fail when it runs again: its guard no longer holds. */
static void the_cleanup_of_a_call_that_fails_waits(void)
{
    struct buf guard = { 0 };

    begin_enabled();
    acquire(a, 0);
    want_encode(&guard, &(struct want){ .kind = WANT_ALIVE, .token = rig_open(&g) });
    const uint64_t doomed = g.machine.zxid;
    const struct request q = { .kind = REQUEST_CALL,
                               .session = b,
                               .seq = 1,
                               .wants_count = 1,
                               .wants = buf_bytes(&guard),
                               .recipe = BYTES_LIT("lock"),
                               .function = BYTES_LIT("acquire"),
                               .args = BYTES_LIT("/m") };

    rig_submit(&g, &q);
    rig_close(&g, doomed);
    rig_settle(&g);
    rig_new_reign(&g, 0);
    lease();
    const uint64_t tag = rig_submit(&g, &q);

    pass(10);
    IS(g.code, ERR_PENDING);
    IS(g.answers[tag].count, 0);
    OK(rig_exists(&g, TICKET));
    acknowledge();
    const uint64_t again = rig_submit(&g, &q);

    rig_settle(&g);
    IS(code(again), ERR_GUARD_FAILED);
    OK(!rig_exists(&g, TICKET));
    buf_fini(&guard);
    end();
}

static void the_expiry_of_a_session_waits_and_others_pass_it(void)
{
    begin_enabled();
    rig_create(&g, id(a, 1), "/m/a", TX_EPHEMERAL);
    rig_create(&g, id(b, 1), "/b", TX_EPHEMERAL);
    rig_settle(&g);
    pass(RIG_SESSION_MS - 2 * MIRROR_QUIET_MS);
    lease();
    pass(2 * MIRROR_QUIET_MS);
    IS(resolver_stats(g.resolver).expiries, 1);
    OK(!rig_exists(&g, "/b"));
    OK(rig_exists(&g, "/m/a"));
    acknowledge();
    pass(1);
    OK(!rig_exists(&g, "/m/a"));
    end();
}

static void create_with_ttl(const char *path, uint64_t ttl_ms)
{
    rig_want(&g, none,
             &(struct want){
                 .kind = WANT_CREATE_AS, .path = bytes_str(path), .ttl_ms = ttl_ms });
    rig_settle(&g);
}

static void an_expired_node_waits_and_later_ones_pass_it(void)
{
    begin_enabled();
    create_with_ttl("/m/first", 300);
    create_with_ttl("/second", 400);
    lease();
    pass(400);
    OK(rig_exists(&g, "/m/first"));
    OK(!rig_exists(&g, "/second"));
    acknowledge();
    OK(!rig_exists(&g, "/m/first"));
    end();
}

static void changes_of_users_and_of_the_subtrees_wait(void)
{
    const uint8_t hash[KEY_HASH_BYTES] = { 0 };

    begin_enabled();
    lease();
    rig_submit(&g, &(struct request){ .kind = REQUEST_USER,
                                      .user = { .action = USER_ADD,
                                                .name = BYTES_LIT("eve"),
                                                .hash = bytes_of(hash, sizeof hash) } });
    IS(g.code, ERR_PENDING);
    enable("/m", "200");
    IS(g.code, ERR_PENDING);
    acknowledge();
    IS(code(enable("/m", "200")), 0);
    IS(g.resolver->mirrors->subtrees.at[0].lease_ms, 200);
    end();
}

static void the_number_of_subtrees_is_limited(void)
{
    char path[16];

    begin_enabled();
    for (int i = 1; i <= MIRROR_SUBTREES_MAX; i++) {
        snprintf(path, sizeof path, "/a%%%d", i);
        IS(code(enable(path, "100")), i < MIRROR_SUBTREES_MAX ? 0 : ERR_TOO_LARGE);
    }
    IS(store(WANT_CREATE, MIRROR_DIRECTORY "/%2Fb", "100", 0), ERR_TOO_LARGE);
    IS(code(enable("/m", "10000")), 0);
    IS(mirror_subtrees_innermost(&g.resolver->mirrors->subtrees, BYTES_LIT("/m/x")), 63);
    OK(is_granted("/a%1/x"));
    OK(!is_granted("/a"));
    end();
}

static void invalid_entries_are_rejected(void)
{
    static const char *const entries[][2] = {
        { "/", "1000" },
        { "/tidelock/x", "1000" },
        { "/zookeeper", "1000" },
        { "a", "1000" },
        { "/a", "99" },
        { "/b", "10001" },
        { "/c", "" },
        { "/d", "1s" },
        { "/e", "4294968296" },
    };

    begin_enabled();
    for (size_t i = 0; i < sizeof entries / sizeof *entries; i++) {
        IS(code(enable(entries[i][0], entries[i][1])), ERR_BAD_OPTION);
    }
    IS(store(WANT_SET, MIRROR_DIRECTORY "/%2Fm", "junk", 0), ERR_BAD_OPTION);
    IS(store(WANT_CREATE, MIRROR_DIRECTORY "/%2", "100", 0), ERR_BAD_OPTION);
    IS(store(WANT_CREATE, MIRROR_DIRECTORY "/%2Fa/b", "100", TX_PARENTS), ERR_BAD_OPTION);
    IS(store(WANT_CREATE_AS, MIRROR_DIRECTORY "/%2Fa", "100", TX_CONTAINER),
       ERR_BAD_OPTION);
    IS(store(WANT_SET, MIRROR_DIRECTORY "/%2Fm", "200", 0), 0);
    IS(g.resolver->mirrors->subtrees.count, 1);
    end();
}

/* As a leader below level 3 did. */
static void store_unchecked(const char *path, const char *lease)
{
    struct buf node = { 0 };

    mirror_subtree_node(&node, bytes_str(path));
    txn_begin(g.resolver, 0, 1);
    tx_append(&g.resolver->tx, &(struct op){ .kind = OP_CREATE,
                                             .path = buf_bytes(&node),
                                             .data = bytes_str(lease) });
    IS(txn_commit(g.resolver, &(struct asker){ 0 }, TXN_FINAL, (struct bytes){ 0 }), 0);
    rig_settle(&g);
    buf_fini(&node);
}

static void invalid_entries_from_an_earlier_level_are_ignored(void)
{
    struct mirror_subtrees table = { 0 };

    rig_init_at_level(&g, 7, NULL, LEVEL_NEWEST);
    IS(code(enable("/m", "100")), 0);
    store_unchecked("/a", "junk");
    store_unchecked("/", "100");
    mirror_subtrees_load(&table, &g.machine.applied->view);
    IS(table.count, 1);
    mirror_subtrees_clear(&table);
    end();
}

int main(void)
{
    TEST(a_large_write_keeps_its_prefetch_while_it_waits);
    TEST(a_write_waits_for_the_acknowledgement);
    TEST(a_silent_holder_delays_a_write_by_one_lease);
    TEST(no_lease_is_granted_before_a_write_is_applied);
    TEST(an_earlier_acknowledgement_does_not_end_a_recall);
    TEST(no_lease_is_granted_until_a_paused_expiry_has_had_its_turn);
    TEST(no_lease_is_granted_until_a_delayed_writer_has_had_its_turn);
    TEST(no_lease_is_granted_while_a_held_writer_waits_for_the_disk);
    TEST(a_write_to_two_subtrees_keeps_both_until_it_runs);
    TEST(a_request_that_was_held_at_a_gap_waits);
    TEST(a_new_call_waits);
    TEST(the_cleanup_of_a_call_that_times_out_waits);
    TEST(a_cancellation_waits);
    TEST(the_cleanup_of_a_call_that_fails_waits);
    TEST(the_expiry_of_a_session_waits_and_others_pass_it);
    TEST(an_expired_node_waits_and_later_ones_pass_it);
    TEST(changes_of_users_and_of_the_subtrees_wait);
    TEST(the_number_of_subtrees_is_limited);
    TEST(invalid_entries_are_rejected);
    TEST(invalid_entries_from_an_earlier_level_are_ignored);
    return tap_done();
}
