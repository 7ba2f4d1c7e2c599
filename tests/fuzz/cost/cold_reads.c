#include "tests/fuzz/cost/cold_reads.h"

#include "core/server/loop/driver.h"
#include "tests/fuzz/cost/counters.h"
#include "tests/sim/server/front.h"

enum {
    READ_US = 100,
    BLOCKS = 1 << 22
}; /* nodes that hash to one block are cached together */

bool cold_reads_are_on, cold_reads_are_ahead;

static uint8_t read_in[BLOCKS]; /* the period of the block's latest read */
static uint8_t period = 1;
static bool (*real_get)(struct kv_view *v, struct bytes key, uint64_t hash,
                        struct bytes *value);

static bool cold_get(struct kv_view *v, struct bytes key, uint64_t hash,
                     struct bytes *value)
{
    uint8_t *block = &read_in[(hash + (uintptr_t) v) % BLOCKS];

    if (!real_get(v, key, hash, value)) return false;
    if (key.ptr[0] != 'n' || *block == period) return true;
    *block = period;
    if (cold_reads_are_ahead) return true;
    v->far->reads++;
    v->far->took_us += READ_US;
    v->far->waited_us += READ_US;
    counters_add_disk_wait(READ_US);
    return true;
}

void cold_reads_watch(struct kv_overlay *applied)
{
    if (!cold_reads_are_on) return;
    front_is_cold = true;
    real_get = applied->view.get;
    applied->view.get = cold_get;
}

void cold_reads_chill(void)
{
    period = period % UINT8_MAX + 1;
}

bool __real_driver_read_ahead(struct driver *d, const struct will_read *w,
                              struct state_ahead *ahead);

bool __wrap_driver_read_ahead(struct driver *d, const struct will_read *w,
                              struct state_ahead *ahead)
{
    cold_reads_are_ahead = true;
    const bool waits = __real_driver_read_ahead(d, w, ahead);

    cold_reads_are_ahead = false;
    return waits;
}
