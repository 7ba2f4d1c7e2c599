/* watchdog.c -- a signal, when a seed's time is up or the process dies. */
#include <signal.h>
#include <sys/time.h>

#include "tests/sim/runner/watchdog.h"
#include "tests/sim/world/world.h"

/* A seed takes milliseconds; one that goes round in circles, and one that ends in a CHECK
 * of the code under test, must say who it is. Seconds of its own CPU time: a busy machine, or
 * a process that is paused, breaks no rule. */
enum { SEED_SECONDS_MAX = 60 };

static struct world *watched;

static void on_signal(int signal)
{
    broken(watched, "%s",
           signal == SIGVTALRM ? "this seed does not come to an end"
                             : "the process dies: see the line before");
}

void watch_over(struct world *w, const struct options *o)
{
    const struct itimerval limit = { .it_value.tv_sec = SEED_SECONDS_MAX };

    w->options = *o;
    watched = w;
    signal(SIGVTALRM, on_signal);
    signal(SIGABRT, on_signal);
    signal(SIGSEGV, on_signal);
    setitimer(ITIMER_VIRTUAL, &limit, NULL);
}
