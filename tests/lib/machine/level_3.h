/* level_3.h -- for tests that need a small request with a large effect. At format level 3, each new
 * child rewrites its parent's data. */
#ifndef TESTS_LIB_LEVEL_3_H
#define TESTS_LIB_LEVEL_3_H

#include "core/resolver/inside.h"

/* As if the upgrade to level 4 were not finished. Call it before any large node exists. */
static inline void lower_to_level_3(struct machine *m, struct resolver *r)
{
    struct buf level = { 0 };

    m->level.number = LEVEL_0_3;
    format_version_encode(&level, &m->level);
    format_version_apply(m->applied, m->zxid, buf_bytes(&level));
    buf_fini(&level);
    if (r != NULL) r->level = m->level;
}

#endif
