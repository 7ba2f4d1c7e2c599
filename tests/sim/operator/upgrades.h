/* upgrades.h -- simulates rolling upgrades and downgrades under load, and an operator who
 * finishes the upgrade or rolls it back.
 *
 * An older version is the current code, limited to a lower level that the seed selects. Runs
 * without upgrades use the newest level. This file also simulates the handshake between
 * servers: no server sends to a process that has not sent it a hello.
 *
 *     L1  No data of a level is stored before that level is requested, except for the
 *         level at which the cluster starts.
 *     L2  No server receives data of a level that it does not support. */
#ifndef TESTS_SIM_UPGRADES_H
#define TESTS_SIM_UPGRADES_H

#include "tests/sim/world/events.h"

struct server;
struct world;

void upgrades_start(struct world *w);
/* Upgrades all servers to the newest version, so that they can converge. */
void upgrades_end(struct world *w);

/* Returns the newest level that this server's version supports. */
uint32_t upgrades_newest(const struct server *n);
/* Call before the server stores data of that level. Checks L1. */
void upgrades_stores(struct server *n, uint32_t level);
/* Call when the state is flushed up to `slot` and the log is truncated. Updates which older
 * versions can read the disk. */
void upgrades_flushed(struct server *n, uint64_t slot);

/* True if `from` has received a hello from the current process of `to`, and may send to it. */
bool upgrades_greeted(const struct server *from, const struct server *to);
void upgrades_greet(struct server *n, const struct server *peer);
void upgrades_tick(struct server *n); /* sends a hello to restarted servers */
bool upgrades_own(uint64_t tag);

#endif
