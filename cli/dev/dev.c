/* dev.c -- `tidelock dev`: clusters on this machine, for trying out and for tests. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/auth/cert.h"
#include "cli/common/clock.h"
#include "cli/commands.h"
#include "cli/dev/dev_node.h"
#include "cli/common/json.h"
#include "cli/cluster/member.h"
#include "cli/common/options.h"
#include "cli/common/report.h"
#include "core/base/errors.h"

enum {
    SERVE_MS_MAX = 30000,
    PROBE_GONE_MS = 1000, STOP_MS_MAX = 5000,
    LEADER_MS_MAX = 5000,
    LOOK_US = 20000,
    TAIL_BYTES = 2000
};

static struct dev_state state; /* of the one cluster that a command is about */

static const char *dir_of(const struct options *o)
{
    return options_text(o, FLAG_DIR, "./tidelock-dev");
}

static int fail(const struct options *o, int code)
{
    return report_error(o->command, code, errno != 0 ? strerror(errno) : dir_of(o));
}

#define DEV_USER   "dev"
#define DEV_ACCESS DEV_USER ".access"

/* Sets the variable to a file of the cluster's directory, if it is there. */
static bool set_file(const char *variable, const char *name)
{
    char path[PATH_MAX + 32];

    snprintf(path, sizeof path, "%s/%s", state.dir, name);
    return access(path, R_OK) == 0 && setenv(variable, path, 1) == 0;
}

/* What asks the servers of a cluster that was started with --secure finds beside them what it
 * needs. */
static void trust(void)
{
    unsetenv("TIDELOCK_ACCESS"); /* of another cluster */
    (void) set_file("TIDELOCK_ACCESS", DEV_ACCESS);
    (void) set_file("TIDELOCK_TLS", CERT_CA);
}

/* Loads the state of --dir; returns 0 or the exit status of an error that was told. */
static int load(const struct options *o)
{
    const int code = dev_state_load(&state, dir_of(o));

    if (code == ERR_NO_NODE) {
        report_note(o->command, "there is no cluster in %s; see tidelock dev start --help",
                    dir_of(o));
        return CLI_NOT_FOUND;
    }
    if (code == 0) trust();
    return code == 0 ? 0 : report_error(o->command, code, dir_of(o));
}

/* --- status --- */

/* Appends the address of the server's admin page. */
static void put_page(struct buf *text, const struct dev_node *n, bool json)
{
    const unsigned port = dev_state_admin_port(&state, n);

    if (port == 0) buf_put_text(text, json ? "null" : "-");
    else buf_printf(text, json ? "\"http://127.0.0.1:%u/\"" : "http://127.0.0.1:%u/", port);
}

static void put_node_json(struct buf *text, const struct dev_node *n, bool alive,
                          const char *role)
{
    buf_printf(text, "{\"id\":%u,\"client\":\"127.0.0.1:%u\",\"peer\":\"127.0.0.1:%u\",",
               n->id, n->client_port, n->peer_port);
    if (alive) {
        buf_printf(text, "\"pid\":%d,", (int) n->pid);
    } else {
        buf_put_bytes_raw(text, BYTES_LIT("\"pid\":null,"));
    }
    buf_printf(text, "\"role\":\"%s\",\"admin_page\":", role);
    put_page(text, n, true);
    buf_put_u8(text, '}');
}

static void put_node_plain(struct buf *text, const struct dev_node *n, bool alive,
                           const char *role)
{
    char pid[16] = "-";

    if (alive) snprintf(pid, sizeof pid, "%d", (int) n->pid);
    buf_printf(text, "%-3u %-9s 127.0.0.1:%-6u 127.0.0.1:%-6u %-8s ", n->id, role,
               n->client_port, n->peer_port, pid);
    put_page(text, n, false);
    buf_put_u8(text, '\n');
}

static void put_nodes(struct buf *text, bool json)
{
    struct probe probes[DEV_NODES_MAX];
    int leader;

    for (unsigned i = 0; i < state.nodes_count; i++) {
        dev_node_probe(&state, &state.nodes[i], &probes[i]);
    }
    leader = probe_find_leader(probes, state.nodes_count);
    for (unsigned i = 0; i < state.nodes_count; i++) {
        const struct dev_node *n = &state.nodes[i];
        const char *role = probe_role(&probes[i]);
        const bool alive = dev_node_is_alive(&state, n);

        /* A leader that was replaced but has not heard of it leads nobody. */
        if (strcmp(role, "leader") == 0 && (int) i != leader) role = "follower";
        if (json && i > 0) buf_put_u8(text, ',');
        if (json) {
            put_node_json(text, n, alive, role);
        } else {
            put_node_plain(text, n, alive, role);
        }
    }
}

int command_dev_status(const struct options *o)
{
    struct buf text = { 0 };
    int status = load(o);

    if (status != 0) return status;
    if (o->json) {
        buf_put_bytes_raw(&text, BYTES_LIT("{\"nodes\":["));
    } else {
        buf_printf(&text, "%-3s %-9s %-16s %-16s %-8s %s\n", "id", "role", "client", "peer",
                   "pid", "page");
    }
    put_nodes(&text, o->json);
    if (o->json) buf_put_bytes_raw(&text, BYTES_LIT("]}\n"));
    return report_print(o->command, &text);
}

/* --- waiting --- */

/* The end of a server's log says why it does not serve. */
static void print_log_tail(const struct options *o, const struct dev_node *n)
{
    char path[PATH_MAX + 32], room[TAIL_BYTES + 1];
    size_t len;
    FILE *file;

    dev_node_log_path(&state, n, path);
    report_note(o->command, "last lines of %s:", path);
    file = fopen(path, "re");
    if (file == NULL) return;
    if (fseek(file, -TAIL_BYTES, SEEK_END) != 0) rewind(file);
    len = fread(room, 1, TAIL_BYTES, file);
    fclose(file);
    fwrite(room, 1, len, stderr);
    if (len > 0 && room[len - 1] != '\n') fputc('\n', stderr);
}

/* Somebody leads. The founder that joins last would refuse its clients for a moment yet. */
static void wait_for_followers(void)
{
    const uint64_t until = clock_now_ms() + LEADER_MS_MAX;

    for (unsigned i = 0; i < state.nodes_count; i++) {
        while (dev_node_is_alive(&state, &state.nodes[i]) && clock_now_ms() < until &&
               !dev_node_serves(&state, &state.nodes[i])) {
            usleep(LOOK_US);
        }
    }
}

/* Waits until `n` answers or, when it is NULL, until a leader serves; tells of a
 * failure. */
static int wait_until_serving(const struct options *o, const struct dev_node *n)
{
    const uint64_t until = clock_now_ms() + SERVE_MS_MAX;
    const unsigned first = n == NULL ? 0 : n->id - 1;
    const unsigned end = n == NULL ? state.nodes_count : n->id;

    while (clock_now_ms() < until) {
        for (unsigned i = first; i < end; i++) {
            struct probe p;

            if (!dev_node_is_alive(&state, &state.nodes[i])) {
                report_note(o->command, "server %u exited", i + 1);
                print_log_tail(o, &state.nodes[i]);
                return CLI_FAILED;
            }
            if (!dev_node_probe(&state, &state.nodes[i], &p)) continue;
            if (n != NULL) return 0;
            if (probe_find_leader(&p, 1) == 0 && dev_node_serves(&state, &state.nodes[i])) return 0;
        }
        usleep(LOOK_US);
    }
    report_note(o->command, "%s within %d s",
                n == NULL ? "no leader began to serve" : "the server did not respond",
                SERVE_MS_MAX / 1000);
    for (unsigned i = first; i < end; i++) print_log_tail(o, &state.nodes[i]);
    return n == NULL ? CLI_NO_QUORUM : CLI_UNREACHABLE;
}

static void stop_node(struct dev_node *n)
{
    dev_node_signal(&state, n, SIGTERM);
    dev_node_signal(&state, n, SIGCONT); /* a paused one hears no SIGTERM */
}

static void finish_node(struct dev_node *n, uint64_t limit_ms)
{
    if (!dev_node_wait_gone(&state, n, limit_ms)) {
        dev_node_signal(&state, n, SIGKILL);
        dev_node_wait_gone(&state, n, STOP_MS_MAX);
    }
    n->pid = 0;
}

static void stop_all(void)
{
    const uint64_t until = clock_now_ms() + STOP_MS_MAX;

    for (unsigned i = 0; i < state.nodes_count; i++) stop_node(&state.nodes[i]);
    for (unsigned i = 0; i < state.nodes_count; i++) {
        const uint64_t now = clock_now_ms();
        finish_node(&state.nodes[i], until > now ? until - now : 0);
    }
}

/* --- start --- */

/* Takes the flags behind "--" for every server. */
static int take_flags(const struct options *o)
{
    for (char **at = o->rest; *at != NULL; at++) {
        if (state.flags_count == DEV_FLAGS_MAX || strlen(*at) >= DEV_FLAG_BYTES_MAX ||
            strchr(*at, '\n') != NULL) {
            return report_usage(o->command,
                                "there are too many server flags after --, or one of "
                                "them is too long or contains a newline");
        }
        strcpy(state.flags[state.flags_count++], *at);
    }
    return 0;
}

enum { TLS_FLAG_BYTES = PATH_MAX + 32 };

static void secure_tls_flag(char flag[TLS_FLAG_BYTES])
{
    snprintf(flag, TLS_FLAG_BYTES, "--tls=%s/" CERT_SERVER, state.dir);
}

static int add_secure_flags(const struct options *o)
{
    char flag[TLS_FLAG_BYTES];

    secure_tls_flag(flag);
    if (state.flags_count + 2 > DEV_FLAGS_MAX || strlen(flag) >= DEV_FLAG_BYTES_MAX) {
        return report_usage(
            o->command, "there are too many flags after --, or the --dir path is too long");
    }
    if (!dev_state_has_flag(&state, "--access")) strcpy(state.flags[state.flags_count++], "--access=closed");
    strcpy(state.flags[state.flags_count++], flag);
    return 0;
}

/* Makes the keys of --secure in the cluster's directory. */
static int secure(const struct options *o)
{
    if (!options_given(o, FLAG_SECURE)) return 0;
    const int status = add_secure_flags(o);

    return status != 0 ? status : cert_make(o, state.dir, "dev", "localhost,127.0.0.1");
}

/* New server flags replace the saved ones, except those that --secure added. */
static int replace_flags(const struct options *o)
{
    char flag[TLS_FLAG_BYTES];

    secure_tls_flag(flag);
    const bool was_secure = dev_state_has_flag(&state, flag);

    if (options_given(o, FLAG_SECURE) && !was_secure) {
        return report_usage(o->command,
                            "the cluster in %s was created without --secure; choose another --dir",
                            dir_of(o));
    }
    if (o->rest[0] == NULL) return 0;
    state.flags_count = 0;
    const int status = take_flags(o);

    return status == 0 && was_secure && !dev_state_has_flag(&state, "--tls") ? add_secure_flags(o) : status;
}

/* The user of a cluster that was started with --secure: by the way that root has. */
static int let_in(const struct options *o)
{
    char servers[PATH_MAX + 64], path[PATH_MAX + 32];
    struct options add = { .command = o->command,
                           .servers = servers,
                           .timeout_ms = o->timeout_ms,
                           .given = FLAG_BIT(ADMIN) | FLAG_BIT(ACCESS_TO) | FLAG_BIT(QUIET),
                           .words = { DEV_USER },
                           .words_count = 1 };

    snprintf(path, sizeof path, "%s/" DEV_ACCESS, state.dir);
    add.text[FLAG_ACCESS_TO] = path;
    if (!options_given(o, FLAG_SECURE)) return 0;
    if (access(path, F_OK) != 0) {
        struct server server;

        dev_node_server(&state, &state.nodes[0], &server);
        snprintf(servers, sizeof servers, "%s", server.host);
        if (!server_is_path(&server)) {
            report_note(o->command,
                        "cannot create a user: the --dir path is too long for a Unix "
                        "socket; use a shorter path");
            return 0;
        }
        const int status = command_user_add(&add);

        if (status != CLI_OK) return status;
    }
    report_note(o->command,
                "clients need the cluster's access file: export TIDELOCK_ACCESS=%s", path);
    return 0;
}

static int make_cluster(const struct options *o)
{
    int status;
    int code =
        dev_state_new(&state, dir_of(o), (unsigned) options_number(o, FLAG_NODES, 3));

    if (code == ERR_IN_USE) {
        report_note(o->command,
                    "%s is not empty and contains no cluster; choose another --dir",
                    dir_of(o));
        return CLI_CONFLICT;
    }
    if (code != 0) return fail(o, code);
    status = take_flags(o);
    if (status == 0) status = secure(o);
    if (status != 0) return status;
    code = dev_state_pick_ports(&state);
    return code == 0 ? 0 : fail(o, code);
}

static int print_servers(const struct options *o)
{
    struct buf text = { 0 };

    if (o->json) buf_put_bytes_raw(&text, BYTES_LIT("{\"servers\":\""));
    for (unsigned i = 0; i < state.nodes_count; i++) {
        buf_printf(&text, "%s127.0.0.1:%u", i == 0 ? "" : ",", state.nodes[i].client_port);
    }
    if (o->json) {
        buf_put_text(&text, "\",\"admin_page\":");
        put_page(&text, &state.nodes[0], true);
        buf_put_u8(&text, '}');
    }
    buf_put_u8(&text, '\n');
    return report_print(o->command, &text);
}

/* Standard output is the value of TIDELOCK_SERVERS, so this goes to standard error. */
static int print_started(const struct options *o)
{
    const unsigned port = dev_state_admin_port(&state, &state.nodes[0]);

    if (!o->json && port != 0)
        report_note(o->command, "the admin page is at http://127.0.0.1:%u/", port);
    return print_servers(o);
}

/* A cluster that was stopped is started as it was. */
static int revive_cluster(const struct options *o)
{
    for (unsigned i = 0; i < state.nodes_count; i++) {
        if (!dev_node_is_alive(&state, &state.nodes[i])) continue;
        report_note(o->command,
                    "the cluster in %s is already running; its server addresses follow",
                    dir_of(o));
        return print_started(o) == 0 ? CLI_CONFLICT : CLI_FAILED;
    }
    if (options_number(o, FLAG_NODES, state.nodes_count) != state.nodes_count) {
        return report_usage(
            o->command,
            "the cluster in %s already has %u servers; omit --nodes, or choose "
            "another --dir",
            dir_of(o), state.nodes_count);
    }
    return dev_state_pick_ports(&state) == 0 ? replace_flags(o) : fail(o, ERR_IO);
}

static int start_all(const struct options *o)
{
    for (unsigned i = 0; i < state.nodes_count; i++) {
        /* One that was killed a moment ago may still hold its data directory. */
        (void) dev_node_wait_gone(&state, &state.nodes[i], PROBE_GONE_MS);
        if (dev_node_start(&state, &state.nodes[i]) == 0) continue;
        report_error(o->command, ERR_IO, strerror(errno));
        stop_all();
        return CLI_FAILED;
    }
    if (dev_state_save(&state) == 0) return 0;
    report_error(o->command, ERR_IO, strerror(errno));
    stop_all();
    return CLI_FAILED;
}

static int prepare(const struct options *o)
{
    const int code = dev_state_load(&state, dir_of(o));

    if (code == 0) return revive_cluster(o);
    if (code == ERR_NO_NODE) return make_cluster(o);
    return report_error(o->command, code, dir_of(o));
}

int command_dev_start(const struct options *o)
{
    int status, lock;

    errno = 0;
    status = prepare(o);
    if (status != 0) return status;
    trust();
    lock = dev_state_lock(state.dir);
    status = start_all(o);
    dev_state_unlock(lock);
    if (status != 0) return status;
    status = wait_until_serving(o, NULL);
    if (status == 0) wait_for_followers();
    if (status == 0) status = let_in(o);
    if (status == 0) return print_started(o);
    stop_all();
    state.flags_count = 0; /* they may be the reason: the next start brings its own */
    dev_state_save(&state);
    return status;
}

int command_dev_stop(const struct options *o)
{
    int status = load(o), lock;

    if (status != 0) return status;
    lock = dev_state_lock(state.dir);
    stop_all();
    if (dev_state_save(&state) != 0) status = fail(o, ERR_IO);
    dev_state_unlock(lock);
    return status;
}

/* --- one node --- */

/* Waits for an election to end, if one is on; NULL when none led in time. */
static struct dev_node *find_leader(void)
{
    const uint64_t until = clock_now_ms() + LEADER_MS_MAX;
    struct probe probes[DEV_NODES_MAX];

    do {
        for (unsigned i = 0; i < state.nodes_count; i++) {
            dev_node_probe(&state, &state.nodes[i], &probes[i]);
        }
        const int leader = probe_find_leader(probes, state.nodes_count);
        if (leader >= 0) return &state.nodes[leader];
        usleep(LOOK_US);
    } while (clock_now_ms() < until);
    return NULL;
}

/* Finds what --node names; returns 0 or the exit status of an error that was told. */
static int find_node(const struct options *o, struct dev_node **node)
{
    const char *text = options_text(o, FLAG_NODE, NULL);
    uint64_t id;

    if (text == NULL)
        return report_usage(o->command,
                            "no server specified; pass --node N or --node leader");
    if (options_read_number(text, 1, state.nodes_count, &id)) {
        *node = &state.nodes[id - 1];
        return 0;
    }
    if (strcmp(text, "leader") != 0) {
        return report_usage(o->command, "--node must be leader or 1 to %u, not '%s'",
                            state.nodes_count, text);
    }
    *node = find_leader();
    return *node != NULL ? 0
                         : report_error(o->command, ERR_NO_QUORUM, "no leader was elected");
}

/* Sends a signal to the server that --node names, which must run. */
static int signal_node(const struct options *o, int signo, struct dev_node **node)
{
    int status = load(o);

    if (status == 0) status = find_node(o, node);
    if (status != 0) return status;
    if (!dev_node_is_alive(&state, *node)) {
        report_note(o->command, "server %u is not running", (*node)->id);
        return CLI_NOT_FOUND;
    }
    dev_node_signal(&state, *node, signo);
    return 0;
}

int command_dev_kill(const struct options *o)
{
    struct dev_node *node;
    const int status = signal_node(o, SIGKILL, &node);

    if (status != 0) return status;
    if (dev_node_wait_gone(&state, node, STOP_MS_MAX)) return CLI_OK;
    report_note(o->command, "server %u did not exit in time", node->id);
    return CLI_FAILED;
}

int command_dev_pause(const struct options *o)
{
    struct dev_node *node;

    return signal_node(o, SIGSTOP, &node);
}

int command_dev_resume(const struct options *o)
{
    struct dev_node *node;

    return signal_node(o, SIGCONT, &node);
}

int command_dev_restart(const struct options *o)
{
    struct dev_node *node;
    int status = load(o), lock, code;

    if (status == 0) status = find_node(o, &node);
    if (status != 0) return status;
    stop_node(node);
    finish_node(node, STOP_MS_MAX);

    lock = dev_state_lock(state.dir);
    const unsigned id = node->id;
    status = load(o); /* another command may have changed other nodes meanwhile */
    code = status == 0 ? dev_node_start(&state, &state.nodes[id - 1]) : 0;
    if (status == 0 && code == 0) code = dev_state_save(&state);
    dev_state_unlock(lock);
    if (status != 0) return status;
    if (code != 0) return fail(o, code);
    return wait_until_serving(o, &state.nodes[id - 1]);
}

/* --- add --- */

/* The node that is to join: a new one, or the one that --node names and that does not run. */
static int choose_node(const struct options *o, struct dev_node **node)
{
    int code;

    if (options_given(o, FLAG_NODE)) {
        code = find_node(o, node);
        if (code != 0 || dev_node_wait_gone(&state, *node, PROBE_GONE_MS)) return code;
        report_note(o->command, "server %u is already running", (*node)->id);
        return CLI_CONFLICT;
    }
    if (state.nodes_count == DEV_NODES_MAX) {
        report_note(o->command, "a development cluster cannot have more than %d servers",
                    DEV_NODES_MAX);
        return CLI_CONFLICT;
    }
    *node = &state.nodes[state.nodes_count++];
    **node = (struct dev_node){ .id = state.nodes_count };
    code = dev_state_pick_ports(&state);
    return code == 0 ? 0 : fail(o, code);
}

/* The cluster is to give it the id under which it is known here. */
static int keep_place(const struct options *o, const struct dev_node *n)
{
    char peer[32], servers[512];
    struct options there = *o;

    dev_state_servers(&state, n->id, servers, sizeof servers);
    snprintf(peer, sizeof peer, "127.0.0.1:%u", n->peer_port);
    there.servers = servers;
    return member_keep_place(&there, peer, n->id);
}

static int add_node(const struct options *o, struct dev_node **node)
{
    int status = choose_node(o, node);

    if (status == 0) status = keep_place(o, *node);
    if (status != 0) return status;
    (*node)->joined = true;
    (*node)->rejoins = options_given(o, FLAG_NODE);
    (*node)->learner = options_given(o, FLAG_LEARNER);
    int code = dev_node_start(&state, *node);
    if (code == 0) code = dev_state_save(&state);
    return code == 0 ? 0 : fail(o, code);
}

int command_dev_add(const struct options *o)
{
    struct dev_node *node;
    int status, lock;

    errno = 0;
    status = load(o);
    if (status != 0) return status;
    lock = dev_state_lock(state.dir);
    status = load(o); /* as it is now that nobody else changes it */
    if (status == 0) status = add_node(o, &node);
    dev_state_unlock(lock);
    if (status == 0) status = wait_until_serving(o, node);
    return status == 0 ? print_servers(o) : status;
}
