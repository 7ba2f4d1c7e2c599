/* charges.h -- charges for waiting calls that move to another call, or outlive their session. */
#ifndef TESTS_FUZZ_COST_CHARGES_H
#define TESTS_FUZZ_COST_CHARGES_H

#include "tests/fuzz/requests/client.h"

void moving_charges(struct client *c);

#endif
