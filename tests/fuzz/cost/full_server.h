/* full_server.h -- one user floods a server whose request slots are nearly all taken. */
#ifndef TESTS_FUZZ_COST_FULL_SERVER_H
#define TESTS_FUZZ_COST_FULL_SERVER_H

#include "tests/fuzz/requests/client.h"

/* Sends rounds of pipelined requests on many connections of `c`'s user. */
void full_server_flood(struct client *c);

#endif
