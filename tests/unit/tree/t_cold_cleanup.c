/* t_cold_cleanup.c -- work that cannot be repeated in a later attempt stops early on a cold disk,
 * and is finished afterwards. Method: tests/lib/machine/cold_rig.h. */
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

/* Leaves the path of the leaf in `path`. */
static void create_chain(int number, int depth, struct buf *path)
{
    buf_printf(path, "/tree/c%d", number);
    for (int i = 0; i < depth; i++) {
        rig_want(&rig, nobody,
                 &(struct want){ .kind = WANT_CREATE_AS,
                                 .flags = TX_CONTAINER,
                                 .path = buf_bytes(path) });
        buf_put_text(path, "/a");
    }
    rig_want(&rig, nobody, &(struct want){ .kind = WANT_CREATE, .path = buf_bytes(path) });
    rig_settle(&rig);
}

static void delete_leaves(int chains, int depth, uint32_t read_us)
{
    struct buf wants = { 0 };

    for (int i = 0; i < chains; i++) {
        struct buf path = { 0 };

        create_chain(i, depth, &path);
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

int main(void)
{
    TEST(emptied_containers_are_deleted_in_steps);
    TEST(a_few_containers_go_with_their_last_child_however_slow_the_disk);
    TEST(calls_that_wait_for_further_nodes_do_not_load_them_at_once);
    TEST(a_migration_is_undone_in_steps);
    return tap_done();
}
