/* What `tidelock restart`, `upgrade` and `transfer` request, and how long they wait.
 *
 * Method: fake_remote.h. This file also replaces name resolution, signals and the child process. */
#include <errno.h>
#include <netdb.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>

#include "cli/cluster/restart_config.h"
#include "cli/cluster/status_checks.h"
#include "cli/commands.h"
#include "cli/common/interrupt.h"
#include "tests/lib/process/fake_remote.h"

static struct machine_script {
    int tolerates, lookups_held;
    uint64_t signal_ms, command_ms; /* 0: never; at once */
    uint64_t started_ms;
    bool has_started, config_is_bad, has_exited;
    struct probe back; /* server 2 after its restart */
} script;

int interrupt_came(void)
{
    return script.signal_ms != 0 && elapsed_ms() >= script.signal_ms ? SIGTERM : 0;
}

void status_checks_collect(struct status_checks *a, const struct probe *probes,
                           const struct servers *servers, uint64_t limit_ms)
{
    a->leader = probe_find_leader(probes, servers->count);
}

int status_checks_tolerates(const struct status_checks *a)
{
    return script.tolerates;
}

bool status_checks_can_spare(const struct status_checks *a, uint32_t id)
{
    return a->leader >= 0 && script.tolerates >= 1;
}

bool restart_config_is_usable(uint32_t pid, bool by_systemd)
{
    return !script.config_is_bad;
}

enum { UNIT_CHECK_PID = 2 };

int posix_spawnp(pid_t *pid, const char *file, const posix_spawn_file_actions_t *actions,
                 const posix_spawnattr_t *attributes, char *const words[],
                 char *const environment[])
{
    *pid = strcmp(words[1], "is-active") == 0 ? UNIT_CHECK_PID : 1;
    if (*pid == UNIT_CHECK_PID) return 0;
    TRACE("run %.60s;", file);
    script.has_started = true;
    script.started_ms = elapsed_ms();
    fake.servers[2] = script.back;
    return 0;
}

pid_t waitpid(pid_t pid, int *status, int flags)
{
    *status = pid == UNIT_CHECK_PID && script.has_exited ? W_EXITCODE(3, 0) : 0;
    return elapsed_ms() >= script.started_ms + script.command_ms ? pid : 0;
}

/* Every name has three addresses. Only the second one of "here" belongs to this machine. */
static struct sockaddr own_address, other_address;

int getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                struct addrinfo **found)
{
    static struct addrinfo list[3];

    if (strcmp(host, "unknown") == 0) return EAI_NONAME;
    for (int i = 0; i < 3; i++) {
        list[i] = (struct addrinfo){ .ai_family = AF_UNIX,
                                     .ai_addr = &other_address,
                                     .ai_next = i < 2 ? &list[i + 1] : NULL };
    }
    if (strcmp(host, "here") == 0) list[1].ai_addr = &own_address;
    *found = list;
    script.lookups_held++;
    return 0;
}

void freeaddrinfo(struct addrinfo *list)
{
    script.lookups_held--;
}

/* glibc declares the address as a union, so this function has another name in C. */
int bind_own_address(int fd, const struct sockaddr *address, socklen_t len) __asm__("bind");
int bind_own_address(int fd, const struct sockaddr *address, socklen_t len)
{
    return address == &own_address ? 0 : -1;
}

static void begin(const char *servers)
{
    fake_begin();
    script = (struct machine_script){ .tolerates = 1, .back = fake.servers[2] };
    script.back.uptime_ms = 0;
    options.servers = servers;
}

/* --- restart --- */

static const char THREE[] = "a:1,here:2,c:3";
#define TURN "probe 2000;open a:1,c:3 session;hold;create write 1000;"

static void the_server_is_found_by_any_of_its_addresses_or_by_its_socket(void)
{
    static const char *const lists[][2] = { { THREE, "a:1,c:3" },
                                            { "unknown:1,here:2,c:3", "unknown:1,c:3" },
                                            { "a:1,unix:/s,c:3,here:2,d:4", "a:1,c:3" } };

    for (size_t i = 0; i < COUNT_OF(lists); i++) {
        begin(lists[i][0]);
        IS(run_command(command_restart), CLI_OK);
        STR(fake.trace, formatted("probe 2000;open %s session;hold;create write 1000;probe "
                                  "2000;run systemctl;close;",
                                  lists[i][1]));
        IS(script.lookups_held, 0);
    }
    begin("a:1,unix:/s,c:3");
    IS(run_command(command_restart), CLI_OK);
    begin("a:1,b:2");
    IS(run_command(command_restart), CLI_USAGE);
    HAS(fake.err, "no server");
}

static void a_server_that_is_down_is_started_and_awaited_without_a_turn(void)
{
    static char *no_words[] = { NULL };

    begin("here:2,a:1");
    fake.servers[2].node = 0;
    fake.servers[1].rejection = ERR_BUSY;
    options.rest = no_words;
    script.command_ms = 100;
    script.back.uptime_ms = 100;
    IS(run_command(command_restart), CLI_OK);
    STR(fake.trace, "probe 2000;run systemctl;");
    HAS(fake.out, "server 2 ");
}

static void a_turn_is_awaited_for_the_given_timeout_or_ten_minutes(void)
{
    for (int given = 0; given <= 1; given++) {
        begin(THREE);
        if (given) give_flag(FLAG_TIMEOUT, "1000");
        reject_all_requests(ERR_NODE_EXISTS);
        IS(run_command(command_restart), CLI_CONFLICT);
        IS(elapsed_ms(), given ? 1000 : 600000);
        OK(!script.has_started);
    }
}

static void the_other_servers_are_awaited_until_the_timeout(void)
{
    for (int leaderless = 0; leaderless <= 1; leaderless++) {
        begin(THREE);
        for (int id = 1; leaderless && id <= 3; id++) fake.servers[id].leader = 0;
        script.tolerates = leaderless;
        IS(run_command(command_restart), CLI_NO_QUORUM);
        STR(fake.trace, formatted(TURN "%sclose;", repeated("probe 2000;", 6)));
    }
    begin("here:2,a:1");
    fake.servers[1] = (struct probe){ 0 };
    fake.servers[2].leader = 0;
    IS(run_command(command_restart), CLI_NO_QUORUM);
    LACKS(fake.trace, "open");
}

static void a_server_with_an_unusable_configuration_is_not_restarted(void)
{
    begin(THREE);
    script.config_is_bad = true;
    IS(run_command(command_restart), CLI_USAGE);
    OK(!script.has_started);
}

static void lose_all_servers(void)
{
    if (elapsed_ms() > 0) memset(fake.servers, 0, sizeof fake.servers);
}

static void the_wait_for_the_other_servers_ends_when_none_responds(void)
{
    begin(THREE);
    script.tolerates = 0;
    fake.on_probe = lose_all_servers;
    IS(run_command(command_restart), CLI_NO_QUORUM);
    STR(fake.trace, TURN "probe 2000;probe 2000;close;");
}

static void a_rejection_is_blamed_only_if_it_hides_the_leader_or_all_other_servers(void)
{
    static const struct {
        const char *servers;
        uint32_t leader;
        int status;
    } cases[] = {
        { "a:1,here:2,c:3", 1, EXIT_NO_LEADER }, { "a:1,here:2,c:3", 3, CLI_NO_QUORUM },
        { "a:1,here:2", 1, EXIT_REJECTED },      { "here:2,d:4,a:1", 1, EXIT_REJECTED + 2 },
        { "here:1,c:3", 3, EXIT_REJECTED },
    };

    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        begin(cases[i].servers);
        script.tolerates = 0;
        fake.servers[1] = (struct probe){ .rejection = ERR_BAD_KEY };
        fake.servers[3].leader = cases[i].leader;
        IS(run_command(command_restart), cases[i].status);
        OK(!script.has_started);
    }
    begin("here:2,c:3");
    fake.servers[2].leader = 2;
    fake.servers[2].rejection = 0;
    script.tolerates = 0;
    IS(run_command(command_restart), CLI_NO_QUORUM);
    begin(THREE);
    fake.open_codes[0] = ERR_NOT_PERMITTED;
    IS(run_command(command_restart), CLI_NOT_PERMITTED);
    STR(fake.trace, "probe 2000;open a:1,c:3 session;");
}

static void a_server_is_back_only_if_it_started_after_the_command(void)
{
    begin(THREE);
    script.command_ms = 100;
    script.back.uptime_ms = 101;
    IS(run_command(command_restart), CLI_OK);
    IS(elapsed_ms(), 300);
    STR(fake.err, "");
    begin(THREE);
    IS(run_command(command_restart), CLI_OK);
    IS(elapsed_ms(), 0);
}

static void
a_server_that_stays_away_is_announced_after_10_seconds_and_given_up_after_120(void)
{
    for (uint64_t signal_ms = 10000; signal_ms <= 10200; signal_ms += 200) {
        begin(THREE);
        script.back.node = 0;
        script.signal_ms = signal_ms;
        IS(run_command(command_restart), CLI_FAILED);
        IS(elapsed_ms(), signal_ms);
        IS(strstr(fake.err, "120 s for here:2") != NULL, signal_ms > 10000);
    }
    for (int rejects = 0; rejects <= 1; rejects++) {
        begin(THREE);
        script.back = (struct probe){ .rejection = rejects ? ERR_NOT_PERMITTED : 0 };
        IS(run_command(command_restart), rejects ? CLI_NOT_PERMITTED : CLI_FAILED);
        IS(elapsed_ms(), 120000);
        HAS(fake.err, rejects ? "not_permitted" : "journalctl");
        LACKS(strchr(fake.err, '\n'), "120 s");
    }
}

static void the_wait_for_the_server_ends_at_its_exit_or_at_the_given_timeout(void)
{
    for (int exits = 0; exits <= 1; exits++) {
        begin(THREE);
        give_flag(FLAG_TIMEOUT, "8000");
        options.timeout_ms = 8000;
        script.back.node = 0;
        script.has_exited = exits;
        IS(run_command(command_restart), CLI_FAILED);
        IS(elapsed_ms(), exits ? 1000 : 8000);
    }
}

static void a_signal_ends_the_wait_for_the_restart_command(void)
{
    begin(THREE);
    script.command_ms = 5000;
    script.signal_ms = 30;
    IS(run_command(command_restart), CLI_FAILED);
    IS(elapsed_ms(), 40);
    HAS(fake.err, "systemctl is still running");
}

/* --- upgrade --- */

static void begin_upgrade(uint32_t level, uint32_t newest)
{
    begin(THREE);
    for (int node = 1; node <= 3; node++) {
        fake.servers[node].level = level;
        fake.servers[node].level_newest = newest;
    }
}

static void each_attempt_takes_at_most_two_seconds_of_the_timeout(void)
{
    for (int timeout_ms = 1999; timeout_ms <= 2001; timeout_ms += 2) {
        const int limit_ms = timeout_ms < 2000 ? timeout_ms : 2000;

        begin_upgrade(1, 2);
        options.timeout_ms = (uint32_t) timeout_ms;
        IS(run_command(command_upgrade_status), CLI_OK);
        IS(run_command(command_upgrade_finish), CLI_OK);
        STR(fake.trace,
            formatted("probe %d;probe %d;probe %d;open a;upgrade %d;close;probe 2000;",
                      limit_ms, timeout_ms, timeout_ms, limit_ms));
    }
}

static void a_temporary_error_is_retried_until_the_timeout(void)
{
    static const int codes[] = { ERR_UNREACHABLE, ERR_STOPPING, ERR_NO_QUORUM,
                                 ERR_NOT_ALL_READY };

    for (size_t i = 0; i < COUNT_OF(codes); i++) {
        begin_upgrade(1, 2);
        options.timeout_ms = 100;
        reject_all_requests(codes[i]);
        IS(run_command(command_upgrade_finish), report_exit_of(codes[i]));
        STR(fake.trace, "probe 100;probe 100;open a;upgrade 100;close;probe 50;open "
                        "a;upgrade 100;close;"
                        "probe 1;open a;upgrade 100;close;");
    }
}

static void a_server_that_did_not_respond_has_no_level(void)
{
    begin_upgrade(1, 2);
    fake.servers[3] =
        (struct probe){ .level = 3, .level_newest = 3, .uptime_ms = UINT32_MAX };
    options.json = true;
    IS(run_command(command_upgrade_status), CLI_OK);
    HAS(fake.out, "{\"level\":1,\"next\":2,\"ready\":false,\"open_ms\":1000000,");
    reject_all_requests(ERR_NOT_ALL_READY);
    OK(run_command(command_upgrade_finish) != CLI_OK);
    IS(elapsed_ms(), 0);
}

static void nothing_is_requested_if_the_level_stays_or_would_fall(void)
{
    begin_upgrade(1, 1);
    IS(run_command(command_upgrade_finish), CLI_OK);
    STR(fake.trace, "probe 1000;");
    OK(run_command(command_upgrade_rollback) != CLI_OK);
    LACKS(fake.trace, "open");
}

static void a_leader_that_answers_is_not_blamed_for_a_rejection(void)
{
    begin(THREE);
    script.tolerates = 0;
    fake.servers[1].rejection = ERR_BUSY;
    IS(run_command(command_restart), CLI_NO_QUORUM);
}

static void status_counts_and_lists_only_the_servers_of_the_cluster(void)
{
    begin_upgrade(1, 2);
    for (int json = 0; json <= 1; json++) {
        options.json = json;
        IS(run_command(command_upgrade_status), CLI_OK);
        HAS(fake.out, json ? "\"ready\":true" : "upgrade finish");
        LACKS(fake.out, "here:9");
    }
}

static unsigned lost_elections;

static void elect_server_3_and_then_2(const struct client_request *request,
                                      struct buf *result)
{
    pack_map(result, 1);
    pack_cstr(result, "leader");
    pack_uint(result, fake.asks <= lost_elections ? 3 : 2);
}

static void a_transfer_succeeds_only_if_the_wanted_server_takes_over(void)
{
    for (lost_elections = 0; lost_elections <= 3; lost_elections++) {
        fake_begin();
        fake.respond = elect_server_3_and_then_2;
        options.timeout_ms = 10000;
        give_flag(FLAG_NEXT_LEADER, "2");
        options.number[FLAG_NEXT_LEADER] = 2;
        IS(run_command(command_transfer), lost_elections < 3 ? 0 : 1);
        STR(fake.out, lost_elections < 3 ? "server 2 leads\n" : "");
    }
    HAS(fake.err, "server 3 took over instead of server 2");
}

int main(void)
{
    TEST(the_server_is_found_by_any_of_its_addresses_or_by_its_socket);
    TEST(a_server_that_is_down_is_started_and_awaited_without_a_turn);
    TEST(a_turn_is_awaited_for_the_given_timeout_or_ten_minutes);
    TEST(the_other_servers_are_awaited_until_the_timeout);
    TEST(a_server_with_an_unusable_configuration_is_not_restarted);
    TEST(the_wait_for_the_other_servers_ends_when_none_responds);
    TEST(a_rejection_is_blamed_only_if_it_hides_the_leader_or_all_other_servers);
    TEST(a_server_is_back_only_if_it_started_after_the_command);
    TEST(a_server_that_stays_away_is_announced_after_10_seconds_and_given_up_after_120);
    TEST(the_wait_for_the_server_ends_at_its_exit_or_at_the_given_timeout);
    TEST(a_signal_ends_the_wait_for_the_restart_command);
    TEST(each_attempt_takes_at_most_two_seconds_of_the_timeout);
    TEST(a_temporary_error_is_retried_until_the_timeout);
    TEST(a_server_that_did_not_respond_has_no_level);
    TEST(nothing_is_requested_if_the_level_stays_or_would_fall);
    TEST(a_leader_that_answers_is_not_blamed_for_a_rejection);
    TEST(status_counts_and_lists_only_the_servers_of_the_cluster);
    TEST(a_transfer_succeeds_only_if_the_wanted_server_takes_over);
    return tap_done();
}
