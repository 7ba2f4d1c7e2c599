/* releases.h -- a step in which a user's own waiting calls and stored results must leave room for its release. */
#ifndef TESTS_FUZZ_COST_RELEASES_H
#define TESTS_FUZZ_COST_RELEASES_H

#include "tests/fuzz/requests/client.h"

void release_behind_calls(struct client *c);

#endif
