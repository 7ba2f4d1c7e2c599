/* t_disk_nearly_full.c -- on nearly full disks, writes that grow the tree are rejected, other
 * requests succeed, and no request waits forever.
 *
 * Method: tests/lib/replica/replica_rig.h, with disk states that the test sets. Server 1 leads. */
#include "core/base/errors.h"
#include "tests/lib/replica/replica_rig.h"
#include "tests/lib/tap.h"

static struct trio *t;

static void begin(void)
{
    t = trio_new(3);
    trio_lead(t, 1);
    trio_write(t, 1, "/a", BYTES_LIT("one"));
    trio_write(t, 1, "/b", BYTES_LIT("two"));
}

static void all_nearly_full(bool nearly_full)
{
    for (uint32_t id = 1; id <= 3; id++)
        replica_nearly_full(trio_replica(t, id), nearly_full);
    trio_pass(t, 500);
}

static uint64_t ask(uint32_t id, struct want want)
{
    struct buf wants = { 0 };

    want_encode(&wants, &want);
    const uint64_t tag = trio_submit(t, id,
                                     &(struct request){ .kind = REQUEST_WRITE,
                                                        .single = true,
                                                        .wants_count = 1,
                                                        .wants = buf_bytes(&wants) });
    buf_fini(&wants);
    return tag;
}

static uint64_t ask_delete(uint32_t id, const char *path)
{
    return ask(
        id, (struct want){ .kind = WANT_DELETE, .path = bytes_str(path), .version = -1 });
}

static void where_disks_are_scarce_nothing_grows_and_all_else_goes_on(void)
{
    begin();
    all_nearly_full(true);
    for (uint32_t id = 1; id <= 3; id++) {
        trio_create(t, id, "/c");
        IS(t->code, ERR_DISK_FULL);
        (void) ask(
            id, (struct want){ .kind = WANT_SET, .path = BYTES_LIT("/a"), .version = -1 });
        IS(t->code, ERR_DISK_FULL);
        OK(trio_open(t, id, 10000) != 0);
    }
    (void) ask_delete(2, "/a");
    IS(t->code, 0);
    trio_pass(t, 100);
    for (uint32_t id = 1; id <= 3; id++) OK(!trio_exists(t, id, "/a"));
    all_nearly_full(false);
    trio_create(t, 3, "/c");
    IS(t->code, 0);
    trio_pass(t, 100);
    OK(trio_exists(t, 1, "/c"));
    trio_free(t);
}

static void a_scarce_follower_keeps_up_with_the_others(void)
{
    begin();
    replica_nearly_full(trio_replica(t, 3), true);
    trio_pass(t, 500);
    trio_write(t, 1, "/c", BYTES_LIT("while it has a reserve"));
    trio_pass(t, 100);
    OK(trio_exists(t, 3, "/c"));
    trio_create(t, 3, "/d");
    IS(t->code, ERR_DISK_FULL);
    trio_free(t);
}

/* The same happens with a recipe's writes, which only the leader knows. */
static void a_leader_refuses_what_others_have_let_through(void)
{
    begin();
    t->hold[FRAME_FULL] = node_bit(1); /* delays the notice to the other servers */
    t->hold[TRIO_PAXOS + PAXOS_TAKE_OVER] = node_bit(1);
    replica_nearly_full(trio_replica(t, 1), true);
    const uint64_t tag = trio_create(t, 2, "/c");
    IS(t->code, 0);
    trio_settle(t);
    IS(t->answers[tag].count, 1);
    IS(t->answers[tag].result.code, ERR_DISK_FULL);
    trio_free(t);
}

/* Two servers have used up their reserve, so no majority can store anything. */
static void nobody_waits_for_what_no_majority_can_store(void)
{
    static const char path[] =
        "/a-name-so-long-that-no-batch-with-it-passes-for-the-opening-of-a-reign";

    begin();
    trio_write(t, 1, path, BYTES_LIT("three"));
    for (uint32_t id = 2; id <= 3; id++) replica_full(trio_replica(t, id), true);
    trio_pass(t, 500);
    const uint64_t tag = ask_delete(1, path);
    IS(t->code, 0); /* it is not known yet */
    trio_pass(t, 4000);
    IS(t->answers[tag].count, 1);
    IS(t->answers[tag].code, ERR_CLOSED);
    (void) ask_delete(1, "/b");
    IS(t->code, ERR_DISK_FULL);
    for (uint32_t id = 2; id <= 3; id++) replica_full(trio_replica(t, id), false);
    trio_pass(t, 1000);
    (void) ask_delete(1, "/b");
    IS(t->code, 0);
    trio_pass(t, 100);
    OK(!trio_exists(t, 3, "/b") && !trio_exists(t, 3, path));
    trio_free(t);
}

static void a_waiting_call_does_not_stop_deletes(void)
{
    begin();
    const uint64_t waiting = trio_call(t, 2, trio_open(t, 2, 60000), 1, "/never");

    trio_settle(t);
    all_nearly_full(true);
    trio_pass(t, 1000);
    const uint64_t slot = trio_status(t, 1).applied;

    trio_pass(t, 5000);
    IS(trio_status(t, 1).applied, slot); /* one probe was enough */
    IS(t->answers[waiting].count, 0);
    (void) ask_delete(2, "/a");
    IS(t->code, 0);
    trio_pass(t, 100);
    OK(!trio_exists(t, 1, "/a"));
    trio_free(t);
}

static void the_cluster_is_full_only_when_no_majority_has_room(void)
{
    begin();
    replica_nearly_full(trio_replica(t, 3), true);
    trio_pass(t, 500);
    OK(!replica_cluster_full(trio_replica(t, 3)));
    replica_nearly_full(trio_replica(t, 2), true);
    trio_pass(t, 500);
    OK(replica_cluster_full(trio_replica(t, 1)));
    trio_free(t);
}

static void fill_the_leader_last(void)
{
    for (uint32_t id = 3; id >= 1; id--) {
        replica_nearly_full(trio_replica(t, id), true);
        trio_pass(t, 500);
    }
    IS(replica_serving(trio_replica(t, 3)), 1);
}

/* Compactions make all servers of a nearly full cluster alternate between the two states. */
static void the_leadership_moves_only_to_a_server_that_keeps_its_room(void)
{
    begin();
    fill_the_leader_last();
    for (int i = 0; i < 10; i++) {
        replica_nearly_full(trio_replica(t, 2), i % 2 == 0);
        trio_pass(t, 2000);
        IS(replica_serving(trio_replica(t, 3)), 1);
    }
    trio_pass(t, 10000);
    IS(replica_serving(trio_replica(t, 3)), 2);
    trio_free(t);
}

static void a_leader_without_a_reserve_hands_over_at_once(void)
{
    begin();
    fill_the_leader_last();
    replica_nearly_full(trio_replica(t, 2), false);
    replica_full(trio_replica(t, 1), true);
    trio_pass(t, 2000);
    IS(replica_serving(trio_replica(t, 3)), 2);
    trio_free(t);
}

int main(void)
{
    TEST(where_disks_are_scarce_nothing_grows_and_all_else_goes_on);
    TEST(a_scarce_follower_keeps_up_with_the_others);
    TEST(a_leader_refuses_what_others_have_let_through);
    TEST(nobody_waits_for_what_no_majority_can_store);
    TEST(a_waiting_call_does_not_stop_deletes);
    TEST(the_cluster_is_full_only_when_no_majority_has_room);
    TEST(the_leadership_moves_only_to_a_server_that_keeps_its_room);
    TEST(a_leader_without_a_reserve_hands_over_at_once);
    return tap_done();
}
