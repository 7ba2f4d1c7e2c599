/* session_lookup.h -- finds the clients that have given sessions, on any server.
 *
 * A session's user is replicated, but its client's name and address are known only to the
 * server that has the connection. A lookup requests them from the other servers. */
#ifndef CORE_SERVER_ADMIN_SESSION_LOOKUP_H
#define CORE_SERVER_ADMIN_SESSION_LOOKUP_H

#include "core/server/clients/service_state.h"

enum { LOOKUP_SESSIONS_MAX = 2048 };

struct session_client {
    uint64_t session;
    uint32_t server;
    char name[64], address[ADDRESS_TEXT_MAX];
};

/* Zeroed, it has not started. */
struct session_lookup {
    uint64_t number;
    nodes_set pending; /* the servers that have not responded yet */
    struct buf found;  /* struct session_client, sorted by session */
};

/* `sessions` is a sequence of LEB128 numbers. `number` is not 0, and identifies the
 * responses. Below format level 3, only this server's connections are found. */
void session_lookup_start(struct session_lookup *l, const struct service *s,
                          uint64_t number, struct bytes sessions, nodes_set servers);
void session_lookup_fini(struct session_lookup *l); /* it can be started again */
/* False: no server that responded has a connection with this session. */
bool session_lookup_find(const struct session_lookup *l, const struct service *s,
                         uint64_t session, struct session_client *client);

/* The two notes, without their first byte. The response to another lookup is ignored. */
void session_lookup_respond(const struct service *s, uint32_t from, struct bytes request);
void session_lookup_receive(struct session_lookup *l, uint32_t from, struct bytes response);

#endif
