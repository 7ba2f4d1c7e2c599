#include "core/server/peers/keepalive.h"

#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/socket.h>

#include "core/base/check.h"
#include "core/base/limits.h"
#include "core/server/net/clock.h"
#include "core/server/peers/notes.h"

/* After this long, the last heartbeat can be almost an election timeout old. */
enum { LONG_ITERATION_MS = ELECTION_MIN_MS - HEARTBEAT_MS - 20 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct lent_link {
    bool is_open;
    int fd;
    struct tls_conn *tls;
} links[NODES_MAX];
static atomic_bool has_iterated, was_long;

static bool has_room(int fd)
{
    struct pollfd one = { .fd = fd, .events = POLLOUT };

    return poll(&one, 1, 0) == 1 && one.revents == POLLOUT;
}

static bool send_all(int fd, struct bytes b)
{
    return send(fd, b.ptr, b.len, MSG_DONTWAIT | MSG_NOSIGNAL) == (ssize_t) b.len;
}

/* Nothing may follow a partial frame or a missing TLS record, so a failure ends the connection. */
static void send_frame(const struct lent_link *l, struct bytes frame)
{
    struct buf record = { 0 };
    const bool is_sent = l->tls == NULL ? send_all(l->fd, frame)
                                        : tls_put(l->tls, frame, &record) &&
                                              send_all(l->fd, buf_bytes(&record));

    if (!is_sent) (void) shutdown(l->fd, SHUT_RDWR);
    buf_fini(&record);
}

static void send_notes(void)
{
    struct buf frame = { 0 };

    wire_frame_put(&frame, PEER_NOTE_MAGIC);
    keepalive_lock();
    for (const struct lent_link *l = links; l < links + NODES_MAX; l++) {
        if (l->is_open && has_room(l->fd)) send_frame(l, buf_bytes(&frame));
    }
    keepalive_unlock();
    buf_fini(&frame);
}

void keepalive_poll(uint32_t cpu_ms)
{
    static int64_t began_ms;
    static uint64_t used_ms;
    const int64_t now_ms = clock_ms(CLOCK_MONOTONIC);

    if (atomic_exchange(&has_iterated, false)) {
        began_ms = now_ms;
        used_ms = 0;
        return;
    }
    used_ms += cpu_ms;
    if (cpu_ms == 0 || used_ms > KEEPALIVE_CPU_MS_MAX) return;
    if (now_ms - began_ms >= LONG_ITERATION_MS) atomic_store(&was_long, true);
    send_notes();
}

void keepalive_next_iteration(void)
{
    atomic_store_explicit(&has_iterated, true, memory_order_relaxed);
}

bool keepalive_take_long_iteration(void)
{
    return atomic_exchange(&was_long, false);
}

void keepalive_lock(void)
{
    CHECK(pthread_mutex_lock(&lock) == 0);
}

void keepalive_unlock(void)
{
    CHECK(pthread_mutex_unlock(&lock) == 0);
}

void keepalive_set_link(uint32_t node, int fd, struct tls_conn *tls)
{
    links[node - 1] = (struct lent_link){ fd >= 0, fd, tls };
}
