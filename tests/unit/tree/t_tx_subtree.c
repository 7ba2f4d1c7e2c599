/* t_tx_subtree.c -- changes of whole subtrees, and walks over them. Method: hand-made trees. */
#include "core/base/errors.h"
#include "core/tree/path.h"
#include "core/tree/sequence.h"
#include "core/tree/tx_meter.h"
#include "core/tree/walk.h"
#include "tests/lib/machine/tx_rig.h"

static void fresh_unbounded(void)
{
    end();
    begin();
    t.ops_max = UINT32_MAX;
}

/* /a with two levels below it, and neighbours whose names sort near. */
static void small_tree(void)
{
    static const char *const paths[] = { "/a", "/a!", "/a/x", "/a/x/1", "/a/x/2",
                                         "/a/y", "/b" };

    fresh_unbounded();
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) IS(create(paths[i], 0), 0);
    keep_tx();
}

/* `count` children of /big. */
static void big_tree(uint32_t count)
{
    char path[32];

    fresh_unbounded();
    IS(create("/big", 0), 0);
    for (uint32_t i = 0; i < count; i++) {
        snprintf(path, sizeof path, "/big/%u", i);
        if (create(path, 0) != 0) OK(false);
    }
    keep_tx();
}

static void append_path(struct buf *out, const struct tree_walk *w)
{
    buf_put_bytes_raw(out, buf_bytes(&w->path));
    buf_put_u8(out, ' ');
}

static void a_walk_down_meets_parents_first_and_in_order(void)
{
    struct buf seen = { 0 };
    struct tree_walk w;
    struct node n;

    small_tree();
    tree_walk_init(&w, &state.view, BYTES_LIT("/a"), BYTES_LIT(""));
    while (tree_walk_down(&w, true, &n)) append_path(&seen, &w);
    OK(bytes_equal(buf_bytes(&seen), BYTES_LIT("/a /a/x /a/x/1 /a/x/2 /a/y ")));
    tree_walk_fini(&w);
    buf_fini(&seen);
}

static void a_walk_up_meets_children_first(void)
{
    struct buf seen = { 0 };
    struct tree_walk w;

    small_tree();
    tree_walk_init(&w, &state.view, BYTES_LIT("/a"), BYTES_LIT(""));
    while (tree_walk_up(&w)) append_path(&seen, &w);
    OK(bytes_equal(buf_bytes(&seen), BYTES_LIT("/a/x/1 /a/x/2 /a/x /a/y /a ")));
    tree_walk_fini(&w);
    buf_fini(&seen);
}

static void a_walk_goes_on_behind_any_path_also_one_that_is_gone(void)
{
    struct tree_walk w;
    struct node n;

    small_tree();
    tree_walk_init(&w, &state.view, BYTES_LIT("/"), BYTES_LIT("/a/x/1"));
    OK(tree_walk_down(&w, true, &n));
    OK(bytes_equal(buf_bytes(&w.path), BYTES_LIT("/a/x/2")));
    tree_walk_fini(&w);
    tree_walk_init(&w, &state.view, BYTES_LIT("/"), BYTES_LIT("/a/w/gone/long ago"));
    OK(tree_walk_down(&w, true, &n));
    OK(bytes_equal(buf_bytes(&w.path), BYTES_LIT("/a/x")));
    OK(tree_walk_down(&w, false, &n)); /* not into it */
    OK(bytes_equal(buf_bytes(&w.path), BYTES_LIT("/a/y")));
    tree_walk_fini(&w);
}

/* -- Delete --------------------------------------------------------------------------- */

static void a_subtree_goes_and_its_neighbours_stay(void)
{
    struct tx_deleted deleted;

    small_tree();
    IS(tx_delete_tree(&t, BYTES_LIT("/a"), false, &deleted), 0);
    IS(deleted.nodes, 5);
    OK(!deleted.more);
    keep_tx();
    OK(!exists("/a"));
    OK(exists("/a!") && exists("/b"));
    IS(tally.nodes, 3);
    IS(tx_delete_tree(&t, BYTES_LIT("/a"), false, &deleted), ERR_NO_NODE);
    IS(tx_delete_tree(&t, BYTES_LIT("/"), false, &deleted), ERR_BAD_PATH);
}

static void ephemeral_nodes_of_a_subtree_go_with_it(void)
{
    struct tx_deleted deleted;

    small_tree();
    IS(create("/a/x/e", TX_EPHEMERAL), 0);
    keep_tx();
    IS(tx_delete_tree(&t, BYTES_LIT("/a/x"), false, &deleted), 0);
    keep_tx(); /* no cell of an owner is left: T2 */
    OK(!exists("/a/x/e"));
}

static void a_subtree_takes_the_container_above_it_along(void)
{
    struct tx_deleted deleted;

    fresh_unbounded();
    IS(create("/c", TX_CONTAINER), 0);
    IS(create("/c/a", 0), 0);
    IS(create("/c/a/b", 0), 0);
    keep_tx();
    IS(tx_delete_tree(&t, BYTES_LIT("/c/a"), false, &deleted), 0);
    keep_tx();
    OK(!exists("/c"));
}

static void one_that_is_too_large_changes_nothing(void)
{
    struct tx_deleted deleted;

    big_tree(SUBTREE_NODES_MAX);
    IS(tx_delete_tree(&t, BYTES_LIT("/big"), false, &deleted), ERR_TOO_LARGE);
    OK(t.why.len > 0);
    IS(t.ops.len, 0);
    IS(t.over.count, 0);
    IS(tx_delete(&t, BYTES_LIT("/big/0"), -1), 0);
    IS(tx_delete_tree(&t, BYTES_LIT("/big"), false, &deleted), 0);
    IS(deleted.nodes, SUBTREE_NODES_MAX);
    keep_tx();
    IS(tally.nodes, 1);
}

static void in_steps_leaves_go_first_and_the_rest_is_a_tree(void)
{
    struct tx_deleted deleted;
    uint64_t nodes = 0;

    big_tree(SUBTREE_NODES_MAX + SUBTREE_NODES_MAX / 2);
    do {
        IS(tx_delete_tree(&t, BYTES_LIT("/big"), true, &deleted), 0);
        nodes += deleted.nodes;
        keep_tx(); /* T1, T3 */
    } while (deleted.more);
    IS(nodes, SUBTREE_NODES_MAX + SUBTREE_NODES_MAX / 2 + 1);
    OK(!exists("/big"));
}

static void a_step_reads_few_nodes_however_many_there_are(void)
{
    struct tx_deleted deleted;
    uint64_t work = 0;

    big_tree(4 * STEP_NODES_MAX);
    t.work = &work;
    IS(tx_delete_tree(&t, BYTES_LIT("/big"), true, &deleted), 0);
    OK(deleted.more);
    OK(deleted.nodes >= STEP_NODES_MAX / 2);
    OK(work <= STEP_NODES_MAX + 1);
    keep_tx();
}

static void large_nodes_make_a_step_shorter(void)
{
    enum { NODES = 8, BYTES = STEP_NODES_MAX / 2 * WALK_WORK_BYTES };
    struct buf data = { 0 };
    struct tx_deleted deleted;
    char path[32];

    fresh_unbounded();
    buf_reserve(&data, BYTES);
    memset(data.ptr, 'x', BYTES);
    IS(create("/big", 0), 0);
    for (int i = 0; i < NODES; i++) {
        snprintf(path, sizeof path, "/big/%d", i);
        tx_append(&t, &(struct op){ .kind = OP_CREATE,
                                    .path = bytes_str(path),
                                    .data = bytes_of(data.ptr, BYTES) });
    }
    keep_tx();
    IS(tx_delete_tree(&t, BYTES_LIT("/big"), true, &deleted), 0);
    OK(deleted.more);
    OK(deleted.nodes > 0 && deleted.nodes < NODES / 2);
    keep_tx();
    buf_fini(&data);
}

/* -- Copy ----------------------------------------------------------------------------- */

static void a_copy_has_the_data_and_lives_and_begins_anew(void)
{
    const struct tx_creation ttl = { .ttl_ms = 500 };
    struct node n;
    uint64_t nodes;

    small_tree();
    IS(tx_create_as(&t, BYTES_LIT("/a/t"), (struct bytes){ 0 }, &ttl, &created), 0);
    IS(tx_create(&t, BYTES_LIT("/a/0"), BYTES_LIT(""), 0, &created), 0);
    IS(create("/a/x/e", TX_EPHEMERAL), 0);
    IS(tx_set(&t, BYTES_LIT("/a"), BYTES_LIT("more"), -1), 0);
    keep_tx();
    IS(tx_copy(&t, BYTES_LIT("/a"), BYTES_LIT("/b/c"), &nodes), 0);
    IS(nodes, 7);
    keep_tx();
    OK(tx_read(&t, BYTES_LIT("/b/c"), &n));
    OK(bytes_equal(n.data, BYTES_LIT("more")));
    IS(n.version, 0);
    OK(tx_read(&t, BYTES_LIT("/b/c/t"), &n));
    IS(n.life, NODE_TTL);
    OK(n.data.ptr == NULL);
    OK(tx_read(&t, BYTES_LIT("/b/c/0"), &n));
    OK(n.data.ptr != NULL && n.data.len == 0);
    OK(exists("/b/c/x/2"));
    OK(!exists("/b/c/x/e"));
}

/* /q has had four sequential children. Of them, only number 2 is persistent. */
static void used_queue(uint32_t level)
{
    fresh_unbounded();
    IS(create("/q", 0), 0);
    for (int i = 0; i < 3; i++) IS(create("/q/n", TX_SEQUENTIAL), 0);
    IS(create("/q/n", TX_SEQUENTIAL | TX_EPHEMERAL), 0);
    IS(tx_delete(&t, BYTES_LIT("/q/n0000000000"), -1), 0);
    IS(tx_delete(&t, BYTES_LIT("/q/n0000000001"), -1), 0);
    keep_tx();
    t.level = level;
}

static void a_copy_continues_the_sequence_of_its_source(void)
{
    uint64_t nodes;

    used_queue(LEVEL_0_3);
    IS(tx_copy(&t, BYTES_LIT("/q"), BYTES_LIT("/c"), &nodes), 0);
    keep_tx();
    IS(create("/c/n", TX_SEQUENTIAL), 0);
    OK(bytes_equal(buf_bytes(&created), BYTES_LIT("/c/n0000000004")));
}

static void a_sequence_counter_only_rises_and_keeps_ten_digits(void)
{
    struct reader ops;
    struct op op;

    used_queue(LEVEL_0_3);
    IS(tx_raise_sequence(&t, BYTES_LIT("/q"), 3), 0);
    IS(tx_raise_sequence(&t, BYTES_LIT("/none"), 9), ERR_NO_NODE);
    IS(tx_raise_sequence(&t, BYTES_LIT("/q/n0000000003"), 9), ERR_EPHEMERAL_PARENT);
    IS(tx_raise_sequence(&t, BYTES_LIT("/q"), SEQUENCE_RAISE_MAX + 1), ERR_TOO_LARGE);
    IS(t.ops.len, 0);
    IS(tx_raise_sequence(&t, BYTES_LIT("/q"), SEQUENCE_RAISE_MAX), 0);
    ops = reader_of(buf_bytes(&t.ops));
    IS(op_decode(&ops, &op), 0);
    OK(op.kind == OP_TOUCH && op.sequence == SEQUENCE_RAISE_MAX && reader_left(&ops) == 0);
    IS(create("/q/n", TX_SEQUENTIAL), 0);
    OK(bytes_equal(buf_bytes(&created), BYTES_LIT("/q/n9999999999")));
}

static void a_copy_needs_a_free_place_outside_of_its_source(void)
{
    uint64_t nodes;

    small_tree();
    IS(create("/e", TX_EPHEMERAL), 0);
    IS(tx_copy(&t, BYTES_LIT("/a"), BYTES_LIT("/b"), &nodes), ERR_NODE_EXISTS);
    IS(tx_copy(&t, BYTES_LIT("/a"), BYTES_LIT("/n/m"), &nodes), ERR_NO_NODE);
    IS(tx_copy(&t, BYTES_LIT("/n"), BYTES_LIT("/m"), &nodes), ERR_NO_NODE);
    IS(tx_copy(&t, BYTES_LIT("/a"), BYTES_LIT("/a/z"), &nodes), ERR_BAD_PATH);
    IS(tx_copy(&t, BYTES_LIT("/a/x"), BYTES_LIT("/a"), &nodes), ERR_BAD_PATH);
    IS(tx_copy(&t, BYTES_LIT("/a"), BYTES_LIT("/e/z"), &nodes), ERR_EPHEMERAL_PARENT);
    IS(tx_copy(&t, BYTES_LIT("/e"), BYTES_LIT("/z"), &nodes), ERR_EPHEMERAL_PARENT);
    IS(tx_copy(&t, BYTES_LIT("/a"), BYTES_LIT("/tidelock"), &nodes), ERR_RESERVED);
}

static void a_copy_that_is_too_large_or_too_deep_changes_nothing(void)
{
    char deep[PATH_BYTES_MAX + 1] = "/b/";
    uint64_t nodes;

    small_tree();
    memset(deep + 3, 'd', PATH_BYTES_MAX - 5);
    IS(tx_copy(&t, BYTES_LIT("/a"), bytes_str(deep), &nodes), ERR_TOO_LARGE);
    IS(t.ops.len, 0);
    big_tree(SUBTREE_NODES_MAX);
    IS(tx_copy(&t, BYTES_LIT("/big"), BYTES_LIT("/c"), &nodes), ERR_TOO_LARGE);
    IS(t.ops.len, 0);
}

/* Of a transaction, in whichever order: half of the limit is copied, and a half and more. */
static void subtrees_of_one_transaction_share_their_limit(void)
{
    struct tx_deleted deleted;
    uint64_t nodes;

    big_tree(SUBTREE_NODES_MAX / 2);
    IS(tx_copy(&t, BYTES_LIT("/big"), BYTES_LIT("/one"), &nodes), 0);
    IS(tx_copy(&t, BYTES_LIT("/big"), BYTES_LIT("/two"), &nodes), ERR_TOO_LARGE);
    IS(tx_delete_tree(&t, BYTES_LIT("/one"), false, &deleted), ERR_TOO_LARGE);
    begin_tx(t.zxid);
    IS(tx_delete_tree(&t, BYTES_LIT("/big"), false, &deleted), 0);
    IS(create("/big", 0), 0);
    IS(tx_copy(&t, BYTES_LIT("/big"), BYTES_LIT("/one"), &nodes), 0); /* it is small by now */
}

static void a_copy_respects_quotas(void)
{
    uint64_t nodes;

    small_tree();
    IS(tx_quota(&t, BYTES_LIT("/b"), 5, 0), 0);
    IS(tx_copy(&t, BYTES_LIT("/a"), BYTES_LIT("/b/c"), &nodes), ERR_OVER_QUOTA);
    IS(tx_copy(&t, BYTES_LIT("/a/x"), BYTES_LIT("/b/c"), &nodes), 0);
    keep_tx();
}

/* A quota does not need a node to stand at. */
static void a_copy_respects_quotas_within_what_it_brings(void)
{
    uint64_t nodes;

    small_tree();
    IS(tx_quota(&t, BYTES_LIT("/b/c!"), 1, 0), 0);
    IS(tx_quota(&t, BYTES_LIT("/b/c/x"), 2, 0), 0);
    IS(tx_copy(&t, BYTES_LIT("/a"), BYTES_LIT("/b/c"), &nodes), ERR_OVER_QUOTA);
    IS(tx_quota(&t, BYTES_LIT("/b/c/x"), 3, 11), 0);
    IS(tx_copy(&t, BYTES_LIT("/a"), BYTES_LIT("/b/c"), &nodes), ERR_OVER_QUOTA);
    IS(tx_quota(&t, BYTES_LIT("/b/c/x"), 3, 12), 0);
    IS(tx_copy(&t, BYTES_LIT("/a"), BYTES_LIT("/b/c"), &nodes), 0);
    keep_tx();
    IS(create("/b/c/x/3", 0), ERR_OVER_QUOTA);
}

static struct kv_view plain;
static uint64_t reads;

static bool counted_get(struct kv_view *v, struct bytes key, uint64_t hash,
                        struct bytes *value)
{
    reads++;
    return plain.get(v, key, hash, value);
}

enum { NESTED_QUOTAS = 200 };

/* The quotas are below /b/c, where no node exists. */
static void small_tree_with_nested_quotas(void)
{
    struct buf path = { 0 };

    small_tree();
    buf_put_text(&path, "/b/c");
    for (int i = 0; i < NESTED_QUOTAS; i++) {
        buf_put_text(&path, "/q");
        IS(tx_quota(&t, buf_bytes(&path), 10, 0), 0);
        keep_tx();
    }
    buf_fini(&path);
}

static void a_copy_reads_each_quota_below_its_target_only_a_few_times(void)
{
    uint64_t nodes;

    small_tree_with_nested_quotas();
    plain = state.view;
    state.view.get = counted_get;
    IS(tx_copy(&t, BYTES_LIT("/a"), BYTES_LIT("/b/c"), &nodes), 0);
    state.view.get = plain.get;
    OK(reads >= NESTED_QUOTAS && reads < 5 * NESTED_QUOTAS);
}

static void a_copy_pays_for_a_seek_for_each_quota_below_its_target(void)
{
    uint64_t nodes;

    small_tree_with_nested_quotas();
    IS(tx_copy(&t, BYTES_LIT("/a"), BYTES_LIT("/b/c"), &nodes), 0);
    OK(t.cost >= NESTED_QUOTAS * COST_OF_HIDDEN_NODE);
}

int main(void)
{
    seed = tap_seed(1);
    begin();
    TEST(a_walk_down_meets_parents_first_and_in_order);
    TEST(a_walk_up_meets_children_first);
    TEST(a_walk_goes_on_behind_any_path_also_one_that_is_gone);
    TEST(a_subtree_goes_and_its_neighbours_stay);
    TEST(ephemeral_nodes_of_a_subtree_go_with_it);
    TEST(a_subtree_takes_the_container_above_it_along);
    TEST(one_that_is_too_large_changes_nothing);
    TEST(in_steps_leaves_go_first_and_the_rest_is_a_tree);
    TEST(a_step_reads_few_nodes_however_many_there_are);
    TEST(large_nodes_make_a_step_shorter);
    TEST(a_copy_has_the_data_and_lives_and_begins_anew);
    TEST(a_copy_continues_the_sequence_of_its_source);
    TEST(a_sequence_counter_only_rises_and_keeps_ten_digits);
    TEST(a_copy_needs_a_free_place_outside_of_its_source);
    TEST(a_copy_that_is_too_large_or_too_deep_changes_nothing);
    TEST(subtrees_of_one_transaction_share_their_limit);
    TEST(a_copy_respects_quotas);
    TEST(a_copy_respects_quotas_within_what_it_brings);
    TEST(a_copy_reads_each_quota_below_its_target_only_a_few_times);
    TEST(a_copy_pays_for_a_seek_for_each_quota_below_its_target);
    end();
    buf_fini(&created);
    return tap_done();
}
