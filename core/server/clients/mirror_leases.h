/* mirror_leases.h -- the leases of linearizable mirrors on client connections: the I/O of
 * core/machine/mirror_holders.h, which has the rules. A lease belongs to a recursive watch. */
#ifndef CORE_SERVER_CLIENTS_MIRROR_LEASES_H
#define CORE_SERVER_CLIENTS_MIRROR_LEASES_H

#include "core/server/clients/service_state.h"

void job_build_lease(struct job *j, uint64_t watch);
/* Just before the read of a JOB_LEASES starts. */
void leases_ask(struct job *j);
/* Once that read is confirmed. Returns as holders_grant(), or an error about the watch. `why`
 * receives a static message. */
int leases_grant(struct job *j, uint32_t *lease_ms, const char **why);

void leases_acknowledge(struct conn *c, uint64_t watch, uint64_t number);
void leases_release(struct conn *c, uint64_t watch);
void leases_disconnect(struct conn *c);

void leases_turn(struct service *s); /* sends the recalls that are due */
bool leases_again(struct service *s);

#endif
