/* t_zookeeper_details.c -- small things that ZooKeeper's server does, one rule a test: each
 * showed in a transcript of the same requests to it and to ours.
 *
 * Method: as t_zookeeper.c. */
#include "tests/lib/tap.h"
#include "tests/lib/zk_sim_client.h"
#include "tests/sim/port.h"

static struct world *world;
static struct zk_sim_client one;

static void begin(void)
{
    world = zk_world_new(1, 0);
    zk_dial(&one, world, 1);
    zk_connect(&one, 10000, 0);
    STR(zk_receive(&one, 1), "session");
}

static void end(void)
{
    zk_forget(&one);
    zk_world_free(world);
}

static void who_comes_back_may_look_after_its_session_sooner(void)
{
    begin();
    zk_hang_up(&one);
    zk_dial(&one, world, 2);
    zk_connect(&one, 6000, 0);
    STR(zk_receive(&one, 1), "session");
    IS(one.timeout, 6000);
    zk_hang_up(&one);
    zk_dial(&one, world, 3);
    zk_connect(&one, 20000, 0); /* it lives no longer than it was opened for */
    STR(zk_receive(&one, 1), "session");
    IS(one.timeout, 10000);
    end();
}

static int32_t second_code(void)
{
    struct reader r = reader_of(buf_bytes(&one.body));

    (void) jute_head_read(&r);
    (void) jute_int(&r);
    return jute_head_read(&r).error;
}

static void a_missing_parent_comes_before_a_wrong_path(void)
{
    static const struct {
        const char *path;
        int32_t code;
    } cases[] = { { "//x", JUTE_BAD_ARGUMENTS },
                  { "/a//x", JUTE_NO_NODE },
                  { "/none/x/", JUTE_NO_NODE },
                  { "/zookeeper/x/", JUTE_NO_NODE },
                  { "/.", JUTE_BAD_ARGUMENTS } };

    begin();
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        zk_ask(&one, JUTE_MULTI, "iwisdaiiwisdaiiwi", JUTE_CREATE, 0, -1, "/a", "", 0,
               JUTE_CREATE, 0, -1, cases[i].path, "", 0, -1, 1, -1);
        (void) zk_receive(&one, 1);
        IS(second_code(), cases[i].code);
    }
    end();
}

static void a_null_among_the_paths_is_no_list(void)
{
    begin();
    zk_ask(&one, JUTE_SET_WATCHES, "linoo", (int64_t) 0, 1);
    STR(zk_receive(&one, 1), "1:-5");
    end();
}

static void nobody_changes_the_configuration_node(void)
{
    begin();
    zk_ask(&one, JUTE_SET_ACL, "sai", "/zookeeper/config", -1);
    zk_ask(&one, JUTE_SET_DATA, "sdi", "/zookeeper/config", "", -1);
    zk_ask(&one, JUTE_CREATE, "sdai", "/zookeeper/config/x", "", 0);
    zk_ask(&one, JUTE_CREATE, "sdai", "/zookeeper/config", "", 0);
    zk_ask(&one, JUTE_DELETE, "si", "/zookeeper/config", -1);
    STR(zk_receive(&one, 5), "1:-102 2:-102 3:-102 4:-110 5:-8");
    end();
}

/* Also when a node was made below it, or a list. */
static void given_nodes_have_empty_data(void)
{
    begin();
    zk_ask(&one, JUTE_CREATE, "sdai", "/zookeeper/x", "", 0);
    zk_ask(&one, JUTE_GET_DATA, "sw", "/zookeeper", 0);
    STR(zk_receive(&one, 2), "1:0 2:0");
    struct reader r = reader_of(buf_bytes(&one.body));
    OK(jute_bytes(&r).ptr != NULL);
    IS(jute_long(&r), 0); /* nobody made it */
    end();
}

static void who_insists_on_sasl_is_sent_away(void)
{
    begin();
    zk_ask(&one, JUTE_SASL, "d", "");
    STR(zk_receive(&one, 1), "1:0");
    zk_ask(&one, JUTE_SASL, "d", "");
    STR(zk_receive(&one, 2), "2:-115 end");
    end();
}

int main(void)
{
    TEST(who_comes_back_may_look_after_its_session_sooner);
    TEST(a_missing_parent_comes_before_a_wrong_path);
    TEST(a_null_among_the_paths_is_no_list);
    TEST(nobody_changes_the_configuration_node);
    TEST(given_nodes_have_empty_data);
    TEST(who_insists_on_sasl_is_sent_away);
    return tap_done();
}
