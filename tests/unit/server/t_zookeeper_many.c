/* t_zookeeper_many.c -- nodes with very many children are listed whole, as of one moment,
 * while others change them.
 *
 * Method: the simulator's cluster (tests/sim). The children's names form pairs, and exactly
 * one name of each pair exists at any time. Another client pipelines transactions that each
 * swap the names of several pairs.
 *
 * A listing must show a state between the last transaction acknowledged before
 * the request and the last one sent before the reply. */
#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/rng.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/zookeeper/conn_state.h"
#include "core/server/clients/zookeeper/large_listing.h"
#include "tests/lib/server/zk_pair.h"
#include "tests/sim/server/port.h"
#include "tests/sim/scenarios/scenarios.h"

enum {
    PAIRS = 12 * ZK_NAMES_AT_ONCE,
    TOGETHER = 500,
    MOVES_MAX = 20000,
    MOVED = 5, /* pairs per transaction */
    LISTS = 8,
    BURST = 500,
    NO_REPLY = -1000,
};

static struct rng rng;
static uint32_t moves[MOVES_MAX][MOVED], moves_sent, moves_done;
static bool
    is_second[PAIRS]; /* which name of each pair exists after all sent transactions */

static void begin(uint64_t seed)
{
    world = zk_world_new(seed, 0);
    rng_init(&rng, seed);
    memset(is_second, 0, sizeof is_second);
    moves_sent = moves_done = 0;
}

/* --- the children of /many --- */

static void put_change(struct buf *b, uint32_t pair, bool second, bool creates)
{
    char path[64];

    snprintf(path, sizeof path, "/many/%05u%c", pair, second ? 'b' : 'a');
    jute_put_head(b, creates ? JUTE_CREATE : JUTE_DELETE, false, -1);
    jute_put_bytes(b, bytes_str(path));
    if (creates) {
        jute_put_bytes(b, BYTES_LIT(""));
        jute_put_int(b, 1);
        jute_put_int(b, 31);
        jute_put_bytes(b, BYTES_LIT("world"));
        jute_put_bytes(b, BYTES_LIT("anyone"));
    }
    jute_put_int(b, creates ? JUTE_PERSISTENT : -1);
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

static void fill(void)
{
    zk_ask(&other, JUTE_CREATE, "sdai", "/many", "", 0);
    (void) zk_receive(&other, 1);
    for (uint32_t pair = 0; pair < PAIRS;) {
        struct buf ops = { 0 };
        for (uint32_t i = 0; i < TOGETHER && pair < PAIRS; i++, pair++) {
            put_change(&ops, pair, false, true);
        }
        send_multi(&other, &ops);
        (void) zk_receive(&other, 1);
    }
}

static void move_some(void)
{
    struct buf ops = { 0 };

    CHECK(moves_sent < MOVES_MAX);
    for (int i = 0; i < MOVED; i++) {
        const uint32_t pair = (uint32_t) rng_below(&rng, PAIRS);
        put_change(&ops, pair, is_second[pair], false);
        is_second[pair] = !is_second[pair];
        put_change(&ops, pair, is_second[pair], true);
        moves[moves_sent][i] = pair;
    }
    moves_sent++;
    send_multi(&other, &ops);
}

/* --- a list --- */

enum { NONE, FIRST, SECOND };

/* Records which name of each pair is listed. Returns false if a pair has both or neither. */
static bool take_list(const struct zk_sim_client *g, uint8_t *there)
{
    struct reader r = reader_of(buf_bytes(&g->body));
    struct jute_list names = jute_strings(&r);
    struct bytes name;

    if (names.count != PAIRS) return false;
    memset(there, NONE, PAIRS);
    while (jute_string_next(&names, &name)) {
        const unsigned long pair = strtoul((const char *) name.ptr, NULL, 10);
        if (pair >= PAIRS || there[pair] != NONE) return false;
        there[pair] = name.ptr[name.len - 1] == 'a' ? FIRST : SECOND;
    }
    return true;
}

static uint32_t count_wrong(const uint8_t *there, const bool *second)
{
    uint32_t wrong = 0;

    for (uint32_t i = 0; i < PAIRS; i++) wrong += (there[i] == SECOND) != second[i];
    return wrong;
}

/* True if the listing matches the tree after some transaction from `first` on. */
static bool is_of_one_moment(const struct zk_sim_client *g, uint32_t first)
{
    static uint8_t there[PAIRS];
    static bool second[PAIRS];

    if (!take_list(g, there)) return false;
    memcpy(second, is_second, sizeof second);
    for (uint32_t m = moves_sent;; m--) { /* back in time */
        if (count_wrong(there, second) == 0) return true;
        if (m == first) return false;
        for (int i = MOVED - 1; i >= 0; i--)
            second[moves[m - 1][i]] = !second[moves[m - 1][i]];
    }
}

static void hear_moves(void)
{
    struct zk_message heard;

    while (zk_poll(&other, &heard)) {
        CHECK(heard.kind == ZK_REPLY && heard.error == 0);
        moves_done++;
    }
}

/* Keeps some transactions in flight at all times. */
static void go_on(void)
{
    if (rng_below(&rng, 4) == 0 && moves_sent - moves_done < 40) move_some();
    world_step(world);
    hear_moves();
}

static void a_long_list_is_of_one_moment(void)
{

    begin(tap_seed(1));
    join(&one, 1);
    join(&other, 1);
    fill();
    for (int i = 0; i < LISTS; i++) {
        struct zk_message heard = { 0 };

        if (i % 3 == 0) scene_run(world, 5000); /* lets the cached listing expire */
        for (int k = 0; k < 300; k++) go_on();
        const uint32_t first = moves_done;
        zk_ask(&one, i % 2 == 0 ? JUTE_GET_CHILDREN : JUTE_GET_CHILDREN2, "sw", "/many", 0);
        while (!zk_poll(&one, &heard)) {
            CHECK(!one.ended);
            go_on();
        }
        IS(heard.error, 0);
        OK(is_of_one_moment(&one, first));
    }
    end();
}

static void requests_around_a_long_list_keep_their_order(void)
{
    begin(2);
    join(&one, 1);
    join(&other, 1);
    fill();
    zk_ask(&one, JUTE_CREATE, "sdai", "/many/x", "", 0);
    zk_ask(&one, JUTE_GET_CHILDREN, "sw", "/many", 1);
    zk_ask(&one, JUTE_DELETE, "si", "/many/x", -1);
    zk_ask(&one, JUTE_GET_CHILDREN, "sw", "/many", 0);
    STR(zk_receive(&one, 5), "1:0 2:0 4 /many 3:0 4:0");
    OK(is_of_one_moment(&one, 0));
    end();
}

/* This also works if the client that started the listing disconnects midway. */
static void several_clients_list_the_same(void)
{
    static struct zk_sim_client many[6];

    begin(3);
    join(&other, 1);
    fill();
    for (int i = 0; i < 6; i++) join(&many[i], 1);
    for (int i = 0; i < 6; i++) zk_ask(&many[i], JUTE_GET_CHILDREN, "sw", "/many", 0);
    scene_run(world, 1);
    zk_hang_up(&many[0]);
    for (int i = 1; i < 6; i++) {
        STR(zk_receive(&many[i], 1), "1:0");
        OK(is_of_one_moment(&many[i], 0));
    }
    for (int i = 0; i < 6; i++) zk_forget(&many[i]);
    end();
}

/* --- limits --- */

/* Creates `count` sequential children of `parent`. */
static void add_children(const char *parent, uint32_t count, int32_t flags)
{
    char path[64];

    snprintf(path, sizeof path, "%s/n", parent);
    zk_ask(&other, JUTE_CREATE, "sdai", parent, "", 0);
    (void) zk_receive(&other, 1);
    while (count > 0) {
        struct buf ops = { 0 };

        for (int i = 0; i < 100 && count > 0; i++, count--) {
            jute_put_head(&ops, JUTE_CREATE, false, -1);
            jute_put_bytes(&ops, bytes_str(path));
            jute_put_bytes(&ops, BYTES_LIT(""));
            jute_put_int(&ops, 1);
            jute_put_int(&ops, 31);
            jute_put_bytes(&ops, BYTES_LIT("world"));
            jute_put_bytes(&ops, BYTES_LIT("anyone"));
            jute_put_int(&ops, flags);
        }
        send_multi(&other, &ops);
        (void) zk_receive(&other, 1);
    }
}

/* The number of names in the next reply, or its error, or NO_REPLY. */
static int32_t names_received(struct zk_sim_client *g)
{
    const char *error = strchr(zk_receive(g, 1), ':');
    struct reader r = reader_of(buf_bytes(&g->body));

    if (error == NULL) return NO_REPLY;
    if (strcmp(error, ":0") != 0) return (int32_t) strtol(error + 1, NULL, 10);
    const struct jute_list names = jute_strings(&r);

    OK(!r.bad && reader_left(&r) == 0);
    return (int32_t) names.count;
}

static int32_t list(struct zk_sim_client *g, const char *path)
{
    zk_ask(g, JUTE_GET_CHILDREN, "sw", path, 0);
    return names_received(g);
}

/* The same through multiRead, which does not gather names in steps. */
static int32_t list_in_multi(const char *path)
{
    zk_ask(&one, JUTE_MULTI_READ, "iwiswiwi", JUTE_GET_CHILDREN, 0, -1, path, 0, -1, 1, -1);
    OK(strstr(zk_receive(&one, 1), ":0") != NULL);
    struct reader r = reader_of(buf_bytes(&one.body));

    (void) jute_head_read(&r);
    return jute_int(&r);
}

static void begin_with_two_clients(void)
{
    begin(4);
    join(&one, 1);
    join(&other, 1);
}

static void join_without_room_for_a_watch(struct zk_sim_client *g)
{
    scene_node(world, 1)->front->config.zookeeper_watches_max = 1;
    join(g, 1);
    zk_ask(g, JUTE_EXISTS, "sw", "/absent", 1);
    STR(zk_receive(g, 1), "1:-101");
}

static void reads_that_take_one_step_have_a_limit_of_names(void)
{
    static struct zk_sim_client limited;

    begin_with_two_clients();
    add_children("/p", ZK_NAMES_MAX, JUTE_EPHEMERAL_SEQUENTIAL);
    IS(list_in_multi("/p"), ZK_NAMES_MAX);
    zk_ask(&other, JUTE_GET_EPHEMERALS, "s", "/p");
    IS(names_received(&other), ZK_NAMES_MAX);
    add_children("/p", 1, JUTE_EPHEMERAL_SEQUENTIAL);
    IS(list_in_multi("/p"), JUTE_SYSTEM_ERROR);
    zk_ask(&other, JUTE_GET_EPHEMERALS, "s", "/p");
    IS(names_received(&other), JUTE_SYSTEM_ERROR);
    join_without_room_for_a_watch(&limited);
    IS(list(&limited, "/p"), ZK_NAMES_MAX + 1);
    zk_forget(&limited);
    IS(list(&one, "/p"), ZK_NAMES_MAX + 1);
    IS(list_in_multi("/p"), ZK_NAMES_MAX + 1); /* the gathered names are still there */
    end();
}

static void more_lists_than_the_server_keeps_wait_for_their_turn(void)
{
    enum { CLIENTS = ZK_LISTINGS_MAX + 2 };
    static struct zk_sim_client many[CLIENTS];
    char paths[CLIENTS][16];

    begin_with_two_clients();
    for (int i = 0; i < CLIENTS; i++) {
        snprintf(paths[i], sizeof paths[i], "/p%d", i);
        add_children(paths[i], (uint32_t) (ZK_NAMES_AT_ONCE + 1 + i), JUTE_SEQUENTIAL);
        join(&many[i], 1);
    }
    for (int i = 0; i < CLIENTS; i++)
        zk_ask(&many[i], JUTE_GET_CHILDREN, "sw", paths[i], 0);
    for (int i = 0; i < CLIENTS; i++)
        IS(names_received(&many[i]), ZK_NAMES_AT_ONCE + 1 + i);
    for (int i = 0; i < CLIENTS; i++) zk_forget(&many[i]);
    end();
}

static void create_a_burst(void)
{
    struct buf ops = { 0 };

    for (uint32_t pair = 0; pair < BURST; pair++) put_change(&ops, pair, false, true);
    send_multi(&other, &ops);
    (void) zk_receive(&other, 1);
}

static void a_kept_list_follows_a_transaction_of_many_creates(void)
{
    begin_with_two_clients();
    add_children("/many", ZK_NAMES_AT_ONCE + 1, JUTE_SEQUENTIAL);
    IS(list(&one, "/many"), ZK_NAMES_AT_ONCE + 1);
    create_a_burst();
    IS(list(&one, "/many"), ZK_NAMES_AT_ONCE + 1 + BURST);
    add_children("/many", 1, JUTE_SEQUENTIAL);
    IS(list(&one, "/many"), ZK_NAMES_AT_ONCE + 2 + BURST);
    end();
}

static struct kv_far slow_database;
static struct kv_view fast_view;

static bool slow_seek(struct kv_view *v, struct bytes prefix, struct bytes from,
                      enum kv_direction direction, struct buf *key)
{
    slow_database.reads++;
    slow_database.took_us += 10000;
    sockets_clock_step_us = 10000;
    return fast_view.seek(v, prefix, from, direction, key);
}

static void a_short_list_that_is_slow_to_read_is_gathered_in_steps(void)
{
    enum { NAMES = 40 };
    struct buf ops = { 0 };

    begin(1);
    join(&one, 1);
    zk_ask(&one, JUTE_CREATE, "sdai", "/many", "", 0);
    for (uint32_t i = 0; i < NAMES; i++) put_change(&ops, i, false, true);
    send_multi(&one, &ops);
    (void) zk_receive(&one, 2);
    struct service *s = &scene_node(world, 1)->front->service;
    struct kv_view *view = driver_view(s->driver);
    const uint64_t turn = s->iteration;

    fast_view = *view;
    view->far = &slow_database;
    view->seek = slow_seek;
    zk_ask(&one, JUTE_GET_CHILDREN, "sw", "/many", 0);
    STR(zk_receive(&one, 1), "3:0");
    struct reader r = reader_of(buf_bytes(&one.body));

    IS(jute_strings(&r).count, NAMES);
    OK(s->iteration - turn >= NAMES);
    OK(zk_listing_is_whole(LIST_FIRST(&s->conns, struct conn, member), BYTES_LIT("/many")));
    *view = fast_view;
    end();
}

static void a_count_that_is_slow_to_read_takes_a_turn_for_each_node(void)
{
    enum { NAMES = 40 };

    begin_with_two_clients();
    add_children("/p", NAMES, JUTE_SEQUENTIAL);
    struct service *s = &scene_node(world, 1)->front->service;
    struct kv_view *view = driver_view(s->driver);
    const uint64_t turn = s->iteration;

    fast_view = *view;
    view->far = &slow_database;
    view->seek = slow_seek;
    zk_ask(&one, JUTE_COUNT_CHILDREN, "s", "/p");
    (void) zk_receive(&one, 1);
    struct reader r = reader_of(buf_bytes(&one.body));

    IS(jute_int(&r), NAMES);
    OK(s->iteration - turn >= NAMES);
    *view = fast_view;
    end();
}

static struct work_clock cpu;

/* Each read is just fast enough to be an ordinary one. */
static bool steady_seek(struct kv_view *v, struct bytes prefix, struct bytes from,
                        enum kv_direction direction, struct buf *key)
{
    slow_database.reads++;
    slow_database.took_us += METER_ORDINARY_READ_US;
    cpu.cpu_ms = (uint32_t) (slow_database.took_us / 1000);
    return fast_view.seek(v, prefix, from, direction, key);
}

static long error_of_listings(const char *path, int count)
{
    struct buf b = { 0 };

    jute_put_int(&b, ++one.xid);
    jute_put_int(&b, JUTE_MULTI_READ);
    for (int i = 0; i < count; i++) {
        jute_put_head(&b, JUTE_GET_CHILDREN, false, -1);
        jute_put_bytes(&b, bytes_str(path));
        buf_put_u8(&b, 0);
    }
    jute_put_head(&b, -1, true, -1);
    zk_send(&one, buf_bytes(&b));
    buf_fini(&b);
    const char *colon = strchr(zk_receive(&one, 1), ':');

    return colon == NULL ? NO_REPLY : strtol(colon + 1, NULL, 10);
}

static void the_time_of_ordinary_reads_counts_if_the_cpu_clock_confirms_it(void)
{
    begin_with_two_clients();
    add_children("/p", 40, JUTE_SEQUENTIAL);
    struct driver *d = scene_node(world, 1)->front->service.driver;
    struct kv_view *view = driver_view(d);

    fast_view = *view;
    slow_database = (struct kv_far){ 0 };
    view->far = &slow_database;
    view->seek = steady_seek;
    IS(error_of_listings("/p", 100), JUTE_OK); /* 0.4 s, but the machine may just be busy */
    driver_quarantine(d)->clock = &cpu;
    IS(error_of_listings("/p", 20), JUTE_OK);
    IS(error_of_listings("/p", 100), JUTE_SYSTEM_ERROR);
    driver_quarantine(d)->clock = NULL;
    *view = fast_view;
    end();
}

static void a_slow_disk_does_not_fail_an_atomic_read(void)
{
    begin_with_two_clients();
    add_children("/p", 40, JUTE_SEQUENTIAL);
    struct kv_view *view = driver_view(scene_node(world, 1)->front->service.driver);

    fast_view = *view;
    view->far = &slow_database;
    view->seek = slow_seek;
    IS(error_of_listings("/p", 2), JUTE_OK);
    *view = fast_view;
    end();
}

int main(void)
{
    TEST(a_long_list_is_of_one_moment);
    TEST(requests_around_a_long_list_keep_their_order);
    TEST(a_short_list_that_is_slow_to_read_is_gathered_in_steps);
    TEST(a_count_that_is_slow_to_read_takes_a_turn_for_each_node);
    TEST(the_time_of_ordinary_reads_counts_if_the_cpu_clock_confirms_it);
    TEST(a_slow_disk_does_not_fail_an_atomic_read);
    TEST(several_clients_list_the_same);
    TEST(reads_that_take_one_step_have_a_limit_of_names);
    TEST(more_lists_than_the_server_keeps_wait_for_their_turn);
    TEST(a_kept_list_follows_a_transaction_of_many_creates);
    return tap_done();
}
