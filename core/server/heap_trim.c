#include "core/server/heap_trim.h"

#include <malloc.h>
#include <uv.h>

#include "core/base/os_time.h"

enum {
    KEPT_BYTES = 16 << 20,
    MAPPED_BYTES_MIN = 4 << 20,
    GROWTH_BYTES_MAX = 64 << 20,
    LOOK_MS = 250,
    PAUSE_FACTOR = 20, /* trims get at most a twentieth of the loop's time */
};

/* A large transaction needs some megabytes for a moment. If they were returned each time, page
 * faults would take two thirds of the time of a copy of 10,000 nodes. */
void heap_tune(void)
{
    /* Only a tuning: other allocators, such as AddressSanitizer's, reject these calls. */
    (void) mallopt(M_TRIM_THRESHOLD, KEPT_BYTES);
    (void) mallopt(M_MMAP_THRESHOLD, MAPPED_BYTES_MIN);
}

/* 0 if it is unknown. */
static size_t resident_bytes(void)
{
    size_t bytes;

    return uv_resident_set_memory(&bytes) == 0 ? bytes : 0;
}

void heap_trim_when_due(struct heap_trim *h, uint64_t now_ms)
{
    if (now_ms < h->due_ms) return;
    const size_t bytes = resident_bytes();

    h->due_ms = now_ms + LOOK_MS;
    if (bytes == 0) return;
    if (bytes < h->least_bytes) h->least_bytes = bytes;
    if (bytes - h->least_bytes < GROWTH_BYTES_MAX) return;
    const uint64_t began_ms = os_ms(CLOCK_THREAD_CPUTIME_ID);

    (void) malloc_trim(0);
    h->least_bytes = resident_bytes();
    h->due_ms += PAUSE_FACTOR * (os_ms(CLOCK_THREAD_CPUTIME_ID) - began_ms);
}
