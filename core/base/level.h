/* level.h -- the format level: one version number for every format that servers store or
 * send to each other.
 *
 * The cluster's level is part of its state (core/machine/format_version.h), and every server writes
 * the formats of that level. A build reads and writes all levels from LEVEL_OLDEST to
 * LEVEL_NEWEST, so servers of different releases work together. A new cluster starts at the
 * newest level that all its initial members support. An existing cluster changes its level
 * only on request. core/FORMATS.md lists what each level changed.
 *
 * Level 1 is what the first release writes. That release predates levels, so a cluster at
 * level 1 stores no level number. Its state is byte for byte what the first release would
 * write. */
#ifndef CORE_BASE_LEVEL_H
#define CORE_BASE_LEVEL_H

#include <assert.h>

enum { LEVEL_FIRST = 1, LEVEL_OLDEST = 1, LEVEL_NEWEST = 3 };

/* The level that each release introduced. Code that writes a newer format compares the
 * cluster's level with one of these. */
enum { LEVEL_0_2 = 2, LEVEL_0_3 = 3 };

/* The highest level from which a cluster can roll back. Higher levels store entries that
 * older releases would neither update nor delete. */
enum { LEVEL_REVERSIBLE_MAX = LEVEL_0_2 };

static_assert(LEVEL_OLDEST == LEVEL_FIRST, "a build opens the data of every release");

#endif
