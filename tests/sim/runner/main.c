/* main.c -- tidelock-sim: many seeds, each a cluster's life (life.c).
 *
 *     tidelock-sim [--seeds N] [--first S] [--jobs J]      N seeds, in J processes;
 *                  [--keep-going]                          past broken ones, to the end
 *                  [--crowd]                               of sessions that expire
 *     tidelock-sim --seed S [--trace]                      one seed again, as it was
 *     tidelock-sim --scenario NAME [--seed S] [--trace]    one of scenarios/; or all, or
 * list
 *
 * The summary says what a second held, so that seeds that do nothing show. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "core/base/check.h"
#include "tests/sim/clients/clients.h"
#include "tests/sim/faults/faults.h"
#include "tests/sim/clients/guests.h"
#include "tests/sim/runner/jobs.h"
#include "tests/sim/runner/life.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/runner/watchdog.h"
#include "tests/sim/world/world.h"

enum { JOBS_MAX = 64 };

static void run_world(const struct options *o, struct stats *stats)
{
    struct world *w = mem_zalloc(sizeof *w);

    watch_over(w, o);
    world_init(w, o);
    life_run(w);
    *stats = w->stats;
    guests_fini(w);
    clients_fini(w);
    world_fini(w);
    free(w);
}

static void (*variant)(struct options *o); /* --crowd or --mirrors; NULL: neither */

static struct options options_of(uint64_t seed)
{
    struct options o = options_draw(seed);

    if (variant != NULL) variant(&o);
    return o;
}

static void run_seed(uint64_t seed, bool traced, struct stats *stats)
{
    struct options o = options_of(seed);

    o.trace = traced;
    run_world(&o, stats);
}

static double seconds(clockid_t clock)
{
    struct timespec now;

    clock_gettime(clock, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void print_sum(const struct stats *s, double took)
{
    printf("a second: %.0f events, %.0f frames, %.0f operations, %.1f faults, %.1f reigns; "
           "simulated time goes %.0f times as fast as real time\n",
           (double)s->events / took, (double)s->frames / took, (double)s->ops / took,
           (double)s->faults / took, (double)s->leaders / took,
           (double)s->virtual_ms / 1000 / took);
    printf("in all: slots %" PRIu64 ", void batches %" PRIu64 ", sessions expired %" PRIu64
           ", locks granted %" PRIu64 ", guarded writes %" PRIu64 " (refused %" PRIu64
           "), restarts %" PRIu64 ", states installed %" PRIu64 ", members changed %" PRIu64
           " (joined %" PRIu64 "), upgrades %" PRIu64 ", read rounds spared by leases %" PRIu64
           ", requests judged by rules %" PRIu64 " (refused %" PRIu64
           "), waits for cold disks %" PRIu64 " ms\nguests: ",
           s->slots, s->voids, s->expiries, s->grants, s->guarded, s->guards_refused,
           s->restarts, s->installs, s->rosters, s->joins, s->upgrades, s->spared,
           s->judged, s->not_permitted, s->waited_us / 1000);
    printf("requests %" PRIu64 ", events told %" PRIu64 ", sessions attached again %" PRIu64
           ", watches armed again %" PRIu64 ", of which lagged %" PRIu64
           ", snapshots told %" PRIu64 ", sessions taken over %" PRIu64 ", moved %" PRIu64
           ", thefts tried %" PRIu64 "\n",
           s->guest_ops, s->events_told, s->attached, s->rearmed, s->lagged,
           s->snapshots_told, s->taken_over, s->moved, s->thefts);
    printf("slots applied by a follower before the leader %" PRIu64
           ", strong reads begun meanwhile %" PRIu64
           ", read rounds spared by a follower's promise %" PRIu64 "\n",
           s->applied_early, s->reads_behind_early, s->peer_confirmed);
    printf("mirrors: reads from memory %" PRIu64 ", leases granted %" PRIu64
           ", leases given up %" PRIu64 "\n",
           s->mirror_reads, s->mirror_leases, s->mirror_recalls);
    printf("listings: later pages %" PRIu64 ", restarts %" PRIu64 "\n", s->later_pages,
           s->listing_restarts);
    printf("leases: kept or renewed %" PRIu64 ", writes %" PRIu64 ", stopped %" PRIu64
           ", expired %" PRIu64 "\n",
           s->lease_renewals, s->lease_writes, s->lease_stops, s->lease_expiries);
    printf("ZooKeeper clients: writes %" PRIu64 ", sessions resumed %" PRIu64 "\n",
           s->zookeeper_writes, s->zookeeper_resumes);
    printf("recipes used %" PRIu64 " times, calls withdrawn %" PRIu64
           ", users that died %" PRIu64 "\nfaults:",
           s->uses, s->uses_withdrawn, s->uses_died);
    for (uint32_t kind = 0; kind < FAULT_KINDS; kind++) {
        printf(" %s %" PRIu64, fault_name(kind), s->by_kind[kind]);
    }
    printf("; frames lost %" PRIu64 ", doubled %" PRIu64 ", late %" PRIu64
           "; syncs torn by a crash %" PRIu64 "\n",
           s->lost, s->doubled, s->late, s->torn);
}

static int run_many(uint64_t first, uint64_t count, uint64_t jobs, bool keep_going)
{
    const struct jobs_config config = { first, count, jobs, keep_going, run_seed };
    const double began = seconds(CLOCK_MONOTONIC);
    struct stats sum = { 0 };
    const uint64_t broke = jobs_run(&config, &sum);
    const double took = seconds(CLOCK_MONOTONIC) - began;

    printf("seeds %" PRIu64 "..%" PRIu64 ": %s in %.1f s\n", first, first + count - 1,
           broke == 0 ? "good" : "BROKEN", took);
    if (broke > 0 && keep_going) printf("%" PRIu64 " of them broke a rule\n", broke);
    if (broke == 0 || keep_going) print_sum(&sum, took);
    return broke == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

static int run_one(uint64_t seed, bool traced)
{
    struct stats stats;
    struct options o = options_of(seed);
    double began = seconds(CLOCK_MONOTONIC);

    options_print(&o);
    run_seed(seed, traced, &stats);
    printf("seed %" PRIu64 ": good\n", seed);
    print_sum(&stats, seconds(CLOCK_MONOTONIC) - began);
    return EXIT_SUCCESS;
}

static _Noreturn void usage(void)
{
    fprintf(
        stderr,
        "usage: tidelock-sim [--seeds N] [--first S] [--jobs J] [--keep-going]\n"
        "                    [--crowd | --mirrors]\n"
        "       tidelock-sim --seed S [--crowd | --mirrors] [--trace]\n"
        "       tidelock-sim --scenario NAME|all|list [--seeds N | --seed S] [--trace]\n");
    exit(2);
}

static uint64_t number(const char *text)
{
    char *end;
    unsigned long long v;

    if (text == NULL || *text < '0' || *text > '9') usage();
    v = strtoull(text, &end, 10);
    if (*end != '\0') usage();
    return v;
}

int main(int argc, char **argv)
{
    uint64_t seeds = 100, first = 1, jobs = 2, seed = 1;
    bool one = false, traced = false, keep_going = false;
    const char *scenario = NULL;

    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--trace") == 0) {
            traced = true;
        } else if (strcmp(argv[i], "--crowd") == 0) {
            variant = options_crowd;
        } else if (strcmp(argv[i], "--mirrors") == 0) {
            variant = options_mirrors;
        } else if (strcmp(argv[i], "--keep-going") == 0) {
            keep_going = true;
        } else if (strcmp(argv[i], "--seeds") == 0) {
            seeds = number(argv[++i]);
        } else if (strcmp(argv[i], "--first") == 0) {
            first = number(argv[++i]);
        } else if (strcmp(argv[i], "--jobs") == 0) {
            jobs = number(argv[++i]);
        } else if (strcmp(argv[i], "--scenario") == 0) {
            scenario = argv[++i];
            if (scenario == NULL) usage();
        } else if (strcmp(argv[i], "--seed") == 0) {
            one = true;
            seed = number(argv[++i]);
        } else {
            usage();
        }
    }
    if (seeds == 0 || jobs == 0 || jobs > JOBS_MAX) usage();
    if (scenario != NULL) {
        return one ? scenarios_run(scenario, seed, 1, traced)
                   : scenarios_run(scenario, first, seeds, traced);
    }
    return one ? run_one(seed, traced) : run_many(first, seeds, jobs, keep_going);
}
