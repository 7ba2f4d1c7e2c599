/* config.h -- what the operator says: flags and a file of `key = value` lines.
 *
 * The keys of the file are the flags without their dashes; flags win. Whatever is unknown,
 * malformed or missing is refused with one line that names the flag, or file:line, and says
 * what is expected: a server that guesses its configuration is found out too late.
 *
 *     # three servers on one machine, the first of them
 *     id      = 1
 *     data    = /var/lib/tidelock
 *     client  = 127.0.0.1:7400
 *     members = 1=127.0.0.1:7401, 2=127.0.0.1:7411, 3=127.0.0.1:7421
 *
 * base/setting.h has the rules for comments and quotes. Where an address has no port,
 * clients' is 7400 and servers' 7401; `client` must name one. */
#ifndef CORE_SERVER_SETUP_CONFIG_H
#define CORE_SERVER_SETUP_CONFIG_H

#include "core/access/user_shares.h"
#include "core/access/principal.h"
#include "core/base/bytes.h"
#include "core/base/limits.h"
#include "core/base/log.h"
#include "core/base/zone.h"
#include "core/server/net/address.h"
#include "core/server/net/listener.h"

enum { CONFIG_WHY_MAX = 1024, CONFIG_PATH_MAX = 512, CLUSTER_NAME_MAX = 64 };

/* Defaults. The timeouts are ZooKeeper's, with its usual tickTime of 2 s. */
enum {
    CONFIG_ZOOKEEPER_TIMEOUT_MIN_MS = 4000,
    CONFIG_ZOOKEEPER_TIMEOUT_MAX_MS = 40000,
    CONFIG_ZOOKEEPER_WATCHES_MAX = WATCHES_MAX / 2,
};

struct config {
    bool dev; /* one server, data in a fresh temporary directory unless given */
    uint32_t id;
    char data[CONFIG_PATH_MAX];
    char file[CONFIG_PATH_MAX]; /* the configuration file; or empty */
    char cluster[CLUSTER_NAME_MAX + 1];
    /* The same two as releases up to 0.1.0 read them from the file, quotes and all; empty
     * where that is no other value. */
    char data_literal[CONFIG_PATH_MAX], cluster_literal[CLUSTER_NAME_MAX + 1];
    bool cluster_given;
    struct address client;               /* listen here for clients; may be not given: */
    char client_path[LISTENER_PATH_MAX]; /* on this Unix socket, too or only; or empty */
    uint32_t client_mode; /* ... which may be used by whom these permissions let write */
    struct address
        admin; /* listen here for probes, metrics and the like; may be not given: */
    char admin_path[LISTENER_PATH_MAX]; /* on this Unix socket, too or only; or empty */
    bool admin_given;                   /* else it may be in use */
    bool admin_inside_all;              /* its page is for others than this machine, too */
    enum http_api { HTTP_API_AUTO = 0, HTTP_API_ALL, HTTP_API_OFF } http_api;
    bool admin_data;                    /* the page shows what nodes hold */
    struct address zookeeper; /* listen here for ZooKeeper's clients; or not given */
    bool zookeeper_read_only;
    bool zookeeper_require_sasl;
    uint32_t zookeeper_container_delay_ms;
    bool suspend_background_work;
    char zookeeper_sasl_users[CONFIG_PATH_MAX]; /* a JAAS file; "": no SASL */
    char zookeeper_sasl_superuser[256];         /* "": none */
    uint32_t zookeeper_timeout_min_ms, zookeeper_timeout_max_ms; /* of sessions */
    uint32_t zookeeper_watches_max;                              /* of one connection */
    struct address advertise; /* what clients are told; `client` unless given */
    struct address peer;      /* listen here for servers; our members' entry unless given */
    struct address members[NODES_MAX]; /* by id - 1; not given: no such member */
    uint32_t members_count;
    bool members_given;
    /* Where the members are now, as `members` says; as such it may differ from the first
     * start, whose addresses are in `members` once the identity is read. Not given: it says
     * nothing. */
    struct address places[NODES_MAX];
    struct address
        advertise_peer; /* where other servers find this one; as `peer` unless given */
    char join[CONFIG_PATH_MAX]; /* client addresses of a cluster to join; or empty */
    bool found_or_join;         /* an empty directory: whichever is right (bootstrap.h) */
    uint32_t id_found;          /* ... then the id that it had as a founder */
    bool learner;               /* with join: for good, never a voter */
    bool rejoin;                /* with join: what the directory holds is set aside first */
    bool force_new_cluster;     /* serve although another cluster may exist */
    uint64_t tree_nodes_max, tree_bytes_max; /* of the whole tree; 0 = without a limit */
    uint64_t user_max[SHARE_KINDS];          /* one user's shares; 0 = without a limit */
    bool user_connections_given;
    uint64_t log_segment_bytes, log_keep_bytes, cache_bytes, recipe_cache_bytes;
    uint64_t history_bytes_max; /* 0: it keeps no node history */
    uint32_t history_hours;
    char archive[CONFIG_PATH_MAX]; /* what is chosen goes there, too; or empty */
    uint64_t archive_bytes_max;    /* 0: half of the archive's file system */
    uint32_t audit_hours; /* the state at rest is read once in so many; 0 = never */
    uint32_t heartbeat_ms, election_min_ms, election_max_ms;
    uint32_t lease_ms;               /* 0 = every strong read asks a quorum */
    struct placement placement;      /* the zone and the leader priority */
    char tls[CONFIG_PATH_MAX];       /* files of key, certificate and CAs; "": no TLS */
    char tls_peers[CONFIG_PATH_MAX]; /* names of servers by another issuer; or "" */
    enum access_mode access;         /* whether those who come need a name */
    bool access_given;
    bool audit_writes; /* the audit tells of every transaction */
    bool is_watching; /* plain connections are taken, too, while the cluster moves to TLS */
    enum log_level log_level;
    uint64_t by_file, by_flag; /* which keys were given; config_dump.h */
    char told[4096];
    uint32_t told_len;
    bool (*stops)(
        void *ctx); /* the server is to end, though it has not begun; may be NULL */
    void *stops_ctx;
};

/* Reads flags, the file that --config names, and fills in the defaults. ERR_CONFIG,
 * ERR_IO, or ERR_BUSY where the file may be read later, with one line in `why`. Creates
 * nothing. */
int config_read(struct config *c, int argc, char **argv, char why[CONFIG_WHY_MAX]);

/* Takes the members that an identity file names; false when the text names none. */
bool config_members_adopt(struct config *c, const char *text);

/* Where to listen for servers: `peer`, or our own entry of members, as they are now or
 * were. */
const struct address *config_peer_listen(const struct config *c);
/* What others are to dial, as far as this start says; not given: as `members` had it. */
const struct address *config_peer_told(const struct config *c);

/* One server that was given no address for others when it was founded: its entry of members
 * is a name that is no host. */
bool config_was_alone(const struct config *c);
/* ... and none by this start: it stays alone. */
bool config_is_alone(const struct config *c);

/* It is configured with other members, or to join a cluster. */
bool config_has_peers(const struct config *c);

/* With `dev`, or started by `tidelock dev`, which sets TIDELOCK_DEV. Such a cluster has
 * small zxids, and its servers come and go without the checks that protect production. */
bool config_is_for_development(const struct config *c);

/* True, with one line in `why`, if `members` gives this server's `peer` address another ID. */
bool config_has_wrong_id(const struct config *c, char why[CONFIG_WHY_MAX]);

/* All who reach its port may do everything, and others than this machine do. */
bool config_is_exposed(const struct config *c);

/* "1=host:port,2=host:port", in the order of ids: what identity and peers compare. */
void config_members_text(const struct config *c, struct buf *out);

/* Of cluster name and members; keys the log and is compared between servers. */
uint64_t config_cluster_hash(const struct config *c);

/* One line a key, for --help. */
void config_print_keys(struct buf *out);

#endif
