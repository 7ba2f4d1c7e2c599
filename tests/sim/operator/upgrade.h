/* upgrade.h -- a cluster that begins at the previous format level, and an operator who raises the
 * level while faults go on. The usual checks judge the data of both levels. */
#ifndef TESTS_SIM_OPERATOR_UPGRADE_H
#define TESTS_SIM_OPERATOR_UPGRADE_H

#include <stdbool.h>
#include <stdint.h>

struct world;

void upgrade_start(struct world *w);
uint32_t
upgrade_level_spoken(const struct world *w); /* what servers tell their peers now */
bool upgrade_owns(uint64_t tag);

#endif
