/* second_connection.c -- the socket of the auxiliary core (protocol/auxiliary.c). It exists only
 * while large messages delay the session's renewals. */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/os_time.h"
#include "core/client/client.h"

enum { RETRY_MS = 1000 };

/* It goes to the same address, because a name may stand for several servers. */
static void second_open(tl_client *c)
{
    const struct connection *first = &c->connection;
    const struct servers one = { .at = { *dial_server(&first->dial) }, .count = 1 };
    const struct client_core_config config = { .cluster =
                                                   client_core_server(c->core).cluster,
                                               .name = "",
                                               .assists = c->core,
                                               .seed = os_seed() };
    struct connection *second = c->second = mem_alloc(sizeof *second);

    connection_open(second, &one, &config);
    second->tls = first->tls;
    second->access = first->access;
    second->alone = true;
    second->dial.poll_fd = c->fd;
    second->dial.found.at[0] = first->dial.found.at[first->dial.found_next - 1];
    second->dial.found.count = 1;
    c->second_of = first->dial.ends;
}

void second_connection_close(tl_client *c)
{
    if (c->second == NULL) return;
    connection_close(c->second);
    free(c->second);
    c->second = NULL;
}

static bool has_failed(const tl_client *c)
{
    const struct connection *second = c->second;

    return second->dial.ends > 0 || client_core_ready(second->core) < 0 ||
           client_core_session_over(second->core) ||
           c->second_of != c->connection.dial.ends;
}

uint64_t second_connection_tick(tl_client *c, epoll_data_t data)
{
    const uint64_t now_ms = client_now_ms();

    if (!client_core_needs_auxiliary(c->core, now_ms)) {
        second_connection_close(c);
        return NEVER_MS;
    }
    if (c->second == NULL && now_ms < c->second_retry_ms) return c->second_retry_ms;
    if (c->second == NULL) second_open(c);
    if (!has_failed(c)) connection_tick(c->second, now_ms);
    if (has_failed(c)) {
        second_connection_close(c);
        c->second_retry_ms = now_ms + RETRY_MS;
        return now_ms; /* the first connection has lost its evidence that the server is alive */
    }
    connection_flush(c->second);
    connection_await(c->second, now_ms, data);
    return c->second->next_ms;
}
