#include "core/server/net/clock.h"

#include <stdlib.h>

#include "core/base/log.h"

enum {
    /* The tolerated difference between clocks, which allows for adjustments and message
     * delays. */
    APART_MS = 2000,
    AHEAD_MS = 1000,
    SAY_AGAIN_MS = 600000,
    CLOCKS_MAX = NODES_MAX,
};

static _Thread_local struct {
    bool compared;
    int64_t own;  /* the local wall clock minus CLOCK_BOOTTIME, at the last tick */
    int64_t base; /* the wall time that this server uses, minus CLOCK_BOOTTIME */
    /* True if the newest time in the applied state is ahead of the wall clocks. */
    bool ahead;
    /* While `ahead` is set, this server's time advances at half speed. The slowdown began
     * at the wall time `slow_ms`, when CLOCK_BOOTTIME was `since_ms`. */
    int64_t slow_ms, since_ms;
    struct clock_faults faults;
    /* When the "clock is off" and "time is ahead" warnings were last logged, or 0 if never. */
    int64_t said_off_ms, said_ahead_ms;
    struct replica_time latest;
} clock_;

static int64_t slow_now(int64_t boot_ms)
{
    return clock_.slow_ms + (boot_ms - clock_.since_ms) / 2;
}

/* If the system clock jumps, the jump is ignored until the next tick has checked it against
 * the other servers' clocks. */
int64_t clock_wall_ms(int64_t boot_ms)
{
    const int64_t real_ms = clock_ms(CLOCK_REALTIME);

    if (!clock_.compared) return real_ms;
    const bool sound =
        clock_.base == clock_.own && llabs(real_ms - boot_ms - clock_.own) <= AHEAD_MS;
    const int64_t wall_ms = sound ? real_ms : boot_ms + clock_.base;

    if (!clock_.ahead) return wall_ms;
    return slow_now(boot_ms) > wall_ms ? slow_now(boot_ms) : wall_ms;
}

struct replica_time clock_now(void)
{
    const int64_t boot_ms = clock_ms(CLOCK_BOOTTIME);

    clock_.latest = (struct replica_time){ .now_ms = (uint64_t) boot_ms + 1,
                                           .wall_ms = clock_wall_ms(boot_ms) };
    return clock_.latest;
}

struct replica_time clock_latest(void)
{
    return clock_.latest;
}

/* --- comparing --- */

static int by_time(const void *a, const void *b)
{
    const int64_t x = *(const int64_t *) a, y = *(const int64_t *) b;

    return (x > y) - (x < y);
}

/* Returns the median of the clocks. With an even count, returns the earlier of the two
 * middle clocks, unless that clock is more than APART_MS behind the cluster's latest
 * timestamp. */
static int64_t middle(int64_t *bases, unsigned count, int64_t service_base)
{
    qsort(bases, count, sizeof *bases, by_time);
    const int64_t low = bases[(count - 1) / 2], high = bases[count / 2];

    return low + APART_MS < service_base ? high : low;
}

static bool is_due(int64_t *said_ms, bool is_so, int64_t boot_ms)
{
    if (!is_so) *said_ms = 0;
    if (!is_so || (*said_ms != 0 && boot_ms - *said_ms < SAY_AGAIN_MS)) return false;
    *said_ms = boot_ms;
    return true;
}

static void tell(int64_t boot_ms)
{
    const struct clock_faults *f = &clock_.faults;

    if (is_due(&clock_.said_off_ms, f->off_ms != 0, boot_ms)) {
        log_line(LOG_WARN, "server",
                 "msg=\"the clock of this machine is %lld s %s the other servers' clocks\" "
                 "text=\"synchronize the clock with NTP. Until it is correct, this server "
                 "takes its timestamps from the other servers\"",
                 (long long) (llabs(f->off_ms) / 1000),
                 f->off_ms > 0 ? "ahead of" : "behind");
    }
    if (is_due(&clock_.said_ahead_ms, f->ahead_ms != 0, boot_ms)) {
        log_line(LOG_WARN, "server",
                 "msg=\"new timestamps are %lld s ahead of the system clocks\" text=\"a "
                 "leader's clock was set too far ahead, and timestamps never go backwards. "
                 "They will advance at half speed until the clocks catch up\"",
                 (long long) (f->ahead_ms / 1000));
    }
}

void clock_compare(const int64_t *others, unsigned count, int64_t service_ms)
{
    const int64_t boot_ms = clock_ms(CLOCK_BOOTTIME);
    int64_t bases[CLOCKS_MAX];

    if (count > CLOCKS_MAX - 1) count = CLOCKS_MAX - 1;
    for (unsigned i = 0; i < count; i++) bases[i] = others[i];
    clock_.own = clock_ms(CLOCK_REALTIME) - boot_ms;
    bases[count] = clock_.own;
    const int64_t agreed = middle(bases, count + 1, service_ms - boot_ms);
    const bool apart = llabs(clock_.own - agreed) > APART_MS;

    clock_.base = apart ? agreed : clock_.own;
    clock_.compared = true;
    clock_.faults.off_ms = apart ? clock_.own - agreed : 0;

    const int64_t wall_ms = boot_ms + clock_.base;
    if (service_ms <= wall_ms + AHEAD_MS &&
        (!clock_.ahead || slow_now(boot_ms) <= wall_ms)) {
        clock_.ahead = false;
    } else if (!clock_.ahead || service_ms > slow_now(boot_ms)) {
        clock_.ahead = true;
        clock_.slow_ms = service_ms;
        clock_.since_ms = boot_ms;
    }
    clock_.faults.ahead_ms = clock_.ahead ? slow_now(boot_ms) - wall_ms : 0;
    tell(boot_ms);
}

struct clock_faults clock_faults(void)
{
    return clock_.faults;
}
