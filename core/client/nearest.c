#include "core/client/nearest.h"

#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/client/connection.h"
#include "core/client/descriptor.h"

enum {
    PINGS = 5,      /* the shortest of so many round trips counts */
    GAIN_US = 2000, /* no server is much nearer than one that responds within this time */
    CHECK_RETRY_MS = 1000, /* between checks, with a random factor of 1 to 2 */
    CHECK_PERIOD_MS = 120000,
    SURVEY_MS_MAX = 10000,
    LEAVE_WITHIN_MS = 1000,
    PROBES_MAX = 8,
    HEAD_START_MS = 5, /* of the first server in a race */
};

#define UNMEASURED UINT64_MAX

/* Measures one server, on a connection that carries nothing else. */
struct distance_probe {
    struct connection connection;
    struct pings pings;
    bool is_finished;
};

struct survey {
    int fd;      /* an epoll over the probes */
    int poll_fd; /* the epoll that contains fd; -1: none */
    size_t count;
    struct distance_probe
        *probes[PROBES_MAX]; /* except in a race, the first is the current server */
};

static uint64_t now_us(void)
{
    struct timespec t;

    clock_gettime(CLOCK_BOOTTIME, &t);
    return (uint64_t) t.tv_sec * 1000000 + (uint64_t) t.tv_nsec / 1000;
}

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static bool is_much_nearer(uint64_t us, uint64_t other_us)
{
    return us <= other_us / 2 && other_us - us >= GAIN_US;
}

/* Sends one ping after another. True: all are answered, or one took less than `enough_us`. */
static bool pings_step(struct pings *p, struct client_core *core, uint64_t now_ms,
                       uint64_t enough_us)
{
    if (!client_core_can_ping(core)) return false;
    if (p->sent_us != 0) {
        p->shortest_us = least(p->shortest_us, now_us() - p->sent_us);
        p->sent_us = 0;
        p->answered++;
    }
    if (p->answered == PINGS || p->shortest_us < enough_us) return true;
    p->sent_us = now_us();
    client_core_ping(core, now_ms);
    return false;
}

/* --- the survey --- */

static void survey_add(struct survey *s, struct connection *c, const struct server *server)
{
    const struct client_core_config config = { .cluster =
                                                   client_core_server(c->core).cluster,
                                               .name = "",
                                               .seed =
                                                   rng_below(&c->dial.rng, UINT32_MAX) };
    const struct servers one = { .at = { *server }, .count = 1 };
    struct distance_probe *p = mem_zalloc(sizeof *p);

    connection_open(&p->connection, &one, &config);
    p->connection.tls = c->tls;
    p->connection.access = c->access;
    p->connection.alone = p->connection.anonymous = true;
    p->connection.dial.poll_fd = s->fd;
    p->pings.shortest_us = UNMEASURED;
    s->probes[s->count++] = p;
}

/* NULL: the process has no descriptor left. */
static struct survey *survey_new(struct connection *c, bool with_current)
{
    const struct server *current = dial_server(&c->dial);
    const int fd = fd_above_standard(epoll_create1(EPOLL_CLOEXEC));
    struct servers listed = c->dial.given;

    if (fd < 0) return NULL;
    struct survey *s = mem_zalloc(sizeof *s);

    s->fd = fd;
    s->poll_fd = -1;
    if (with_current) survey_add(s, c, current);
    servers_shuffle(&listed, &c->dial.rng);
    for (size_t i = 0; i < listed.count && s->count < PROBES_MAX; i++) {
        const struct server *other = &listed.at[i];

        if (server_is_path(other) || server_equal(other, current)) continue;
        if (servers_find(&listed, other) == i) survey_add(s, c, other);
    }
    return s;
}

static void survey_free(struct survey *s)
{
    if (s == NULL) return;
    for (size_t i = 0; i < s->count; i++) {
        connection_close(&s->probes[i]->connection);
        free(s->probes[i]);
    }
    if (s->poll_fd >= 0) (void) epoll_ctl(s->poll_fd, EPOLL_CTL_DEL, s->fd, NULL);
    if (s->fd >= 0) close(s->fd);
    free(s);
}

static void probe_step(struct distance_probe *p, uint64_t now_ms)
{
    struct connection *c = &p->connection;

    if (c->dial.failures == 0) connection_tick(c, now_ms);
    p->is_finished = c->dial.failures > 0 || client_core_ready(c->core) < 0 ||
                     pings_step(&p->pings, c->core, now_ms, 0);
    if (p->is_finished) {
        dial_fini(&c->dial);
        return;
    }
    connection_flush(c);
    connection_await(c, now_ms, (epoll_data_t){ .ptr = p });
}

/* Returns the time at which it must run again. */
static uint64_t survey_step(struct survey *s, uint64_t now_ms)
{
    struct epoll_event events[PROBES_MAX];
    const int count = epoll_wait(s->fd, events, PROBES_MAX, 0);
    uint64_t next_ms = UINT64_MAX;

    for (int i = 0; i < count; i++) {
        struct distance_probe *p = events[i].data.ptr;

        connection_input(&p->connection, now_ms, (short) events[i].events);
    }
    for (size_t i = 0; i < s->count; i++) {
        struct distance_probe *p = s->probes[i];

        if (!p->is_finished) probe_step(p, now_ms);
        if (!p->is_finished) next_ms = least(next_ms, p->connection.next_ms);
    }
    return next_ms;
}

/* UNMEASURED for a server that must not replace the current one. */
static uint64_t usable_us(const struct distance_probe *p,
                          const struct client_server *current)
{
    const struct client_server other = client_core_server(p->connection.core);
    const bool is_usable = other.is_ready && other.founding == current->founding &&
                           other.recoveries == current->recoveries;

    return is_usable ? p->pings.shortest_us : UNMEASURED;
}

/* --- the decision --- */

static void check_later(struct connection *c, uint64_t now_ms, bool is_settled)
{
    struct nearest *n = &c->nearest;
    const uint64_t wait_ms = is_settled ? CHECK_PERIOD_MS : n->wait_ms;

    n->wait_ms =
        is_settled || wait_ms == 0 ? CHECK_RETRY_MS : least(2 * wait_ms, CHECK_PERIOD_MS);
    n->due_ms = now_ms + wait_ms + rng_below(&c->dial.rng, wait_ms + 1);
    n->state = NEAREST_WAITING;
}

/* Picks at random among the nearest of the much nearer servers. */
static void choose(struct connection *c, const struct survey *s, uint64_t now_ms)
{
    struct nearest *n = &c->nearest;
    const struct client_server current = client_core_server(s->probes[0]->connection.core);
    const uint64_t here_us = least(n->pings.shortest_us, s->probes[0]->pings.shortest_us);
    uint64_t best_us = UNMEASURED;
    bool is_complete = true;
    unsigned nearer = 0;

    for (size_t i = 1; i < s->count; i++) {
        best_us = least(best_us, usable_us(s->probes[i], &current));
        is_complete &= usable_us(s->probes[i], &current) != UNMEASURED;
    }
    for (size_t i = 1; i < s->count; i++) {
        const uint64_t us = usable_us(s->probes[i], &current);

        if (!is_much_nearer(us, here_us) || is_much_nearer(best_us, us)) continue;
        if (rng_below(&c->dial.rng, ++nearer) == 0) {
            n->destination = s->probes[i]->connection.dial.given.at[0];
        }
    }
    n->state = NEAREST_LEAVING;
    n->due_ms = now_ms + LEAVE_WITHIN_MS;
    if (nearer == 0) check_later(c, now_ms, is_complete);
}

static bool may_have_nearer(const struct connection *c)
{
    const struct servers *listed = &c->dial.given;
    const struct server *current = dial_server(&c->dial);
    bool has_other = false, lists_several = false;

    for (size_t i = 0; i < listed->count; i++) {
        lists_several |= !server_equal(&listed->at[i], &listed->at[0]);
        has_other |=
            !server_is_path(&listed->at[i]) && !server_equal(&listed->at[i], current);
    }
    return lists_several && has_other && !server_is_path(current) &&
           client_core_server(c->core).may_have_nearer;
}

static void ping_current(struct connection *c, uint64_t now_ms)
{
    struct nearest *n = &c->nearest;

    if (!pings_step(&n->pings, c->core, now_ms, GAIN_US)) return;
    if (n->pings.shortest_us < GAIN_US) {
        n->state = NEAREST_STAYING;
        n->wait_ms = CHECK_RETRY_MS;
        return;
    }
    n->survey = survey_new(c, true);
    n->state = NEAREST_SURVEYING;
    n->due_ms = now_ms + SURVEY_MS_MAX;
    if (n->survey == NULL) check_later(c, now_ms, false);
}

/* A survey ends with its first probe, because the servers that need longer are not nearer. */
static void measure_others(struct connection *c, uint64_t now_ms)
{
    struct nearest *n = &c->nearest;

    c->next_ms = least(c->next_ms, survey_step(n->survey, now_ms));
    if (!n->survey->probes[0]->is_finished && now_ms < n->due_ms) return;
    choose(c, n->survey, now_ms);
    survey_free(n->survey);
    n->survey = NULL;
}

/* --- the race --- */

static void race_begin(struct connection *c)
{
    struct nearest *n = &c->nearest;

    n->races = false;
    n->survey = survey_new(c, false);
    if (n->survey == NULL) return;
    n->state = NEAREST_RACING;
    for (size_t i = 0; i < n->survey->count; i++)
        n->survey->probes[i]->pings.answered = PINGS;
}

/* True: another server is ready before the first has responded to `hello`. The connection has
 * sent no request yet, so it can move. */
static bool race_is_lost(struct connection *c, uint64_t now_ms)
{
    struct nearest *n = &c->nearest;
    const uint64_t begin_ms = c->dial.at_ms + HEAD_START_MS;

    if (client_core_let_in(c->core) || server_is_path(dial_server(&c->dial))) {
        n->races = false;
        nearest_reset(n);
        return false;
    }
    if (n->races && now_ms < begin_ms) c->next_ms = least(c->next_ms, begin_ms);
    else if (n->races) race_begin(c);
    if (n->state != NEAREST_RACING) return false;
    c->next_ms = least(c->next_ms, survey_step(n->survey, now_ms));
    for (size_t i = 0; i < n->survey->count; i++) {
        const struct connection *probe = &n->survey->probes[i]->connection;

        if (!client_core_server(probe->core).is_ready) continue;
        n->destination = probe->dial.given.at[0];
        return true;
    }
    return false;
}

const struct server *nearest_tick(struct connection *c, uint64_t now_ms)
{
    struct nearest *n = &c->nearest;

    if (!n->is_enabled || n->state == NEAREST_STAYING || c->alone) return NULL;
    if (n->races || n->state == NEAREST_RACING) {
        if (race_is_lost(c, now_ms)) return &n->destination;
        if (n->state == NEAREST_RACING) return NULL;
    }
    if (n->state == NEAREST_UNCONNECTED) {
        if (!client_core_can_ping(c->core)) return NULL;
        n->pings = (struct pings){ .shortest_us = UNMEASURED };
        n->state = NEAREST_STAYING;
        if (may_have_nearer(c)) check_later(c, now_ms, false);
    }
    if (n->state == NEAREST_WAITING && now_ms >= n->due_ms) {
        n->pings.answered = 0;
        n->state = NEAREST_PINGING;
    }
    if (n->state == NEAREST_PINGING) ping_current(c, now_ms);
    if (n->state == NEAREST_SURVEYING) measure_others(c, now_ms);
    if (n->state == NEAREST_LEAVING && now_ms >= n->due_ms) check_later(c, now_ms, false);
    if (n->state != NEAREST_STAYING && n->state != NEAREST_PINGING) {
        c->next_ms = least(c->next_ms, n->due_ms);
    }
    return n->state == NEAREST_LEAVING && client_core_can_move(c->core, now_ms)
               ? &n->destination
               : NULL;
}

void nearest_reset(struct nearest *n)
{
    survey_free(n->survey);
    n->survey = NULL;
    n->state = NEAREST_UNCONNECTED;
}

int nearest_fd(const struct nearest *n)
{
    return n->survey == NULL ? -1 : n->survey->fd;
}

/* If this fails, the probes still advance with every tick, and they all look equally distant. */
void nearest_await(struct nearest *n, int poll_fd, epoll_data_t data)
{
    struct epoll_event e = { .events = EPOLLIN, .data = data };
    struct survey *s = n->survey;

    if (s == NULL || s->poll_fd >= 0) return;
    if (epoll_ctl(poll_fd, EPOLL_CTL_ADD, s->fd, &e) == 0) s->poll_fd = poll_fd;
}

void nearest_inherited(struct nearest *n, bool is_whole)
{
    struct survey *s = n->survey;

    n->is_enabled = false;
    if (!is_whole) n->survey = NULL;
    if (!is_whole || s == NULL) return;
    for (size_t i = 0; i < s->count; i++)
        dial_inherited(&s->probes[i]->connection.dial, true);
    close(s->fd);
    s->fd = s->poll_fd = -1;
}
