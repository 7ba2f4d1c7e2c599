/* heap_pages.h -- restores a large piece of memory at the cost of the pages that were written.
 *
 * The memory becomes a private view of a file with the same content. The first write to a page
 * causes a page fault, in which the system copies the page. Dropping these copies restores the memory,
 * but the next run then pays for the same faults again. So a few copies are kept and overwritten
 * instead. /proc/self/pagemap lists them, and is read only after the thread has had a page fault.
 *
 * Only the thread that calls heap_pages_restore() may have written since the previous call.
 *
 * Invariant G1  While `is_listed`, a write to a page that is not in `written` causes a page fault. */
#ifndef LUA_SANDBOX_HEAP_PAGES_H
#define LUA_SANDBOX_HEAP_PAGES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    HEAP_PAGES_LISTED_MAX = 4096, /* listing more pages takes longer than the faults */
    HEAP_PAGES_WRITTEN_MAX = 96,  /* likewise, overwriting more */
};

struct heap_pages {
    uint8_t *base; /* NULL: not frozen */
    size_t len;
    uint8_t *original; /* a second view of the file; NULL: copies are always dropped */
    bool is_listed;
    long thread, faults; /* that has listed them, and its count of page faults then */
    size_t written_count;
    uint16_t written[HEAP_PAGES_WRITTEN_MAX];
};

/* `base` begins a mapping, which stays the caller's. False: the system does not allow it, and
 * nothing has changed. */
bool heap_pages_freeze(struct heap_pages *p, uint8_t *base, size_t len);
void heap_pages_restore(struct heap_pages *p);
size_t heap_pages_kept_bytes(const struct heap_pages *p); /* of the copies, at most */
void heap_pages_fini(struct heap_pages *p);

#endif
