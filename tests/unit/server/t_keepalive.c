/* t_keepalive.c -- when the watchdog's thread sends keepalives.
 *
 * Method: one thread plays both parts, and a socket pair is the link. */
#include <sys/socket.h>
#include <unistd.h>

#include "core/server/peers/keepalive.h"
#include "tests/lib/tap.h"

static int link_ends[2];

static void begin(void)
{
    IS(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, link_ends), 0);
    keepalive_set_link(2, link_ends[0], NULL);
    keepalive_next_iteration();
}

static void end(void)
{
    close(link_ends[0]);
    close(link_ends[1]);
}

static bool sends_after(uint32_t cpu_ms)
{
    char frame[64];

    keepalive_poll(cpu_ms);
    return read(link_ends[1], frame, sizeof frame) > 0;
}

static void an_iteration_gets_keepalives_while_it_computes_but_not_forever(void)
{
    begin();
    OK(!sends_after(10)); /* this time may belong to earlier iterations */
    OK(sends_after(10));
    OK(!sends_after(0));
    OK(sends_after(KEEPALIVE_CPU_MS_MAX - 10));
    OK(!sends_after(10));
    keepalive_next_iteration();
    OK(!sends_after(10));
    OK(sends_after(10));
    end();
}

static void a_link_that_is_full_or_withdrawn_gets_nothing_and_stays_open(void)
{
    static char filler[4096];

    begin();
    keepalive_poll(10);
    while (write(link_ends[0], filler, sizeof filler) > 0) continue;
    keepalive_poll(10);
    while (read(link_ends[1], filler, sizeof filler) > 0) continue;
    OK(sends_after(10));
    keepalive_set_link(2, -1, NULL);
    OK(!sends_after(10));
    end();
}

int main(void)
{
    TEST(an_iteration_gets_keepalives_while_it_computes_but_not_forever);
    TEST(a_link_that_is_full_or_withdrawn_gets_nothing_and_stays_open);
    return tap_done();
}
