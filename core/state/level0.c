#include "core/state/level0.h"

#include <stdlib.h>

#include "core/base/os_time.h"
#include "core/state/rocks.h"

static uint64_t excess_files(const struct rocks *r, size_t value_bytes)
{
    if (value_bytes < LEVEL0_LARGE_BYTES || atomic_load(&r->phase) != ROCKS_SOUND) return 0;
    char *text = rocksdb_property_value(r->db, "rocksdb.num-files-at-level0");
    const uint64_t files = text == NULL ? 0 : strtoull(text, NULL, 10);

    rocksdb_free(text);
    return files > LEVEL0_MANY_FILES ? files - LEVEL0_MANY_FILES : 0;
}

bool level0_wants_one_file(const struct rocks *r)
{
    return excess_files(r, r->gathered.value_bytes_max) > 0;
}

void level0_note_flush(struct rocks *r)
{
    r->level0.value_bytes = r->gathered.value_bytes_max;
    r->level0.written_ms = os_ms(CLOCK_MONOTONIC);
    level0_look(r);
}

/* On a full disk, only a flush lets a deletion free its space. */
void level0_look(struct rocks *r)
{
    struct level0 *l = &r->level0;
    const uint64_t waited_ms = os_ms(CLOCK_MONOTONIC) - l->written_ms;
    const uint64_t files = rocks_is_short(r) ? 0 : excess_files(r, l->value_bytes);
    const uint64_t delay_ms = files * LEVEL0_DELAY_MS * l->value_bytes >> 20;
    const uint64_t max_ms = l->is_brief ? LEVEL0_BRIEF_DELAY_MS_MAX : LEVEL0_DELAY_MS_MAX;

    atomic_store(&l->delays_flush, waited_ms < delay_ms && waited_ms < max_ms);
}
