/* leases.c -- scenario 16 of the catalogue: a leader that answers reads without asking
 * anybody is succeeded by another one.
 *
 * Half of the clients read at the old leader, whom nothing new reaches; the others write
 * through its successor. Disks and links take next to no time, so that the successor may
 * lead and have written within the few moments by which a lease would be wrong. */
#include "core/base/check.h"
#include "tests/sim/clients/clients.h"
#include "tests/sim/faults/pauses.h"
#include "tests/sim/scenarios/scenarios.h"

enum { ROUNDS = 4, QUICK_US = 50 };

static void restart_all(struct world *w)
{
    for (uint32_t id = 1; id <= w->options.nodes; id++)
        scene_crash(w, id);
    for (uint32_t id = 1; id <= w->options.nodes; id++)
        scene_start(w, id);
}

/* A leader with a lease, and its readers. */
static uint32_t begin(struct world *w)
{
    uint32_t leader;

    w->options.flight_us = w->options.sync_us = QUICK_US;
    w->options.client_gap_us = 1000;
    w->options.ordered = true;
    w->options.lease_ms = LEASE_MS_MAX;
    restart_all(w);
    leader = scene_leader(w);
    clients_move(w, leader);
    scene_run(w, 200);
    clients_read_at(w, leader);
    scene_run(w, 50);
    return leader;
}

static void silence(struct world *w, uint32_t id, bool both_ways)
{
    for (uint32_t other = 1; other <= w->options.nodes; other++) {
        if (other == id) continue;
        scene_cut(w, other, id);
        if (both_ways) scene_cut(w, id, other);
    }
}

/* Others see that its connections closed, and writes go to one of them. */
static void forsake(struct world *w, uint32_t leader)
{
    for (uint32_t id = 1; id <= w->options.nodes; id++) {
        if (id != leader) node_peer_down(scene_node(w, id), leader);
    }
    clients_move(w, scene_other(w, leader, 0));
}

static void end(struct world *w)
{
    scene_mend(w);
    clients_read_at(w, 0);
    w->options.client_gap_us = 20000;
    scene_run(w, 200);
}

/* The leader is paused, others lead and write, and clients ask it to read: it wakes up with
 * these reads at hand, and its lease long over. */
static void it_sleeps(struct world *w)
{
    w->options.lease_ms = LEASE_MS_MAX;
    restart_all(w);
    for (uint32_t i = 0; i < 8; i++) {
        const uint32_t leader = scene_leader(w);

        scene_run(w, 100);
        node_freeze(scene_node(w, leader));
        clients_move(w, scene_other(w, leader, 0));
        scene_run(w, 1000);
        clients_move(w, leader);
        scene_run(w, 20 + 10 * i);
        node_thaw(scene_node(w, leader));
        scene_run(w, 300);
    }
}

/* The answers to one heartbeat crawl: what they grant is nearly over when they arrive. */
static void answers_crawl(struct world *w)
{
    enum { CRAWL_MS = 95 };

    for (uint32_t i = 0; i < ROUNDS; i++) {
        const uint32_t leader = begin(w);
        const uint64_t from_us = w->now_us;

        for (uint32_t id = 1; id <= w->options.nodes; id++)
            w->clogged_until_us[id - 1][leader - 1] = from_us + 1000 * CRAWL_MS;
        scene_run(w, HEARTBEAT_MS + 2);
        for (uint32_t id = 1; id <= w->options.nodes; id++) {
            if (id != leader) scene_cut(w, leader, id);
        }
        forsake(w, leader);
        scene_run(w, CRAWL_MS + 1 - (w->now_us - from_us) / 1000);
        silence(w, leader, true);
        scene_run(w, 150);
        end(w);
    }
}

/* Who is told to take over is promised everything at once. */
static void it_hands_over(struct world *w)
{
    for (uint32_t i = 0; i < ROUNDS; i++) {
        const uint32_t leader = begin(w), next = scene_other(w, leader, 0);
        struct server *n = scene_node(w, leader);

        if (replica_transfer(n->replica, node_time(n), next) != 0) continue;
        node_soon(n);
        while (replica_status(scene_node(w, next)->replica).role == PAXOS_FOLLOWER)
            world_step(w);
        silence(w, leader, true);
        forsake(w, leader);
        scene_run(w, 150);
        end(w);
    }
}

/* The only one that granted the lease is started again, and another one asks for its vote.
 * That one has clients who wait to write, so it lacks nothing that was chosen. */
static void grantor_restarts(struct world *w)
{
    for (uint32_t i = 0; i < ROUNDS; i++) {
        const uint32_t leader = begin(w), away = scene_other(w, leader, 0);
        const uint32_t grantor = scene_other(w, leader, away);

        scene_cut(w, leader, away);
        scene_cut(w, away, leader);
        clients_move(w, away);
        scene_run(w, 2 * ELECTION_MAX_MS);
        silence(w, leader, true);
        scene_crash(w, grantor);
        scene_start(w, grantor);
        scene_run(w, 150);
        end(w);
    }
}

static enum paxos_role role_of(struct world *w, uint32_t id)
{
    return replica_status(scene_node(w, id)->replica).role;
}

/* `rival` asks to lead, as the first, and the leader still does. */
static bool await_rival(struct world *w, uint32_t leader, uint32_t rival, uint32_t grantor)
{
    while (role_of(w, leader) == PAXOS_LEADING && role_of(w, grantor) != PAXOS_PREPARING) {
        if (role_of(w, rival) == PAXOS_PREPARING) return true;
        world_step(w);
    }
    return false;
}

/* A PREPARE, for which nothing stood in the way when it left, comes when its receiver has
 * granted the lease again. Nothing is written meanwhile, so the rival lacks nothing. */
static void prepare_comes_late(struct world *w)
{
    enum { LATE_MS = HEARTBEAT_MS + 5 };

    for (uint32_t i = 0; i < 2 * ROUNDS; i++) {
        const uint32_t leader = begin(w), rival = scene_other(w, leader, 0);
        const uint32_t grantor = scene_other(w, leader, rival);

        scene_cut(w, rival, leader);
        clients_move(w, rival);
        scene_run(w, 30);
        silence(w, leader, true);
        node_peer_down(scene_node(w, rival), leader);
        if (await_rival(w, leader, rival, grantor)) {
            w->clogged_until_us[rival - 1][grantor - 1] = w->now_us + 1000 * LATE_MS;
            w->cut[leader - 1][grantor - 1] = w->cut[grantor - 1][leader - 1] = false;
            scene_run(w, LATE_MS);
            silence(w, leader, true);
        }
        scene_run(w, 150);
        end(w);
    }
}

const struct scenario scenarios_leases[] = {
    { "16-leader-with-a-lease-sleeps", 3, it_sleeps },
    { "16-answers-to-a-heartbeat-crawl", 3, answers_crawl },
    { "16-leader-with-a-lease-hands-over", 3, it_hands_over },
    { "16-grantor-restarts", 3, grantor_restarts },
    { "16-prepare-comes-late", 3, prepare_comes_late },
    { NULL, 0, NULL },
};
