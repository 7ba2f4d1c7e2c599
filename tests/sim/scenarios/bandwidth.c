/* bandwidth.c -- scenarios 54 and 55: large values on slow links, and distant servers. The
 * ordinary clients keep working, with sessions that are shorter than one transfer. */
#include <stdio.h>
#include <stdlib.h>

#include "core/base/errors.h"
#include "core/server/peers/pacer.h"
#include "tests/sim/clients/client.h"
#include "tests/sim/clients/clients.h"
#include "tests/sim/scenarios/scenario_requests.h"
#include "tests/sim/faults/pauses.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/network/streams.h"
#include "tests/sim/checks/tenure.h"

enum {
    SLOW_KBIT = 10000,
    FAST_KBIT = 10000000,
    VALUE_BYTES = 950000, /* three of them fill the largest transaction */
    VALUE_MS = VALUE_BYTES * 8 / SLOW_KBIT,
    DISTANT_US = 150000,
    REGION_US = 20000, /* one way, in the scenarios that count round trips */
};

/* What must not change, and the traffic so far. */
struct baseline {
    uint32_t leader;
    struct ballot ballot;
    uint64_t sessions[SIM_CLIENTS_MAX];
    uint64_t carried[SIM_NODES_MAX][SIM_NODES_MAX];
};

static struct replica_status status_of(struct world *w, uint32_t id)
{
    return replica_status(scene_node(w, id)->replica);
}

static struct baseline baseline_now(struct world *w)
{
    struct baseline b = { .leader = scene_leader(w) };

    b.ballot = status_of(w, b.leader).ballot;
    for (uint32_t i = 0; i < w->options.clients; i++) b.sessions[i] = w->clients[i].session;
    for (uint32_t from = 1; from <= w->options.nodes; from++) {
        for (uint32_t to = 1; to <= w->options.nodes; to++)
            b.carried[from - 1][to - 1] = streams_carried(w, from, to);
    }
    return b;
}

static struct baseline limit_links(struct world *w, uint32_t kbit)
{
    w->options.link_kbit = kbit;
    scene_run(w, 300);
    return baseline_now(w);
}

static void expect_same_leader(struct world *w, const struct baseline *b)
{
    const struct replica_status s = status_of(w, b->leader);

    if (!s.serving || ballot_cmp(s.ballot, b->ballot) != 0)
        broken(w, "a slow link cost node %u its leadership", b->leader);
}

static void expect_undisturbed(struct world *w, const struct baseline *b)
{
    expect_same_leader(w, b);
    for (uint32_t i = 0; i < w->options.clients; i++) {
        if (b->sessions[i] != 0 && !tenure_lives(w, b->sessions[i]))
            broken(w, "a slow link cost client %u its session", i + 1);
    }
}

/* The other clients' traffic is far less than the half value that this allows for. */
static void expect_carried(struct world *w, const struct baseline *b, uint32_t from,
                           uint32_t to, uint32_t values)
{
    const uint64_t bytes = streams_carried(w, from, to) - b->carried[from - 1][to - 1];
    const uint64_t expected = (uint64_t) values * VALUE_BYTES;

    if (bytes >= expected && bytes < expected + VALUE_BYTES * 3 / 4) return;
    broken(w, "the link from node %u to node %u carried %" PRIu64 " bytes for %u values",
           from, to, bytes, values);
}

static void expect_one_copy_each(struct world *w, const struct baseline *b, uint32_t values)
{
    scene_run(w, 300);
    for (uint32_t id = 1; id <= w->options.nodes; id++) {
        if (id != b->leader) expect_carried(w, b, b->leader, id, values);
    }
}

static uint64_t send_wants(struct world *w, uint32_t at, struct buf *wants, uint32_t count)
{
    const struct request q = { .kind = REQUEST_WRITE,
                               .wants_count = count,
                               .wants = buf_bytes(wants) };
    const uint64_t errand = scenario_request_send(w, at, &q);

    buf_fini(wants);
    return errand;
}

/* Creates /large-N. */
static uint64_t send_create(struct world *w, uint32_t at, uint32_t number, size_t bytes)
{
    uint8_t *value = mem_zalloc(bytes);
    struct buf wants = { 0 };
    char path[32];

    snprintf(path, sizeof path, "/large-%u", number);
    want_encode(&wants, &(struct want){ .kind = WANT_CREATE,
                                        .path = bytes_str(path),
                                        .data = bytes_of(value, bytes) });
    free(value);
    return send_wants(w, at, &wants, 1);
}

static uint64_t send_value(struct world *w, uint32_t at, uint32_t number)
{
    return send_create(w, at, number, VALUE_BYTES);
}

/* A small request that makes three copies of /large-0. */
static uint64_t send_largest_batch(struct world *w, uint32_t at)
{
    static const char *const copies[] = { "/copy-a", "/copy-b", "/copy-c" };
    struct buf wants = { 0 };

    for (uint32_t i = 0; i < 3; i++) {
        want_encode(&wants, &(struct want){ .kind = WANT_COPY,
                                            .path = BYTES_LIT("/large-0"),
                                            .to = bytes_str(copies[i]) });
    }
    return send_wants(w, at, &wants, 3);
}

static void await(struct world *w, const struct baseline *b, uint64_t errand)
{
    const uint64_t limit_us = w->now_us + 30000000;

    while (scenario_request_of(w, errand).code == SCENARIO_REQUEST_OPEN &&
           w->now_us < limit_us) {
        scene_run(w, 10);
        if (b != NULL) expect_same_leader(w, b);
    }
    const int code = scenario_request_of(w, errand).code;

    if (code == SCENARIO_REQUEST_OPEN) broken(w, "a large write got no response in 30 s");
    if (code != 0) broken(w, "a large write failed with %s", error_name(code));
}

static void large_write_at_the_leader(struct world *w)
{
    struct baseline b = limit_links(w, SLOW_KBIT);

    await(w, &b, send_value(w, b.leader, 0));
    expect_one_copy_each(w, &b, 1);
    await(w, &b, send_largest_batch(w, b.leader));
    expect_one_copy_each(w, &b, 4);
    expect_undisturbed(w, &b);
}

static void large_writes_at_a_follower(struct world *w)
{
    enum { COUNT = 4 };
    const struct baseline b = limit_links(w, SLOW_KBIT);
    const uint32_t follower = scene_follower(w);
    uint64_t last = 0;

    for (uint32_t i = 0; i < COUNT; i++) last = send_value(w, follower, i);
    await(w, &b, last);
    expect_carried(w, &b, follower, b.leader, COUNT);
    expect_one_copy_each(w, &b, COUNT);
    expect_undisturbed(w, &b);
}

/* A small write has to wait for the values that already have a slot, but not for all. */
static void stream_of_large_writes(struct world *w)
{
    enum { COUNT = 10 };
    const struct baseline b = limit_links(w, SLOW_KBIT);
    uint64_t last = 0;

    for (uint32_t i = 0; i < COUNT; i++) last = send_value(w, b.leader, i);
    scene_run(w, 100);
    await(w, &b, send_create(w, scene_follower(w), COUNT, 1));
    if (scenario_request_of(w, last).code != SCENARIO_REQUEST_OPEN)
        broken(w, "a small write waited for %u large ones", COUNT);
    await(w, &b, last);
    expect_one_copy_each(w, &b, COUNT);
    expect_undisturbed(w, &b);
}

/* The window was measured on the fast link, so heartbeats do queue behind the value. */
static void link_slows_down(struct world *w)
{
    const struct baseline b = limit_links(w, FAST_KBIT);

    await(w, &b, send_value(w, b.leader, 0));
    await(w, &b, send_value(w, b.leader, 1));
    w->options.link_kbit = SLOW_KBIT;
    await(w, &b, send_value(w, b.leader, 2));
    expect_one_copy_each(w, &b, 3);
}

/* A link may carry the value in a PROMISE and again in an ACCEPT or a LEARN. */
static void expect_at_most_two_copies(struct world *w, const struct baseline *b)
{
    for (uint32_t from = 1; from <= w->options.nodes; from++) {
        for (uint32_t to = 1; to <= w->options.nodes; to++) {
            if (streams_carried(w, from, to) - b->carried[from - 1][to - 1] >=
                3 * VALUE_BYTES)
                broken(w, "node %u sent the value to node %u too often", from, to);
        }
    }
}

/* The followers have voted for the value, but none of them has learned that it is chosen.
 */
static void leader_dies_with_an_open_value(struct world *w)
{
    const struct baseline b = limit_links(w, SLOW_KBIT);
    const uint32_t leader = b.leader, follower = scene_follower(w);
    const struct disk *disk = &scene_node(w, follower)->disk;
    const uint64_t errand = send_value(w, follower, 0);
    const size_t log_bytes = disk->durable;

    while (disk->durable < log_bytes + VALUE_BYTES) world_step(w);
    scene_crash(w, leader);
    const uint64_t since_us = w->now_us;

    await(w, NULL, errand);
    if (w->now_us > since_us + 1000 * (5 * VALUE_MS + 1000))
        broken(w, "the value was transferred too often before a new leader served");
    scene_run(w, 3 * VALUE_MS);
    expect_at_most_two_copies(w, &b);
    scene_start(w, leader);
}

static void follower_catches_up(struct world *w, uint32_t log_slots)
{
    enum { COUNT = 3 };
    const uint32_t follower = scene_follower(w), leader = scene_leader(w);

    w->options.log_slots = log_slots;
    scene_crash(w, follower);
    for (uint32_t i = 0; i < COUNT; i++) await(w, NULL, send_value(w, leader, i));
    scene_run(w, log_slots == 0 ? 100 : 3500);
    w->options.log_slots = 0; /* the log after the snapshot is kept, as a server does */
    const struct baseline b = limit_links(w, SLOW_KBIT);
    const uint64_t slot = status_of(w, leader).chosen;

    scene_start(w, follower);
    for (uint32_t ms = 0; status_of(w, follower).applied < slot; ms += 10) {
        if (ms > 2 * COUNT * VALUE_MS) broken(w, "node %u does not catch up", follower);
        scene_run(w, 10);
    }
    expect_carried(w, &b, leader, follower, COUNT);
    expect_same_leader(w, &b);
}

static void catches_up_from_the_log(struct world *w)
{
    follower_catches_up(w, 0);
}

static void catches_up_from_a_snapshot(struct world *w)
{
    follower_catches_up(w, 1);
}

/* The leader must not outlast its silence because a transfer was in progress. */
static void leader_freezes_during_a_transfer(struct world *w)
{
    const uint32_t leader = limit_links(w, SLOW_KBIT).leader;

    (void) send_value(w, leader, 0);
    scene_run(w, VALUE_MS / 4);
    node_freeze(scene_node(w, leader));
    scene_run(w, ELECTION_MAX_MS + 150);
    for (uint32_t id = 1; id <= w->options.nodes; id++) {
        if (id != leader && status_of(w, id).leader == leader)
            broken(w, "node %u still follows a frozen leader", id);
    }
    node_thaw(scene_node(w, leader));
}

static void distant_servers_keep_their_leader(struct world *w)
{
    w->options.link_kbit = FAST_KBIT;
    w->options.distance_us = DISTANT_US;
    for (uint32_t id = 1; id <= w->options.nodes; id++) scene_crash(w, id);
    for (uint32_t id = 1; id <= w->options.nodes; id++) scene_start(w, id);
    await(w, NULL, send_create(w, scene_follower(w), 1, 1));
    struct baseline b = baseline_now(w);

    await(w, &b, send_value(w, scene_follower(w), 0));
    scene_run(w, 3000);
    expect_one_copy_each(w, &b, 1);
    expect_same_leader(w, &b);
    scene_crash(w, b.leader);
    await(w, NULL, send_create(w, scene_leader(w), 2, 1));
    w->options.distance_us = 0;
}

/* The leader chooses more slots per round trip than a single window of LEARNs holds. */
static void distant_follower_catches_up_under_load(struct world *w)
{
    enum { MISSED = 1500, ONE_WAY_US = 20000, TRIPS_MAX = 10 };
    const uint32_t follower = scene_follower(w), leader = scene_leader(w);
    uint32_t number = 0;

    w->options.log_slots = 0;
    w->options.flight_us = 200;
    scene_crash(w, follower);
    for (const uint64_t first = w->stats.slots; w->stats.slots < first + MISSED;) {
        (void) send_create(w, leader, number++, 1);
        scene_run(w, 1);
    }
    w->options.link_kbit = FAST_KBIT;
    w->options.distance_us = ONE_WAY_US;
    scene_start(w, follower);
    for (uint32_t ms = 0; ms < TRIPS_MAX * 2 * ONE_WAY_US / 1000; ms++) {
        (void) send_create(w, leader, number++, 1);
        scene_run(w, 1);
    }
    const uint64_t chosen = status_of(w, leader).chosen,
                   applied = status_of(w, follower).applied;

    if (chosen > applied + WINDOW_MAX)
        broken(w, "node %u is still %" PRIu64 " slots behind", follower, chosen - applied);
}

static void place_in_regions(struct world *w)
{
    w->options.flight_us = 200;
    w->options.link_kbit = FAST_KBIT;
    w->options.distance_us = REGION_US;
}

static void expect_within_trips(struct world *w, uint64_t since_us, uint32_t trips,
                                const char *what)
{
    if (w->now_us - since_us > (uint64_t) trips * 2 * REGION_US)
        broken(w, "%s takes more than %u round trips", what, trips);
}

static void restart_and_catch_up(struct world *w, uint32_t follower, uint32_t trips_max)
{
    const uint64_t slot = status_of(w, scene_leader(w)).chosen, since_us = w->now_us;

    scene_start(w, follower);
    while (status_of(w, follower).applied < slot) {
        expect_within_trips(w, since_us, trips_max, "catching up");
        scene_run(w, 1);
    }
}

/* The connection is new, so the pacer starts with its smallest window. */
static void large_values_are_streamed_to_a_distant_follower(struct world *w)
{
    const uint32_t follower = scene_follower(w), leader = scene_leader(w);

    w->options.log_slots = 0;
    scene_crash(w, follower);
    for (uint32_t i = 0; i < 8; i++) await(w, NULL, send_value(w, leader, i));
    place_in_regions(w);
    restart_and_catch_up(w, follower, 8);
}

/* Leaves a follower down, and so far behind that it needs a snapshot of `chunks` chunks. */
static uint32_t leave_behind_the_log(struct world *w, uint32_t chunks, size_t chunk_bytes)
{
    const uint32_t follower = scene_follower(w), leader = scene_leader(w);

    w->options.log_slots = 1;
    scene_crash(w, follower);
    for (uint32_t i = 0; i < chunks; i++)
        (void) scenario_request_await(w, send_create(w, leader, i, chunk_bytes));
    scene_run(w, 3500);
    w->options.log_slots = 0;
    scene_node(w, leader)->store.chunk_bytes = chunk_bytes;
    return follower;
}

static void snapshot_is_streamed_to_a_distant_follower(struct world *w)
{
    const uint32_t follower = leave_behind_the_log(w, 160, 4000);

    place_in_regions(w);
    restart_and_catch_up(w, follower, 20);
}

/* The follower would discard the ACCEPT, and fetch the value again after the snapshot. */
static void value_written_during_a_snapshot_is_sent_once(struct world *w)
{
    const uint32_t follower = leave_behind_the_log(w, 95, VALUE_BYTES / 95);
    const struct baseline b = limit_links(w, SLOW_KBIT);

    scene_start(w, follower);
    while (!status_of(w, follower).installing) scene_run(w, 1);
    scene_run(w, 20); /* until the leader knows */
    await(w, &b, send_value(w, b.leader, 1000));
    const uint64_t slot = status_of(w, b.leader).chosen;

    while (status_of(w, follower).applied < slot) scene_run(w, 10);
    expect_carried(w, &b, b.leader, follower, 2);
    expect_same_leader(w, &b);
}

static void server_joins_over_a_slow_distant_link(struct world *w)
{
    const uint32_t follower = leave_behind_the_log(w, 2, VALUE_BYTES);

    w->options.link_kbit = SLOW_KBIT;
    for (; w->options.distance_us < DISTANT_US; w->options.distance_us += DISTANT_US / 3)
        scene_run(w, 2 * PACER_PROBE_MS);
    scene_run(w, 3 * PACER_PROBE_MS);
    const struct baseline b = baseline_now(w);

    scene_replace(w, follower, MEMBER_JOIN);
    /* Each of the two changes of the membership starts a new term at the same leader. */
    if (scene_leader(w) != b.leader ||
        status_of(w, b.leader).ballot.round > b.ballot.round + 2)
        broken(w, "a joining server caused an election");
    w->options.distance_us = 0;
}

static void follower_forwards_many_writes_per_round_trip(struct world *w)
{
    enum { COUNT = 10000 };
    const uint32_t follower = scene_follower(w);
    uint64_t last = 0;

    place_in_regions(w);
    scene_run(w, 3 * PACER_PROBE_MS);
    const uint64_t since_us = w->now_us;

    for (uint32_t i = 0; i < COUNT; i++) last = send_create(w, follower, 0, 1);
    while (scenario_request_of(w, last).code == SCENARIO_REQUEST_OPEN) {
        expect_within_trips(w, since_us, 7, "forwarding");
        scene_run(w, 1);
    }
}

const struct scenario scenarios_bandwidth[] = {
    { "54-large-write-at-the-leader", 3, large_write_at_the_leader },
    { "54-large-writes-at-a-follower", 3, large_writes_at_a_follower },
    { "54-stream-of-large-writes", 3, stream_of_large_writes },
    { "54-link-slows-down", 3, link_slows_down },
    { "54-leader-dies-with-an-open-value", 3, leader_dies_with_an_open_value },
    { "54-leader-of-five-dies-with-an-open-value", 5, leader_dies_with_an_open_value },
    { "54-catches-up-from-the-log", 3, catches_up_from_the_log },
    { "54-catches-up-from-a-snapshot", 3, catches_up_from_a_snapshot },
    { "54-leader-freezes-during-a-transfer", 3, leader_freezes_during_a_transfer },
    { "55-distant-servers-keep-their-leader", 3, distant_servers_keep_their_leader },
    { "55-distant-follower-catches-up-under-load", 3,
      distant_follower_catches_up_under_load },
    { "55-large-values-are-streamed", 3, large_values_are_streamed_to_a_distant_follower },
    { "55-snapshot-is-streamed", 3, snapshot_is_streamed_to_a_distant_follower },
    { "55-value-written-during-a-snapshot", 3,
      value_written_during_a_snapshot_is_sent_once },
    { "55-server-joins-over-a-slow-link", 3, server_joins_over_a_slow_distant_link },
    { "55-follower-forwards-many-writes", 3, follower_forwards_many_writes_per_round_trip },
    { NULL, 0, NULL },
};
