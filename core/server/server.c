#include "core/server/server.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/server/heap_trim.h"
#include "core/server/setup/bootstrap.h"
#include "core/server/serve.h"
#include "core/server/signals.h"
#include "core/state/rocks_out_of_memory.h"
#include "core/state/state.h"

/* The exit status of a start that failed. */
static int status_of(int code)
{
    switch (code) {
    case ERR_IN_USE:
    case ERR_IO:
    case ERR_DISK_FULL:
    case ERR_UNREACHABLE:
    case ERR_NO_QUORUM:
    case ERR_BUSY:
    case ERR_STOPPING:
        return SERVER_EXIT_TEMPORARY;
    }
    return EXIT_FAILURE;
}

/* As many descriptors as the system gives: each client costs one. */
static void raise_descriptors(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
    limit.rlim_cur = limit.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE,
                    &limit); /* then fewer clients fit, which they are told */
}

static void raise_stack(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_STACK, &limit) != 0 || limit.rlim_cur >= SERVE_STACK_BYTES) return;
    limit.rlim_cur = limit.rlim_max < SERVE_STACK_BYTES ? limit.rlim_max : SERVE_STACK_BYTES;
    if (setrlimit(RLIMIT_STACK, &limit) == 0 && limit.rlim_cur == SERVE_STACK_BYTES) return;
    log_line(LOG_WARN, "server",
             "msg=\"the stack limit is too low\" text=\"deeply nested recipes can crash this "
             "server: raise the hard limit (ulimit -Hs, or LimitSTACK in systemd) to %d MiB\"",
             SERVE_STACK_BYTES >> 20);
}

static struct stopper stopper; /* the signals' thread has it to the end */

/* A state that is damaged is left at once, by whichever thread has met that, and the next start
 * gets another one (state_repair.h). */
static void end_process(int status)
{
    if (status == STATE_EXIT_DAMAGED && !stopper_was_asked(&stopper)) bootstrap_start();
    _exit(status == STATE_EXIT_DAMAGED ? SERVER_EXIT_BROKEN : status);
}

int server_run(struct config *config)
{
    const struct serve_host host = {
        .stopper = &stopper, .limit = signals_limit, .reports_crashes = true
    };
    char why[CONFIG_WHY_MAX] = "";
    bool ended;

    log_set_level(config->log_level);
    signal(SIGPIPE, SIG_IGN); /* a write to a closed connection is an error, not an end */
    signal(SIGTTOU, SIG_IGN); /* a line for a terminal that others use stops nobody */
    log_start();
    log_on_exit(end_process);
    stopper_init(&stopper);
    signals_begin(&stopper);
    raise_descriptors();
    raise_stack();
    heap_tune();
    const int code = serve(config, &host, &ended, why);
    if (code != 0) {
        log_line(LOG_ERROR, "server", "msg=\"cannot start\" why=\"%s\"", why);
    } else {
        log_line(LOG_INFO, "server", "msg=\"stopped\"");
    }
    log_finish();
    if (code != 0) return status_of(code);
    return ended ? EXIT_FAILURE : EXIT_SUCCESS;
}

void server_handle_out_of_memory(void)
{
    rocks_out_of_memory_watch();
}
