/* connection.h -- performs the socket I/O for one client_core, without blocking and without a
 * thread. It is used by libtidelock, the command line, the load generator and joining servers.
 *
 * No other file reads or writes a client's socket, so TLS (tls.h) is applied here. The
 * client core is notified of a connection only after the TLS handshake. Unix sockets are
 * not encrypted. An access key is sent only over TLS or a Unix socket.
 *
 * The caller polls dial.fd for connection_events(), until the time next_ms. It then calls
 * connection_input(), connection_tick() and connection_flush(). The descriptor changes with
 * every connection and name lookup, so reread it after each call, or let connection_await()
 * update an epoll set. All of these functions except the flush can run request callbacks. If a
 * callback forks, the connection is closed in the child (dial_inherited()). */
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
    const char *tls;             /* the `files` argument of client_tls_new(); borrowed */
    const char *access;          /* the path of an access file, or NULL; borrowed */
    struct secure *secure;       /* the TLS state; NULL if unencrypted or disconnected */
    uint64_t shake_until_ms;     /* the TLS handshake's deadline */
    unsigned handshake_timeouts; /* the number of consecutive handshake timeouts */
    unsigned shut_out; /* the number of consecutive servers that rejected the user */
    int shut_out_code; /* ERR_BAD_KEY, or ERR_BUSY if the user has too many connections */
    /* The message of the latest rejection. The next connection attempt does not clear it. */
    char shut_out_why[256];
    /* The error message if the latest server was at its connection limit; otherwise "". */
    char full_why[400];
    bool alone;     /* connects only to the given servers */
    bool anonymous; /* sends no key, and so does not count against a user's limits */
    /* A hash of the user name and the certificates in the access file. */
    uint64_t user_hash;
    /* True while the application waits for a call whose deadline the client core does not
     * track. The connection then retries with shorter pauses. */
    bool is_awaited;
    /* The time at which the next tick is due, or 0 if it is due now. */
    uint64_t next_ms;
    uint64_t awaited_serial; /* the serial number of the descriptor in the epoll set */
    uint32_t awaited_events;
};

/* Initializes `c`, which must not move until connection_close(). The `members` callback in
 * `config` is replaced by the connection's own. Closing does not block. */
void connection_open(struct connection *c, const struct servers *servers,
                     const struct client_core_config *config);
void connection_close(struct connection *c);
/* Ends all requests and closes the socket. Unlike connection_close(), it does not free the
 * client core. */
void connection_stop(struct connection *c);
/* Lets the connection move to a much nearer server, unless $TIDELOCK_IGNORE_DISTANCE is set. A
 * caller that does not use connection_await() must then also wait for nearest_fd(). */
void connection_prefer_nearest(struct connection *c);
/* Call in a forked child, where the connection belongs to the parent. `is_whole` is true if no
 * thread was changing the connection during the fork. */
void connection_inherited(struct connection *c, bool is_whole);

/* Returns the connection's status, with the same codes as tl_reachable(). dial.why has the
 * details, except for ERR_NO_QUORUM.
 *
 * A login failure is reported after two consecutive servers have rejected the login. If
 * there is only one server, one rejection is enough. The connection keeps retrying, because
 * the access file may get a new key. */
int connection_trouble(const struct connection *c, uint64_t now_ms);

/* Returns the poll() events to wait for. */
short connection_events(const struct connection *c);
/* `events` is the result of poll(). */
void connection_input(struct connection *c, uint64_t now_ms, short events);
/* Handles timeouts, and connects if necessary. */
void connection_tick(struct connection *c, uint64_t now_ms);
/* Sends the pending output in one write. */
void connection_flush(struct connection *c);
/* Registers the connection in the epoll set dial.poll_fd, with `data`. */
void connection_await(struct connection *c, uint64_t now_ms, epoll_data_t data);

#endif
