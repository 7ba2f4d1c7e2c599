/* t_subtree_prefetch.c -- large subtrees are read in steps before a transaction needs them,
 * while the tree keeps changing.
 *
 * Method: fixed trees, and random changes between the steps. The resulting count is compared
 * with a full walk. */
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/level.h"
#include "core/base/rng.h"
#include "core/tree/quota.h"
#include "core/tree/tx_acl.h"
#include "core/tree/tx_meter.h"
#include "core/tree/walk.h"
#include "tests/lib/machine/tx_rig.h"

static struct subtree_prefetches prefetches;
static uint64_t work;

static void next(void)
{
    t.ops_max = UINT32_MAX;
    t.prefetches = &prefetches;
    t.work = &work;
    work = 0;
}

static void keep(void)
{
    tx_finish(&t);
    subtree_prefetches_follow(&prefetches, &t.over);
    subtree_prefetches_end(&prefetches);
    keep_tx();
    next();
}

static void drop(void)
{
    subtree_prefetches_end(&prefetches);
    begin_tx(t.zxid);
    next();
}

/* Creates /big with `count` descendants, ten per directory. */
static void fresh_tree(uint32_t count)
{
    char path[32];

    subtree_prefetches_clear(&prefetches);
    end();
    begin();
    subtree_prefetches_init(&prefetches, &state.view);
    next();
    IS(create("/big", 0), 0);
    for (uint32_t i = 0; i < count; i++) {
        const int len = snprintf(path, sizeof path, "/big/%05u", i / 10);

        if (i % 10 > 0) snprintf(path + len, sizeof path - (size_t) len, "/%u", i % 10);
        if (create(path, 0) != 0) OK(false);
    }
    keep();
}

/* Runs until a prefetch finishes, and returns the number of steps. */
static uint32_t prefetch(void)
{
    uint32_t steps = 1;

    while (!subtree_prefetches_step(&prefetches, STEP_NODES_MAX)) steps++;
    return steps;
}

static void a_large_delete_is_put_off_until_it_was_read_in_steps(void)
{
    struct tx_deleted deleted;

    fresh_tree(5 * STEP_NODES_MAX);
    IS(tx_delete_tree(&t, BYTES_LIT("/big"), false, &deleted), ERR_PENDING);
    IS(t.over.count, 0);
    OK(work <= STEP_NODES_MAX + 1);
    drop();
    OK(prefetch() >= 5);
    IS(tx_delete_tree(&t, BYTES_LIT("/big"), false, &deleted), 0);
    IS(deleted.nodes, 5 * STEP_NODES_MAX + 1);
    keep();
    IS(tally.nodes, 1);
    OK(list_empty(&prefetches.all));
}

static bool (*seek_in_memory)(struct kv_view *, struct bytes, struct bytes,
                              enum kv_direction, struct buf *);
static struct buf sought_prefix;
static uint32_t searches;

/* The database needs a new iterator for each new prefix. */
static bool count_searches(struct kv_view *v, struct bytes prefix, struct bytes from,
                           enum kv_direction direction, struct buf *key)
{
    searches += !bytes_equal(prefix, buf_bytes(&sought_prefix));
    buf_clear(&sought_prefix);
    buf_put_bytes_raw(&sought_prefix, prefix);
    return seek_in_memory(v, prefix, from, direction, key);
}

static void a_large_subtree_without_a_prefetch_needs_no_search_for_each_directory(void)
{
    enum { NODES = 9 * STEP_NODES_MAX, SEARCHES_MAX = STEP_NODES_MAX / 2 };
    struct tx_deleted deleted;
    uint64_t copied;

    fresh_tree(NODES);
    seek_in_memory = state.view.seek;
    state.view.seek = count_searches;
    t.prefetches = NULL;
    IS(tx_copy(&t, BYTES_LIT("/big"), BYTES_LIT("/copy"), &copied), 0);
    IS(copied, NODES + 1);
    OK(searches > 0 && searches < SEARCHES_MAX);
    drop();
    searches = 0;
    t.prefetches = NULL;
    IS(create("/big/new", 0), 0);
    IS(tx_delete_tree(&t, BYTES_LIT("/big"), false, &deleted), 0);
    IS(deleted.nodes, NODES + 2);
    OK(searches > 0 && searches < SEARCHES_MAX);
    state.view.seek = seek_in_memory;
    buf_fini(&sought_prefix);
    keep();
}

static void a_small_one_is_not_put_off(void)
{
    struct tx_deleted deleted;
    uint64_t nodes;

    fresh_tree(STEP_NODES_MAX / 2);
    IS(tx_copy(&t, BYTES_LIT("/big"), BYTES_LIT("/copy"), &nodes), 0);
    IS(tx_delete_tree(&t, BYTES_LIT("/big"), false, &deleted), 0);
    IS(tx_quota(&t, BYTES_LIT("/copy"), 1000, 0), 0);
    keep();
    OK(list_empty(&prefetches.all));
}

static void a_subtree_that_the_transaction_creates_is_copied_and_deleted(void)
{
    struct tx_deleted deleted = { 0 };
    uint64_t nodes = 0;
    int err = ERR_PENDING;
    char path[32];

    fresh_tree(0);
    for (int attempt = 0; attempt < 3 && err == ERR_PENDING; attempt++) {
        drop();
        if (attempt > 0) prefetch();
        IS(create("/new", 0), 0);
        for (unsigned i = 0; i < 2 * STEP_NODES_MAX; i++) {
            snprintf(path, sizeof path, "/new/%u", i);
            if (create(path, 0) != 0) OK(false);
        }
        err = tx_copy(&t, BYTES_LIT("/new"), BYTES_LIT("/copy"), &nodes);
        if (err == 0) err = tx_delete_tree(&t, BYTES_LIT("/new"), false, &deleted);
        prefetches.wanted = err == ERR_PENDING;
    }
    IS(err, 0);
    IS(nodes, 2 * STEP_NODES_MAX + 1);
    IS(deleted.nodes, 2 * STEP_NODES_MAX + 1);
    keep();
}

static void what_changes_meanwhile_goes_too(void)
{
    struct tx_deleted deleted;

    fresh_tree(2 * STEP_NODES_MAX);
    IS(tx_delete_tree(&t, BYTES_LIT("/big"), false, &deleted), ERR_PENDING);
    drop();
    prefetch();
    IS(create("/big/00000/new", 0), 0);
    IS(tx_delete(&t, BYTES_LIT("/big/00000/1"), -1), 0);
    IS(create("/big/zz", 0), 0);
    keep();
    IS(tx_delete_tree(&t, BYTES_LIT("/big"), false, &deleted), 0);
    IS(deleted.nodes, 2 * STEP_NODES_MAX + 2);
    keep();
    IS(tally.nodes, 1);
}

/* A node is added while all listed nodes still exist. */
static void what_comes_meanwhile_is_no_less_a_part_of_it(void)
{
    struct tx_deleted deleted;
    uint64_t nodes;

    fresh_tree(2 * STEP_NODES_MAX);
    IS(tx_copy(&t, BYTES_LIT("/big"), BYTES_LIT("/copy"), &nodes), ERR_PENDING);
    IS(tx_delete_tree(&t, BYTES_LIT("/big"), false, &deleted), ERR_PENDING);
    drop();
    prefetch();
    prefetch();
    IS(create("/big/00000/new", 0), 0);
    keep();
    IS(tx_copy(&t, BYTES_LIT("/big"), BYTES_LIT("/copy"), &nodes), 0);
    IS(nodes, 2 * STEP_NODES_MAX + 2);
    IS(tx_delete_tree(&t, BYTES_LIT("/big"), false, &deleted), 0);
    IS(deleted.nodes, 2 * STEP_NODES_MAX + 2);
    keep();
}

static void one_that_is_too_large_is_refused_without_reading_it_all(void)
{
    struct tx_deleted deleted;
    uint64_t nodes;

    fresh_tree(2 * SUBTREE_NODES_MAX);
    IS(tx_delete_tree(&t, BYTES_LIT("/big"), false, &deleted), ERR_PENDING);
    IS(tx_copy(&t, BYTES_LIT("/big"), BYTES_LIT("/copy"), &nodes), ERR_PENDING);
    drop();
    OK(prefetch() + prefetch() <= 2 * (SUBTREE_NODES_MAX / STEP_NODES_MAX + 2));
    IS(tx_delete_tree(&t, BYTES_LIT("/big"), false, &deleted), ERR_TOO_LARGE);
    IS(tx_copy(&t, BYTES_LIT("/big"), BYTES_LIT("/copy"), &nodes), ERR_TOO_LARGE);
    IS(t.over.count, 0);
    OK(work <= 1);
}

static void set_large_acls(uint32_t count)
{
    static const char list[TX_LOADED_BYTES_MAX / 8192]; /* nothing here reads it */
    char path[32];

    for (uint32_t i = 0; i < count; i++) {
        const int len = snprintf(path, sizeof path, "/big/%05u", i / 10);

        if (i % 10 > 0) snprintf(path + len, sizeof path - (size_t) len, "/%u", i % 10);
        t.level = LEVEL_0_3;
        tx_append_acl(&t, bytes_str(path),
                      (struct node_acl){ .list = bytes_of(list, sizeof list) });
        if (i % 100 == 99) keep();
    }
    keep();
}

static void acls_count_like_data_also_if_they_are_set_after_the_prefetch(void)
{
    enum { NODES = 9000 };
    const struct bytes big = BYTES_LIT("/big");
    struct tx_deleted deleted;

    fresh_tree(NODES);
    IS(tx_delete_tree(&t, big, false, &deleted), ERR_PENDING);
    drop();
    prefetch();
    set_large_acls(NODES);
    IS(tx_delete_tree(&t, big, false, &deleted), ERR_TOO_LARGE);
    /* Each node counts three times. Reading the outdated list to its end would add NODES. */
    OK(work < 3 * NODES);
    drop();
    IS(tx_delete_tree(&t, big, false, &deleted), ERR_PENDING);
    drop();
    while (prefetches.open > 0) prefetch();
    OK(subtree_prefetches_find(&prefetches, big, SUBTREE_PREFETCH_DELETE)->too_large);
}

static void a_copy_leaves_out_what_is_ephemeral(void)
{
    uint64_t nodes;

    fresh_tree(2 * STEP_NODES_MAX);
    IS(create("/big/00000/e", TX_EPHEMERAL), 0);
    keep();
    IS(tx_copy(&t, BYTES_LIT("/big"), BYTES_LIT("/copy"), &nodes), ERR_PENDING);
    drop();
    prefetch();
    IS(tx_copy(&t, BYTES_LIT("/big"), BYTES_LIT("/copy"), &nodes), 0);
    IS(nodes, 2 * STEP_NODES_MAX + 1);
    keep();
    IS(tally.nodes, 4 * STEP_NODES_MAX + 4);
}

/* Changes nodes before, at and after the prefetch's position. */
static void change_something(struct rng *rng)
{
    static const char *const tops[] = { "/big", "/big!", "/bi" };
    char path[64], data[16];

    snprintf(path, sizeof path, "%s/%05u/%u",
             tops[rng_below(rng, 8) / 6 * rng_below(rng, 3)],
             (unsigned) rng_below(rng, STEP_NODES_MAX / 2), (unsigned) rng_below(rng, 12));
    if (rng_below(rng, 8) == 0) snprintf(path, sizeof path, "/big");
    memset(data, 'x', sizeof data);
    const struct bytes value = bytes_of(data, rng_below(rng, sizeof data));
    if (rng_below(rng, 3) == 0) {
        MAYBE(tx_delete(&t, bytes_str(path), -1) == 0);
    } else if (tx_set(&t, bytes_str(path), value, -1) != 0) {
        IS(tx_create(&t, bytes_str(path), value, TX_PARENTS, &created), 0);
    }
}

static void a_count_stays_true_while_the_tree_changes(void)
{
    struct rng rng;
    struct quota q;
    int err;

    rng_init(&rng, seed);
    for (int round = 0; round < 10; round++) {
        fresh_tree(3 * STEP_NODES_MAX);
        while ((err = tx_quota(&t, BYTES_LIT("/big"), 1000000, 0)) == ERR_PENDING) {
            drop();
            do {
                for (uint64_t i = rng_below(&rng, 8); i > 0; i--) change_something(&rng);
                keep();
            } while (
                !subtree_prefetches_step(&prefetches, 1 + rng_below(&rng, STEP_NODES_MAX)));
            change_something(&rng);
            keep();
        }
        IS(err, 0);
        keep(); /* T6 */
        OK(quota_read(&state.view, BYTES_LIT("/big"), &q));
    }
}

static void the_whole_tree_can_be_counted(void)
{
    struct quota q;

    fresh_tree(3 * STEP_NODES_MAX);
    IS(tx_quota(&t, BYTES_LIT("/"), 1000000, 0), ERR_PENDING);
    drop();
    prefetch();
    IS(tx_quota(&t, BYTES_LIT("/"), 1000000, 0), 0);
    keep();
    OK(quota_read(&state.view, BYTES_LIT("/"), &q));
    IS(q.nodes, tally.nodes);
}

static void an_unused_prefetch_outlasts_a_pause_however_fast_the_loop_turns(void)
{
    struct tx_deleted deleted;

    fresh_tree(3 * STEP_NODES_MAX);
    IS(tx_delete_tree(&t, BYTES_LIT("/big"), false, &deleted), ERR_PENDING);
    drop();
    prefetches.now_ms = 1;
    prefetch();
    for (int i = 0; i < 5000; i++) (void) subtree_prefetches_step(&prefetches, 1);
    OK(!list_empty(&prefetches.all));
    prefetches.now_ms += 1000;
    (void) subtree_prefetches_step(&prefetches, 1);
    OK(list_empty(&prefetches.all));
    prefetches.now_ms = 0;
}

/* A request that finds no free slot retries when another prefetch finishes. */
static void a_few_are_under_way_at_a_time_and_forgotten_ones_go(void)
{
    char path[16];

    fresh_tree(2 * STEP_NODES_MAX);
    for (int i = 0; i < 100; i++) {
        snprintf(path, sizeof path, "/%d", i);
        IS(subtree_prefetches_request(&prefetches, bytes_str(path), SUBTREE_PREFETCH_COUNT,
                                      1),
           ERR_PENDING);
    }
    OK(prefetches.open > 0 && prefetches.open < 100);
    drop();
    for (int i = 0; i < 3000; i++) subtree_prefetches_step(&prefetches, STEP_NODES_MAX);
    OK(list_empty(&prefetches.all));
}

static void request_count(int number)
{
    char path[16];

    snprintf(path, sizeof path, "/%d", number);
    (void) subtree_prefetches_request(&prefetches, bytes_str(path), SUBTREE_PREFETCH_COUNT,
                                      1);
    drop();
}

static void counts_are_few_and_leave_the_slots_to_deletes(void)
{
    struct tx_deleted deleted;

    fresh_tree(2 * STEP_NODES_MAX);
    for (int i = 0; i < 100; i++) request_count(i);
    const uint32_t counts = prefetches.open;

    IS(tx_delete_tree(&t, BYTES_LIT("/big"), false, &deleted), ERR_PENDING);
    IS(prefetches.open, counts + 1);
    drop();
    for (int i = 100; i < 200; i++) {
        while (prefetches.open > 0) prefetch();
        request_count(i);
    }
    IS(prefetches.counts, counts);
}

static void finished_lists_that_nobody_uses_take_bounded_memory(void)
{
    enum { DEPTH = 200, LEAVES = SUBTREE_NODES_MAX / 4 };
    char path[PATH_BYTES_MAX];
    size_t bytes = 0;

    fresh_tree(0);
    for (int i = 0; i < DEPTH; i++) memcpy(path + 2 * i, "/d", 2);
    for (int i = 0; i < LEAVES; i++) {
        snprintf(path + 2 * DEPTH, sizeof path - 2 * DEPTH, "/%0200d", i);
        IS(create(path, TX_PARENTS), 0);
    }
    keep();
    for (size_t i = 1; i <= DEPTH / 4; i++) {
        (void) subtree_prefetches_request(&prefetches, bytes_of(path, 2 * i),
                                          SUBTREE_PREFETCH_DELETE, 1);
        drop();
        while (prefetches.open > 0) prefetch();
    }
    LIST_EACH(at, &prefetches.all)
    bytes += CONTAINER_OF(at, struct subtree_prefetch, link)->paths.len;
    OK(bytes > 0 && bytes <= 9 * TX_BYTES_MAX);
    OK(subtree_prefetches_find(&prefetches, bytes_of(path, DEPTH / 2),
                               SUBTREE_PREFETCH_DELETE) != NULL);
    drop();
}

static void create_ephemerals(uint32_t first, uint32_t count)
{
    char path[32];

    for (uint32_t i = first; i < first + count; i++) {
        snprintf(path, sizeof path, "/big/%u", i);
        if (create(path, TX_EPHEMERAL) != 0) OK(false);
    }
    keep();
}

static bool is_too_large_to_copy(void)
{
    subtree_prefetches_clear(&prefetches);
    (void) subtree_prefetches_request(&prefetches, BYTES_LIT("/big"), SUBTREE_PREFETCH_COPY,
                                      t.zxid);
    drop();
    prefetch();
    uint64_t nodes;
    const int code = tx_copy(&t, BYTES_LIT("/big"), BYTES_LIT("/copy"), &nodes);

    OK(code == 0 || code == ERR_TOO_LARGE);
    drop();
    return code != 0;
}

static void a_copy_skips_a_limited_number_of_ephemeral_nodes(void)
{
    enum { SKIPPED_MAX = 10 * SUBTREE_NODES_MAX };

    fresh_tree(0);
    create_ephemerals(0, SKIPPED_MAX);
    OK(!is_too_large_to_copy());
    create_ephemerals(SKIPPED_MAX, 1);
    OK(is_too_large_to_copy());
}

static void a_copy_without_a_prefetch_pays_for_each_skipped_node_as_it_goes(void)
{
    uint64_t nodes;

    fresh_tree(0);
    create_ephemerals(0, 2 * (TX_COST_MAX / COST_OF_HIDDEN_NODE));
    t.prefetches = NULL;
    IS(tx_copy(&t, BYTES_LIT("/big"), BYTES_LIT("/copy"), &nodes), ERR_TOO_LARGE);
    OK(t.cost < TX_COST_MAX + TX_STEP_COST_MAX);
    drop();
}

static bool wait_for_disk(struct kv_view *v, struct bytes prefix, struct bytes from,
                          enum kv_direction direction, struct buf *key)
{
    if (++searches > 2 * STEP_NODES_MAX) v->far->waited_us += IO_BUDGET_US;
    return seek_in_memory(v, prefix, from, direction, key);
}

static void a_list_without_a_prefetch_gives_way_when_it_waits_for_the_disk(void)
{
    struct kv_far far = { 0 };
    struct tx_deleted deleted;

    fresh_tree(9 * STEP_NODES_MAX);
    seek_in_memory = t.over.view.seek;
    t.over.view.seek = wait_for_disk;
    t.over.view.far = &far;
    struct io_budget budget = io_budget_of(&t.over.view, 0);

    searches = 0;
    t.prefetches = NULL;
    t.io_budget = &budget;
    IS(tx_delete_tree(&t, BYTES_LIT("/big"), false, &deleted), ERR_PENDING);
    OK(budget.gave_way && searches < 3 * STEP_NODES_MAX);
    t.io_budget = NULL;
    t.over.view.seek = seek_in_memory;
    t.over.view.far = NULL;
}

static void one_user_cannot_take_the_last_slot_from_another(void)
{
    struct tx_deleted deleted;

    fresh_tree(2 * STEP_NODES_MAX);
    for (char top[] = "/A"; top[1] <= 'Z'; top[1]++)
        (void) subtree_prefetches_request(&prefetches, bytes_str(top),
                                          SUBTREE_PREFETCH_COPY, 1);
    const uint32_t taken = prefetches.open;

    OK(taken < 'Z' - 'A');
    prefetches.user = 1;
    IS(tx_delete_tree(&t, BYTES_LIT("/big"), false, &deleted), ERR_PENDING);
    IS(prefetches.open, taken + 1);
    prefetches.user = 0;
    drop();
}

static void a_user_with_many_prefetches_gets_no_more_steps_than_a_user_with_one(void)
{
    enum { STEPS = 4 };

    fresh_tree(STEPS * STEP_NODES_MAX);
    for (char top[] = "/A"; top[1] <= 'H'; top[1]++)
        (void) subtree_prefetches_request(&prefetches, bytes_str(top),
                                          SUBTREE_PREFETCH_COPY, 1);
    prefetches.user = 1;
    (void) subtree_prefetches_request(&prefetches, BYTES_LIT("/big"), SUBTREE_PREFETCH_COPY,
                                      1);
    const struct subtree_prefetch *last =
        CONTAINER_OF(prefetches.all.prev, struct subtree_prefetch, link);

    for (int i = 0; i < 2 * STEPS; i++)
        (void) subtree_prefetches_step(&prefetches, STEP_NODES_MAX);
    IS(last->nodes, STEPS * STEP_NODES_MAX);
    prefetches.user = 0;
    drop();
}

int main(void)
{
    seed = tap_seed(1);
    begin();
    subtree_prefetches_init(&prefetches, &state.view);
    TEST(a_large_delete_is_put_off_until_it_was_read_in_steps);
    TEST(a_large_subtree_without_a_prefetch_needs_no_search_for_each_directory);
    TEST(a_copy_without_a_prefetch_pays_for_each_skipped_node_as_it_goes);
    TEST(a_list_without_a_prefetch_gives_way_when_it_waits_for_the_disk);
    TEST(a_small_one_is_not_put_off);
    TEST(counts_are_few_and_leave_the_slots_to_deletes);
    TEST(finished_lists_that_nobody_uses_take_bounded_memory);
    TEST(a_copy_skips_a_limited_number_of_ephemeral_nodes);
    TEST(a_subtree_that_the_transaction_creates_is_copied_and_deleted);
    TEST(what_changes_meanwhile_goes_too);
    TEST(what_comes_meanwhile_is_no_less_a_part_of_it);
    TEST(one_that_is_too_large_is_refused_without_reading_it_all);
    TEST(acls_count_like_data_also_if_they_are_set_after_the_prefetch);
    TEST(a_copy_leaves_out_what_is_ephemeral);
    TEST(a_count_stays_true_while_the_tree_changes);
    TEST(the_whole_tree_can_be_counted);
    TEST(an_unused_prefetch_outlasts_a_pause_however_fast_the_loop_turns);
    TEST(a_few_are_under_way_at_a_time_and_forgotten_ones_go);
    TEST(one_user_cannot_take_the_last_slot_from_another);
    TEST(a_user_with_many_prefetches_gets_no_more_steps_than_a_user_with_one);
    subtree_prefetches_clear(&prefetches);
    end();
    buf_fini(&created);
    return tap_done();
}
