/* admin.h -- one more port, for those who look after the service: HTTP, GET only, nothing
 * can be changed by it.
 *
 *     /livez    200 while the event loop turns
 *     /readyz   200 when what clients ask here is answered here; ?reads=any, ?writes,
 * ?verbose /leader   200 on the server that leads /metrics  for Prometheus: metrics.h
 *
 * It lives in the loop, so a loop that is stuck shows. Bounded: ADMIN_HTTP_CONNS_MAX
 * connections, a request of 8 KiB, some seconds for each. A name in Host that is none of
 * this server's is refused: else a page of somebody else could read from here through its
 * visitor's browser. */
#ifndef CORE_SERVER_ADMIN_ADMIN_H
#define CORE_SERVER_ADMIN_ADMIN_H

#include "core/server/admin/health.h"
#include "core/server/admin/system.h"
#include "core/server/clients/service.h"

enum { ADMIN_HTTP_CONNS_MAX = 16 };

struct admin {
    uv_loop_t *loop;
    const struct config *config;
    struct driver *driver;   /* NULL: the server opens its state */
    struct service *service; /* borrowed, as all above */
    uv_tcp_t listener;
    uv_pipe_t path_listener;
    uv_timer_t timer; /* runs while there are visitors */
    uv_prepare_t sleeps;
    uint64_t worked_ns; /* by the loop, until its last turn ended */
    bool listening, path_listening, stopping;
    struct list http_conns, dirties;
    unsigned http_conns_count;
    uint64_t
        asked_ms; /* when a strong read was asked for last, to see whether it is answered */
    struct system_look system;
    bool looked; /* ... for the next to ask for metrics */
};

void admin_init(struct admin *a, uv_loop_t *loop, const struct config *config,
                struct service *service);
/* Listens where the configuration says. 0, or a code and one line in `why`. */
int admin_listen(struct admin *a, char *why, size_t why_size);
/* From now on there is something to tell. `data`, `state`: directories. */
void admin_start(struct admin *a, struct driver *driver, const char *data,
                 const char *state);
void admin_stop(struct admin *a); /* the server is about to end: not ready any more */
/* The driver goes. */
void admin_close(struct admin *a); /* the loop must run out */

struct health admin_health(const struct admin *a);
/* Of the leader: how many more voters may fail. */
int admin_tolerates(const struct admin *a);

#endif
