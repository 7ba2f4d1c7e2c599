/* options.h -- the command line: one table of flags, one row per command, one parser.
 *
 * Two rows of a name are one word with two meanings; a command takes one of them.
 * Help, parsing and the messages about mistakes all come from these tables, so they cannot
 * differ. Words that start with "-" are flags, up to "--"; a lone "-" is a word like any
 * other. Flags may stand before or after the words; those of GLOBAL_FLAGS also before the
 * command's name. Only --guard may be repeated. Nothing here does I/O but printing help. */
#ifndef CLI_COMMON_OPTIONS_H
#define CLI_COMMON_OPTIONS_H

#include <assert.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/base/bytes.h"
#include "core/base/limits.h"

/* X(id, "name", "value's name" or NULL for a switch, kind, min, max, "help") */
/* clang-format off */
#define FLAGS(X)                                                                            \
    X(SERVERS, "servers", "HOST:PORT,...", TEXT, 0, 0,                                      \
      "server list (default $TIDELOCK_SERVERS, or 127.0.0.1:7400)")                         \
    X(ACCESS, "access", "FILE", TEXT, 0, 0,                                                 \
      "file with server list, CA and user key (default $TIDELOCK_ACCESS)")                      \
    X(TIMEOUT, "timeout", "DURATION", NUMBER, 1, 86400000, "request timeout (default 10s)") \
    X(OUTPUT, "output", "json|plain", TEXT, 0, 0, "output format; short form: -o")          \
    X(HELP, "help", NULL, SWITCH, 0, 0, "print this help")                                  \
    X(EPHEMERAL, "ephemeral", NULL, SWITCH, 0, 0,                                           \
      "not supported: the node would be deleted when this command exits; see `tidelock lock`") \
    X(SEQUENTIAL, "sequential", NULL, SWITCH, 0, 0,                                         \
      "append an increasing sequence number to the node's name")                               \
    X(PARENTS, "parents", NULL, SWITCH, 0, 0, "create missing parents")                     \
    X(VERSION, "version", "N", NUMBER, 0, INT32_MAX,                                        \
      "fail unless the node or value has this version")                                     \
    X(GUARD, "guard", "PATH:TOKEN", TEXT, 0, 0,                                             \
      "fail unless this lock is held (repeatable); `none` ignores the enclosing locks")     \
    X(AFTER, "after", "NAME", TEXT, 0, 0, "list only names that sort after NAME")           \
    X(LIMIT, "limit", "N", NUMBER, 1, UINT32_MAX, "list at most N entries")                 \
    X(WAIT, "wait", "DURATION", NUMBER, 0, UINT32_MAX, "maximum time to wait (default: no limit)") \
    X(HOLDERS, "limit", "N", NUMBER, 1, INT64_MAX,                                          \
      "allow N holders at a time (a semaphore)")                                            \
    X(CALL, "call", "RECIPE.FUNCTION", TEXT, 0, 0,                                          \
      "hold the grant of this recipe function; pass its JSON arguments instead of PATH")    \
    X(SHARED, "shared", NULL, SWITCH, 0, 0,                                                 \
      "share the lock with other --shared holders (a read lock)")                           \
    X(EXCLUSIVE, "exclusive", NULL, SWITCH, 0, 0,                                           \
      "exclude all other holders, including --shared ones (a write lock)")                  \
    X(DELAY, "delay", "DURATION", NUMBER, 0, 60000,                                         \
      "if the grant is lost, wait this long before freeing it (default 5s)")                \
    X(MAX_HOLD, "max-hold", "DURATION", NUMBER, 100, 2500000000,                            \
      "stop the command after this time (default: no limit, but 5m for a queue's item)")    \
    X(MIN_HOLD, "min-hold", "DURATION", NUMBER, 0, 2592000000,                              \
      "keep the lock taken for this long, even if the command ends earlier")                \
    X(LEASE, "keep", "DURATION", NUMBER, 1000, 2592000000,                                  \
      "run no command: hold the lock for this long, and print the handle of its lease")     \
    X(LABEL, "label", "TEXT", TEXT, 0, 0, "a text that `tidelock locks` shows for this holder") \
    X(SESSION_TIMEOUT, "session-timeout", "DURATION", NUMBER, 1000, 600000,                 \
      "session timeout (default 10s)")                                                      \
    X(STOP_TIMEOUT, "stop-timeout", "DURATION", NUMBER, 0, UINT32_MAX,                      \
      "time that the command gets to exit before it is killed (default 20s)")               \
    X(CONCURRENCY, "concurrency", "N", NUMBER, 1, 1000,                                     \
      "number of items to process at the same time (default 1)")                            \
    X(CLAIM_LEASE, "lease", "DURATION", NUMBER, 100, UINT32_MAX,                            \
      "deliver an item again if its worker is silent this long (default: the session)")     \
    X(RETRY_DELAY, "retry-delay", "DURATION", NUMBER, 0, UINT32_MAX,                        \
      "delay after an item's first failure; it doubles up to 5 minutes (default 1s)")       \
    X(MAX_ATTEMPTS, "max-attempts", "N", NUMBER, 1, UINT32_MAX,                             \
      "keep an item as a dead letter after N failed attempts (default: no limit)")          \
    X(ALL, "all", NULL, SWITCH, 0, 0, "select all dead letters")                            \
    X(CONFLICT_STATUS, "conflict-status", "N", NUMBER, 0, 255,                              \
      "exit status if another client holds the lock or is the leader (default 5)")          \
    X(QUIET, "quiet", NULL, SWITCH, 0, 0,                                                   \
      "print no error if another client holds the lock or is the leader")  \
    X(CHECK, "check", NULL, SWITCH, 0, 0,                                                   \
      "also exit with status 1 if losing one more server would cause an outage")            \
    X(NODES, "nodes", "N", NUMBER, 1, NODES_MAX, "number of servers (default 3)")           \
    X(DIR, "dir", "D", TEXT, 0, 0, "the cluster's directory (default ./tidelock-dev)")      \
    X(SECURE, "secure", NULL, SWITCH, 0, 0,                                                 \
      "require TLS and authentication; creates keys and an access file in --dir")           \
    X(BACKUP_DIR, "dir", "D", TEXT, 0, 0, "write the files to this directory")              \
    X(BACKUP_KEEP, "keep", "24h,14d,8w", TEXT, 0, 0,                                        \
      "number of hourly, daily and weekly backups to keep in --dir")                        \
    X(BACKUP_ARCHIVE, "archive", "D", TEXT, 0, 0,                                           \
      "delete archived logs in directory D that predate the oldest kept backup")            \
    X(SHARED_DIR, "shared", "D", TEXT, 0, 0,                                                \
      "keep backups and the archive in D, which all hosts mount (default: on each host)")   \
    X(NO_START, "no-start", NULL, SWITCH, 0, 0, "install and enable, but do not start")     \
    X(FORCE, "force", NULL, SWITCH, 0, 0, "proceed although a safety check refuses")        \
    X(RESTORE_FROM, "from", "FILE", TEXT, 0, 0,                                             \
      "the backup's full path on the first host (default: the newest backup)")              \
    X(ACCEPT_LOSS, "accept-loss", NULL, SWITCH, 0, 0,                                       \
      "continue although later writes are lost, as with an incomplete archive")             \
    X(RESTORE_KEYS, "keys", "N,...|all", TEXT, 0, 0,                                        \
      "also restore these keys, although they were revoked")                                \
    X(BACKUP_EVERY, "every", "DURATION", NUMBER, 1000, 366 * 86400000ull,                   \
      "the schedule's period, such as 1h; `doctor` warns after two missed runs")            \
    X(BACKUP_UPLOAD, "upload", "CMD", TEXT, 0, 0,                                           \
      "give the new backup to this shell command; if it fails, the backup fails")           \
    X(REPLAY_ARCHIVE, "archive", "D", TEXT, 0, 0, "the directory of the log archive")       \
    X(TO_TIME, "to-time", "TIME", TEXT, 0, 0,                                               \
      "restore the state at this time, such as 2026-01-31T14:04:59Z")                       \
    X(TO_ZXID, "to-zxid", "N", NUMBER, 1, INT64_MAX,                                        \
      "restore the state just after this transaction")                                      \
    X(SKIP_IDS, "skip-ids", "N", NUMBER, 0, 1000000000000,                                  \
      "raise by N each ID sequence whose last number is unknown")                           \
    X(OVERWRITE, "overwrite", NULL, SWITCH, 0, 0,                                           \
      "copy even if the destination has newer data, which is then lost")                    \
    X(YES, "yes", NULL, SWITCH, 0, 0, "do not ask for confirmation")                        \
    X(NODE, "node", "N|leader", TEXT, 0, 0, "the server to act on")                         \
    X(NEXT_LEADER, "node", "N", NUMBER, 1, NODES_MAX,                                       \
      "the server that should become leader")                                               \
    X(OP, "op", "OP", TEXT, 0, 0, "the operation to measure")                               \
    X(CLIENTS, "clients", "N", NUMBER, 1, 10000,                                            \
      "number of connections, each with a session (default 1)")                             \
    X(DEPTH, "depth", "D", NUMBER, 1, 4096, "requests in flight per client (default 1)")    \
    X(SIZE, "size", "B", NUMBER, 0, 1048576, "value size in bytes (default 100)")           \
    X(SECONDS, "seconds", "S", NUMBER, 1, 86400,                                            \
      "duration of a benchmark (default 10), or of each search for concurrency bugs")       \
    X(WARMUP, "warmup", "DURATION", NUMBER, 0, 3600000,                                     \
      "warm-up time before the measurement (default 3s)"  )                                 \
    X(KEYS, "keys", "N", NUMBER, 1, 10000000,                                               \
      "number of nodes (default 1024, or 100000 with --op delete)")                                  \
    X(LOCKS, "locks", "N", NUMBER, 1, 1000000, "number of locks (default 1)")               \
    X(BATCH, "batch", "N", NUMBER, 1, 1000,                                                 \
      "number of writes in each transaction of --op multi (default 10)")              \
    X(READ_SHARE, "read-share", "P", NUMBER, 0, 100,                                        \
      "percentage of operations that are reads, for --op mix (default 90)")                                       \
    X(RATE, "rate", "R", NUMBER, 1, 10000000,                                               \
      "start R operations per second, without waiting for earlier ones")                    \
    X(PREPARED, "prepared", NULL, SWITCH, 0, 0, "reuse the nodes created by an earlier run") \
    X(PROGRESS, "progress", NULL, SWITCH, 0, 0,                                             \
      "print progress every second, even if standard error is not a terminal")              \
    X(CHILDREN, "children", NULL, SWITCH, 0, 0,                                             \
      "also report when children are created or deleted")                                   \
    X(RECURSIVE, "recursive", NULL, SWITCH, 0, 0, "include all descendants of the node")    \
    X(SNAPSHOT, "snapshot", NULL, SWITCH, 0, 0, "print the existing nodes first")           \
    X(SINCE, "since", "ZXID", NUMBER, 1, INT64_MAX,                                         \
      "first replay the events after this transaction ID (zxid)")                                    \
    X(AT, "at", "ZXID|TIME", TEXT, 0, 0,                                                    \
      "the state after this transaction, at a time (2026-01-31T14:04Z), or an age (10m)")    \
    X(ONCE, "once", NULL, SWITCH, 0, 0, "exit after the first event")                       \
    X(VALUE, "value", NULL, SWITCH, 0, 0, "also print the new data")                        \
    X(EXEC, "exec", "CMD", TEXT, 0, 0, "run `sh -c CMD` for every event, one at a time")    \
    X(SPREAD, "spread", NULL, SWITCH, 0, 0,                                                 \
      "spread clients over all servers instead of using only the leader")                   \
    X(OBSERVE, "observe", NULL, SWITCH, 0, 0,                                               \
      "print each change of leader instead of running a command")                           \
    X(CANDIDATE, "value", "V", TEXT, 0, 0,                                                  \
      "value to publish while this client is the leader, such as its address")              \
    X(KEPT, "version", "N", NUMBER, 0, UINT32_MAX, "version number")                        \
    X(MEMBER, "member", "NAME", TEXT, 0, 0,                                                 \
      "print the value that a gradual rollout assigns to the member NAME")                  \
    X(CONTEXT, "context", "N", NUMBER, 0, 100,                                              \
      "lines of context around each change (default 3)")                                    \
    X(LEVELS, "depth", "N", NUMBER, 0, 1024, "descend at most N levels (default: all)")     \
    X(DATA, "data", NULL, SWITCH, 0, 0, "also print the data, as JSON")                     \
    X(CLIENT, "client", "HOST:PORT", TEXT, 0, 0, "the new server's client address")         \
    X(ID, "id", "N", NUMBER, 1, 16, "the new server's ID (default: the lowest free ID)")    \
    X(LEARNER, "learner", NULL, SWITCH, 0, 0,                                               \
      "add the server as a learner, which does not vote")                                   \
    X(READ, "read", NULL, SWITCH, 0, 0,                                                     \
      "run the call as a read-only query, which is not replicated")                          \
    X(EXPLAIN, "explain", NULL, SWITCH, 0, 0,                                               \
      "dry run: print the call's reads, writes and cost, and which calls it would wake")    \
    X(LOG, "log", NULL, SWITCH, 0, 0, "print the call's tx:log() output on standard error") \
    X(ANY, "any", NULL, SWITCH, 0, 0,                                                       \
      "read from the connected server without a quorum; the data may be stale")             \
    X(SEED, "seed", "N", NUMBER, 0, UINT32_MAX, "random seed for the tests (default 1)")    \
    X(ONLY, "only", "NAME", TEXT, 0, 0, "run only the test or exploration named NAME")                \
    X(STEPS, "depth", "N", NUMBER, 0, 64,                                                   \
      "try all orderings of up to N steps (default 10, limited to 50000 orderings)")        \
    X(SEEDS, "seeds", "N", NUMBER, 0, 1000000000,                                           \
      "also try N random orderings, each 10 to 30 steps long (default 2000)")               \
    X(FROM, "from", "FILE|DIR", TEXT, 0, 0,                                                 \
      "also test the upgrade from the older recipe version in FILE or DIR")                           \
    X(COVERAGE, "coverage", NULL, SWITCH, 0, 0, "print the source lines that never ran")    \
    X(CONTAINER, "container", NULL, SWITCH, 0, 0,                                           \
      "delete the node when its last child is deleted")                                     \
    X(TTL, "ttl", "DURATION", NUMBER, 1, TTL_MS_MAX,                                        \
      "delete the node or key after this time; a write or `touch` renews a node")           \
    X(MIRROR_LEASE, "lease", "DURATION", NUMBER, 100, 10000,                                \
      "maximum time that an unresponsive mirror client can delay a write (default 1s)")     \
    X(QUOTA_NODES, "nodes", "N", NUMBER, 0, INT64_MAX,                                      \
      "maximum number of nodes (0: no limit)")                                              \
    X(QUOTA_BYTES, "bytes", "B", NUMBER, 0, INT64_MAX,                                      \
      "maximum total data size in bytes (0: no limit)")                                     \
    X(UNTESTED, "untested", NULL, SWITCH, 0, 0,                                             \
      "store the recipe even if `recipe check` or the recipe's tests fail")\
    X(SHIPPED, "shipped", NULL, SWITCH, 0, 0, "allow overriding a built-in recipe")         \
    X(BUILT_IN, "built-in", NULL, SWITCH, 0, 0,                                             \
      "print the built-in recipe, without asking a server")                                 \
    X(COMPATIBLE, "compatible", NULL, SWITCH, 0, 0,                                         \
      "fail, rather than warn, if the new version can break existing callers")                            \
    X(MARKDOWN, "markdown", NULL, SWITCH, 0, 0, "print Markdown instead of plain text")     \
    X(LANG, "lang", "python|ts|go|java", TEXT, 0, 0,                                        \
      "the language of the generated client")          \
    X(PACKAGE, "package", "PACKAGE", TEXT, 0, 0,                                            \
      "the package name of the generated Go or Java client")    \
    X(KEEP, "keep", "N", NUMBER, 1, 400,                                                    \
      "set how many versions of this value are kept (initially 20)")                              \
    X(MIRROR, "mirror", NULL, SWITCH, 0, 0,                                                 \
      "delete destination nodes that are not in the source")                                \
    X(FOLLOW, "follow", NULL, SWITCH, 0, 0,                                                 \
      "keep copying new changes; on Ctrl-C, copy the last changes and exit")                  \
    X(VERIFY, "verify", NULL, SWITCH, 0, 0,                                                 \
      "compare the source with the destination, and copy nothing")  \
    X(ZOOKEEPER_TLS, "zookeeper-tls", "FILE,...", TEXT, 0, 0,                               \
      "connect to ZooKeeper over TLS, with these PEM files (CA, client key)")            \
    X(CONTAINERS, "containers", "PATTERN,...", TEXT, 0, 0,                                  \
      "create the matching nodes as containers")                                            \
    X(TTL_NODES, "ttl-nodes", "PATTERN=DURATION,...", TEXT, 0, 0,                           \
      "create the matching nodes with this TTL")                                            \
    X(BY, "by", "WHAT", TEXT, 0, 0,                                                         \
      "group by clients, watches, paths, locks or recipes (default clients)")               \
    X(HOLDER, "client", "NAME|SESSION", TEXT, 0, 0,                                         \
      "only the locks that this client holds or waits for")                                 \
    X(DRY_RUN, "dry-run", NULL, SWITCH, 0, 0, "print the changes without applying them")    \
    X(ADMIN, "admin", NULL, SWITCH, 0, 0, "grant the user all permissions")                 \
    X(NOTE, "note", "TEXT", TEXT, 0, 0, "a description to store with the user's new key")                         \
    X(CERT, "cert", "NAME", TEXT, 0, 0,                                                     \
      "identify the user by a client certificate issued to NAME (a URI or DNS name)")       \
    X(ACCESS_TO, "to", "FILE|-", TEXT, 0, 0,                                                \
      "where to write the access file (default NAME.access)")                               \
    X(ONLY_GIVEN, "only", NULL, SWITCH, 0, 0,                                                \
      "only the given node without its descendants, or only the given CAs")                 \
    X(REMOVE, "remove", NULL, SWITCH, 0, 0, "remove the rule")                              \
    X(SESSION_USER, "user", "NAME", TEXT, 0, 0, "select all sessions of this user")                \
    X(SESSION_KEY, "key", "N", NUMBER, 3, INT64_MAX,                                        \
      "select all sessions opened with user key N (see `tidelock user list`)")              \
    X(KEY, "key", "N", NUMBER, 2, INT64_MAX,                                                \
      "keep the user, and remove only its key number N (see `tidelock user list`)")         \
    X(FILE, "file", "F", TEXT, 0, 0, "read the data from this file")
/* clang-format on */

enum flag {
#define X(id, name, value, kind, min, max, help) FLAG_##id,
    FLAGS(X)
#undef X
        FLAG_COUNT
};

typedef unsigned __int128 flag_bits;
#define FLAG_BIT(id) ((flag_bits) 1 << FLAG_##id)
static_assert(FLAG_COUNT <= 128, "each has its bit");
#define GLOBAL_FLAGS                                                                        \
    (FLAG_BIT(SERVERS) | FLAG_BIT(ACCESS) | FLAG_BIT(TIMEOUT) | FLAG_BIT(OUTPUT) | FLAG_BIT(HELP))

enum { OPTIONS_WORDS_MAX = 64, OPTIONS_GUARDS_MAX = 64 };

struct options_guard {
    struct bytes path; /* borrowed from the argument */
    uint64_t token;
};

struct command_table;

struct options {
    const char *command; /* for messages: "dev start" */
    const struct command_table *table; /* for those that tell of other commands */
    const char *servers; /* never NULL */
    uint32_t timeout_ms;
    bool json;
    flag_bits given; /* bits of the flags that were given */
    const char *text[FLAG_COUNT];
    uint64_t number[FLAG_COUNT];
    const char *words[OPTIONS_WORDS_MAX];
    size_t words_count;
    struct options_guard guards[OPTIONS_GUARDS_MAX];
    size_t guards_count;
    bool is_unguarded; /* --guard none */
    char **rest; /* what follows "--", ended by NULL, for a command that takes it */
};

/* The sections of `tidelock --help`, in the order in which they are printed. */
enum command_topic {
    TOPIC_NODES,
    TOPIC_COORDINATION,
    TOPIC_RECIPES,
    TOPIC_DIAGNOSTICS,
    TOPIC_CLUSTER,
    TOPIC_SECURITY,
    TOPIC_BACKUP,
    TOPIC_DEV,
    TOPIC_SHELL,
    TOPIC_COUNT
};

struct command {
    enum command_topic topic;
    const char *name;      /* one word, or two: "dev start" */
    const char *arguments; /* "PATH [DATA|-]" */
    const char *summary;
    const char *details; /* "" or more paragraphs of help */
    flag_bits flags;     /* beside GLOBAL_FLAGS */
    unsigned words_min, words_max;
    bool takes_rest; /* words after "--" are another program's */
    int (*run)(const struct options *o);
};

struct command_table {
    const struct command *commands;
    size_t count;
};

/* Finds the command and reads its options. Returns -1 when *command is to be run, else the
 * process's exit status: help was printed (0), or a mistake was named on stderr (2). */
int options_parse(const struct command_table *table, char **argv, struct options *o,
                  const struct command **command);

/* What help says of a flag. */
struct options_flag_text {
    const char *name, *value, *help; /* value NULL: it takes none */
};
struct options_flag_text options_flag(enum flag flag);

bool options_given(const struct options *o, enum flag flag);
uint64_t options_number(const struct options *o, enum flag flag, uint64_t otherwise);
const char *options_text(const struct options *o, enum flag flag, const char *otherwise);

/* A decimal number without sign, all of `text`, between min and max. */
bool options_read_number(const char *text, uint64_t min, uint64_t max, uint64_t *number);
/* The same for a duration in milliseconds. Except for 0, it needs a unit: ms, s, m, h or d. */
bool options_read_duration(const char *text, uint64_t min, uint64_t max, uint64_t *ms);
/* Reports why `text` is no valid duration for the flag `name`. Returns the exit status. */
int options_refuse_duration(const char *command, const char *name, const char *text,
                            uint64_t min, uint64_t max);

#endif
