/* t_cold_cleanup.c -- work that follows a request, or that had to wait, takes several iterations on a
 * cold disk too. Method: tests/lib/machine/cold_rig.h. */
#include "core/resolver/deployment/deployments.h"
#include "core/tree/containers.h"
#include "tests/lib/machine/cold_rig.h"

enum { READ_US = 100, WAIT_US_MAX = 60000, CHAINS = 100, DEPTH = 30, NODES = 1000 };

static const char PLAIN[] = "return { f = function() end }";

static const char *name(const char *format, int number)
{
    static char path[64];

    snprintf(path, sizeof path, format, number);
    return path;
}

/* Leaves the path of the leaf in `path`. The leaf is ephemeral if `owner` has a session. */
static void create_chain(int number, int depth, struct rig_id owner, struct buf *path)
{
    buf_printf(path, "/tree/c%d", number);
    for (int i = 0; i < depth; i++) {
        rig_want(&rig, nobody,
                 &(struct want){ .kind = WANT_CREATE_AS,
                                 .flags = TX_CONTAINER,
                                 .path = buf_bytes(path) });
        buf_put_text(path, "/a");
    }
    rig_want(&rig, owner,
             &(struct want){ .kind = WANT_CREATE,
                             .flags = owner.session != 0 ? TX_EPHEMERAL : 0,
                             .path = buf_bytes(path) });
    rig_settle(&rig);
}

static void delete_leaves(int chains, int depth, uint32_t read_us)
{
    struct buf wants = { 0 };

    for (int i = 0; i < chains; i++) {
        struct buf path = { 0 };

        create_chain(i, depth, nobody, &path);
        want_encode(
            &wants,
            &(struct want){ .kind = WANT_DELETE, .path = buf_bytes(&path), .version = -1 });
        buf_fini(&path);
    }
    rig_chill(&rig, read_us);
    const struct request q = { .kind = REQUEST_WRITE,
                               .wants_count = (uint32_t) chains,
                               .wants = buf_bytes(&wants) };

    IS(rig_answer(&rig, insist(&q))->code, 0);
    buf_fini(&wants);
}

static void emptied_containers_are_deleted_in_steps(void)
{
    begin(PLAIN);
    delete_leaves(CHAINS, DEPTH, READ_US);
    for (int i = 0; i < TRIES_MAX && exists(TREE_EMPTIED); i++) step();
    for (int i = 0; i < CHAINS; i++) OK(!exists(name("/tree/c%d", i)));
    OK(longest_us <= WAIT_US_MAX);
    end();
}

/* Otherwise each attempt would cache more containers, and the last one would delete them all. */
static void an_expiry_that_gives_way_reads_no_containers(void)
{
    begin(PLAIN);
    for (int i = 0; i < CHAINS; i++) {
        struct buf path = { 0 };

        create_chain(i, DEPTH, (struct rig_id){ session, (uint64_t) i + 1 }, &path);
        buf_fini(&path);
    }
    const uint64_t nodes = rig.machine.tally.nodes;

    rig_chill(&rig, READ_US);
    for (int i = 0; i < TRIES_MAX && rig.machine.tally.nodes == nodes; i++) step();
    OK(nodes - rig.machine.tally.nodes <= CHAINS + 2 * CONTAINER_READS_US / READ_US);
    for (int i = 0; i < TRIES_MAX && exists(TREE_EMPTIED); i++) step();
    for (int i = 0; i < CHAINS; i++) OK(!exists(name("/tree/c%d", i)));
    OK(longest_us <= WAIT_US_MAX);
    end();
}

static void a_few_containers_go_with_their_last_child_however_slow_the_disk(void)
{
    begin(PLAIN);
    const uint64_t counter = rig.machine.tally.nodes;

    delete_leaves(2, CONTAINERS_ALWAYS / 2 - 1, CONTAINER_READS_US);
    IS(rig.machine.tally.nodes, counter);
    end();
}

static void create_nodes(void)
{
    for (int i = 0; i < NODES; i++) rig_create(&rig, nobody, name("/n/%d", i), TX_PARENTS);
    rig_settle(&rig);
}

static void calls_that_wait_for_further_nodes_do_not_load_them_at_once(void)
{
    struct request q = { .kind = REQUEST_CALL,
                         .recipe = BYTES_LIT("r"),
                         .function = BYTES_LIT("f") };
    uint64_t tags[NODES];

    begin("return { f = function(tx, i) local path = '/n/' .. i "
          "if tx:exists(path) then return tx:wait_gone('/bell', path) end end }");
    create_nodes();
    q.session = session;
    for (int i = 0; i < NODES; i++) {
        const uint8_t number[] = { 0xcd, (uint8_t) (i >> 8), (uint8_t) i };

        q.seq++;
        q.args = bytes_of(number, sizeof number);
        tags[i] = insist(&q);
    }
    rig_chill(&rig, READ_US);
    write_one(
        &(struct want){ .kind = WANT_DELETE, .path = BYTES_LIT("/bell"), .version = -1 });
    for (int i = 0; i < 100; i++) step();
    OK(longest_us <= WAIT_US_MAX);
    for (int i = 0; i < NODES; i++) IS(rig.answers[tags[i]].count, 0);
    write_one(
        &(struct want){ .kind = WANT_DELETE_TREE, .path = BYTES_LIT("/n"), .version = -1 });
    for (int i = 0; i < 100; i++) step();
    for (int i = 0; i < NODES; i++) IS(rig.answers[tags[i]].count, 1);
    end();
}

static void a_migration_is_undone_in_steps(void)
{
    static const char source[] =
        "return { on = { { version = 2, migrate = '_m' } }, _m = function(tx, e) "
        "if e.at then if tx:exists('/fail') then error('no') end return e.at + 1 end "
        "for i = 0, 999 do tx:set('/n/' .. i, 'new') end return 1 end }";
    struct node n;

    begin(PLAIN);
    create_nodes();
    write_one(&(struct want){ .kind = WANT_SET,
                              .path = BYTES_LIT("/tidelock/recipes/r"),
                              .data = BYTES_LIT(source),
                              .version = -1 });
    for (int i = 0; i < 3; i++) step();
    OK(node_read(&rig.twin_store.view, BYTES_LIT("/n/0"), &n) && n.data.len == 3);
    rig_chill(&rig, READ_US);
    rig_create(&rig, nobody, "/fail", 0);
    for (int i = 0; i < TRIES_MAX && exists("/tidelock/migrations/r"); i++) step();
    for (int i = 0; i < NODES; i++)
        OK(node_read(&rig.twin_store.view, bytes_str(name("/n/%d", i)), &n) &&
           n.data.len == 0);
    OK(longest_us <= WAIT_US_MAX);
    end();
}

#define COUNTS                                                                             \
    "local function count(tx) local n = 0 "                                                \
    "for i = 0, 999 do n = n + (tx:exists('/n/' .. i) and 1 or 0) end "                    \
    "tx:create('/counted' .. n) end "

static void expect_count(void)
{
    for (int i = 0; i < TRIES_MAX && !exists("/counted1000"); i++) step();
    OK(exists("/counted1000"));
    OK(longest_us <= WAIT_US_MAX);
}

static void a_request_that_arrived_out_of_order_gives_way_and_stays_in_order(void)
{
    struct request q = { .kind = REQUEST_CALL,
                         .recipe = BYTES_LIT("r"),
                         .args = BYTES_LIT("\xc0") };
    uint64_t tags[3];

    begin(COUNTS "return { first = function() end, second = count, "
                 "third = function(tx) tx:set('/counted1000', '') end }");
    create_nodes();
    rig_chill(&rig, READ_US);
    q.session = session;
    for (q.seq = 3; q.seq > 0; q.seq--) {
        q.function = bytes_str((const char *[]){ "first", "second", "third" }[q.seq - 1]);
        tags[q.seq - 1] = insist(&q);
    }
    expect_count();
    step();
    for (int i = 0; i < 3; i++) IS(rig_answer(&rig, tags[i])->code, 0);
    end();
}

static void the_cancel_of_a_failed_call_gives_way_and_its_error_waits(void)
{
    begin(COUNTS "return { cancel = count, f = function(tx) "
                 "if tx:exists('/bell') then return tx:wait() end error('no') end }");
    create_nodes();
    const uint64_t tag = call();

    rig_chill(&rig, READ_US);
    write_one(
        &(struct want){ .kind = WANT_DELETE, .path = BYTES_LIT("/bell"), .version = -1 });
    OK(!exists("/counted1000"));
    for (int i = 0; i < TRIES_MAX && !exists("/counted1000"); i++) {
        IS(rig.answers[tag].count, 0);
        step();
    }
    expect_count();
    IS(rig_answer(&rig, tag)->code, ERR_SCRIPT_FAILED);
    end();
}

static void a_resent_request_does_not_time_out_behind_its_slow_copy(void)
{
    begin(COUNTS "return { f = count }");
    create_nodes();
    const struct request second = { .kind = REQUEST_CALL,
                                    .session = session,
                                    .seq = 2,
                                    .recipe = BYTES_LIT("r"),
                                    .function = BYTES_LIT("f"),
                                    .args = BYTES_LIT("\xc0") };
    const uint64_t first_copy = rig_submit(&rig, &second),
                   resent = rig_submit(&rig, &second);

    rig_chill(&rig, READ_US);
    rig_set(&rig, (struct rig_id){ session, 1 }, "/bell", "");
    rig.now.now_ms += HELD_MS_MAX;
    expect_count();
    step();
    IS(rig_answer(&rig, first_copy)->code, 0);
    IS(rig_answer(&rig, resent)->code, 0);
    end();
}

#define MIGRATES                                                                           \
    "{ version = 2, migrate = '_m' } }, "                                                  \
    "_m = function(tx, e) if not tx:exists('/go') then return (e.at or 0) + 1 end end }"

static void migrate_to(const char *source)
{
    const struct want put = { .kind = WANT_SET,
                              .path = BYTES_LIT("/tidelock/recipes/r"),
                              .data = bytes_str(source),
                              .version = -1 };

    IS(rig_answer(&rig, write_one(&put))->code, 0);
}

static void finish_migration_on_cold_disk(void)
{
    for (int i = 0; i < 5; i++) step();
    OK(!exists("/counted1000"));
    rig_chill(&rig, READ_US);
    write_one(&(struct want){ .kind = WANT_CREATE, .path = BYTES_LIT("/go") });
    expect_count();
}

static void a_trigger_that_a_migration_has_deferred_gives_way(void)
{
    begin(PLAIN);
    create_nodes();
    write_one(&(struct want){
        .kind = WANT_CREATE_AS, .path = BYTES_LIT("/bell/t"), .ttl_ms = 4 * TICK_MS });
    migrate_to(COUNTS
               "return { _f = count, on = { { path = '/bell/*', react = '_f' }, " MIGRATES);
    finish_migration_on_cold_disk();
    end();
}

static void a_cancel_that_a_migration_has_deferred_gives_way(void)
{
    begin(COUNTS "return { cancel = count, f = function(tx) return tx:wait('/none') end }");
    create_nodes();
    call();
    migrate_to(COUNTS "return { cancel = count, f = count, on = { " MIGRATES);
    insist(
        &(struct request){ .kind = REQUEST_CANCEL, .session = session, .target_seq = 1 });
    finish_migration_on_cold_disk();
    end();
}

static void a_deferred_trigger_of_another_recipe_gives_way(void)
{
    static const char other[] =
        COUNTS "return { on = { { path = '/bell/*', react = '_f' } }, "
               "_f = function(tx) tx:call('r.f') count(tx) end }";

    begin(PLAIN);
    create_nodes();
    write_one(&(struct want){
        .kind = WANT_CREATE_AS, .path = BYTES_LIT("/bell/t"), .ttl_ms = 5 * TICK_MS });
    write_one(&(struct want){ .kind = WANT_CREATE,
                              .path = BYTES_LIT("/tidelock/recipes/o"),
                              .data = BYTES_LIT(other) });
    migrate_to("return { f = function() end, on = { " MIGRATES);
    for (int i = 0; i < TRIES_MAX && exists("/bell/t"); i++) step();
    finish_migration_on_cold_disk();
    end();
}

static void a_deferred_cancel_of_another_recipe_gives_way(void)
{
    static const char other[] =
        COUNTS "return { f = function(tx) return tx:wait('/none') end, "
               "cancel = function(tx) tx:call('r.f') count(tx) end }";

    begin(PLAIN);
    create_nodes();
    write_one(&(struct want){ .kind = WANT_CREATE,
                              .path = BYTES_LIT("/tidelock/recipes/o"),
                              .data = BYTES_LIT(other) });
    insist(&(struct request){ .kind = REQUEST_CALL,
                              .session = session,
                              .seq = 1,
                              .recipe = BYTES_LIT("o"),
                              .function = BYTES_LIT("f"),
                              .args = BYTES_LIT("\xc0") });
    migrate_to("return { f = function() end, on = { " MIGRATES);
    insist(
        &(struct request){ .kind = REQUEST_CANCEL, .session = session, .target_seq = 1 });
    finish_migration_on_cold_disk();
    end();
}

static void the_records_of_a_long_migration_are_deleted_in_steps(void)
{
    begin(PLAIN);
    create_nodes();
    migrate_to("return { on = { { version = 2, migrate = '_m' } }, _m = function(tx, e) "
               "local i = e.at or 0 if i < 1000 then tx:set('/n/' .. i, 'new') end "
               "if i == 1000 then tx:create('/written') end "
               "if not tx:exists('/go') then return i + 1 end end }");
    for (int i = 0; i < TRIES_MAX && !exists("/written"); i++) step();
    rig_chill(&rig, 10 * READ_US);
    rig_create(&rig, nobody, "/go", 0);
    for (int i = 0; i < TRIES_MAX && exists("/tidelock/migrations/r"); i++) step();
    OK(exists("/written") && !exists("/tidelock/migrations/r"));
    OK(longest_us <= WAIT_US_MAX);
    end();
}

int main(void)
{
    TEST(the_records_of_a_long_migration_are_deleted_in_steps);
    TEST(a_resent_request_does_not_time_out_behind_its_slow_copy);
    TEST(a_deferred_trigger_of_another_recipe_gives_way);
    TEST(a_deferred_cancel_of_another_recipe_gives_way);
    TEST(a_request_that_arrived_out_of_order_gives_way_and_stays_in_order);
    TEST(the_cancel_of_a_failed_call_gives_way_and_its_error_waits);
    TEST(a_trigger_that_a_migration_has_deferred_gives_way);
    TEST(a_cancel_that_a_migration_has_deferred_gives_way);
    TEST(emptied_containers_are_deleted_in_steps);
    TEST(an_expiry_that_gives_way_reads_no_containers);
    TEST(a_few_containers_go_with_their_last_child_however_slow_the_disk);
    TEST(calls_that_wait_for_further_nodes_do_not_load_them_at_once);
    TEST(a_migration_is_undone_in_steps);
    return tap_done();
}
