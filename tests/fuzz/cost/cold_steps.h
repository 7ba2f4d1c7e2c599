/* cold_steps.h -- work on many nodes whose paths are in no request, so nothing prefetches them. */
#ifndef TESTS_FUZZ_COST_COLD_STEPS_H
#define TESTS_FUZZ_COST_COLD_STEPS_H

#include "tests/fuzz/requests/client.h"

void unnamed_nodes(struct client *c);

#endif
