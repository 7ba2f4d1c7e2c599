/* lagging_server.c -- makes one server of a cluster hear from the other servers late.
 *
 *     LD_PRELOAD=liblagging_server.so TIDELOCK_TEST_LAG=2 tidelockd --id 2 ...
 *
 * That server still answers its clients at once, but applies each write after the others. This exposes tests that write through
 * one server and then expect a local effect at another without waiting for it. Other programs are not affected. */
#include <arpa/inet.h>
#include <dlfcn.h>
#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define LAG_US  25000
#define FDS_MAX 1024
#define BURST_MAX                                                                          \
    40 /* after so many delays in a row, a load runs at full speed until it pauses */
#define PAUSE_US 15000
/* Servers connect to each other from this address, so that both ends can recognize such a connection. */
#define PEER_ADDRESS 0x7f00004dU

static bool is_server;
static bool is_lagging;
static int64_t readable_since[FDS_MAX];
static int64_t last_delivery;
static int burst;

static int64_t now_us(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (int64_t) t.tv_sec * 1000000 + t.tv_nsec / 1000;
}

/* glibc passes the program's arguments to constructors. */
__attribute__((constructor)) static void start(int argc, char **argv)
{
    const char *id = getenv("TIDELOCK_TEST_LAG");

    is_server = id != NULL && strcmp(program_invocation_short_name, "tidelockd") == 0;
    for (int i = 1; is_server && i + 1 < argc; i++)
        if (strcmp(argv[i], "--id") == 0) is_lagging = strcmp(argv[i + 1], id) == 0;
}

int connect(int fd, __CONST_SOCKADDR_ARG address, socklen_t size)
{
    void *symbol = dlsym(RTLD_NEXT, "connect");
    int (*real)(int, __CONST_SOCKADDR_ARG, socklen_t);
    const struct sockaddr_in *to = address.__sockaddr_in__;

    memcpy(&real, &symbol, sizeof real); /* ISO C has no cast from data to a function */
    if (is_server && to->sin_family == AF_INET &&
        ntohl(to->sin_addr.s_addr) == INADDR_LOOPBACK) {
        const struct sockaddr_in from = { .sin_family = AF_INET,
                                          .sin_addr.s_addr = htonl(PEER_ADDRESS) };

        (void) bind(fd, (__CONST_SOCKADDR_ARG){ .__sockaddr_in__ = &from }, sizeof from);
    }
    return real(fd, address, size);
}

static bool is_peer(int fd)
{
    struct sockaddr_in ends[2] = { 0 };
    socklen_t sizes[2] = { sizeof ends[0], sizeof ends[1] };

    getsockname(fd, (__SOCKADDR_ARG){ .__sockaddr_in__ = &ends[0] }, &sizes[0]);
    getpeername(fd, (__SOCKADDR_ARG){ .__sockaddr_in__ = &ends[1] }, &sizes[1]);
    return ends[0].sin_family == AF_INET &&
           (ntohl(ends[0].sin_addr.s_addr) == PEER_ADDRESS ||
            ntohl(ends[1].sin_addr.s_addr) == PEER_ADDRESS);
}

static bool must_wait(const struct epoll_event *event)
{
    const int fd = event->data.fd;

    if (event->events != EPOLLIN || fd < 0 || fd >= FDS_MAX || !is_peer(fd)) return false;

    const int64_t now = now_us();

    if (readable_since[fd] == 0) {
        readable_since[fd] = now;
        burst = now - last_delivery > PAUSE_US ? 0 : burst + 1;
    }
    if (burst < BURST_MAX && now - readable_since[fd] < LAG_US) return true;
    readable_since[fd] = 0;
    last_delivery = now;
    return false;
}

int epoll_wait(int epoll, struct epoll_event *events, int capacity, int timeout_ms)
{
    const int64_t until = now_us() + (int64_t) timeout_ms * 1000;
    int left_ms = timeout_ms;

    for (;;) {
        const int count = epoll_pwait(epoll, events, capacity, left_ms, NULL);
        int kept = 0;

        if (!is_lagging || count <= 0) return count;
        for (int i = 0; i < count; i++)
            if (!must_wait(&events[i])) events[kept++] = events[i];
        if (kept > 0) return kept;
        if (timeout_ms >= 0) {
            left_ms = (int) ((until - now_us() + 999) / 1000);
            if (left_ms <= 0) return 0;
        }
        usleep(1000); /* the hidden events stay pending */
    }
}
