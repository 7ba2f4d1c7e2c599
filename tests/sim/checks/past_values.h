/* past_values.h -- checks each server's node history against copies of its tree.
 *
 * After each transaction, it copies the nodes that the transaction named. Every other server has so
 * little room for history that it must thin it.
 *
 *     V1  the history gives a copy's value, or reports that it does not know
 *     V2  a server with enough room knows every transaction since its last snapshot, whatever crashed */
#ifndef TESTS_SIM_PAST_VALUES_H
#define TESTS_SIM_PAST_VALUES_H

#include <stdint.h>

struct server;
struct txn;

void past_values_txn(struct server *n, const struct txn *t, uint64_t zxid);
void past_values_flush(struct server *n);   /* before the state reaches the disk */
void past_values_install(struct server *n); /* of a snapshot */
void past_values_crash(struct server *n);
void past_values_free(struct server *n);

#endif
