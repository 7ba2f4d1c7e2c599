/* t_tx_meter.c -- small operations on large nodes are charged, limited and split into steps. */
#include <stdio.h>
#include <stdlib.h>

#include "core/base/errors.h"
#include "core/kv/place.h"
#include "core/tree/sequence.h"
#include "core/tree/tx_acl.h"
#include "core/tree/tx_meter.h"
#include "core/tree/containers.h"
#include "tests/lib/machine/tx_large_rig.h"

static void children_of_a_large_parent_are_limited_by_its_size(void)
{
    int count = 0;

    fresh();
    plant("/p", 0, 0);
    enlarge("/p", MIB);
    t.ops_max = CALL_OPS_MAX;
    while (tx_create(&t, child("/p", count), BYTES_LIT(""), 0, &created) == 0) count++;
    IS(count, TX_COST_MAX / MIB + 1);
    OK(t.why.len > 0);
}

static void large_parents_in_rotation_cost_more_than_one(void)
{
    enum { PARENTS = 12 };
    char parents[PARENTS][16];
    int count = 0;

    fresh();
    for (int i = 0; i < PARENTS; i++) {
        snprintf(parents[i], sizeof parents[i], "/p%d", i);
        plant(parents[i], 0, 0);
        enlarge(parents[i], MIB);
    }
    t.ops_max = CALL_OPS_MAX;
    while (tx_create(&t, child(parents[count % PARENTS], count), BYTES_LIT(""), 0,
                     &created) == 0)
        count++;
    OK(count > TX_COST_MAX / MIB / 4 && count < TX_COST_MAX / MIB / 3);
    begin_tx(t.zxid);
    for (int i = 0; i < (int) MULTI_OPS_MAX; i++) {
        const char *parent =
            parents[i * PARENTS / (int) MULTI_OPS_MAX]; /* one after the other */

        OK(tx_create(&t, child(parent, i), BYTES_LIT(""), 0, &created) == 0);
    }
}

static void a_nested_call_pays_for_the_rotation_of_its_caller(void)
{
    enum { PARENTS = 6 };
    struct tx inner;

    fresh();
    plant("/p", PARENTS, MIB);
    for (int i = 0; i < PARENTS; i++) IS(tx_touch(&t, child("/p", i)), 0);
    tx_begin_inside(&inner, &t);
    IS(tx_touch(&inner, child("/p", 0)), 0);
    OK(inner.cost - t.cost >= COST_OF_UNCACHED_BYTE * MIB);
    tx_fini(&inner);
}

static void a_sequence_counter_that_is_high_enough_still_costs_its_node(void)
{
    int count = 0;

    fresh();
    plant("/p", 0, 0);
    enlarge("/p", MIB);
    while (count < 1000 && tx_raise_sequence(&t, BYTES_LIT("/p"), 0) == 0) count++;
    IS(count, TX_LOADED_BYTES_MAX / MIB);
}

static void a_copy_pays_for_the_ephemeral_nodes_that_it_skips(void)
{
    uint64_t nodes;

    fresh();
    plant("/p", 0, 0);
    IS(tx_create(&t, BYTES_LIT("/p/e"), bytes_of(large, MIB), TX_EPHEMERAL, &created), 0);
    keep_tx();
    IS(tx_copy(&t, BYTES_LIT("/p"), BYTES_LIT("/q"), &nodes), 0);
    IS(nodes, 1);
    OK(t.cost >= TX_COST_MAX / TX_LOADED_BYTES_MAX * MIB);
}

static void a_full_multi_below_the_largest_parent_is_served(void)
{
    fresh();
    plant("/p", 0, 0);
    enlarge("/p", MIB);
    for (int i = 0; i < (int) MULTI_OPS_MAX; i++) {
        OK(tx_create(&t, child("/p", i), BYTES_LIT(""), 0, &created) == 0);
    }
}

static void a_child_changes_the_counters_of_a_large_parent_and_not_its_data(void)
{
    const uint8_t *first;
    struct node n;

    fresh();
    plant("/p", 0, 0);
    enlarge("/p", MIB);
    IS(create("/p/a", 0), 0);
    OK(tx_read(&t, BYTES_LIT("/p"), &n));
    first = n.data.ptr;
    IS(create("/p/b", 0), 0);
    OK(tx_read(&t, BYTES_LIT("/p"), &n));
    OK(n.data.ptr == first);
    IS(n.children, 2);
    OK(bytes_equal(n.data, bytes_of(large, MIB)));
    kv_overlay_check(&t.over);
}

static void put_joined(struct kv_overlay *o, struct bytes key, struct bytes head,
                       struct bytes tail, uint64_t stamp)
{
    struct kv_place at;

    kv_locate(o, key, &at);
    kv_put_at(o, &at, head, tail, stamp);
}

/* Servers of earlier releases store the whole cell, and must compute the same digest. */
static void a_joined_put_has_the_digest_of_a_whole_one(void)
{
    struct kv_overlay whole, joined;
    struct bytes value;

    kv_overlay_init(&whole, NULL, 1);
    kv_overlay_init(&joined, NULL, 2);
    whole.digesting = joined.digesting = true;
    kv_put(&whole, BYTES_LIT("k"), BYTES_LIT("old tail"), 1);
    kv_put(&whole, BYTES_LIT("k"), BYTES_LIT("new tail"), 2);
    kv_put(&whole, BYTES_LIT("k"), BYTES_LIT("longer tail"), 3);
    put_joined(&joined, BYTES_LIT("k"), BYTES_LIT("old"), BYTES_LIT(" tail"), 1);
    OK(kv_get(&joined.view, BYTES_LIT("k"), &value));
    put_joined(&joined, BYTES_LIT("k"), BYTES_LIT("new"), bytes_of(value.ptr + 3, 5), 2);
    put_joined(&joined, BYTES_LIT("k"), BYTES_LIT("longer"), bytes_of(value.ptr + 3, 5), 3);
    OK(joined.digest == whole.digest);
    kv_overlay_check(&joined);
    kv_overlay_fini(&whole);
    kv_overlay_fini(&joined);
}

static void touching_large_nodes_is_limited_by_the_memory_that_they_take(void)
{
    int count = 0;

    fresh();
    plant("/p", 40, MIB);
    while (tx_touch(&t, child("/p", count)) == 0) count++;
    IS(count, TX_HELD_BYTES_MAX / MIB);
    begin_tx(t.zxid);
    t.full = true;
    for (count = 0; tx_touch(&t, child("/p", count)) == 0;) count++;
    IS(count, TX_HELD_BYTES_FULL_MAX / MIB);
    begin_tx(t.zxid);
    t.full = t.flush_is_behind = true;
    for (count = 0; tx_touch(&t, child("/p", count)) == 0;) count++;
    IS(count, TX_HELD_BYTES_BEHIND_MAX / MIB);
}

static int touch_nested_until_rejected(bool is_full)
{
    int count = 0, err = 0;
    struct tx inner;

    fresh();
    plant("/p", 70, MIB);
    t.full = is_full;
    for (; err == 0 && count < 70; count++) {
        tx_begin_inside(&inner, &t);
        IS(tx_touch(&inner, child("/p", count)), 0);
        err = tx_join(&t, &inner);
        tx_fini(&inner);
    }
    IS(err, ERR_TOO_LARGE);
    return count;
}

static void nested_transactions_are_limited_together(void)
{
    IS(touch_nested_until_rejected(false), 2 * TX_HELD_BYTES_MAX / MIB);
    IS(touch_nested_until_rejected(true),
       (TX_HELD_BYTES_FULL_MAX + TX_HELD_BYTES_BEHIND_MAX) / MIB);
}

static void conditions_pay_for_the_nodes_that_they_load(void)
{
    int checks = 0, guards = 0;

    fresh();
    plant("/p", 1, MIB);
    while (checks < 1000 && tx_check(&t, BYTES_LIT("/p/0"), -1) == 0) checks++;
    IS(checks, TX_LOADED_BYTES_MAX / MIB);
    begin_tx(t.zxid);
    while (guards < 1000 && tx_guard(&t, BYTES_LIT("/p/0"), ZXID) == 0) guards++;
    IS(guards, checks);
}

static void an_expensive_subtree_is_rejected_before_anything_changes(void)
{
    struct tx_deleted deleted;
    uint64_t copied;

    fresh();
    plant("/p", 1200, 0);
    enlarge("/p", MIB);
    IS(tx_delete_tree(&t, BYTES_LIT("/p"), false, &deleted), ERR_TOO_LARGE);
    IS(t.ops_count + t.over.count, 0);
    begin_tx(t.zxid);
    IS(tx_copy(&t, BYTES_LIT("/p"), BYTES_LIT("/q"), &copied), ERR_TOO_LARGE);
    IS(t.ops_count + t.over.count, 0);
}

static void an_expensive_subtree_is_deleted_in_steps(void)
{
    struct tx_deleted deleted = { .more = true };
    int steps = 0;

    fresh();
    plant("/p", 1200, 0);
    enlarge("/p", MIB);
    for (; deleted.more && steps < 100; steps++) {
        IS(tx_delete_tree(&t, BYTES_LIT("/p"), true, &deleted), 0);
        OK(t.cost <= TX_STEP_COST_MAX + 11 * MIB);
        keep_tx();
    }
    OK(!exists("/p"));
}

static void many_cheap_transactions_add_up_to_work_of_the_iteration(void)
{
    uint64_t work = 0;

    fresh();
    plant("/p", 0, 0);
    enlarge("/p", COST_OF_TURN_WORK / 4);
    t.cost_remainder = 0;
    for (int i = 0; i < 40; i++) {
        t.work = &work;
        IS(tx_create(&t, child("/p", i), BYTES_LIT(""), 0, &created), 0);
        keep_tx();
    }
    IS(work, 10);
}

static void a_new_acl_costs_more_than_a_change_in_place(void)
{
    fresh();
    plant("/p", 0, 0);
    enlarge("/p", MIB);
    t.level = LEVEL_0_3;
    tx_append_acl(&t, BYTES_LIT("/p"), (struct node_acl){ .list = bytes_of(large, 10) });
    OK(t.cost >= COST_OF_LOADED_BYTE * MIB);
}

static void a_deleted_acl_costs_more_than_data(void)
{
    enum { ACL_BYTES = 16000 };

    fresh();
    plant("/p", 0, 0);
    t.level = LEVEL_0_3;
    tx_append_acl(&t, BYTES_LIT("/p"),
                  (struct node_acl){ .list = bytes_of(large, ACL_BYTES) });
    keep_tx();
    IS(tx_delete(&t, BYTES_LIT("/p"), -1), 0);
    OK(t.cost >= 3 * COST_OF_LOADED_BYTE * ACL_BYTES);
}

static bool has_done_work(const void *limit)
{
    return *t.work >= *(const uint64_t *) limit;
}

/* The deadline passes after the first short walk, or after all nodes are listed. */
static void the_deadline_ends_each_phase_of_a_large_deletion(void)
{
    enum { NODES = 5000 };
    static const uint64_t limits[] = { 1, NODES };
    struct tx_deleted deleted;

    for (size_t i = 0; i < 2; i++) {
        uint64_t work = 0;

        fresh();
        plant("/p", NODES, 0);
        t.work = &work;
        t.is_late = has_done_work;
        t.late_context = &limits[i];
        IS(tx_delete_tree(&t, BYTES_LIT("/p"), false, &deleted), ERR_TOO_LARGE);
        IS(t.ops_count, 0);
        IS(work >= NODES, limits[i] == NODES);
        t.is_late = NULL;
        t.work = NULL;
    }
}

static void a_deletion_pays_for_the_lock_delays_that_it_starts(void)
{
    const struct tx_creation how = { .flags = TX_EPHEMERAL, .linger_ms = 1000 };
    struct tx_deleted deleted;

    fresh();
    plant("/p", 0, 0);
    for (int i = 0; i < 5000; i++) {
        OK(tx_create_as(&t, child("/p", i), BYTES_LIT(""), &how, &created) == 0);
        if (i % 500 == 499) keep_tx();
    }
    t.session = 0;
    IS(tx_delete_tree(&t, BYTES_LIT("/p"), false, &deleted), ERR_TOO_LARGE);
    IS(t.ops_count, 0);
    begin_tx(t.zxid);
    t.session = 0;
    IS(tx_delete(&t, child("/p", 0), -1), 0);
    OK(t.cost >= COST_OF_LOCK_DELAY);
    begin_tx(t.zxid); /* the holder starts no delay */
    IS(tx_delete_tree(&t, BYTES_LIT("/p"), false, &deleted), 0);
}

static bool is_child(const struct permission_request *who, struct bytes path)
{
    (void) who;
    return path.len > 2;
}

static bool may_read_parent(const struct permission_request *who, unsigned right,
                            struct bytes path)
{
    return right == PERMISSION_READ && !is_child(who, path);
}

static void a_denial_keeps_only_the_start_of_an_overlong_path(void)
{
    struct permission_request who = { .may = may_read_parent };

    OK(!permission_check(&who, PERMISSION_READ, bytes_of(large, MIB)));
    IS(who.denied_at.len, LONG_PATH_BYTES_MAX + 1);
    buf_fini(&who.denied_at);
}

static void passing_over_hidden_children_ends_in_a_denial(void)
{
    struct permission_request who = { .may = may_read_parent, .hides = is_child };
    int listings = 0;

    fresh();
    plant("/p", 1024, 0);
    t.who = &who;
    for (; who.denied == 0 && listings < 100; listings++) {
        OK(!tx_child_next(&t, BYTES_LIT("/p"), BYTES_LIT(""), KV_FORWARD, &created));
    }
    IS(listings, TX_COST_MAX / COST_OF_HIDDEN_NODE / 1024 + 1);
    buf_fini(&who.denied_at);
}

static void a_longer_sequence_number_waits_until_it_sorts_last(void)
{
    fresh();
    plant("/q", 0, 0);
    t.level = LEVEL_0_3;
    IS(tx_raise_sequence(&t, BYTES_LIT("/q"), SEQUENCE_RAISE_MAX), 0);
    IS(create("/q/job-", TX_SEQUENTIAL), 0);
    IS(create("/q/job-", TX_SEQUENTIAL), ERR_TOO_LARGE);
    IS(tx_delete(&t, BYTES_LIT("/q/job-9999999999"), -1), 0);
    IS(create("/q/other", 0), 0);
    IS(create("/q/job-", TX_SEQUENTIAL), 0);
    IS(create("/q/job-", TX_SEQUENTIAL), 0);
    OK(exists("/q/job-10000000002"));
}

static void a_long_sequence_number_pays_for_the_sibling_that_it_is_compared_with(void)
{
    fresh();
    plant("/q", 0, 0);
    OK(tx_create(&t, BYTES_LIT("/q/z"), bytes_of(large, sizeof large), 0, &created) == 0);
    keep_tx();
    t.level = LEVEL_0_3;
    IS(tx_raise_sequence(&t, BYTES_LIT("/q"), SEQUENCE_RAISE_MAX), 0);
    IS(create("/q/a", TX_SEQUENTIAL), 0);
    OK(t.cost < sizeof large);
    IS(create("/q/b", TX_SEQUENTIAL), 0);
    OK(t.cost > sizeof large);
}

static void a_resumed_cleanup_pays_for_the_nodes_that_it_keeps(void)
{
    struct buf record = { 0 };

    fresh();
    plant("/p", 20, MIB - 100);
    for (int i = 0; i < 20; i++) buf_put_bytes(&record, child("/p", i));
    containers_resume(&t, BYTES_LIT(TREE_EMPTIED "/1"),
                      &(struct node){ .data = buf_bytes(&record) });
    tx_finish(&t);
    OK(t.cost >= TX_STEP_COST_MAX && t.cost < 2 * TX_STEP_COST_MAX);
    OK(exists(TREE_EMPTIED));
    buf_fini(&record);
}

static void loads_from_the_database_end_a_step_even_without_a_charge(void)
{
    struct kv_far far = { .bytes = 5 * TX_HELD_BYTES_MAX };

    fresh();
    t.over.view.far = &far;
    tx_reset(&t);
    OK(!tx_step_is_full(&t));
    far.bytes += TX_HELD_BYTES_MAX;
    OK(tx_step_is_full(&t));
    t.over.view.far = NULL;
}

static void large_loads_are_spread_over_attempts_that_still_end(void)
{
    struct kv_far far = { .bytes = TX_HELD_BYTES_MAX };
    const struct kv_view view = { .far = &far };

    for (uint32_t tries = 0; tries <= IO_BUDGET_BYTES_TRIES; tries++) {
        const struct io_budget budget = io_budget_of(&view, tries);

        far.bytes += 2 * REQUEST_BYTES_MAX;
        OK(!io_budget_is_exhausted(&budget));
        far.bytes += TX_HELD_BYTES_MAX / 4;
        OK(io_budget_is_exhausted(&budget) == (tries < IO_BUDGET_BYTES_TRIES));
    }
}

static bool (*seek_in_memory)(struct kv_view *, struct bytes, struct bytes,
                              enum kv_direction, struct buf *);

static bool seek_slowly(struct kv_view *v, struct bytes prefix, struct bytes from,
                        enum kv_direction direction, struct buf *key)
{
    v->far->took_us += 1000;
    v->far->slow_seeks_us += 1000;
    return seek_in_memory(v, prefix, from, direction, key);
}

static void passing_over_large_hidden_children_ends_in_a_denial_early(void)
{
    struct permission_request who = { .may = may_read_parent, .hides = is_child };
    struct kv_far far = { 0 };

    fresh();
    plant("/p", TX_LOADED_BYTES_MAX / MIB / 2 + 16, MIB - 100);
    t.who = &who;
    t.over.view.far = &far;
    seek_in_memory = t.over.view.seek;
    t.over.view.seek = seek_slowly;
    OK(!tx_child_next(&t, BYTES_LIT("/p"), BYTES_LIT(""), KV_FORWARD, &created));
    OK(bytes_equal(buf_bytes(&who.denied_at), BYTES_LIT("/p/*")));
    t.over.view.seek = seek_in_memory;
    t.over.view.far = NULL;
    buf_fini(&who.denied_at);
}

static void a_transaction_passes_the_nodes_that_it_has_deleted_once(void)
{
    struct tx_deleted deleted;
    int searches = 0, code = 0;

    fresh();
    plant("/d", 1000, 0);
    IS(tx_delete_tree(&t, BYTES_LIT("/d"), false, &deleted), 0);
    IS(create("/d", 0), 0);
    IS(create("/d/z", 0), 0);
    const uint64_t passed_before = t.over.marks_passed;

    for (; code == 0 && searches < 500; searches++) {
        OK(node_child_next(&t.over.view, BYTES_LIT("/d"), BYTES_LIT(""), KV_FORWARD,
                           &created));
        code = tx_touch(&t, BYTES_LIT("/d/z"));
    }
    IS(code, 0);
    IS(t.over.marks_passed - passed_before, 1000);
}

static void a_walk_ends_early_if_its_seeks_are_slow(void)
{
    struct kv_far far = { .slow_seeks_us = 5 * TX_SLOW_SEEKS_US_MAX };
    struct tx_deleted deleted;

    fresh();
    plant("/p", 400, 0);
    t.over.view.far = &far;
    seek_in_memory = t.over.view.seek;
    t.over.view.seek = seek_slowly;
    keep_tx();
    IS(tx_delete_tree(&t, BYTES_LIT("/p"), true, &deleted), 0);
    OK(deleted.more && deleted.nodes < STEP_NODES_MAX / 10);
    keep_tx();
    IS(tx_delete_tree(&t, BYTES_LIT("/p"), false, &deleted), ERR_TOO_LARGE);
    IS(tx_slow_seeks_us(&t), TX_SLOW_SEEKS_US_MAX + 1000);
    OK(!tx_step_is_full(&t)); /* it has made no progress */
    IS(tx_delete_tree(&t, BYTES_LIT("/p"), true, &deleted), 0);
    far.slow_seeks_us += TX_SLOW_SEEKS_US_MAX / 16;
    OK(deleted.nodes > 0 && tx_step_is_full(&t));
    t.over.view.seek = seek_in_memory;
    t.over.view.far = NULL;
}

static void each_change_pays_for_a_deep_path_but_a_full_multi_still_fits(void)
{
    static char path[1024];

    fresh();
    for (size_t len = 2; len <= 1000; len += 2) {
        strcpy(path + len - 2, "/a");
        plant(path, 0, 0);
    }
    IS(create_until_rejected(path), MULTI_OPS_MAX);
    OK(t.cost > TX_COST_MAX / 8);
}

int main(void)
{
    for (size_t i = 0; i < sizeof large; i++) large[i] = (uint8_t) (i % 251);
    begin();
    TEST(children_of_a_large_parent_are_limited_by_its_size);
    TEST(large_parents_in_rotation_cost_more_than_one);
    TEST(a_nested_call_pays_for_the_rotation_of_its_caller);
    TEST(a_sequence_counter_that_is_high_enough_still_costs_its_node);
    TEST(a_long_sequence_number_pays_for_the_sibling_that_it_is_compared_with);
    TEST(a_copy_pays_for_the_ephemeral_nodes_that_it_skips);
    TEST(a_full_multi_below_the_largest_parent_is_served);
    TEST(a_child_changes_the_counters_of_a_large_parent_and_not_its_data);
    TEST(a_joined_put_has_the_digest_of_a_whole_one);
    TEST(touching_large_nodes_is_limited_by_the_memory_that_they_take);
    TEST(nested_transactions_are_limited_together);
    TEST(conditions_pay_for_the_nodes_that_they_load);
    TEST(an_expensive_subtree_is_rejected_before_anything_changes);
    TEST(an_expensive_subtree_is_deleted_in_steps);
    TEST(many_cheap_transactions_add_up_to_work_of_the_iteration);
    TEST(a_new_acl_costs_more_than_a_change_in_place);
    TEST(a_deleted_acl_costs_more_than_data);
    TEST(a_deletion_pays_for_the_lock_delays_that_it_starts);
    TEST(the_deadline_ends_each_phase_of_a_large_deletion);
    TEST(a_denial_keeps_only_the_start_of_an_overlong_path);
    TEST(passing_over_hidden_children_ends_in_a_denial);
    TEST(a_longer_sequence_number_waits_until_it_sorts_last);
    TEST(a_resumed_cleanup_pays_for_the_nodes_that_it_keeps);
    TEST(loads_from_the_database_end_a_step_even_without_a_charge);
    TEST(large_loads_are_spread_over_attempts_that_still_end);
    TEST(passing_over_large_hidden_children_ends_in_a_denial_early);
    TEST(a_transaction_passes_the_nodes_that_it_has_deleted_once);
    TEST(a_walk_ends_early_if_its_seeks_are_slow);
    TEST(each_change_pays_for_a_deep_path_but_a_full_multi_still_fits);
    end();
    buf_fini(&created);
    return tap_done();
}
