/* admin.h -- the admin port: a read-only HTTP interface for operators.
 *
 *     /livez    200 while the event loop runs
 *     /readyz   200 if this server can serve clients; ?reads=any, ?writes, ?verbose
 *     /leader   200 on the leader
 *     /metrics  for Prometheus: metrics.h
 *     /         the admin page, which reads /api/... (api.h); see login.h
 *
 * A server with `tls` accepts HTTPS on the same port.
 *
 * It runs in the event loop, so a stuck loop is visible. It allows ADMIN_HTTP_CONNS_MAX
 * connections, and 8 KiB and a few seconds per request. A Host header that does not name
 * this server is rejected, because a foreign web page could otherwise read from this
 * port through its visitor's browser. */
#ifndef CORE_SERVER_ADMIN_ADMIN_H
#define CORE_SERVER_ADMIN_ADMIN_H

#include "core/server/admin/cluster_health.h"
#include "core/server/admin/health.h"
#include "core/server/admin/system.h"
#include "core/server/clients/service.h"

enum { ADMIN_HTTP_CONNS_MAX = 16, ADMIN_READ_BYTES = 4096 };

struct admin {
    uv_loop_t *loop;
    const struct config *config;
    struct driver *driver;   /* NULL: the server is still opening its state */
    struct service *service; /* borrowed, as all above */
    uv_tcp_t listener;
    uv_pipe_t path_listener;
    uv_timer_t timer;   /* runs while there are connections */
    uv_timer_t reports; /* sends health reports to the other servers */
    uv_prepare_t sleeps;
    uint64_t worked_ns; /* the loop's busy time up to its last iteration */
    bool listening, path_listening, stopping;
    struct list http_conns, dirties;
    unsigned http_conns_count;
    uint64_t asked_ms; /* when a strong read was last started as a probe */
    struct system_look system;
    bool looked; /* `system` was refreshed for the next metrics request */
    struct cluster_health cluster;
    uint64_t bad_key_ms; /* when a failed login was last audited; 0: never */
    uint64_t lookups;    /* the number of the latest session lookup */
    uint8_t read_buffer[ADMIN_READ_BYTES];
};

void admin_init(struct admin *a, uv_loop_t *loop, const struct config *config,
                struct service *service);
/* Listens where the configuration says. 0, or a code and one line in `why`. */
int admin_listen(struct admin *a, char *why, size_t why_size);
/* Call once there is a state to report on. `data` and `state` are directories. */
void admin_start(struct admin *a, struct driver *driver, const char *data,
                 const char *state);
void admin_stop(struct admin *a); /* the server is stopping, and no longer ready */
/* Call when the driver is about to close. */
void admin_close(struct admin *a); /* the loop must then run to completion */

struct health admin_health(const struct admin *a);

#endif
