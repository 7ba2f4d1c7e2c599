/* t_transient.c -- transient nodes and lock delays in a single transaction. The rules that
 * need time and recipes are in tests/recipes/cleanup_test.lua and recipes/lock_test.lua. */
#include "core/base/errors.h"
#include "core/base/level.h"
#include "core/tree/lock_delay.h"
#include "core/tree/transient.h"
#include "tests/lib/machine/tx_rig.h"

enum { DELAY_MS = 5000 };

static void grant_at_level(uint32_t level)
{
    const struct tx_creation how = { .flags = TX_EPHEMERAL | TX_PARENTS | TX_TRANSIENT,
                                     .linger_ms = DELAY_MS };

    begin();
    t.level = level;
    IS(tx_create_as(&t, BYTES_LIT("/a/l/holder"), BYTES_LIT("1"), &how, &created), 0);
    keep_tx();
    t.level = level;
}

static enum node_life life_of(const char *path)
{
    struct node n = { 0 };

    OK(tx_read(&t, bytes_str(path), &n));
    return n.life;
}

static void a_touch_and_a_copy_make_nodes_persistent(void)
{
    uint64_t nodes;

    grant_at_level(LEVEL_0_3);
    IS(tx_copy(&t, BYTES_LIT("/a/l"), BYTES_LIT("/a/copy"), &nodes), 0);
    IS(life_of("/a"), NODE_STAYS);
    IS(life_of("/a/copy"), NODE_STAYS);
    IS(life_of("/a/l"), NODE_TRANSIENT);
    IS(tx_touch(&t, BYTES_LIT("/a/l")), 0);
    IS(life_of("/a/l"), NODE_STAYS);
    keep_tx();
    end();
}

static char record[LOCK_DELAY_PATH_BYTES];

static uint64_t delay_of(const char *path)
{
    return lock_delay_left_ms(&t, bytes_str(path), record);
}

/* Gives the record of "/a" the name of the record of "/b", as if their public hashes were equal. */
static void a_path_with_the_same_hash_neither_starts_nor_prevents_a_delay(void)
{
    char of_b[LOCK_DELAY_PATH_BYTES], data[40];
    struct node n;

    begin();
    lock_delay_start(&t, BYTES_LIT("/a"), 9000);
    lock_delay_start(&t, BYTES_LIT("/b"), 9000);
    IS(delay_of("/b"), 9000);
    memcpy(of_b, record, sizeof of_b);
    IS(delay_of("/a"), 9000);
    OK(node_find(&t.over.view, bytes_str(record), &n));
    snprintf(data, sizeof data, "%.*s", (int) n.data.len, (const char *) n.data.ptr);
    t.reserved_allowed = true;
    IS(tx_set(&t, bytes_str(of_b), bytes_str(data), -1), 0);
    IS(delay_of("/b"), 0);
    lock_delay_start(&t, BYTES_LIT("/b"), 2000);
    IS(delay_of("/b"), 2000);
    OK(strcmp(record, of_b) != 0);
    IS(tx_set(&t, bytes_str(of_b), (struct bytes){ 0 }, -1),
       0); /* as release 0.3.0 writes it */
    IS(delay_of("/b"), 9000);
    STR(record, of_b);
    end();
}

/* A cell for each release would leave a tombstone that the leader has to pass later. */
static void a_release_does_not_move_the_expiry_cell(void)
{
    struct node before, after;

    grant_at_level(LEVEL_0_3);
    OK(tx_read(&t, BYTES_LIT("/a/l"), &before));
    t.clock_ms += 1000;
    IS(tx_delete(&t, BYTES_LIT("/a/l/holder"), -1), 0);
    OK(tx_read(&t, BYTES_LIT("/a/l"), &after));
    IS(after.expires, before.expires);
    IS(after.used_ms, before.used_ms + 1000);
    IS(delay_of("/a/l/holder"), 0);
    end();
}

static void a_delay_starts_despite_a_full_disk_and_all_limits(void)
{
    for (int recursive = 0; recursive <= 1; recursive++) {
        struct tx_deleted deleted;

        grant_at_level(LEVEL_0_3);
        t.session = 0;
        t.full = true;
        t.limits.nodes = t.ops_max = 1;
        IS(recursive ? tx_delete_tree(&t, BYTES_LIT("/a"), false, &deleted)
                     : tx_delete(&t, BYTES_LIT("/a/l/holder"), -1),
           0);
        keep_tx();
        IS(delay_of("/a/l/holder"), DELAY_MS);
        end();
    }
}

static void the_directory_of_a_grant_is_no_guard(void)
{
    begin();
    t.level = LEVEL_0_3;
    IS(create("/lock/holder", TX_EPHEMERAL | TX_TRANSIENT | TX_PARENTS), 0);
    IS(tx_guard(&t, BYTES_LIT("/lock/holder"), t.zxid), 0);
    IS(tx_guard(&t, BYTES_LIT("/lock"), t.zxid), ERR_GUARD_FAILED);
    end();
}

int main(void)
{
    seed = tap_seed(1);
    TEST(the_directory_of_a_grant_is_no_guard);
    TEST(a_touch_and_a_copy_make_nodes_persistent);
    TEST(a_release_does_not_move_the_expiry_cell);
    TEST(a_path_with_the_same_hash_neither_starts_nor_prevents_a_delay);
    TEST(a_delay_starts_despite_a_full_disk_and_all_limits);
    buf_fini(&created);
    return tap_done();
}
