/* heap_trim.h -- decides when a server's process returns freed memory to the system.
 *
 * glibc returns only the end of its heap. Freed blocks between lasting allocations stay resident,
 * and a client can choose sizes that never reuse them. No limit counts that memory. The whole heap
 * is therefore trimmed each time the process has grown by a fixed amount. */
#ifndef CORE_SERVER_HEAP_TRIM_H
#define CORE_SERVER_HEAP_TRIM_H

#include <stddef.h>
#include <stdint.h>

struct heap_trim {
    uint64_t due_ms;
    size_t least_bytes; /* the smallest resident size since the last trim */
};

/* Once, at the start of the process. */
void heap_tune(void);
/* After each iteration of the event loop. `h` starts zeroed. A trim holds the allocator's lock, so
 * on another thread it would block the loop without causing keepalives. */
void heap_trim_when_due(struct heap_trim *h, uint64_t now_ms);

#endif
