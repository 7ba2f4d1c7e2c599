/* base.c -- time is events.c's; the rest of what every room knows. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/sim/runner/jobs.h"
#include "tests/sim/world/world.h"

void trace(struct world *w, const char *format, ...)
{
    va_list args;

    if (!w->options.trace) return;
    printf("%9.3f ms  ", (double) w->now_us / 1000);
    va_start(args, format);
    vprintf(format, args);
    va_end(args);
    printf("\n");
}

_Noreturn void broken(struct world *w, const char *format, ...)
{
    char why[256];
    va_list args;

    va_start(args, format);
    vsnprintf(why, sizeof why, format, args);
    va_end(args);
    jobs_broken(why);
    printf("\nBROKEN at %.3f ms: %s", (double) w->now_us / 1000, why);
    printf("\nreplay: tidelock-sim --seed %" PRIu64 " --trace", w->options.seed);
    if (w->options.crowd) printf(" --crowd");
    if (w->options.mirrors) printf(" --mirrors");
    if (w->options.scenario != NULL) printf(" --scenario %s", w->options.scenario);
    printf("\n");
    fflush(stdout);
    _Exit(1);
}

bool chance(struct world *w, uint32_t permille)
{
    return rng_below(&w->rng, 1000) < permille;
}

uint64_t draw(struct world *w, uint64_t below)
{
    return rng_below(&w->rng, below);
}

const struct options *world_options(const struct world *w)
{
    return &w->options;
}

bool world_is_full(const struct world *w)
{
    return w->stats.slots > SIM_SLOTS_MAX / 4 * 3;
}

uint32_t world_some_server(struct world *w)
{
    uint32_t at;

    do {
        at = (uint32_t)rng_below(&w->rng, w->options.nodes);
    } while (world_left_out(&w->nodes[at]));
    return at;
}

struct guests **world_guests(struct world *w)
{
    return &w->guests;
}

struct stats *world_stats(struct world *w)
{
    return &w->stats;
}
