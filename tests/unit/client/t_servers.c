/* t_servers.c -- which servers a client may try, one rule a test.
 *
 * Method: lists of members as servers name them, and what is known after each. */
#include "core/base/errors.h"
#include "core/client/protocol/servers.h"
#include "tests/lib/tap.h"

static struct learnt known;

/* A list of members 1, 2, 3 by their addresses; NULL: that one is no member. */
static bool hear(const char *one, const char *two, const char *three)
{
    const char *const addresses[] = { one, two, three };
    struct learnt named = { .count = 0 };

    for (uint64_t id = 1; id <= 3; id++) {
        if (addresses[id - 1] == NULL) continue;
        learnt_add(&named, id, bytes_str(addresses[id - 1]));
    }
    return learnt_merge(&known, &named);
}

/* The whole list as text, in the order of the list. */
static const char *servers_of(const char *given)
{
    static char text[512];
    struct servers s;
    size_t len = 0;

    IS(servers_parse(given, &s), 0);
    servers_add_learnt(&s, &known);
    text[0] = '\0';
    for (size_t i = 0; i < s.count; i++) {
        len += (size_t) snprintf(text + len, sizeof text - len, "%s%s:%s",
                                 i == 0 ? "" : " ", s.at[i].host, s.at[i].port);
    }
    return text;
}

static void learnt_servers_stand_beside_those_that_were_given(void)
{
    known.count = 0;
    STR(servers_of("a:1,b:2"), "a:1 b:2");
    OK(hear("a:1", "10.0.0.2:7400", "[fd00::3]:7400"));
    STR(servers_of("a:1,b:2"), "a:1 b:2 10.0.0.2:7400 fd00::3:7400");
}

static void a_newer_list_replaces_the_one_before(void)
{
    known.count = 0;
    hear("a:1", "b:1", "c:1");
    OK(hear("a:1", "b:2", NULL));
    STR(servers_of("x:9"), "x:9 a:1 b:2");
}

static void the_same_list_again_changes_nothing(void)
{
    known.count = 0;
    OK(hear("a:1", "b:1", NULL));
    OK(!hear("a:1", "b:1", NULL));
    OK(!hear("a:1", "", NULL));
}

static void an_address_of_no_use_takes_away_none(void)
{
    static const char *const useless[] = { "", "0.0.0.0:7400", "[::]:7400", "a", "a:0",
                                           "unix:/run/t.sock",
                                           ":7400", "0:7400:1", "[::0]:1" };

    known.count = 0;
    hear("a:1", "b:1", "c:1");
    for (size_t i = 0; i < sizeof useless / sizeof useless[0]; i++) {
        OK(!hear("a:1", useless[i], "c:1"));
        OK(!hear(useless[i], useless[i], useless[i]));
    }
    OK(hear("a:1", "", "c:2"));
    STR(servers_of("x:9"), "x:9 a:1 b:1 c:2");
}

static void an_address_of_no_use_is_never_tried(void)
{
    known.count = 0;
    OK(hear("a:1", "0.0.0.0:7400", ""));
    STR(servers_of("x:9"), "x:9 a:1");
}

static void a_list_without_any_member_changes_nothing(void)
{
    known.count = 0;
    hear("a:1", NULL, NULL);
    OK(!hear(NULL, NULL, NULL));
    STR(servers_of("x:9"), "x:9 a:1");
}

static void a_unix_socket_is_a_server_that_one_may_be_given(void)
{
    static const char *const bad[] = { "unix:", "unix:/", "unix:run", "a:1,unix:" };
    char text[SERVER_TEXT_MAX];
    struct servers s;

    IS(servers_parse("unix:/run/t.sock, a:1", &s), 0);
    IS(s.count, 2);
    OK(server_is_path(&s.at[0]));
    STR(server_text(&s.at[0], text), "unix:/run/t.sock");
    OK(!server_is_path(&s.at[1]));
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        IS(servers_parse(bad[i], &s), ERR_CONFIG);
    }
}

static void a_list_may_be_written_as_people_and_files_have_it(void)
{
    static const char *const same[] = { "a:1,b:7400", "a:1,b", " a:1 , b:7400 ", "a:1,b:7400,",
                                        ",a:1,,b", "a:1,b:7400\n", "a:1\r\nb:7400\r\n",
                                        "a:1 b", "\"a:1,b:7400\"", ("\xef\xbb\xbf" "a:1,b\n") };

    known.count = 0;
    for (size_t i = 0; i < sizeof same / sizeof same[0]; i++) {
        STR(servers_of(same[i]), "a:1 b:7400");
    }
    STR(servers_of("[::1]"), "::1:7400");
    STR(servers_of("10.0.0.1"), "10.0.0.1:7400");
}

static void a_server_that_is_none_is_named_with_what_is_wrong(void)
{
    static const char *const bad[][2] = {
        { "", "no server specified: pass at least one, as host:port" },
        { " \n", "no server specified: pass at least one, as host:port" },
        { "a:1,7400", "'7400' is not a valid server address: the host is missing: use host:port" },
        { "not an address", "'not' is not a valid server address: use host:port, with a port from 1 to "
                            "65535" },
        { "a:1,b:99999", "'b:99999' is not a valid server address: use host:port, with a port from 1 to "
                         "65535" },
        { "::1:7400", "'::1:7400' is not a valid server address: put an IPv6 address in brackets: "
                      "[::1]:7400" },
        { "http://a:1", "'http://a:1' is not a valid server address: remove the scheme (the part up to ://)" },
        { "a\x1b[1m:1", "'a\\x1b[1m:1' is not a valid server address: use host:port, with a port from 1 to "
                        "65535" },
        { "local:", "'local:' is not a valid server address: `local:` cannot be used in "
                    "a list of addresses or outside the C and Lua libraries. Start a "
                    "server with `tidelockd --dev --data DIR` and use its address instead" },
        { "unix:run", "'unix:run' is not a valid server address: a Unix socket address must "
                      "be unix:/path, with at most 107 characters" },
    };
    char why[SERVERS_WHY_MAX];
    struct servers s;

    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        IS(servers_parse_why(bad[i][0], &s, why), ERR_CONFIG);
        STR(why, bad[i][1]);
    }
}

static void what_is_too_much_is_left_out(void)
{
    struct learnt many = { .count = 0 };
    struct servers s = { .count = SERVERS_MAX - 1 };
    char address[32];

    for (uint64_t id = 1; id <= NODES_MAX + 1; id++) {
        snprintf(address, sizeof address, "m%d:1", (int) id);
        learnt_add(&many, id, bytes_str(address));
    }
    IS(many.count, NODES_MAX);
    servers_add_learnt(&s, &many);
    IS(s.count, SERVERS_MAX);
    STR(s.at[SERVERS_MAX - 1].host, "m1");
}

int main(void)
{
    TEST(learnt_servers_stand_beside_those_that_were_given);
    TEST(a_newer_list_replaces_the_one_before);
    TEST(the_same_list_again_changes_nothing);
    TEST(an_address_of_no_use_takes_away_none);
    TEST(an_address_of_no_use_is_never_tried);
    TEST(a_list_without_any_member_changes_nothing);
    TEST(a_unix_socket_is_a_server_that_one_may_be_given);
    TEST(a_list_may_be_written_as_people_and_files_have_it);
    TEST(a_server_that_is_none_is_named_with_what_is_wrong);
    TEST(what_is_too_much_is_left_out);
    return tap_done();
}
