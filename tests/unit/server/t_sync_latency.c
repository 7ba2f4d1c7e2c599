/* t_sync_latency.c -- sync latency runs from passing a write to the log until the log's thread
 * has synced it, regardless of when the loop checks. */
#include "core/server/loop/sync_latency.h"
#include "tests/lib/tap.h"

static void a_late_loop_makes_no_disk_slow(void)
{
    struct sync_latency s = { 0 };

    IS(sync_latency_us(&s, 500), 0);
    sync_latency_begin(&s, 7, 1000);
    sync_latency_begin(&s, 8, 1400); /* ignored: one write is measured at a time */
    sync_latency_durable(&s, 8, 1800);
    IS(sync_latency_us(&s, 900000), 800);
    IS(sync_latency_us(&s, 990000), 800);
}

static void one_that_hangs_counts_for_as_long_as_it_does(void)
{
    struct sync_latency s = { 0 };

    sync_latency_begin(&s, 7, 1000);
    sync_latency_durable(&s, 6, 1100);
    IS(sync_latency_us(&s, 51000), 50000);
    sync_latency_durable(&s, 7, 61000);
    IS(sync_latency_us(&s, 61000), 60000);
}

static void a_slow_one_among_many_counts_an_eighth(void)
{
    struct sync_latency s = { 0 };

    for (uint64_t i = 1; i < 10; i++) {
        sync_latency_begin(&s, i, 1000 * i);
        sync_latency_durable(&s, i, 1000 * i + 400);
        IS(sync_latency_us(&s, 1000 * i + 900), 400);
    }
    sync_latency_begin(&s, 10, 20000);
    sync_latency_durable(&s, 10, 28400);
    IS(sync_latency_us(&s, 30000), 1400);
}

int main(void)
{
    TEST(a_late_loop_makes_no_disk_slow);
    TEST(one_that_hangs_counts_for_as_long_as_it_does);
    TEST(a_slow_one_among_many_counts_an_eighth);
    return tap_done();
}
