/* t_tombstones.c -- a cell that comes and goes between two flushes leaves no tombstone.
 *
 * A tombstone takes memory in the database's index until it is compacted, and no quota counts it.
 * Method: operations are applied to an overlay that stands for the unflushed changes. */
#include "core/tree/node_lease.h"
#include "tests/lib/machine/tx_rig.h"

static struct kv_overlay unflushed;

static void apply(struct op op)
{
    const struct tree_context c = { .zxid = ZXID, .clock_ms = clock_ms, .tally = &tally };

    tree_apply(&unflushed, &c, &op);
    kv_overlay_check(&unflushed);
    clock_ms++;
}

static void flush(void)
{
    kv_overlay_move(&unflushed, &state, ZXID);
    tree_check(&state.view);
}

static size_t tombstones(void)
{
    struct kv_change change;
    size_t count = 0;

    for (const struct list *at = NULL; kv_overlay_step(&unflushed, &at, &change);)
        count += change.value.ptr == NULL;
    return count;
}

static void renewals_leave_only_that_of_the_flushed_expiry(void)
{
    const struct bytes path = BYTES_LIT("/renewed");

    apply(
        (struct op){ .kind = OP_CREATE, .path = path, .life = NODE_TTL, .life_ms = 1000 });
    flush();
    for (int i = 0; i < 100; i++)
        apply((struct op){ .kind = i % 2 ? OP_TOUCH : OP_SET, .path = path });
    IS(tombstones(), 1);
    flush();
}

static void short_lived_nodes_of_every_life_leave_none(void)
{
    static const enum node_life lives[] = { NODE_STAYS, NODE_CONTAINER, NODE_TTL,
                                            NODE_TRANSIENT, NODE_GRACE_CONTAINER };
    const struct bytes parent = BYTES_LIT("/parent"), child = BYTES_LIT("/parent/child");

    for (size_t i = 0; i < sizeof lives / sizeof *lives; i++) {
        apply((struct op){ .kind = OP_CREATE,
                           .path = parent,
                           .life = lives[i],
                           .life_ms = lives[i] == NODE_TTL ? 1000 : 0 });
        apply((struct op){ .kind = OP_CREATE,
                           .path = child,
                           .owner = SESSION,
                           .life = NODE_LEASED,
                           .life_ms = node_lease_pack(1000, 0) });
        apply((struct op){ .kind = OP_DELETE, .path = child });
        apply((struct op){ .kind = OP_DELETE, .path = parent });
        IS(tombstones(), 0);
    }
    flush();
}

static void a_removed_quota_leaves_one_only_if_it_was_flushed(void)
{
    const struct op removal = { .kind = OP_QUOTA, .path = BYTES_LIT("/limited") };
    const struct op quota = { .kind = OP_QUOTA, .path = removal.path, .nodes_max = 5 };

    apply(quota);
    apply(quota);
    apply(removal);
    IS(tombstones(), 0);
    apply(quota);
    flush();
    for (int i = 0; i < 2; i++) {
        apply(quota);
        apply(removal);
        IS(tombstones(), 1);
    }
    flush();
}

int main(void)
{
    seed = tap_seed(1);
    begin();
    kv_overlay_init(&unflushed, &state.view, seed);
    unflushed.settled = true;
    TEST(renewals_leave_only_that_of_the_flushed_expiry);
    TEST(short_lived_nodes_of_every_life_leave_none);
    TEST(a_removed_quota_leaves_one_only_if_it_was_flushed);
    kv_overlay_fini(&unflushed);
    end();
    return tap_done();
}
