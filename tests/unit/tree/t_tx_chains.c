/* t_tx_chains.c -- no operation loads every node of a long chain of large nodes. */
#include "core/base/errors.h"
#include "core/base/level.h"
#include "core/resolver/txn/bookkeeping.h"
#include "core/tree/priors.h"
#include "core/tree/transient.h"
#include "core/tree/tx_meter.h"
#include "core/tree/walk.h"
#include "tests/lib/machine/tx_rig.h"

enum { MIB = 1 << 20, LEVELS = 100 };

static uint8_t large[MIB];
static struct buf deepest;
static struct kv_view plain;
static size_t loaded, seeks;

static bool counting_get(struct kv_view *v, struct bytes key, uint64_t hash,
                         struct bytes *value)
{
    const bool found = plain.get(v, key, hash, value);

    if (found) loaded += value->len;
    return found;
}

static bool counting_seek(struct kv_view *v, struct bytes prefix, struct bytes from,
                          enum kv_direction direction, struct buf *key)
{
    seeks++;
    return plain.seek(v, prefix, from, direction, key);
}

static void keep_and_count(void)
{
    keep_tx();
    loaded = seeks = 0;
}

/* /c/c/c/..., and /c/z after it. */
static void plant_levels(int levels, unsigned flags)
{
    fresh();
    plain = state.view;
    state.view.get = counting_get;
    state.view.seek = counting_seek;
    buf_clear(&deepest);
    for (int i = 0; i < levels; i++) {
        buf_put_bytes_raw(&deepest, BYTES_LIT("/c"));
        t.level = LEVEL_0_3;
        IS(tx_create(&t, buf_bytes(&deepest), bytes_of(large, MIB), flags, &created), 0);
        keep_tx();
    }
    t.level = LEVEL_0_3;
    IS(create("/c/z", flags), 0);
    keep_and_count();
}

static void plant_chain(unsigned flags)
{
    plant_levels(LEVELS, flags);
}

static void missing_parents_are_created_without_loading_the_existing_ones(void)
{
    plant_chain(0);
    buf_put_bytes_raw(&deepest, BYTES_LIT("/x/y/z"));
    IS(tx_create(&t, buf_bytes(&deepest), BYTES_LIT(""), TX_PARENTS, &created), 0);
    IS(t.ops_count, 3);
    OK(loaded < 4 * MIB);
    keep_tx();
}

static void the_servers_own_nodes_get_parents_without_loading_the_existing_ones(void)
{
    plant_chain(0);
    buf_put_bytes_raw(&deepest, BYTES_LIT("/x/y/z"));
    OK(bookkeeping_make_parents(&t, buf_bytes(&deepest), NODE_STAYS));
    IS(t.ops_count, 2);
    OK(loaded < 4 * MIB);
    keep_tx();
}

static void a_long_climb_takes_several_steps(void)
{
    struct tree_walk w;
    struct node n;
    enum walk_step step;

    plant_chain(0);
    tree_walk_init(&w, &state.view, BYTES_LIT("/"), buf_bytes(&deepest));
    do {
        seeks = 0;
        step = tree_walk_step(&w, true, &n);
        OK(seeks <= WALK_CLIMB_LEVELS_MAX);
    } while (step == WALK_CLIMBED);
    IS(step, WALK_NODE);
    OK(bytes_equal(buf_bytes(&w.path), BYTES_LIT("/c/z")));
    tree_walk_fini(&w);
}

/* Runs a prefetch if the delete asks for one. No attempt and no step passes many levels. */
static int delete_chain(bool partly, struct tx_deleted *deleted)
{
    struct subtree_prefetches prefetches;

    subtree_prefetches_init(&prefetches, &state.view);
    t.prefetches = &prefetches;
    int err = tx_delete_tree(&t, BYTES_LIT("/c"), partly, deleted);

    OK(seeks < LEVELS / 4);
    if (err == ERR_PENDING) {
        subtree_prefetches_end(&prefetches);
        for (bool done = false; !done;) {
            seeks = 0;
            done = subtree_prefetches_step(&prefetches, STEP_NODES_MAX);
            OK(seeks < LEVELS / 4);
        }
        t.cost = seeks = 0;
        err = tx_delete_tree(&t, BYTES_LIT("/c"), partly, deleted);
        OK(seeks < LEVELS / 4);
    }
    subtree_prefetches_clear(&prefetches);
    keep_and_count();
    return err;
}

static void a_chain_is_deleted_in_small_steps(void)
{
    struct tx_deleted deleted = { .more = true };
    uint64_t nodes = 0;

    plant_chain(0);
    for (int steps = 0; deleted.more && steps < LEVELS; steps++) {
        IS(delete_chain(true, &deleted), 0);
        nodes += deleted.nodes;
    }
    IS(nodes, LEVELS + 1);
    OK(!exists("/c"));
}

static void an_atomic_delete_reads_a_chain_ahead(void)
{
    struct tx_deleted deleted;

    plant_chain(0);
    IS(delete_chain(false, &deleted), ERR_TOO_LARGE);
    plant_levels(DELETED_BYTES_MAX / MIB - 1, 0);
    IS(delete_chain(false, &deleted), 0);
    IS(deleted.nodes, DELETED_BYTES_MAX / MIB);
}

static void a_transient_chain_that_is_too_deep_is_kept_whole(void)
{
    plant_chain(TX_TRANSIENT);
    IS(tx_reclaim(&t, BYTES_LIT("/c")), ERR_NOT_EMPTY);
    IS(t.ops_count, 0);
    OK(loaded < 2 * WALK_DESCENT_BYTES_MAX);
}

int main(void)
{
    begin();
    TEST(missing_parents_are_created_without_loading_the_existing_ones);
    TEST(the_servers_own_nodes_get_parents_without_loading_the_existing_ones);
    TEST(a_long_climb_takes_several_steps);
    TEST(a_chain_is_deleted_in_small_steps);
    TEST(an_atomic_delete_reads_a_chain_ahead);
    TEST(a_transient_chain_that_is_too_deep_is_kept_whole);
    end();
    buf_fini(&created);
    buf_fini(&deepest);
    return tap_done();
}
