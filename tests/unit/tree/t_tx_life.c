/* t_tx_life.c -- what ends a node beside a delete: containers, TTLs, nodes that linger; and
 * what counts: quotas. Method: hand-made changes for each rule. */
#include "core/base/errors.h"
#include "core/base/level.h"
#include "core/session/session.h"
#include "core/tree/quota.h"
#include "core/tree/tx_acl.h"
#include "tests/lib/machine/tx_rig.h"

static int create_as(const char *path, unsigned flags, uint64_t ttl_ms, uint64_t linger_ms)
{
    const struct tx_creation how = { .flags = flags, .ttl_ms = ttl_ms, .linger_ms = linger_ms };

    return tx_create_as(&t, bytes_str(path), BYTES_LIT("data"), &how, &created);
}

static int del(const char *path)
{
    return tx_delete(&t, bytes_str(path), -1);
}

static uint64_t expires(const char *path)
{
    struct node n = { 0 };

    OK(tx_read(&t, bytes_str(path), &n));
    return n.expires;
}

/* -- Leases --------------------------------------------------------------------------- */

static void a_lease_needs_an_ephemeral_node(void)
{
    struct tx_creation how = { .lease_ms = 1000 };

    fresh();
    t.level = LEVEL_0_3;
    IS(tx_create_as(&t, BYTES_LIT("/l"), BYTES_LIT(""), &how, &created), ERR_BAD_OPTION);
    how.flags = TX_EPHEMERAL;
    how.lease_ms = TTL_MS_MAX + 1;
    IS(tx_create_as(&t, BYTES_LIT("/l"), BYTES_LIT(""), &how, &created), ERR_BAD_OPTION);
    how.lease_ms = TTL_MS_MAX;
    IS(tx_create_as(&t, BYTES_LIT("/l"), BYTES_LIT(""), &how, &created), 0);
}

/* -- Containers ----------------------------------------------------------------------- */

static void a_container_goes_with_its_last_child(void)
{
    fresh();
    IS(create("/c", TX_CONTAINER), 0);
    IS(create("/c/a", 0), 0);
    IS(create("/c/b", 0), 0);
    keep_tx();
    IS(del("/c/a"), 0);
    keep_tx();
    OK(exists("/c"));
    IS(del("/c/b"), 0);
    keep_tx();
    OK(!exists("/c"));
    OK(exists("/"));
}

static void a_container_that_never_had_a_child_stays(void)
{
    fresh();
    IS(create("/d", TX_CONTAINER), 0);
    IS(create("/d/c", TX_CONTAINER), 0);
    IS(create("/e", 0), 0);
    keep_tx();
    IS(del("/e"), 0);
    keep_tx();
    OK(exists("/d/c"));
}

static void containers_go_upwards_as_far_as_they_are_left_empty(void)
{
    fresh();
    IS(create("/p", 0), 0);
    IS(create("/p/c", TX_CONTAINER), 0);
    IS(create("/p/c/d", TX_CONTAINER), 0);
    IS(create("/p/c/d/e", TX_CONTAINER), 0);
    IS(create("/p/c/d/e/f", 0), 0);
    keep_tx();
    IS(del("/p/c/d/e/f"), 0);
    keep_tx();
    OK(!exists("/p/c"));
    OK(exists("/p")); /* no container */
}

static void a_transaction_may_take_the_last_child_and_put_another(void)
{
    fresh();
    IS(create("/c", TX_CONTAINER), 0);
    IS(create("/c/a", 0), 0);
    keep_tx();
    IS(del("/c/a"), 0);
    IS(create("/c/b", 0), 0);
    keep_tx();
    OK(exists("/c/b"));
}

static void a_container_made_anew_in_the_transaction_stays(void)
{
    fresh();
    IS(create("/c", TX_CONTAINER), 0);
    IS(create("/c/a", 0), 0);
    keep_tx();
    IS(del("/c/a"), 0);
    IS(del("/c"), 0);
    IS(create("/c", TX_CONTAINER), 0);
    keep_tx();
    OK(exists("/c"));
}

/* -- TTL ------------------------------------------------------------------------------ */

static void a_ttl_counts_from_the_newest_change(void)
{
    fresh();
    IS(create_as("/t", 0, 500, 0), 0);
    IS(expires("/t"), 1500);
    keep_tx();
    IS(tally.expires_first, 1500);
    clock_ms = 1200;
    begin_tx(ZXID + 2);
    IS(tx_set(&t, BYTES_LIT("/t"), BYTES_LIT("new"), -1), 0);
    IS(expires("/t"), 1700);
    keep_tx();
    clock_ms = 1300;
    begin_tx(ZXID + 4);
    IS(tx_touch(&t, BYTES_LIT("/t")), 0);
    IS(expires("/t"), 1800);
    keep_tx();
}

static void a_touch_changes_mtime_and_nothing_else(void)
{
    struct node before, after;

    fresh();
    IS(create("/a", 0), 0);
    keep_tx();
    OK(tx_read(&t, BYTES_LIT("/a"), &before));
    t.time_ms += 5;
    IS(tx_touch(&t, BYTES_LIT("/a")), 0);
    OK(tx_read(&t, BYTES_LIT("/a"), &after));
    OK(after.mtime == t.time_ms && before.mtime < after.mtime);
    IS(after.version, before.version);
    OK(after.mzxid == before.mzxid);
    OK(bytes_equal(after.data, BYTES_LIT("data")));
    IS(tx_touch(&t, BYTES_LIT("/none")), ERR_NO_NODE);
}

static void a_ttl_node_does_not_expire_while_it_has_children(void)
{
    fresh();
    IS(create_as("/t", 0, 500, 0), 0);
    IS(create("/t/a", 0), 0);
    IS(create("/t/b", 0), 0);
    IS(expires("/t"), 0);
    keep_tx();
    clock_ms = 9000;
    begin_tx(ZXID + 2);
    IS(del("/t/a"), 0);
    IS(expires("/t"), 0);
    IS(tx_set(&t, BYTES_LIT("/t"), BYTES_LIT("new"), -1), 0);
    IS(expires("/t"), 0);
    IS(del("/t/b"), 0);
    IS(expires("/t"), 9500); /* from when its last child went: it is no surprise */
    keep_tx();
}

static void what_ends_a_node_is_one_thing(void)
{
    fresh();
    IS(create_as("/a", TX_CONTAINER, 5, 0), ERR_BAD_OPTION);
    IS(create_as("/a", TX_EPHEMERAL, 5, 0), ERR_BAD_OPTION);
    IS(create("/a", TX_EPHEMERAL | TX_CONTAINER), ERR_BAD_OPTION);
    IS(create_as("/a", 0, 0, 5), ERR_BAD_OPTION);
    IS(create_as("/a", 0, TTL_MS_MAX + 1, 0), ERR_BAD_OPTION);
    IS(create_as("/a", TX_EPHEMERAL, 0, LINGER_MS_MAX + 1), ERR_BAD_OPTION);
    IS(create_as("/a", TX_EPHEMERAL, 0, LINGER_MS_MAX), 0);
    keep_tx();
}

/* -- Lingering ------------------------------------------------------------------------ */

enum { OWNER = 90 };

static void with_owner(void)
{
    fresh();
    t.zxid = OWNER;
    IS(session_open(&t, 5000, BYTES_LIT("0123456789abcdef")), 0);
    keep_tx();
    begin_tx(ZXID);
    t.session = OWNER;
    IS(create("/l", 0), 0);
    IS(create_as("/l/holder", TX_EPHEMERAL, 0, 700), 0);
    IS(create("/l/plain", TX_EPHEMERAL), 0);
    keep_tx();
}

static int close_session(uint64_t id, bool expired)
{
    struct buf last = { 0 };
    const int code = session_close(&t, id, expired, SIZE_MAX, &last);

    buf_fini(&last);
    return code;
}

static void a_name_lingers_when_its_owner_expires(void)
{
    struct node n;

    with_owner();
    IS(close_session(OWNER, true), 0);
    keep_tx();
    OK(!exists("/l/plain"));
    OK(tx_read(&t, BYTES_LIT("/l/holder"), &n));
    OK(n.czxid == ZXID + 1); /* another node: the old grant is none any more */
    OK(n.owner == 0 && n.data.ptr == NULL);
    IS(n.life, NODE_TTL);
    IS(n.expires, 1700);
    IS(tx_guard(&t, BYTES_LIT("/l/holder"), ZXID), ERR_GUARD_FAILED);
}

static void a_name_is_free_at_once_when_its_owner_closes(void)
{
    with_owner();
    IS(close_session(OWNER, false), 0);
    keep_tx();
    OK(!exists("/l/holder"));
}

static void a_session_that_ends_in_parts_is_over_from_the_first(void)
{
    struct buf last = { 0 };
    struct session s;
    char path[32];

    with_owner();
    t.session = OWNER;
    for (int i = 0; i < 50; i++) {
        snprintf(path, sizeof path, "/l/e%d", i);
        IS(create(path, TX_EPHEMERAL), 0);
    }
    keep_tx();
    IS(session_close(&t, OWNER, true, 10, &last), ERR_PENDING);
    keep_tx();
    IS(tally.nodes, 54 - 10);
    OK(!session_read(&state.view, OWNER, &s));
    IS(session_judge(&state.view, OWNER, 1, 0), SESSION_OVER);
    IS(session_close(&t, OWNER, true, 10, &last), ERR_PENDING);
    keep_tx();
    IS(tally.nodes, 54 - 20);
    buf_clear(&last); /* as a next leader does */
    IS(session_close(&t, OWNER, true, SIZE_MAX, &last), 0);
    keep_tx();
    IS(tally.nodes, 3); /* the root, /l and what lingers */
    OK(exists("/l/holder"));
    IS(session_close(&t, OWNER, true, SIZE_MAX, &last), ERR_SESSION_EXPIRED);
    buf_fini(&last);
}

/* -- Quotas --------------------------------------------------------------------------- */

static int quota(const char *path, uint64_t nodes, uint64_t bytes)
{
    return tx_quota(&t, bytes_str(path), nodes, bytes);
}

static struct quota quota_of(const char *path)
{
    struct quota q = { 0 };

    OK(quota_read(&t.over.view, bytes_str(path), &q));
    return q;
}

static void a_quota_counts_what_is_there_and_what_comes(void)
{
    fresh();
    IS(create("/a", 0), 0);
    IS(create("/a/b", 0), 0);
    keep_tx();
    IS(quota("/a", 4, 0), 0);
    IS(quota_of("/a").nodes, 2);
    IS(quota_of("/a").bytes, 8);
    IS(create("/a/c", 0), 0);
    IS(create("/a/b/d", 0), 0);
    IS(create("/a/e", 0), ERR_OVER_QUOTA);
    keep_tx();
    IS(del("/a/c"), 0);
    keep_tx();
    IS(create("/a/e", 0), 0);
    keep_tx();
    IS(quota_of("/a").nodes, 4);
}

static void a_refusal_names_the_quota(void)
{
    fresh();
    IS(create("/a", 0), 0);
    IS(quota("/a", 1, 0), 0);
    IS(create("/a/b", 0), ERR_OVER_QUOTA);
    OK(bytes_equal(buf_bytes(&t.why), BYTES_LIT("quota of /a: 1 of 1 nodes")));
}

static void bytes_count_data_and_shrinking_is_always_allowed(void)
{
    fresh();
    IS(quota("/a", 0, 6), 0); /* before there is a node */
    IS(create("/a", 0), 0);
    IS(create("/a/b", 0), ERR_OVER_QUOTA);
    IS(tx_set(&t, BYTES_LIT("/a"), BYTES_LIT("1234567"), -1), ERR_OVER_QUOTA);
    IS(tx_set(&t, BYTES_LIT("/a"), BYTES_LIT("123456"), -1), 0);
    IS(quota("/a", 0, 2), 0);
    IS(tx_set(&t, BYTES_LIT("/a"), BYTES_LIT("12345"), -1), 0);
    IS(tx_set(&t, BYTES_LIT("/a"), BYTES_LIT("123456"), -1), ERR_OVER_QUOTA);
    keep_tx();
    IS(quota_of("/a").bytes, 5);
}

static void every_quota_above_a_node_counts(void)
{
    fresh();
    IS(quota("/", 100, 0), 0);
    IS(quota("/a", 3, 0), 0);
    IS(create("/a/b/c", TX_PARENTS), 0);
    IS(create("/a/d", 0), ERR_OVER_QUOTA);
    IS(create("/d", 0), 0);
    keep_tx();
    IS(quota_of("/").nodes, 5);
    IS(quota_of("/a").nodes, 3);
    IS(quota("/a", 0, 0), 0);
    IS(create("/a/d", 0), 0);
    keep_tx();
    IS(t.tally.quotas, 1);
}

static void the_whole_tree_has_a_limit_of_the_configuration(void)
{
    fresh();
    t.limits = (struct tx_limits){ .nodes = 2, .bytes = 6 };
    IS(create("/a", 0), 0);
    IS(create("/b", 0), ERR_OVER_QUOTA);
    IS(tx_set(&t, BYTES_LIT("/a"), BYTES_LIT("1234567"), -1), ERR_OVER_QUOTA);
    IS(del("/a"), 0);
    IS(create("/b", 0), 0);
}

/* As a recipe that another one calls. */
static void what_is_done_inside_counts_as_done_around_it(void)
{
    struct tx inside;

    fresh();
    const struct tx_creation how = { .flags = TX_CONTAINER };
    IS(tx_create_as(&t, BYTES_LIT("/c"), BYTES_LIT(""), &how, &created), 0);
    IS(tx_create(&t, BYTES_LIT("/c/d"), BYTES_LIT(""), 0, &created), 0);
    keep_tx();
    tx_begin_inside(&inside, &t);
    IS(tx_delete(&inside, BYTES_LIT("/c/d"), -1), 0);
    IS(tx_join(&t, &inside), 0);
    tx_fini(&inside);
    keep_tx();
    IS(tx_check_absent(&t, BYTES_LIT("/c")), 0); /* a container goes with its last child */

    t.ops_max = 3;
    IS(tx_create(&t, BYTES_LIT("/1"), BYTES_LIT(""), 0, &created), 0);
    IS(tx_create(&t, BYTES_LIT("/2"), BYTES_LIT(""), 0, &created), 0);
    tx_begin_inside(&inside, &t);
    IS(tx_create(&inside, BYTES_LIT("/3"), BYTES_LIT(""), 0, &created), 0);
    IS(tx_create(&inside, BYTES_LIT("/4"), BYTES_LIT(""), 0, &created), ERR_TOO_LARGE);
    tx_fini(&inside);
}

static void a_nested_call_inherits_the_overdraft_on_a_full_disk(void)
{
    struct tx inside;

    fresh();
    t.full = true;
    t.overdraft = OVERDRAFT_ALL;
    t.nodes_before = t.tally.nodes;
    tx_begin_inside(&inside, &t);
    IS(tx_create(&inside, BYTES_LIT("/claim"), BYTES_LIT(""), 0, &created), 0);
    tx_fini(&inside);
}

static void a_copy_on_a_full_disk_counts_as_the_longest_paths(void)
{
    uint64_t nodes;

    fresh();
    IS(create("/from/a", TX_PARENTS), 0);
    keep_tx();
    t.full = true;
    t.nodes_before = t.tally.nodes + 10; /* as if it had deleted these */
    t.bytes_before = t.tally.bytes;
    IS(tx_copy(&t, BYTES_LIT("/from"), BYTES_LIT("/first"), &nodes), 0);
    t.reserve_bytes = FULL_RESERVE_BYTES_MAX - tree_overhead_bytes(PATH_BYTES_MAX);
    IS(tx_copy(&t, BYTES_LIT("/from"), BYTES_LIT("/second"), &nodes), ERR_DISK_FULL);
}

static void acls_count_against_the_budget_of_a_full_disk(void)
{
    const struct bytes acl = BYTES_LIT("\0\0\0\1\0\0\0\36\0\0\0\5world\0\0\0\6anyone");
    uint64_t nodes;

    fresh();
    t.level = LEVEL_0_3;
    IS(create("/from", 0), 0);
    t.full = true;
    IS(tx_init_acl(&t, BYTES_LIT("/from"), acl), 0);
    IS(t.reserve_bytes, acl.len);
    t.nodes_before = t.tally.nodes + 10; /* as if it had deleted these */
    t.bytes_before = t.tally.bytes;
    IS(tx_copy(&t, BYTES_LIT("/from"), BYTES_LIT("/with"), &nodes), 0);
    const uint64_t with_acl = t.reserve_bytes - acl.len;

    t.reserve_bytes = 0;
    IS(tx_set_acl(&t, BYTES_LIT("/from"), BYTES_LIT(""), -1), 0);
    IS(tx_copy(&t, BYTES_LIT("/from"), BYTES_LIT("/none"), &nodes), 0);
    IS(t.reserve_bytes, with_acl - acl.len);
    t.reserve_bytes = FULL_RESERVE_BYTES_MAX;
    IS(tx_init_acl(&t, BYTES_LIT("/none"), acl), ERR_DISK_FULL);
}

int main(void)
{
    seed = tap_seed(1);
    begin();
    TEST(a_lease_needs_an_ephemeral_node);
    TEST(a_container_goes_with_its_last_child);
    TEST(a_container_that_never_had_a_child_stays);
    TEST(containers_go_upwards_as_far_as_they_are_left_empty);
    TEST(a_transaction_may_take_the_last_child_and_put_another);
    TEST(a_container_made_anew_in_the_transaction_stays);
    TEST(a_ttl_counts_from_the_newest_change);
    TEST(a_touch_changes_mtime_and_nothing_else);
    TEST(a_ttl_node_does_not_expire_while_it_has_children);
    TEST(what_ends_a_node_is_one_thing);
    TEST(a_name_lingers_when_its_owner_expires);
    TEST(a_name_is_free_at_once_when_its_owner_closes);
    TEST(a_session_that_ends_in_parts_is_over_from_the_first);
    TEST(a_quota_counts_what_is_there_and_what_comes);
    TEST(a_refusal_names_the_quota);
    TEST(bytes_count_data_and_shrinking_is_always_allowed);
    TEST(every_quota_above_a_node_counts);
    TEST(what_is_done_inside_counts_as_done_around_it);
    TEST(the_whole_tree_has_a_limit_of_the_configuration);
    TEST(a_nested_call_inherits_the_overdraft_on_a_full_disk);
    TEST(a_copy_on_a_full_disk_counts_as_the_longest_paths);
    TEST(acls_count_against_the_budget_of_a_full_disk);
    end();
    buf_fini(&created);
    return tap_done();
}
