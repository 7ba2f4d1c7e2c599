/* world.h -- the whole cluster of one seed: its servers, the links between them, its
 * clients, and those who judge. Each room that is named by a pointer here knows alone what
 * is in it. */
#ifndef TESTS_SIM_WORLD_H
#define TESTS_SIM_WORLD_H

#include "tests/sim/world/base.h"
#include "tests/sim/server/server.h"

struct admin;
struct checks;
struct client;
struct events;
struct flight;
struct guests;
struct hearing;
struct lease_workload;
struct mirror_workload;
struct auth_workload;
struct shared;
struct streams;
struct tenure;
struct subtree_workload;
struct timer_workload;
struct zookeeper_clients;

enum { OLD_FRAMES = 16 }; /* kept to arrive once more, late */

struct world {
    struct options options;
    struct rng rng;
    uint64_t now_us;
    struct events *events; /* those to come */
    struct server nodes[SIM_NODES_MAX];
    bool cut[SIM_NODES_MAX][SIM_NODES_MAX]; /* from, to */
    uint64_t clogged_until_us[SIM_NODES_MAX][SIM_NODES_MAX];
    uint64_t newest_us[SIM_NODES_MAX][SIM_NODES_MAX]; /* when the newest frame arrives */
    struct flight *old_frames[OLD_FRAMES];
    struct streams *streams;
    uint32_t founding; /* how often the cluster was founded anew */
    uint32_t latest_leader;
    nodes_set healed;  /* 0 while faults strike; then those that must get on */
    bool some_dying;
    struct client *clients;
    struct shared *shared; /* by all clients */
    struct checks *checks;
    struct admin *admin;
    struct guests *guests;
    struct zookeeper_clients *zookeeper_clients; /* NULL in scenarios */
    struct hearing *hearing;
    struct tenure *tenure;
    struct subtree_workload *subtree_workload;
    struct timer_workload *timer_workload; /* NULL: this seed has none */
    struct mirror_workload *mirror_workload; /* likewise */
    struct lease_workload *lease_workload; /* likewise */
    struct auth_workload *auth_workload; /* NULL: nobody has a name */
    struct buf scenario_requests;    /* of a scenario: scenario_requests.h */
    struct stats stats;
};

void world_init(struct world *w, const struct options *o);
void world_fini(struct world *w);
/* Runs the next event and all checks. False: nothing will ever happen any more. */
bool world_step(struct world *w);
uint32_t world_leader(const struct world *w); /* 0 = none serves */
bool world_left_out(const struct server *n);  /* of the servers that must get on */
void world_print(const struct world *w);      /* where each server stands */

#endif
