/* t_config.c -- what configuration is understood, and how each slip is refused.
 *
 * Method: command lines and small files, as an operator would write them. */
#include <stdarg.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/server/setup/config.h"
#include "core/server/setup/config_keys.h"
#include "tests/lib/tap.h"

static struct config c;
static char why[CONFIG_WHY_MAX];
static char file[] = "/tmp/t_config.XXXXXX";

static int read_flags(const char *first, ...)
{
    char *argv[32] = { (char *)"tidelockd" };
    int argc = 1;
    va_list args;

    va_start(args, first);
    for (const char *arg = first; arg != NULL; arg = va_arg(args, const char *)) {
        argv[argc++] = (char *)arg;
    }
    va_end(args);
    why[0] = '\0';
    return config_read(&c, argc, argv, why);
}

static void write_file(const char *text)
{
    FILE *f = fopen(file, "w");

    CHECK(f != NULL);
    CHECK(fputs(text, f) >= 0);
    CHECK(fclose(f) == 0);
}

static int read_text(const char *text)
{
    write_file(text);
    return read_flags("--config", file, NULL);
}

/* The refusal names the place and says what is expected. */
static void refused_at(unsigned line, const char *rest)
{
    char want[CONFIG_WHY_MAX];

    snprintf(want, sizeof want, "%s:%u: %s", file, line, rest);
    STR(why, want);
}

static void dev_needs_nothing_else(void)
{
    IS(read_flags("--dev", NULL), 0);
    IS(c.id, 1);
    STR(c.cluster, "dev");
    STR(c.data, "");
    STR(c.client.host, "127.0.0.1");
    IS(c.client.port, 7400);
    IS(c.members_count, 1);
}

static void flags_take_their_value_after_a_blank_or_an_equals_sign(void)
{
    IS(read_flags("--id", "2", "--data=/d", "--members", "1=a:1,2=[::1]:2,3=c:3", NULL), 0);
    IS(c.id, 2);
    STR(c.data, "/d");
    IS(c.members_count, 3);
    STR(c.members[1].host, "::1");
    IS(config_peer_listen(&c)->port, 2);
}

static void a_file_is_read_and_flags_win(void)
{
    write_file("# a comment\n\nid = 3\n  data =  /x y  \nclient=[::]:7500\nlog-level = debug\n"
          "members = 1=a:1, 2=b:2, 3=c:3\n");
    IS(read_flags("--id", "1", "--config", file, "--cluster", "blue", NULL), 0);
    IS(c.id, 1);
    STR(c.data, "/x y");
    STR(c.client.host, "::");
    STR(c.cluster, "blue");
    IS(c.log_level, LOG_DEBUG);
    IS(c.members_count, 3);
}

static void an_unknown_key_is_refused_with_its_line(void)
{
    IS(read_text("id = 1\ncolour = blue\n"), ERR_CONFIG);
    refused_at(2, "colour is not a known key");
}

static void a_malformed_value_is_refused_with_what_is_expected(void)
{
    IS(read_text("id = 17\n"), ERR_CONFIG);
    refused_at(1, "id must be a number from 1 to 16");
    IS(read_text("\nclient = 7400\n"), ERR_CONFIG);
    refused_at(2, "client must be host:port, [v6]:port or unix:/path. For both a port and "
                  "a socket, write host:port,unix:/path");
    IS(read_text("cache-bytes = many\n"), ERR_CONFIG);
    refused_at(1, "cache-bytes must be a number from 1048576 to 1099511627776; the optional unit is K, M, G, KiB, MiB or GiB, as in 64M");
}

static void a_line_without_an_equals_sign_is_refused(void)
{
    IS(read_text("id 1\n"), ERR_CONFIG);
    refused_at(1, "id 1 is not of the form key = value");
}

static void a_key_given_twice_is_refused(void)
{
    IS(read_text("id = 1\nid = 2\n"), ERR_CONFIG);
    refused_at(2, "id is given twice: specify each setting only once");
    IS(read_flags("--id", "1", "--id", "2", NULL), ERR_CONFIG);
    STR(why, "--id is given twice: specify each setting only once");
}

static void an_overlong_line_is_refused(void)
{
    char text[12000];

    memset(text, 'x', sizeof text - 1);
    text[sizeof text - 1] = '\0';
    IS(read_text(text), ERR_CONFIG);
    refused_at(1, "this line is too long");
}

static void a_missing_file_is_refused_by_name(void)
{
    IS(read_flags("--config", "/nowhere/at.all", NULL), ERR_IO);
    STR(why, "--config /nowhere/at.all: No such file or directory");
}

static void an_unknown_or_incomplete_flag_is_refused(void)
{
    IS(read_flags("--colour", "blue", NULL), ERR_CONFIG);
    STR(why, "--colour is not a known flag");
    IS(read_flags("--id", NULL), ERR_CONFIG);
    STR(why, "--id needs a value");
    IS(read_flags("serve", NULL), ERR_CONFIG);
    STR(why, "\"serve\" is not a flag; see --help");
}

static void what_is_missing_is_named(void)
{
    IS(read_flags("--data", "/d", NULL), ERR_CONFIG);
    STR(why, "id is missing: pass --join HOST:PORT to join a cluster, --id N to create "
             "one, or --dev for a single development server");
    IS(read_flags("--id", "1", NULL), ERR_CONFIG);
    STR(why, "no data directory specified: pass --data DIR, or set `data` in the configuration file");
    IS(read_flags("--id", "4", "--data", "/d", "--members", "1=a:1,2=b:2", NULL),
       ERR_CONFIG);
    STR(why, "`members` does not include this server's id 4");
}

static void members_name_each_id_and_each_address_once(void)
{
    const char *bad[][2] = { { "1=a:1,1=b:2", ", not '1=b:2'" }, { "1=a:1,2=a:1", ", not '2=a:1'" },
                             { "a:1", ", not 'a:1'" },           { "0=a:1", ", not '0=a:1'" },
                             { "17=a:1", ", not '17=a:1'" },     { "1=a:0", ", not '1=a:0'" },
                             { "1=:1", ", not '1=:1'" },         { "1=::1:1", ", not '1=::1:1'" },
                             { "1=a:99999", ", not '1=a:99999'" }, { "1=7401", ", not '1=7401'" },
                             { "1=a:1,2=b\x07:1", ", not '2=b\\x07:1'" }, { "", "" } };
    char want[CONFIG_WHY_MAX];

    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        IS(read_flags("--id", "1", "--data", "/d", "--members", bad[i][0], NULL), ERR_CONFIG);
        snprintf(want, sizeof want,
                 "--members must be \"1=host:port,2=host:port,...\", with no repeated ID or address%s",
                 bad[i][1]);
        STR(why, want);
    }
}

static void too_many_members_are_counted(void)
{
    char members[400] = "";

    for (int id = 1; id <= 17; id++) {
        snprintf(members + strlen(members), sizeof members - strlen(members), "%d=h%d:1,", id, id);
    }
    IS(read_flags("--id", "1", "--data", "/d", "--members", members, NULL), ERR_CONFIG);
    STR(why, "--members has too many entries (17; the limit is 16): list only the "
             "servers (usually three or five), not the clients");
}

static void lists_may_be_written_as_people_have_them(void)
{
    const char *same[] = { "1=a:1,2=b:7401", "1=a:1, 2=b", " 1 = a:1 , 2 = b:7401 ", "1=a:1,2=b,",
                           "1=a:1\n2=b\n", "1=a:1 2= b", "1 =a:1\r\n2=b\r\n" };

    for (size_t i = 0; i < sizeof same / sizeof same[0]; i++) {
        IS(read_flags("--id", "1", "--data", "/d", "--members", same[i], NULL), 0);
        IS(c.members_count, 2);
        STR(c.members[0].host, "a");
        IS(c.members[0].port, 1);
        STR(c.members[1].host, "b");
        IS(c.members[1].port, 7401);
    }
    IS(read_flags("--join", " a, [::1]:1,b\n", "--data", "/d", "--peer", "[::1]", NULL), 0);
    STR(c.join, "a:7400,[::1]:1,b:7400");
    IS(c.peer.port, 7401);
    IS(read_flags("--dev", "--advertise", "me", NULL), 0);
    IS(c.advertise.port, 7400);
}

static void comments_quotes_and_case_do_not_reach_the_value(void)
{
    IS(read_text("\xef\xbb\xbf; all of it\r\nID = 1   # the first\r\n"
                 "Data = \"/srv/a # b\"\t# on the SSD\r\nLog_Level = 'Debug'\r\n"
                 "cluster = blue#1\r\nmembers = \"1=a, 2=b:2\""),
       0);
    IS(c.id, 1);
    STR(c.data, "/srv/a # b");
    STR(c.cluster, "blue#1");
    IS(c.log_level, LOG_DEBUG);
    IS(c.members_count, 2);
    IS(read_text("\xc2\xa0id\xc2\xa0= 1\xc2\xa0\ndata = /srv/\xc3\xa0\xc2\xa0 # c\n"), 0);
    STR(c.data, "/srv/\xc3\xa0");
    IS(read_text("id = 1\ndata = /srv/a#b # c\n"), 0);
    STR(c.data, "/srv/a#b");
    IS(read_text("id = 1\ndata = # to be filled in\n"), ERR_CONFIG);
    refused_at(2, "data must be a directory");
}

static void numbers_may_have_their_unit_and_switches_other_words(void)
{
    IS(read_text("dev = Yes\ncache-bytes = 64 MiB\nlog-keep-bytes = 1G\nheartbeat-ms = 40 ms\n"
                 "election-max-ms = 1s\ntree-bytes-max = 2G\n"),
       0);
    IS(c.cache_bytes, 64 << 20);
    IS(c.log_keep_bytes, 1 << 30);
    IS(c.tree_bytes_max, UINT64_C(2) << 30);
    IS(c.heartbeat_ms, 40);
    IS(c.election_max_ms, 1000);
    IS(read_text("dev = on\ncache-bytes = 64MB\n"), ERR_CONFIG);
    refused_at(2, "cache-bytes must be a number from 1048576 to 1099511627776; the optional unit is K, M, G, KiB, MiB or GiB, as in 64M");
    IS(read_text("dev = on\nscrub-interval = 7 d\n"), 0);
    IS(c.audit_hours, 168);
    IS(read_text("dev = on\nscrub-interval = never\n"), ERR_CONFIG);
    refused_at(2, "scrub-interval must be a number from 0 to 8760; the optional unit is h or d");
    IS(read_text("dev = on\ncache-bytes = 99999999999G\n"), ERR_CONFIG);
    IS(read_text("dev = on\nheartbeat-ms = 50M\n"), ERR_CONFIG);
    IS(read_text("dev = maybe\n"), ERR_CONFIG);
    refused_at(1, "dev must be true or false");
}

static void what_a_shell_would_expand_is_no_directory(void)
{
    IS(read_flags("--id", "1", "--data=~/state", NULL), ERR_CONFIG);
    STR(why, "--data cannot be ~/state, because ~ and $ are not expanded: write the full "
             "path");
    IS(read_text("id = 1\ndata = $HOME/state\n"), ERR_CONFIG);
    refused_at(2, "data cannot be $HOME/state, because ~ and $ are not expanded: write "
                  "the full path");
}

static void what_could_be_a_comment_or_a_value_is_refused(void)
{
    IS(read_text("id = 1\ndata = \"/srv/a\n"), ERR_CONFIG);
    refused_at(2, "data has an opening quote but no closing quote");
    IS(read_text("id = 1\ndata = '/srv/a' b\n"), ERR_CONFIG);
    refused_at(2, "data has text after its closing quote: only a comment (#) may follow");
    for (int i = 0; i < 2; i++) {
        IS(read_text(i == 0 ? "data = /a ; b\n" : "data = //a // b\n"), ERR_CONFIG);
        refused_at(1, "data has a value with ; or //, which looks like a comment. Begin "
                      "a comment with #, or quote the value to keep these characters");
    }
    IS(read_text("data = \xe2\x80\x9c/srv/a\xe2\x80\x9d\n"), ERR_CONFIG);
    refused_at(1, "data begins with a typographic (curly) quote: use straight quotes (\" "
                  "or '), or no quotes");
    IS(read_text("--id = 1\n"), ERR_CONFIG);
    refused_at(1, "--id is not a known key; did you mean id?");
    IS(read_text("i\xe2\x80\x8b"
                 "d = 1\n"),
       ERR_CONFIG);
    refused_at(1, "i\\u200bd is not a known key");
    IS(read_text("\xff\xfei\n"), ERR_CONFIG);
    refused_at(1, "the file is UTF-16: save it as UTF-8");
}

/* Release 0.1.0 took all of the line as the directory's name. */
static void a_directory_with_the_old_literal_name_is_not_left_behind(void)
{
    char folder[] = "/tmp/t_config_data.XXXXXX", literal[64], text[200], want[CONFIG_WHY_MAX];

    OK(mkdtemp(folder) != NULL);
    snprintf(literal, sizeof literal, "%s/a # b", folder);
    snprintf(text, sizeof text, "id = 1\ndata = %s\n", literal);
    IS(read_text(text), 0);
    OK(mkdir(literal, 0700) == 0);
    IS(read_text(text), ERR_CONFIG);
    snprintf(want, sizeof want,
             "this release reads the `data` setting as %s/a, but release 0.1.0 read it "
             "as %s, and that directory still exists. To keep your data, rename the old "
             "directory to %s/a. To keep the old name instead, write data = \"%s\"",
             folder, literal, folder, literal);
    STR(why, want);
    IS(read_flags("--config", file, "--data", "/d", NULL), 0);
    snprintf(text, sizeof text, "id = 1\ndata = \"%s\"\n", literal);
    IS(read_text(text), 0);
    STR(c.data, literal);
    rmdir(literal);
    rmdir(folder);
}

static void a_word_that_is_nearly_known_is_named(void)
{
    IS(read_text("id = 1\ndatadir = /d\n"), ERR_CONFIG);
    refused_at(2, "datadir is not a known key");
    IS(read_text("id = 1\nmember = 1=a:1\n"), ERR_CONFIG);
    refused_at(2, "member is not a known key; did you mean members?");
    IS(read_flags("--id", "1", "--cleint", "a:1", NULL), ERR_CONFIG);
    STR(why, "--cleint is not a known flag; did you mean --client?");
    STR(config_key_nearest("region"), "zone");
    STR(config_key_nearest("--priority"), "lead-priority");
}

static void only_dev_may_let_the_system_choose_the_port(void)
{
    IS(read_flags("--dev", "--client", "127.0.0.1:0", NULL), 0);
    IS(read_flags("--id", "1", "--data", "/d", "--client", "127.0.0.1:0", NULL),
       ERR_CONFIG);
    STR(why, "`client` must specify a port; port 0 is allowed only with --dev");
}

static void clients_may_come_by_a_unix_socket_too_or_only(void)
{
    IS(read_flags("--dev", "--client", "unix:/run/t.sock", NULL), 0);
    STR(c.client_path, "/run/t.sock");
    STR(c.client.host, "");
    IS(c.client_mode, 0660);
    IS(read_text("dev = true\nclient = unix:/run/t.sock, [::1]:7400\nclient-mode = 0600\n"), 0);
    STR(c.client_path, "/run/t.sock");
    STR(c.client.host, "::1");
    IS(c.client_mode, 0600);
    IS(read_flags("--dev", NULL), 0);
    STR(c.client_path, "");
}

static void a_socket_that_cannot_be_is_refused(void)
{
    static const char *const bad[] = { "unix:", "unix:relative", "unix:/a b", "unix:/a,unix:/b",
                                       "a:1,b:2", ",", "7400", "::1:7400" };
    char longest[200] = "unix:/";

    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        IS(read_flags("--dev", "--client", bad[i], NULL), ERR_CONFIG);
    }
    memset(longest + 6, 'x', LISTENER_PATH_MAX - 2);
    IS(read_flags("--dev", "--client", longest, NULL), 0);
    strcat(longest, "x");
    IS(read_flags("--dev", "--client", longest, NULL), ERR_CONFIG);
    IS(read_flags("--dev", "--client-mode", "999", NULL), ERR_CONFIG);
    STR(why, "--client-mode must be an octal file mode, such as 660");
}

static void election_times_must_leave_room_for_lost_heartbeats(void)
{
    IS(read_flags("--dev", "--heartbeat-ms", "100", NULL), ERR_CONFIG);
    STR(why, "the timeouts must satisfy 3 * heartbeat-ms <= election-min-ms <= "
             "election-max-ms");
}

static void a_lease_is_shorter_than_an_election(void)
{
    IS(read_flags("--dev", NULL), 0);
    IS(c.lease_ms, 0);
    IS(read_flags("--dev", "--lease-ms", "100", NULL), 0);
    IS(c.lease_ms, 100);
    IS(read_flags("--dev", "--lease-ms", "101", NULL), ERR_CONFIG);
    STR(why, "--lease-ms must be a number from 0 to 100; the optional unit is ms or s");
    IS(read_flags("--dev", "--heartbeat-ms", "10", "--election-min-ms", "100", "--lease-ms",
                  "100", NULL),
       ERR_CONFIG);
    STR(why, "lease-ms must be below election-min-ms");
}

static void who_joins_says_where_it_is_found_and_the_cluster_says_the_rest(void)
{
    IS(read_flags("--join", "a:1,b:2", "--data", "/d", "--peer", "p:3", NULL), 0);
    STR(c.join, "a:1,b:2");
    IS(c.id, 0);
    IS(c.members_count, 0);
    OK(!c.learner && !c.rejoin);
    IS(read_flags("--join", "a:1", "--learner", "--rejoin", "--data", "/d", "--peer", "p:3",
                  NULL),
       0);
    OK(c.learner && c.rejoin);
    IS(read_flags("--join", "a:1", "--data", "/d", NULL), ERR_CONFIG);
    OK(strstr(why, "`peer` is missing") != NULL);
    IS(read_flags("--join", "a:1", "--data", "/d", "--peer", "0.0.0.0:1", NULL), ERR_CONFIG);
    OK(strstr(why, "other servers cannot connect to") != NULL);
    IS(read_flags("--join", "a:", "--data", "/d", "--peer", "p:3", NULL), ERR_CONFIG);
    IS(read_flags("--join", "a:1", "--dev", NULL), ERR_CONFIG);
    IS(read_flags("--id", "1", "--data", "/d", "--learner", NULL), ERR_CONFIG);
    IS(read_flags("--id", "1", "--data", "/d", "--rejoin", NULL), ERR_CONFIG);
}

static void a_member_that_joins_again_keeps_its_address(void)
{
    IS(read_flags("--join", "a:1", "--id", "2", "--members", "1=a:1,2=b:2", "--data", "/d",
                  "--peer", "0.0.0.0:2", NULL), 0);
    STR(c.advertise_peer.host, "b");
    IS(read_flags("--join", "a:1", "--id", "2", "--members", "1=a:1,2=b:2", "--data", "/d",
                  NULL),
       0);
    STR(c.peer.host, "b");
    IS(c.id, 0);
    IS(c.members_count, 0);
}

static void who_is_given_no_address_for_others_is_alone(void)
{
    IS(read_flags("--id", "1", "--data", "/d", NULL), 0);
    OK(config_is_alone(&c));
    IS(read_flags("--id", "1", "--data", "/d", "--peer", "p:3", NULL), 0);
    OK(!config_is_alone(&c));
    STR(c.members[0].host, "p");
    IS(read_flags("--id", "1", "--data", "/d", "--members", "1=a:1", NULL), 0);
    OK(!config_is_alone(&c));
}

static void the_hash_of_a_cluster_tells_names_and_members_apart(void)
{
    IS(read_flags("--id", "1", "--data", "/d", "--members", "1=a:1,2=b:2", NULL), 0);
    uint64_t first = config_cluster_hash(&c);
    IS(read_flags("--id", "2", "--data", "/e", "--members", "2=b:2,1=a:1", NULL), 0);
    OK(config_cluster_hash(&c) == first);
    IS(read_flags("--id", "1", "--data", "/d", "--members", "1=a:1,2=b:3", NULL), 0);
    OK(config_cluster_hash(&c) != first);
    IS(read_flags("--id", "1", "--data", "/d", "--members", "1=a:1,2=b:2", "--cluster", "x",
                  NULL),
       0);
    OK(config_cluster_hash(&c) != first);
}

static void a_line_that_ends_as_elsewhere_is_told(void)
{
    IS(read_text("id = 1\ndata = /none/state;\n"), ERR_CONFIG);
    refused_at(2, "data cannot be /none/state;: remove the semicolon at the end of the "
                  "line");
}

static const char *host = "machine";

/* In place of libc's. */
int gethostname(char *name, size_t size)
{
    snprintf(name, size, "%s", host);
    return 0;
}

static void a_server_of_a_set_has_the_number_of_its_machine(void)
{
#define SET "--bootstrap=auto", "--data", "/d", "--members", "1=a:1,2=b:1,3=c:1"
    host = "tidelock-2.tidelock.svc";
    IS(read_flags(SET, NULL), 0);
    IS(c.id, 3);
    IS(read_flags(SET, "--id", "1", NULL), 0);
    IS(c.id, 1);
    host = "tidelock-2b";
    IS(read_flags(SET, NULL), ERR_CONFIG);
    OK(strstr(why, "id is missing") != NULL);
#undef SET
}

static void found_or_join_finds_the_others_by_members(void)
{
    IS(read_flags("--bootstrap", "auto", "--id", "1", "--data", "/d", "--members", "1=a:1,2=b:1",
                  NULL),
       0);
    OK(c.found_or_join);
    IS(read_flags("--bootstrap=new", "--id", "1", "--data", "/d", NULL), 0);
    OK(!c.found_or_join);
    IS(read_flags("--bootstrap=auto", "--data", "/d", "--id", "1", "--peer", "a:1", "--join", "b:1",
                  NULL),
       ERR_CONFIG);
    OK(strstr(why, "remove the `join` setting") != NULL);
}

static void a_renamed_key_works_only_under_its_new_name(void)
{
    IS(read_text("dev = on\nscrub-interval = 7 d\nadmin-ui = all\n"), 0);
    OK(c.audit_hours == 7 * 24 && c.admin_inside_all);
    IS(read_text("dev = on\nadmin-inside = all\n"), ERR_CONFIG);
    IS(read_text("dev = on\ntls = /a/key.pem\naccess = permissive\n"), 0);
    OK(c.access == ACCESS_WATCH && c.is_watching);
}

static void the_default_of_each_number_is_the_one_in_its_help(void)
{
    const struct config_key *k;
    static struct config stated;
    char text[32];

    IS(read_text("dev = on\n"), 0);
    for (unsigned i = 0; (k = config_key_at(i)) != NULL; i++) {
        const char *at = strstr(k->help, "Default: ");

        if (k->kind != CONFIG_NUMBER || strcmp(k->name, "id") == 0) continue;
        if (strcmp(k->name, "archive-bytes-max") == 0) { /* 0 stands for a share of the disk */
            IS(c.archive_bytes_max, 0);
            continue;
        }
        const bool same = at != NULL && sscanf(at, "Default: %31[^,]", text) == 1 &&
                          config_key_set(k, &stated, text) &&
                          memcmp((char *) &stated + k->at, (char *) &c + k->at, k->size) == 0;
        STR(same ? "" : k->name, "");
    }
}

static void bootstrap_auto_means_found_or_join(void)
{
    IS(read_flags("--bootstrap", "auto", "--id", "1", "--data", "/d", NULL), 0);
    OK(c.found_or_join);
    IS(read_flags("--bootstrap", "new", "--id", "1", "--data", "/d", NULL), 0);
    OK(!c.found_or_join);
    IS(read_flags("--bootstrap", "no", "--id", "1", "--data", "/d", NULL), ERR_CONFIG);
}

static void what_goes_with_tls_is_refused_without_it(void)
{
    IS(read_text("dev = true\ntls = /a/key.pem, /a/ca.pem\naccess = permissive\n"), 0);
    STR(c.tls, "/a/key.pem, /a/ca.pem");
    OK(c.is_watching);
    IS(read_text("dev = true\naccess = permissive\n"), ERR_CONFIG);
    OK(strstr(why, "permissive requires the `tls` setting") != NULL);
    IS(read_text("dev = true\ntls-peers = *.a.b\n"), ERR_CONFIG);
    OK(strstr(why, "the `tls-peers` setting requires the `tls` setting") != NULL);
    IS(read_text("access = shut\n"), ERR_CONFIG);
    refused_at(1, "access must be open, permissive or closed");
    IS(read_text("dev = true\naccess = closed\n"), ERR_CONFIG);
    OK(strstr(why, "access = closed requires tls") != NULL);
    IS(read_text("dev = true\naccess = closed\nclient = unix:/tmp/t.sock\n"), 0);
    IS(read_text("dev = true\ntls = /a/all.pem\naccess = closed\n"), 0);
    IS(c.access, ACCESS_CLOSED);
    OK(!c.is_watching);
    IS(read_text("dev = true\ntls = /a/all.pem\n"), 0);
    IS(c.access, ACCESS_CLOSED);
    OK(!c.is_watching);
    IS(read_text("dev = true\n"), 0);
    IS(c.access, ACCESS_OPEN);
    OK(!config_is_exposed(&c));
    IS(read_text("dev = true\nclient = 0.0.0.0:7400\n"), 0);
    OK(config_is_exposed(&c));
    IS(read_text("dev = true\nclient = 0.0.0.0:7400\ntls = /a/all.pem\naccess = closed\n"), 0);
    OK(!config_is_exposed(&c));
    IS(read_text("tls = ~/server.pem\n"), ERR_CONFIG);
    refused_at(1, "tls cannot be ~/server.pem, because ~ and $ are not expanded: write "
                  "the full path");
}

int main(void)
{
    const int fd = mkstemp(file);

    CHECK(fd >= 0 && close(fd) == 0);
    TEST(dev_needs_nothing_else);
    TEST(flags_take_their_value_after_a_blank_or_an_equals_sign);
    TEST(a_file_is_read_and_flags_win);
    TEST(an_unknown_key_is_refused_with_its_line);
    TEST(a_malformed_value_is_refused_with_what_is_expected);
    TEST(a_line_without_an_equals_sign_is_refused);
    TEST(a_key_given_twice_is_refused);
    TEST(an_overlong_line_is_refused);
    TEST(a_missing_file_is_refused_by_name);
    TEST(an_unknown_or_incomplete_flag_is_refused);
    TEST(what_is_missing_is_named);
    TEST(members_name_each_id_and_each_address_once);
    TEST(too_many_members_are_counted);
    TEST(lists_may_be_written_as_people_have_them);
    TEST(comments_quotes_and_case_do_not_reach_the_value);
    TEST(numbers_may_have_their_unit_and_switches_other_words);
    TEST(what_a_shell_would_expand_is_no_directory);
    TEST(what_could_be_a_comment_or_a_value_is_refused);
    TEST(a_directory_with_the_old_literal_name_is_not_left_behind);
    TEST(a_word_that_is_nearly_known_is_named);
    TEST(only_dev_may_let_the_system_choose_the_port);
    TEST(clients_may_come_by_a_unix_socket_too_or_only);
    TEST(a_socket_that_cannot_be_is_refused);
    TEST(election_times_must_leave_room_for_lost_heartbeats);
    TEST(a_lease_is_shorter_than_an_election);
    TEST(who_joins_says_where_it_is_found_and_the_cluster_says_the_rest);
    TEST(a_member_that_joins_again_keeps_its_address);
    TEST(who_is_given_no_address_for_others_is_alone);
    TEST(the_hash_of_a_cluster_tells_names_and_members_apart);
    TEST(a_line_that_ends_as_elsewhere_is_told);
    TEST(a_server_of_a_set_has_the_number_of_its_machine);
    TEST(found_or_join_finds_the_others_by_members);
    TEST(a_renamed_key_works_only_under_its_new_name);
    TEST(the_default_of_each_number_is_the_one_in_its_help);
    TEST(bootstrap_auto_means_found_or_join);
    TEST(what_goes_with_tls_is_refused_without_it);
    unlink(file);
    return tap_done();
}
