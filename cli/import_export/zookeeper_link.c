#include "cli/import_export/zookeeper_link.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/jute/jute.h"

enum {
    CONNECT_MS = 10000,
    RESPONSE_MS = 20000,
    RECEIVE_BYTES = 64 << 10,
    MESSAGE_BYTES_MAX = 256 << 20, /* a node with millions of children */
};

static bool fail(struct zookeeper_link *l, const char *what, const char *cause)
{
    snprintf(l->why, sizeof l->why, "%s ZooKeeper: %s", what, cause);
    return false;
}

/* Returns the events that occurred, or 0 with errno set. */
static int wait_for(struct zookeeper_link *l, short events, int timeout_ms)
{
    struct pollfd fd = { .fd = l->fd, .events = events };
    int ready;

    do {
        ready = poll(&fd, 1, timeout_ms);
    } while (ready < 0 && errno == EINTR);
    if (ready == 0) errno = ETIMEDOUT;
    return ready > 0 ? fd.revents : 0;
}

static bool send_some(struct zookeeper_link *l)
{
    if (l->out.len > 0 && (l->tls == NULL || tls_is_ready(l->tls))) {
        if (l->tls == NULL) {
            buf_put_bytes_raw(&l->wire, buf_bytes(&l->out));
        } else if (!tls_put(l->tls, buf_bytes(&l->out), &l->wire)) {
            return fail(l, "TLS with", tls_error(l->tls));
        }
        buf_clear(&l->out);
    }
    if (l->wire.len == 0) return true;
    const ssize_t n = send(l->fd, l->wire.ptr, l->wire.len, MSG_NOSIGNAL);

    if (n > 0) buf_drop(&l->wire, (size_t) n);
    return n >= 0 || errno == EAGAIN || fail(l, "sending to", strerror(errno));
}

static bool receive_some(struct zookeeper_link *l)
{
    uint8_t bytes[RECEIVE_BYTES];
    const ssize_t n = recv(l->fd, bytes, sizeof bytes, 0);

    if (n < 0) return errno == EAGAIN || fail(l, "receiving from", strerror(errno));
    if (n == 0) return fail(l, "receiving from", "the server closed the connection");
    if (l->consumed > 0) buf_drop(&l->in, l->consumed);
    l->consumed = 0;
    if (l->tls == NULL) {
        buf_put(&l->in, bytes, (size_t) n);
        return true;
    }
    return tls_open(l->tls, bytes_of(bytes, (size_t) n), &l->in, &l->wire) ||
           fail(l, "TLS with", tls_error(l->tls));
}

/* Receives while it sends, because a server stops reading when its responses are not read. */
static bool exchange(struct zookeeper_link *l)
{
    if (!send_some(l)) return false;
    const int events =
        wait_for(l, l->wire.len > 0 ? POLLIN | POLLOUT : POLLIN, RESPONSE_MS);

    if (events == 0) return fail(l, "waiting for", strerror(errno));
    return events == POLLOUT || receive_some(l);
}

bool zookeeper_link_receive(struct zookeeper_link *l, struct bytes *message)
{
    for (;;) {
        struct reader r = reader_of(buf_bytes(&l->in));

        if (l->consumed > 0) (void) read_raw(&r, l->consumed);
        const int32_t len = jute_int(&r);

        if (!r.bad && (len < 0 || len > MESSAGE_BYTES_MAX)) {
            return fail(l, "receiving from",
                        "the server does not use the ZooKeeper protocol");
        }
        if (!r.bad && reader_left(&r) >= (size_t) len) {
            *message = read_raw(&r, (size_t) len);
            l->consumed += 4 + (size_t) len;
            return true;
        }
        if (!exchange(l)) return false;
    }
}

static bool dial(struct zookeeper_link *l, const struct addrinfo *to)
{
    const int on = 1;
    int error = 0;
    socklen_t size = sizeof error;

    l->fd = socket(to->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (l->fd < 0) return false;
    (void) setsockopt(l->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (connect(l->fd, to->ai_addr, to->ai_addrlen) != 0 && errno != EINPROGRESS)
        return false;
    if (wait_for(l, POLLOUT, CONNECT_MS) == 0) return false;
    if (getsockopt(l->fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0) return false;
    errno = error;
    return error == 0;
}

bool zookeeper_link_open(struct zookeeper_link *l, const struct addrinfo *to,
                         const char *host, struct tls_keys *keys)
{
    *l = (struct zookeeper_link){ .fd = -1 };
    if (!dial(l, to)) return fail(l, "connecting to", strerror(errno));
    if (keys == NULL) return true;
    l->tls = tls_new(keys, TLS_CLIENT, host);
    tls_allow_version_1_2(l->tls);
    return tls_begin(l->tls, &l->wire) || fail(l, "TLS with", tls_error(l->tls));
}

void zookeeper_link_close(struct zookeeper_link *l)
{
    if (l->fd >= 0) {
        if (l->why[0] == '\0') (void) send_some(l);
        close(l->fd);
    }
    tls_free(l->tls);
    buf_fini(&l->out);
    buf_fini(&l->wire);
    buf_fini(&l->in);
    l->fd = -1;
    l->tls = NULL;
    l->consumed = 0;
}
