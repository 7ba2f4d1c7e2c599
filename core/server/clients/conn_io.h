/* conn_io.h -- accepts a connection, reads its messages, and enforces its timeouts. */
#ifndef CORE_SERVER_CLIENTS_CONN_IO_H
#define CORE_SERVER_CLIENTS_CONN_IO_H

#include "core/server/clients/conn.h"

void conn_accept(struct entrance *e);
/* Handles a woken connection: starts its queued jobs, resumes reading, or closes it. */
void conn_resume(struct conn *c);
/* Closes the connection if it is too slow to authenticate, send or read. */
void conn_sweep(struct conn *c, uint64_t now_ms);
/* Updates the memory accounting after the connection's output was written. */
void conn_flushed(struct conn *c);

#endif
