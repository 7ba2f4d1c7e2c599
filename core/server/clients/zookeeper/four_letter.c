#include "core/server/clients/zookeeper/four_letter.h"

#include <dirent.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <pwd.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/server/clients/acl_reads.h"
#include "core/server/clients/authenticate.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/read_auth.h"
#include "core/server/clients/zookeeper/ensemble.h"
#include "core/server/clients/zookeeper/read_only.h"
#include "core/server/clients/zookeeper/watch_report.h"
#include "core/tree/node.h"

/* Tools parse the version and date from this text. The date is fixed, so that builds are
 * reproducible. */
#define VERSION "3.8.0-tidelock, built on 01/01/2026 00:00 GMT"

enum {
    EPHEMERALS_MAX = 10000, /* the most ephemeral nodes to list; each costs a seek */
    DUMP_BYTES_MAX = 8 << 20,
    EXPENSIVE_STEPS = 1 << 14,
    TEXT_BYTES_OF_A_STEP = 2, /* to format them */
    REUSE_MS = 1000,
};

static const char not_serving[] =
    "This ZooKeeper instance is not currently serving requests\n";

/* --- shared output --- */

/* Returns NULL if the server is not serving. */
static const char *mode_of(const struct conn *c)
{
    struct driver *d = c->service->driver;
    const struct replica_status r = driver_status(d);
    const struct roster *roster = driver_roster(d);
    const struct member *self = roster_find(roster, c->service->config->id);

    if (zk_serves_read_only(c->service)) return "read-only";
    if (r.leader == 0) return NULL;
    if (roster->count <= 1) return "standalone";
    if (self != NULL && self->kind != MEMBER_VOTER) return "observer";
    return r.leader == c->service->config->id ? "leader" : "follower";
}

static uint64_t average(const struct zk_times *t)
{
    return t->count == 0 ? 0 : t->sum_ms / t->count;
}

const char *zk_client_address(struct conn *c, char text[ZK_ADDRESS_TEXT_MAX])
{
    struct sockaddr_storage name = { 0 };
    int len = sizeof name;
    char host[48] = "";
    uint16_t port = 0;

    if (c->stream.type == UV_TCP) {
        (void) uv_tcp_getpeername(&c->tcp, (struct sockaddr *) &name, &len);
    }
    if (name.ss_family == AF_INET) {
        (void) uv_ip4_name((const struct sockaddr_in *) &name, host, sizeof host);
        port = ((const struct sockaddr_in *) &name)->sin_port;
    } else if (name.ss_family == AF_INET6) {
        (void) uv_ip6_name((const struct sockaddr_in6 *) &name, host, sizeof host);
        port = ((const struct sockaddr_in6 *) &name)->sin6_port;
    }
    snprintf(text, ZK_ADDRESS_TEXT_MAX, "/%s:%u", host, ntohs(port));
    return text;
}

/* --- the state of the server --- */

static void put_server(struct buf *out, const struct conn *c)
{
    const struct zk_all *all = c->all;
    struct driver *d = c->service->driver;

    buf_printf(out, "Latency min/avg/max: %" PRIu64 "/%" PRIu64 "/%" PRIu64 "\n",
               all->times.min_ms, average(&all->times), all->times.max_ms);
    buf_printf(out, "Received: %" PRIu64 "\nSent: %" PRIu64 "\n", all->received, all->sent);
    buf_printf(out, "Connections: %u\nOutstanding: %u\n", c->protocol_listener->clients,
               c->protocol_listener->jobs);
    buf_printf(out, "Zxid: 0x%" PRIx64 "\nMode: %s\n", driver_zxid(d), mode_of(c));
    buf_printf(out, "Node count: %" PRIu64 "\n", driver_tally(d)->nodes);
}

static void put_conn(struct buf *out, struct conn *c)
{
    const struct zk_conn *own = zk_conn_of(c);
    char address[ZK_ADDRESS_TEXT_MAX];

    buf_printf(out, " %s[%d](queued=%u,recved=%" PRIu64 ",sent=%" PRIu64,
               zk_client_address(c, address), c->greeted, c->jobs, own->received,
               own->sent);
}

static void say_srvr(struct buf *out, struct conn *c)
{
    if (mode_of(c) == NULL) {
        buf_printf(out, "%s", not_serving);
        return;
    }
    buf_printf(out, "Zookeeper version: " VERSION "\n");
    put_server(out, c);
}

static void say_stat(struct buf *out, struct conn *c)
{
    if (mode_of(c) == NULL) {
        buf_printf(out, "%s", not_serving);
        return;
    }
    buf_printf(out, "Zookeeper version: " VERSION "\nClients:\n");
    LIST_EACH(at, &c->service->conns)
    {
        struct conn *other = CONTAINER_OF(at, struct conn, member);
        if (other != c && !zk_is_of_port(c, other)) continue;
        put_conn(out, other);
        buf_printf(out, ")\n");
    }
    buf_printf(out, "\n");
    put_server(out, c);
}

/* Returns ZooKeeper's abbreviation of a request type. */
static const char *short_name(int32_t type)
{
    static const struct {
        int32_t type;
        char name[5];
    } names[] = {
        { JUTE_CREATE, "CREA" },        { JUTE_DELETE, "DELE" },
        { JUTE_EXISTS, "EXIS" },        { JUTE_GET_DATA, "GETD" },
        { JUTE_SET_DATA, "SETD" },      { JUTE_GET_ACL, "GETA" },
        { JUTE_SET_ACL, "SETA" },       { JUTE_GET_CHILDREN, "GETC" },
        { JUTE_SYNC, "SYNC" },          { JUTE_PING, "PING" },
        { JUTE_CHECK, "CHEC" },         { JUTE_MULTI, "MULT" },
        { JUTE_GET_CHILDREN2, "GETC" }, { JUTE_CREATE2, "CREA" },
        { JUTE_SET_WATCHES, "SETW" },   { JUTE_CREATE_CONTAINER, "CREA" },
        { JUTE_CREATE_TTL, "CREA" },    { JUTE_SET_WATCHES2, "STW2" },
        { JUTE_ADD_WATCH, "ADDW" },
    };

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (names[i].type == type) return names[i].name;
    }
    return type == 0 ? "SESS" : "NA";
}

static void say_cons(struct buf *out, struct conn *c)
{
    LIST_EACH(at, &c->service->conns)
    {
        struct conn *other = CONTAINER_OF(at, struct conn, member);
        const struct zk_conn *own = zk_conn_of(other);
        if (other != c && !zk_is_of_port(c, other)) continue;
        put_conn(out, other);
        if (other != c) {
            buf_printf(out,
                       ",sid=0x%016" PRIx64 ",lop=%s,est=%" PRIu64 ",to=%" PRIu64
                       ",lcxid=0x%x,lzxid=0x%" PRIx64 ",lresp=%" PRIu64 ",llat=%" PRIu64
                       ",minlat=%" PRIu64 ",avglat=%" PRIu64 ",maxlat=%" PRIu64,
                       own->session, short_name(own->last_type), own->since_ms,
                       own->timeout_ms, (unsigned) own->last_xid, own->zxid, own->told_ms,
                       own->times.last_ms, own->times.min_ms, average(&own->times),
                       own->times.max_ms);
        }
        buf_printf(out, ")\n");
    }
    buf_printf(out, "\n");
}

/* --- for monitors --- */

static uint32_t count_files(void)
{
    struct stat folder;

    /* Linux 6.2 and later report the number of open files as the size of this directory, so the
     * directory need not be read. */
    if (stat("/proc/self/fd", &folder) == 0 && folder.st_size > 0)
        return (uint32_t) folder.st_size;
    DIR *files = opendir("/proc/self/fd");
    uint32_t count = 0;

    if (files == NULL) return 0;
    while (readdir(files) != NULL) count++;
    closedir(files);
    return count - 3; /* Do not count ".", ".." and the descriptor that opendir() used. */
}

static uint32_t count_ephemerals(const struct conn *c)
{
    struct buf key = { 0 };
    uint32_t count = 0;

    for (size_t bytes = 0; count < EPHEMERALS_MAX && bytes < DUMP_BYTES_MAX &&
                           kv_next(driver_view(c->service->driver), BYTES_LIT("e"), &key);
         bytes += key.len, count++)
        meter_add_name(c, key.len);
    buf_fini(&key);
    return count;
}

static void say_mntr(struct buf *out, struct conn *c)
{
    const struct zk_all *all = c->all;
    struct driver *d = c->service->driver;
    struct rlimit files = { 0 };

    if (mode_of(c) == NULL) {
        buf_printf(out, "%s", not_serving);
        return;
    }
    (void) getrlimit(RLIMIT_NOFILE, &files);
    buf_printf(out, "zk_version\t" VERSION "\nzk_server_state\t%s\n", mode_of(c));
    buf_printf(out, "zk_avg_latency\t%" PRIu64 "\n", average(&all->times));
    buf_printf(out, "zk_max_latency\t%" PRIu64 "\n", all->times.max_ms);
    buf_printf(out, "zk_min_latency\t%" PRIu64 "\n", all->times.min_ms);
    buf_printf(out, "zk_packets_received\t%" PRIu64 "\n", all->received);
    buf_printf(out, "zk_packets_sent\t%" PRIu64 "\n", all->sent);
    buf_printf(out, "zk_num_alive_connections\t%u\n", c->protocol_listener->clients);
    buf_printf(out, "zk_outstanding_requests\t%u\n", c->protocol_listener->jobs);
    buf_printf(out, "zk_znode_count\t%" PRIu64 "\n", driver_tally(d)->nodes);
    buf_printf(out, "zk_watch_count\t%zu\n", watch_count(&c->service->feed.watches));
    buf_printf(out, "zk_ephemerals_count\t%u\n", count_ephemerals(c));
    buf_printf(out, "zk_approximate_data_size\t%" PRIu64 "\n", driver_tally(d)->bytes);
    buf_printf(out, "zk_open_file_descriptor_count\t%u\n", count_files());
    buf_printf(out, "zk_max_file_descriptor_count\t%" PRIu64 "\n",
               (uint64_t) files.rlim_cur);
    buf_printf(out, "zk_uptime\t%" PRIu64 "\n",
               uv_now(c->service->loop) - c->service->started_ms);
    zk_ensemble_put_metrics(out, c->service);
}

static void say_conf(struct buf *out, struct conn *c)
{
    const struct config *config = c->service->config;

    buf_printf(out, "clientPort=%u\nsecureClientPort=-1\n", config->zookeeper.port);
    buf_printf(out, "dataDir=%s\ndataLogDir=%s\n", config->data, config->data);
    buf_printf(out, "tickTime=2000\nmaxClientCnxns=%u\n",
               c->service->conns_max * CONNS_ADDRESS_PERCENT / 100);
    buf_printf(out, "minSessionTimeout=%u\nmaxSessionTimeout=%u\n",
               c->service->config->zookeeper_timeout_min_ms,
               c->service->config->zookeeper_timeout_max_ms);
    buf_printf(out, "serverId=%u\n", config->id);
}

static void say_envi(struct buf *out, struct conn *c)
{
    const struct passwd *user = getpwuid(getuid());
    struct utsname system = { 0 };

    (void) c;
    (void) uname(&system);
    buf_printf(out, "Environment:\nzookeeper.version=" VERSION "\n");
    buf_printf(out, "host.name=%s\nos.name=%s\nos.arch=%s\nos.version=%s\n",
               system.nodename, system.sysname, system.machine, system.release);
    buf_printf(out, "user.name=%s\n", user == NULL ? "?" : user->pw_name);
}

/* --- sessions and watches --- */

static void say_dump(struct buf *out, struct conn *c)
{
    struct public_names names = { .conn = c };
    struct buf key = { 0 }, paths = { 0 };
    uint32_t count = 0, owners = 0;
    uint64_t owner = 0;

    while (count++ < EPHEMERALS_MAX && paths.len < DUMP_BYTES_MAX &&
           kv_next(driver_view(c->service->driver), BYTES_LIT("e"), &key)) {
        const struct bytes path = node_owner_key_path(buf_bytes(&key));
        const uint64_t of = get_u64_be(key.ptr + 1);

        meter_add_name(c, key.len);
        if (!zk_lists_path(c, &names, path)) continue;
        if (of != owner) buf_printf(&paths, "0x%" PRIx64 ":\n", of);
        owners += of != owner;
        owner = of;
        buf_put_u8(&paths, '\t');
        buf_put_bytes_raw(&paths, path);
        buf_put_u8(&paths, '\n');
    }
    buf_printf(out, "SessionTracker dump:\nephemeral nodes dump:\n");
    buf_printf(out, "Sessions with Ephemerals (%u):\n", owners);
    buf_put_bytes_raw(out, buf_bytes(&paths));
    zk_end_listing(out, &names);
    buf_fini(&paths);
    buf_fini(&key);
}

static void say_wchs(struct buf *out, struct conn *c)
{
    const struct feed *feed = &c->service->feed;
    size_t watching = 0, watches = 0;

    LIST_EACH(at, &c->service->conns)
    {
        const struct conn *other = CONTAINER_OF(at, struct conn, member);
        const size_t count = feed_count_of(feed, (uint64_t) (uintptr_t) other);
        watching += count > 0;
        watches += count;
    }
    buf_printf(out, "%zu connections watching %zu paths\nTotal watches:%zu\n", watching,
               feed->watches.paths.count, watches);
}

static void say_wchc(struct buf *out, struct conn *c)
{
    meter_add(c, watch_count(&c->service->feed.watches));
    zk_put_watch_report(out, c, true);
}

static void say_wchp(struct buf *out, struct conn *c)
{
    meter_add(c, watch_count(&c->service->feed.watches));
    zk_put_watch_report(out, c, false);
}

static void say_ruok(struct buf *out, struct conn *c)
{
    (void) c;
    buf_printf(out, "imok");
}

static void say_isro(struct buf *out, struct conn *c)
{
    if (zk_serves_read_only(c->service)) buf_put_text(out, "ro");
    else buf_put_text(out, mode_of(c) == NULL ? "null" : "rw");
}

/* --- the command table --- */

/* Who may send a command when `access = closed`. Commands that show paths are for
 * administrators only. */
enum word_audience { FOR_ANYBODY, FOR_MONITORS, FOR_ADMINS };

static const struct word {
    char name[5];
    enum word_audience audience;
    void (*say)(struct buf *out, struct conn *c);
} words[ZK_WORDS] = {
    { "ruok", FOR_ANYBODY, say_ruok },  { "isro", FOR_ANYBODY, say_isro },
    { "srvr", FOR_MONITORS, say_srvr }, { "stat", FOR_MONITORS, say_stat },
    { "mntr", FOR_MONITORS, say_mntr }, { "conf", FOR_MONITORS, say_conf },
    { "wchs", FOR_MONITORS, say_wchs }, { "cons", FOR_MONITORS, say_cons },
    { "dump", FOR_ADMINS, say_dump },   { "envi", FOR_ADMINS, say_envi },
    { "wchc", FOR_ADMINS, say_wchc },   { "wchp", FOR_ADMINS, say_wchp },
};

static bool may_ask(struct conn *c, const struct word *w)
{
    const char *why;

    if (c->service->config->access != ACCESS_CLOSED || w->audience == FOR_ANYBODY)
        return true;
    if (auth_hello(c, (struct bytes){ 0 }, &why) != 0) return false;
    return c->who.admin ||
           (w->audience == FOR_MONITORS && conn_is_granted(c, CLUSTER_MONITOR));
}

/* A command precedes any login, so no user's share limits it. An expensive response is reused instead. */
static void respond(struct conn *c, const struct word *w)
{
    struct zk_word_reply *all = ((struct zk_all *) c->all)->replies,
                         *reply = &all[w - words];
    const uint64_t now_ms = uv_now(c->service->loop);

    for (int i = 0; i < ZK_WORDS; i++) {
        if (now_ms >= all[i].until_ms) buf_fini(&all[i].text);
    }
    if (now_ms >= reply->until_ms) {
        meter_begin(c->service);
        w->say(&reply->text, c);
        meter_add(c, reply->text.len / TEXT_BYTES_OF_A_STEP);
        if (w->audience != FOR_ANYBODY) meter_add(c, c->service->conns_count);
        if (meter_steps(c->service) >= EXPENSIVE_STEPS) reply->until_ms = now_ms + REUSE_MS;
    }
    buf_put_bytes_raw(conn_out(c), buf_bytes(&reply->text));
}

bool zk_four_letter(struct conn *c, struct bytes four)
{
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        const struct word *w = &words[i];

        if (memcmp(four.ptr, w->name, 4) != 0) continue;
        if (may_ask(c, w)) {
            respond(c, w);
        } else {
            buf_printf(conn_out(c), "%s needs the permission `%s` on /\n", w->name,
                       w->audience == FOR_MONITORS ? "monitor" : "admin");
        }
        return true;
    }
    return false;
}
