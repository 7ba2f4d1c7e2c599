/* level.h -- one number for every format that servers store or send to each other.
 *
 * A cluster stands at one LEVEL, a cell of its state (core/machine/level.h), and writes
 * each format as that level has it. A build reads and writes all of LEVEL_OLDEST to
 * LEVEL_NEWEST, so servers of two releases work together; `tidelock upgrade finish` raises
 * the level once all of them can. docs/formats.md lists the formats, with what changed at
 * which level.
 *
 * Level 1 is what the first release writes. It knows nothing of levels, so a cluster that
 * stands at level 1 is byte for byte as that release makes it. */
#ifndef CORE_BASE_LEVEL_H
#define CORE_BASE_LEVEL_H

#include <assert.h>

enum { LEVEL_FIRST = 1, LEVEL_OLDEST = 1, LEVEL_NEWEST = 2 };

/* The level that each release introduced. Code that writes a newer format compares the cluster's
 * level with one of these. */
enum { LEVEL_0_2 = 2, LEVEL_0_3 = 3 };

static_assert(LEVEL_OLDEST >= LEVEL_FIRST && LEVEL_NEWEST - LEVEL_OLDEST <= 1,
              "a build speaks two levels");

#endif
