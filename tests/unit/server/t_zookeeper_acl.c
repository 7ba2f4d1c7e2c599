/* t_zookeeper_acl.c -- ZooKeeper ACLs.
 *
 * Method: three simulated servers. `one` is the user ann, who creates protected nodes. `other`
 * is an anonymous client on another server. */
#include <arpa/inet.h>

#include "core/base/check.h"
#include "core/server/clients/service.h"
#include "core/server/clients/zookeeper/acl_check.h"
#include "tests/lib/server/zk_pair.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/server/port.h"

#define ANN "ann:7RJfAeIvrl4zdj6sS2fXrQHDvHM=" /* her password is "secret" */

static void begin(void)
{
    world = zk_world_new(1, 0);
    join(&one, 1);
    join(&other, 2);
    zk_ask(&one, JUTE_AUTH, "isd", 0, "digest", "ann:secret");
    STR(zk_receive(&one, 1), "1:0");
}

/* Makes `other` see every write that `one` has seen. */
static void catch_up(void)
{
    zk_ask(&other, JUTE_SYNC, "s", "/");
    (void) zk_receive(&other, 1);
}

/* Creates a node with the ACL [digest:ann:all]. */
static void make_hers(const char *path, int flags)
{
    zk_ask(&one, JUTE_CREATE, "sdiissi", path, "x", 1, 31, "digest", ANN, flags);
    OK(strstr(zk_receive(&one, 1), ":0") != NULL);
}

static void a_list_is_kept_to(void)
{
    begin();
    make_hers("/hers", 0);
    catch_up();
    zk_ask(&other, JUTE_GET_DATA, "sw", "/hers", 0);
    zk_ask(&other, JUTE_SET_DATA, "sdi", "/hers", "y", -1);
    zk_ask(&other, JUTE_CREATE, "sdai", "/hers/c", "", 0);
    zk_ask(&other, JUTE_GET_CHILDREN, "sw", "/hers", 0);
    zk_ask(&other, JUTE_EXISTS, "sw", "/hers", 0);
    STR(zk_receive(&other, 5), "2:-102 3:-102 4:-102 5:-102 6:-102");
    zk_ask(&other, JUTE_AUTH, "isd", 0, "digest", "ann:secret");
    zk_ask(&other, JUTE_SET_DATA, "sdi", "/hers", "y", -1);
    STR(zk_receive(&other, 2), "7:0 8:0");
    end();
}

static void a_numbered_node_has_its_list(void)
{
    begin();
    make_hers("/q", 0);
    make_hers("/q/n-", JUTE_SEQUENTIAL);
    make_hers("/q/n-", JUTE_EPHEMERAL_SEQUENTIAL);
    catch_up();
    zk_ask(&other, JUTE_GET_DATA, "sw", "/q/n-0000000001", 0);
    zk_ask(&one, JUTE_GET_DATA, "sw", "/q/n-0000000001", 0);
    STR(zk_receive(&other, 1), "2:-102");
    STR(zk_receive(&one, 1), "5:0");
    end();
}

static void a_node_that_is_made_anew_has_no_old_list(void)
{
    begin();
    make_hers("/hers", 0);
    zk_ask(&one, JUTE_DELETE, "si", "/hers", -1);
    zk_ask(&one, JUTE_CREATE, "sdai", "/hers", "", 0);
    STR(zk_receive(&one, 2), "3:0 4:0");
    catch_up();
    zk_ask(&other, JUTE_SET_DATA, "sdi", "/hers", "y", -1);
    STR(zk_receive(&other, 1), "2:0");
    end();
}

/* A pipelined request is checked against the ACLs that earlier requests have set. */
static void requests_that_come_together_see_the_list(void)
{
    begin();
    zk_ask(&one, JUTE_CREATE, "sdiissi", "/r", "", 1, 1, "digest", ANN,
           0); /* to read only */
    zk_ask(&one, JUTE_SET_DATA, "sdi", "/r", "", -1);
    zk_ask(&one, JUTE_CREATE, "sdiissi", "/s", "", 1, 1, "digest", ANN, 0);
    zk_ask(&one, JUTE_CREATE, "sdai", "/s/c", "", 0);
    zk_ask(&one, JUTE_SET_DATA, "sdi", "/s", "", -1);
    STR(zk_receive(&one, 5), "2:0 3:-102 4:0 5:-102 6:-102");
    end();
}

static void a_list_is_replaced_at_its_version(void)
{
    begin();
    make_hers("/hers", 0);
    catch_up();
    zk_ask(&other, JUTE_SET_ACL, "sai", "/hers", -1);
    zk_ask(&one, JUTE_SET_ACL, "sai", "/hers", 7);
    zk_ask(&one, JUTE_SET_ACL, "soi", "/hers", 0);
    zk_ask(&one, JUTE_SET_ACL, "sai", "/hers", 0);
    STR(zk_receive(&other, 1), "2:-102");
    STR(zk_receive(&one, 3), "3:-103 4:-114 5:0");
    struct reader stat = reader_of(buf_bytes(&one.body));
    (void) read_raw(&stat, 40); /* up to aversion */
    IS(jute_int(&stat), 1);
    catch_up();
    zk_ask(&other, JUTE_SET_DATA, "sdi", "/hers", "y", -1);
    STR(zk_receive(&other, 1), "4:0");
    end();
}

static void the_root_can_have_a_list(void)
{
    begin();
    zk_ask(&one, JUTE_SET_ACL, "siississi", "/", 2, 31, "digest", ANN, 1, "world", "anyone",
           -1);
    STR(zk_receive(&one, 1), "2:0");
    catch_up();
    zk_ask(&other, JUTE_CREATE, "sdai", "/c", "", 0);
    zk_ask(&other, JUTE_GET_CHILDREN, "sw", "/", 0);
    STR(zk_receive(&other, 2), "2:-102 3:0");
    zk_ask(&one, JUTE_CREATE, "sdai", "/c", "", 0);
    STR(zk_receive(&one, 1), "3:0");
    end();
}

static void whoever_may_not_read_hears_nothing(void)
{
    begin();
    zk_ask(&other, JUTE_ADD_WATCH, "si", "/", 1); /* all below the root */
    STR(zk_receive(&other, 1), "1:0");
    make_hers("/hers", 0);
    zk_ask(&one, JUTE_SET_DATA, "sdi", "/hers", "y", -1);
    zk_ask(&one, JUTE_DELETE, "si", "/hers", -1);
    zk_ask(&one, JUTE_CREATE, "sdai", "/open", "", 0);
    (void) zk_receive(&one, 3);
    zk_ask(&other, JUTE_SYNC, "s", "/");
    STR(zk_receive(&other, 2), "1 /open 2:0");
    end();
}

static void a_deletion_is_reported_by_the_acl_of_the_deleted_node(void)
{
    begin();
    zk_ask(&other, JUTE_ADD_WATCH, "si", "/", 1);
    STR(zk_receive(&other, 1), "1:0");
    make_hers("/n", 0);
    /* Deletes her node, and creates and deletes an open one at the same path. */
    zk_ask(&one, JUTE_MULTI,
           "iwisi"
           "iwisdai"
           "iwisi"
           "iwi",
           JUTE_DELETE, 0, -1, "/n", -1, JUTE_CREATE, 0, -1, "/n", "", 0, JUTE_DELETE, 0,
           -1, "/n", -1, -1, 1, -1);
    STR(zk_receive(&one, 1), "3:0");
    zk_ask(&other, JUTE_SYNC, "s", "/");
    STR(zk_receive(&other, 3), "1 /n 2 /n 2:0");
    end();
}

static void an_event_is_not_judged_by_a_later_node_at_the_same_path(void)
{
    begin();
    zk_ask(&other, JUTE_ADD_WATCH, "si", "/", 1);
    STR(zk_receive(&other, 1), "1:0");
    /* Replaces an open node with one of hers. */
    zk_ask(&one, JUTE_MULTI, "iwisdaiiwisiiwisdiissiiwi", JUTE_CREATE, 0, -1, "/a", "", 0,
           JUTE_DELETE, 0, -1, "/a", -1, JUTE_CREATE, 0, -1, "/a", "", 1, 31, "digest", ANN,
           0, -1, 1, -1);
    /* Changes her node, and replaces it with an open one. */
    zk_ask(&one, JUTE_MULTI, "iwisdiiwisiiwisdaiiwi", JUTE_SET_DATA, 0, -1, "/a", "", -1,
           JUTE_DELETE, 0, -1, "/a", -1, JUTE_CREATE, 0, -1, "/a", "", 0, -1, 1, -1);
    STR(zk_receive(&one, 2), "2:0 3:0");
    zk_ask(&other, JUTE_SYNC, "s", "/");
    STR(zk_receive(&other, 4), "1 /a 2 /a 1 /a 2:0");
    end();
}

static void a_watcher_that_is_behind_gets_the_events_that_their_acls_allowed(void)
{
    begin();
    zk_ask(&other, JUTE_ADD_WATCH, "si", "/", 1);
    STR(zk_receive(&other, 1), "1:0");
    struct service *s = &scene_node(world, 2)->front->service;

    s->out_bytes += SERVICE_OUT_MAX - SERVICE_OUT_AIM / 4;
    make_hers("/a", 0);
    zk_ask(&one, JUTE_DELETE, "si", "/a", -1);
    zk_ask(&one, JUTE_CREATE, "sdai", "/a", "", 0);
    zk_ask(&one, JUTE_CREATE, "sdai", "/b", "", 0);
    zk_ask(&one, JUTE_SET_ACL, "siissi", "/b", 1, 31, "digest", ANN, -1);
    STR(zk_receive(&one, 4), "3:0 4:0 5:0 6:0");
    scene_run(world, 100);
    IS(s->feed.behind_count, 1);
    s->out_bytes -= SERVICE_OUT_MAX - SERVICE_OUT_AIM / 4;
    zk_ask(&other, JUTE_SYNC, "s", "/");
    STR(zk_receive(&other, 3), "1 /a 1 /b 2:0");
    end();
}

static void a_login_applies_to_the_writes_that_are_sent_behind_it(void)
{
    begin();
    make_hers("/hers", 0);
    zk_ask(&other, JUTE_SET_DATA, "sdi", "/hers", "y", -1);
    zk_ask(&other, JUTE_AUTH, "isd", 0, "digest", "ann:secret");
    zk_ask(&other, JUTE_SET_DATA, "sdi", "/hers", "y", -1);
    STR(zk_receive(&other, 3), "1:-102 2:0 3:0");
    end();
}

static void an_acl_elsewhere_does_not_turn_a_race_into_a_disconnect(void)
{
    begin();
    make_hers("/hers", 0);
    for (int i = 0; i < 20; i++) {
        zk_ask(&one, JUTE_CREATE, "sdai", "/p", "", 0);
        (void) zk_receive(&one, 1);
        catch_up();
        zk_ask(&one, JUTE_DELETE, "si", "/p", -1);
        zk_ask(&other, JUTE_SET_DATA, "sdi", "/p", "", -1);
        (void) zk_receive(&one, 1);
        const char *reply = strchr(zk_receive(&other, 1), ':');

        OK(reply != NULL && (strcmp(reply, ":0") == 0 || strcmp(reply, ":-101") == 0));
    }
    end();
}

static void a_digest_needs_one_name_and_one_hash(void)
{
    static const char *const ids[] = { "ann", "ann:", "ann::", "a:b:c", "", ":x", "a:b:" };

    begin();
    for (size_t i = 0; i < sizeof ids / sizeof ids[0]; i++) {
        zk_ask(&other, JUTE_CREATE, "sdiissi", "/n", "", 1, 31, "digest", ids[i],
               JUTE_SEQUENTIAL);
    }
    STR(zk_receive(&other, 7), "1:-114 2:-114 3:-114 4:-114 5:-114 6:0 7:0");
    end();
}

static bool has_ip_identity(const char *address)
{
    struct conn *c =
        LIST_FIRST(&scene_node(world, 1)->front->service.conns, struct conn, member);

    IS(inet_pton(AF_INET6, address, c->address), 1);
    const struct bytes all = zk_identities(c);

    return memmem(all.ptr, all.len, "\x20\x01\x0d\xb8", 4) != NULL;
}

static void an_ip_identity_belongs_only_to_an_ipv4_client(void)
{
    begin();
    OK(has_ip_identity("::ffff:2001:db8"));
    OK(!has_ip_identity("2001:db8::") && !has_ip_identity("fd00::2001:db8"));
    end();
}

int main(void)
{
    TEST(a_list_is_kept_to);
    TEST(a_numbered_node_has_its_list);
    TEST(a_node_that_is_made_anew_has_no_old_list);
    TEST(requests_that_come_together_see_the_list);
    TEST(a_list_is_replaced_at_its_version);
    TEST(the_root_can_have_a_list);
    TEST(whoever_may_not_read_hears_nothing);
    TEST(a_deletion_is_reported_by_the_acl_of_the_deleted_node);
    TEST(an_event_is_not_judged_by_a_later_node_at_the_same_path);
    TEST(a_watcher_that_is_behind_gets_the_events_that_their_acls_allowed);
    TEST(a_login_applies_to_the_writes_that_are_sent_behind_it);
    TEST(an_acl_elsewhere_does_not_turn_a_race_into_a_disconnect);
    TEST(a_digest_needs_one_name_and_one_hash);
    TEST(an_ip_identity_belongs_only_to_an_ipv4_client);
    return tap_done();
}
