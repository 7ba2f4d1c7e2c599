/* migrations.h -- the step that migrates a family's members, while nodes with triggers expire. */
#ifndef TESTS_FUZZ_COST_MIGRATIONS_H
#define TESTS_FUZZ_COST_MIGRATIONS_H

#include "tests/fuzz/requests/client.h"

/* Reports the finding "endless migration". */
void migration(struct client *c);

#endif
