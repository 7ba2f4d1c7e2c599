/* traffic.h -- the clients of one input: sends their requests in bulk, and lets time pass. */
#ifndef TESTS_FUZZ_COST_TRAFFIC_H
#define TESTS_FUZZ_COST_TRAFFIC_H

#include "tests/fuzz/requests/client.h"

enum {
    CLIENT_ADMIN,
    CLIENT_MAIN,
    CLIENT_SECOND,
    CLIENT_THIRD,
    CLIENT_ZOOKEEPER,
    CLIENT_NEIGHBOUR,
    CLIENTS
};

enum { TRAFFIC_DISK_BYTES_MAX = 1500 << 20 }; /* nothing is sent beyond this */

extern struct client clients[CLIENTS];

void traffic_start(uint32_t servers);
/* Allows this much more work or library time. After that,
 * traffic_has_budget() is false and nothing is sent. */
void traffic_allow(int64_t work);
bool traffic_has_budget(void);
bool traffic_is_overdrawn(void); /* by seconds of work */
/* Whether a repetition should go on: it has been cheap so far, or memory grows with it. */
bool traffic_is_promising(void);
bool traffic_has_room(const struct client *c); /* for another request in this batch */

void traffic_open_long_session(struct client *c);
/* Connects if necessary, renews or replaces the session, and starts a new batch. */
void traffic_begin(struct client *c);
/* Sends what is new in the batch. */
void traffic_deliver(struct client *c);
/* The same, and waits until the servers are quiet. */
void traffic_send(struct client *c);
/* Connects to the next server with the same session, and sends the last batch again. */
void traffic_resend(struct client *c);
void traffic_wait(uint64_t ms);
void traffic_check_idle_memory(void);
void traffic_end(void); /* closes all connections */

#endif
