/* peers_inside.h -- what peers.c and addresses.c share: the connections of this server.
 * Internal to these two. */
#ifndef CORE_SERVER_PEERS_PEERS_INSIDE_H
#define CORE_SERVER_PEERS_PEERS_INSIDE_H

#include "core/server/peers/inlet.h"
#include "core/server/peers/link.h"
#include "core/server/peers/peers.h"
#include "core/server/peers/addresses.h"

struct peers {
    struct peers_config config;
    struct peer_context context;
    struct address listen;
    uv_tcp_t listener;
    uv_timer_t sweep; /* closes strangers that say nothing */
    bool started;
    struct peer_lasting twin;    /* others say that this server runs elsewhere */
    struct peer_lasting refused; /* before it has joined */
    bool superseded; /* a survivor of this cluster went on without this server */
    unsigned sweeps;
    bool listening;
    nodes_set agreed;     /* others whose founding is ours; in use before joining only */
    struct roster roster; /* the newest that we know */
    struct link *links[NODES_MAX];               /* by id - 1; NULL: nobody to dial */
    struct place places[NODES_MAX];              /* by id - 1 */
    char own[WIRE_PLACES_MAX][ADDRESS_TEXT_MAX]; /* of this server: peer_addresses_own() */
    struct list inlets;
    struct list held; /* by `after`, the lowest first */
    size_t held_bytes;
    uint64_t durable;
    char clients[NODES_MAX][ADDRESS_TEXT_MAX];
    uint64_t clients_version;
};

#endif
