/* crash_hook.c -- linked into tidelockd-crashing only. The server crashes when it starts work
 * that contains the text "crash_in_STAGE_by_CAUSE". The causes that end in "ing" only
 * hold up the event loop. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/machine/quarantine.h"
#include "core/server/watchdog.h"

bool __real_quarantine_enter(struct quarantine *q, struct guarded_work *w);
bool __wrap_quarantine_enter(struct quarantine *q, struct guarded_work *w);

static bool contains(struct bytes text, const char *marker)
{
    return text.len > 0 && memmem(text.ptr, text.len, marker, strlen(marker)) != NULL;
}

static bool is_marked(const struct guarded_work *w, const char *cause)
{
    char marker[64];

    snprintf(marker, sizeof marker, "crash_in_%s_by_%s", w->stage, cause);
    return contains(w->content, marker) || contains(w->operation, marker);
}

static size_t recurse(size_t depth)
{
    volatile char frame[4096] = { 0 };

    return depth == 0 ? 0 : recurse(depth - 1) + (size_t) frame[depth % sizeof frame];
}

/* The allocator aborts while it holds its lock, as it does after a buffer overflow. */
static void damage_heap(void)
{
    enum { BYTES = 20000 };
    size_t *volatile block = malloc(BYTES);

    block[-1] = 17;                    // cppcheck-suppress negativeIndex
    block = realloc(block, 2 * BYTES); // cppcheck-suppress memleakOnRealloc
    free(block);
}

/* Until the watchdog's clock has advanced, or the thread has used a minute of CPU time. */
static void spin(const struct quarantine *q, const struct guarded_work *w, uint32_t cpu_ms)
{
    const clock_t until = clock() + 60 * CLOCKS_PER_SEC;

    while (q->clock->cpu_ms - w->began_cpu_ms < cpu_ms && clock() < until) continue;
}

bool __wrap_quarantine_enter(struct quarantine *q, struct guarded_work *w)
{
    if (!__real_quarantine_enter(q, w)) return false;
    CHECK(!is_marked(w, "check"));
    if (is_marked(w, "signal")) raise(SIGSEGV);
    if (is_marked(w, "stack")) CHECK(recurse(SIZE_MAX) == 0);
    if (is_marked(w, "heap")) damage_heap();
    if (is_marked(w, "blinking")) spin(q, w, WATCHDOG_SLOWDOWN * WATCHDOG_LOG_MS);
    if (is_marked(w, "dawdling")) spin(q, w, WATCHDOG_SLOWDOWN * WATCHDOG_LOG_MS * 5 / 2);
    if (is_marked(w, "working")) spin(q, w, 2 * ELECTION_MAX_MS);
    if (is_marked(w, "spinning")) spin(q, w, 2 * WATCHDOG_SLOWDOWN * ELECTION_MAX_MS);
    if (is_marked(w, "looping")) spin(q, w, UINT32_MAX);
    if (is_marked(w, "sleeping")) usleep(3 * ELECTION_MAX_MS * 1000);
    return true;
}
