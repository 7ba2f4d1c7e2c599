/* serve.h -- runs one server from configuration to shutdown, in any host process.
 *
 *     datadir  ->  driver (log, state, replica, peers)  ->  service (clients)
 *
 * It changes no process-wide settings. Signals, resource limits and logging belong to
 * the host, which is tidelockd (server.h) or an application with an embedded server
 * (core/local). */
#ifndef CORE_SERVER_SERVE_H
#define CORE_SERVER_SERVE_H

#include "core/server/setup/config.h"
#include "core/server/stopper.h"

/* Of the thread that calls serve(). Recipes that call each other can use several MiB, because each
 * has its own limit on nested C calls. */
enum { SERVE_STACK_BYTES = 8 << 20 };

struct serve_host {
    struct stopper *stopper; /* requests a graceful shutdown */
    /* Sets the time limit for the next shutdown step; 0 means no limit. May be NULL. */
    void (*limit)(unsigned seconds);
    void (*listens)(void *ctx); /* called once clients can connect; may be NULL */
    void *ctx;
    /* True if the server has its own process, and may install crash handlers
     * (crash_report.h). */
    bool reports_crashes;
};

/* Runs the server until it stops, and returns 0. Sets `ended` if the server stopped because
 * it is no longer a member. If the server cannot start, returns an error code and one line
 * in `why`. */
int serve(struct config *config, const struct serve_host *host, bool *ended,
          char why[CONFIG_WHY_MAX]);

#endif
