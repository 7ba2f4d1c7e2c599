#include "core/server/setup/config_keys.h"

#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/suggest.h"
#include "core/base/escape.h"
#include "core/base/text.h"
#include "core/server/setup/config_values.h"

enum { AUDIT_HOURS_MAX = 8760 }; /* a year */

#define USER_SHARE_MAX (UINT64_C(1) << 40)

#define AT(field)                                                                          \
    .at = offsetof(struct config, field), .size = sizeof((struct config *) 0)->field

static bool set_sasl_superuser(struct config *c, const char *value)
{
    const size_t size = sizeof c->zookeeper_sasl_superuser;

    return value[0] != '\0' &&
           (size_t) snprintf(c->zookeeper_sasl_superuser, size, "%s", value) < size;
}

static const struct config_key keys[] = {
    { "dev", CONFIG_SWITCH,
      "Run a single server for development, with defaults for all required keys. "
      "Default: no",
      AT(dev) },
    { "id", CONFIG_NUMBER, "This server's member ID, as listed in `members`.",
      AT(id), .min = 1, .max = NODES_MAX },
    { "data", CONFIG_PARSED,
      "Directory for the transaction log and the state database. Required unless `dev` "
      "is set.", .set = config_set_data,
      .expected = "a directory", .explain = config_explain_data },
    { "cluster", CONFIG_PARSED,
      "Name of the cluster, the same on all servers. Default: tidelock",
      .set = config_set_cluster, .expected = "a name of at most 64 printable characters" },
    { "members", CONFIG_PARSED,
      "The servers that form a new cluster, each with its ID and its address for other "
      "servers. Default: this server only",
      .set = config_members_parse,
      .expected = "\"1=host:port,2=host:port,...\", with no repeated ID or address",
      .explain = config_explain_members },
    { "client", CONFIG_PARSED,
      "Address on which to listen for clients. Default: 127.0.0.1:7400", .set = config_set_client,
      .expected = "host:port, [v6]:port or unix:/path. For both a port and a socket, write "
                  "host:port,unix:/path" },
    { "client-mode", CONFIG_PARSED,
      "File permissions of the clients' Unix socket. Connecting needs write permission. "
      "Default: 660",
      .set = config_set_client_mode, .expected = "an octal file mode, such as 660" },
    { "admin", CONFIG_PARSED,
      "HTTP address for health probes, metrics and the admin page. With `tls`, it also "
      "serves HTTPS. If it is not set, there is no admin port when the default port is "
      "taken, or when `members` lists another server at a loopback address. An address "
      "beyond loopback requires `tls` or `access = open`. Default: 127.0.0.1:7402",
      .set = config_set_admin,
      .expected = "host:port, [v6]:port, unix:/path or off. For both a port and a socket, "
                  "write host:port,unix:/path" },
    { "admin-ui", CONFIG_PARSED,
      "Whether only this machine may open the admin page, or all that reach the admin "
      "port. With `access = closed`, users must also sign in. Default: loopback",
      .set = config_set_admin_inside, .expected = "loopback or all" },
    { "admin-data", CONFIG_SWITCH, "Let the admin page show the contents of nodes, in "
                                   "addition to their names and sizes. Default: no",
      AT(admin_data) },
    { "http-api", CONFIG_PARSED,
      "Who may use the HTTP API on the admin port: `all`, or nobody (`off`). `auto` means this "
      "machine, and with `access = closed` also authenticated users. Default: auto",
      .set = config_set_http_api, .expected = "auto, all or off" },
    { "zookeeper", CONFIG_PARSED,
      "Address on which to listen for ZooKeeper clients, usually with port 2181. "
      "Default: disabled",
      .set = config_set_zookeeper, .expected = "host:port or [v6]:port" },
    { "zookeeper-sasl-users", CONFIG_PARSED,
      "JAAS file whose `Server` section lists the SASL DIGEST-MD5 users of the ZooKeeper "
      "port. Changes apply without a restart. Default: disabled",
      .set = config_set_sasl_users, .expected = "the path of a JAAS file",
      .explain = config_explain_path },
    { "zookeeper-sasl-superuser", CONFIG_PARSED,
      "SASL user who bypasses all ZooKeeper ACLs, like ZooKeeper's zookeeper.superUser. "
      "Default: none",
      .set = set_sasl_superuser, .expected = "a user name" },
    { "zookeeper-require-sasl", CONFIG_SWITCH,
      "Disconnect a ZooKeeper client that sends a request before it has logged in with "
      "SASL, like ZooKeeper's sessionRequireClientSASLAuth. Default: no",
      AT(zookeeper_require_sasl) },
    { "zookeeper-container-delay-ms", CONFIG_NUMBER,
      "How long a ZooKeeper client's container node stays after it has lost its last child, "
      "like ZooKeeper's znode.container.checkIntervalMs. The leader's setting applies. "
      "Default: 60000",
      AT(zookeeper_container_delay_ms), .min = 1, .max = CONFIG_CONTAINER_DELAY_MS },
    { "zookeeper-read-only", CONFIG_SWITCH,
      "Without a quorum, serve possibly stale reads to ZooKeeper clients that allow "
      "read-only mode, like ZooKeeper's readonlymode.enabled. Default: no",
      AT(zookeeper_read_only) },
    { "zookeeper-session-min-ms", CONFIG_NUMBER,
      "Shortest session timeout that a ZooKeeper client gets, like ZooKeeper's "
      "minSessionTimeout. Default: 4000",
      AT(zookeeper_timeout_min_ms), .min = 2 * SESSION_TIMEOUT_MIN_MS,
      .max = SESSION_TIMEOUT_MAX_MS },
    { "zookeeper-session-max-ms", CONFIG_NUMBER,
      "Longest session timeout that a ZooKeeper client gets, like ZooKeeper's "
      "maxSessionTimeout. Default: 40000",
      AT(zookeeper_timeout_max_ms), .min = 2 * SESSION_TIMEOUT_MIN_MS,
      .max = SESSION_TIMEOUT_MAX_MS },
    { "zookeeper-watches-max", CONFIG_NUMBER,
      "Maximum number of watches that one ZooKeeper connection may set. All ZooKeeper "
      "connections together may set twice this number, or 1,000,000 if that is more. "
      "Default: 500000",
      AT(zookeeper_watches_max), .min = 1, .max = 50000000 },
    { "advertise", CONFIG_PARSED,
      "Address that clients are told to use for this server. Default: the value of "
      "`client`",
      .set = config_set_advertise, .expected = "host:port or [v6]:port" },
    { "peer", CONFIG_PARSED,
      "Address on which to listen for other servers. Default: this server's address in "
      "`members`",
      .set = config_set_peer, .expected = "host:port or [v6]:port" },
    { "advertise-peer", CONFIG_PARSED,
      "Address that other servers use to reach this server. Default: the value of `peer` "
      "if set, otherwise this server's address in `members`",
      .set = config_set_advertise_peer, .expected = "host:port or [v6]:port" },
    { "join", CONFIG_PARSED,
      "Join an existing cluster on the first start. Ignored once this server is a "
      "member.",
      .set = config_set_join,
      .expected = "the client addresses of running servers, as \"host:port,...\"" },
    { "bootstrap", CONFIG_PARSED,
      "What a server does when its data directory is empty. `new`: create a cluster from "
      "the servers in `members`, after `tidelock init`. `auto`: the same, but join their "
      "cluster if they have one. With `auto`, you may omit `id` if the host name ends in a "
      "hyphen and a number. The ID is then that number plus 1, so the host tidelock-0 "
      "gets ID 1. Default: new",
      .set = config_set_bootstrap, .expected = "new or auto" },
    { "learner", CONFIG_SWITCH,
      "Join the cluster as a learner, which replicates the data but does not vote. "
      "Requires `join`. Default: no",
      AT(learner) },
    { "rejoin", CONFIG_SWITCH,
      "Join the cluster again as a new member. The server moves its old data into a "
      "subdirectory of the data directory, but keeps it in place while the cluster has "
      "no quorum. Requires `join`. Default: no",
      AT(rejoin) },
    { "force-new-cluster", CONFIG_SWITCH,
      "Serve although another cluster with this name may exist. Use it for one start, when "
      "the server's log asks for it, and then remove it. Default: no",
      AT(force_new_cluster) },
    { "tree-nodes-max", CONFIG_NUMBER,
      "Maximum number of nodes in the tree; 0 means no limit. The leader's value "
      "applies, so set it on all servers. Default: 50000000",
      AT(tree_nodes_max), .max = UINT64_C(1) << 40 },
    { "tree-bytes-max", CONFIG_NUMBER,
      "Maximum total size of all node data; 0 means no limit. The leader's value "
      "applies, so set it on all servers. Default: 16 GiB",
      AT(tree_bytes_max), .max = UINT64_C(1) << 50 },
    { "user-connections-max", CONFIG_NUMBER,
      "Maximum number of connections per user on this server. The value 0 means no "
      "limit. The limit applies only with `access = closed`. Administrators are exempt. "
      "Default: 5000, or half of the server's connection limit if that is lower",
      AT(user_max[SHARE_CONNECTIONS]), .max = USER_SHARE_MAX },
    { "user-sessions-max", CONFIG_NUMBER,
      "Maximum number of sessions per user. Set the same value on all servers, because "
      "the current leader's value applies. The value 0 means no limit. The limit applies "
      "only with `access = closed`. Administrators are exempt. Default: 30000",
      AT(user_max[SHARE_SESSIONS]), .max = USER_SHARE_MAX },
    { "user-watches-max", CONFIG_NUMBER,
      "Maximum number of watches per user on this server. The value 0 means no limit. "
      "The limit applies only with `access = closed`. Administrators are exempt. "
      "Default: 250000",
      AT(user_max[SHARE_WATCHES]), .max = USER_SHARE_MAX },
    { "user-waiting-calls-max", CONFIG_NUMBER,
      "Maximum number of waiting recipe calls per user, such as calls that wait for a "
      "lock. The value 0 means no limit. The limit applies only with `access = closed`. "
      "Administrators are exempt. Default: 16384",
      AT(user_max[SHARE_WAITING_CALLS]), .max = USER_SHARE_MAX },
    { "user-waiting-bytes-max", CONFIG_NUMBER,
      "Maximum total size, in bytes, of one user's waiting recipe calls, such as calls "
      "that wait for a lock. The value 0 means no limit. The limit applies only with "
      "`access = closed`. Administrators are exempt. Default: 16 MiB",
      AT(user_max[SHARE_WAITING_BYTES]), .max = USER_SHARE_MAX },
    { "user-result-bytes-max", CONFIG_NUMBER,
      "Maximum total size of the write responses that the cluster keeps for one user. "
      "The cluster keeps each response until the client library confirms that it "
      "arrived. Set the same value on all servers, because the current leader's value "
      "applies. The value 0 means no limit. The limit applies only with `access = "
      "closed`. Administrators are exempt. Default: 32 MiB",
      AT(user_max[SHARE_RESULT_BYTES]), .max = USER_SHARE_MAX },
    { "user-requests-max", CONFIG_NUMBER,
      "Maximum number of requests in flight per user on this server. The value 0 means "
      "no limit. The limit applies only with `access = closed`. Administrators are "
      "exempt. Default: 8192",
      AT(user_max[SHARE_REQUESTS]), .max = USER_SHARE_MAX },
    { "user-request-bytes-max", CONFIG_NUMBER,
      "Maximum total size of a user's requests in flight on this server. The value 0 "
      "means no limit. The limit applies only with `access = closed`. Administrators are "
      "exempt. Default: 1 MiB",
      AT(user_max[SHARE_REQUEST_BYTES]), .max = USER_SHARE_MAX },
    { "user-output-bytes-max", CONFIG_NUMBER,
      "Maximum size of this server's output buffers, per user. The buffers hold "
      "responses that the user's clients have not read yet. The value 0 means no limit. "
      "The limit applies only with `access = closed`. Administrators are exempt. "
      "Default: 64 MiB",
      AT(user_max[SHARE_OUTPUT_BYTES]), .max = USER_SHARE_MAX },
    { "user-bindings-max", CONFIG_NUMBER,
      "Maximum number of triggers, timers and migrations that one user's recipes may "
      "declare in total. The value 0 means no limit. The limit applies only with `access "
      "= closed`. Default: 256",
      AT(user_max[SHARE_BINDINGS]), .max = USER_SHARE_MAX },
    { "user-requests-per-second", CONFIG_NUMBER,
      "Maximum request rate per user on this server. The value 0 means no limit. The "
      "limit applies only with `access = closed`. Administrators are exempt. Default: "
      "200000",
      AT(user_max[SHARE_RATE]), .max = USER_SHARE_MAX },
    { "user-work-percent", CONFIG_NUMBER,
      "Maximum percentage of this server's time that one user may consume while other "
      "users are active. The value 0 means no limit. The limit applies only with `access "
      "= closed`. Administrators are exempt. Default: 50",
      AT(user_max[SHARE_WORK]), .max = 100 },
    { "log-segment-bytes", CONFIG_NUMBER,
      "Size of each file of the transaction log (the Paxos log). Default: 64 MiB",
      AT(log_segment_bytes), .min = 64u << 10, .max = 1u << 30 },
    { "log-keep-bytes", CONFIG_NUMBER,
      "Size of the past changes that the log keeps, from which lagging servers catch up "
      "and watches resume. Default: 128 MiB",
      AT(log_keep_bytes), .min = 64u << 10, .max = UINT64_C(1) << 40 },
    { "history-bytes-max", CONFIG_NUMBER,
      "Size limit of the node history, which also never takes more than an eighth of the free "
      "disk space. 0 turns the history off and deletes it. Default: 1 GiB",
      AT(history_bytes_max), .max = UINT64_C(16) << 30 },
    { "history-hours", CONFIG_NUMBER, "How long the node history keeps a change. Default: 720",
      AT(history_hours), .min = 1, .max = 24 * 3660 },
    { "cache-bytes", CONFIG_NUMBER, "Size of the in-memory node cache. Default: 64 MiB",
      AT(cache_bytes), .min = 1u << 20, .max = UINT64_C(1) << 40 },
    { "recipe-cache-bytes", CONFIG_NUMBER,
      "Size of the in-memory cache of compiled recipes. Default: 256 MiB",
      AT(recipe_cache_bytes), .min = 1u << 20, .max = UINT64_C(1) << 40 },
    { "archive", CONFIG_PARSED,
      "Directory to which the server copies its log every minute, for point-in-time "
      "recovery. Default: disabled",
      .set = config_set_archive, .expected = "a directory", .explain = config_explain_path },
    { "archive-bytes-max", CONFIG_NUMBER,
      "Size limit of the archive. The server deletes the oldest archive files at this limit, "
      "and whenever their disk runs short of space. Default: half of the archive's file system",
      AT(archive_bytes_max), .min = 1u << 20, .max = UINT64_C(1) << 50 },
    { "scrub-interval", CONFIG_NUMBER,
      "Hours between scrubs, which verify the checksum of the whole state database; 0 "
      "disables them. Default: 24",
      AT(audit_hours), .max = AUDIT_HOURS_MAX },
    { "heartbeat-ms", CONFIG_NUMBER,
      "Interval between the leader's heartbeats. Default: 50", AT(heartbeat_ms), .min = 10,
      .max = 10000 },
    { "election-min-ms", CONFIG_NUMBER,
      "Minimum time without a heartbeat before a server starts an election. At least "
      "three times `heartbeat-ms`. Default: 150",
      AT(election_min_ms), .min = 30, .max = 60000 },
    { "election-max-ms", CONFIG_NUMBER,
      "Maximum time without a heartbeat before a server starts an election. Each "
      "election timeout is chosen at random between `election-min-ms` and this value. "
      "Default: 300",
      AT(election_max_ms), .min = 30, .max = 60000 },
    { "lease-ms", CONFIG_NUMBER,
      "How long the leader may serve linearizable reads on its own after a quorum has "
      "confirmed it; 0 disables this lease. Must be below `election-min-ms`. If a "
      "server's clock stops or drifts, reads may be stale. Default: 0",
      AT(lease_ms), .max = LEASE_MS_MAX },
    { "zone", CONFIG_PARSED,
      "This server's availability zone or data center. If all servers have the same "
      "zone, clients do not look for the nearest. Default: none",
      .set = config_set_zone, .expected = "a name of at most 63 characters (letters, digits, "
                                   "dots, hyphens and underscores)" },
    { "lead-priority", CONFIG_NUMBER,
      "A voter with a higher priority than the leader takes over after it has been up to "
      "date for 10 seconds. Default: 0",
      AT(placement.lead_priority), .max = LEAD_PRIORITY_MAX },
    { "tls", CONFIG_PARSED,
      "Enables TLS. List the PEM files that contain this server's private key, its "
      "certificate and the CA certificate. A file from `tidelock cert new` contains all "
      "three. Default: disabled",
      .set = config_set_tls,
      .expected = "one or more full paths of PEM files, separated by commas",
      .explain = config_explain_path },
    { "tls-peers", CONFIG_PARSED,
      "With your own CA: the DNS names (such as `*.tidelock.svc`), IP addresses or URIs "
      "that mark a certificate as a server's. Requires `tls`.",
      .set = config_set_tls_peers, .expected = "names separated by commas" },
    { "access", CONFIG_PARSED,
      "Whether the server enforces permissions. `open`: allow every request. `closed`: "
      "require TLS and enforce permissions. `permissive`: allow every request, with or "
      "without TLS, but record those that `closed` would deny. Default: closed if `tls` "
      "is set. Without `tls`, the server is open, and listens beyond loopback only if "
      "you set `open`",
      .set = config_set_access, .expected = "open, permissive or closed" },
    { "audit", CONFIG_PARSED,
      "Which events go into the audit log. `admin`: logins, denied requests and "
      "administrative actions. `writes`: those events, plus every write. With `access = "
      "open`, only writes can be recorded. The log is in the data directory, under "
      "`audit`. Default: admin",
      .set = config_set_audit, .expected = "admin or writes" },
    { "suspend-background-work", CONFIG_SWITCH,
      "For repairs: while this server leads, no session or node expires, and no timer or "
      "data migration runs. Clients are still served. Set it on all servers, delete the "
      "data that causes trouble, and restart the servers without it. Default: no",
      AT(suspend_background_work) },
    { "log-level", CONFIG_PARSED,
      "Lowest severity of the messages that the server logs. Default: info",
      .set = config_set_log_level, .expected = "error, warn, info or debug" },
};

enum { KEYS_COUNT = sizeof keys / sizeof keys[0] };
static_assert(KEYS_COUNT <= 64, "struct source of config.c has a bit for each");

unsigned config_key_index(const struct config_key *k)
{
    return (unsigned) (k - keys);
}

const struct config_key *config_key_at(unsigned index)
{
    return index < KEYS_COUNT ? &keys[index] : NULL;
}

const struct config_key *config_key_find(const char *name)
{
    for (size_t i = 0; i < KEYS_COUNT; i++) {
        if (strcmp(name, keys[i].name) == 0) return &keys[i];
    }
    return NULL;
}

const char *config_key_nearest(const char *name)
{
    name += strspn(name, "-");
    if (strcmp(name, "region") == 0 || strcmp(name, "datacenter") == 0) return "zone";
    if (strcmp(name, "priority") == 0) return "lead-priority";
    struct suggest n = suggest_of(name);

    for (size_t i = 0; i < KEYS_COUNT; i++) suggest_try(&n, keys[i].name);
    return n.word;
}

static bool is_named_with(const struct config_key *k, const char *word)
{
    return strstr(k->name, word) != NULL;
}

/* "50 ms", "7 d", "64M" and "64 MiB", where the key's name says what is counted. MB is
 * either of two. */
static bool number_with_unit(const struct config_key *k, const char *value,
                             uint64_t *number)
{
    static const struct {
        const char *counted, *name;
        uint64_t factor;
    } units[] = { { "ms", "ms", 1 },          { "ms", "s", 1000 },
                  { "bytes", "K", 1u << 10 }, { "bytes", "KiB", 1u << 10 },
                  { "bytes", "M", 1u << 20 }, { "bytes", "MiB", 1u << 20 },
                  { "bytes", "G", 1u << 30 }, { "bytes", "GiB", 1u << 30 },
                  { "bytes", "Ki", 1u << 10 }, { "bytes", "Mi", 1u << 20 },
                  { "bytes", "Gi", 1u << 30 },
                  { "scrub", "h", 1 },        { "scrub", "d", 24 } };
    const size_t digits = strspn(value, "0123456789");
    const char *unit = value + digits + strspn(value + digits, " ");
    char text[24];

    if (*unit == '\0' || digits >= sizeof text)
        return config_number_parse(value, k->min, k->max, number);
    snprintf(text, sizeof text, "%.*s", (int) digits, value);
    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++) {
        if (!is_named_with(k, units[i].counted) || strcmp(unit, units[i].name) != 0)
            continue;
        if (!config_number_parse(text, 0, k->max / units[i].factor, number)) return false;
        *number *= units[i].factor;
        return *number >= k->min;
    }
    return false;
}

static bool set_switch(bool *field, const char *value)
{
    static const char *const words[][2] = { { "true", "false" },
                                            { "yes", "no" },
                                            { "on", "off" } };

    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        *field = strcasecmp(value, words[i][0]) == 0;
        if (*field || strcasecmp(value, words[i][1]) == 0) return true;
    }
    return false;
}

bool config_is_switched(const char *value)
{
    bool unused;

    return set_switch(&unused, value);
}

static bool set_number(const struct config_key *k, struct config *c, const char *value)
{
    uint64_t number;

    if (!number_with_unit(k, value, &number)) return false;
    if (k->size == sizeof(uint32_t)) {
        *(uint32_t *) ((char *) c + k->at) = (uint32_t) number;
    } else {
        *(uint64_t *) ((char *) c + k->at) = number;
    }
    return true;
}

bool config_key_set(const struct config_key *k, struct config *c, const char *value)
{
    switch (k->kind) {
    case CONFIG_NUMBER:
        return set_number(k, c, value);
    case CONFIG_SWITCH:
        return set_switch((bool *) ((char *) c + k->at), value);
    case CONFIG_PARSED:
        return k->set(c, value);
    }
    return false;
}

static const char *units_advice(const struct config_key *k)
{
    if (is_named_with(k, "bytes"))
        return "; the optional unit is K, M, G, KiB, MiB or GiB, as in 64M";
    if (is_named_with(k, "ms")) return "; the optional unit is ms or s";
    return is_named_with(k, "scrub") ? "; the optional unit is h or d" : "";
}

void config_key_mistake(const struct config_key *k, const char *value,
                        char text[CONFIG_EXPECTED_MAX])
{
    switch (k->kind) {
    case CONFIG_NUMBER:
        snprintf(text, CONFIG_EXPECTED_MAX, "must be a number from %llu to %llu%s", (unsigned long long) k->min, (unsigned long long) k->max, units_advice(k));
        break;
    case CONFIG_SWITCH:
        snprintf(text, CONFIG_EXPECTED_MAX, "must be true or false");
        break;
    case CONFIG_PARSED:
        snprintf(text, CONFIG_EXPECTED_MAX, "must be %s", k->expected);
        if (k->explain != NULL) k->explain(value, text);
        break;
    }
}

enum { HELP_INDENT = 29, HELP_WIDTH = 70 };

/* Appends `text` in lines of up to HELP_WIDTH characters. The first follows `label`. */
static void put_wrapped(struct buf *out, const char *label, const char *text)
{
    char line[HELP_INDENT + HELP_WIDTH + 64];

    for (; *text != '\0'; label = "") {
        size_t len = strlen(text);

        if (len > HELP_WIDTH) {
            for (len = HELP_WIDTH; len > 1 && text[len] != ' ';) len--;
        }
        snprintf(line, sizeof line, "%-*s %.*s\n", HELP_INDENT - 1, label, (int) len, text);
        buf_put_bytes_raw(out, bytes_str(line));
        text += len + (text[len] == ' ');
    }
}

void config_print_keys(struct buf *out)
{
    char text[64];

    for (size_t i = 0; i < KEYS_COUNT; i++) {
        snprintf(text, sizeof text, "  --%s", keys[i].name);
        put_wrapped(out, text, keys[i].help);
    }
}
