/* values.h -- what recipes answer with, and a query that reads a register. */
#ifndef TESTS_SIM_VALUES_H
#define TESTS_SIM_VALUES_H

#include "core/base/bytes.h"

struct server;

extern const char values_recipe[]; /* of "sim", whose function values_query() runs */
uint64_t values_token(struct bytes value); /* of a lock's grant; 0: it is none */
uint64_t values_query(struct server *n, const char *path); /* the node's mzxid there, now */

#endif
