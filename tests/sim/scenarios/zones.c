/* zones.c -- leader priorities: the preferred server leads, and yields when it should. */
#include "tests/sim/scenarios/scenarios.h"

enum { PREFERRED = 3, SECOND = 2, REGAIN_MS = 15000, STEP_MS = 100, SLOW_DISK_US = 120000 };

static uint64_t round_of(struct world *w)
{
    return replica_status(scene_node(w, scene_leader(w))->replica).ballot.round;
}

static void expect_leader(struct world *w, uint32_t id, uint64_t within_ms)
{
    const uint64_t until_us = w->now_us + 1000 * within_ms;

    while (scene_leader(w) != id) {
        if (w->now_us > until_us)
            broken(w, "the preferred server does not become the leader");
        scene_run(w, STEP_MS);
    }
}

static void expect_no_election(struct world *w, uint64_t ms, const char *why)
{
    const uint64_t round = round_of(w);

    scene_run(w, ms);
    if (round_of(w) != round) broken(w, "%s", why);
}

static void restart(struct world *w, uint32_t id)
{
    scene_crash(w, id);
    scene_run(w, 1000);
    scene_start(w, id);
}

/* The preferred server starts last, so it gets the leadership by its priority. */
static void begin(struct world *w)
{
    w->options.client_gap_us = 500000; /* these scenarios last for minutes */
    w->options.lead_priorities[SECOND - 1] = 1;
    w->options.lead_priorities[PREFERRED - 1] = 2;
    for (uint32_t id = 1; id <= w->options.nodes; id++) scene_crash(w, id);
    for (uint32_t id = 1; id < PREFERRED; id++) scene_start(w, id);
    (void) scene_leader(w);
    scene_start(w, PREFERRED);
    expect_leader(w, PREFERRED, REGAIN_MS);
    scene_run(w, 500);
}

static void the_preferred_server_returns(struct world *w)
{
    begin(w);
    scene_crash(w, PREFERRED);
    expect_leader(w, SECOND, REGAIN_MS);
    scene_start(w, PREFERRED);
    expect_no_election(w, PLACEMENT_STABLE_MS - 1000,
                       "a server leads right after its start");
    expect_leader(w, PREFERRED, REGAIN_MS - PLACEMENT_STABLE_MS);
    expect_no_election(w, REGAIN_MS, "the preferred server does not keep the leadership");
    scene_expect_writes(w, 1);
}

static void an_operator_transfers(struct world *w)
{
    begin(w);
    restart(w, PREFERRED);
    expect_leader(w, PREFERRED, REGAIN_MS);
    scene_run(w, PLACEMENT_REST_MS);
    struct server *n = scene_node(w, PREFERRED);

    if (replica_transfer_manually(n->replica, node_time(n), 1) != 0)
        broken(w, "no transfer");
    node_soon(n);
    expect_leader(w, 1, 1000);
    expect_no_election(w, REGAIN_MS, "a manual transfer is reverted");
    restart(w, PREFERRED);
    expect_leader(w, PREFERRED, REGAIN_MS);
}

static void servers_restart_in_turn(struct world *w)
{
    begin(w);
    restart(w, PREFERRED);
    const uint32_t other = scene_other(w, scene_leader(w), PREFERRED);

    for (int i = 0; i < 3; i++) {
        expect_no_election(w, 6000, "the leadership moves during a rolling restart");
        restart(w, other);
    }
    expect_leader(w, PREFERRED, REGAIN_MS);
}

static void the_preferred_server_keeps_failing(struct world *w)
{
    begin(w);
    scene_isolate(w, PREFERRED);
    scene_run(w, 2000);
    scene_mend(w);
    scene_run(w, PLACEMENT_REST_MS - 10000);
    if (scene_leader(w) == PREFERRED) broken(w, "a server is preferred twice in a minute");
    expect_leader(w, PREFERRED, REGAIN_MS);
}

/* The restart ends the pause after the server's last transfer. */
static void its_disk_is_slow(struct world *w)
{
    begin(w);
    restart(w, PREFERRED);
    scene_node(w, PREFERRED)->slow_disk_us = SLOW_DISK_US;
    expect_leader(w, SECOND, REGAIN_MS);
    expect_no_election(w, 2 * REGAIN_MS, "a server with a slow disk is preferred");
    scene_node(w, PREFERRED)->slow_disk_us = 0;
    expect_leader(w, PREFERRED, 2 * REGAIN_MS);
}

static void its_disk_is_full(struct world *w)
{
    begin(w);
    restart(w, PREFERRED);
    replica_nearly_full(scene_node(w, PREFERRED)->replica, true);
    expect_leader(w, SECOND, REGAIN_MS);
    expect_no_election(w, REGAIN_MS, "a server with a full disk is preferred");
    replica_nearly_full(scene_node(w, PREFERRED)->replica, false);
    expect_leader(w, PREFERRED, REGAIN_MS);
}

const struct scenario scenarios_zones[] = {
    { "preferred-leader-returns", 3, the_preferred_server_returns },
    { "preferred-leader-and-a-manual-transfer", 3, an_operator_transfers },
    { "preferred-leader-and-a-rolling-restart", 3, servers_restart_in_turn },
    { "preferred-leader-keeps-failing", 3, the_preferred_server_keeps_failing },
    { "preferred-leader-has-a-slow-disk", 3, its_disk_is_slow },
    { "preferred-leader-has-a-full-disk", 3, its_disk_is_full },
    { NULL, 0, NULL },
};
