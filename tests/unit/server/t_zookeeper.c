/* t_zookeeper.c -- what ZooKeeper's clients rely on, one rule a test.
 *
 * Method: the simulator's cluster (tests/sim), whose servers run the service as it is, and
 * clients of tests/lib/server/zk_sim_client.h. */
#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/server/clients/service.h"
#include "tests/lib/server/zk_pair.h"
#include "tests/sim/server/port.h"
#include "tests/sim/faults/pauses.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/checks/tenure.h"

enum { SEEDS = 10 };

static void begin(uint64_t seed)
{
    world = zk_world_new(seed, 0);
}

/* --- sessions --- */

static void a_session_opens_and_lives_on_at_another_server(void)
{
    begin(1);
    join(&one, 1);
    IS(one.timeout, 10000);
    const uint64_t session = one.session;
    zk_ask(&one, JUTE_CREATE, "sdai", "/mine", "", JUTE_EPHEMERAL);
    STR(zk_receive(&one, 1), "1:0");
    zk_hang_up(&one);
    zk_dial(&one, world, 2);
    zk_connect(&one, 10000, 0);
    zk_ask(&one, JUTE_EXISTS, "sw", "/mine", 0);
    zk_ask(&one, JUTE_CREATE, "sdai", "/more", "", JUTE_EPHEMERAL);
    STR(zk_receive(&one, 3), "session 2:0 3:0");
    IS(one.session, session);
    end();
}

/* The two writes stay in the first connection until the session has moved on. */
static void writes_of_an_old_connection_are_not_applied_after_a_resume(void)
{
    begin(1);
    join(&one, 1);
    zk_ask(&one, JUTE_CREATE, "sdai", "/value", "", 0);
    STR(zk_receive(&one, 1), "1:0");
    const uint32_t old = scene_follower(world);
    zk_hang_up(&one);
    join(&one, old);
    node_freeze(scene_node(world, old));
    zk_ask(&one, JUTE_SET_DATA, "sdi", "/value", "old", -1);
    zk_ask(&one, JUTE_CREATE, "sdai", "/late", "", JUTE_EPHEMERAL);
    scene_cut(world, scene_leader(world),
              old); /* so that it misses the notice of the move */
    other.session = one.session;
    memcpy(other.secret, one.secret, sizeof other.secret);
    join(&other, scene_leader(world));
    node_thaw(scene_node(world, old));
    scene_run(world, 20);
    scene_mend(world);
    STR(zk_receive(&one, 1), "end");
    scene_run(world, 1000);
    zk_ask(&other, JUTE_SET_DATA, "sdi", "/value", "new", 0);
    zk_ask(&other, JUTE_EXISTS, "sw", "/late", 0);
    STR(zk_receive(&other, 2), "1:0 2:-101");
    end();
}

static void who_sends_the_older_request_gets_the_older_answer(void)
{
    begin(1);
    one.old = true;
    join(&one, 1); /* the secret's length is checked there */
    end();
}

static void only_a_session_that_is_over_is_called_expired(void)
{
    begin(1);
    join(&one, 1);
    other = (struct zk_sim_client){ .session = one.session };
    zk_dial(&other, world, 2);
    zk_connect(&other, 10000, 0); /* with another secret */
    STR(zk_receive(&other, 2), "expired end");
    tenure_condemn(world, one.session);
    zk_ask(&one, JUTE_CLOSE_SESSION, "");
    STR(zk_receive(&one, 2), "1:0 end");
    zk_dial(&one, world, 3);
    zk_connect(&one, 10000, 0);
    STR(zk_receive(&one, 2), "expired end");
    end();
}

static void the_older_connection_of_a_session_ends(void)
{
    begin(1);
    join(&one, 1);
    other = (struct zk_sim_client){ .session = one.session };
    memcpy(other.secret, one.secret, sizeof other.secret);
    zk_dial(&other, world, 2);
    zk_connect(&other, 10000, 0);
    STR(zk_receive(&other, 1), "session");
    STR(zk_receive(&one, 1), "end");
    end();
}

static void a_server_that_is_behind_the_client_sends_it_away(void)
{
    begin(1);
    zk_dial(&one, world, 1);
    zk_connect(&one, 10000, INT64_MAX);
    STR(zk_receive(&one, 1), "end");
    end();
}

static void a_server_without_a_majority_lets_its_clients_go(void)
{
    begin(1);
    const uint32_t server = scene_follower(world);
    join(&one, server);
    scene_isolate(world, server);
    STR(zk_receive(&one, 1), "end");
    scene_mend(world);
    zk_dial(&one, world, scene_leader(world));
    zk_connect(&one, 10000, 0);
    STR(zk_receive(&one, 1), "session");
    end();
}

static void pings_keep_a_session_and_silence_ends_it(void)
{
    begin(1);
    join(&one, 1);
    zk_ask(&one, JUTE_CREATE, "sdai", "/mine", "", JUTE_EPHEMERAL);
    STR(zk_receive(&one, 1), "1:0");
    for (int i = 0; i < 10; i++) {
        scene_run(world, 3000);
        zk_ask(&one, JUTE_PING, "");
        STR(zk_receive(&one, 1), "-2:0");
    }
    join(&other, 2);
    zk_ask(&other, JUTE_EXISTS, "sw", "/mine", 1);
    STR(zk_receive(&other, 1), "1:0");
    tenure_condemn(world, one.session);
    zk_hang_up(&one);
    for (int i = 0; i < 6; i++) {
        scene_run(world, 3000);
        zk_ask(&other, JUTE_PING, "");
    }
    OK(strstr(zk_receive(&other, 7), "2 /mine") != NULL);
    end();
}

/* --- order --- */

static void replies_come_in_order_and_show_what_was_written(void)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        begin(seed);
        join(&one, scene_follower(world));
        zk_ask(&one, JUTE_CREATE, "sdai", "/a", "", 0);
        zk_ask(&one, JUTE_EXISTS, "sw", "/a", 0);
        zk_ask(&one, JUTE_CREATE, "sdai", "/a/../b", "", 0);
        zk_ask(&one, JUTE_SYNC, "s", "/a");
        zk_ask(&one, JUTE_SET_DATA, "sdi", "/a", "x", 7);
        zk_ask(&one, JUTE_DELETE, "si", "/a", 0);
        zk_ask(&one, JUTE_GET_DATA, "sw", "/a", 0);
        STR(zk_receive(&one, 7), "1:0 2:0 3:-101 4:0 5:-103 6:0 7:-101");
        end();
    }
}

static void an_event_comes_before_the_reply_that_shows_it(void)
{
    begin(1);
    join(&one, 1);
    join(&other, 2);
    zk_ask(&other, JUTE_EXISTS, "sw", "/a", 1);
    zk_ask(&other, JUTE_EXISTS, "sw", "/a", 1); /* setting it twice gives one watch */
    zk_ask(&other, JUTE_GET_CHILDREN, "sw", "/", 1);
    STR(zk_receive(&other, 3), "1:-101 2:-101 3:0");
    zk_ask(&other, JUTE_CREATE, "sdai", "/a", "", 0);
    STR(zk_receive(&other, 3), "1 /a 4 / 4:0");
    zk_ask(&one, JUTE_SYNC, "s", "/");
    zk_ask(&one, JUTE_DELETE, "si", "/a", -1);
    STR(zk_receive(&one, 2), "1:0 2:0");
    zk_ask(&other, JUTE_SYNC, "s", "/");
    STR(zk_receive(&other, 1), "5:0"); /* the watches were one-shot */
    end();
}

static void what_was_missed_is_told_when_watches_are_set_again(void)
{
    begin(1);
    join(&one, 1);
    zk_ask(&one, JUTE_CREATE, "sdai", "/a", "", 0);
    zk_ask(&one, JUTE_SET_WATCHES, "lvvv", (int64_t) 0, "/a", "/none", "/gone");
    STR(zk_receive(&one, 4), "1:0 3 /a 2 /gone 2:0");
    zk_ask(&one, JUTE_CREATE, "sdai", "/none", "", 0);
    STR(zk_receive(&one, 2), "1 /none 3:0");
    end();
}

/* --- multis --- */

static void ask_multi(struct zk_sim_client *g, const char *second, int version)
{
    zk_ask(g, JUTE_MULTI, "iwisdaiiwisdiiwisiiwi", JUTE_CREATE, 0, -1, "/m", "", 0,
           JUTE_SET_DATA, 0, -1, second, "x", version, JUTE_DELETE, 0, -1, "/m", -1, -1, 1,
           -1);
}

static void a_multi_is_done_whole_or_not_at_all(void)
{
    struct jute_head h;

    begin(1);
    join(&one, 2);
    ask_multi(&one, "/m", 3);
    STR(zk_receive(&one, 1), "1:0");
    struct reader r = reader_of(buf_bytes(&one.body));
    static const int codes[] = { 0, JUTE_BAD_VERSION, JUTE_NOT_LOOKED_AT };
    for (int i = 0; i < 3; i++) {
        h = jute_head_read(&r);
        IS(h.type, -1);
        IS(h.error, codes[i]);
        IS(jute_int(&r), codes[i]);
    }
    OK(jute_head_read(&r).done);
    zk_ask(&one, JUTE_EXISTS, "sw", "/m", 0);
    ask_multi(&one, "/m", 0);
    STR(zk_receive(&one, 2), "2:-101 3:0");
    r = reader_of(buf_bytes(&one.body));
    IS(jute_head_read(&r).type, JUTE_CREATE);
    end();
}

/* The error of an earlier operation takes precedence over an operation that this server rejects
 * itself. */
static void the_first_mistake_of_a_multi_is_told(void)
{
    static const struct {
        const char *path;
        int version, codes[3];
    } cases[] = {
        { "/m", 3, { 0, JUTE_BAD_VERSION, JUTE_NOT_LOOKED_AT } },
        { "/m/", 0, { 0, JUTE_BAD_ARGUMENTS, JUTE_NOT_LOOKED_AT } },
        { "/zookeeper/config", -1, { 0, JUTE_NO_AUTH, JUTE_NOT_LOOKED_AT } },
    };

    begin(1);
    join(&one, 1);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        ask_multi(&one, cases[i].path, cases[i].version);
        (void) zk_receive(&one, 1);
        struct reader r = reader_of(buf_bytes(&one.body));
        for (int k = 0; k < 3; k++) {
            IS(jute_head_read(&r).error, cases[i].codes[k]);
            (void) jute_int(&r);
        }
    }
    end();
}

/* --- special paths --- */

static uint32_t names_at(struct zk_sim_client *g, const char *path, const char *name)
{
    struct bytes s;
    uint32_t found = 0;

    zk_ask(g, JUTE_GET_CHILDREN, "sw", path, 0);
    (void) zk_receive(g, 1);
    struct reader r = reader_of(buf_bytes(&g->body));
    struct jute_list names = jute_strings(&r);
    while (jute_string_next(&names, &s)) found += bytes_equal(s, bytes_str(name));
    return found;
}

static void the_root_has_what_clients_expect_and_no_recipes(void)
{
    begin(1);
    join(&one, 1);
    IS(names_at(&one, "/", "zookeeper"), 1);
    IS(names_at(&one, "/zookeeper", "config"), 1);
    zk_ask(&one, JUTE_CREATE, "sdai", "/zookeeper/quota/a", "", 0);
    STR(zk_receive(&one, 1), "3:0");
    IS(names_at(&one, "/", "zookeeper"), 1);
    IS(names_at(&one, "/zookeeper", "quota"), 1);
    IS(names_at(&one, "/zookeeper", "config"), 1);
    IS(names_at(&one, "/", "tidelock"), 0);
    zk_ask(&one, JUTE_CREATE, "sdai", "/tidelock/recipes", "", 0);
    zk_ask(&one, JUTE_DELETE, "si", "/zookeeper", -1);
    STR(zk_receive(&one, 2), "8:-102 9:-8");
    end();
}

static void a_word_gets_a_text_and_the_end(void)
{
    begin(1);
    zk_dial(&one, world, 1);
    wire_send(one.wire, BYTES_LIT("ruok"));
    while (!one.ended) world_step(world);
    OK(bytes_equal(buf_bytes(&one.in), BYTES_LIT("imok")));
    zk_dial(&one, world, scene_leader(world));
    wire_send(one.wire, BYTES_LIT("srvr"));
    while (!one.ended) world_step(world);
    buf_put_u8(&one.in, '\0');
    OK(strstr((char *) one.in.ptr, "\nMode: leader\n") != NULL);
    end();
}

/* --- bad input --- */

/* Alone and within a multi. */
static void odd_paths_are_refused(void)
{
    static const char *const paths[] = { "",      "a",  "//",    "/a/",
                                         "/a//b", "/.", "/a/..", "/\x01" };

    begin(1);
    join(&one, 1);
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        zk_ask(&one, JUTE_CREATE, "sdai", paths[i], "", 0);
        zk_ask(&one, JUTE_CREATE, "sdai", paths[i], "", JUTE_SEQUENTIAL);
        zk_ask(&one, JUTE_DELETE, "si", paths[i], -1);
        zk_ask(&one, JUTE_SET_DATA, "sdi", paths[i], "", -1);
        zk_ask(&one, JUTE_MULTI, "iwisdaiiwi", JUTE_CREATE, 0, -1, paths[i], "", 0, -1, 1,
               -1);
        zk_ask(&one, JUTE_MULTI, "iwisiiwi", JUTE_DELETE, 0, -1, paths[i], -1, -1, 1, -1);
        OK(strstr(zk_receive(&one, 6), "end") == NULL);
        struct reader r = reader_of(buf_bytes(&one.body));
        OK(jute_head_read(&r).error < 0);
    }
    end();
}

static void nonsense_costs_its_sender_at_most_the_connection(void)
{
    const uint64_t seed = tap_seed(1);
    uint8_t message[48];

    begin(1);
    join(&other, 1);
    for (uint32_t i = 0; i < 600; i++) {
        if (one.wire == NULL || one.ended) {
            zk_forget(&one);
            join(&one, 1);
        }
        const size_t len = hash_u64(i, seed) % sizeof message;
        for (size_t at = 0; at < len; at++) {
            const uint64_t dice = hash_u64(at, seed + i);
            message[at] = dice % 3 == 0 ? (uint8_t) (dice >> 8) : 0;
        }
        if (len > 8) message[7] = (uint8_t) (hash_u64(i, seed + 1) % 25);
        if (len > 8) message[4] = message[5] = message[6] = 0;
        zk_send(&one, bytes_of(message, len));
        scene_run(world, 2);
    }
    zk_ask(&other, JUTE_SYNC, "s", "/");
    STR(zk_receive(&other, 1), "1:0");
    end();
}

int main(void)
{
    TEST(a_session_opens_and_lives_on_at_another_server);
    TEST(writes_of_an_old_connection_are_not_applied_after_a_resume);
    TEST(who_sends_the_older_request_gets_the_older_answer);
    TEST(only_a_session_that_is_over_is_called_expired);
    TEST(the_older_connection_of_a_session_ends);
    TEST(a_server_that_is_behind_the_client_sends_it_away);
    TEST(a_server_without_a_majority_lets_its_clients_go);
    TEST(pings_keep_a_session_and_silence_ends_it);
    TEST(replies_come_in_order_and_show_what_was_written);
    TEST(an_event_comes_before_the_reply_that_shows_it);
    TEST(what_was_missed_is_told_when_watches_are_set_again);
    TEST(a_multi_is_done_whole_or_not_at_all);
    TEST(the_first_mistake_of_a_multi_is_told);
    TEST(the_root_has_what_clients_expect_and_no_recipes);
    TEST(a_word_gets_a_text_and_the_end);
    TEST(odd_paths_are_refused);
    TEST(nonsense_costs_its_sender_at_most_the_connection);
    return tap_done();
}
