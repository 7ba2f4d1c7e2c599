/* acks.h -- a step in which a resent call acknowledges results before they exist. */
#ifndef TESTS_FUZZ_COST_ACKS_H
#define TESTS_FUZZ_COST_ACKS_H

#include "tests/fuzz/requests/client.h"

void early_ack(struct client *c);

#endif
