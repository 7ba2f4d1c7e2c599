/* listener.h -- opening a TCP port or a Unix socket, with errors that a person understands. */
#ifndef CORE_SERVER_NET_LISTENER_H
#define CORE_SERVER_NET_LISTENER_H

#include "core/server/net/address.h"

enum { LISTENER_PATH_MAX = 108 }; /* of a Unix socket, with its zero: the system's limit */

/* Binds and listens; `tcp` is initialised in any case and must be closed. Port 0 is filled
 * into `a` as the one chosen. 0; ERR_IN_USE, ERR_NOT_PERMITTED or ERR_IO with
 * one line in `why`. */
int listener_open(uv_loop_t *loop, uv_tcp_t *tcp, struct address *a,
                  uv_connection_cb on_connection, char *why, size_t why_size);

/* The same on a Unix socket that whoever may write to it, by these permissions, may connect
 * to. What a killed server left there is replaced; a socket that is listened on, or a file
 * that is none, stays: ERR_IN_USE. Closing `pipe` removes the socket. */
int listener_open_path(uv_loop_t *loop, uv_pipe_t *pipe, const char *path, uint32_t mode,
                       uv_connection_cb on_connection, char *why, size_t why_size);

/* libuv accepts until the backlog is empty, which a stream of connections can prevent. It pauses
 * a listener whose callback does not accept. Initially zero. */
struct accept_budget {
    unsigned used;
    uv_stream_t *paused;
};

/* False: the callback must return without accepting. */
bool accept_budget_take(struct accept_budget *b, uv_stream_t *listener);
/* Call it in each loop iteration. It repeats the callback of a paused listener. */
void accept_budget_renew(struct accept_budget *b, uv_connection_cb on_connection);

#endif
