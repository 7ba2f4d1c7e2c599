/* The work that a leader starts itself does what fits, and one item never stops the others. */
#include "core/base/errors.h"
#include "core/resolver/inside.h"
#include "core/tree/containers.h"
#include "core/tree/transient.h"
#include "core/tree/tx_meter.h"
#include "tests/lib/machine/resolver_one.h"

enum { SESSION_MS = 5000, CHAINS = 16, DEPTH = 500 };

static const struct rig_id none = { 0 };
static struct quarantine quarantine;
static uint64_t seq;

static void begin_guarded(void)
{
    begin();
    quarantine = (struct quarantine){ 0 };
    g.resolver->quarantine = &quarantine;
    seq = 0;
}

/* One tick, with everything applied. Session `b` stays alive. */
static void pass(uint64_t ms)
{
    (void) resolver_renew(g.resolver, b, g.now.now_ms + ms);
    rig_pass(&g, ms);
    rig_take(&g);
    while (machine_slot(&g.machine) < g.taken) rig_apply(&g);
}

static bool goes(const char *path)
{
    for (int i = 0; i < 1000 && rig_exists(&g, path); i++) pass(10);
    return !rig_exists(&g, path);
}

static void create(struct rig_id by, struct want w, const char *path)
{
    w.kind = WANT_CREATE_AS;
    w.path = bytes_str(path);
    g.ack = by.seq == 0 ? 0 : by.seq - 1;
    rig_want(&g, by, &w);
}

static void own(const char *directory, int count)
{
    char path[64];

    for (int i = 0; i < count; i++) {
        snprintf(path, sizeof path, "%s/%05d", directory, i);
        create(id(a, ++seq), (struct want){ .flags = TX_EPHEMERAL | TX_PARENTS }, path);
    }
    rig_settle(&g);
}

/* --- containers --- */

/* The paths of all chains add up to 4 MB. Session `a` owns the node at the end of each. */
static void create_chains(char leaves[CHAINS][PATH_BYTES_MAX])
{
    const struct want container = { .flags = TX_CONTAINER };

    create(none, container, "/top");
    for (int chain = 0; chain < CHAINS; chain++) {
        char *path = leaves[chain];

        snprintf(path, PATH_BYTES_MAX, "/top/%d", chain);
        for (int i = 0; i < DEPTH; i++, strcat(path, "/c")) create(none, container, path);
        create(id(a, ++seq), (struct want){ .flags = TX_EPHEMERAL }, path);
        rig_settle(&g);
    }
}

static void containers_that_do_not_fit_are_deleted_by_the_next_leader(void)
{
    static char leaves[CHAINS][PATH_BYTES_MAX];

    begin_guarded();
    create_chains(leaves);
    pass(SESSION_MS);
    OK(!rig_exists(&g, leaves[CHAINS - 1]));
    OK(rig_exists(&g, "/top") && rig_exists(&g, TREE_EMPTIED));
    rig_new_reign(&g, 0);
    OK(goes("/top") && goes(TREE_EMPTIED));
    IS(resolver_skipped(g.resolver), 0);
    end();
}

static void the_first_step_of_a_cleanup_is_limited_by_its_paths(void)
{
    static char leaves[CHAINS][PATH_BYTES_MAX];
    size_t deleted_bytes = 0;

    begin_guarded();
    create_chains(leaves);
    pass(SESSION_MS);
    for (int chain = 0; chain < CHAINS; chain++) {
        char *path = leaves[chain];

        for (int i = 0; i < DEPTH; i++) {
            *strrchr(path, '/') = 0;
            if (!rig_exists(&g, path)) deleted_bytes += strlen(path);
        }
    }
    OK(deleted_bytes >= CONTAINER_PATHS_BYTES && deleted_bytes < 2 * CONTAINER_PATHS_BYTES);
    end();
}

static void a_cleanup_that_was_too_large_continues_in_small_steps(void)
{
    static char leaves[CHAINS][PATH_BYTES_MAX];

    begin_guarded();
    create_chains(leaves);
    pass(SESSION_MS);
    const uint64_t before = g.resolver->tally.nodes;

    pass(CONTAINER_FIRST_PAUSE_MS - 10);
    IS(g.resolver->tally.nodes, before);
    pass(20);
    OK(g.resolver->tally.nodes < before);
    OK(before - g.resolver->tally.nodes <= CONTAINERS_STEP_MAX);
    end();
}

static void a_cleanup_of_long_paths_takes_smaller_steps_and_pauses_between_them(void)
{
    static char leaves[CHAINS][PATH_BYTES_MAX];

    begin_guarded();
    create_chains(leaves);
    pass(SESSION_MS);
    const uint64_t before = g.resolver->tally.nodes;

    pass(CONTAINER_FIRST_PAUSE_MS - 10);
    IS(g.resolver->tally.nodes, before);
    pass(20);
    const uint64_t after = g.resolver->tally.nodes;

    OK(after < before && before - after < CONTAINERS_STEP_MAX * 3 / 4);
    pass(10);
    IS(g.resolver->tally.nodes, after);
    end();
}

static void a_delete_succeeds_however_many_containers_it_empties(void)
{
    static char leaves[CHAINS][PATH_BYTES_MAX];
    struct want deletes[CHAINS];

    begin_guarded();
    create_chains(leaves);
    for (int i = 0; i < CHAINS; i++) {
        deletes[i] = (struct want){ .kind = WANT_DELETE,
                                    .path = bytes_str(leaves[i]),
                                    .version = -1 };
    }
    const uint64_t tag = rig_multi(&g, none, deletes, CHAINS);

    OK(goes("/top"));
    IS(code(tag), 0);
    end();
}

static void a_damaged_record_of_containers_is_dropped(void)
{
    const struct want record = { .flags = TX_PARENTS,
                                 .ttl_ms = 1,
                                 .data = BYTES_LIT("\x02/\x03no\x06/kept\x00\xff\xff") };

    begin_guarded();
    create(none, (struct want){ .flags = TX_CONTAINER }, "/kept");
    create(none, record, TREE_EMPTIED "/1");
    rig_settle(&g);
    OK(rig_exists(&g, TREE_EMPTIED "/1") && goes(TREE_EMPTIED "/1"));
    OK(rig_exists(&g, "/kept"));
    end();
}

/* --- the end of a session --- */

static void nodes_below_a_large_parent_go_in_affordable_steps(void)
{
    static char data[REQUEST_BYTES_MAX / 2];
    const int count = TX_COST_MAX / sizeof data / 2;
    struct node parent;

    begin_guarded();
    own("/large", count);
    rig_want(&g, none,
             &(struct want){ .kind = WANT_SET,
                             .path = BYTES_LIT("/large"),
                             .data = bytes_of(data, sizeof data),
                             .version = -1 });
    rig_settle(&g);
    pass(SESSION_MS);
    OK(node_read(&g.store.view, BYTES_LIT("/large"), &parent));
    OK(parent.children > 0 && parent.children < (uint64_t) count);
    OK(goes("/large/00511"));
    end();
}

static void the_answers_of_a_session_span_batches(void)
{
    enum { CALLS = 1000, SENT_ONCE = 2550, GROWTH = 20 }; /* a longer copy replaces none */
    char path[GROWTH * (CALL_ASKERS_MAX + 1) + 2] = "/";

    begin_guarded();
    const uint64_t first = g.tag + 1;

    for (int asker = 0; asker <= CALL_ASKERS_MAX; asker++) {
        memset(path + 1 + asker * GROWTH, 'x', GROWTH);
        for (uint64_t call = 1; call <= CALLS; call++)
            rig_call(&g, id(a, call), "any.read", path);
    }
    for (uint64_t call = 1; call <= SENT_ONCE; call++)
        rig_call(&g, id(a, CALLS + call), "any.read", "/x");
    rig_settle(&g);
    const uint64_t close = rig_close(&g, a);
    int expired = 0;

    OK(g.resolver->batch.txns.len < BATCH_START_MAX + TXN_SMALL_BYTES_MAX);
    OK(resolver_stats(g.resolver).behind);
    for (int i = 0; i < 100 && resolver_stats(g.resolver).behind; i++) pass(10);
    for (uint64_t tag = first; tag < close; tag++)
        expired += code(tag) == ERR_SESSION_EXPIRED && g.answers[tag].count == 1;
    IS(expired, CALLS * (CALL_ASKERS_MAX + 1) + SENT_ONCE);
    IS(code(close), 0);
    end();
}

static void a_large_session_releases_its_locks_first(void)
{
    begin_guarded();
    own("/bulk", 5 * CLOSE_NODES_MAX);
    rig_call(&g, id(a, ++seq), "lock.acquire", "/waited");
    create(id(a, ++seq), (struct want){ .flags = TX_EPHEMERAL, .linger_ms = 1 },
           "/with-delay");
    g.ack = 0;
    const uint64_t waiter = rig_call(&g, id(b, 1), "lock.acquire", "/waited");

    rig_settle(&g);
    pass(SESSION_MS);
    OK(goes("/with-delay"));
    IS(code(waiter), 0);
    OK(rig_exists(&g, "/bulk/02000"));
    OK(goes("/bulk/04999"));
    end();
}

static void a_new_leader_does_not_resume_behind_the_locks(void)
{
    const struct want lock = { .flags = TX_EPHEMERAL | TX_SEQUENTIAL | TX_PARENTS,
                               .linger_ms = 1 };

    begin_guarded();
    own("/bulk", 2 * CLOSE_NODES_MAX);
    for (unsigned i = 0; i < 2 * END_STEP_NODES_MAX; i++)
        create(id(a, ++seq), lock, "/locks/");
    rig_settle(&g);
    rig_close(&g, a);
    OK(goes("/locks/0000000000") && rig_exists(&g, "/bulk/01999"));
    rig_new_reign(&g, 0);
    OK(goes("/bulk/01999"));
    end();
}

/* --- reads in a write --- */

static void the_stats_of_a_multi_pay_for_the_nodes_that_they_load(void)
{
    enum { BYTES = REQUEST_BYTES_MAX / 2, FIT = TX_LOADED_BYTES_MAX / BYTES };
    static char data[BYTES];
    static struct want stats[FIT + 1];

    begin_guarded();
    create(none, (struct want){ .data = bytes_of(data, sizeof data) }, "/large");
    rig_settle(&g);
    for (int i = 0; i <= FIT; i++)
        stats[i] = (struct want){ .kind = WANT_STAT, .path = BYTES_LIT("/large") };
    const uint64_t fits = rig_multi(&g, none, stats, FIT);

    pass(0);
    const uint64_t too_many = rig_multi(&g, none, stats, FIT + 1);

    pass(0);
    IS(code(fits), 0);
    IS(code(too_many), ERR_TOO_LARGE);
    end();
}

/* --- items that fail --- */

static void a_transaction_that_does_not_fit_is_an_error(void)
{
    static char data[REQUEST_BYTES_MAX];
    const struct op set = { .kind = OP_SET,
                            .path = BYTES_LIT("/"),
                            .data = bytes_of(data, sizeof data) };
    struct guarded_work work = background_work("test", BYTES_LIT("large"));

    begin_guarded();
    struct resolver *r = g.resolver;

    IS(background_enter(r, &work), 0);
    txn_begin(r, 0, UINT32_MAX);
    while (r->tx.ops.len <= TXN_BYTES_MAX) tx_append(&r->tx, &set);
    IS(txn_commit(r, &(struct asker){ 0 }, TXN_FINAL, (struct bytes){ 0 }), ERR_TOO_LARGE);
    IS(background_leave(r, &work), ERR_TOO_LARGE);
    OK(!resolver_has_batch(r));
    IS(background_enter(r, &work), ERR_TOO_LARGE);
    pass(BACKGROUND_RETRY_MS);
    IS(resolver_skipped(r), 1);
    IS(background_enter(r, &work), 0);
    IS(background_leave(r, &work), 0);
    IS(resolver_skipped(r), 0);
    end();
}

static void block(const char *stage, const char *name)
{
    const struct guarded_work work = background_work(stage, bytes_str(name));

    quarantine_add(&quarantine, work_fingerprint(&work), UINT64_MAX);
}

static void a_quarantined_expiry_is_skipped_reported_and_retried(void)
{
    begin_guarded();
    create(none, (struct want){ .ttl_ms = 10 }, "/bad");
    create(none, (struct want){ .ttl_ms = 20 }, "/good");
    block("expiry", "/bad");
    rig_settle(&g);
    OK(goes("/good") && !goes("/bad"));
    IS(resolver_skipped(g.resolver), 1);
    const struct skipped_item *item = resolver_take_skipped(g.resolver);

    OK(item != NULL && strcmp(item->name, "/bad") == 0 && item->code == ERR_QUARANTINED);
    OK(resolver_take_skipped(g.resolver) == NULL);
    quarantine.count = 0;
    OK(goes("/bad"));
    IS(resolver_skipped(g.resolver), 0);
    end();
}

static void run_with_directory(struct scripts *s, const struct script_call *call,
                               struct tx *tx, struct script_result *out)
{
    const struct bytes empty = BYTES_LIT("");
    struct buf created = { 0 };

    rig_run_script(s, call, tx, out);
    IS(tx_create(tx, BYTES_LIT("/dir/used"), empty, TX_TRANSIENT | TX_PARENTS, &created),
       0);
    IS(tx_create(tx, BYTES_LIT("/dir/log"), empty, TX_ATTACHED, &created), 0);
    for (int i = 0; i < 20; i++) {
        IS(tx_create(tx, BYTES_LIT("/dir/log/"), empty, TX_ATTACHED | TX_SEQUENTIAL,
                     &created),
           0);
    }
    buf_fini(&created);
}

/* No try finds anything cached, so the expiry ends only if its budget grows. */
static void the_disk_budget_of_an_expiry_grows_with_its_tries(void)
{
    begin_guarded();
    g.scripts.run = run_with_directory;
    const uint64_t tag = rig_call(&g, id(a, ++seq), "any.echo", "x");
    rig_settle(&g);
    IS(code(tag), 0);
    rig_chill(&g, 400);
    pass(TRANSIENT_CHECK_MS);
    OK(rig_exists(&g, "/dir/used"));
    for (int i = 0; i < 1000 && rig_exists(&g, "/dir/used"); i++) {
        rig_chill(&g, 400);
        pass(10);
    }
    OK(!rig_exists(&g, "/dir/used") && !rig_exists(&g, "/dir/log"));
    end();
}

enum { LOG_NODES = 1900, LOG_CALLS = 4, LOG_PATH_BYTES = 1000 };

/* The argument is the path of a transient node to create, or "x" to extend the log. */
static void run_with_long_log(struct scripts *s, const struct script_call *call,
                              struct tx *tx, struct script_result *out)
{
    const struct bytes empty = BYTES_LIT("");
    char path[LOG_PATH_BYTES];
    struct buf created = { 0 };

    rig_run_script(s, call, tx, out);
    snprintf(path, sizeof path, "/dir/log/%0*d", LOG_PATH_BYTES - 19, 0);
    if (call->args.len > 1)
        IS(tx_create(tx, call->args, empty, TX_TRANSIENT | TX_PARENTS, &created), 0);
    else (void) tx_create(tx, BYTES_LIT("/dir/log"), empty, TX_ATTACHED, &created);
    for (int i = 0; call->args.len == 1 && i < LOG_NODES / LOG_CALLS; i++)
        IS(tx_create(tx, bytes_str(path), empty, TX_ATTACHED | TX_SEQUENTIAL, &created), 0);
    buf_fini(&created);
}

static uint64_t log_nodes(void)
{
    struct node n;

    return node_read(&g.machine.applied->view, BYTES_LIT("/dir/log"), &n) ? n.children : 0;
}

/* Returns after the first step that deletes a part of the log. */
static void begin_long_cleanup(void)
{
    begin_guarded();
    g.scripts.run = run_with_long_log;
    for (int i = 0; i <= LOG_CALLS; i++) {
        rig_call(&g, id(a, ++seq), "any.echo", i == 0 ? "/dir/used" : "x");
        rig_settle(&g);
    }
    IS(log_nodes(), LOG_NODES);
    pass(TRANSIENT_CHECK_MS);
    for (int i = 0; i < 100 && log_nodes() == LOG_NODES; i++) pass(10);
    OK(log_nodes() < LOG_NODES && log_nodes() > LOG_NODES * 9 / 10);
}

static void attached_nodes_with_long_paths_are_deleted_in_steps(void)
{
    uint64_t last_bytes = 0;

    begin_long_cleanup();
    rig_new_reign(&g, 0);
    for (int i = 0; i < 1000 && rig_exists(&g, "/dir"); i++) {
        last_bytes = log_nodes() * LOG_PATH_BYTES;
        pass(10);
    }
    OK(!rig_exists(&g, "/dir") && goes(TREE_EMPTIED));
    OK(last_bytes < ATTACHED_PATHS_BYTES && last_bytes > ATTACHED_PATHS_BYTES / 2); /* D3 */
    end();
}

static void a_directory_that_is_used_again_keeps_its_remaining_attached_nodes(void)
{
    begin_long_cleanup();
    const uint64_t left = log_nodes();

    rig_call(&g, id(b, 1), "any.echo", "/dir/used");
    rig_settle(&g);
    OK(goes(TREE_EMPTIED));
    IS(log_nodes(), left);
    pass(TRANSIENT_CHECK_MS);
    OK(goes("/dir"));
    end();
}

/* Adds a node of 1 MiB to the log, and uses the directory if the argument is "use". */
static void run_with_large_entry(struct scripts *s, const struct script_call *call,
                                 struct tx *tx, struct script_result *out)
{
    static const uint8_t data[1 << 20];
    struct buf created = { 0 };

    if (bytes_equal(call->args, BYTES_LIT("use"))) run_with_directory(s, call, tx, out);
    else rig_run_script(s, call, tx, out);
    IS(tx_create(tx, BYTES_LIT("/dir/log/z"), bytes_of(data, sizeof data),
                 TX_ATTACHED | TX_SEQUENTIAL, &created),
       0);
    buf_fini(&created);
}

static void a_write_of_an_attached_node_ends_the_cleanup_too(void)
{
    begin_long_cleanup();
    const uint64_t left = log_nodes();

    g.scripts.run = run_with_large_entry;
    rig_call(&g, id(b, 1), "any.echo", "x");
    rig_settle(&g);
    OK(goes(TREE_EMPTIED));
    IS(log_nodes(), left + 1);
    end();
}

static void a_cleanup_loads_a_limited_amount_of_attached_data(void)
{
    for (int mib = 70; mib <= 74; mib += 4) {
        begin_guarded();
        g.scripts.run = run_with_large_entry;
        for (int i = 0; i < mib; i++) {
            rig_call(&g, id(a, ++seq), "any.echo", i == 0 ? "use" : "x");
            rig_settle(&g);
        }
        pass(TRANSIENT_CHECK_MS);
        OK(goes("/dir/used"));
        IS(rig_exists(&g, "/dir"), mib > 72);
        end();
    }
}

static void a_deleted_item_is_no_longer_reported(void)
{
    begin_guarded();
    create(none, (struct want){ .ttl_ms = 10 }, "/bad");
    block("expiry", "/bad");
    pass(0);
    pass(100);
    IS(resolver_skipped(g.resolver), 1);
    rig_delete(&g, none, "/bad");
    for (int i = 0; i < 10; i++) pass(1000);
    IS(resolver_skipped(g.resolver), 0);
    end();
}

static void a_quarantined_session_delays_no_other(void)
{
    char name[24];

    begin_guarded();
    own("/bad", 1);
    create(id(rig_open(&g), 1), (struct want){ .flags = TX_EPHEMERAL }, "/good");
    snprintf(name, sizeof name, "%llu", (unsigned long long) a);
    block("session_end", name);
    rig_settle(&g);
    OK(goes("/good") && rig_exists(&g, "/bad/00000"));
    IS(resolver_skipped(g.resolver), 1);
    const uint64_t close = rig_close(&g, a);

    pass(0);
    IS(code(close), ERR_QUARANTINED);
    quarantine.count = 0;
    OK(goes("/bad/00000"));
    end();
}

static void suspended_work_stays_due(void)
{
    begin_guarded();
    own("/own", 1);
    create(none, (struct want){ .ttl_ms = 10 }, "/ttl");
    quarantine.suspends_background = true;
    rig_settle(&g);
    OK(!goes("/ttl") && rig_exists(&g, "/own/00000"));
    quarantine.suspends_background = false;
    OK(goes("/ttl") && goes("/own/00000"));
    end();
}

static void a_suspended_leader_ends_a_session_on_request(void)
{
    begin_guarded();
    own("/own", 2 * CLOSE_NODES_MAX);
    quarantine.suspends_background = true;
    const uint64_t close = rig_close(&g, a);

    OK(goes("/own/01999"));
    IS(code(close), 0);
    end();
}

int main(void)
{
    TEST(containers_that_do_not_fit_are_deleted_by_the_next_leader);
    TEST(the_first_step_of_a_cleanup_is_limited_by_its_paths);
    TEST(a_cleanup_that_was_too_large_continues_in_small_steps);
    TEST(a_cleanup_of_long_paths_takes_smaller_steps_and_pauses_between_them);
    TEST(a_delete_succeeds_however_many_containers_it_empties);
    TEST(a_damaged_record_of_containers_is_dropped);
    TEST(nodes_below_a_large_parent_go_in_affordable_steps);
    TEST(the_answers_of_a_session_span_batches);
    TEST(a_large_session_releases_its_locks_first);
    TEST(a_new_leader_does_not_resume_behind_the_locks);
    TEST(the_stats_of_a_multi_pay_for_the_nodes_that_they_load);
    TEST(a_transaction_that_does_not_fit_is_an_error);
    TEST(a_quarantined_expiry_is_skipped_reported_and_retried);
    TEST(the_disk_budget_of_an_expiry_grows_with_its_tries);
    TEST(attached_nodes_with_long_paths_are_deleted_in_steps);
    TEST(a_directory_that_is_used_again_keeps_its_remaining_attached_nodes);
    TEST(a_write_of_an_attached_node_ends_the_cleanup_too);
    TEST(a_cleanup_loads_a_limited_amount_of_attached_data);
    TEST(a_deleted_item_is_no_longer_reported);
    TEST(a_quarantined_session_delays_no_other);
    TEST(suspended_work_stays_due);
    TEST(a_suspended_leader_ends_a_session_on_request);
    return tap_done();
}
