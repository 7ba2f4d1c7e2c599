#include "core/server/watchdog.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <time.h>

#include "core/access/principal.h"
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/resolver/txn/background.h"
#include "core/server/net/clock.h"
#include "core/server/peers/keepalive.h"
#include "lua/sandbox/preempt.h"

enum {
    TICK_MS_CPU = 10,
    /* The clock's thread may be late, and then reports earlier work during a cheap request. That
     * one tick must not make the request count as slow. Two ticks are at least TICK_MS_CPU apart. */
    TICK_MS_MAX = 2 * TICK_MS_CPU - 1,
    /* The first two ticks during a request can include time from before it. */
    ERROR_MS_MAX = 2 * TICK_MS_MAX,
    LOG_EVERY_MS = 10000,
};
static_assert(+TICK_MS_MAX < +WORK_SLOW_MS, "one tick is not slow");

static struct {
    struct work_clock clock;
    clockid_t id; /* of the loop's thread */
    bool is_running;
    struct watchdog *watchdog;
} cpu;

/* --- the clock --- */

static void clock_tick(int64_t ms)
{
    atomic_fetch_add_explicit(&cpu.clock.cpu_ms,
                              (uint32_t) (ms < TICK_MS_MAX ? ms : TICK_MS_MAX),
                              memory_order_relaxed);
    preempt_poll(TICK_MS_CPU * 1000000);
}

/* It polls, twice per tick while the loop computes. On a busy machine, a sleep on the loop's own
 * CPU clock ends hundreds of milliseconds late, and keepalives would miss the election timeout. */
static void *clock_run(void *unused)
{
    int64_t tick_ms = clock_ms(cpu.id), poll_ms = tick_ms, used_ms = 0;

    for (;;) {
        const long pause_ms = used_ms > 0 ? TICK_MS_CPU / 2 : TICK_MS_CPU;

        nanosleep(&(struct timespec){ .tv_nsec = pause_ms * 1000000 }, NULL);
        used_ms = clock_ms(cpu.id) - poll_ms;
        poll_ms += used_ms;
        keepalive_poll((uint32_t) used_ms);
        if (poll_ms - tick_ms < TICK_MS_CPU) continue;
        clock_tick(poll_ms - tick_ms);
        tick_ms = poll_ms;
    }
    return unused;
}

static uint32_t clock_read_ms(void)
{
    return atomic_load_explicit(&cpu.clock.cpu_ms, memory_order_relaxed);
}

/* Inner work returns first. The work around it is blamed only if it has taken as long again. */
static void on_slow(struct work_clock *clock, const struct guarded_work *work,
                    uint32_t cpu_ms)
{
    struct watchdog *w = cpu.watchdog;
    const bool is_around = (int32_t) (w->slowest.began_cpu_ms - work->began_cpu_ms) >= 0;
    struct access_principal who;

    (void) clock;
    if (cpu_ms < (is_around ? 2 : 1) * w->slowest.cpu_ms) return;
    (void) principal_find(driver_view(w->driver), work->by, &who);
    w->slowest.cpu_ms = cpu_ms;
    w->slowest.began_cpu_ms = work->began_cpu_ms;
    w->slowest.fingerprint = work_stall_fingerprint(work);
    const size_t len = (size_t) snprintf(w->slowest.text, sizeof w->slowest.text,
                                         "user=\"%s\" ", work->by == 0 ? "" : who.name);

    work_describe(work, w->slowest.text + len, sizeof w->slowest.text - len);
}

static bool request_is_late(bool is_run)
{
    return cpu.watchdog->driver != NULL &&
           quarantine_is_past(driver_quarantine(cpu.watchdog->driver),
                              is_run ? DEADLINE_OF_RUNS : DEADLINE_OF_REQUEST);
}

static void clock_start(struct watchdog *w)
{
    pthread_t thread;

    cpu.watchdog = w;
    cpu.clock.stall_ms = w->stall_ms;
    if (cpu.is_running) return;
    cpu.is_running = true;
    cpu.clock.slow = on_slow;
    preempt_enable();
    preempt_set_deadline(request_is_late);
    CHECK(pthread_getcpuclockid(pthread_self(), &cpu.id) == 0);
    CHECK(pthread_create(&thread, NULL, clock_run, NULL) == 0);
    CHECK(pthread_detach(thread) == 0);
}

/* --- reports --- */

static void quarantine_slowest(struct watchdog *w)
{
    crash_report_quarantine(w->slowest.fingerprint);
    log_line(LOG_ERROR, "server",
             "msg=\"stalled while executing a request\" text=\"this is a bug in Tidelock. "
             "Identical requests are now rejected for 10 minutes (quarantined)\" "
             "cpu_ms=%" PRIu32 " %s",
             w->slowest.cpu_ms, w->slowest.text);
}

static void log_iteration(struct watchdog *w, uint32_t cpu_ms)
{
    const uint64_t now_ms = uv_now(w->check.loop);

    if (now_ms < w->log_from_ms && cpu_ms < w->logged_cpu_ms + w->logged_cpu_ms / 4) return;
    w->logged_cpu_ms = cpu_ms;
    w->log_from_ms = now_ms + LOG_EVERY_MS;
    log_line(LOG_WARN, "server",
             "msg=\"an iteration of the event loop was slow\" cpu_ms=%" PRIu32
             " slowest_cpu_ms=%" PRIu32 " %s",
             cpu_ms, w->slowest.cpu_ms,
             w->slowest.cpu_ms > 0 ? w->slowest.text : "stage=other");
}

static void check_iteration(struct watchdog *w)
{
    const uint32_t now_ms = clock_read_ms(), cpu_ms = now_ms - w->began_cpu_ms;

    if (w->slowest.cpu_ms > w->stall_ms + ERROR_MS_MAX) quarantine_slowest(w);
    else if (cpu_ms >= WATCHDOG_LOG_MS * WATCHDOG_SLOWDOWN) log_iteration(w, cpu_ms);
    w->began_cpu_ms = now_ms;
    w->slowest.cpu_ms = 0;
}

static void log_skipped(struct resolver *resolver)
{
    const struct skipped_item *item = resolver_take_skipped(resolver);

    if (item == NULL) return;
    log_line(LOG_ERROR, "server",
             "msg=\"skipped an item of background work, and will retry it\" stage=%s "
             "item=\"%s\" error=%s",
             item->stage, quotable(bytes_str(item->name)).text, error_name(item->code));
}

static void on_check(uv_check_t *check)
{
    struct watchdog *w = check->data;

    if (w->has_clock) {
        heap_trim_when_due(&w->trim, uv_now(check->loop));
        check_iteration(w);
    }
    log_skipped(driver_resolver(w->driver));
}

void watchdog_start(struct watchdog *w, uv_loop_t *loop, struct driver *driver,
                    const struct config *config, bool has_clock)
{
    const uint32_t election_ms = config->election_max_ms > ELECTION_MAX_MS
                                     ? config->election_max_ms
                                     : ELECTION_MAX_MS;

    *w = (struct watchdog){ .driver = driver,
                            .stall_ms = election_ms * WATCHDOG_SLOWDOWN,
                            .has_clock = has_clock };
    CHECK(uv_check_init(loop, &w->check) == 0 && uv_check_start(&w->check, on_check) == 0);
    w->check.data = w;
    if (!has_clock) return;
    clock_start(w);
    w->began_cpu_ms = clock_read_ms();
    driver_quarantine(driver)->clock = &cpu.clock;
}

void watchdog_close(struct watchdog *w)
{
    if (w->driver == NULL) return;
    driver_quarantine(w->driver)->clock = NULL;
    uv_close((uv_handle_t *) &w->check, NULL);
    w->driver = NULL;
}
