/* peers_inside.h -- what peers.c, addresses.c and notes.c share: the connections of this server.
 * Internal to these files. */
#ifndef CORE_SERVER_PEERS_PEERS_INSIDE_H
#define CORE_SERVER_PEERS_PEERS_INSIDE_H

#include "core/server/peers/inlet.h"
#include "core/server/peers/link.h"
#include "core/server/peers/notes.h"
#include "core/server/peers/peers.h"
#include "core/server/peers/addresses.h"

struct peers {
    struct peers_config config;
    struct peer_context context;
    struct address listen;
    uv_tcp_t listener;
    uv_timer_t sweep; /* closes unidentified connections that stay silent */
    bool started;
    struct peer_lasting twin;    /* peers report that this server also runs elsewhere */
    struct peer_lasting refused; /* before it has joined */
    bool superseded;             /* the cluster was recovered without this server */
    unsigned sweeps;
    bool listening;
    nodes_set agreed;     /* peers with our cluster ID; used only before joining */
    struct roster roster; /* the newest that we know */
    /* By id - 1; NULL: no peer to connect to. */
    struct link *links[NODES_MAX];
    struct place places[NODES_MAX];              /* by id - 1 */
    char own[WIRE_PLACES_MAX][ADDRESS_TEXT_MAX]; /* of this server: peer_addresses_own() */
    struct list inlets;
    struct list held; /* by `after`, the lowest first */
    size_t held_bytes;
    uint64_t durable;
    char clients[NODES_MAX][ADDRESS_TEXT_MAX];
    uint64_t clients_version;
    peer_note_fn on_note; /* or NULL */
    void *note_ctx;
};

#endif
