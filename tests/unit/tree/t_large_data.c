/* t_large_data.c -- from format level 4 on, large data has a cell of its own (core/tree/node.h). */
#include "core/base/level.h"
#include "core/base/rng.h"
#include "core/tree/path.h"
#include "core/tree/tx_acl.h"
#include "core/tree/walk.h"
#include "core/tree/zookeeper_locks.h"
#include "tests/lib/machine/tx_large_rig.h"

enum { SMALL = NODE_INLINE_BYTES_MAX, LARGE = SMALL + 1, PATHS = 4 };

static const char *const paths[PATHS] = { "/", "/a", "/a/b", "/c" };

static int data_cells(void)
{
    struct buf key = { 0 };
    int count = 0;

    while (kv_next(&state.view, BYTES_LIT("o"), &key)) count++;
    return count;
}

static void keep_at(uint32_t level)
{
    keep_tx();
    t.level = level;
}

static int put(const char *path, size_t len)
{
    const struct bytes data = bytes_of(large, len);

    return exists(path) ? tx_set(&t, bytes_str(path), data, -1)
                        : tx_create(&t, bytes_str(path), data, 0, &created);
}

static void only_level_4_stores_data_apart_and_any_change_moves_it(void)
{
    begin();
    t.level = LEVEL_0_3;
    IS(put("/a", MIB), 0);
    keep_at(LEVEL_0_5);
    IS(data_cells(), 0);
    IS(put("/a/b", SMALL), 0);
    keep_at(LEVEL_0_5);
    IS(data_cells(), 1);
    IS(put("/a/b", LARGE), 0);
    keep_at(LEVEL_0_5);
    IS(data_cells(), 2);
    IS(put("/a", SMALL), 0);
    IS(tx_delete(&t, BYTES_LIT("/a/b"), -1), 0);
    keep_tx();
    IS(data_cells(), 0);
    end();
}

static bool (*real_get)(struct kv_view *, struct bytes, uint64_t, struct bytes *);
static int data_reads;

static bool counting_get(struct kv_view *v, struct bytes key, uint64_t hash,
                         struct bytes *value)
{
    data_reads += key.ptr[0] == 'o';
    return real_get(v, key, hash, value);
}

/* No meter counts a parent's data, so one transaction could otherwise load gigabytes. */
static void children_and_counts_neither_read_nor_rewrite_a_parents_data(void)
{
    struct tx_deleted deleted;
    struct buf name = { 0 };
    uint64_t nodes, bytes;

    begin();
    t.level = LEVEL_0_5;
    IS(put("/a", MIB), 0);
    keep_at(LEVEL_0_5);
    real_get = state.view.get;
    state.view.get = counting_get;
    IS(create("/a/plain", 0), 0);
    IS(create("/a/n-", TX_SEQUENTIAL | TX_EPHEMERAL), 0);
    IS(create("/a/container/b", TX_PARENTS | TX_TRANSIENT), 0);
    IS(tx_copy(&t, BYTES_LIT("/a/plain"), BYTES_LIT("/a/copy"), &nodes), 0);
    OK(tx_child_next(&t, BYTES_LIT("/a"), BYTES_LIT(""), KV_FORWARD, &name));
    IS(tx_delete(&t, BYTES_LIT("/a/plain"), -1), 0);
    IS(tx_delete_tree(&t, BYTES_LIT("/a/container"), false, &deleted), 0);
    IS(tx_touch(&t, BYTES_LIT("/a")), 0);
    IS(tx_restore(&t, BYTES_LIT("/a"), &(struct node_history){ .version = 7 },
                  (struct node_acl){ 0 }),
       0);
    OK(!zookeeper_lock_meets_native(&t.over.view, BYTES_LIT("/a/lock-")));
    tx_finish(&t);
    tree_count(&t.over.view, BYTES_LIT("/a"), UINT64_MAX, &nodes, &bytes);
    IS(bytes, MIB + 2 * strlen("data"));
    IS(data_reads, 0);
    OK(t.over.bytes < SMALL);
    OK(exists("/a") && data_reads == 1);
    buf_fini(&name);
    end();
}

struct model {
    bool exists;
    struct bytes data;
};

static void change_at_random(struct rng *rng, struct model *all)
{
    static const size_t lengths[] = { 0, 1, SMALL, LARGE, LARGE, 3 * SMALL };
    const uint64_t i = rng_below(rng, PATHS);
    const struct bytes path = bytes_str(paths[i]);
    const struct bytes data =
        bytes_of(large + rng_below(rng, 200), lengths[rng_below(rng, 6)]);
    struct node n;

    if (!all[i].exists) {
        if (tx_create(&t, path, data, 0, &created) == 0)
            all[i] = (struct model){ true, data };
        return;
    }
    switch (rng_below(rng, 6)) {
    case 0:
        all[i].exists = tx_delete(&t, path, -1) != 0;
        break;
    case 1:
        IS(tx_touch(&t, path), 0);
        break;
    case 2: /* the new data borrows from the cell that it replaces */
        OK(tx_read(&t, path, &n));
        if (n.data.len == 0) break;
        IS(tx_set(&t, path, bytes_of(n.data.ptr + 1, n.data.len - 1), -1), 0);
        all[i].data = bytes_of(all[i].data.ptr + 1, all[i].data.len - 1);
        break;
    default:
        IS(tx_set(&t, path, data, -1), 0);
        all[i].data = data;
    }
}

static bool is_as_modelled(const struct model *all)
{
    struct node n;

    for (int i = 0; i < PATHS; i++) {
        if (node_read(&state.view, bytes_str(paths[i]), &n) != all[i].exists) return false;
        if (all[i].exists && !bytes_equal(n.data, all[i].data)) return false;
    }
    return true;
}

static void random_changes_keep_all_data_while_the_level_rises(void)
{
    struct rng rng;
    int wrong = 0;

    rng_init(&rng, seed);
    for (size_t i = 0; i < 4 * SMALL; i++) large[i] = (uint8_t) rng_below(&rng, 256);
    for (int round = 0; round < 100; round++) {
        struct model all[PATHS] = { { true, BYTES_LIT("") } };

        begin();
        for (int step = 0; step < 40; step++) {
            t.level = step < 15 ? LEVEL_0_3 : LEVEL_0_5;
            for (uint64_t i = rng_below(&rng, 5); i > 0; i--) change_at_random(&rng, all);
            keep_tx();
            wrong += !is_as_modelled(all);
        }
        end();
    }
    IS(wrong, 0);
}

int main(void)
{
    seed = tap_seed(1);
    TEST(only_level_4_stores_data_apart_and_any_change_moves_it);
    TEST(children_and_counts_neither_read_nor_rewrite_a_parents_data);
    TEST(random_changes_keep_all_data_while_the_level_rises);
    buf_fini(&created);
    return tap_done();
}
