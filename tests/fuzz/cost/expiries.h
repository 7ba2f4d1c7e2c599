/* expiries.h -- the step in which many expensive nodes expire together. */
#ifndef TESTS_FUZZ_COST_EXPIRIES_H
#define TESTS_FUZZ_COST_EXPIRIES_H

#include "tests/fuzz/requests/client.h"

/* Any combination of slow triggers, long chains of containers, deep patterns and a large parent. */
void expiry_backlog(struct client *c);

#endif
