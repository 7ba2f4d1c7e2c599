/* admin.h -- the admin port: an HTTP interface for operators and applications.
 *
 *     /livez    200 while the event loop runs
 *     /readyz   200 if this server can serve clients; ?reads=any, ?writes, ?verbose
 *     /leader   200 on the leader
 *     /metrics  for Prometheus: metrics.h
 *     /         the admin page, which reads /api/... (api.h); see login.h
 *     /v1/...   the HTTP API; the connection moves to core/server/clients/http
 *
 * A server with `tls` accepts HTTPS on the same port.
 *
 * The port is served by the event loop, so a probe detects a stuck loop. The port allows
 * ADMIN_HTTP_CONNS_MAX connections, and 8 KiB and a few seconds per request. A Host header
 * that does not name this server is rejected, because a malicious web page could otherwise
 * read from this port through DNS rebinding. */
#ifndef CORE_SERVER_ADMIN_ADMIN_H
#define CORE_SERVER_ADMIN_ADMIN_H

#include "core/server/admin/cluster_health.h"
#include "core/server/admin/health.h"
#include "core/server/admin/system.h"
#include "core/server/clients/http/api.h"
#include "core/server/clients/service.h"
#include "core/server/net/listener.h"

enum { ADMIN_HTTP_CONNS_MAX = 64, ADMIN_READ_BYTES = 4096, ADMIN_SLICE_MS = 10 };

struct admin {
    uv_loop_t *loop;
    const struct config *config;
    struct driver *driver;   /* NULL while the server is still opening its state */
    struct service *service; /* borrowed, like `loop`, `config` and `driver` */
    uv_tcp_t listener;
    uv_pipe_t path_listener;
    uint64_t iteration;
    struct accept_budget accepts, path_accepts;
    uv_timer_t timer;   /* runs while there are connections, or time to pay off */
    uv_timer_t reports; /* sends health reports to the other servers */
    uv_prepare_t sleeps;
    bool listening, path_listening, stopping;
    struct http_api_port api;
    struct list http_conns, dirties;
    uint64_t spent_ns; /* the time spent on requests; each tick pays off one slice */
    uint64_t asked_ms; /* when a probe last started a linearizable read */
    struct system_look system;
    bool looked; /* a refresh of `system` was started for a metrics request */
    struct cluster_health cluster;
    struct queues *queues; /* owned, while there is a driver */
    /* When a failed login was last written to the audit log, or 0 if never. */
    uint64_t bad_key_ms;
    uint64_t lookups; /* a counter that gives each session lookup and each fetch its ID */
    uint8_t read_buffer[ADMIN_READ_BYTES];
};

void admin_init(struct admin *a, uv_loop_t *loop, const struct config *config,
                struct service *service);
/* Listens on the configured address. Returns 0, or an error code with a message in `why`. */
int admin_listen(struct admin *a, char *why, size_t why_size);
/* Starts reporting on the replica. Call it once the driver is open. `data` and `state` are the
 * paths of the data and state directories. */
void admin_start(struct admin *a, struct driver *driver, const char *data,
                 const char *state);
/* Marks the server as stopping, so that readiness probes fail. */
void admin_stop(struct admin *a);
/* Call when the driver is about to close. */
void admin_close(struct admin *a); /* the loop must then run to completion */

struct health admin_health(const struct admin *a);

/* The port's time budget, which also covers the requests that other servers forward. */
bool admin_slice_is_spent(const struct admin *a);
void admin_spend(struct admin *a, uint64_t ns);

#endif
