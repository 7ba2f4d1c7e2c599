/* inlet.h -- a connection that another server dialled: it sends, we listen.
 *
 * The first frame must be a hello that fits; it is answered with ours, once what it says
 * of its sender's data directory is durable. A sender that is no member, or not by this
 * directory, is answered with a refusal. Any frame that is none costs this connection,
 * nothing else.
 *
 * A small frame can be expensive to apply, and a server that has fallen behind reads many at
 * once. After INLET_TURN_CPU_MS the inlet therefore pauses until the next loop iteration. */
#ifndef CORE_SERVER_PEERS_INLET_H
#define CORE_SERVER_PEERS_INLET_H

#include "core/server/net/tls_accept.h"
#include "core/server/peers/peer_context.h"
#include "core/server/peers/pieces.h"

enum { INLET_TURN_CPU_MS = 30 }; /* three ticks of the CPU clock */
enum { INLET_SILENT_TICKS_MAX = 25 }; /* a server tells its place at every tenth */

struct inlet {
    struct peer_context *context;
    struct list *all; /* the owner's list */
    struct list member;
    struct peer_id peer;
    uint32_t level_newest; /* that it speaks; 0: not told */
    uint32_t number; /* of the roster that it knew when it greeted */
    size_t body_max; /* a stranger's frames are small */
    uint64_t opened_ms;
    uint32_t cpu_ms; /* that its frames took in this loop iteration */
    unsigned silent_ticks;
    bool closing;
    uv_tcp_t tcp;
    struct out out;
    struct tls_accept tls_accept;
    struct buf in;
    struct reassembly reassembly;
};

/* Takes the next connection off the listener; it frees itself when it ends. */
void inlet_accept(uv_stream_t *listener, struct peer_context *context, struct list *all);
/* Closes the oldest connection that has not greeted, if there are more than `max` of them. */
void inlets_limit_strangers(struct list *all, unsigned max);
void inlet_close(struct inlet *i);
/* Begins the next iteration. True if the inlet was paused. */
bool inlet_resume(struct inlet *i);
/* Does nothing if no receipt is due, or while receipts are withheld. */
void inlet_send_receipt(struct inlet *i);
/* Call it every PACER_PROBE_MS, so that withheld receipts do not look like a broken connection. It
 * closes a silent one, which a proxy may keep open and which would make its successor a twin. */
void inlet_tick(struct inlet *i);
/* True while only a part of a member's frame has arrived. */
bool inlet_is_transferring(const struct inlet *i);

#endif
