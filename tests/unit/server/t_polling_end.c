/* t_polling_end.c -- libuv stops polling after pulse_end_polling(), but first visits every socket. */
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <unistd.h>
#include <uv.h>

#include "core/base/check.h"
#include "core/server/loop/pulse.h"
#include "core/server/net/read_budget.h"
#include "tests/lib/tap.h"

enum { SOCKETS = 3 * READ_BUDGET_POLL_SOCKETS };

static uv_poll_t polls[SOCKETS];
static int fds[SOCKETS], visits[SOCKETS], total;

static void on_readable(uv_poll_t *poll, int status, int events)
{
    CHECK(status == 0 && events == UV_READABLE);
    visits[poll - polls]++;
    if (++total == READ_BUDGET_POLL_SOCKETS) pulse_end_polling();
}

static void on_signal(uv_signal_t *handle, int number)
{
    (void) handle;
    IS(number, PULSE_SIGNAL);
}

static void an_iteration_visits_each_readable_socket_once_or_twice(void)
{
    uv_loop_t loop;
    uv_signal_t handler;

    CHECK(uv_loop_init(&loop) == 0 && uv_signal_init(&loop, &handler) == 0);
    CHECK(uv_signal_start(&handler, on_signal, PULSE_SIGNAL) == 0);
    for (int i = 0; i < SOCKETS; i++) {
        fds[i] = eventfd(1, EFD_NONBLOCK);
        CHECK(fds[i] >= 0 && uv_poll_init(&loop, &polls[i], fds[i]) == 0);
        CHECK(uv_poll_start(&polls[i], UV_READABLE, on_readable) == 0);
    }
    uv_run(&loop, UV_RUN_NOWAIT);
    for (int i = 0; i < SOCKETS; i++) {
        OK(visits[i] == 1 || visits[i] == 2);
        uv_close((uv_handle_t *) &polls[i], NULL);
        close(fds[i]);
    }
    uv_close((uv_handle_t *) &handler, NULL);
    uv_run(&loop, UV_RUN_DEFAULT);
    IS(uv_loop_close(&loop), 0);
}

int main(void)
{
    struct rlimit files;

    CHECK(getrlimit(RLIMIT_NOFILE, &files) == 0);
    files.rlim_cur = files.rlim_max;
    CHECK(setrlimit(RLIMIT_NOFILE, &files) == 0);
    TEST(an_iteration_visits_each_readable_socket_once_or_twice);
    return tap_done();
}
