/* nearest.h -- finds a server that is much nearer than the one of a connection.
 *
 * clients/WRITING.md has the rules. In short: a few pings show whether the
 * current server is near. Only if it is not, a survey measures the listed servers on
 * connections of their own. connection.c calls all of this, and performs the move.
 *
 *     UNCONNECTED -> RACING    `races` is set, and the first server is slow to respond
 *     RACING -> UNCONNECTED    it has responded, or another server has done so first
 *     UNCONNECTED -> WAITING   the connection is ready, and a nearer server may exist
 *     UNCONNECTED -> STAYING   the connection is ready, and none can exist
 *     WAITING -> PINGING       the check is due
 *     PINGING -> STAYING       the server is near
 *     PINGING -> SURVEYING     it is not
 *     SURVEYING -> WAITING     no usable server is much nearer
 *     SURVEYING -> LEAVING     one is; the client waits until it can move
 *     LEAVING -> WAITING       that took so long that the measurement is out of date
 *     any -> UNCONNECTED       nearest_reset() */
#ifndef CORE_CLIENT_NEAREST_H
#define CORE_CLIENT_NEAREST_H

#include <sys/epoll.h>

#include "core/client/protocol/servers.h"

struct connection;
struct survey;

enum nearest_state {
    NEAREST_UNCONNECTED = 0,
    NEAREST_RACING,
    NEAREST_STAYING,
    NEAREST_WAITING,
    NEAREST_PINGING,
    NEAREST_SURVEYING,
    NEAREST_LEAVING,
};

struct pings {
    unsigned answered;
    uint64_t sent_us;     /* 0: no ping is in flight */
    uint64_t shortest_us; /* UINT64_MAX: none was answered */
};

struct nearest {
    bool is_enabled;
    bool
        races; /* for programs that end before a survey could; cleared by the first `hello` */
    enum nearest_state state;
    uint64_t due_ms;  /* the end of WAITING, SURVEYING and LEAVING */
    uint64_t wait_ms; /* before the next check, unless a survey settles the question */
    struct pings pings;
    struct survey *survey; /* while RACING or SURVEYING */
    struct server destination;
};

/* Call it after each input. It lowers c->next_ms if necessary. Returns the server to which the
 * connection must move now, or NULL. */
const struct server *nearest_tick(struct connection *c, uint64_t now_ms);
/* The connection has ended. */
void nearest_reset(struct nearest *n);
/* A descriptor that is readable when nearest_tick() has work; -1: none. */
int nearest_fd(const struct nearest *n);
/* Adds that descriptor to an epoll, until the survey ends. */
void nearest_await(struct nearest *n, int poll_fd, epoll_data_t data);
/* As dial_inherited(). */
void nearest_inherited(struct nearest *n, bool is_whole);

#endif
