/* base.h -- what every room of the simulator knows of its world: time, chance, options of
 * the seed, counters, and how to say that a rule is broken. Rooms that speak with the
 * client library include this one only: its words (server, request) mean other things than
 * ours. */
#ifndef TESTS_SIM_BASE_H
#define TESTS_SIM_BASE_H

#include <inttypes.h>
#include <stdbool.h>
#include <stdint.h>

#include "tests/sim/world/events.h"
#include "tests/sim/runner/options.h"

struct world;

struct stats { /* only counts: main.c adds them up as an array */
    uint64_t events, frames, lost, doubled, late, torn;
    uint64_t ops, answers, reads, faults, restarts, leaders, slots, voids, expiries;
    uint64_t guest_ops, events_told, rearmed, lagged, attached, taken_over, thefts;
    uint64_t snapshots_told, moved;
    uint64_t grants, guarded, guards_refused, installs, rosters, joins, spared, virtual_ms;
    uint64_t upgrades;
    uint64_t applied_early, reads_behind_early, peer_confirmed;
    uint64_t uses, uses_withdrawn, uses_died;
    uint64_t zookeeper_writes, zookeeper_resumes;
    uint64_t judged, not_permitted;
    uint64_t mirror_reads, mirror_leases, mirror_recalls;
    uint64_t later_pages, listing_restarts;
    uint64_t lease_renewals, lease_writes, lease_stops, lease_expiries;
    uint64_t waited_us; /* by loops, for cold disks */
    uint64_t by_kind[FAULT_KINDS];
};

const struct options *world_options(const struct world *w);
struct stats *world_stats(struct world *w);
/* So much has happened that nobody asks for more: what the checks note has its bounds. */
bool world_is_full(const struct world *w);
/* Anyone, or during the healing one of those that are whole; from 0. */
uint32_t world_some_server(struct world *w);
struct guests;
struct guests **world_guests(struct world *w);

/* --- chance --- */

bool chance(struct world *w, uint32_t permille);
uint64_t draw(struct world *w, uint64_t below); /* 0 .. below - 1 */

/* --- telling --- */

void trace(struct world *w, const char *format, ...) __attribute__((format(printf, 2, 3)));
_Noreturn void broken(struct world *w, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
