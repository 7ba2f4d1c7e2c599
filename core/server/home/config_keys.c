#include "core/server/home/config_keys.h"

#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "core/base/nearest.h"
#include "core/base/visible.h"

enum { CONFIG_WORD_MAX = ADDRESS_TEXT_MAX + 8 }; /* "16=host:port" */

/* --- values --- */

/* The blank without a break comes along with what is copied from a page. */
static const char UNBREAKABLE[] = "\xc2\xa0";

static size_t blank_at_end(const char *text, size_t len)
{
    if (len >= 2 && memcmp(text + len - 2, UNBREAKABLE, 2) == 0) return 2;
    return len > 0 && strchr(" \t\r\n", text[len - 1]) != NULL ? 1 : 0;
}

char *config_trim(char *text)
{
    size_t blank;

    while (*text == ' ' || *text == '\t' || strncmp(text, UNBREAKABLE, 2) == 0) {
        text += *text == UNBREAKABLE[0] ? 2 : 1;
    }
    size_t len = strlen(text);

    while ((blank = blank_at_end(text, len)) > 0) len -= blank;
    text[len] = '\0';
    return text;
}

static bool number_parse(const char *value, uint64_t min, uint64_t max, uint64_t *out)
{
    char *end;

    if (*value < '0' || *value > '9') return false;
    errno = 0;
    unsigned long long v = strtoull(value, &end, 10);
    if (errno != 0 || *end != '\0' || v < min || v > max) return false;
    *out = v;
    return true;
}

static bool set_text(const char *value, char *out, size_t size)
{
    if (*value == '\0' || strlen(value) >= size) return false;
    strcpy(out, value);
    return true;
}

/* What a shell would have put in its place. A directory that is there is meant. */
static bool is_unexpanded(const char *value)
{
    struct stat folder;

    return (value[0] == '~' || strchr(value, '$') != NULL) && stat(value, &folder) != 0;
}

/* As other servers' files have it at the end of a line. */
static bool is_ended(const char *value)
{
    struct stat folder;

    return value[0] != '\0' && value[strlen(value) - 1] == ';' && stat(value, &folder) != 0;
}

static bool set_data(struct config *c, const char *value)
{
    return !is_unexpanded(value) && !is_ended(value) &&
           set_text(value, c->data, sizeof c->data);
}

static bool set_archive(struct config *c, const char *value)
{
    return !is_unexpanded(value) && set_text(value, c->archive, sizeof c->archive);
}

static void explain_path(const char *value, char text[CONFIG_EXPECTED_MAX])
{
    if (!is_unexpanded(value)) return;
    snprintf(text, CONFIG_EXPECTED_MAX,
             "is %.100s, and neither ~ nor $ is expanded here: write the whole path",
             value);
}

static void explain_data(const char *value, char text[CONFIG_EXPECTED_MAX])
{
    if (is_ended(value)) {
        snprintf(text, CONFIG_EXPECTED_MAX, "is %.100s: lines end without a semicolon here",
                 value);
    }
    explain_path(value, text);
}

static bool set_cluster(struct config *c, const char *value)
{
    for (const char *at = value; *at != '\0'; at++) {
        if (*at <= ' ' || *at > '~') return false;
    }
    c->cluster_given = true;
    return set_text(value, c->cluster, sizeof c->cluster);
}

/* "unix:/path", without blanks, so that it can stand in a list of servers. */
static bool path_parse(const char *text, char path[LISTENER_PATH_MAX])
{
    if (strncmp(text, "unix:/", 6) != 0 || strpbrk(text, " \t") != NULL) return false;
    return set_text(text + 5, path, LISTENER_PATH_MAX);
}

/* One address, one Unix socket, or both. */
static bool set_places(const char *value, struct address *address,
                       char path[LISTENER_PATH_MAX])
{
    char text[ADDRESS_TEXT_MAX + LISTENER_PATH_MAX + 8];

    memset(address, 0, sizeof *address);
    path[0] = '\0';
    if (!set_text(value, text, sizeof text)) return false;
    for (char *at = text, *comma; at != NULL; at = comma) {
        comma = strchr(at, ',');
        if (comma != NULL) *comma++ = '\0';
        at = config_trim(at);
        if (*at == '\0') continue;
        const bool is_path = strncmp(at, "unix:", 5) == 0;
        const bool given = is_path ? path[0] != '\0' : address_given(address);

        if (given) return false;
        if (is_path ? !path_parse(at, path) : address_parse(at, address) != 0) return false;
    }
    return path[0] != '\0' || address_given(address);
}

static bool set_client(struct config *c, const char *value)
{
    return set_places(value, &c->client, c->client_path);
}

static bool set_admin(struct config *c, const char *value)
{
    c->admin_given = true;
    if (strcmp(value, "off") != 0) return set_places(value, &c->admin, c->admin_path);
    c->admin = (struct address){ 0 };
    c->admin_path[0] = '\0';
    return true;
}

static bool set_admin_inside(struct config *c, const char *value)
{
    c->admin_inside_all = strcmp(value, "all") == 0;
    return c->admin_inside_all || strcmp(value, "loopback") == 0;
}

static bool set_zookeeper(struct config *c, const char *value)
{
    return address_parse(value, &c->zookeeper) == 0;
}

static bool set_client_mode(struct config *c, const char *value)
{
    char *end;
    const unsigned long mode = strtoul(value, &end, 8);

    if (*value < '0' || *value > '7' || *end != '\0' || mode > 0777) return false;
    c->client_mode = (uint32_t) mode;
    return true;
}

static bool set_advertise(struct config *c, const char *value)
{
    return address_parse_or(value, ADDRESS_CLIENT_PORT, &c->advertise) == 0 &&
           c->advertise.port != 0;
}

static bool set_peer(struct config *c, const char *value)
{
    return address_parse_or(value, ADDRESS_PEER_PORT, &c->peer) == 0 && c->peer.port != 0;
}

static bool set_advertise_peer(struct config *c, const char *value)
{
    return address_parse_or(value, ADDRESS_PEER_PORT, &c->advertise_peer) == 0 &&
           c->advertise_peer.port != 0 && !address_is_everywhere(&c->advertise_peer);
}

/* --- lists --- */

/* The next word of a list, copied; empty at its end. False: it is too long. */
static bool word_next(const char **at, char word[CONFIG_WORD_MAX])
{
    static const char between[] = ", \t\r\n";
    size_t len;

    *at += strspn(*at, between);
    len = strcspn(*at, between);
    if (len >= CONFIG_WORD_MAX) return false;
    memcpy(word, *at, len);
    word[len] = '\0';
    *at += len;
    return true;
}

/* The next member, as "id=host:port"; blanks around the equals sign are passed over. */
static bool member_next(const char **at, char entry[CONFIG_WORD_MAX])
{
    char rest[CONFIG_WORD_MAX];

    if (!word_next(at, entry)) return false;
    while (entry[0] != '\0' && entry[strlen(entry) - 1] == '=') {
        if (!word_next(at, rest) || rest[0] == '\0') return false;
        if (strlen(entry) + strlen(rest) >= CONFIG_WORD_MAX) return false;
        strcat(entry, rest);
    }
    const char *next = *at + strspn(*at, " \t");

    if (strchr(entry, '=') != NULL || *next != '=') return true;
    *at = next + 1;
    if (!word_next(at, rest) || strlen(entry) + strlen(rest) + 1 >= CONFIG_WORD_MAX) {
        return false;
    }
    strcat(strcat(entry, "="), rest);
    return true;
}

/* One "id=host:port"; an id or an address named twice is a slip that would cost a quorum.
 */
static bool member_set(struct config *c, char *entry)
{
    struct address address;
    char *equals = strchr(entry, '=');
    uint64_t id;

    if (equals == NULL) return false;
    *equals = '\0';
    const bool sound =
        number_parse(entry, 1, NODES_MAX, &id) && !address_given(&c->members[id - 1]) &&
        address_parse_or(equals + 1, ADDRESS_PEER_PORT, &address) == 0 && address.port != 0;

    *equals = '=';
    for (uint32_t i = 0; sound && i < NODES_MAX; i++) {
        if (address_equal(&c->members[i], &address)) return false;
    }
    if (!sound) return false;
    c->members[id - 1] = address;
    c->members_count++;
    return true;
}

/* `entry` is the one that is wrong when it returns false. */
static bool members_read(struct config *c, const char *value, char entry[CONFIG_WORD_MAX])
{
    memset(c->members, 0, sizeof c->members);
    c->members_count = 0;
    c->members_given = true;
    for (;;) {
        if (!member_next(&value, entry)) return false;
        if (entry[0] == '\0') return c->members_count > 0;
        if (!member_set(c, entry)) return false;
    }
}

bool config_members_parse(struct config *c, const char *value)
{
    char entry[CONFIG_WORD_MAX];

    return members_read(c, value, entry);
}

static void explain_members(const char *value, char text[CONFIG_EXPECTED_MAX])
{
    char entry[CONFIG_WORD_MAX];
    struct config *c = mem_zalloc(sizeof *c);
    uint32_t count = 0;

    const bool sound = members_read(c, value, entry);
    const struct visible wrong = visible_of(bytes_str(entry));

    free(c);
    for (const char *at = value; (at = strchr(at, '=')) != NULL; at++) count++;
    if (!sound && count > NODES_MAX) {
        snprintf(
            text, CONFIG_EXPECTED_MAX,
            "names %u servers, and a cluster has %u at most: three or five are usual, and "
            "any number of clients use them",
            (unsigned) count, (unsigned) NODES_MAX);
    } else if (!sound && entry[0] != '\0') {
        snprintf(text + strlen(text), CONFIG_EXPECTED_MAX - strlen(text), ", not '%.100s'",
                 wrong.text);
    }
}

static bool set_join(struct config *c, const char *value)
{
    char word[CONFIG_WORD_MAX], text[ADDRESS_TEXT_MAX];
    struct address address;
    size_t len = 0;

    c->join[0] = '\0';
    while (word_next(&value, word)) {
        if (word[0] == '\0') return len > 0;
        if (address_parse_or(word, ADDRESS_CLIENT_PORT, &address) != 0) return false;
        if (address.port == 0) return false;
        address_format(&address, text);
        if (len + strlen(text) + 1 >= sizeof c->join) return false;
        len += (size_t) snprintf(c->join + len, sizeof c->join - len, "%s%s",
                                 len > 0 ? "," : "", text);
    }
    return false;
}

static bool set_tls(struct config *c, const char *value)
{
    return !is_unexpanded(value) && set_text(value, c->tls, sizeof c->tls);
}

static bool set_tls_peers(struct config *c, const char *value)
{
    return set_text(value, c->tls_peers, sizeof c->tls_peers);
}

static bool set_access(struct config *c, const char *value)
{
    static const char *const names[] = { "open", "watch", "closed" };

    for (unsigned i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (strcasecmp(value, names[i]) != 0) continue;
        c->access = (enum access_mode) i;
        c->access_given = true;
        c->is_watching = c->access == ACCESS_WATCH;
        return true;
    }
    return false;
}

static bool set_audit(struct config *c, const char *value)
{
    c->audit_writes = strcasecmp(value, "writes") == 0;
    return c->audit_writes || strcasecmp(value, "admin") == 0;
}

static bool set_log_level(struct config *c, const char *value)
{
    static const char *const names[] = { "error", "warn", "info", "debug" };

    for (unsigned i = 0; i < 4; i++) {
        if (strcasecmp(value, names[i]) != 0) continue;
        c->log_level = (enum log_level) i;
        return true;
    }
    return false;
}

/* --- the table --- */

enum { AUDIT_HOURS_MAX = 8760 }; /* a year */

#define USER_SHARE_MAX (UINT64_C(1) << 40)

#define AT(field)                                                                          \
    .at = offsetof(struct config, field), .size = sizeof((struct config *) 0)->field

static const struct config_key keys[] = {
    { "dev", CONFIG_SWITCH, "one server, nothing to configure; as a flag it takes no value",
      AT(dev) },
    { "id", CONFIG_NUMBER, "which member this server is", AT(id), .min = 1,
      .max = NODES_MAX },
    { "data", CONFIG_PARSED, "where log and state are kept", .set = set_data,
      .expected = "a directory", .explain = explain_data },
    { "cluster", CONFIG_PARSED, "the cluster's name [tidelock]", .set = set_cluster,
      .expected = "a name of at most 64 printable characters" },
    { "members", CONFIG_PARSED, "every server's peer address; without it: one server",
      .set = config_members_parse,
      .expected = "\"1=host:port,2=host:port,...\", each id and address once",
      .explain = explain_members },
    { "client", CONFIG_PARSED, "listen for clients [127.0.0.1:7400]", .set = set_client,
      .expected = "host:port, [v6]:port, unix:/path, or one of each with a comma" },
    { "client-mode", CONFIG_PARSED,
      "who may connect to the Unix socket of client: whoever may write to it [660]",
      .set = set_client_mode, .expected = "permissions as chmod has them, such as 660" },
    { "admin", CONFIG_PARSED,
      "listen for probes and metrics, over HTTP; off: nowhere "
      "[127.0.0.1:7402, if free and no other member is on this machine]",
      .set = set_admin,
      .expected = "host:port, [v6]:port, unix:/path, one of each with a comma, or off" },
    { "admin-inside", CONFIG_PARSED,
      "who may see the admin page: loopback, or all who reach the port [loopback]",
      .set = set_admin_inside, .expected = "loopback or all" },
    { "admin-data", CONFIG_SWITCH, "the admin page shows what nodes hold [no]",
      AT(admin_data) },
    { "zookeeper", CONFIG_PARSED, "listen for ZooKeeper's clients, usually at port 2181",
      .set = set_zookeeper, .expected = "host:port or [v6]:port" },
    { "advertise", CONFIG_PARSED, "the address that clients are told [client's]",
      .set = set_advertise, .expected = "host:port or [v6]:port" },
    { "peer", CONFIG_PARSED,
      "listen for servers [as in members]; others find this one there", .set = set_peer,
      .expected = "host:port or [v6]:port" },
    { "advertise-peer", CONFIG_PARSED,
      "where other servers find this one [as peer, or in members]",
      .set = set_advertise_peer, .expected = "host:port or [v6]:port" },
    { "join", CONFIG_PARSED,
      "first start: become a member of that cluster; later it counts no more",
      .set = set_join,
      .expected = "\"host:port,...\", where servers of a cluster serve clients" },
    { "found-or-join", CONFIG_SWITCH,
      "with id and members: an empty directory founds the cluster, or joins it if it is "
      "there",
      AT(found_or_join) },
    { "learner", CONFIG_SWITCH, "with join: never to vote; takes no value", AT(learner) },
    { "rejoin", CONFIG_SWITCH,
      "with join: set aside what is in the data directory; takes no value", AT(rejoin) },
    { "tree-nodes-max", CONFIG_NUMBER,
      "nodes of the whole tree, while this server leads; 0: any number [50000000]",
      AT(tree_nodes_max), .max = UINT64_C(1) << 40 },
    { "tree-bytes-max", CONFIG_NUMBER,
      "bytes of all nodes' data, while this server leads; 0: any number [17179869184]",
      AT(tree_bytes_max), .max = UINT64_C(1) << 50 },
    { "user-connections-max", CONFIG_NUMBER,
      "connections of one user to this server; 0: no limit [5000, at most half of all]",
      AT(user_max[SHARE_CONNECTIONS]), .max = USER_SHARE_MAX },
    { "user-sessions-max", CONFIG_NUMBER,
      "sessions of one user, while this server leads; 0: no limit [30000]",
      AT(user_max[SHARE_SESSIONS]), .max = USER_SHARE_MAX },
    { "user-watches-max", CONFIG_NUMBER,
      "watches of one user on this server; 0: no limit [250000]",
      AT(user_max[SHARE_WATCHES]), .max = USER_SHARE_MAX },
    { "user-waiting-calls-max", CONFIG_NUMBER,
      "waiting calls of one user; 0: no limit [16384]", AT(user_max[SHARE_WAITING_CALLS]),
      .max = USER_SHARE_MAX },
    { "user-waiting-bytes-max", CONFIG_NUMBER,
      "size of the waiting calls of one user; 0: no limit [16777216]",
      AT(user_max[SHARE_WAITING_BYTES]), .max = USER_SHARE_MAX },
    { "user-result-bytes-max", CONFIG_NUMBER,
      "unacknowledged results of one user, while this server leads; 0: no limit [67108864]",
      AT(user_max[SHARE_RESULT_BYTES]), .max = USER_SHARE_MAX },
    { "user-requests-max", CONFIG_NUMBER,
      "requests of one user in flight on this server; 0: no limit [8192]",
      AT(user_max[SHARE_REQUESTS]), .max = USER_SHARE_MAX },
    { "user-request-bytes-max", CONFIG_NUMBER,
      "size of the requests of one user in flight on this server; 0: no limit [1048576]",
      AT(user_max[SHARE_REQUEST_BYTES]), .max = USER_SHARE_MAX },
    { "user-output-bytes-max", CONFIG_NUMBER,
      "responses that one user has not read from this server; 0: no limit [67108864]",
      AT(user_max[SHARE_OUTPUT_BYTES]), .max = USER_SHARE_MAX },
    { "user-requests-per-second", CONFIG_NUMBER,
      "request rate of one user on this server; 0: no limit [200000]",
      AT(user_max[SHARE_RATE]), .max = USER_SHARE_MAX },
    { "log-segment-bytes", CONFIG_NUMBER, "size of one log file [67108864]",
      AT(log_segment_bytes), .min = 64u << 10, .max = 1u << 30 },
    { "log-keep-bytes", CONFIG_NUMBER,
      "log kept for peers and watches that come back [134217728]", AT(log_keep_bytes),
      .min = 64u << 10, .max = UINT64_C(1) << 40 },
    { "cache-bytes", CONFIG_NUMBER, "memory for nodes at hand [67108864]", AT(cache_bytes),
      .min = 1u << 20, .max = UINT64_C(1) << 40 },
    { "archive", CONFIG_PARSED,
      "folder for all that is chosen, each minute; with a backup any moment can be "
      "restored",
      .set = set_archive, .expected = "must be a directory", .explain = explain_path },
    { "audit-hours", CONFIG_NUMBER,
      "in which the state on the disk is read and checked once; 0: never [24]",
      AT(audit_hours), .max = AUDIT_HOURS_MAX },
    { "heartbeat-ms", CONFIG_NUMBER, "how often a leader is heard [50]", AT(heartbeat_ms),
      .min = 10, .max = 10000 },
    { "election-min-ms", CONFIG_NUMBER,
      "silence after which a server asks to lead: at least [150]", AT(election_min_ms),
      .min = 30, .max = 60000 },
    { "election-max-ms", CONFIG_NUMBER, "... and at most; drawn anew each time [300]",
      AT(election_max_ms), .min = 30, .max = 60000 },
    { "lease-ms", CONFIG_NUMBER,
      "a leader may answer reads alone for so long, trusting clocks; 0: never [0]",
      AT(lease_ms), .max = LEASE_MS_MAX },
    { "tls", CONFIG_PARSED,
      "encrypt, with key, certificate and CA in these files: `tidelock cert new` makes "
      "them",
      .set = set_tls, .expected = "the whole path of a PEM file, or several with commas",
      .explain = explain_path },
    { "tls-peers", CONFIG_PARSED,
      "the names of the servers in certificates of another issuer: *.tidelock.svc, ...",
      .set = set_tls_peers, .expected = "names with commas between them" },
    { "access", CONFIG_PARSED,
      "closed: with tls, only who has a name, and what that may do; watch: take everybody, "
      "without "
      "tls too, and note what closed would refuse; open: all may do everything [open]",
      .set = set_access, .expected = "open, watch or closed" },
    { "audit", CONFIG_PARSED,
      "lines in DATA/audit: admin, of logins, refusals and what administrators do; writes, "
      "of "
      "every write [admin, where clients have names]",
      .set = set_audit, .expected = "admin or writes" },
    { "log-level", CONFIG_PARSED, "how much is logged: error, warn, info or debug [info]",
      .set = set_log_level, .expected = "error, warn, info or debug" },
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
    struct nearest n = nearest_of(name + strspn(name, "-"));

    for (size_t i = 0; i < KEYS_COUNT; i++) nearest_try(&n, keys[i].name);
    return n.word;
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
                  { "hours", "h", 1 },        { "hours", "d", 24 } };
    const size_t digits = strspn(value, "0123456789");
    const char *unit = value + digits + strspn(value + digits, " ");
    char text[24];

    if (*unit == '\0' || digits >= sizeof text)
        return number_parse(value, k->min, k->max, number);
    snprintf(text, sizeof text, "%.*s", (int) digits, value);
    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++) {
        if (strstr(k->name, units[i].counted) == NULL || strcmp(unit, units[i].name) != 0) {
            continue;
        }
        if (!number_parse(text, 0, k->max / units[i].factor, number)) return false;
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

void config_key_mistake(const struct config_key *k, const char *value,
                        char text[CONFIG_EXPECTED_MAX])
{
    switch (k->kind) {
    case CONFIG_NUMBER:
        snprintf(text, CONFIG_EXPECTED_MAX, "must be a number from %llu to %llu",
                 (unsigned long long) k->min, (unsigned long long) k->max);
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

void config_print_keys(struct buf *out)
{
    char line[200];

    for (size_t i = 0; i < KEYS_COUNT; i++) {
        snprintf(line, sizeof line, "  --%-24s %s\n", keys[i].name, keys[i].help);
        buf_put_bytes_raw(out, bytes_str(line));
    }
}
