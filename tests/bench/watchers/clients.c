/* clients.c -- the simulated clients. Each sends one request at a time: hello, then
 * session.open or session.attach, then watch, and from then on renewals. A client that loses
 * its connection reconnects at once, to a random other server. */
#include <errno.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/os_time.h"
#include "core/rpc/rpc.h"
#include "core/tls/tls.h"
#include "tests/bench/watchers/watchers.h"

enum {
    SOURCES = 64,
    STARTING_MAX =
        500, /* clients that connect for the first time; reconnects have no limit */
    TICK_MS = 20,
    RETRY_MS = 200, /* plus up to as much again */
    SECRET_BYTES = 16,
    MESSAGE_BYTES_MAX = 1 << 16,
};

enum state {
    OFFLINE,
    CONNECTING,
    HANDSHAKING,
    HELLO,
    SESSION,
    WATCH,
    IDLE,
    RENEWING,
    LOST
};

struct client {
    int fd;
    enum state state;
    uint32_t server;
    bool was_ready;
    uint64_t session, zxid;
    uint64_t sent_ms, renewed_ms;
    uint8_t secret[SECRET_BYTES];
    struct tls_conn *tls;
    struct buf in;
};

static const struct watchers_config *config;
static struct client *clients;
static uint64_t
    *due_ms; /* for each client, the time of its next renewal or connection attempt */
static int epoll_fd;
static msgpack_zone zone;
static struct buf request, records;
static struct {
    uint32_t started, were_ready, ready, lost, reconnected, retries;
    uint64_t events, event_us, ready_us;
} totals;

static uint64_t now_ms(void)
{
    return os_ms(CLOCK_MONOTONIC);
}

static uint32_t random_below(uint32_t limit)
{
    return (uint32_t) random() % limit;
}

static bool is_ready(const struct client *c)
{
    return c->state == IDLE || c->state == RENEWING;
}

/* --- connections --- */

static void watch_socket(struct client *c, int operation, uint32_t events)
{
    struct epoll_event event = { .events = events, .data.ptr = c };

    CHECK(epoll_ctl(epoll_fd, operation, c->fd, &event) == 0);
}

static void disconnect(struct client *c, enum state state)
{
    totals.ready -= is_ready(c);
    totals.lost += state == LOST;
    close(c->fd);
    tls_free(c->tls);
    c->tls = NULL;
    buf_clear(&c->in);
    c->state = state;
    due_ms[c - clients] = UINT64_MAX;
}

static void fail(struct client *c)
{
    const bool first = is_ready(c);

    disconnect(c, OFFLINE);
    totals.retries += !first;
    due_ms[c - clients] = first ? 0 : now_ms() + RETRY_MS + random_below(RETRY_MS);
    if (config->ports_count > 1)
        c->server =
            (c->server + 1 + random_below(config->ports_count - 1)) % config->ports_count;
}

static void dial(struct client *c)
{
    const uint32_t source = 0x7f010001u + (config->process << 8) + random_below(SOURCES);
    const struct sockaddr_in from = { .sin_family = AF_INET,
                                      .sin_addr = { htonl(source) } };
    const struct sockaddr_in to = { .sin_family = AF_INET,
                                    .sin_port = htons(config->ports[c->server]),
                                    .sin_addr = { htonl(INADDR_LOOPBACK) } };
    const struct linger reset = { .l_onoff = 1 }; /* leaves no socket in TIME_WAIT */
    const int on = 1;

    c->fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    CHECK(c->fd >= 0 && setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0);
    CHECK(setsockopt(c->fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &on, sizeof on) == 0);
    CHECK(setsockopt(c->fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset) == 0);
    CHECK(bind(c->fd, (const struct sockaddr *) &from, sizeof from) == 0);
    c->state = CONNECTING;
    due_ms[c - clients] = UINT64_MAX;
    if (connect(c->fd, (const struct sockaddr *) &to, sizeof to) != 0 &&
        errno != EINPROGRESS) {
        fail(c);
    } else {
        watch_socket(c, EPOLL_CTL_ADD, EPOLLOUT);
    }
}

/* All messages are small, so a socket that works takes them whole. */
static bool send_all(const struct client *c, const struct buf *b)
{
    return b->len == 0 || write(c->fd, b->ptr, b->len) == (ssize_t) b->len;
}

/* --- requests --- */

static void request_begin(enum method method, uint32_t params)
{
    buf_clear(&request);
    rpc_request_begin(&request, 1, method);
    pack_array(&request, params);
}

static void pack_option(const char *name, uint64_t value)
{
    pack_map(&request, 1);
    pack_cstr(&request, name);
    pack_uint(&request, value);
}

static void request_send(struct client *c, enum state state)
{
    buf_clear(&records);
    if (c->tls != NULL) CHECK(tls_put(c->tls, buf_bytes(&request), &records));
    c->state = state;
    c->sent_ms = now_ms();
    if (!send_all(c, c->tls != NULL ? &records : &request)) fail(c);
}

static void send_hello(struct client *c)
{
    request_begin(METHOD_HELLO, c->tls != NULL ? 2 : 1);
    pack_uint(&request, RPC_PROTO);
    if (c->tls != NULL) {
        pack_map(&request, 1);
        pack_cstr(&request, "key");
        pack_cstr(&request, config->key);
    }
    request_send(c, HELLO);
}

static void send_session(struct client *c)
{
    if (c->session == 0) {
        request_begin(METHOD_SESSION_OPEN, 1);
        pack_option("timeout_ms", config->session_ms);
    } else {
        request_begin(METHOD_SESSION_ATTACH, 2);
        pack_uint(&request, c->session);
        pack_bin(&request, bytes_of(c->secret, sizeof c->secret));
    }
    request_send(c, SESSION);
}

static void send_watch(struct client *c)
{
    request_begin(METHOD_WATCH, c->was_ready ? 3 : 2);
    pack_cstr(&request, WATCHERS_PATH);
    pack_uint(&request, 1);
    if (c->was_ready) pack_option("since", c->zxid);
    request_send(c, WATCH);
}

static void send_renewal(struct client *c)
{
    due_ms[c - clients] = UINT64_MAX;
    request_begin(METHOD_SESSION_RENEW, 1);
    pack_uint(&request, c->session);
    request_send(c, RENEWING);
}

/* --- responses and notifications --- */

/* The first renewal comes at a random time, as if the clients had started independently. */
static void become_ready(struct client *c)
{
    const uint32_t interval_ms = config->session_ms / 3;

    if (interval_ms > 0)
        due_ms[c - clients] =
            c->renewed_ms + (c->was_ready ? interval_ms : random_below(interval_ms));
    totals.reconnected += c->was_ready;
    totals.were_ready += !c->was_ready;
    totals.ready++;
    totals.ready_us = os_us(CLOCK_MONOTONIC);
    c->was_ready = true;
    c->state = IDLE;
}

/* A client must assume that its session has ended if no renewal was confirmed in time. */
static bool confirm_session(struct client *c)
{
    if (c->renewed_ms != 0 && now_ms() - c->renewed_ms > config->session_ms) {
        disconnect(c, LOST);
        return false;
    }
    c->renewed_ms = c->sent_ms;
    return true;
}

static void on_result(struct client *c, const msgpack_object *result)
{
    if (c->state == HELLO) {
        send_session(c);
    } else if (c->state == SESSION) {
        if (c->session == 0) {
            const struct bytes secret = rpc_bytes(rpc_member(result, "secret"));

            CHECK(secret.len == sizeof c->secret);
            memcpy(c->secret, secret.ptr, sizeof c->secret);
            c->session = rpc_uint(rpc_member(result, "id"), 0);
        }
        if (confirm_session(c)) send_watch(c);
    } else if (c->state == WATCH) {
        c->zxid = rpc_uint(rpc_member(result, "zxid"), 0);
        become_ready(c);
    } else if (confirm_session(c)) {
        c->state = IDLE;
        due_ms[c - clients] = c->renewed_ms + config->session_ms / 3;
    }
}

static void on_notification(struct client *c, const struct rpc_message *m)
{
    const bool events = bytes_equal(m->method_name, BYTES_LIT("events"));

    if (bytes_equal(m->method_name, BYTES_LIT("session_ended"))) disconnect(c, LOST);
    if (events || bytes_equal(m->method_name, BYTES_LIT("progress")))
        c->zxid = rpc_uint(&m->params->via.array.ptr[0], 0);
    if (!events) return;
    totals.events++;
    totals.event_us = os_us(CLOCK_MONOTONIC);
}

static void on_message(struct client *c, struct bytes bytes)
{
    struct rpc_message m;

    msgpack_zone_clear(&zone);
    CHECK(rpc_decode(bytes, &zone, &m) == 0);
    if (m.type == 2) {
        on_notification(c, &m);
    } else if (m.error == NULL || m.error->type == MSGPACK_OBJECT_NIL) {
        on_result(c, m.result);
    } else if (bytes_equal(rpc_bytes(rpc_member(m.error, "name")),
                           BYTES_LIT("session_expired"))) {
        disconnect(c, LOST);
    } else {
        fail(c);
    }
}

static bool receive(struct client *c)
{
    static uint8_t input[MESSAGE_BYTES_MAX];
    const ssize_t got = read(c->fd, input, sizeof input);

    if (got <= 0) return got < 0 && errno == EAGAIN;
    if (c->tls == NULL) {
        buf_put(&c->in, input, (size_t) got);
        return true;
    }
    buf_clear(&records);
    return tls_open(c->tls, bytes_of(input, (size_t) got), &c->in, &records) &&
           send_all(c, &records);
}

static void on_readable(struct client *c)
{
    struct rpc_scan scan;
    size_t len;

    if (!receive(c)) {
        fail(c);
        return;
    }
    if (c->state == HANDSHAKING && tls_is_ready(c->tls)) send_hello(c);
    rpc_scan_init(&scan);
    while (c->in.len > 0 &&
           rpc_scan(&scan, buf_bytes(&c->in), MESSAGE_BYTES_MAX, &len) == RPC_SCAN_WHOLE) {
        on_message(c, bytes_of(c->in.ptr, len));
        if (c->in.len > 0) buf_drop(&c->in, len); /* a disconnect has emptied it */
    }
}

static void on_connected(struct client *c, uint32_t events)
{
    watch_socket(c, EPOLL_CTL_MOD, EPOLLIN);
    if (events & (EPOLLERR | EPOLLHUP)) {
        fail(c);
    } else if (config->session_ms == 0) {
        become_ready(c);
    } else if (config->tls == NULL) {
        send_hello(c);
    } else {
        c->state = HANDSHAKING;
        c->tls = tls_new(config->tls, TLS_CLIENT, "127.0.0.1");
        buf_clear(&records);
        if (!tls_begin(c->tls, &records) || !send_all(c, &records)) fail(c);
    }
}

/* --- the loop --- */

static void tick(void)
{
    const uint64_t now = now_ms();

    while (totals.started < config->count &&
           totals.started - totals.were_ready < STARTING_MAX) {
        clients[totals.started].server =
            (totals.started + config->process) % config->ports_count;
        totals.started++;
    }
    for (uint32_t i = 0; i < totals.started; i++) {
        if (due_ms[i] <= now)
            (clients[i].state == OFFLINE ? dial : send_renewal)(&clients[i]);
    }
}

static bool report(void)
{
    char command;

    if (read(STDIN_FILENO, &command, 1) != 1) return false;
    printf("{\"ready\": %u, \"lost\": %u, \"reconnected\": %u, \"retries\": %u, "
           "\"events\": %" PRIu64 ", \"event_us\": %" PRIu64 ", \"ready_us\": %" PRIu64
           "}\n",
           totals.ready, totals.lost, totals.reconnected, totals.retries, totals.events,
           totals.event_us, totals.ready_us);
    return fflush(stdout) == 0;
}

void watchers_run(const struct watchers_config *given)
{
    struct epoll_event events[256] = { { .events = EPOLLIN, .data.ptr = NULL } };
    uint64_t ticked_ms = 0;

    config = given;
    srandom(config->process + 1);
    clients = mem_zalloc((config->count + 1) * sizeof *clients);
    due_ms = mem_zalloc((config->count + 1) * sizeof *due_ms);
    CHECK(msgpack_zone_init(&zone, MSGPACK_ZONE_CHUNK_SIZE));
    epoll_fd = epoll_create1(0);
    CHECK(epoll_ctl(epoll_fd, EPOLL_CTL_ADD, STDIN_FILENO, &events[0]) == 0);
    for (;;) {
        const int count =
            epoll_wait(epoll_fd, events, sizeof events / sizeof events[0], TICK_MS);

        for (int i = 0; i < count; i++) {
            struct client *c = events[i].data.ptr;

            if (c == NULL) {
                if (!report()) return;
            } else if (c->state == CONNECTING) {
                on_connected(c, events[i].events);
            } else {
                on_readable(c);
            }
        }
        if (now_ms() - ticked_ms < TICK_MS) continue;
        tick();
        ticked_ms = now_ms();
    }
}
