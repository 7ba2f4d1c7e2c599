/* t_accept_budget.c -- a listener accepts a backlog over several loop iterations. */
#include <sys/socket.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/server/net/listener.h"
#include "tests/lib/tap.h"

enum { BACKLOG = 100 };

static struct accept_budget budget;
static uv_tcp_t accepted[BACKLOG];
static int accepted_count;

static void on_connection(uv_stream_t *listener, int status)
{
    if (status != 0 || !accept_budget_take(&budget, listener)) return;
    uv_tcp_t *tcp = &accepted[accepted_count++];

    CHECK(uv_tcp_init(listener->loop, tcp) == 0);
    CHECK(uv_accept(listener, (uv_stream_t *) tcp) == 0);
    uv_close((uv_handle_t *) tcp, NULL);
}

static void a_backlog_takes_several_iterations(void)
{
    struct address address = { .host = "127.0.0.1" };
    struct sockaddr_storage name;
    int len = sizeof name, sockets[BACKLOG], iterations = 0;
    uv_loop_t loop;
    uv_tcp_t listener;
    char why[200];

    CHECK(uv_loop_init(&loop) == 0);
    CHECK(listener_open(&loop, &listener, &address, on_connection, why, sizeof why) == 0);
    CHECK(uv_tcp_getsockname(&listener, (struct sockaddr *) &name, &len) == 0);
    for (int i = 0; i < BACKLOG; i++) {
        sockets[i] = socket(AF_INET, SOCK_STREAM, 0);
        CHECK(connect(sockets[i], (struct sockaddr *) &name, (socklen_t) len) == 0);
    }
    for (; accepted_count < BACKLOG; iterations++) {
        accept_budget_renew(&budget, on_connection);
        uv_run(&loop, UV_RUN_ONCE);
    }
    OK(iterations >= 3);
    for (int i = 0; i < BACKLOG; i++) close(sockets[i]);
    uv_close((uv_handle_t *) &listener, NULL);
    uv_run(&loop, UV_RUN_DEFAULT);
    IS(uv_loop_close(&loop), 0);
}

int main(void)
{
    TEST(a_backlog_takes_several_iterations);
    return tap_done();
}
