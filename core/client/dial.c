#include "core/client/dial.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/client/descriptor.h"

enum {
    CONNECT_MS_MAX = 1000,
    /* The longest wait for a name lookup before the next server is tried. */
    LOOK_MS_MAX = 1000,
    /* The longest wait for a name lookup if an earlier result is cached. */
    LOOK_KNOWN_MS_MAX = 200,
    NAMES_EVERY_MS = 60000, /* the retry interval for unresolved names */
    KEEPALIVE_S = 30,       /* idle time before the first probe */
    KEEPALIVE_EVERY_S = 10, /* time between probes */
    KEEPALIVE_TIMES = 3,    /* unanswered probes before the connection is lost */
    PAUSE_MS_MIN = 10,
    PAUSE_MS_MAX = 500,
    FAILOVER_MS_MAX = 5000,
    REST_MS_MAX = 5000,
    LASTED_MS = 1000, /* a connection that lasts this long counts as a success */
};

void dial_init(struct dial *d, const struct servers *servers, uint64_t seed)
{
    *d = (struct dial){ .given = *servers,
                        .servers = *servers,
                        .fd = -1,
                        .poll_fd = -1,
                        .pause_ms = PAUSE_MS_MIN };
    rng_init(&d->rng, seed);
    servers_shuffle(&d->servers, &d->rng);
}

void dial_begin_with(struct dial *d, const struct server *s)
{
    d->next = servers_find(&d->servers, s) % d->servers.count;
}

void dial_heard(struct dial *d)
{
    d->failures = 0;
}

/* Removes the old descriptor from the epoll set before it is closed. Otherwise it would stay in
 * the set for as long as a child process has a copy. */
static void fd_set_to(struct dial *d, int fd)
{
    if (d->poll_fd >= 0 && d->fd >= 0) {
        (void) epoll_ctl(d->poll_fd, EPOLL_CTL_DEL, d->fd, NULL);
    }
    d->fd = fd;
    d->fd_serial++;
}

/* --- cached lookup results --- */

static void lookup_forget(struct lookup **at)
{
    lookup_drop(*at);
    *at = NULL;
}

static void known_forget(struct dial *d)
{
    free(d->known);
    d->known = NULL;
    d->known_count = 0;
}

static const struct known_name *known_find(const struct dial *d, const struct server *s)
{
    for (size_t i = 0; i < d->known_count; i++) {
        if (server_equal(&d->known[i].server, s)) return &d->known[i];
    }
    return NULL;
}

static void known_note(struct dial *d, const struct server *s,
                       const struct addresses *found)
{
    size_t i = 0;

    while (i < d->known_count && !server_equal(&d->known[i].server, s)) i++;
    if (i == SERVERS_MAX) { /* the cache is full of former members */
        known_forget(d);
        i = 0;
    }
    if (i == d->known_count) {
        d->known = mem_grow(d->known, ++d->known_count * sizeof *d->known);
    }
    d->known[i] = (struct known_name){ .server = *s, .addresses = *found };
}

/* Collects a lookup that has finished in the background. */
static void lookup_reap(struct dial *d, struct lookup **at)
{
    struct addresses found;

    lookup_addresses(*at, &found);
    if (found.count > 0) known_note(d, lookup_server(*at), &found);
    lookup_forget(at);
}

static void lookups_reap(struct dial *d)
{
    for (int i = 0; i < LOOKUPS_MAX; i++) {
        if (d->lookups[i] != NULL && lookup_done(d->lookups[i])) {
            lookup_reap(d, &d->lookups[i]);
        }
    }
}

/* Returns the entry of d->lookups to use for server `s`. Prefers an existing lookup of `s`,
 * then a free entry, and then reclaims a finished lookup of another server. Returns NULL if all
 * entries are busy. */
static struct lookup **lookup_room(struct dial *d, const struct server *s)
{
    struct lookup **room = NULL;

    for (int i = 0; i < LOOKUPS_MAX; i++) {
        struct lookup **at = &d->lookups[i];

        if (*at != NULL && server_equal(lookup_server(*at), s)) return at;
        if (*at == NULL || (room == NULL && lookup_done(*at))) room = at;
    }
    if (room != NULL && *room != NULL) lookup_reap(d, room);
    return room;
}

/* Starts lookups for the servers that may be tried next. */
static void names_look_up(struct dial *d, uint64_t now_ms)
{
    struct addresses at_hand;

    d->names_at_ms = UINT64_MAX;
    lookups_reap(d);
    for (size_t i = 0; i < d->servers.count; i++) {
        const struct server *s = &d->servers.at[i];

        if (known_find(d, s) != NULL || addresses_at_hand(s, &at_hand)) continue;
        d->names_at_ms = now_ms + NAMES_EVERY_MS;
        struct lookup **room = lookup_room(d, s);
        if (room != NULL && *room == NULL) *room = lookup_start(s);
    }
}

static bool has_socket(const struct dial *d)
{
    return d->state == DIAL_CONNECTING || d->state == DIAL_UP;
}

static void dial_down(struct dial *d)
{
    const int fd = d->fd;

    fd_set_to(d, -1);
    if (has_socket(d)) {
        /* shutdown() ends the connection even if a child process has a copy of the socket. */
        (void) shutdown(fd, SHUT_RDWR);
        close(fd);
    }
    d->state = DIAL_DOWN;
}

void dial_inherited(struct dial *d, bool is_whole)
{
    if (is_whole && has_socket(d)) close(d->fd);
    for (int i = 0; i < LOOKUPS_MAX; i++) {
        if (is_whole) lookup_inherited(d->lookups[i]);
        d->lookups[i] = NULL;
    }
    if (is_whole) known_forget(d);
    d->fd = d->poll_fd = -1;
    d->state = DIAL_DOWN;
    d->at_ms = UINT64_MAX;
}

void dial_fini(struct dial *d)
{
    dial_down(d);
    for (int i = 0; i < LOOKUPS_MAX; i++) lookup_forget(&d->lookups[i]);
    known_forget(d);
}

/* --- choosing the next server --- */

static bool has_address_left(const struct dial *d)
{
    return d->found_next < d->found.count;
}

/* Returns the server that is being tried, or was tried last. */
static const struct server *server_at_hand(const struct dial *d)
{
    return &d->servers.at[(d->next + d->servers.count - 1) % d->servers.count];
}

const struct server *dial_server(const struct dial *d)
{
    return server_at_hand(d);
}

static void note_end(struct dial *d, bool has_moved)
{
    d->ends++;
    d->has_moved = has_moved;
    d->ended_server = *server_at_hand(d);
    d->rest_ms = 0;
}

static void plan_rest(struct dial *d, uint64_t now_ms)
{
    if (d->outage_ms == 0) d->outage_ms = now_ms;
    const uint64_t lasted_ms = now_ms - d->outage_ms;

    if (lasted_ms < FAILOVER_MS_MAX || d->next != 0) return;
    d->failed_ms = now_ms;
    d->rest_ms = lasted_ms / 4 < REST_MS_MAX ? lasted_ms / 4 : REST_MS_MAX;
    d->rest_percent = 50 + (unsigned) rng_below(&d->rng, 51);
}

static uint64_t next_attempt_ms(const struct dial *d)
{
    const uint64_t rest_ms = d->rest_ms < d->rest_ms_max ? d->rest_ms : d->rest_ms_max;
    const uint64_t rested_ms = d->failed_ms + rest_ms * d->rest_percent / 100;

    return rest_ms > 0 && rested_ms > d->at_ms ? rested_ms : d->at_ms;
}

void dial_move(struct dial *d, uint64_t now_ms, const struct server *to)
{
    char name[SERVER_TEXT_MAX];

    CHECK(d->state == DIAL_UP);
    snprintf(d->why, sizeof d->why, "the client is switching to the nearer server %s",
             server_text(to, name));
    note_end(d, true);
    dial_down(d);
    dial_begin_with(d, to);
    d->found.count = d->found_next = 0;
    d->left.ss_family = AF_UNSPEC;
    d->pause_ms = PAUSE_MS_MIN;
    d->at_ms = now_ms;
}

/* Tries the server's next address immediately, or the next server after a pause. */
static void dial_fail(struct dial *d, uint64_t now_ms, const char *why)
{
    char name[SERVER_TEXT_MAX];

    snprintf(d->why, sizeof d->why, "%s: %s", server_text(server_at_hand(d), name), why);
    note_end(d, false);
    dial_down(d);
    d->at_ms = now_ms;
    if (has_address_left(d)) return;
    plan_rest(d, now_ms);
    d->failures++;
    d->at_ms += d->pause_ms / 2 + rng_below(&d->rng, d->pause_ms / 2 + 1);
    d->pause_ms = d->pause_ms * 2 > PAUSE_MS_MAX ? PAUSE_MS_MAX : d->pause_ms * 2;
}

static void addresses_shuffle(struct addresses *a, struct rng *r)
{
    for (size_t i = a->count; i > 1; i--) {
        const size_t other = rng_below(r, i);
        const struct sockaddr_storage kept = a->at[i - 1];

        a->at[i - 1] = a->at[other];
        a->at[other] = kept;
    }
}

/* Moves the address of the previous connection to the end of d->found, so that it is tried
 * last. If the server has no other address and there are other servers, empties d->found to
 * skip this server. */
static void left_put_off(struct dial *d)
{
    struct addresses *a = &d->found;
    size_t i = 0;

    while (i < a->count && !sockaddr_equal(&a->at[i], &d->left)) i++;
    if (i == a->count) return;
    a->at[i] = a->at[a->count - 1];
    a->at[a->count - 1] = d->left;
    if (a->count == 1 && d->servers.count > 1) a->count = 0;
    d->left.ss_family = AF_UNSPEC;
}

void dial_learn(struct dial *d, const struct learnt *named)
{
    const struct server now = *server_at_hand(d);

    if (!learnt_merge(&d->learnt, named)) return;
    d->servers = d->given;
    servers_add_learnt(&d->servers, &d->learnt);
    servers_shuffle(&d->servers, &d->rng);
    d->next = (servers_find(&d->servers, &now) + 1) % d->servers.count;
    if (d->names_at_ms == UINT64_MAX) d->names_at_ms = 0;
}

/* --- connecting --- */

static void option_set(const struct dial *d, int level, int option, int value)
{
    /* A failure is ignored, because the connection works without these options. */
    (void) setsockopt(d->fd, level, option, &value, sizeof value);
}

/* Without keepalive, an idle client would not notice a vanished server, and firewalls would
 * drop its connection. */
static void dial_up(struct dial *d, uint64_t now_ms)
{
    option_set(d, IPPROTO_TCP, TCP_NODELAY, 1);
    option_set(d, SOL_SOCKET, SO_KEEPALIVE, 1);
    option_set(d, IPPROTO_TCP, TCP_KEEPIDLE, KEEPALIVE_S);
    option_set(d, IPPROTO_TCP, TCP_KEEPINTVL, KEEPALIVE_EVERY_S);
    option_set(d, IPPROTO_TCP, TCP_KEEPCNT, KEEPALIVE_TIMES);
    d->state = DIAL_UP;
    d->at_ms = now_ms;
    d->names_at_ms = now_ms + LASTED_MS;
}

static void connect_failed(struct dial *d, uint64_t now_ms, const char *why)
{
    /* Another address has failed too, so stop avoiding the previous connection's
     * address. */
    d->left.ss_family = AF_UNSPEC;
    dial_fail(d, now_ms, why);
}

void dial_give_up(struct dial *d, uint64_t now_ms, const char *why)
{
    CHECK(d->state == DIAL_LOOKING || d->state == DIAL_CONNECTING);
    connect_failed(d, now_ms, why);
}

/* Returns the message for a failed connect(). Unix sockets get their own messages, because
 * strerror() does not suggest a remedy. */
static const char *connect_why(const struct sockaddr_storage *to, int error)
{
    if (to->ss_family != AF_UNIX) return strerror(error);
    switch (error) {
    case ENOENT:
        return "the socket does not exist: check that the server is running";
    case ECONNREFUSED:
        return "the server that created this socket has exited";
    case EACCES:
        return "this process has no write permission on the socket file: check the "
               "server's `client-mode` setting, which controls the file's permissions";
    default:
        return strerror(error);
    }
}

static void dial_connect(struct dial *d, uint64_t now_ms)
{
    const struct sockaddr_storage *to = &d->found.at[d->found_next++];
    const int type = SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC;
    const int fd = fd_above_standard(socket(to->ss_family, type, 0));

    if (fd < 0) {
        connect_failed(d, now_ms, strerror(errno));
        return;
    }
    fd_set_to(d, fd);
    d->state = DIAL_CONNECTING;
    d->at_ms = now_ms + CONNECT_MS_MAX;
    if (connect(fd, (const struct sockaddr *) to, sockaddr_len(to)) == 0) {
        dial_up(d, now_ms);
    } else if (errno != EINPROGRESS) {
        connect_failed(d, now_ms, connect_why(to, errno));
    }
}

void dial_drop(struct dial *d, uint64_t now_ms, bool served, const char *why)
{
    CHECK(d->state == DIAL_UP);
    const bool was_of_use = served || now_ms - d->at_ms >= LASTED_MS;
    const bool alone = d->servers.count == 1 && d->found.count == 1;

    if (was_of_use) {
        d->pause_ms = PAUSE_MS_MIN;
        d->outage_ms = 0;
    }
    d->left = d->found.at[d->found_next - 1];
    d->found.count = d->found_next = 0;
    lookups_reap(d);
    dial_fail(d, now_ms, why);
    if (was_of_use && !alone) d->at_ms = now_ms;
}

/* --- looking up --- */

/* Uses the cached addresses. Returns false if the name has never been resolved. */
static bool known_take(struct dial *d)
{
    const struct known_name *known = known_find(d, server_at_hand(d));

    if (known != NULL) d->found = known->addresses;
    return known != NULL;
}

static void found_take(struct dial *d, uint64_t now_ms)
{
    const bool any = d->found.count > 0;

    d->found_next = 0;
    addresses_shuffle(&d->found, &d->rng);
    left_put_off(d);
    if (has_address_left(d)) {
        dial_connect(d, now_ms);
    } else {
        dial_fail(d, now_ms, "cannot resolve the host name");
        if (any) d->at_ms = now_ms;
    }
}

static void lookup_take(struct dial *d, struct lookup **from, uint64_t now_ms)
{
    dial_down(d);
    lookup_addresses(*from, &d->found);
    lookup_forget(from);
    if (d->found.count > 0) {
        known_note(d, server_at_hand(d), &d->found);
    } else {
        (void) known_take(d);
    }
    found_take(d, now_ms);
}

/* Called when a lookup fails or times out. */
static void look_up_failed(struct dial *d, uint64_t now_ms, const char *why)
{
    if (!known_take(d)) {
        dial_fail(d, now_ms, why);
        return;
    }
    dial_down(d);
    found_take(d, now_ms);
}

static void look_up(struct dial *d, uint64_t now_ms)
{
    const struct server *s = &d->servers.at[d->next];
    struct lookup **room;

    d->next = (d->next + 1) % d->servers.count;
    if (addresses_at_hand(s, &d->found)) {
        found_take(d, now_ms);
        return;
    }
    d->found_next = 0;
    room = lookup_room(d, s);
    if (room == NULL) {
        look_up_failed(d, now_ms, "too many host name lookups are in progress");
        return;
    }
    if (*room == NULL) *room = lookup_start(s);
    if (*room == NULL) {
        look_up_failed(d, now_ms, strerror(errno));
        return;
    }
    d->state = DIAL_LOOKING;
    fd_set_to(d, lookup_fd(*room));
    d->at_ms = now_ms + (known_find(d, s) != NULL ? LOOK_KNOWN_MS_MAX : LOOK_MS_MAX);
}

/* Checks the current server's lookup, whose descriptor is d->fd. */
static void look_again(struct dial *d, uint64_t now_ms)
{
    struct lookup **at = d->lookups;

    while (*at == NULL || lookup_fd(*at) != d->fd) at++;
    if (lookup_done(*at)) {
        lookup_take(d, at, now_ms);
    } else if (now_ms >= d->at_ms) {
        look_up_failed(d, now_ms, "the host name lookup timed out");
    }
}

/* --- entry points --- */

uint64_t dial_tick(struct dial *d, uint64_t now_ms)
{
    if (d->state == DIAL_LOOKING) look_again(d, now_ms);
    if (d->state == DIAL_CONNECTING && now_ms >= d->at_ms) {
        connect_failed(d, now_ms, "the connection attempt timed out");
    }
    if (d->state == DIAL_DOWN && now_ms >= next_attempt_ms(d)) {
        if (has_address_left(d)) {
            dial_connect(d, now_ms);
        } else {
            look_up(d, now_ms);
        }
    }
    if (d->state == DIAL_DOWN) return next_attempt_ms(d);
    if (d->state != DIAL_UP) return d->at_ms;
    if (now_ms >= d->names_at_ms) names_look_up(d, now_ms);
    return d->names_at_ms;
}

static void connecting_ended(struct dial *d, uint64_t now_ms)
{
    socklen_t len = sizeof(int);
    int error = 0;

    if (getsockopt(d->fd, SOL_SOCKET, SO_ERROR, &error, &len) != 0) error = errno;
    if (error == 0) {
        dial_up(d, now_ms);
    } else {
        connect_failed(d, now_ms, strerror(error));
    }
}

void dial_event(struct dial *d, uint64_t now_ms)
{
    CHECK(d->state == DIAL_LOOKING || d->state == DIAL_CONNECTING);
    if (d->state == DIAL_LOOKING) {
        look_again(d, now_ms);
    } else {
        connecting_ended(d, now_ms);
    }
}
