#include "core/server/net/counters.h"

_Thread_local struct meters meters;

const uint32_t meter_bucket_us[METER_BUCKETS_COUNT] = {
    100,   200,    500,    1000,   2000,    5000,    10000,   20000,
    50000, 100000, 200000, 500000, 1000000, 2000000, 5000000, 10000000,
};

void meter_time(struct meter_times *t, uint64_t us)
{
    unsigned i = 0;

    while (i < METER_BUCKETS_COUNT && us > meter_bucket_us[i]) i++;
    t->counts[i]++;
    t->sum_us += us;
}
