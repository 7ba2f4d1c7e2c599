/* connection.h -- one client_core and the socket that it speaks through: the I/O that the
 * pure protocol leaves out, without a thread of its own and without waiting. libtidelock,
 * the command line, the load generator and servers that join stand on it.
 *
 * No other file reads or writes a client's socket, so TLS (tls.h) is here and nowhere
 * else. The core is told of a connection once the handshake is done. Unix sockets stay
 * plain. A key of an access file is sent over either, and never in the clear.
 *
 * The caller waits, by poll or epoll, for connection_events() on dial.fd and for the time
 * next_ms; then it calls connection_input() with what came, connection_tick() and
 * connection_flush(). The descriptor changes with every connection and every look-up of a
 * name: look at it again after each call, or have connection_await() tell an epoll.
 * Callbacks of the core's requests run within all of these but the flush. One of
 * them may fork: in the child the connection is over (dial_inherited()). */
#ifndef CORE_CLIENT_CONNECTION_H
#define CORE_CLIENT_CONNECTION_H

#include <sys/epoll.h>

#include "core/client/dial.h"
#include "core/client/nearest.h"
#include "core/client/protocol/core.h"
#include "core/client/tls.h"

struct connection {
    struct dial dial;
    struct nearest nearest;
    struct client_core *core;
    const char *tls;             /* as client_tls_new() takes it; borrowed */
    const char *access;          /* an access file; NULL: none; borrowed */
    struct secure *secure;       /* NULL: the connection is plain, or there is none */
    uint64_t shake_until_ms;     /* the handshake's limit */
    unsigned handshake_timeouts; /* in a row */
    unsigned shut_out;           /* so many servers, in a row, did not let the user in: */
    int shut_out_code;           /* ERR_BAD_KEY, or ERR_BUSY at its limit of connections */
    char shut_out_why[256]; /* that server's message, which outlasts the next attempt */
    char full_why[400]; /* the same if the latest server had no connection slot; else "" */
    bool alone;         /* asks none but the servers that it was given */
    bool anonymous;     /* sends no key, and so does not count against a user's limits */
    uint64_t next_ms;   /* it wants its tick then; 0: at once */
    uint64_t awaited_serial; /* of dial.fd, when an epoll was told of it */
    uint32_t awaited_events;
};

/* It stays where it is until connection_close(), which does not wait for anybody.
 * config->members is filled in here. */
void connection_open(struct connection *c, const struct servers *servers,
                     const struct client_core_config *config);
void connection_close(struct connection *c);
/* Lets the connection move to a much nearer server, unless $TIDELOCK_IGNORE_DISTANCE is set. A
 * caller that does not use connection_await() must then also wait for nearest_fd(). */
void connection_prefer_nearest(struct connection *c);
/* As dial_inherited(). */
void connection_inherited(struct connection *c, bool is_whole);

/* As tl_reachable(), and ERR_BAD_KEY: two servers do not know the key. It is tried
 * again all the same, since the file may get another one. dial.why says more, but of
 * ERR_NO_QUORUM. */
int connection_trouble(const struct connection *c, uint64_t now_ms);

short connection_events(const struct connection *c); /* POLLIN | POLLOUT to wait for */
/* `events`: what poll() said. */
void connection_input(struct connection *c, uint64_t now_ms, short events);
/* Does what is due; connects. */
void connection_tick(struct connection *c, uint64_t now_ms);
/* Sends what there is, in one write. */
void connection_flush(struct connection *c);
/* Has the epoll dial.poll_fd wait for the connection, with `data`. */
void connection_await(struct connection *c, uint64_t now_ms, epoll_data_t data);

#endif
