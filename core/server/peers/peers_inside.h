/* peers_inside.h -- what peers.c, addresses.c and notes.c share: the connections of this server.
 * Internal to these files. */
#ifndef CORE_SERVER_PEERS_PEERS_INSIDE_H
#define CORE_SERVER_PEERS_PEERS_INSIDE_H

#include "core/server/net/listener.h"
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
    struct accept_budget accepts;
    uv_timer_t sweep; /* closes unidentified connections that stay silent */
    bool started;
    /* Peers report that another process is using this server's identity. */
    struct peer_lasting twin;
    struct peer_lasting refused; /* peers rejected this server before it joined */
    bool superseded;             /* the cluster was recovered without this server */
    /* The earliest time at which this server may create a cluster. */
    uint64_t founds_ms;
    unsigned sweeps;
    bool listening;
    bool wrote_member_file; /* in this start */
    /* The peers that have confirmed the same cluster ID. Used only until this server joins. */
    nodes_set agreed;
    struct roster roster; /* the newest known membership */
    uint64_t roster_seq;  /* the log write that stores it */
    /* The outgoing links, indexed by server ID - 1. An entry is NULL if there is no such
     * peer. */
    struct link *links[NODES_MAX];
    struct place places[NODES_MAX]; /* indexed by server ID - 1 */
    /* This server's addresses, for peer_addresses_own(). */
    char own[WIRE_PLACES_MAX][ADDRESS_TEXT_MAX];
    struct list inlets;
    /* Frames that wait for a log write to become durable, sorted by `after`. */
    struct list held;
    size_t held_bytes;
    uint64_t durable;
    char clients[NODES_MAX][ADDRESS_TEXT_MAX];
    uint64_t clients_version;
    uint64_t long_ended_ms;          /* of the last long loop iteration (busy_loops.h) */
    struct rival_check *rival_check; /* NULL unless this server was restored or recovered */
    peer_note_fn on_note;            /* may be NULL */
    void *note_ctx;
};

#endif
