/* large_rules.h -- many permission rules, and their changes while the user has watches and denials. */
#ifndef TESTS_FUZZ_COST_LARGE_RULES_H
#define TESTS_FUZZ_COST_LARGE_RULES_H

#include "tests/fuzz/requests/client.h"

void large_rules(struct client *c);

#endif
