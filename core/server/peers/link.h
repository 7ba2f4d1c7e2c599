/* link.h -- the connection that we dial to one peer, and on which only we send.
 *
 * Each server dials every other: two connections a pair, each with one sender. So there is
 * no question of who keeps which when both dial at once, and a broken one is replaced by
 * the side that needs it. The other side answers with its hello, and then sends only
 * receipts. A server of a release before 0.3 sends none, and its link is not paced (pacer.h).
 *
 *     IDLE      -> RESOLVING [dial]         after a delay of 20..200 ms; IDLE again where no
 *                                           address is known
 *     RESOLVING -> IDLE [on_resolved]       no such host
 *     RESOLVING -> DIALLING [connect_to]
 *     DIALLING  -> GREETING [on_connected]  our hello is sent
 *     GREETING  -> UP [on_hello]            theirs fits: frames may leave. One that knows
 *                                           less than we do is asked again, after a delay
 *     DIALLING, GREETING, UP -> CLOSING [link_close]
 *     CLOSING   -> IDLE [on_closed]
 *
 * WITH TLS it is dialled so. While a cluster moves (access = permissive), a server that does not answer
 * in TLS is dialled plainly next, unless it has come by TLS itself.
 *
 * A link that is stopped frees itself when the loop has let go of it. */
#ifndef CORE_SERVER_PEERS_LINK_H
#define CORE_SERVER_PEERS_LINK_H

#include "core/server/net/out.h"
#include "core/server/peers/pacer.h"
#include "core/server/peers/peer_context.h"

/* The limit for dialling and greeting doubles after each attempt that exceeds it. */
enum { LINK_GREETING_MS_MIN = 500, LINK_GREETING_MS_MAX = PACER_RTT_MS_MAX };

enum link_state {
    LINK_IDLE = 1,
    LINK_RESOLVING,
    LINK_DIALLING,
    LINK_GREETING,
    LINK_UP,
    LINK_CLOSING,
};

struct link {
    struct peer_context *context;
    struct peer_id peer;    /* node: whom we dial; the rest is known once UP */
    uint32_t level_newest;  /* that it speaks; once UP */
    struct address address; /* dialled last */
    unsigned tries;         /* since it was UP last, or from the first guess on */
    unsigned silent;        /* dials in turn at which nobody listened */
    int refusal; /* GREETING, and not joined: it came, and who refuses says yet who it is */
    uint32_t refusal_number;
    bool sure; /* another than the first guess has answered, once */
    enum link_state state;
    bool stopping;
    uint32_t delay_ms; /* before the next dial */
    uint32_t greeting_limit_ms;
    uint64_t dialled_ms;
    uv_timer_t timer; /* IDLE: the delay. DIALLING, GREETING: the time limit */
    uv_getaddrinfo_t resolve;
    uv_connect_t connect;
    uv_tcp_t tcp;
    struct out out;
    struct pacer pacer;
    struct tls_conn *tls_conn; /* NULL: this connection is plain */
    bool is_plain_next;        /* the next one is to be */
    bool speaks_tls;           /* that server, when it connected here last */
    struct buf in;
};

/* Where it dials is context->next_place()'s to say, each time. */
struct link *link_new(struct peer_context *context, uint32_t node);
/* Dropped unless UP, and when too much is queued already: Paxos stands loss. */
void link_send(struct link *l, struct bytes body);
void link_send_note(struct link *l, struct bytes body); /* notes.h; it is not paced */
/* Updates what keepalive.h may use of this link. The caller holds keepalive_lock(). */
void link_lend(struct link *l);
/* Measures the round trip: see pacer_probe(). */
void link_probe(struct link *l);
/* Dials again if receipts have stopped: see pacer_tick(). */
void link_tick(struct link *l);
struct link_delay link_delay(struct link *l);
/* Says again where this server is, and what time. */
void link_tell_place(struct link *l);
/* That server has connected, by TLS or not: so it can be dialled. Not to be called within an
 * event of the link. */
void link_speaks_tls(struct link *l, bool does);
/* Ends the backoff, because the peer has just started. */
void link_dial_now(struct link *l);
/* This connection only: it dials again. */
void link_close(struct link *l);
/* For good; `l` is not the caller's any more. */
void link_stop(struct link *l);

#endif
