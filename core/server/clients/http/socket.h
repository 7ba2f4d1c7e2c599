/* socket.h -- moves an open connection between the admin port and the HTTP API.
 *
 * Probes must work while the server starts or is full, so the admin port has its own small set of
 * connections. A connection belongs to the side that serves its current request. */
#ifndef CORE_SERVER_CLIENTS_HTTP_SOCKET_H
#define CORE_SERVER_CLIENTS_HTTP_SOCKET_H

#include "core/server/net/tls_accept.h"

struct http_socket {
    uv_handle_type type;
    int fd;
    enum tls_accept_state state; /* any but TLS_ACCEPT_HANDSHAKING */
    struct tls_conn *tls_conn;
    struct bytes input; /* received and not yet handled; borrowed */
};

/* The caller then closes its connection. False: output is pending, or no descriptor is free. */
bool http_socket_take(struct http_socket *s, struct tls_accept *from, struct bytes input);
/* Opens the socket in the new stream of `to`. After false, the caller closes that stream. */
bool http_socket_give(const struct http_socket *s, struct tls_accept *to);

#endif
