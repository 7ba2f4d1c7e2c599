/* ancestors.h -- the step that makes nodes large which a write only passes on its way up. */
#ifndef TESTS_FUZZ_COST_ANCESTORS_H
#define TESTS_FUZZ_COST_ANCESTORS_H

#include "tests/fuzz/requests/client.h"

/* Deletes the leaves of hundreds of branches together. Each branch has a large top, and below it
 * plain nodes or containers of either protocol. */
void large_ancestors(struct client *c);

#endif
