#include "core/server/net/counters.h"

#include <uv.h>

_Thread_local struct counters counters;

const uint32_t counter_bucket_us[COUNTER_BUCKETS_COUNT] = {
    100,   200,    500,    1000,   2000,    5000,    10000,   20000,
    50000, 100000, 200000, 500000, 1000000, 2000000, 5000000, 10000000,
};

void counter_time(struct counter_times *t, uint64_t us)
{
    unsigned i = 0;

    while (i < COUNTER_BUCKETS_COUNT && us > counter_bucket_us[i]) i++;
    t->counts[i]++;
    t->sum_us += us;
}

void counter_note_input(void)
{
    if (counters.input_ns == 0) counters.input_ns = uv_hrtime();
}
