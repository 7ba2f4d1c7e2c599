/* serve.h -- one server, from its configuration to its end, in whatever process.
 *
 *     datadir  ->  driver (log, state, replica, peers)  ->  service (clients)
 *
 * It changes nothing of the process: signals, limits and log are its host's, which is
 * tidelockd (server.h) or a program that has a cell of its own (core/local). */
#ifndef CORE_SERVER_SERVE_H
#define CORE_SERVER_SERVE_H

#include "core/server/setup/config.h"
#include "core/server/stopper.h"

struct serve_host {
    struct stopper *stopper; /* stops it, in order */
    void (*limit)(
        unsigned seconds); /* so long its next step takes at most, 0: any time; or NULL */
    void (*listens)(void *ctx); /* clients may come from now on; or NULL */
    void *ctx;
    bool reports_crashes; /* the process is the server's own: crash_report.h */
};

/* Runs until it is stopped: 0. `ended`: it stopped by itself, as it is no member any more.
 * Else it could not start: a code, and one line in `why`. */
int serve(struct config *config, const struct serve_host *host, bool *ended,
          char why[CONFIG_WHY_MAX]);

#endif
