/* conn_io.h -- accepts a connection, runs its steps, and enforces its timeouts.
 *
 * libuv only reports that a socket is readable. Reading, decrypting and answering happen in steps of the
 * scheduler, so all of it is charged. A connection has four sources:
 *
 *     work     reads messages and starts jobs; in the account of its user, or in one of its own
 *     renewal  takes only renewals, in the system's account, so that a busy user keeps its sessions
 *     feed     catches up on events and sends snapshots (watches.h)
 *     flush    writes output for which the end of an iteration had no time */
#ifndef CORE_SERVER_CLIENTS_CONN_IO_H
#define CORE_SERVER_CLIENTS_CONN_IO_H

#include "core/server/clients/conn.h"

void conn_accept(struct entrance *e);
/* For a socket from elsewhere: open it in conn.stream between these two calls. */
struct conn *conn_new(struct service *s, struct protocol_listener *listener,
                      uv_handle_type type);
void conn_begin(struct conn *c);
/* One slice of the connection's work, for a step of another source. */
void conn_resume(struct conn *c);
/* Closes the connection if it is too slow to authenticate, send or read. */
void conn_sweep(struct conn *c, uint64_t now_ms);

#endif
