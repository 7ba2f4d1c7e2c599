/* t_tx_cleanups.c -- the cleanups and nested calls of a transaction share its limits. */
#include <stdio.h>

#include "core/base/errors.h"
#include "core/base/level.h"
#include "core/tree/containers.h"
#include "core/tree/path.h"
#include "core/tree/transient.h"
#include "core/tree/tx_meter.h"
#include "tests/lib/machine/tx_rig.h"

enum { GROUPS = 20, MEMBERS = CONTAINERS_MAX / 10 };

static struct bytes path_of(int group, int member, const char *rest)
{
    static char path[64];

    if (member < 0) snprintf(path, sizeof path, "/%d", group);
    else snprintf(path, sizeof path, "/%d/%d%s", group, member, rest);
    return bytes_str(path);
}

static void plant(unsigned flags, const char *rest)
{
    t.level = LEVEL_0_3;
    t.ops_max = UINT32_MAX;
    for (int i = 0; i < GROUPS * MEMBERS; i++)
        IS(tx_create(&t, path_of(i / MEMBERS, i % MEMBERS, rest), BYTES_LIT(""),
                     flags | TX_PARENTS, &created),
           0);
    keep_tx();
}

/* Triggers run between the calls of tx_finish(). */
static void repeated_cleanups_share_the_limit_and_leave_the_callers_operations(void)
{
    fresh();
    plant(TX_CONTAINER, "");
    plant(0, "/leaf");
    t.ops_max = GROUPS * MEMBERS;
    for (int i = 0; i < GROUPS * MEMBERS; i++) {
        IS(tx_delete(&t, path_of(i / MEMBERS, i % MEMBERS, "/leaf"), -1), 0);
        if ((i + 1) % MEMBERS == 0) tx_finish(&t);
    }
    OK(!exists("/9/0") && exists("/10/0") && exists(TREE_EMPTIED));
    keep_tx();
}

static void a_record_lists_only_empty_containers_and_each_once(void)
{
    struct node record;
    struct buf name = { 0 }, path = { 0 };

    fresh();
    t.level = LEVEL_0_3;
    for (int group = 0; group < 2; group++) {
        IS(tx_create(&t, path_of(group, -1, ""), BYTES_LIT(""), TX_CONTAINER, &created), 0);
        for (int i = 0; i < 100; i++) {
            IS(tx_create(&t, path_of(group, 0, ""), BYTES_LIT(""), 0, &created), 0);
            IS(tx_delete(&t, path_of(group, 0, ""), -1), 0);
        }
    }
    IS(tx_create(&t, path_of(0, 0, ""), BYTES_LIT(""), 0, &created), 0);
    t.cost = TX_COST_MAX / 4; /* so that it deletes no container */
    tx_finish(&t);
    OK(tx_child_next(&t, BYTES_LIT(TREE_EMPTIED), BYTES_LIT(""), KV_FORWARD, &name));
    path_join(&path, BYTES_LIT(TREE_EMPTIED), buf_bytes(&name));
    OK(tx_read(&t, buf_bytes(&path), &record));
    struct reader listed = reader_of(record.data);

    OK(bytes_equal(read_bytes(&listed, SIZE_MAX), BYTES_LIT("/1")) && reader_done(&listed));
    buf_fini(&name);
    buf_fini(&path);
    keep_tx();
}

static void reclaims_share_the_limit_across_nested_calls(void)
{
    struct tx inside;

    fresh();
    plant(TX_TRANSIENT, "");
    for (int i = 0; i < GROUPS; i++) {
        tx_begin_inside(&inside, &t);
        IS(tx_reclaim(&inside, path_of(i, -1, "")), i < 10 ? 0 : ERR_TOO_LARGE);
        IS(tx_join(&t, &inside), 0);
        tx_fini(&inside);
    }
    keep_tx();
    IS(tx_reclaim(&t, path_of(10, -1, "")), 0);
}

static void a_transaction_beyond_its_limit_has_no_operations_left(void)
{
    fresh();
    t.ops_max = 1;
    for (int i = 0; i < 2; i++)
        tx_append(&t, &(struct op){ .kind = OP_CREATE, .path = path_of(i, -1, "") });
    IS(tx_ops_left(&t), 0);
}

static void nested_calls_share_the_limit_on_validated_data(void)
{
    static const uint8_t data[TX_BYTES_MAX / 4];
    struct tx inside;

    fresh();
    for (int i = 0; i < 4; i++) {
        tx_begin_inside(&inside, &t);
        IS(tx_judge(&inside, BYTES_LIT("/a"), bytes_of(data, sizeof data)), 0);
        IS(tx_join(&t, &inside), i < 3 ? 0 : ERR_TOO_LARGE);
        tx_fini(&inside);
    }
}

int main(void)
{
    begin();
    TEST(repeated_cleanups_share_the_limit_and_leave_the_callers_operations);
    TEST(a_record_lists_only_empty_containers_and_each_once);
    TEST(reclaims_share_the_limit_across_nested_calls);
    TEST(a_transaction_beyond_its_limit_has_no_operations_left);
    TEST(nested_calls_share_the_limit_on_validated_data);
    end();
    buf_fini(&created);
    return tap_done();
}
