#include "lua/sandbox/heap_pages.h"

#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/os_file.h"

/* The highest bits of an entry in /proc/self/pagemap. */
enum { PAGEMAP_SHIFT = 61, PAGEMAP_FILE = 1, PAGEMAP_SWAPPED = 2, PAGEMAP_PRESENT = 4 };

static size_t page_bytes(void)
{
    return (size_t) getpagesize();
}

static size_t page_count(const struct heap_pages *p)
{
    return (p->len + page_bytes() - 1) / page_bytes();
}

static long count_faults(void)
{
    struct rusage usage = { 0 };

    (void) getrusage(RUSAGE_THREAD, &usage); /* can_list() notices a failure */
    return usage.ru_minflt + usage.ru_majflt;
}

/* A descriptor that stayed open would describe the parent process after a fork(). */
static bool read_pagemap(const struct heap_pages *p, uint64_t *entries)
{
    const size_t len = page_count(p) * sizeof *entries;
    const off_t offset = (off_t) ((uintptr_t) p->base / page_bytes() * sizeof *entries);
    const int file = open("/proc/self/pagemap", O_RDONLY | O_CLOEXEC);
    const bool is_read = file >= 0 && pread(file, entries, len, offset) == (ssize_t) len;

    if (file >= 0) close(file);
    return is_read;
}

static bool list_written(struct heap_pages *p)
{
    uint64_t entries[HEAP_PAGES_LISTED_MAX];

    if (!read_pagemap(p, entries)) return false;
    p->written_count = 0;
    for (size_t i = 0, count = page_count(p); i < count; i++) {
        const uint64_t flags = entries[i] >> PAGEMAP_SHIFT;

        if ((flags & (PAGEMAP_PRESENT | PAGEMAP_SWAPPED)) == 0 ||
            (flags & PAGEMAP_FILE) != 0)
            continue;
        if (p->written_count == HEAP_PAGES_WRITTEN_MAX) return false;
        p->written[p->written_count++] = (uint16_t) i;
    }
    return true;
}

/* Some emulations of Linux count no faults or list no pages, so one write is tried. */
static bool can_list(struct heap_pages *p)
{
    volatile uint8_t *first = p->base;

    if (page_count(p) > HEAP_PAGES_LISTED_MAX) return false;
    const uint8_t byte = *first;
    const long faults = count_faults();

    *first = byte;
    return count_faults() > faults && list_written(p) && p->written_count == 1;
}

bool heap_pages_freeze(struct heap_pages *p, uint8_t *base, size_t len)
{
    const int file = memfd_create("tidelock-recipe", MFD_CLOEXEC);

    if (file < 0) return false;
    if (os_write_all(file, bytes_of(base, len)) &&
        mmap(base, len, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_FIXED, file, 0) == base) {
        *p = (struct heap_pages){ .base = base, .len = len };
        void *view =
            can_list(p) ? mmap(NULL, len, PROT_READ, MAP_SHARED, file, 0) : MAP_FAILED;

        p->original = view == MAP_FAILED ? NULL : view;
    }
    close(file);
    return p->base != NULL;
}

/* G1: without a fault, no other page can have been written. */
static bool update_list(struct heap_pages *p)
{
    const long thread = syscall(SYS_gettid), faults = count_faults();

    if (!p->is_listed || thread != p->thread || faults != p->faults)
        p->is_listed = list_written(p);
    p->thread = thread;
    p->faults = faults;
    return p->is_listed;
}

void heap_pages_restore(struct heap_pages *p)
{
    if (p->original == NULL || !update_list(p)) {
        CHECK(madvise(p->base, p->len, MADV_DONTNEED) == 0);
        return;
    }
    for (size_t i = 0, bytes = page_bytes(); i < p->written_count; i++) {
        const size_t offset = p->written[i] * bytes;

        memcpy(p->base + offset, p->original + offset, bytes);
    }
}

size_t heap_pages_kept_bytes(const struct heap_pages *p)
{
    const size_t most = HEAP_PAGES_WRITTEN_MAX * page_bytes();

    return p->original == NULL ? 0 : p->len < most ? p->len : most;
}

void heap_pages_fini(struct heap_pages *p)
{
    if (p->original != NULL) CHECK(munmap(p->original, p->len) == 0);
    *p = (struct heap_pages){ 0 };
}
