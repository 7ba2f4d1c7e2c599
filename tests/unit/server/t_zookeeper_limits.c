/* t_zookeeper_limits.c -- the ZooKeeper port serves the sizes that ZooKeeper serves by default,
 * and applies its configured limits.
 *
 * Method: the simulator's cluster (tests/sim). */
#include <stdio.h>

#include "core/base/rng.h"
#include "core/machine/request.h"
#include "tests/lib/server/zk_pair.h"
#include "tests/sim/server/port.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/checks/tenure.h"

static void begin(void)
{
    world = zk_world_new(1, 0);
}

static struct config *config_of(uint32_t server)
{
    return &scene_node(world, server)->front->config;
}

static void put_create(struct buf *ops, const char *path, int32_t flags)
{
    jute_put_head(ops, JUTE_CREATE, false, -1);
    jute_put_bytes(ops, bytes_str(path));
    jute_put_bytes(ops, BYTES_LIT(""));
    jute_put_int(ops, 1);
    jute_put_int(ops, 31);
    jute_put_bytes(ops, BYTES_LIT("world"));
    jute_put_bytes(ops, BYTES_LIT("anyone"));
    jute_put_int(ops, flags);
}

static void put_versioned(struct buf *ops, int32_t type, const char *path)
{
    jute_put_head(ops, type, false, -1);
    jute_put_bytes(ops, bytes_str(path));
    jute_put_int(ops, -1);
}

static void send_multi(struct zk_sim_client *g, struct buf *ops)
{
    struct buf b = { 0 };

    jute_put_int(&b, ++g->xid);
    jute_put_int(&b, JUTE_MULTI);
    buf_put_bytes_raw(&b, buf_bytes(ops));
    jute_put_head(&b, -1, true, -1);
    zk_send(g, buf_bytes(&b));
    buf_fini(&b);
    buf_fini(ops);
}

/* Whether the next reply is that of a multi that succeeded. */
static bool multi_succeeds(struct zk_sim_client *g)
{
    const char *reply = strchr(zk_receive(g, 1), ':');
    struct reader r = reader_of(buf_bytes(&g->body));

    return reply != NULL && strcmp(reply, ":0") == 0 && jute_head_read(&r).type != -1;
}

static int32_t int_in_reply(const struct zk_sim_client *g)
{
    struct reader r = reader_of(buf_bytes(&g->body));

    return jute_int(&r);
}

/* --- multis --- */

static void send_checks(uint32_t count)
{
    struct buf ops = { 0 };

    for (uint32_t i = 0; i < count; i++) put_versioned(&ops, JUTE_CHECK, "/");
    send_multi(&one, &ops);
}

static void the_response_to_a_rejected_multi_counts_as_in_flight(void)
{
    struct buf ops = { 0 };

    begin();
    const uint32_t server = scene_follower(world);
    const struct jobs *jobs = &scene_node(world, server)->front->service.jobs;

    join(&one, server);
    scene_isolate(world, server);
    for (int i = 0; i < 1000; i++) put_versioned(&ops, JUTE_DELETE, "/");
    send_multi(&one, &ops);
    for (int i = 0; i < 1000 && jobs->bytes == 0; i++) scene_run(world, 1);
    OK(jobs->bytes >= 13000);
    scene_mend(world);
    OK(!multi_succeeds(&one));
    end();
}

static void a_multi_has_up_to_16383_operations(void)
{
    begin();
    join(&one, scene_follower(world));
    send_checks(REQUEST_WANTS_MAX - 1);
    OK(multi_succeeds(&one));
    send_checks(REQUEST_WANTS_MAX);
    STR(zk_receive(&one, 1), "2:-8");
    end();
}

/* --- counts --- */

enum { BRANCHES = 3 * STEP_NODES_MAX };

static void branch_path(char path[32], uint32_t branch, const char *suffix)
{
    snprintf(path, 32, "/t/a/%u%s", branch, suffix);
}

static void create_branches(void)
{
    struct buf ops = { 0 };
    char path[32];

    put_create(&ops, "/t", JUTE_PERSISTENT);
    put_create(&ops, "/t/a", JUTE_PERSISTENT);
    put_create(&ops, "/t-sibling", JUTE_PERSISTENT);
    for (uint32_t i = 0; i < 2 * BRANCHES; i++) {
        branch_path(path, i / 2, i % 2 == 0 ? "" : "/x");
        put_create(&ops, path, JUTE_PERSISTENT);
    }
    send_multi(&other, &ops);
    OK(multi_succeeds(&other));
}

/* Moves a leaf, so the number of nodes never changes. "/t/a-N" is walked after everything below
 * "/t/a", although it sorts before that as a string. */
static void move_leaf(struct rng *rng, bool moved[BRANCHES])
{
    const uint32_t leaf = (uint32_t) rng_below(rng, BRANCHES);
    struct buf ops = { 0 };
    char home[32], away[32];

    branch_path(home, leaf, "/x");
    snprintf(away, sizeof away, "/t/a-%u", leaf);
    put_versioned(&ops, JUTE_DELETE, moved[leaf] ? away : home);
    put_create(&ops, moved[leaf] ? home : away, JUTE_PERSISTENT);
    moved[leaf] = !moved[leaf];
    send_multi(&other, &ops);
}

static void a_count_in_steps_is_exact_while_nodes_move(void)
{
    bool moved[BRANCHES] = { false };
    struct zk_message reply;
    struct rng rng;

    rng_init(&rng, tap_seed(1));
    begin();
    join(&one, scene_leader(world));
    join(&other, scene_leader(world));
    create_branches();
    for (int round = 0; round < 20; round++) {
        zk_ask(&one, JUTE_COUNT_CHILDREN, "s", "/t");
        while (!zk_poll(&one, &reply) && !one.ended) {
            if (rng_below(&rng, 4) == 0) move_leaf(&rng, moved);
            world_step(world);
        }
        IS(int_in_reply(&one), 2 * BRANCHES + 1);
    }
    end();
}

static void pipelined_counts_see_earlier_writes_and_only_visible_nodes(void)
{
    static const int32_t expected[] = { 1, 5, 2 };

    begin();
    join(&one, scene_follower(world));
    zk_ask(&one, JUTE_CREATE, "sdai", "/a", "", 0);
    zk_ask(&one, JUTE_CREATE, "sdai", "/a/b", "", 0);
    zk_ask(&one, JUTE_COUNT_CHILDREN, "s", "/none");
    zk_ask(&one, JUTE_COUNT_CHILDREN, "s", "/a");
    zk_ask(&one, JUTE_COUNT_CHILDREN, "s", "/");
    zk_ask(&one, JUTE_COUNT_CHILDREN, "s", "/zookeeper");
    STR(zk_receive(&one, 3), "1:0 2:0 3:-101");
    for (size_t i = 0; i < sizeof expected / sizeof *expected; i++) {
        (void) zk_receive(&one, 1);
        IS(int_in_reply(&one), expected[i]);
    }
    end();
}

/* --- sessions --- */

static int32_t granted_timeout(int32_t requested)
{
    zk_forget(&one);
    zk_dial(&one, world, 1);
    zk_connect(&one, requested, 0);
    STR(zk_receive(&one, 1), "session");
    return one.timeout;
}

static void the_session_timeout_is_limited_as_configured(void)
{
    begin();
    config_of(1)->zookeeper_timeout_min_ms = 2000;
    config_of(1)->zookeeper_timeout_max_ms = 90000;
    IS(granted_timeout(-1), 2000);
    IS(granted_timeout(2001), 2001);
    IS(granted_timeout(90001), 90000);
    zk_hang_up(&one);
    scene_run(world, 45000);
    OK(tenure_lives(world, one.session));
    end();
}

/* The slow network makes the deletion last for several of the port's session checks. */
static void close_session_responds_after_the_last_ephemeral_node_is_gone(void)
{
    struct buf ops = { 0 };

    begin();
    join(&one, scene_follower(world));
    for (uint32_t i = 0; i < 4 * CLOSE_NODES_MAX; i++)
        put_create(&ops, "/e", JUTE_EPHEMERAL_SEQUENTIAL);
    send_multi(&one, &ops);
    OK(multi_succeeds(&one));
    world->options.flight_us = 40000;
    tenure_condemn(world, one.session);
    zk_ask(&one, JUTE_CLOSE_SESSION, "");
    STR(zk_receive(&one, 2), "2:0 end");
    IS(tenure_ephemerals(world, one.session), 0);
    end();
}

/* --- watches --- */

static void a_watch_beyond_the_limit_of_its_connection_is_rejected(void)
{
    begin();
    config_of(1)->zookeeper_watches_max = 2;
    join(&one, 1);
    zk_ask(&one, JUTE_EXISTS, "sw", "/a", 1);
    zk_ask(&one, JUTE_EXISTS, "sw", "/b", 1);
    zk_ask(&one, JUTE_EXISTS, "sw", "/a", 1);
    zk_ask(&one, JUTE_SYNC, "s", "/");
    STR(zk_receive(&one, 4), "1:-101 2:-101 3:-101 4:0");
    zk_ask(&one, JUTE_EXISTS, "sw", "/c", 1);
    zk_ask(&one, JUTE_SYNC, "s", "/");
    STR(zk_receive(&one, 2), "5:-125 6:0");
    end();
}

int main(void)
{
    TEST(the_response_to_a_rejected_multi_counts_as_in_flight);
    TEST(a_multi_has_up_to_16383_operations);
    TEST(a_count_in_steps_is_exact_while_nodes_move);
    TEST(pipelined_counts_see_earlier_writes_and_only_visible_nodes);
    TEST(the_session_timeout_is_limited_as_configured);
    TEST(close_session_responds_after_the_last_ephemeral_node_is_gone);
    TEST(a_watch_beyond_the_limit_of_its_connection_is_rejected);
    return tap_done();
}
