#include "core/server/loop/sync_latency.h"

#include "core/server/net/counters.h"

void sync_latency_begin(struct sync_latency *s, uint64_t seq, uint64_t now_us)
{
    if (atomic_load(&s->seq) != 0) return;
    atomic_store(&s->since_us, now_us);
    /* `seq` is stored last, because the log's thread checks it first. */
    atomic_store(&s->seq, seq);
}

bool sync_latency_watch(const struct sync_latency *s)
{
    return atomic_load(&s->seq) != 0;
}

void sync_latency_durable(struct sync_latency *s, uint64_t seq, uint64_t now_us)
{
    const uint64_t watched = atomic_load(&s->seq);

    if (watched == 0 || seq < watched) return;
    const uint64_t took_us = now_us - atomic_load(&s->since_us);
    atomic_store(&s->took_us, took_us > 0 ? took_us : 1);
    atomic_store(&s->seq, 0);
}

uint32_t sync_latency_us(struct sync_latency *s, uint64_t now_us)
{
    const uint64_t took_us = atomic_exchange(&s->took_us, 0);
    uint64_t us = 0;

    if (took_us > 0) {
        counter_time(&counters.log_syncs, took_us);
        s->smooth_us = s->smooth_us == 0 ? took_us : (7 * s->smooth_us + took_us + 7) / 8;
    }
    if (atomic_load(&s->seq) != 0) us = now_us - atomic_load(&s->since_us);
    if (us < s->smooth_us) us = s->smooth_us;
    return us < UINT32_MAX ? (uint32_t) us : UINT32_MAX;
}
