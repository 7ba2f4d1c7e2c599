/* scenario_requests.h -- the requests that a scenario sends directly, in addition to the
 * simulated clients, and their responses. */
#ifndef TESTS_SIM_SCENARIO_REQUESTS_H
#define TESTS_SIM_SCENARIO_REQUESTS_H

#include "core/machine/request.h"
#include "tests/sim/world/base.h"

enum { SCENARIO_REQUEST_OPEN = 1 }; /* the code of an unanswered request */

struct scenario_request {
    int code;
    uint64_t id;    /* of the session that it opened */
    uint64_t at_us; /* when it was answered */
    char value[64]; /* a call's result as MessagePack, if it fits */
};

void scenario_requests_fini(struct world *w);
bool scenario_requests_own(uint64_t tag);
void scenario_requests_answer(struct world *w, uint64_t tag, int code, struct bytes result);

/* Sends the request to this server, in a separate flow. Returns its number, starting from 0. */
uint64_t scenario_request_send(struct world *w, uint32_t id, const struct request *q);
struct scenario_request scenario_request_of(const struct world *w, uint64_t number);
/* Runs the world until it is answered. */
struct scenario_request scenario_request_await(struct world *w, uint64_t number);

#endif
