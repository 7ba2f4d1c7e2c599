/* peers.h -- this server's connections to the others: frames out, frames in.
 *
 * Delivers or loses, never changes: see wire.h. What must wait for the log waits here, and
 * leaves in the order of what it waits for. Nothing is queued for a peer that is not
 * connected, and what is queued for one that does not read is bounded.
 *
 * WHO BELONGS. Before the first roster is applied, those that the identity names; then those
 * of the newest roster that the caller tells (peers_follow()). A server that is not among
 * them is refused, unless it knows of a newer roster than we do: then it is a stranger, and
 * what may be taken of it is the replica's to say.
 *
 * Before this server has joined (identity.h) frames of others are dropped, and the caller
 * has none to send. */
#ifndef CORE_SERVER_PEERS_H
#define CORE_SERVER_PEERS_H

#include "core/base/limits.h"
#include "core/paxos/types.h"
#include "core/server/setup/identity.h"
#include "core/server/peers/peer_context.h"

struct peers;

struct peers_events {
    void *ctx;
    /* A whole frame of `node`, borrowed. False: it is none, close. */
    bool (*frame)(void *ctx, struct peer_id from, struct bytes frame);
    /* What it said when it connected, or is asked to. False: it has lost what it told before
     * (core/replica/witness.h), and is refused. */
    bool (*meets)(void *ctx, struct peer_id peer, const struct witness_claim *claim);
    /* Its program speaks the levels up to `newest`, 0: not told. False: it could not read what
     * this server stores, and is refused. */
    bool (*speaks)(void *ctx, uint32_t node, uint32_t newest);
    /* Frames may leave for that member: what was sent to it before may be lost. */
    void (*up)(void *ctx, uint32_t node);
    /* A connection from or to that member has ended. May come twice for one failure. */
    void (*down)(void *ctx, uint32_t node);
    /* `node` knows this server by another data directory (ERR_OTHER_DATA, or of another
     * cluster, ERR_WRONG_CLUSTER), or not at all (ERR_NO_MEMBER), and is right: it must
     * stop (in the last case when replica_refused() says so). Or it stores a level that this
     * program does not speak (ERR_OTHER_LEVEL). Repeats with each attempt to connect. */
    void (*refused)(void *ctx, uint32_t node, int code);
    /* Part of a long transfer arrived from `peer`, or was confirmed by it. Also: the peer or
     * this server is busy (keepalive.h). */
    void (*active)(void *ctx, struct peer_id peer);
    /* A coarse CPU clock of the loop. NULL: none, and peers_resume() is not needed. */
    uint32_t (*cpu_ms)(void *ctx);
    /* False while the replica has not run yet. */
    bool (*has_begun)(void *ctx);
};

struct peers_config {
    uv_loop_t *loop;
    const struct config *config; /* borrowed */
    struct identity *identity;   /* borrowed */
    const struct address *advertise;
    uint64_t cluster, seed;
    struct peers_events events;
};

struct peers *peers_new(const struct peers_config *config);
/* Listens, if others know where, and dials; `claim` is what others are told of this server. 0
 * or an error with `why`; then peers_stop() all the same. */
int peers_start(struct peers *p, const struct witness_claim *claim, char *why,
                size_t why_size);
/* The roster in force has changed: dials those that came, leaves those that went. Not to be
 * called within an event. No server is told that it was removed until the log write `seq` is
 * durable, because it may then stop for good. */
void peers_follow(struct peers *p, const struct roster *roster, uint64_t seq);
/* Closes all; peers_free() when the loop has run out. */
void peers_stop(struct peers *p);
void peers_free(struct peers *p);

/* `frame` is borrowed. It leaves with the turn's flush once `after` is durable. */
void peers_send(struct peers *p, nodes_set to, uint64_t after, struct bytes frame);
void peers_durable(struct peers *p, uint64_t seq);
/* While `withhold` is true, paced peers stop sending values after one window. */
void peers_withhold_receipts(struct peers *p, bool withhold);
void peers_flush(struct peers *p); /* once per turn */
/* Before timeouts are checked. After a long iteration, in which this server neither sent
 * heartbeats nor read any, it reports every connected peer as `active`. */
void peers_excuse_silence(struct peers *p);
/* Once per turn, at its end: delivers frames that had to wait because earlier ones took long
 * (inlet.h). True if there were any; the loop must then not sleep. */
bool peers_resume(struct peers *p);
/* For struct replica_io. */
struct link_delay peers_delay(struct peers *p, uint32_t node);
nodes_set peers_congested(const struct peers *p);

/* This server stores another level by now (identity.h): leaves those that do not speak it. Not
 * to be called within an event. */
void peers_leave_older(struct peers *p);

/* This server's TLS; NULL: it has none. */
struct keyring *peers_keyring(const struct peers *p);

/* Where that server serves clients, as text; "" when it is not known. Borrowed. */
const char *peers_client_address(const struct peers *p, uint32_t node);
/* Rises when one of them changes. */
uint64_t peers_client_version(const struct peers *p);

/* bootstrap_permit() for this server. `why` has CONFIG_WHY_MAX bytes. */
int peers_permit_bootstrap(struct peers *p, char *why);

/* For a restored server (rival_check.h). Records that the server at this peer address asks to join.
 * True if this server does not serve yet. */
bool peers_note_joiner(struct peers *p, struct bytes peer);
/* Appends the peer addresses, separated by commas, of the former members that must still show that
 * they are empty. */
void peers_put_awaited(const struct peers *p, struct buf *out);

#endif
