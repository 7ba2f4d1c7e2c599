/* t_full_server.c -- a command names a full server as the cause, whenever its timeout ends.
 *
 * Method: the test is the server, on a loopback socket. The connection's clock advances only while
 * it has no socket, so no attempt times out. */
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cli/common/clock.h"
#include "cli/common/remote.h"
#include "core/base/check.h"
#include "core/base/close_reasons.h"
#include "core/base/errors.h"
#include "tests/lib/tap.h"

#define FULL "this server has 9 " CLOSE_REASON_FULL " for all clients"

static struct remote remote;
static uint64_t now_ms;
static int listener;

static void begin(void)
{
    struct sockaddr_in at = { .sin_family = AF_INET,
                              .sin_addr = { htonl(INADDR_LOOPBACK) } };
    socklen_t len = sizeof at;
    static struct servers servers;
    char text[32], why[200];

    listener = socket(AF_INET, SOCK_STREAM, 0);
    CHECK(bind(listener, (struct sockaddr *) &at, len) == 0 && listen(listener, 8) == 0);
    CHECK(getsockname(listener, (struct sockaddr *) &at, &len) == 0);
    snprintf(text, sizeof text, "127.0.0.1:%u", (unsigned) ntohs(at.sin_port));
    CHECK(remote_servers(text, &servers, why, sizeof why) == 0);
    remote_open_one(&remote, &servers.at[0], 60000);
    now_ms = clock_now_ms();
}

static void end(int fd)
{
    remote_close(&remote);
    close(fd);
    close(listener);
}

static void step(void)
{
    struct connection *c = &remote.connection;

    if (c->dial.fd < 0) now_ms += 10;
    connection_tick(c, now_ms);
    struct pollfd wait = { .fd = c->dial.fd, .events = connection_events(c) };

    if (wait.fd >= 0 && poll(&wait, 1, 10) == 1) connection_input(c, now_ms, wait.revents);
}

static int accept_attempt(void)
{
    while (remote.connection.dial.state != DIAL_UP) step();
    return accept(listener, NULL, NULL);
}

static void reject_attempt(const char *why)
{
    const int fd = accept_attempt();
    struct buf closing = { 0 };

    rpc_notification_begin(&closing, "closing");
    pack_array(&closing, 1);
    pack_cstr(&closing, why);
    CHECK(write(fd, closing.ptr, closing.len) == (ssize_t) closing.len);
    CHECK(shutdown(fd, SHUT_WR) == 0);
    while (remote.connection.dial.state == DIAL_UP) step();
    close(fd);
    buf_fini(&closing);
}

/* cli/common/report.c prints `busy` instead of `unreachable` if the message has this reason. */
static bool timeout_names_a_full_server(void)
{
    struct remote_question expired = { .remote = &remote };

    OK(remote_done(&expired));
    IS(expired.code, ERR_UNREACHABLE);
    return strstr(remote.message, FULL) != NULL;
}

static void the_cause_is_kept_during_the_next_attempt(void)
{
    begin();
    reject_attempt(FULL);
    OK(timeout_names_a_full_server());
    const int fd = accept_attempt();

    OK(timeout_names_a_full_server());
    end(fd);
}

static void a_later_failure_replaces_the_cause(void)
{
    begin();
    reject_attempt(FULL);
    reject_attempt("the server is stopping");
    const int fd = accept_attempt();

    OK(!timeout_names_a_full_server());
    end(fd);
}

int main(void)
{
    alarm(120);
    TEST(the_cause_is_kept_during_the_next_attempt);
    TEST(a_later_failure_replaces_the_cause);
    return tap_done();
}
