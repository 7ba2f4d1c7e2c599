/* counters.h -- measures what the process does, without any help from the server.
 *
 * The compiler calls a hook in each basic block of the server. The linker redirects the
 * server's calls of memcpy() and its relatives, and malloc() is replaced for all libraries.
 * The Lua library and libc have no hooks, so a timer samples the CPU time spent in them. */
#ifndef TESTS_FUZZ_COST_COUNTERS_H
#define TESTS_FUZZ_COST_COUNTERS_H

#include <stdbool.h>
#include <stdint.h>

enum counter {
    /* One for each basic block, and for each 16 bytes that are copied, compared, hashed or
     * allocated. A unit takes about a nanosecond in an optimized server. */
    COUNTER_WORK,
    COUNTER_HEAP,       /* bytes that are allocated and not freed */
    COUNTER_LIBRARY_NS, /* the only counter that differs between runs */
    /* Bytes of the different large nodes that are read. Here they are in memory, but a real server
     * may have to load each from its database, even for its stat. */
    COUNTER_LOADED,
    COUNTER_DISK_US, /* of cold_reads.h */
    COUNTER_COUNT,
};

extern int64_t counts[COUNTER_COUNT];
extern int64_t heap_peak; /* the caller may lower it */

/* An estimate of the CPU time that an optimized build would have used. */
static inline int64_t counters_cpu_ns(void)
{
    return counts[COUNTER_WORK] + counts[COUNTER_LIBRARY_NS];
}

/* `on_sample` is called at regular steps of each counter, from the code that advances it. */
void counters_start(void (*on_sample)(enum counter counter));
void counters_stop(void);
void counters_forget_loaded(void); /* the next read of each node counts again */
void counters_add_disk_wait(int64_t us);

extern const void *sampled_block; /* the allocation that caused the latest heap sample */
bool counters_is_allocated(const void *sampled);

/* Stands in for the clock of the server's watchdog. It follows the work, and quarantines nothing. */
extern struct work_clock counters_clock;
/* From now on, that clock advances as on a machine that is `factor` times slower. */
void counters_slow_down(uint32_t factor);

#endif
