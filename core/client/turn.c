/* One turn of a client: what came over the connection is taken, what is due is done, what is to
 * be sent goes out. A client without a thread makes it in tl_process(), one with a thread makes
 * one after the other. */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/client/call.h"
#include "core/client/descriptor.h"

enum {
    EVENTS_MAX = 4,
    /* After turn_send(). Only a turn computes the core's deadlines, so they can be this late. */
    TURN_DELAY_MS = 5,
};

enum turn_source { SOURCE_WAKE = 1, SOURCE_TIMER, SOURCE_SOCKET, SOURCE_SECOND };

static int source_add(tl_client *c, int fd, enum turn_source source)
{
    struct epoll_event e = { .events = EPOLLIN, .data.u32 = source };

    return fd >= 0 && epoll_ctl(c->fd, EPOLL_CTL_ADD, fd, &e) == 0 ? 0 : ERR_IO;
}

int turn_init(tl_client *c)
{
    c->timer_ms = NEVER_MS;
    c->fd = fd_above_standard(epoll_create1(EPOLL_CLOEXEC));
    c->wake_fd = fd_above_standard(eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC));
    c->timer_fd =
        fd_above_standard(timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC));
    if (c->fd < 0 || source_add(c, c->wake_fd, SOURCE_WAKE) != 0) return ERR_IO;
    c->connection.dial.poll_fd = c->fd;
    turn_wake(c); /* the first turn connects */
    return source_add(c, c->timer_fd, SOURCE_TIMER);
}

static bool source_is_there(const tl_client *c, int fd, enum turn_source source)
{
    struct epoll_event e = { .events = EPOLLIN, .data.u32 = source };

    return epoll_ctl(c->fd, EPOLL_CTL_MOD, fd, &e) == 0; /* to what it is */
}

/* A child that becomes a daemon closes all that it has inherited, and opens files of its own:
 * their numbers may be those that were ours. */
void turn_close(tl_client *c)
{
    int *const fds[] = { &c->fd, &c->wake_fd, &c->timer_fd };
    const bool ours = !c->inherited || (source_is_there(c, c->wake_fd, SOURCE_WAKE) &&
                                        source_is_there(c, c->timer_fd, SOURCE_TIMER));

    for (int i = 0; i < 3; i++) {
        if (*fds[i] >= 0 && ours) close(*fds[i]);
        *fds[i] = -1;
    }
}

/* Nothing can wake the client's thread any more, and what is written may land in a file. */
static void must_be_open(bool is_open)
{
    if (is_open) return;
    fputs("tidelock: the application closed file descriptors that an open client still "
          "uses. Call tl_close() before closefrom() or similar calls\n",
          stderr);
    abort();
}

void turn_wake(tl_client *c)
{
    const uint64_t one = 1;

    if (c->woken || c->inherited) return;
    c->woken = true;
    must_be_open(write(c->wake_fd, &one, sizeof one) == (ssize_t) sizeof one);
}

/* What a signal handler may do: no lock, no memory, and errno as it was. */
void tl_interrupt(tl_client *c)
{
    const int error = errno;
    const uint64_t one = 1;

    if (c->inherited) return;
    atomic_fetch_add(&c->interrupts, 1);
    (void) !write(c->wake_fd, &one, sizeof one);
    errno = error;
}

/* --- the turn --- */

/* A timer that fires too early costs an idle turn, so it is only ever moved forward. */
static void timer_await(tl_client *c, uint64_t next_ms)
{
    const uint64_t at = next_ms == 0 ? 1 : next_ms; /* zero would stop it */
    const struct itimerspec when = { .it_value = { .tv_sec = (time_t) (at / 1000),
                                                   .tv_nsec =
                                                       (long) (at % 1000) * 1000000 } };

    if (at >= c->timer_ms || c->inherited) return;
    c->timer_ms = at;
    must_be_open(timerfd_settime(c->timer_fd, TFD_TIMER_ABSTIME, &when, NULL) == 0);
}

/* In all other states, a turn has work to do before anything is sent. After a pause of the
 * process, for example, it may have to end the session. */
static bool is_idle(const tl_client *c)
{
    return c->has_thread && !c->woken && !c->in_turn && !c->ending && c->second == NULL &&
           client_core_is_serving(c->core) && list_empty(&c->refused) &&
           client_now_ms() < c->timer_ms;
}

void turn_send(tl_client *c)
{
    const bool sends = is_idle(c);

    if (sends) connection_flush(&c->connection);
    if (!sends || connection_events(&c->connection) != POLLIN) {
        turn_wake(c);
        return;
    }
    timer_await(c, client_now_ms() + TURN_DELAY_MS);
    timer_await(c, c->limited_due_ms);
    timer_await(c, c->holds_due_ms);
}

static void fd_empty(int fd)
{
    uint64_t count;

    (void) !read(fd, &count, sizeof count);
}

static void take_event(tl_client *c, const struct epoll_event *e)
{
    const struct connection *connection = &c->connection;

    switch ((enum turn_source) e->data.u32) {
    case SOURCE_WAKE:
        fd_empty(c->wake_fd);
        c->woken = false;
        break;
    case SOURCE_TIMER:
        fd_empty(c->timer_fd);
        c->timer_ms = NEVER_MS;
        break;
    case SOURCE_SOCKET:
        if (connection->awaited_serial != connection->dial.fd_serial) break; /* that one is closed */
        connection_input(&c->connection, client_now_ms(), (short) e->events);
        log_connection(c);
        break;
    case SOURCE_SECOND:
        if (c->second != NULL) connection_input(c->second, client_now_ms(), (short) e->events);
        break;
    }
}

/* The session is noted in its file before anything is sent that uses it. */
static void do_what_is_due(tl_client *c)
{
    lock_watchers_expire(c);
    call_refused_end(c);
    backlog_advance(c);
    c->connection.is_awaited = c->limited_due_ms != NEVER_MS;
    connection_tick(&c->connection, client_now_ms());
    log_connection(c);

    uint64_t next_ms = session_tell(c);

    if (c->inherited) return; /* a callback forked */
    const uint64_t second_ms = second_connection_tick(c, (epoll_data_t){ .u32 = SOURCE_SECOND });

    if (second_ms < next_ms) next_ms = second_ms;
    connection_flush(&c->connection);
    objects_sweep(c);
    connection_await(&c->connection, client_now_ms(), (epoll_data_t){ .u32 = SOURCE_SOCKET });
    if (c->limited_due_ms < next_ms) next_ms = c->limited_due_ms;
    if (c->holds_due_ms < next_ms) next_ms = c->holds_due_ms;
    timer_await(c, next_ms < c->connection.next_ms ? next_ms : c->connection.next_ms);
}

/* Deadlines come first, so that a new connection does not send a request that has timed out. */
static void turn_take(tl_client *c, const struct epoll_event *events, int count)
{
    c->in_turn = true;
    client_signal_work(c);
    calls_expire(c);
    for (int i = 0; i < count && !c->inherited; i++) take_event(c, &events[i]);
    if (c->inherited) return;
    calls_interrupt(c);
    do_what_is_due(c);
    c->in_turn = false;
    pthread_cond_broadcast(&c->turned);
}

/* What callbacks ask for does not belong to the scope of the thread that runs the turn. */
void turn_run(tl_client *c, int wait_ms)
{
    struct epoll_event events[EVENTS_MAX];
    tl_scope *outer = tl_scope_use(NULL);

    CHECK(!c->in_turn);
    if (wait_ms != 0) client_unlock(c);
    const int count = epoll_wait(c->fd, events, EVENTS_MAX, wait_ms);
    if (wait_ms != 0) client_lock(c);
    turn_take(c, events, count);
    (void) tl_scope_use(outer);
}
