/* level.h -- the format level: one version number for every format that servers store or
 * send to each other.
 *
 * The cluster's level is part of its state (core/machine/format_version.h). A build opens and
 * applies the data of every level up to LEVEL_NEWEST, but writes and serves only from
 * LEVEL_SERVED on. A leader that finds older data migrates it first (core/replica/levels.c).
 * core/FORMATS.md lists what each level changed.
 *
 * The first release predates levels, so a state at level 1 stores no level number. */
#ifndef CORE_BASE_LEVEL_H
#define CORE_BASE_LEVEL_H

enum { LEVEL_FIRST = 1, LEVEL_SERVED = 3, LEVEL_NEWEST = 4 };

/* The levels that releases introduced, for the code that decodes and applies stored data. */
enum { LEVEL_0_3 = 3, LEVEL_0_5 = 4 };

#endif
