/* t_tx_quota_cost.c -- a transaction pays for counting, finding and updating quotas. */
#include "core/base/errors.h"
#include "core/base/level.h"
#include "core/tree/transient.h"
#include "core/tree/tx_acl.h"
#include "core/tree/tx_meter.h"
#include "core/tree/walk.h"
#include "tests/lib/machine/tx_large_rig.h"

/* Returns a directory with `children` nodes, below `depth` nested quotas. */
static const char *plant_below_quotas(int depth, int children)
{
    static char path[PATH_BYTES_MAX];

    fresh();
    for (int i = 0; i < depth; i++) {
        strcpy(path + 2 * i, "/a");
        plant(path, i + 1 == depth ? children : 0, 0);
    }
    for (size_t len = 2; len <= strlen(path); len += 2) {
        struct op op = { .kind = OP_QUOTA,
                         .path = bytes_of(path, len),
                         .nodes_max = 1000000 };

        tree_count(&t.over.view, op.path, UINT64_MAX, &op.nodes, &op.bytes);
        tx_append(&t, &op);
    }
    keep_tx();
    return path;
}

static void counting_the_nodes_of_a_new_quota_is_work_of_the_iteration(void)
{
    uint64_t work = 0, nodes, bytes;

    fresh();
    plant("/p", 200, 0);
    t.work = &work;
    OK(!tx_count_subtree(&t, BYTES_LIT("/p"), 50, &nodes, &bytes));
    IS(work, 50);
    IS(tx_quota(&t, BYTES_LIT("/p"), 1000, 0), 0);
    IS(work, 50 + 201);
    t.work = NULL;
}

static void counting_pays_for_acls_although_a_quota_ignores_them(void)
{
    const struct node_acl acl = { .list = bytes_of(large, WALK_WORK_BYTES) };
    uint64_t work = 0, nodes, bytes;

    fresh();
    plant("/p", 0, 0);
    enlarge("/p", 7);
    t.level = LEVEL_0_3;
    tx_append_acl(&t, BYTES_LIT("/p"), acl);
    keep_tx();
    t.work = &work;
    OK(tx_count_subtree(&t, BYTES_LIT("/p"), 50, &nodes, &bytes));
    IS(bytes, 7);
    IS(work, 2);
    t.work = NULL;
}

static void each_change_pays_for_deeply_nested_quotas(void)
{
    IS(create_until_rejected(plant_below_quotas(QUOTAS_UNMETERED, 0)), MULTI_OPS_MAX);
    OK(t.cost < COST_OF_QUOTA);
    IS(create_until_rejected(plant_below_quotas(50, 0)), MULTI_OPS_MAX);
    const int count = create_until_rejected(plant_below_quotas(400, 0));

    OK(count > 100 && count < 200);
}

static void missing_parents_pay_for_nested_quotas_before_they_are_created(void)
{
    static char path[PATH_BYTES_MAX];

    strcpy(path, plant_below_quotas(250, 0));
    while (strlen(path) < 1020) strcat(path, "/b");
    IS(tx_create(&t, bytes_str(path), BYTES_LIT(""), TX_PARENTS, &created), ERR_TOO_LARGE);
    IS(tx_create(&t, bytes_of(path, 600), BYTES_LIT(""), TX_PARENTS, &created), 0);
}

static void each_change_pays_for_the_quotas_that_its_search_passes(void)
{
    static char path[1024];

    fresh();
    for (size_t len = 2; len <= 800; len += 2) {
        strcpy(path + len - 2, "/a");
        plant(path, 0, 0);
    }
    for (size_t len = 2; len <= 800; len += 2) {
        path[len - 1] = '0'; /* a sibling that sorts just before the path */
        IS(tx_quota(&t, bytes_of(path, len), 10, 0), 0);
        path[len - 1] = 'a';
    }
    keep_tx();
    OK(create_until_rejected(path) < 200);
}

static uint64_t cost_of_create_beside_quotas(size_t spacing)
{
    static char path[256];

    fresh();
    for (size_t len = 2; len <= 200; len += 2) {
        strcpy(path + len - 2, "/a");
        plant(path, 0, 0);
    }
    for (size_t i = 1; i <= 3; i++) {
        const size_t len = 2 * i * spacing;

        path[len - 1] = '0';
        IS(tx_quota(&t, bytes_of(path, len), 10, 0), 0);
        path[len - 1] = 'a';
    }
    keep_tx();
    IS(tx_create(&t, child(path, 0), BYTES_LIT(""), 0, &created), 0);
    return t.cost - cost_of_depth(bytes_str(path));
}

static void only_quotas_that_are_far_apart_take_more_than_one_seek(void)
{
    OK(cost_of_create_beside_quotas(2) < COST_OF_QUOTA);
    OK(cost_of_create_beside_quotas(20) > 50 * COST_OF_QUOTA);
}

static void the_levels_between_a_few_quotas_are_not_free(void)
{
    static char path[128];

    fresh();
    for (size_t level = 0; level < 11 * QUOTAS_UNMETERED; level++) {
        strcpy(path + 2 * level, "/a");
        plant(path, 0, 0);
        if (level % 11 == 0) IS(tx_quota(&t, bytes_str(path), 1000, 0), 0);
    }
    OK(tx_estimate_quotas(&t, bytes_str(path)) > 10 * COST_OF_QUOTA);
    IS(tx_estimate_quotas(&t, bytes_of(path, 2 * 12)), 0);
}

static void a_subtree_below_deeply_nested_quotas_changes_only_in_steps(void)
{
    const char *top = plant_below_quotas(400, 130);
    struct tx_deleted deleted;
    uint64_t copied;

    plant("/source", 130, 0);
    IS(tx_copy(&t, BYTES_LIT("/source"), child(top, -1), &copied), ERR_TOO_LARGE);
    begin_tx(t.zxid);
    IS(tx_delete_tree(&t, bytes_str(top), false, &deleted), ERR_TOO_LARGE);
    IS(t.ops_count, 0);
    begin_tx(t.zxid);
    for (int steps = 0; exists(top) && steps < 100; steps++) {
        IS(tx_delete_tree(&t, bytes_str(top), true, &deleted), 0);
        OK(deleted.nodes < 20);
        keep_tx_unchecked(); /* a check counts the subtree once for each quota */
        if (steps == 0 || !exists(top)) tree_check(&state.view);
    }
    OK(!exists(top));
}

static void transient_nodes_below_deeply_nested_quotas_are_not_reclaimed_at_once(void)
{
    static char top[PATH_BYTES_MAX];

    for (int children = 10; children <= 1000; children *= 100) {
        snprintf(top, sizeof top, "%s/t", plant_below_quotas(400, 0));
        for (int i = 0; i < children; i++) {
            t.level = LEVEL_0_3;
            IS(tx_create(&t, child(top, i), BYTES_LIT(""), TX_TRANSIENT | TX_PARENTS,
                         &created),
               0);
            if (i % 50 == 0) keep_tx_unchecked();
        }
        keep_tx();
        IS(tx_reclaim(&t, bytes_str(top)), children == 10 ? 0 : ERR_NOT_EMPTY);
        OK(t.cost < TX_COST_MAX);
    }
}

static void the_search_of_quotas_is_charged_if_the_operation_is_rejected(void)
{
    struct tx_deleted deleted;

    IS(tx_delete_tree(&t, bytes_str(plant_below_quotas(400, 130)), false, &deleted),
       ERR_TOO_LARGE);
    OK(t.cost > TX_COST_MAX / 8);
}

int main(void)
{
    begin();
    TEST(counting_the_nodes_of_a_new_quota_is_work_of_the_iteration);
    TEST(counting_pays_for_acls_although_a_quota_ignores_them);
    TEST(each_change_pays_for_deeply_nested_quotas);
    TEST(missing_parents_pay_for_nested_quotas_before_they_are_created);
    TEST(each_change_pays_for_the_quotas_that_its_search_passes);
    TEST(only_quotas_that_are_far_apart_take_more_than_one_seek);
    TEST(the_levels_between_a_few_quotas_are_not_free);
    TEST(a_subtree_below_deeply_nested_quotas_changes_only_in_steps);
    TEST(transient_nodes_below_deeply_nested_quotas_are_not_reclaimed_at_once);
    TEST(the_search_of_quotas_is_charged_if_the_operation_is_rejected);
    end();
    buf_fini(&created);
    return tap_done();
}
