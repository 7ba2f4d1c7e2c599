/* t_zookeeper_storm.c -- the guarantees for ZooKeeper clients hold while servers crash and are
 * partitioned.
 *
 * Method: the simulator's cluster under random faults. Writers set one node, conditional on the
 * version that they last saw. Watchers reread it only after an event. All clients move to the
 * next server when a connection closes. Checks:
 *     Z1  Each version is acknowledged to at most one writer, and none is lost.
 *     Z2  No client sees an older state than it has seen before, on any server.
 *     Z3  Replies arrive in request order.
 *     Z4  Every watcher eventually sees the last version.
 *     Z5  Only sessions that have ended are reported as expired. The simulator checks their
 *         nodes. */
#include "core/base/check.h"
#include "core/base/rng.h"
#include "core/server/clients/service.h"
#include "tests/lib/tap.h"
#include "tests/lib/server/zk_sim_client.h"
#include "tests/sim/server/port.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/checks/tenure.h"

enum {
    SERVERS = 3,
    WRITERS = 3,
    ACTORS = 5, /* the others watch */
    SEEDS = 30,
    STORM_MS = 8000,
    FAULT_MS = 700,
    PEACE_MS = 12000,
    PING_MS = 1000,
    WRITE_MS = 4,
    VERSIONS_MAX = 100000,
    TIMEOUT_MS = 4000,
};

struct actor {
    struct zk_sim_client guest;
    uint32_t number, server;
    int32_t asked, answered; /* xids */
    int32_t kind;            /* the type of the pending request; 0: none */
    int32_t version, version_asked;
    int64_t zxid;
    uint64_t quiet_us;  /* when it last sent */
    bool writes, stale; /* stale: it must reread the node */
    uint64_t sleeps_until_us;
};

static struct world *world;
static struct actor actors[ACTORS];
static uint8_t winners[VERSIONS_MAX]; /* writer + 1 of each version that was acknowledged */
static uint32_t acknowledged, expired, moves;

/* --- an actor --- */

static void dial(struct actor *a)
{
    zk_hang_up(&a->guest);
    a->server = a->server % SERVERS + 1;
    zk_dial(&a->guest, world, a->server);
    zk_connect(&a->guest, TIMEOUT_MS, a->zxid);
    a->quiet_us = world->now_us;
    a->kind = 0;
    a->answered = a->asked = a->guest.xid;
    moves++;
}

static void ask(struct actor *a)
{
    a->quiet_us = world->now_us;
    if (a->stale) {
        a->kind = JUTE_GET_DATA;
        zk_ask(&a->guest, JUTE_GET_DATA, "sw", "/c", !a->writes);
    } else if (a->writes) {
        a->kind = JUTE_SET_DATA;
        a->version_asked = a->version;
        zk_ask(&a->guest, JUTE_SET_DATA, "sdi", "/c", "x", a->version);
    } else {
        a->kind = JUTE_PING;
        zk_ask(&a->guest, JUTE_PING, "");
    }
    a->asked = a->guest.xid;
}

static int32_t version_in(const struct actor *a)
{
    struct reader r = reader_of(buf_bytes(&a->guest.body));

    if (a->kind == JUTE_GET_DATA) (void) jute_bytes(&r);
    (void) read_raw(&r, 32); /* two zxids and two times */
    return jute_int(&r);
}

static void take_reply(struct actor *a, const struct zk_message *heard)
{
    CHECK(heard->xid == (a->kind == JUTE_PING ? -2 : a->asked)); /* Z3 */
    CHECK(heard->zxid >= a->zxid);                               /* Z2 */
    a->zxid = heard->zxid;
    if (heard->error == JUTE_BAD_VERSION) {
        a->stale = true;
    } else if (a->kind != JUTE_PING) {
        CHECK(heard->error == JUTE_OK);
        const int32_t version = version_in(a);
        CHECK(version >= a->version); /* Z2 */
        if (a->kind == JUTE_SET_DATA) {
            CHECK(version == a->version_asked + 1);
            CHECK(version < VERSIONS_MAX && winners[version] == 0); /* Z1 */
            winners[version] = (uint8_t) (a->number + 1);
            acknowledged++;
        }
        a->version = version;
        a->stale = false;
    }
    a->kind = 0;
}

static void take(struct actor *a, const struct zk_message *heard)
{
    switch (heard->kind) {
    case ZK_GREETED:
        a->stale = true; /* its watch was lost with the connection */
        break;
    case ZK_EXPIRED:
        CHECK(tenure_ended(world, a->guest.session) != 0); /* Z5 */
        expired++;
        a->guest.session = 0;
        dial(a);
        break;
    case ZK_REPLY:
        take_reply(a, heard);
        break;
    case ZK_EVENT:
        a->stale = true;
        break;
    }
}

static void act(struct actor *a)
{
    struct zk_message heard;

    while (zk_poll(&a->guest, &heard)) take(a, &heard);
    const uint64_t quiet_ms = (world->now_us - a->quiet_us) / 1000;

    if (a->guest.ended || quiet_ms > 2 * TIMEOUT_MS / 3) {
        dial(a);
    } else if (a->guest.greeted && a->kind == 0 &&
               (a->stale || quiet_ms > (a->writes ? WRITE_MS : PING_MS))) {
        ask(a);
    }
}

static void run_for(uint64_t ms)
{
    const uint64_t until_us = world->now_us + 1000 * ms;

    while (world->now_us < until_us) {
        world_step(world);
        for (uint32_t i = 0; i < ACTORS; i++) {
            if (world->now_us >= actors[i].sleeps_until_us) act(&actors[i]);
        }
    }
}

/* --- the world --- */

static void begin(uint64_t seed)
{
    struct zk_sim_client first = { 0 };

    world = zk_world_new(seed, (uint32_t) (seed % 3) * 20);
    memset(winners, 0, sizeof winners);
    zk_dial(&first, world, scene_leader(world));
    zk_connect(&first, TIMEOUT_MS, 0);
    zk_ask(&first, JUTE_CREATE, "sdai", "/c", "", 0);
    /* Every second seed uses ACLs, which add guards to the writes. */
    zk_ask(&first, JUTE_CREATE, "sdiissi", "/l", "", 1, seed % 2 == 0 ? 31 : 1, "world",
           "anyone", 0);
    STR(zk_receive(&first, 3), "session 1:0 2:0");
    zk_forget(&first);
    for (uint32_t i = 0; i < ACTORS; i++) {
        actors[i] = (struct actor){ .number = i, .server = i, .writes = i < WRITERS };
        dial(&actors[i]);
    }
}

static void end(void)
{
    for (uint32_t i = 0; i < ACTORS; i++) zk_forget(&actors[i].guest);
    zk_world_free(world);
}

static void strike(struct rng *rng)
{
    const uint32_t server = 1 + (uint32_t) rng_below(rng, SERVERS);

    if (rng_below(rng, 4) == 0) { /* for longer than the session timeout */
        actors[rng_below(rng, ACTORS)].sleeps_until_us = world->now_us + 2000 * TIMEOUT_MS;
    }
    if (rng_below(rng, 2) == 0) {
        scene_crash(world, server);
        run_for(1 + rng_below(rng, FAULT_MS));
        scene_start(world, server);
    } else {
        scene_isolate(world, server);
        run_for(1 + rng_below(rng, 4 * FAULT_MS));
        scene_mend(world);
    }
    run_for(1 + rng_below(rng, FAULT_MS));
}

static void promises_hold_whatever_strikes(void)
{
    const uint64_t first = tap_seed(1);

    for (uint64_t seed = first; seed < first + SEEDS; seed++) {
        struct rng rng;
        int32_t newest = 0;

        rng_init(&rng, seed);
        begin(seed);
        while (world->now_us < 1000 * (uint64_t) STORM_MS) strike(&rng);
        for (uint32_t i = 0; i < WRITERS; i++) actors[i].writes = false;
        run_for(PEACE_MS);
        for (uint32_t i = 0; i < ACTORS; i++) {
            if (actors[i].version > newest) newest = actors[i].version;
        }
        for (int32_t v = newest + 1; v < VERSIONS_MAX; v++) CHECK(winners[v] == 0); /* Z1 */
        for (uint32_t i = WRITERS; i < ACTORS; i++) IS(actors[i].version, newest);  /* Z4 */
        end();
    }
    printf("# %u acknowledged, %u connections, %u sessions expired\n", acknowledged, moves,
           expired);
    OK(acknowledged > 50 * SEEDS);
    OK(expired > 0);
}

int main(void)
{
    TEST(promises_hold_whatever_strikes);
    return tap_done();
}
