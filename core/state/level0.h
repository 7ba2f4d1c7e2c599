/* level0.h -- limits how many large values wait in level 0 of RocksDB.
 *
 * Internal to core/state. A seek cannot pause between the files of level 0, and can load a large value
 * from each of them. RocksDB slows down ordinary writes when these files pile up, but not ingested
 * ones. So while level 0 has many files, a flush with a large value writes only one file, and the
 * next flush waits. The write gate then pauses those who write much (core/scheduler/scheduler.h).
 *
 * A flush of small values adds little to a seek, and does not delay the next one. */
#ifndef CORE_STATE_LEVEL0_H
#define CORE_STATE_LEVEL0_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    LEVEL0_MANY_FILES = 32,
    LEVEL0_LARGE_BYTES = 32 << 10,
    LEVEL0_DELAY_MS = 50, /* for each further file, after a value of 1 MiB */
    LEVEL0_DELAY_MS_MAX = 5000,
    LEVEL0_BRIEF_DELAY_MS_MAX = 200,
};

struct rocks;

struct level0 {
    size_t value_bytes; /* the largest value of the last flush */
    uint64_t written_ms;
    bool is_brief; /* without per-user limits, a delay can pause all clients */
    atomic_bool delays_flush;
};

/* These are for the writer's thread. */
bool level0_wants_one_file(const struct rocks *r); /* for what is gathered */
void level0_note_flush(struct rocks *r);
void level0_look(struct rocks *r); /* repeat it while the flush is delayed */

static inline bool level0_delays_flush(const struct level0 *l)
{
    return atomic_load(&l->delays_flush);
}

#endif
