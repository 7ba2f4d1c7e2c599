/* dial.h -- to which server a client connects, and when it tries again. connection.h drives
 * it.
 *
 * Driven by one thread, that waits for `fd` (POLLIN; CONNECTING: POLLOUT too) and for the
 * time that dial_tick() names, with poll(2) or epoll. Nothing here blocks.
 *
 *     DOWN -> LOOKING [dial_tick]           the pause is over, and the host is a name
 *     DOWN -> CONNECTING [dial_tick]        the pause is over, and an address is known
 *     LOOKING -> CONNECTING [dial_event]    the name has an address
 *     LOOKING -> DOWN [dial_event, dial_tick]     it has none, or none in time
 *     CONNECTING -> UP [dial_event, dial_tick]    the socket is connected
 *     CONNECTING -> DOWN [dial_event, dial_tick]  refused, or no answer in time
 *     UP -> DOWN [dial_drop]                lost, or of no use
 *     UP -> DOWN [dial_move]                another server is much nearer
 *
 * A name is looked up whenever its turn comes, and may have several addresses, which count
 * as so many servers: they are tried in random order, one at once when another fails. When
 * names cannot be looked up, or not soon, those found last are tried: names and servers
 * often fail together, and a session does not wait for a resolver. So the names of the
 * other servers are looked up while a connection lasts. Then comes the next server of those
 * that were given and those that were learnt. An address that was left is not gone back to
 * while another has not been tried.
 *
 * The pause between servers doubles until a connection was of use: it served, or lasted for
 * a while. The end of such a one is followed by no pause at all, since that server may just
 * have stopped, and the others are well. When an outage has lasted longer than any failover, each
 * round through the servers is followed by a rest that grows with the outage. */
#ifndef CORE_CLIENT_DIAL_H
#define CORE_CLIENT_DIAL_H

#include "core/client/lookup.h"

enum dial_state { DIAL_DOWN = 0, DIAL_LOOKING, DIAL_CONNECTING, DIAL_UP };

enum { LOOKUPS_MAX = 4 }; /* under way at once: those that are slow are come back to */

struct known_name {
    struct server server;
    struct addresses addresses;
};

struct dial {
    struct servers given;
    struct rng rng;

    struct learnt learnt;
    struct servers servers; /* both, in the order in which they are tried */
    enum dial_state state;
    int fd;             /* to wait for; -1 when DOWN */
    uint64_t fd_serial; /* rises whenever fd is another one, even of the same number */
    int poll_fd;        /* an epoll that may know fd; -1 = none */
    size_t next;        /* server to be tried next */
    struct lookup *lookups[LOOKUPS_MAX];
    uint64_t names_at_ms;     /* UP: names that were never found are looked up then */
    struct known_name *known; /* what was found last for each name */
    size_t known_count;
    struct addresses found;       /* of the server tried now */
    size_t found_next;            /* the one of them to be tried next */
    struct sockaddr_storage left; /* the last one that was UP; no family: none */
    uint64_t at_ms; /* DOWN: try then. LOOKING, CONNECTING: give up then. UP: since */
    uint32_t pause_ms;
    uint64_t outage_ms; /* since then no connection was of use; 0: one was */
    uint64_t failed_ms; /* of the last failure */
    uint64_t rest_ms;   /* the longest rest after that failure; 0: none */
    uint64_t rest_ms_max; /* set by the caller before each tick; 0: no rests */
    unsigned rest_percent; /* 50 to 100 */
    uint64_t ends;      /* the number of attempts and connections that have ended */
    bool has_moved;     /* the last of them, for a nearer server */
    struct server ended_server;
    unsigned failures; /* in a row, of servers that said nothing */
    char why[800];     /* of the last failure: the server and the reason */
};

void dial_init(struct dial *d, const struct servers *servers, uint64_t seed);
/* The first attempt goes to this one of the servers, not to any. */
void dial_begin_with(struct dial *d, const struct server *s);
/* Something is wrong with waiting for fd. Not when UP. */
void dial_give_up(struct dial *d, uint64_t now_ms, const char *why);
/* In a child of the process: the connection is the parent's. `is_whole`: nobody was
 * changing it when the process forked. */
void dial_inherited(struct dial *d, bool is_whole);
void dial_fini(struct dial *d); /* does not wait for a look-up that hangs */
/* Starts to connect when it is time; the time at which it wants to be called again. */
uint64_t dial_tick(struct dial *d, uint64_t now_ms);
/* Something came from fd. Not when UP: then it is the connection's. */
void dial_event(struct dial *d, uint64_t now_ms);
/* The server said something. */
void dial_heard(struct dial *d);
/* `served`: over this connection it did some work for us. */
void dial_drop(struct dial *d, uint64_t now_ms, bool served, const char *why);
/* Closes the connection, and connects to this one of the given servers at once. */
void dial_move(struct dial *d, uint64_t now_ms, const struct server *to);
/* The server of the current or the last attempt. */
const struct server *dial_server(const struct dial *d);
/* What the server that it is connected to says of its cluster's members. */
void dial_learn(struct dial *d, const struct learnt *named);

#endif
