#include "cli/import_export/zookeeper_client.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

enum {
    TIMEOUT_S = 10,
    SESSION_MS = 40000,
    RECEIVE_BYTES = 64 << 10,
    MESSAGE_BYTES_MAX = 64 << 20, /* a node with very many children */
    SECRET_BYTES = 16,
};

/* --- bytes --- */

static bool lose(struct zookeeper_client *c, const char *what)
{
    snprintf(c->why, sizeof c->why, "%s: %s", what,
             errno != 0 ? strerror(errno) : "the server closed the connection");
    return false;
}

static bool send_all(struct zookeeper_client *c)
{
    for (size_t sent = 0; sent < c->out.len;) {
        const ssize_t n = send(c->fd, c->out.ptr + sent, c->out.len - sent, MSG_NOSIGNAL);
        if (n < 0) return lose(c, "sending");
        sent += (size_t) n;
    }
    buf_clear(&c->out);
    return true;
}

/* One whole message, of which `in` may have a part or more. */
static bool receive(struct zookeeper_client *c, struct bytes *message)
{
    buf_drop(&c->in, c->read);
    c->read = 0;
    for (;;) {
        struct reader r = reader_of(buf_bytes(&c->in));
        const int32_t len = jute_int(&r);
        if (!r.bad && (len < 0 || len > MESSAGE_BYTES_MAX)) {
            snprintf(c->why, sizeof c->why,
                     "the server does not use the ZooKeeper protocol");
            return false;
        }
        if (!r.bad && reader_left(&r) >= (size_t) len) {
            *message = read_raw(&r, (size_t) len);
            c->read = 4 + (size_t) len;
            return true;
        }
        buf_reserve(&c->in, RECEIVE_BYTES);
        errno = 0;
        const ssize_t n = recv(c->fd, c->in.ptr + c->in.len, RECEIVE_BYTES, 0);
        if (n <= 0) return lose(c, "receiving");
        c->in.len += (size_t) n;
    }
}

/* --- connecting --- */

static bool greet(struct zookeeper_client *c)
{
    static const uint8_t nothing[SECRET_BYTES];
    struct buf b = { 0 };
    struct bytes answer;

    jute_put_int(&b, 0);
    jute_put_long(&b, 0);
    jute_put_int(&b, SESSION_MS);
    jute_put_long(&b, 0);
    jute_put_bytes(&b, bytes_of(nothing, sizeof nothing));
    jute_put_bool(&b, false);
    jute_put_bytes(&c->out, buf_bytes(&b));
    buf_fini(&b);
    return send_all(c) && receive(c, &answer);
}

static bool identify(struct zookeeper_client *c)
{
    const char *who = getenv("TIDELOCK_ZOOKEEPER_AUTH");
    struct buf body = { 0 };
    struct reader answer;
    int error;

    if (who == NULL || *who == '\0') return true;
    jute_put_int(&body, 0);
    jute_put_bytes(&body, BYTES_LIT("digest"));
    jute_put_bytes(&body, bytes_str(who));
    zookeeper_client_send(c, JUTE_AUTH, buf_bytes(&body));
    buf_fini(&body);
    if (!zookeeper_client_receive(c, &error, &answer)) return false;
    if (error == JUTE_OK) return true;
    snprintf(c->why, sizeof c->why,
             "the server rejected the credentials in TIDELOCK_ZOOKEEPER_AUTH");
    return false;
}

static bool dial(struct zookeeper_client *c, const struct addrinfo *to)
{
    const struct timeval limit = { .tv_sec = TIMEOUT_S };

    c->fd = socket(to->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (c->fd < 0) return lose(c, "socket");
    (void) setsockopt(c->fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    (void) setsockopt(c->fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
    if (connect(c->fd, to->ai_addr, to->ai_addrlen) != 0) lose(c, "connecting");
    else if (greet(c) && identify(c)) return true;
    close(c->fd);
    c->fd = -1;
    return false;
}

static bool try_server(struct zookeeper_client *c, char *server)
{
    const struct addrinfo wish = { .ai_socktype = SOCK_STREAM };
    struct addrinfo *found = NULL;
    char *colon = strrchr(server, ':');

    if (colon == NULL) {
        snprintf(c->why, sizeof c->why, "\"%.100s\" is not host:port", server);
        return false;
    }
    *colon = '\0';
    const int code = getaddrinfo(server, colon + 1, &wish, &found);
    if (code != 0) {
        snprintf(c->why, sizeof c->why, "%.100s: %s", server, gai_strerror(code));
        return false;
    }
    bool done = false;
    for (const struct addrinfo *at = found; at != NULL && !done; at = at->ai_next) {
        done = dial(c, at);
    }
    freeaddrinfo(found);
    return done;
}

bool zookeeper_client_open(struct zookeeper_client *c, const char *servers)
{
    char text[1024], *rest = text;

    *c = (struct zookeeper_client){ .fd = -1 };
    snprintf(text, sizeof text, "%s", servers);
    while (rest != NULL) {
        if (try_server(c, strsep(&rest, ","))) return true;
    }
    zookeeper_client_close(c);
    return false;
}

void zookeeper_client_close(struct zookeeper_client *c)
{
    if (c->fd >= 0) {
        zookeeper_client_send(c, JUTE_CLOSE_SESSION, (struct bytes){ 0 });
        (void) send_all(c);
        close(c->fd);
    }
    c->fd = -1;
    buf_fini(&c->out);
    buf_fini(&c->in);
}

/* --- asking --- */

void zookeeper_client_send(struct zookeeper_client *c, int32_t op, struct bytes body)
{
    jute_put_int(&c->out, (int32_t) body.len + 8);
    jute_put_int(&c->out, 1); /* answers come in order, so a number would say nothing */
    jute_put_int(&c->out, op);
    buf_put_bytes_raw(&c->out, body);
}

void zookeeper_client_send_path(struct zookeeper_client *c, enum jute_op op,
                                struct bytes path)
{
    struct buf body = { 0 };

    jute_put_bytes(&body, path);
    jute_put_bool(&body, false); /* no watch */
    zookeeper_client_send(c, op, buf_bytes(&body));
    buf_fini(&body);
}

bool zookeeper_client_receive(struct zookeeper_client *c, int *error, struct reader *body)
{
    struct bytes message;

    if (c->out.len > 0 && !send_all(c)) return false;
    if (!receive(c, &message)) return false;
    *body = reader_of(message);
    (void) jute_int(body);
    (void) jute_long(body);
    *error = jute_int(body);
    if (!body->bad) return true;
    snprintf(c->why, sizeof c->why, "the response is not a valid ZooKeeper message");
    return false;
}
