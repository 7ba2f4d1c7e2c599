/* deadlocks.h -- finds cycles of waiting calls, and keeps the latest ones. README.md has the rules. */
#ifndef CORE_RESOLVER_LOCKS_DEADLOCKS_H
#define CORE_RESOLVER_LOCKS_DEADLOCKS_H

#include "core/resolver/locks/table.h"

enum {
    DEADLOCK_AGE_MS =
        1000, /* of every call in a cycle, so that ordinary contention costs no search */
    DEADLOCK_SEARCH_MS = 100,
    /* Of one turn, which is followed by a pause in proportion. */
    DEADLOCK_SEARCH_STEPS_MAX = 200000,
    DEADLOCK_STEPS_PER_PAUSE_MS = 1000,
};

void deadlocks_break(struct resolver *r, struct work_item *w); /* cycles.c */

/* deadlocks.c */
void deadlock_add_step(struct deadlock_row *row, uint64_t session, struct bytes path);
void deadlock_store(struct deadlock *d, const struct deadlock_row *row);
void deadlocks_clear(struct locks *all);
/* Replaces the paths that the viewer may not see. False if that is all of them. */
bool deadlock_redact(const struct resolver *r, const struct recipe_viewer *viewer,
                     struct deadlock_row *row);
bool viewer_sees_lock(const struct resolver *r, const struct recipe_viewer *viewer,
                      struct bytes path);

static inline uint32_t deadlock_step_count(const struct deadlock_row *row)
{
    return row->length < DEADLOCK_STEPS_MAX ? row->length : DEADLOCK_STEPS_MAX;
}

#endif
