/* api.h -- the HTTP API, as a client protocol. exchange.h describes the design. */
#ifndef CORE_SERVER_CLIENTS_HTTP_API_H
#define CORE_SERVER_CLIENTS_HTTP_API_H

#include "core/server/clients/http/socket.h"
#include "core/server/clients/protocol.h"

struct http_api_port { /* its address must not change until service_fini() */
    struct service *service;
    struct client_protocol protocol;
    /* Takes a connection whose next request is not for the API. */
    void (*give_back)(void *ctx, const struct http_socket *socket);
    void *ctx;
};

void http_api_init(struct http_api_port *port, struct service *s,
                   void (*adopt)(void *ctx, const struct http_socket *socket), void *ctx);
void http_api_adopt(struct http_api_port *port, const struct http_socket *socket);

#endif
