/* refounding.h -- the survivor of a lost majority goes on alone. */
#ifndef TESTS_SIM_REFOUNDING_H
#define TESTS_SIM_REFOUNDING_H

#include <stdint.h>

struct server;

/* From this zxid and round on. */
void node_refound(struct server *n, uint64_t zxid, uint64_t round);

#endif
