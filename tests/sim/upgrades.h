/* upgrades.h -- servers whose programs are exchanged, older ones for newer ones and back,
 * while everything goes on, and an operator who finishes the upgrade, or takes it back.
 *
 * An older program is this one, limited to a lower level that the seed selects. Runs
 * without upgrades use the newest level. What a connection does for a server, its hello,
 * this file does: nobody sends to a process that has not greeted him.
 *
 *     L1  nothing of a level is stored before somebody asked for that level, except
 *         the level at which the cluster starts
 *     L2  no program meets a level that it does not speak: its replica would stop */
#ifndef TESTS_SIM_UPGRADES_H
#define TESTS_SIM_UPGRADES_H

#include "tests/sim/events.h"

struct server;
struct world;

void upgrades_start(struct world *w);
/* All run the newest program from now on, so that all can be expected to agree. */
void upgrades_end(struct world *w);

/* Which levels the program of this server speaks: the newest one. */
uint32_t upgrades_newest(const struct server *n);
/* Something of that level is about to stand on its disk: L1. */
void upgrades_stores(struct server *n, uint32_t level);
/* Its state at rest is at `slot`, and its log is cut below: what can be read by older
 * programs? */
void upgrades_flushed(struct server *n, uint64_t slot);

/* Whether `from` was greeted by the process that `to` is now, so that frames can go there.
 */
bool upgrades_greeted(const struct server *from, const struct server *to);
void upgrades_greet(struct server *n, const struct server *peer);
void upgrades_tick(struct server *n); /* greets those that came back */
bool upgrades_own(uint64_t tag);

#endif
