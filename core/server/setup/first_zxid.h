/* first_zxid.h -- starts a new cluster's zxids at a value that depends on the time. Pure.
 *
 * Zxids are fencing tokens, so a cluster that replaces a wiped one must start above it.
 * The initial members need the same value before consensus begins, and must know that all
 * of them will use it. They already agree on each other's incarnations (identity.h), so an
 * initial member stores the time in its incarnation:
 *
 *     34 bits  the time, in units of 64 ms since 2026
 *      8 bits  random
 *     22 bits  a hash of the other bits and the member's ID
 *
 * Release 0.3.0 and development servers draw all 64 bits at random. If any initial member
 * does, the cluster starts at zxid 1. */
#ifndef CORE_SERVER_SETUP_FIRST_ZXID_H
#define CORE_SERVER_SETUP_FIRST_ZXID_H

#include "core/machine/roster.h"

/* LuaJIT, Lua 5.1 and awk print 14 digits of a number. At this rate, zxids keep to 14
 * digits until 2038, and below 2^53 for a thousand years. */
#define FIRST_ZXID_PER_MS   256
#define FIRST_ZXID_EPOCH_MS INT64_C(1767225600000) /* 2026 */

/* An incarnation that contains `time_ms` (UTC); `random` itself if the time does not fit. */
uint64_t first_zxid_incarnation(uint32_t id, int64_t time_ms, uint64_t random);

/* The zxid that precedes the first transaction of the cluster with these initial members. */
uint64_t first_zxid_of(const struct roster *founders);

#endif
