/* world.c -- the whole: it begins, takes one event after another, and ends. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/operator/admin.h"
#include "tests/sim/checks/checks.h"
#include "tests/sim/scenarios/scenario_requests.h"
#include "tests/sim/checks/hearing.h"
#include "tests/sim/network/network.h"
#include "tests/sim/workloads/auth_workload.h"
#include "tests/sim/network/streams.h"
#include "tests/sim/checks/tenure.h"
#include "tests/sim/workloads/subtree_workload.h"
#include "tests/sim/workloads/mirror_workload.h"
#include "tests/sim/workloads/timer_workload.h"
#include "tests/sim/workloads/lease_workload.h"
#include "tests/sim/world/world.h"
#include "tests/sim/clients/zookeeper_clients.h"

static void bury(struct world *w)
{
    w->some_dying = false;
    for (uint32_t i = 0; i < w->options.nodes; i++) {
        if (w->nodes[i].dying) node_crash(&w->nodes[i]);
    }
}

bool world_step(struct world *w)
{
    if (!events_run_next(w)) return false;
    if (w->some_dying) bury(w);
    return true;
}

/* Of several that believe they lead the one with the highest ballot does. */
uint32_t world_leader(const struct world *w)
{
    struct ballot highest = { 0 };

    for (uint32_t id = 1; id <= w->options.nodes; id++) {
        const struct server *n = &w->nodes[id - 1];

        if (!n->up || n->frozen) continue;

        const struct replica_status s = replica_status(n->replica);

        if (s.serving && ballot_cmp(s.ballot, highest) > 0) highest = s.ballot;
    }
    return highest.node;
}

bool world_left_out(const struct server *n)
{
    return n->world->healed != 0 && (n->away || (n->world->healed & node_bit(n->id)) == 0);
}

void world_print(const struct world *w)
{
    for (uint32_t id = 1; id <= w->options.nodes; id++) {
        const struct server *n = &w->nodes[id - 1];

        printf("node %u: %s", id,
               n->lost ? "lost" : !n->up ? "down" : n->frozen ? "frozen" : "runs");
        if (n->up) {
            struct replica_status s = replica_status(n->replica);

            printf(", %s, leader %u, ballot %" PRIu64 ".%u, chosen %" PRIu64
                   ", applied %" PRIu64 ", open writes %" PRIu64 ", reads %" PRIu64
                   ", waiting calls %" PRIu64 "%s",
                   paxos_role_name(s.role), s.leader, s.ballot.round, s.ballot.node,
                   s.chosen, s.applied, s.pending_writes, s.pending_reads, s.waiting_calls,
                   s.serving ? ", serves" : "");
        }
        printf("\n");
    }
}

void world_init(struct world *w, const struct options *o)
{
    memset(w, 0, sizeof *w);
    w->options = *o;
    rng_init(&w->rng, o->seed);
    events_init(w);
    streams_init(w);
    checks_init(w);
    hearing_init(w);
    tenure_init(w);
    for (uint32_t id = 1; id <= o->nodes; id++) node_init(&w->nodes[id - 1], w, id);
    admin_init(w);
    subtree_workload_init(w);
    timer_workload_init(w);
    lease_workload_init(w);
    auth_workload_init(w);
    for (uint32_t id = 1; id <= o->founders; id++) node_start(&w->nodes[id - 1]);
}

void world_fini(struct world *w)
{
    mirror_workload_fini(w);
    zookeeper_clients_fini(w);
    for (uint32_t id = 1; id <= w->options.nodes; id++) node_fini(&w->nodes[id - 1]);
    checks_fini(w);
    hearing_fini(w);
    tenure_fini(w);
    admin_fini(w);
    subtree_workload_fini(w);
    timer_workload_fini(w);
    lease_workload_fini(w);
    scenario_requests_fini(w);
    auth_workload_fini(w);
    network_fini(w);
    streams_fini(w);
    events_fini(w);
}
