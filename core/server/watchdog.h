/* watchdog.h -- reports work that holds up the event loop, or that the leader has to skip.
 *
 * A loop iteration that takes WATCHDOG_LOG_MS is logged with its slowest request. A request, or an
 * item of background work, that takes longer than an election timeout is quarantined like one that
 * crashed (core/machine/quarantine.h), once it has returned.
 *
 * Only the CPU time of the loop's thread counts, so a paused process, a slow disk or a busy machine
 * gets no request blamed. Reading that clock is a system call. Another thread therefore sleeps on
 * it and publishes it, which costs nothing for each request or on an idle server. The same thread
 * preempts a recipe that stalls (lua/sandbox/preempt.h), and sends keepalives
 * (core/server/peers/keepalive.h). A server embedded in a program has no such thread, and
 * only reports skipped work. */
#ifndef CORE_SERVER_WATCHDOG_H
#define CORE_SERVER_WATCHDOG_H

#include "core/server/crash_report.h"
#include "core/server/heap_trim.h"

enum { WATCHDOG_LOG_MS = 100 };

/* A sanitizer makes all work slower, so the thresholds grow with it. */
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
enum { WATCHDOG_SLOWDOWN = 10 };
#else
enum { WATCHDOG_SLOWDOWN = 1 };
#endif

struct slow_work {
    uint32_t cpu_ms; /* 0: there was none */
    uint32_t began_cpu_ms;
    uint64_t fingerprint;
    char text[WORK_TEXT_MAX + 128]; /* for the log */
};

struct watchdog {
    uv_check_t check;
    struct driver *driver; /* NULL until it is started */
    uint32_t stall_ms;
    uint32_t began_cpu_ms;    /* of this loop iteration */
    struct slow_work slowest; /* likewise */
    uint64_t log_from_ms;
    uint32_t logged_cpu_ms; /* a clearly slower iteration is logged earlier */
    bool has_clock;
    struct heap_trim trim; /* only if the server owns its process */
};

/* On the event loop's thread. At most one watchdog of a process `has_clock`. */
void watchdog_start(struct watchdog *w, uv_loop_t *loop, struct driver *driver,
                    const struct config *config, bool has_clock);
/* Before the driver is closed. `w` may be zeroed. */
void watchdog_close(struct watchdog *w);

#endif
