/* early_io.h -- the few reads of each user that pass the queues of a busy server. */
#ifndef CORE_SERVER_CLIENTS_EARLY_IO_H
#define CORE_SERVER_CLIENTS_EARLY_IO_H

#include "core/server/clients/service_state.h"

enum {
    LOAD_EARLY_CONNS = 4,  /* of a user in one iteration */
    LOAD_EXTRA_READS = 64, /* likewise */
    LOAD_EXTRA_READ_BYTES = 4 << 10,
    LOAD_EXTRA_READERS = 8,    /* each may complete a message that is slow to decode */
    LOAD_LOGIN_READS = 8,      /* of one connection, in its first second */
    LOAD_ALL_LOGIN_READS = 32, /* in one iteration */
};

/* The size of a read that may pass the connections that wait for the read budget, or 0. Those are served in
 * rounds, which one user's many connections can make long. Counts the read. */
unsigned load_early_read_bytes(struct conn *c);
/* After any read, with the size that it was allowed. */
void load_charge_input(struct service *s, size_t read_bytes, uint32_t took_ms);

#endif
