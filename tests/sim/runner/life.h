/* life.h -- the life of one seed's world: faults, progress of a quorum, peace. */
#ifndef TESTS_SIM_LIFE_H
#define TESTS_SIM_LIFE_H

struct world;

void life_run(struct world *w);
void life_end(struct world *w); /* parts 2 and 3: heals, and demands rest and agreement */

#endif
