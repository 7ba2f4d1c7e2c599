#include "core/server/setup/config.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/errors.h"
#include "core/base/os_input.h"
#include "core/base/hash.h"
#include "core/base/suggest.h"
#include "core/base/escape.h"
#include "core/base/setting.h"
#include "core/base/text.h"
#include "core/server/setup/bootstrap.h"
#include "core/server/setup/config_keys.h"
#include "core/server/setup/config_dump.h"
#include "core/tls/names.h"

static const struct address alone = { "alone", 1 };

/* Where a value stands, for the text of a refusal; `seen` has a bit for each key that this
 * source gave already. */
struct source {
    char *why;
    const char *file; /* NULL: a flag */
    unsigned line;
    uint64_t seen;
};

static int fail_at(const struct source *s, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static int fail_at(const struct source *s, const char *format, ...)
{
    va_list arguments;
    int len = 0;

    if (s->file != NULL)
        len = snprintf(s->why, CONFIG_WHY_MAX, "%s:%u: ", s->file, s->line);
    if (len >= CONFIG_WHY_MAX) return ERR_CONFIG;
    va_start(arguments, format);
    vsnprintf(s->why + len, CONFIG_WHY_MAX - (size_t) len, format, arguments);
    va_end(arguments);
    return ERR_CONFIG;
}

static int refuse(const struct source *s, const char *key, const char *text)
{
    return fail_at(s, "%s%s %s", s->file != NULL ? "" : "--",
                   escape_text(bytes_str(key)).text, text);
}

static int refuse_repeated(const struct source *s, const char *key)
{
    return fail_at(s, "%s%s is given twice: specify each setting only once",
                   s->file != NULL ? "" : "--", escape_text(bytes_str(key)).text);
}

static int refuse_unknown(const struct source *s, const char *name)
{
    const struct escaped_text shown = escape_text(bytes_str(name));
    const char *meant = config_key_nearest(name);

    if (s->file != NULL) {
        if (meant == NULL) return fail_at(s, "%s is not a known key", shown.text);
        return fail_at(s, "%s is not a known key; did you mean %s?", shown.text, meant);
    }
    if (meant == NULL) return fail_at(s, "--%s is not a known flag", shown.text);
    return fail_at(s, "--%s is not a known flag; did you mean --%s?", shown.text, meant);
}

static int key_set(struct config *c, struct source *s, const char *name, const char *value)
{
    const struct config_key *k = config_key_find(name);
    char mistake[CONFIG_EXPECTED_MAX];

    if (k == NULL) return refuse_unknown(s, name);
    const uint64_t bit = UINT64_C(1) << config_key_index(k);
    if (s->seen & bit) return refuse_repeated(s, name);
    s->seen |= bit;
    if (strcmp(name, share_key(SHARE_CONNECTIONS)) == 0) c->user_connections_given = true;
    if (config_key_set(k, c, value)) {
        config_dump_add(c, k, s->file, value);
        return 0;
    }
    config_key_mistake(k, value, mistake);
    return refuse(s, name, mistake);
}

/* --- the file --- */

enum { CONFIG_BYTES_MAX = 1 << 20, CONFIG_LINE_MAX = 8192 };

static void literal_copy(char *to, size_t size, struct bytes literal)
{
    if (literal.len < size) snprintf(to, size, "%.*s", (int) literal.len, (const char *) literal.ptr);
}

/* What 0.1.0 read, where it could work with that. */
static void literal_keep(struct config *c, const struct setting *l)
{
    if (bytes_equal(l->literal, l->value)) return;
    if (strcmp(l->key, "data") == 0) {
        literal_copy(c->data_literal, sizeof c->data_literal, l->literal);
    }
    if (strcmp(l->key, "cluster") == 0) {
        literal_copy(c->cluster_literal, sizeof c->cluster_literal, l->literal);
    }
}

static int line_read(struct config *c, struct source *s, struct bytes text)
{
    struct setting l;
    const char *mistake = setting_read(text, &l);
    char value[CONFIG_LINE_MAX];

    if (mistake != NULL) return refuse(s, l.key, mistake);
    if (l.value.ptr == NULL) return 0;
    snprintf(value, sizeof value, "%.*s", (int) l.value.len, (const char *) l.value.ptr);
    int code = key_set(c, s, l.key, value);
    if (code == 0) literal_keep(c, &l);
    return code;
}

/* Whether reading a file that failed so may succeed later, without anybody's help. */
static int code_of_errno(int error)
{
    return error == EIO || error == ESTALE || error == ETIMEDOUT || error == EMFILE ||
                   error == ENFILE || error == ENOMEM || error == EINTR
               ? ERR_BUSY
               : ERR_IO;
}

static int file_fail(const char *path, int error, char *why)
{
    snprintf(why, CONFIG_WHY_MAX, "--config %s: %s", path, strerror(error));
    return code_of_errno(error);
}

/* `line` is the part of a line that was read before the input stopped. */
static int input_check(struct source *s, const struct os_input *in, struct bytes line)
{
    switch (in->status) {
    case OS_INPUT_FAILED:
        return file_fail(s->file, in->error, s->why);
    case OS_INPUT_TOO_LARGE:
        return fail_at(s,
                       "the file is larger than 1 MiB: check the path given to --config");
    case OS_INPUT_LINE_TOO_LONG:
        return fail_at(s, "this line is too long");
    case OS_INPUT_NOT_TEXT:
    case OS_INPUT_OK:
    case OS_INPUT_END:
        break;
    }
    if (s->line == 1 && text_is_utf16(line))
        return fail_at(s, "the file is UTF-16: save it as UTF-8");
    if (in->status != OS_INPUT_NOT_TEXT) return 0;
    return fail_at(s, "this line contains a NUL byte: save the file as UTF-8 text");
}

static int file_read(struct config *c, const char *path, char *why)
{
    struct source s = { .why = why, .file = path };
    struct os_input in = { .file = fopen(path, "re"), .bytes_max = CONFIG_BYTES_MAX };
    struct buf line = { 0 };
    int code = 0;

    if (in.file == NULL) return file_fail(path, errno, why);
    while (code == 0 && in.status == OS_INPUT_OK) {
        const bool read = os_input_line(&in, &line, CONFIG_LINE_MAX - 2);

        s.line++;
        code = input_check(&s, &in, buf_bytes(&line));
        if (code == 0 && read) code = line_read(c, &s, text_without_bom(buf_bytes(&line)));
    }
    buf_fini(&line);
    fclose(in.file);
    return code;
}

/* --- the flags --- */

struct given_flag {
    char name[64];
    const char *value;
};

static bool is_switch(const char *name)
{
    const struct config_key *k = config_key_find(name);

    return k != NULL && k->kind == CONFIG_SWITCH;
}

/* Takes one flag off argv: "--name value", "--name=value", or "--dev". */
static int flag_next(int argc, char **argv, int *at, struct given_flag *f,
                     const struct source *s)
{
    const char *arg = argv[(*at)++];

    if (strncmp(arg, "--", 2) != 0 || arg[2] == '\0') {
        if (access(arg, R_OK) != 0)
            return fail_at(s, "\"%.100s\" is not a flag; see --help", arg);
        return fail_at(s,
                       "\"%.100s\" is not a flag. If it is the configuration file, pass "
                       "it as --config %.100s; otherwise see --help",
                       arg, arg);
    }
    const char *equals = strchr(arg, '=');
    size_t len = equals != NULL ? (size_t) (equals - arg) - 2 : strlen(arg) - 2;
    snprintf(f->name, sizeof f->name, "%.*s", (int) (len < 60 ? len : 60), arg + 2);
    if (equals != NULL) {
        f->value = equals + 1;
    } else if (is_switch(f->name)) {
        const bool says = *at < argc && config_is_switched(argv[*at]);

        f->value = says ? argv[(*at)++] : "true";
    } else if (*at < argc) {
        f->value = argv[(*at)++];
    } else if (strcmp(f->name, "config") == 0 || config_key_find(f->name) != NULL) {
        return fail_at(s, "--%s needs a value", f->name);
    } else {
        return refuse_unknown(s, f->name);
    }
    return 0;
}

static int flags_file(int argc, char **argv, const char **file, char *why)
{
    const struct source s = { .why = why };
    struct given_flag f;

    for (int at = 1; at < argc;) {
        int code = flag_next(argc, argv, &at, &f, &s);
        if (code != 0) return code;
        if (strcmp(f.name, "config") != 0) continue;
        if (*file != NULL) return refuse_repeated(&s, "config");
        *file = f.value;
    }
    return 0;
}

static int flags_read(struct config *c, int argc, char **argv, char *why)
{
    struct source s = { .why = why };
    struct given_flag f;

    for (int at = 1; at < argc;) {
        int code = flag_next(argc, argv, &at, &f, &s);
        if (code == 0 && strcmp(f.name, "config") != 0)
            code = key_set(c, &s, f.name, f.value);
        if (code != 0) return code;
        if (strcmp(f.name, "data") == 0) c->data_literal[0] = '\0';
        if (strcmp(f.name, "cluster") == 0) c->cluster_literal[0] = '\0';
    }
    return 0;
}

/* --- the whole --- */

static int fail(char *why, const char *text)
{
    snprintf(why, CONFIG_WHY_MAX, "%s", text);
    return ERR_CONFIG;
}

static void defaults(struct config *c)
{
    *c = (struct config){
        .cluster = "tidelock",
        .tree_nodes_max = 50000000,
        .tree_bytes_max = UINT64_C(16) << 30,
        .log_segment_bytes = 64u << 20,
        .log_keep_bytes = 128u << 20,
        .history_bytes_max = 1u << 30,
        .history_hours = 30 * 24,
        .cache_bytes = 64u << 20,
        .recipe_cache_bytes = 256u << 20,
        .audit_hours = 24,
        .zookeeper_timeout_min_ms = CONFIG_ZOOKEEPER_TIMEOUT_MIN_MS,
        .zookeeper_timeout_max_ms = CONFIG_ZOOKEEPER_TIMEOUT_MAX_MS,
        .zookeeper_container_delay_ms = CONFIG_CONTAINER_DELAY_MS,
        .zookeeper_watches_max = CONFIG_ZOOKEEPER_WATCHES_MAX,
        .heartbeat_ms = HEARTBEAT_MS,
        .election_min_ms = ELECTION_MIN_MS,
        .election_max_ms = ELECTION_MAX_MS,
        .log_level = LOG_INFO,
        .client = { "127.0.0.1", 7400 },
        .admin = { "127.0.0.1", ADDRESS_ADMIN_PORT },
        .client_mode = 0660,
    };
    memcpy(c->user_max, SHARE_DEFAULTS, sizeof c->user_max);
}

static void dev_defaults(struct config *c)
{
    if (c->id == 0) c->id = 1;
    if (strcmp(c->cluster, "tidelock") == 0) strcpy(c->cluster, "dev");
}

static int members_complete(struct config *c, char *why)
{
    if (!c->members_given) {
        c->members[c->id - 1] = address_given(&c->peer) ? c->peer : alone;
        c->members_count = 1;
    }
    if (!address_given(&c->members[c->id - 1])) {
        snprintf(why, CONFIG_WHY_MAX, "`members` does not include this server's id %u",
                 (unsigned) c->id);
        return ERR_CONFIG;
    }
    return 0;
}

/* Who was a member keeps the address that it had as one. The cluster says what its id and
 * the members are. */
static int join_complete(struct config *c, char *why)
{
    if (c->dev) return fail(why, "--join cannot be combined with --dev");
    if (!address_given(&c->peer) && c->id != 0) c->peer = c->members[c->id - 1];
    if (address_is_everywhere(&c->peer) && !address_given(&c->advertise_peer) && c->id != 0)
        c->advertise_peer = c->members[c->id - 1]; /* as a founder is found */
    if (c->id != 0) c->places[c->id - 1] = (struct address){ 0 };
    if (!address_given(&c->peer)) {
        return fail(why, "`peer` is missing: to join a cluster, pass --peer HOST:PORT "
                         "with the address at which other servers can reach this server");
    }
    if (address_is_everywhere(&c->peer) && !address_given(&c->advertise_peer)) {
        return fail(why, "`peer` is a wildcard address (such as 0.0.0.0), which other "
                         "servers cannot connect to: set `advertise-peer` to an address "
                         "at which they can reach this server");
    }
    c->id = c->members_count = 0;
    c->members_given = false;
    memset(c->members, 0, sizeof c->members);
    return 0;
}

/* Of "tidelock-0", "tidelock-1", ...: 1, 2, ..., as in a set of pods that have one
 * configuration. 0: the machine's name ends otherwise. */
static uint32_t id_of_host(void)
{
    char name[256] = "";

    if (gethostname(name, sizeof name - 1) != 0) return 0;
    name[strcspn(name, ".")] = '\0';
    const char *dash = strrchr(name, '-');
    if (dash == NULL || dash[1] == '\0' ||
        strspn(dash + 1, "0123456789") != strlen(dash + 1))
        return 0;
    const unsigned long ordinal = strtoul(dash + 1, NULL, 10);

    return ordinal < NODES_MAX ? (uint32_t) ordinal + 1 : 0;
}

static int place_complete(struct config *c, char *why)
{
    if (c->id == 0 && c->found_or_join) c->id = id_of_host();
    if (c->found_or_join && c->join[0] != '\0') {
        return fail(
            why,
            "bootstrap = auto cannot be combined with "
            "`join`. Auto mode finds the cluster through `members`, so remove the `join` "
            "setting");
    }
    bootstrap_read(c);
    if (c->found_or_join) c->id_found = c->id;
    if (c->join[0] != '\0') return join_complete(c, why);
    if (c->learner) return fail(why, "the setting `learner` requires `join`: also pass "
                                     "--join HOST:PORT");
    if (c->rejoin) return fail(why, "the setting `rejoin` requires `join`: also pass "
                                    "--join HOST:PORT");
    if (c->id == 0) {
        return fail(why, "id is missing: pass --join HOST:PORT to join a cluster, --id N to "
                         "create one, or --dev for a single development server");
    }
    return members_complete(c, why);
}

/* An empty directory must not take the place of one that an earlier release filled. */
static int literal_check(const struct config *c, char *why)
{
    const char *literal = c->data_literal;
    const char quote = strchr(literal, '"') == NULL ? '"' : '\'';
    struct stat folder;

    if (literal[0] == '\0' || stat(literal, &folder) != 0 || !S_ISDIR(folder.st_mode))
        return 0;
    int len = snprintf(why, CONFIG_WHY_MAX,
                       "this release reads the `data` setting as %s, but release 0.1.0 "
                       "read it as %s, and that directory still exists. To keep your "
                       "data, rename the old directory to %s",
                       c->data, literal, c->data);
    if (strchr(literal, quote) == NULL && len < CONFIG_WHY_MAX) {
        snprintf(why + len, CONFIG_WHY_MAX - (size_t) len,
                 ". To keep the old name instead, write data = %c%s%c", quote, literal,
                 quote);
    }
    return ERR_CONFIG;
}

/* Several servers on one machine were given ports of their own, and may have been for
 * years: none of them takes one that nobody spoke of. */
static bool is_one_of_many_here(const struct config *c)
{
    for (uint32_t i = 0; i < NODES_MAX && c->members_count > 1; i++) {
        const char *host = c->members[i].host;
        if (i + 1 != c->id && (strncmp(host, "127.", 4) == 0 ||
                               strcmp(host, "localhost") == 0 || strcmp(host, "::1") == 0))
            return true;
    }
    return false;
}

static int complete(struct config *c, char *why)
{
    if (!c->admin_given && is_one_of_many_here(c)) c->admin = (struct address){ 0 };
    if (c->dev) dev_defaults(c);
    memcpy(c->places, c->members, sizeof c->places);
    int code = place_complete(c, why);
    if (code != 0) return code;
    if (c->data[0] == '\0' && !c->dev) {
        return fail(
            why,
            "no data directory specified: pass --data DIR, or set `data` in the "
            "configuration file");
    }
    code = literal_check(c, why);
    if (code != 0) return code;
    if (c->dev && c->members_count > 1) {
        return fail(why, "--dev supports only a single server");
    }
    if (address_given(&c->client) && c->client.port == 0 && !c->dev) {
        return fail(why, "`client` must specify a port; port 0 is allowed only with --dev");
    }
    if (c->election_max_ms < c->election_min_ms ||
        c->election_min_ms < 3 * c->heartbeat_ms) {
        return fail(why, "the timeouts must satisfy 3 * heartbeat-ms <= election-min-ms <= "
                         "election-max-ms");
    }
    if (c->tls[0] == '\0' && (c->tls_peers[0] != '\0' || c->is_watching)) {
        return fail(why, c->is_watching
                             ? "access = permissive requires the "
                               "`tls` setting. Set `tls`, or use access = open to run "
                               "without TLS"
                             : "the `tls-peers` setting requires the `tls` setting");
    }
    if (!tls_names_check(c->tls_peers, why, CONFIG_WHY_MAX)) return ERR_CONFIG;
    const bool has_port = address_given(&c->client) || c->client_path[0] == '\0';

    if (c->access == ACCESS_CLOSED && c->tls[0] == '\0' && has_port) {
        return fail(why, "access = closed requires tls, so that users' access keys are "
                         "encrypted on the network. Create a certificate file with "
                         "`tidelock cert new`, and set `tls` to its path");
    }
    if (c->tls[0] != '\0' && !c->access_given) c->access = ACCESS_CLOSED;
    if (c->zookeeper_require_sasl && c->zookeeper_sasl_users[0] == '\0') {
        return fail(why, "zookeeper-require-sasl needs users: set zookeeper-sasl-users");
    }
    if (c->zookeeper_timeout_min_ms > c->zookeeper_timeout_max_ms) {
        return fail(why, "zookeeper-session-min-ms must not exceed zookeeper-session-max-ms");
    }
    if (c->lease_ms >= c->election_min_ms) {
        return fail(why, "lease-ms must be below election-min-ms");
    }
    return 0;
}

int config_read(struct config *c, int argc, char **argv, char why[CONFIG_WHY_MAX])
{
    const char *file = NULL;

    defaults(c);
    int code = flags_file(argc, argv, &file, why);
    if (file != NULL) snprintf(c->file, sizeof c->file, "%s", file);
    if (code == 0 && file != NULL) code = file_read(c, file, why);
    if (code == 0) code = flags_read(c, argc, argv, why);
    if (code == 0) code = complete(c, why);
    return code;
}

bool config_members_adopt(struct config *c, const char *text)
{
    return config_members_parse(c, text) && address_given(&c->members[c->id - 1]);
}

bool config_was_alone(const struct config *c)
{
    return c->members_count == 1 && address_equal(&c->members[c->id - 1], &alone);
}

bool config_is_alone(const struct config *c)
{
    return config_was_alone(c) && config_peer_listen(c) == &c->members[c->id - 1];
}

bool config_has_peers(const struct config *c)
{
    return c->members_count > 1 || c->join[0] != '\0';
}

bool config_is_for_development(const struct config *c)
{
    return c->dev || getenv("TIDELOCK_DEV") != NULL;
}

bool config_has_wrong_id(const struct config *c, char why[CONFIG_WHY_MAX])
{
    const struct address *own = address_given(&c->advertise_peer) ? &c->advertise_peer : &c->peer;
    char text[ADDRESS_TEXT_MAX];

    for (unsigned id = 1; id <= NODES_MAX && c->id != 0 && address_given(own); id++) {
        if (id == c->id || !address_equal(own, &c->places[id - 1])) continue;
        address_format(own, text);
        snprintf(why, CONFIG_WHY_MAX,
                 "`id` is %u, but `members` lists this server's peer address %s as server %u: "
                 "set `id = %u`, or correct the address",
                 (unsigned) c->id, text, id, id);
        return true;
    }
    return false;
}

const struct address *config_peer_told(const struct config *c)
{
    if (address_given(&c->advertise_peer)) return &c->advertise_peer;
    return address_given(&c->places[c->id - 1]) ? &c->places[c->id - 1] : &c->peer;
}

const struct address *config_peer_listen(const struct config *c)
{
    if (address_given(&c->peer)) return &c->peer;
    return address_given(&c->places[c->id - 1]) ? &c->places[c->id - 1]
                                                : &c->members[c->id - 1];
}

void config_members_text(const struct config *c, struct buf *out)
{
    char address[ADDRESS_TEXT_MAX], entry[ADDRESS_TEXT_MAX + 8];
    const char *comma = "";

    buf_clear(out);
    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if (!address_given(&c->members[id - 1])) continue;
        address_format(&c->members[id - 1], address);
        snprintf(entry, sizeof entry, "%s%u=%s", comma, (unsigned) id, address);
        buf_put_bytes_raw(out, bytes_str(entry));
        comma = ",";
    }
}

uint64_t config_cluster_hash(const struct config *c)
{
    struct buf members = { 0 };

    config_members_text(c, &members);
    uint64_t hash = hash_bytes(buf_bytes(&members), hash_bytes(bytes_str(c->cluster), 0));
    buf_fini(&members);
    return hash;
}
