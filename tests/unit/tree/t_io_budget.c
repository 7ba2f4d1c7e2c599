/* t_io_budget.c -- on a cold disk, work yields to other requests and still produces the same
 * result.
 *
 * Method: tests/lib/machine/cold_rig.h. Each read uses up an attempt's
 * whole budget, so work yields wherever it can. The result is compared with that of the same
 * work on a state in memory. */
#include "core/base/errors.h"
#include "core/resolver/inside.h"
#include "core/resolver/inspect.h"
#include "core/machine/query.h"
#include "core/rpc/rpc.h"
#include "core/session/session.h"
#include "tests/lib/machine/cold_rig.h"

/* An attempt may finish its current op, which reads a node, its parent and a few other entries. */
enum { READS_MAX = 8 };

#define SUM                                                                                \
    "local function sum(tx) local n = 0 "                                                  \
    "for _, data in tx:each('/tree') do n = n + #data end tx:set('/sum', tostring(n)) "    \
    "end "

static bool is_summed(void)
{
    struct node n;

    return node_read(&rig.twin_store.view, BYTES_LIT("/sum"), &n) &&
           bytes_equal(n.data, BYTES_LIT("40"));
}

static void expect_sum(void)
{
    for (int i = 0; i < TRIES_MAX && !is_summed(); i++) step();
    OK(is_summed());
    OK(longest_us > 0 && longest_us <= READS_MAX * IO_BUDGET_US);
}

static uint64_t errors_counted(void)
{
    struct host_stats stats;
    uint64_t errors = 0;

    for (size_t i = 0; host_stats(host, i, &stats); i++) errors += stats.errors;
    return errors;
}

static void a_call_that_gives_way_leaves_what_it_would_have_left_at_once(void)
{
    static const char *const bodies[] = {
        "tx:create('/x/y/z', '1', { parents = true }) tx:get('/tree/01')",
        "tx:set('/tree/01', 'new') tx:delete('/tree/02') return tx:get('/tree/03')",
        "tx:delete_tree('/tree') tx:create('/tree')",
        "for name in tx:each('/tree') do tx:delete('/tree/' .. name) end",
        "tx:set('/sum', tostring(#tx:children('/tree')))",
        "for i = 10, 39 do if not pcall(tx.get, tx, '/tree/' .. i) then tx:delete('/sum') "
        "end end",
        "pcall(tx.call, tx, 'queue.add', { path = '/q', value = '1' }) tx:get('/tree/01')",
        "tx:create('/e', '1', { ephemeral = true }) tx:get('/tree/01') return "
        "tx:wait('/none')",
    };
    char source[400];

    for (size_t i = 0; i < sizeof bodies / sizeof *bodies; i++) {
        struct tree_tally left[2];

        snprintf(source, sizeof source, "return { f = function(tx) %s end }", bodies[i]);
        for (int cold = 0; cold < 2; cold++) {
            begin(source);
            const uint64_t zxid = rig.machine.zxid;
            if (cold) rig_chill(&rig, IO_BUDGET_US);
            OK(rig_answer(&rig, call())->code >= 0);
            IS(rig.machine.zxid, zxid + 1);
            IS(rig.tries > 0, cold);
            OK(longest_us <= READS_MAX * IO_BUDGET_US);
            IS(errors_counted(), 0);
            left[cold] = rig.machine.tally;
            end();
        }
        IS(left[1].nodes, left[0].nodes);
        IS(left[1].bytes, left[0].bytes);
    }
}

static void a_call_that_reads_other_nodes_at_each_try_ends_too(void)
{
    begin(
        "return { f = function(tx) for i = 1, 3 do tx:get('/' .. tx:now() .. i) end end }");
    rig_chill(&rig, IO_BUDGET_US);
    IS(rig_answer(&rig, call())->code, 0);
    end();
}

static void a_function_that_follows_a_write_gives_way(void)
{
    begin(SUM "return { on = { { path = '/bell', react = '_f' } }, _f = sum }");
    rig_chill(&rig, IO_BUDGET_US);
    const struct want ring = { .kind = WANT_SET,
                               .path = BYTES_LIT("/bell"),
                               .version = -1 };
    IS(rig_answer(&rig, write_one(&ring))->code, 0);
    expect_sum();
    IS(errors_counted(), 0);
    end();
}

static void a_call_that_is_woken_gives_way(void)
{
    begin(SUM "return { f = function(tx) "
              "if not tx:exists('/go') then return tx:wait('/go') end sum(tx) end }");
    const uint64_t tag = call();
    rig_chill(&rig, IO_BUDGET_US);
    rig_create(&rig, nobody, "/go", 0);
    expect_sum();
    IS(rig.answers[tag].count, 1);
    end();
}

#define WAITS       "f = function(tx) return tx:wait('/none') end"
#define CANCEL_SUMS SUM "return { " WAITS ", cancel = sum }"

static void the_cancel_of_a_call_that_times_out_gives_way(void)
{
    begin(CANCEL_SUMS);
    const uint64_t tag = insist(&(struct request){ .kind = REQUEST_CALL,
                                                   .session = session,
                                                   .seq = 1,
                                                   .timeout_ms = 5 * TICK_MS,
                                                   .recipe = BYTES_LIT("r"),
                                                   .function = BYTES_LIT("f"),
                                                   .args = BYTES_LIT("\xc0") });
    rig_chill(&rig, IO_BUDGET_US);
    expect_sum();
    IS(rig_answer(&rig, tag)->code, ERR_TIMEOUT);
    IS(rig.answers[tag].count, 1);
    IS(errors_counted(), 0);
    end();
}

static void the_cancel_of_a_cancelled_call_gives_way(void)
{
    begin(CANCEL_SUMS);
    const uint64_t waits = call();
    rig_chill(&rig, IO_BUDGET_US);
    const uint64_t tag = insist(
        &(struct request){ .kind = REQUEST_CANCEL, .session = session, .target_seq = 1 });
    IS(rig_answer(&rig, tag)->code, 0);
    IS(rig_answer(&rig, waits)->code, ERR_CANCELLED);
    expect_sum();
    end();
}

static void the_cancel_at_the_end_of_a_session_gives_way(void)
{
    begin(CANCEL_SUMS);
    call();
    rig_chill(&rig, IO_BUDGET_US);
    rig.now.now_ms += SESSION_TIMEOUT_DEFAULT_MS;
    expect_sum();
    IS(errors_counted(), 0);
    end();
}

/* No single run exceeds its budget: each one looks up nine nodes of its own. */
static void the_disk_waits_of_many_cancels_count_against_the_iteration(void)
{
    struct request q = { .kind = REQUEST_CALL,
                         .recipe = BYTES_LIT("r"),
                         .function = BYTES_LIT("f") };

    begin("return { " WAITS ", cancel = function(tx, a) "
          "for i = 1, 9 do tx:get('/' .. a .. i) end end }");
    q.session = session;
    for (uint8_t i = 10; i < TREE; i++) {
        q.seq++;
        q.args = bytes_of(&i, 1); /* a small integer in MessagePack */
        insist(&q);
    }
    rig_chill(&rig, IO_BUDGET_US / 10);
    rig.now.now_ms += SESSION_TIMEOUT_DEFAULT_MS;
    for (int i = 0; i < 2 * TREE; i++) step();
    OK(rig.disk.far.reads >= 9 * q.seq && !resolver_stats(rig.resolver).behind);
    OK(longest_us <= READS_MAX * IO_BUDGET_US);
    IS(errors_counted(), 0);
    end();
}

static void a_function_whose_time_has_come_gives_way(void)
{
    begin(SUM "return { on = { { every = 5000, run = '_f' } }, _f = sum }");
    step();
    rig_chill(&rig, IO_BUDGET_US);
    expect_sum();
    IS(errors_counted(), 0);
    end();
}

#define AT_AN_END                                                                          \
    SUM "return { on = { { path = '/bell/*', react = '_f' } }, "                           \
        "_f = function(tx, e) if e.kind == 'delete' then sum(tx) end end, "                \
        "f = function(tx) tx:create('/bell/e', '', { ephemeral = true }) "                 \
        "return tx:wait('/none') end }"

static void a_function_that_follows_a_ttl_gives_way(void)
{
    begin(AT_AN_END);
    write_one(&(struct want){
        .kind = WANT_CREATE_AS, .path = BYTES_LIT("/bell/t"), .ttl_ms = 50 });
    rig_chill(&rig, IO_BUDGET_US);
    expect_sum();
    IS(errors_counted(), 0);
    end();
}

static void a_close_gives_way_and_is_one_transaction(void)
{
    begin(AT_AN_END);
    const uint64_t waits = call();
    rig_chill(&rig, IO_BUDGET_US);
    const uint64_t tag =
        insist(&(struct request){ .kind = REQUEST_SESSION_CLOSE, .session = session });
    IS(rig_answer(&rig, tag)->code, 0);
    IS(rig_answer(&rig, waits)->code, ERR_SESSION_EXPIRED);
    IS(rig.answers[tag].zxid, rig.answers[waits].zxid + 1);
    expect_sum();
    end();
}

static void a_session_whose_expiry_gave_way_lives_and_can_be_renewed(void)
{
    struct session s;

    begin(AT_AN_END);
    const uint64_t waits = call();
    rig_chill(&rig, IO_BUDGET_US);
    rig_pass(&rig, SESSION_TIMEOUT_DEFAULT_MS);
    step();
    IS(rig.answers[waits].count, 0);
    (void) resolver_renew(rig.resolver, session, rig.now.now_ms);
    for (int i = 0; i < 2 * TREE; i++) step();
    OK(session_read(&rig.store.view, session, &s));
    rig_pass(&rig, SESSION_TIMEOUT_DEFAULT_MS);
    expect_sum();
    IS(rig_answer(&rig, waits)->code, ERR_SESSION_EXPIRED);
    end();
}

static void the_end_of_a_session_with_many_stored_results_gives_way(void)
{
    struct session s;

    for (int expires = 0; expires < 2; expires++) {
        begin("return { f = function() end }");
        for (uint64_t seq = 1; seq <= TREE; seq++) {
            rig_set(&rig, (struct rig_id){ .session = session, .seq = seq }, "/sum", "x");
        }
        rig_settle(&rig);
        rig_chill(&rig, IO_BUDGET_US);
        if (expires) rig.now.now_ms += SESSION_TIMEOUT_DEFAULT_MS;
        else insist(&(struct request){ .kind = REQUEST_SESSION_CLOSE, .session = session });
        for (int i = 0; i < 2 * TREE; i++) step();
        OK(!session_read(&rig.twin_store.view, session, &s));
        OK(longest_us > 0 && longest_us <= READS_MAX * IO_BUDGET_US);
        end();
    }
}

static void an_acknowledgement_of_many_stored_results_gives_way(void)
{
    for (int is_call = 0; is_call < 2; is_call++) {
        struct request q = { .kind = REQUEST_ACK, .target_seq = TREE };
        struct session s;

        begin("return { f = function() end }");
        for (uint64_t seq = 1; seq <= TREE; seq++) {
            rig_set(&rig, (struct rig_id){ .session = session, .seq = seq }, "/sum", "x");
        }
        rig_settle(&rig);
        rig_chill(&rig, IO_BUDGET_US);
        if (is_call) {
            q = (struct request){ .kind = REQUEST_CALL,
                                  .seq = TREE + 1,
                                  .ack = TREE,
                                  .recipe = BYTES_LIT("r"),
                                  .function = BYTES_LIT("f"),
                                  .args = BYTES_LIT("\xc0") };
        }
        q.session = session;
        insist(&q);
        rig_settle(&rig);
        OK(session_read(&rig.twin_store.view, session, &s) && s.ack == TREE);
        OK(longest_us > 0 && longest_us <= READS_MAX * IO_BUDGET_US);
        end();
    }
}

static void a_query_and_an_explanation_give_way(void)
{
    struct query q = { .recipe = BYTES_LIT("r"),
                       .function = BYTES_LIT("f"),
                       .args = BYTES_LIT("\xc0") };
    struct explained e = { 0 };
    struct queries queries;
    struct result result;

    begin("return { f = function(tx) return #tx:children('/tree') end }");
    queries_init(&queries, host_scripts(host), &rig.machine, 1);
    rig_chill(&rig, IO_BUDGET_US);
    while (!queries_run(&queries, &q, &result)) q.tries++;
    OK(q.tries > 1);
    OK(bytes_equal(result.value, BYTES_LIT("\x28")));
    rig_chill(&rig, IO_BUDGET_US);
    q.tries = 0;
    OK(!resolver_explain(rig.resolver, &q, &e));
    IS(errors_counted(), 0);
    explained_fini(&e);
    queries_fini(&queries);
    end();
}

/* Each tree is too large to read at once, so each needs a prefetch. */
static void a_call_may_delete_more_trees_than_are_surveyed_at_a_time(void)
{
    enum { TREES = 20, WIDE = STEP_NODES_MAX + 10 };
    char path[32];

    begin("return { f = function(tx) for i = 10, 29 do tx:delete_tree('/' .. i) end end }");
    for (int i = 0; i < TREES * WIDE; i++) {
        snprintf(path, sizeof path, "/%d/%d", 10 + i / WIDE, i);
        rig_create(&rig, nobody, path, TX_PARENTS);
    }
    rig_settle(&rig);
    IS(rig_answer(&rig, call())->code, 0);
    OK(rig.tries < TRIES_MAX / 4 && !rig_exists(&rig, "/29"));
    IS(errors_counted(), 0);
    end();
}

/* Version 2 appends a byte to ten nodes of /tree in each step, and then runs LAST. */
#define MIGRATION(LAST)                                                                    \
    "return { on = { { version = 2, migrate = '_m' } }, f = function() end, "              \
    "_m = function(tx, e) local names = tx:children('/tree', e.at, 10) "                   \
    "for _, n in ipairs(names) do tx:set('/tree/' .. n, tx:get('/tree/' .. n) .. 'y') "    \
    "end if #names == 0 then " LAST " end return names[#names] end }"

static void migrate_on_cold_disk(const char *source, const char *expected)
{
    char path[32];
    struct node n;
    int steps = 0;

    begin("return { f = function() end }");
    rig_chill(&rig, IO_BUDGET_US);
    const struct want put = { .kind = WANT_SET,
                              .path = BYTES_LIT("/tidelock/recipes/r"),
                              .data = bytes_str(source),
                              .version = -1 };
    IS(rig_answer(&rig, write_one(&put))->code, 0);
    for (; steps < TRIES_MAX && exists("/tidelock/migrations/r"); steps++) step();
    OK(steps > TREE / 10 && steps < TRIES_MAX);
    for (int i = 0; i < TREE; i++) {
        snprintf(path, sizeof path, "/tree/%02d", i);
        OK(node_read(&rig.twin_store.view, bytes_str(path), &n) &&
           bytes_equal(n.data, bytes_str(expected)));
    }
}

static void a_migration_that_yields_changes_each_node_once(void)
{
    migrate_on_cold_disk(MIGRATION(""), "xy");
    OK(!exists("/tidelock/migrations/r.failed"));
    IS(errors_counted(), 0);
    end();
}

static void a_migration_that_yields_and_then_fails_is_undone(void)
{
    migrate_on_cold_disk(MIGRATION("error('no')"), "x");
    OK(exists("/tidelock/migrations/r.failed"));
    end();
}

int main(void)
{
    TEST(a_call_that_gives_way_leaves_what_it_would_have_left_at_once);
    TEST(a_call_that_reads_other_nodes_at_each_try_ends_too);
    TEST(a_function_that_follows_a_write_gives_way);
    TEST(a_call_that_is_woken_gives_way);
    TEST(the_cancel_of_a_call_that_times_out_gives_way);
    TEST(the_cancel_of_a_cancelled_call_gives_way);
    TEST(the_cancel_at_the_end_of_a_session_gives_way);
    TEST(the_disk_waits_of_many_cancels_count_against_the_iteration);
    TEST(a_function_whose_time_has_come_gives_way);
    TEST(a_function_that_follows_a_ttl_gives_way);
    TEST(a_close_gives_way_and_is_one_transaction);
    TEST(a_session_whose_expiry_gave_way_lives_and_can_be_renewed);
    TEST(the_end_of_a_session_with_many_stored_results_gives_way);
    TEST(an_acknowledgement_of_many_stored_results_gives_way);
    TEST(a_query_and_an_explanation_give_way);
    TEST(a_call_may_delete_more_trees_than_are_surveyed_at_a_time);
    TEST(a_migration_that_yields_changes_each_node_once);
    TEST(a_migration_that_yields_and_then_fails_is_undone);
    return tap_done();
}
