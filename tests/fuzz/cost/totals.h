/* totals.h -- loads whose parts each have a limit, to find out whether their sum has one. */
#ifndef TESTS_FUZZ_COST_TOTALS_H
#define TESTS_FUZZ_COST_TOTALS_H

#include "tests/fuzz/requests/client.h"

/* Many users watch a subtree that is deleted, and have idle watches too. */
void watching_crowd(struct client *c);
/* Many users have a large message that waits for their limit on requests. */
void paused_crowd(struct client *c);
/* One call makes the server delete containers or transient nodes several times. */
void repeated_cleanups(struct client *c);
/* The triggers of one expiry create nodes with many missing parents. */
void implied_operations(struct client *c);
/* A call has entered many queues with triggers, and its `cancel` function fails. */
void failed_cancel(struct client *c);
/* One write wakes the calls of many users, each of which waits for many paths. */
void waiting_crowd(struct client *c);
/* One user floods the server while those calls wait (full_server.h). */
void full_server(struct client *c);
/* Many users, on all servers, start more calls than may wait in the cluster. */
void full_cluster(struct client *c);
/* A few users queue slow calls through the server of the neighbour. */
void forwarded_backlog(struct client *c);
/* Pipelined multis pile up while the logs are slow, and are then applied together. */
void unapplied_backlog(struct client *c);

#endif
