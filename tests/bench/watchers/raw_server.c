#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/rpc/rpc.h"
#include "tests/bench/watchers/watchers.h"

static int listen_on(uint16_t port)
{
    const struct sockaddr_in at = { .sin_family = AF_INET,
                                    .sin_port = htons(port),
                                    .sin_addr = { htonl(INADDR_LOOPBACK) } };
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), on = 1;

    CHECK(fd >= 0 && setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0);
    CHECK(bind(fd, (const struct sockaddr *) &at, sizeof at) == 0 &&
          listen(fd, WATCHERS_MAX) == 0);
    return fd;
}

static void pack_event(struct buf *b)
{
    rpc_notification_begin(b, "events");
    pack_array(b, 2);
    pack_uint(b, 100000);
    pack_array(b, 1);
    pack_array(b, 3);
    pack_uint(b, 1);
    pack_cstr(b, "changed");
    pack_cstr(b, WATCHERS_PATH);
}

void raw_server_run(uint16_t port)
{
    static int sockets[WATCHERS_MAX];
    struct pollfd waits[] = { { .fd = listen_on(port), .events = POLLIN },
                              { .fd = STDIN_FILENO, .events = POLLIN } };
    struct buf event = { 0 };
    size_t count = 0;
    char command;

    pack_event(&event);
    while (poll(waits, 2, -1) > 0) {
        while (count < WATCHERS_MAX &&
               (sockets[count] = accept(waits[0].fd, NULL, NULL)) >= 0)
            count++;
        if (waits[1].revents == 0) continue;
        if (read(STDIN_FILENO, &command, 1) != 1) break;
        for (size_t i = 0; i < count; i++)
            CHECK(write(sockets[i], event.ptr, event.len) == (ssize_t) event.len);
    }
    buf_fini(&event);
}
