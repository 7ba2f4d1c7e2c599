/* t_migration_undo.c -- what a failed or aborted migration restores, and what it leaves alone. */
#include "core/machine/recipe_stamp.h"
#include "core/resolver/inside.h"
#include "tests/lib/recipes/trial_deploy.h"
#include "tests/lib/recipes/trial_reads.h"

#define RECIPE "/tidelock/recipes/r"

static const char OLD[] = "return { f = function() return 'old' end }";

static void prepare(void)
{
    begin();
    IS(put_source("r", OLD), 0);
    create("/d/a", "a");
    create("/d/b", "b");
    t.rounds_max = 1;
}

static void start(const char *source)
{
    prepare();
    IS(put_source("r", source), 0);
}

static uint64_t children_of(const char *path)
{
    struct node n;

    return node_read(trial_view(&t), bytes_str(path), &n) ? n.children : 0;
}

static void a_write_of_another_client_stays_even_if_it_has_the_migrated_value(void)
{
    start(STAGED("tx:set('/d/a', 'A') tx:set('/d/b', 'B')", "") "return m");
    IS(write_node(WANT_SET, "/d/a", "A"), 0);
    finish_migration("r", "/fail");
    STR(data("/d/a"), "A");
    STR(data("/d/b"), "b");
    end();
}

static void a_write_between_two_steps_stays(void)
{
    start(STAGED("tx:set('/d/a', '1') tx:set('/d/b', '1')",
                 "tx:set('/d/a', '2') tx:delete('/d/b')") "return m");
    IS(write_node(WANT_SET, "/d/a", "client"), 0);
    create("/second", "");
    STR(data("/d/a"), "2");
    finish_migration("r", "/fail");
    STR(data("/d/a"), "client");
    STR(data("/d/b"), "b");
    end();
}

static void deletes_and_creates_of_other_clients_stay(void)
{
    start(STAGED("tx:set('/d/a', 'A') tx:delete('/d/b') tx:create('/d/b', 'B') "
                 "tx:create('/new/x', 'X', { parents = true })",
                 "") "return m");
    IS(write_node(WANT_DELETE, "/d/a", NULL), 0);
    IS(write_node(WANT_DELETE, "/d/b", NULL), 0);
    create("/new/mine", "mine");
    finish_migration("r", "/fail");
    IS(children_of("/d"), 0);
    STR(data("/new/x"), "none");
    STR(data("/new/mine"), "mine");
    end();
}

static void a_subtree_that_a_client_deleted_is_not_created_again(void)
{
    start(STAGED("tx:delete('/d/a')", "") "return m");
    IS(write_node(WANT_DELETE_TREE, "/d", NULL), 0);
    finish_migration("r", "/fail");
    STR(data("/d"), "none");
    end();
}

static void containers_are_restored_with_their_children(void)
{
    struct want box = want(WANT_CREATE_AS, "/box", "lid"),
                empty = want(WANT_CREATE_AS, "/e", "");
    struct node n;

    prepare();
    box.flags = empty.flags = TX_CONTAINER;
    IS(answer(send_wants(&box, 1))->code + answer(send_wants(&empty, 1))->code, 0);
    create("/box/x", "x");
    IS(put_source("r", STAGED("tx:delete('/box/x') tx:create('/e/x')", "") "return m"), 0);
    STR(data("/box"), "none");
    finish_migration("r", "/fail");
    STR(data("/box/x"), "x");
    STR(data("/box"), "lid");
    OK(node_read(trial_view(&t), BYTES_LIT("/box"), &n) && n.life == NODE_CONTAINER);
    OK(node_read(trial_view(&t), BYTES_LIT("/e"), &n) && n.children == 0);
    end();
}

#define NO_SET BYTES_LIT("\0\0\0\1\0\0\0\x0d\0\0\0\5world\0\0\0\6anyone")

static void create_as_zookeeper_client(void)
{
    struct want wants[] = { { .kind = WANT_ZOOKEEPER, .token = trial_open(&t, 60000) },
                            want(WANT_CREATE_AS, "/box", "lid") };

    wants[1].flags = TX_CONTAINER;
    wants[1].acl = NO_SET;
    IS(answer(send_wants(wants, 2))->code, 0);
}

static void check_restored_as_created(void)
{
    struct node n;

    STR(data("/box"), "none");
    finish_migration("r", "/fail");
    STR(data("/box"), "lid");
    OK(node_read(trial_view(&t), BYTES_LIT("/box"), &n) && n.life == NODE_GRACE_CONTAINER &&
       bytes_equal(n.acl, NO_SET));
}

static void a_deleted_node_is_restored_with_its_acl_and_grace_period(void)
{
    prepare();
    create_as_zookeeper_client();
    IS(put_source("r", STAGED("tx:delete('/box')", "") "return m"), 0);
    check_restored_as_created();
    end();
}

static void so_is_a_container_whose_grace_period_ends_during_the_migration(void)
{
    prepare();
    create_as_zookeeper_client();
    create("/box/x", "x");
    IS(put_source("r", STAGED("tx:delete('/box/x')", "") "return m"), 0);
    STR(data("/box"), "lid");
    for (int ms = 0; ms < CONTAINER_GRACE_MS; ms += 1000) {
        t.now.now_ms += 1000; /* trial_advance() would run a step every few milliseconds */
        t.now.wall_ms += 1000;
        trial_advance(&t, 1);
    }
    for (int i = 0; i < 10; i++) trial_advance(&t, 1);
    STR(data("/box"), "none");
    check_restored_as_created();
    STR(data("/box/x"), "x");
    end();
}

static void a_restored_directory_does_not_reuse_sequential_names(void)
{
    struct node n;

    prepare();
    IS(write_node(WANT_DELETE, "/d/a", NULL), 0);
    IS(put_source("r", STAGED("tx:delete('/d/b') tx:delete('/d')", "") "return m"), 0);
    finish_migration("r", "/fail");
    OK(node_read(trial_view(&t), BYTES_LIT("/d"), &n) && n.children == 1 && n.created >= 2);
    end();
}

static void a_full_disk_does_not_stop_the_undo(void)
{
    start(STAGED("tx:set('/d/a', '') tx:delete('/d/b')", "") "return m");
    create("/fail", "");
    resolver_full(t.resolver, true);
    await_migration("r");
    STR(data("/d/a"), "a");
    STR(data("/d/b"), "b");
    STR(data(RECIPE), OLD);
    end();
}

static void timers_that_it_created_are_removed(void)
{
    start(STAGED("tx:later(60000, '_m')", "") "return m");
    IS(children_of("/tidelock/later/r"), 1);
    finish_migration("r", "/fail");
    IS(children_of("/tidelock/later/r"), 0);
    end();
}

static void all_recipes_of_the_put_are_restored(void)
{
    const struct want put[] = {
        want(WANT_CREATE, "/tidelock/recipes/fresh", "return { n = 1 }"),
        want(WANT_SET, "/tidelock/recipes/first",
             "return { on = { { version = 2, migrate = '_m' } },"
             "_m = function(tx) tx:set('/d/a', 'first') end }"),
        want(WANT_SET, RECIPE, STAGED("tx:set('/d/a', 'second')", "") "return m"),
    };

    prepare();
    IS(put_source("first", OLD), 0);
    IS(answer(send_wants(put, 3))->code, 0);
    STR(data("/d/a"), "second");
    finish_migration("r", "/fail");
    STR(data("/d/a"), "a");
    STR(data("/tidelock/recipes/first"), OLD);
    STR(data("/tidelock/recipes/fresh"), "none");
    STR(data("/tidelock/versions/first"), "none");
    OK(strstr(data("/tidelock/migrations/fresh.failed"), "r: version 2") != NULL);
    end();
}

static void history_list(struct buf *out)
{
    struct buf name = { 0 };

    while (node_child_next(trial_view(&t), BYTES_LIT(SCRIPT_HISTORY "/r"), buf_bytes(&name),
                           KV_FORWARD, &name)) {
        buf_put_bytes(out, buf_bytes(&name));
    }
    buf_fini(&name);
}

static void a_full_history_and_the_version_of_a_waiting_call_are_restored(void)
{
    struct buf before = { 0 }, after = { 0 };
    struct node n;

    prepare();
    for (int i = 0; i <= SCRIPT_HISTORY_MAX; i++) IS(put_source("r", OLD), 0);
    IS(put_source(
           "r",
           "return { f = function(tx) return tx:get('/go') and 'A' or tx:wait() end }"),
       0);
    const size_t first = start_call(session, "r", "f");

    IS(put_source(
           "r",
           "return { f = function(tx) return tx:get('/go') and 'B' or tx:wait() end }"),
       0);
    const size_t second = start_call(session, "r", "f");

    history_list(&before);
    OK(node_read(trial_view(&t), BYTES_LIT(RECIPE), &n));
    const uint64_t zxid = n.mzxid;

    for (int i = 0; i < 2; i++) {
        IS(put_source("r", STAGED("", "") "return m"), 0);
        finish_migration("r", "/fail");
    }
    history_list(&after);
    OK(bytes_equal(buf_bytes(&before), buf_bytes(&after)));
    OK(node_read(trial_view(&t), BYTES_LIT(RECIPE), &n));
    IS(recipe_source_zxid(trial_view(&t), BYTES_LIT("r"), n.mzxid), zxid);
    IS(put_source("r", OLD), 0);
    create("/go", "go");
    STR(outcome(first), "A");
    STR(outcome(second), "B");
    buf_fini(&before);
    buf_fini(&after);
    end();
}

static void the_previous_source_aborts_it_and_other_changes_are_rejected(void)
{
    start(STAGED("tx:set('/d/a', 'A')", "") "return m");
    OK(message_has(send_one(WANT_SET, RECIPE, "return { g = 1 }"), "recipe rollback r"));
    IS(write_node(WANT_DELETE, RECIPE, NULL), ERR_REFUSED);
    IS(write_node(WANT_DELETE_TREE, "/tidelock/migrations/r", NULL), ERR_REFUSED);
    IS(write_node(WANT_DELETE_TREE, "/tidelock/history", NULL), ERR_RESERVED);
    IS(put_source("r", OLD), 0);
    await_migration("r");
    STR(data("/d/a"), "a");
    STR(data(RECIPE), OLD);
    IS(children_of(SCRIPT_HISTORY "/r"), 0);
    const struct recipe_stamp stamp = recipe_stamp_read(trial_view(&t), BYTES_LIT("r"));

    OK(stamp.source_zxid != 0 && stamp.source_zxid < stamp.source_mzxid);
    OK(stamp.source_ms != 0 && stamp.migrated_zxid == 0); /* none has succeeded */
    end();
}

/* Writes the nodes that release 0.2.0 has after two steps, which changed /d/a to "a1" and "a2" and
 * deleted /d/b. The step between them wrote nothing, and so has no slice. */
static void start_as_0_2(bool undoing)
{
    const uint8_t state[] = { undoing, 1, 3, 2, 0x07 }; /* from 1, three slices, at = 7 */
    struct want begun[] = { want(WANT_SET, "/tidelock/versions/r", "1"),
                            want(WANT_CREATE, "/tidelock/migrations/r", "not yet") };
    struct want one[] = { want(WANT_SET, "/d/a", "a1"),
                          want(WANT_CREATE, "/tidelock/migrations/r/0000000000", "") };
    struct want two[] = { want(WANT_SET, "/d/a", "a2"), want(WANT_DELETE, "/d/b", NULL),
                          want(WANT_CREATE, "/tidelock/migrations/r/0000000002", ""),
                          want(WANT_SET, "/tidelock/migrations/r", "") };

    prepare();
    create("/tidelock/versions/r", "2");
    IS(put_source("r",
                  "return { on = { { version = 2, migrate = '_m' } }, _m = function(tx, e) "
                  "tx:set('/d/a', tx:get('/d/a') .. '-' .. e.at) "
                  "if tx:exists('/fail') then error('planned') end end }"),
       0);
    one[1].data = BYTES_LIT("\2\5/d/a\2a\0");
    two[2].data = BYTES_LIT("\2\5/d/a\3a1\0\3\5/d/b\2b\0");
    two[3].data = bytes_of(state, sizeof state);
    IS(answer(send_wants(begun, 2))->code + answer(send_wants(one, 2))->code, 0);
    if (!undoing) t.rounds_max = 0;
    if (undoing) create("/fail", "");
    IS(answer(send_wants(two, 4))->code, 0);
    await_migration("r");
}

static void a_migration_that_release_0_2_began_is_completed(void)
{
    start_as_0_2(false);
    STR(data("/d/a"), "a2-7");
    STR(data("/tidelock/versions/r"), "2");
    end();
}

static void a_migration_that_release_0_2_began_is_undone(void)
{
    start_as_0_2(true);
    STR(data("/d/a"), "a");
    STR(data("/d/b"), "b");
    STR(data(RECIPE), OLD);
    STR(data("/tidelock/versions/r"), "1");
    IS(children_of(SCRIPT_HISTORY "/r"), 0);
    const struct recipe_stamp stamp = recipe_stamp_read(trial_view(&t), BYTES_LIT("r"));

    OK(stamp.source_zxid != 0 && stamp.source_zxid < stamp.source_mzxid);
    OK(stamp.source_ms != 0 && stamp.migrated_zxid == stamp.source_mzxid);
    end();
}

/* The first 20 steps each create a small node, and the second stage sets all of these. */
static void a_step_does_not_read_the_undo_log_to_recognize_its_nodes(void)
{
    prepare();
    IS(put_source("r", STAGED("local n = at.count tx:create('/d/' .. n, '')\n"
                              "if n < 19 then at.count = n + 1 return at end",
                              "for i = 0, 19 do tx:set('/d/' .. i, '2') end") "return m"),
       0);
    for (int i = 0; i < 100 && children_of("/d") < 22; i++) trial_advance(&t, 1);
    IS(write_node(WANT_SET, "/d/7", "client"), 0);
    trial_new_leader(&t);
    trial_advance(&t, 1);
    reads_begin(SCRIPT_MIGRATIONS "/r", "000000000"); /* the first ten slices */
    create("/second", "");
    IS(reads_end(), 0);
    STR(data("/d/19"), "2");
    finish_migration("r", "/fail");
    STR(data("/d/7"), "client");
    IS(children_of("/d"), 3);
    end();
}

/* An administrator can write these nodes, so any bytes must be survivable. */
static void damaged_records_do_not_stop_the_leader(void)
{
    const uint8_t state[] = { 1, 1, 1, 0 };
    uint64_t random = tap_seed(1);

    for (int round = 0; round < 60; round++) {
        uint8_t slice[] = "\x80\1\0\0\2\5/d/a\2a\0\3\5/d/c\2b\0\x80\1\0\x12\1\3/d\0\0";
        struct want nodes[] = { want(WANT_CREATE, "/tidelock/migrations/r", ""),
                                want(WANT_CREATE, "/tidelock/migrations/r/0000000000", ""),
                                want(WANT_CREATE, "/tidelock/migrations/r/later-1", "") };

        for (int i = 0; i < 3; i++) {
            random = hash_u64(random, 1);
            slice[random % sizeof slice] =
                (uint8_t) ((random >> 32) % (i == 0 ? 256u : 6u));
        }
        nodes[0].data = bytes_of(state, sizeof state);
        nodes[1].data = bytes_of(slice, sizeof slice);
        nodes[2].data = bytes_of(slice + random % 16, 16);
        prepare();
        IS(answer(send_wants(nodes, 3))->code, 0);
        await_migration("r");
        end();
    }
}

int main(void)
{
    TEST(a_write_of_another_client_stays_even_if_it_has_the_migrated_value);
    TEST(a_write_between_two_steps_stays);
    TEST(deletes_and_creates_of_other_clients_stay);
    TEST(a_subtree_that_a_client_deleted_is_not_created_again);
    TEST(containers_are_restored_with_their_children);
    TEST(a_deleted_node_is_restored_with_its_acl_and_grace_period);
    TEST(so_is_a_container_whose_grace_period_ends_during_the_migration);
    TEST(a_restored_directory_does_not_reuse_sequential_names);
    TEST(a_full_disk_does_not_stop_the_undo);
    TEST(timers_that_it_created_are_removed);
    TEST(all_recipes_of_the_put_are_restored);
    TEST(a_full_history_and_the_version_of_a_waiting_call_are_restored);
    TEST(the_previous_source_aborts_it_and_other_changes_are_rejected);
    TEST(a_migration_that_release_0_2_began_is_completed);
    TEST(a_migration_that_release_0_2_began_is_undone);
    TEST(a_step_does_not_read_the_undo_log_to_recognize_its_nodes);
    TEST(damaged_records_do_not_stop_the_leader);
    return tap_done();
}
