/* The first zxid of a new cluster, as its initial members derive it from their incarnations. */
#include "core/server/setup/first_zxid.h"
#include "tests/lib/tap.h"

#define DAY_MS INT64_C(86400000)

static struct roster founders_at(int64_t since_epoch_ms)
{
    struct roster r = { .number = 1, .count = 3 };

    for (uint32_t id = 1; id <= r.count; id++) {
        r.at[id - 1].id = id;
        r.at[id - 1].incarnation = first_zxid_incarnation(
            id, FIRST_ZXID_EPOCH_MS + since_epoch_ms, 0x1234567890abcdef);
    }
    return r;
}

static void the_member_that_started_last_decides(void)
{
    struct roster r = founders_at(DAY_MS);

    IS(first_zxid_of(&r), DAY_MS * FIRST_ZXID_PER_MS);
    r.at[1] = founders_at(2 * DAY_MS).at[1];
    IS(first_zxid_of(&r), 2 * DAY_MS * FIRST_ZXID_PER_MS);
}

static void one_member_of_an_older_release_makes_the_cluster_start_at_zero(void)
{
    struct roster r = founders_at(DAY_MS);

    r.at[2].incarnation = 0x1234567890abcdef;
    IS(first_zxid_of(&r), 0);
}

static void a_clock_before_2026_makes_the_cluster_start_at_zero(void)
{
    const struct roster r = founders_at(-DAY_MS);

    IS(first_zxid_of(&r), 0);
}

int main(void)
{
    TEST(the_member_that_started_last_decides);
    TEST(one_member_of_an_older_release_makes_the_cluster_start_at_zero);
    TEST(a_clock_before_2026_makes_the_cluster_start_at_zero);
    return tap_done();
}
