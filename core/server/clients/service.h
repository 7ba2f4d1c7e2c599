/* service.h -- the clients' side of a server: listener, connections, and what they share.
 *
 * How a request passes: conn_io.c reads bytes; the connection's wire (protocol.h) cuts them into
 * messages and makes a job of each; dispatch.c starts it when its turn has come; the
 * replica answers by tag, the wire puts that into bytes, and the turn's flush writes them
 * (out.c).
 *
 * ORDER WITHIN A CONNECTION  Requests take effect in the order in which they came: a strong
 * read starts when the writes before it are answered, a write or a call when the reads
 * before it are. Nothing waits for a call, since a call may wait long. What may not start
 * stands in the connection's queue, and all behind it.
 *
 * BOUNDS  A connection with many jobs, or with much output that it does not read, is not
 * read from; one that leaves very much unread, or reads nothing for long, or takes too long
 * over one message, is closed. What all together may hold of each is bounded too: then the
 * one goes that holds most. How time is shared: conn_io.h.
 * Limits per user: user_load.h. Limits on connections: admission.h. */
#ifndef CORE_SERVER_CLIENTS_SERVICE_H
#define CORE_SERVER_CLIENTS_SERVICE_H

#include "core/server/clients/service_state.h"

/* `s` is embedded in the server; its address must not change. */
void service_init(struct service *s, uv_loop_t *loop, const struct config *config);
/* What the driver tells; give it to driver_open(). */
struct driver_clients service_clients(struct service *s);
/* Registers the protocol, if it is new. */
struct protocol_listener *service_protocol(struct service *s, const struct client_protocol *wire);
/* Listens for those who speak this wire. 0, or a code and one line in `why`. */
int service_open(struct service *s, const struct client_protocol *wire,
                 struct address *address, char *why, size_t why_size);
/* On the Unix socket of the configuration, too or only. */
int service_open_path(struct service *s, const struct client_protocol *wire, char *why,
                      size_t why_size);
/* On FOLDER/admin.sock, which root and the server's own user alone may open: the first way
 * in, and the last (authenticate.h). A server that cannot have it says so and goes on. */
void service_open_admin(struct service *s, const struct client_protocol *wire,
                        const char *folder);
void service_start(struct service *s, struct driver *driver);

/* New connections and requests are refused; what is asked goes on. */
void service_stop(struct service *s);
bool service_idle(
    const struct service *s);          /* nothing but calls is unanswered or unwritten */
void service_part(struct service *s);  /* ends all connections, in peace */
void service_close(struct service *s); /* all connections; the loop must run out */
void service_fini(struct service *s);

#endif
