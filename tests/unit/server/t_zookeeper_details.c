/* t_zookeeper_details.c -- details of ZooKeeper's behavior, each found by sending the same
 * requests to ZooKeeper and to Tidelock.
 *
 * Method: as t_zookeeper.c. */
#include "tests/lib/tap.h"
#include "tests/lib/server/zk_sim_client.h"
#include "tests/sim/server/port.h"
#include "tests/sim/scenarios/scenarios.h"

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
    zk_connect(&one, 20000, 0); /* it cannot exceed the original timeout */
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

/* This also holds after a child or an ACL is created. */
static void given_nodes_have_empty_data(void)
{
    begin();
    zk_ask(&one, JUTE_CREATE, "sdai", "/zookeeper/x", "", 0);
    zk_ask(&one, JUTE_GET_DATA, "sw", "/zookeeper", 0);
    STR(zk_receive(&one, 2), "1:0 2:0");
    struct reader r = reader_of(buf_bytes(&one.body));
    OK(jute_bytes(&r).ptr != NULL);
    IS(jute_long(&r), 0); /* czxid: no transaction created it */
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

/* --- watches that a client sets again after it reconnects --- */

enum { LIST_DATA, LIST_EXIST, LIST_CHILDREN, LIST_PERSISTENT, LIST_RECURSIVE };

/* Returns the events that precede the next reply, and stores the zxid of that reply. */
static const char *events_until_reply(int64_t *zxid)
{
    static char text[200];
    struct zk_message m = { 0 };
    size_t len = 0;

    text[0] = '\0';
    for (int waits = 0; m.kind != ZK_REPLY && waits < 1000; waits++) {
        if (!zk_poll(&one, &m)) {
            scene_run(world, 5);
            m.kind = 0;
        } else if (m.kind == ZK_EVENT) {
            len += (size_t) snprintf(text + len, sizeof text - len, "%d %.*s;", m.type,
                                     (int) m.path.len, (const char *) m.path.ptr);
        }
    }
    IS(m.kind, ZK_REPLY);
    IS(m.error, 0);
    if (zxid != NULL) *zxid = m.zxid;
    return text;
}

/* The operation is 'c' to create the node, 's' to set its data or 'd' to delete it. */
static const char *change(char operation, const char *path, int64_t *zxid)
{
    if (operation == 'c') zk_ask(&one, JUTE_CREATE, "sdai", path, "", 0);
    if (operation == 's') zk_ask(&one, JUTE_SET_DATA, "sdi", path, "x", -1);
    if (operation == 'd') zk_ask(&one, JUTE_DELETE, "si", path, -1);
    return events_until_reply(zxid);
}

/* Lists two paths in one list, and none in the other lists. */
static const char *set_watches(int list, int64_t zxid, const char *a, const char *b)
{
    char fields[10] = "l";

    for (int i = 0; i < JUTE_LISTS_MAX; i++) strcat(fields, i == list ? "iss" : "o");
    zk_ask(&one, JUTE_SET_WATCHES2, fields, zxid, 2, a, b);
    return events_until_reply(NULL);
}

static void each_list_of_set_watches_reports_only_its_own_missed_changes(void)
{
    int64_t seen, now;

    begin();
    change('c', "/data", NULL);
    change('c', "/parent", &seen);
    STR(set_watches(LIST_EXIST, seen, "/data", "/parent"), "1 /data;1 /parent;");
    change('s', "/data", NULL);
    change('c', "/parent/child", &now);
    STR(set_watches(LIST_DATA, seen, "/data", "/parent"), "3 /data;");
    STR(set_watches(LIST_CHILDREN, seen, "/data", "/parent"), "4 /parent;");
    STR(set_watches(LIST_CHILDREN, now, "/data", "/parent"), "");
    STR(set_watches(LIST_DATA, seen, "/x", "/y"), "2 /x;2 /y;");
    STR(set_watches(LIST_CHILDREN, seen, "/x", "/y"), "2 /x;2 /y;");
    STR(set_watches(LIST_EXIST, seen, "/x", "/y"), "");
    STR(set_watches(LIST_PERSISTENT, seen, "/data", "/x"), "");
    STR(set_watches(LIST_RECURSIVE, seen, "/parent", "/x"), "");
    end();
}

static void each_list_of_set_watches_sets_its_own_kind_of_watch(void)
{
    /* The events for: set /b, set /b again, create /b/c, set /b/c, delete /b/c. */
    static const char *const expected[JUTE_LISTS_MAX][5] = {
        [LIST_DATA] = { "3 /b;", "", "", "", "" },
        [LIST_EXIST] = { "", "", "", "", "" },
        [LIST_CHILDREN] = { "", "", "4 /b;", "", "" },
        [LIST_PERSISTENT] = { "3 /b;", "3 /b;", "4 /b;", "", "4 /b;" },
        [LIST_RECURSIVE] = { "3 /b;", "3 /b;", "1 /b/c;", "3 /b/c;", "2 /b/c;" },
    };

    for (int list = 0; list < JUTE_LISTS_MAX; list++) {
        int64_t seen;

        begin();
        change('c', "/a", &seen);
        if (list != LIST_EXIST) change('c', "/b", &seen);
        STR(set_watches(list, seen, list == LIST_EXIST ? "/none" : "/a", "/b"), "");
        if (list == LIST_EXIST) STR(change('c', "/b", NULL), "1 /b;");
        for (int i = 0; i < 5; i++)
            STR(change("sscsd"[i], i < 2 ? "/b" : "/b/c", NULL), expected[list][i]);
        end();
    }
}

int main(void)
{
    TEST(who_comes_back_may_look_after_its_session_sooner);
    TEST(a_missing_parent_comes_before_a_wrong_path);
    TEST(a_null_among_the_paths_is_no_list);
    TEST(nobody_changes_the_configuration_node);
    TEST(given_nodes_have_empty_data);
    TEST(who_insists_on_sasl_is_sent_away);
    TEST(each_list_of_set_watches_reports_only_its_own_missed_changes);
    TEST(each_list_of_set_watches_sets_its_own_kind_of_watch);
    return tap_done();
}
