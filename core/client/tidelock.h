/* tidelock.h -- libtidelock, the C client of Tidelock.
 *
 * A client holds one connection to one of the servers, and from its first write a session. It
 * reconnects to another server when the connection fails, reattaches the session, keeps it
 * alive, and sends again what was in flight: every write of a session is done once,
 * whatever fails meanwhile. So a caller sees done, refused (an error of the request), or
 * TL_SESSION_EXPIRED (which may hide an outcome), and never "connection lost, maybe".
 *
 * A write that was sent but is not answered within its time limit ends with TL_PENDING: it goes
 * on in the background, is done at most once, and its result is dropped. TL_UNREACHABLE means
 * that it was never sent.
 *
 * Two kinds of client, with the same calls inside:
 *
 *     tl_connect()  has a thread of its own. Every call may be made from any thread; those
 *                   that end in _async do not wait, the others do
 *     tl_open()     has none: it lives in your event loop, by tl_fd() and tl_process().
 *                   _async calls, watches and objects only; these from any thread too
 *
 * Callbacks run within tl_process(), or on the client's thread, or within tl_close(); never
 * within the call that asked for them, and one at a time. They may make _async calls,
 * watch, unwatch, cancel, open and close objects, and close the client (which is put off
 * until they have returned). They must not block: a blocking call from one is refused. They
 * run while other threads wait to use the client, so they must not wait for those either.
 * What a callback is given is borrowed until it returns.
 *
 * Returns: 0 or a negative code (tl_error_name). tl_message() tells more about the last
 * failure of the calling thread. Strings and data returned are the caller's: tl_free().
 *
 * How it grows: functions, enum values, error codes, and fields at the end of structs are
 * added; nothing is taken away or given another meaning. So zero a struct before you fill
 * it in (`tl_options o = { .servers = ... }` does), and give a switch over an enum a way
 * out for values that are not known yet. */
#ifndef TIDELOCK_H
#define TIDELOCK_H

/* Of this header, for #if: major * 10000 + minor * 100 + patch. */
#define TL_VERSION 600

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif
#ifdef __GNUC__ /* of all in the shared library, these alone are seen */
#pragma GCC visibility push(default)
#endif

/* Of the library that runs, which may be a newer one than the header: "0.6.0", and as
 * TL_VERSION. */
const char *tl_library_version(void);
unsigned tl_library_version_number(void);

/* A time limit of none. Of `wait_ms` 0 says the same. */
#define TL_FOREVER UINT32_MAX

/* --- errors --- */

enum tl_error {
    TL_OK = 0,
    TL_NO_NODE = -1,
    TL_NODE_EXISTS = -2,
    TL_BAD_VERSION = -3,
    TL_NOT_EMPTY = -4,
    TL_EPHEMERAL_PARENT = -5,
    TL_GUARD_FAILED = -6,
    TL_BAD_PATH = -7,
    TL_TOO_LARGE = -8,
    TL_SESSION_EXPIRED = -9,
    TL_BAD_SECRET = -10,
    TL_SEQ_ACKNOWLEDGED = -11,
    TL_NO_RECIPE = -12,
    TL_NO_FUNCTION = -13,
    TL_SCRIPT_FAILED = -14,
    TL_OVER_BUDGET = -15,
    TL_TIMEOUT = -16,
    TL_CANCELLED = -17,
    TL_NO_CALL = -18,
    TL_REFUSED = -19,
    TL_RESERVED = -20,
    TL_LAGGED = -21,
    TL_READ_ONLY = -22,
    TL_NO_MEMBER = -23,
    TL_MEMBER_EXISTS = -24,
    TL_MEMBERS_FULL = -25,
    TL_LAST_VOTER = -26,
    TL_UNSAFE_CHANGE = -27,
    TL_RESTING = -28,
    TL_OVER_QUOTA = -29,
    TL_NO_QUORUM = -30,
    TL_BUSY = -31,
    TL_PENDING = -32,
    TL_STOPPING = -33,
    TL_STALE = -35,
    TL_QUARANTINED = -36,
    TL_DEADLOCK = -37,
    TL_UNKNOWN_METHOD = -40,
    TL_BAD_PARAMS = -41,
    TL_BAD_OPTION = -42,
    TL_WRONG_CLUSTER = -44,
    TL_BAD_PROTOCOL = -45,
    TL_BAD_MESSAGE = -47,
    TL_IO = -60,
    TL_DISK_FULL = -62,
    TL_IN_USE = -63,
    TL_CONFIG = -64,
    TL_UNREACHABLE = -65,
    TL_CLOSED = -66,
    TL_NOT_PERMITTED = -67, /* the rules do not allow it to this user */
    TL_BAD_KEY = -73,       /* of the access file: no server knows it */
    TL_FORKED = -71, /* the client belongs to the process that forked: see below */
};

const char *tl_error_name(int code); /* "no_node" */
const char *tl_error_text(int code); /* a sentence */
const char *tl_message(void); /* of the calling thread's last failure; never NULL */
/* Its name. Unlike tl_error_name() also of an error that only the server knows, since it is
 * newer than this library. Never NULL. */
const char *tl_last_name(void);
/* Whether what failed may have been done all the same, or may yet be: it was sent, and no
 * answer came. False: it was refused, or never sent. */
bool tl_maybe_done(void);
/* After TL_REFUSED: the recipe's own code, such as "conflict". "" if it gave none. */
const char *tl_recipe_code(void);
void tl_free(void *ptr);      /* NULL is fine */

/* --- a client --- */

typedef struct tl_client tl_client;

typedef enum tl_session_state {
    TL_SESSION_NONE,     /* the client has not needed one yet */
    TL_SESSION_OPENING,  /* no server has opened it yet */
    TL_SESSION_OK,       /* renewed lately */
    TL_SESSION_JEOPARDY, /* not renewed for half of its time: it may still be saved */
    TL_SESSION_SAFE,     /* only told, never a state: it was in jeopardy, and now is OK */
    TL_SESSION_OVER,     /* expired: its local deadline passed, or a server
                          * said so. A new one follows, unless options.no_reopen is set */
} tl_session_state;

/* Told as the state changes, OPENING left out. OVER comes at the local deadline at the
 * latest, whether a server can be reached or not, and also when the session was closed, or
 * could not be opened for good. Locks and leaderships go with the session: to stop their
 * work in JEOPARDY is safe, in OVER it is high time. */
typedef void (*tl_session_fn)(void *ctx, tl_session_state state);

/* The same with more to it. */
typedef struct tl_session_event {
    tl_session_state state;
    uint64_t session;    /* its id; 0: none was opened */
    int64_t left_ms;     /* as tl_session_left_ms() */
    int code;            /* OVER: 0 = this program closed it; TL_SESSION_EXPIRED; or why it
                          * could not be opened */
    const char *message; /* OVER: what to do; never NULL */
} tl_session_event;
typedef void (*tl_session_event_fn)(void *ctx, const tl_session_event *event);

typedef enum tl_log_level { TL_LOG_DEBUG, TL_LOG_INFO, TL_LOG_WARNING } tl_log_level;

/* clients/README.md lists the events. A field that an event does not have is "" or 0. */
typedef struct tl_log_event {
    tl_log_level level;
    const char *event;   /* "disconnected", "grant_lost", ... */
    const char *message; /* the event and its fields in one line */
    const char *server, *cause, *operation, *path;
    uint64_t session, token, delay_ms;
} tl_log_event;
typedef void (*tl_log_fn)(void *ctx, const tl_log_event *event);

typedef enum tl_reads {
    TL_READS_STRONG, /* as new as the service is when it is asked; needs a majority */
    TL_READS_ANY,    /* what the server at hand has, at once: it may be old, or older than
                      * what another server told. Without a session also from a server that
                      * is cut off from the others */
    TL_READS_SESSION, /* by any server that has everything this client was told of: it reads
                       * its own writes, and never goes back. Mostly without a majority */
    TL_READS_BOUNDED, /* by any server that is certainly no more than options.max_lag_ms
                       * behind; else TL_STALE */
} tl_reads;

typedef struct tl_options {
    const char *servers;         /* "host:port,[::1]:7400,unix:/path"; "local:": docs/clients/embedded-server.md */
    const char *cluster;         /* NULL: any */
    uint32_t timeout_ms;         /* of one call; 0 = 10,000; TL_FOREVER */
    uint32_t session_timeout_ms; /* 1,000 .. 600,000; 0: the first write opens one of 10,000 */
    const char *session_file;    /* NULL: none; see below */
    const char *prefix;          /* "/apps/a": stands before every path; NULL: none */
    uint32_t max_lag_ms;         /* with TL_READS_BOUNDED, from 1 on */
    tl_reads reads;              /* of all gets and queries; who needs both opens two */
    tl_session_fn on_session;    /* NULL: nobody */
    void *session_ctx;
    tl_session_event_fn on_session_event; /* the same as an event; with session_ctx too */
    const char *tls;                      /* see below; NULL: $TIDELOCK_TLS; "": none */
    const char *name;                     /* for `tidelock top`; NULL: program@host:pid */
    const char *access;                   /* see below; NULL: $TIDELOCK_ACCESS; "": none */
    uint64_t reopen_session;              /* no effect: that is the default */
    uint64_t ignore_distance;             /* 1: never move to a much nearer server */
    tl_log_fn on_log;                     /* a callback like any other; NULL: no logging */
    void *log_ctx;
    uint64_t no_reopen;                   /* 1: after an expiry, writes fail until tl_reopen_session() */
    uint64_t lease_ms;                    /* for tl_keep(): 1 second to 30 days; 0: none */
    uint64_t reserved[6];                 /* zero */
} tl_options;

/* `access` names the access file that `tidelock user add` wrote: the servers' addresses (used when
 * `servers` is NULL), the CA, and a key, so that the servers know who this is. It is read for each
 * connection, so a new key needs no restart, and means TLS: but for Unix sockets, nothing is ever
 * sent in the clear. TL_BAD_KEY: no server knows the key.
 *
 * A server that a name stands for is looked up whenever it is connected to, and may have
 * several addresses. One server of a cluster is enough to know: it names the others.
 *
 * `tls` names a PEM file with the CA of the servers: ca.pem of `tidelock cert new`. Connections
 * are encrypted then, and go to servers of that CA only; Unix sockets stay plain. The file is
 * looked at for each connection, so a new CA needs no restart.
 *
 * With a session file, a program that died and is started again need not wait until its old
 * session has expired: the session is noted there (mode 0600: it holds the secret), and a
 * client opened later that finds one closes it first, so that its locks and ephemeral
 * nodes are free, and what it had under way can have no effect any more. tl_close() removes
 * the file. One client at a time may use it, in any process of this machine: TL_IN_USE for
 * a second one. The lock is kept in "<file>.lock", which stays. */

/* Connects, and opens the session if one is asked for. TL_CONFIG: an option is malformed,
 * or the session file is another file. TL_UNREACHABLE, TL_WRONG_CLUSTER, TL_NO_QUORUM (a
 * session needs one), TL_IN_USE, TL_IO (the session file cannot be read or written).
 * on_session may be called before it returns. *client is there while it waits, so that a signal
 * handler can end it by tl_interrupt(): TL_CANCELLED. */
int tl_connect(const tl_options *options, tl_client **client);
/* Returns at once; whether a server can be reached shows later. TL_CONFIG, TL_IN_USE,
 * TL_IO. The session file is read here, and written by tl_process(). */
int tl_open(const tl_options *options, tl_client **client);
/* Readable when tl_process() has something to do; wait for that in poll, epoll, libuv, and
 * do nothing else with it. It stays the same until the client is closed. */
int tl_fd(tl_client *c);
/* Does all that is due without waiting, and runs callbacks. 0; TL_CLOSED: a callback closed
 * the client, which is gone; else the code that ended the client for good, such as
 * TL_WRONG_CLUSTER (every call will end with it), or TL_IO, when the session file could not
 * be written: what is left is to close it. */
int tl_process(tl_client *c);
/* Stops the client in three steps. Any thread or callback may call it, also repeatedly.
 *  1. Watchers report the end of their grants. Acquisitions, running pauses and leader loops end
 *     with TL_CLOSED.
 *  2. It waits up to 3 seconds for the tasks of tl_while_leading() on other threads. If a task is
 *     still running then, calls fail and callbacks end as in step 3, but the session is renewed
 *     until the last task has returned. That task's thread closes it.
 *  3. It closes the session, which releases its grants, if a server responds within the client's
 *     timeout. Other pending calls, and all later calls, fail with TL_CLOSED.
 * If you must not wait, call tl_end_session() first, and this function when OVER is reported. A
 * session that has expired by the local clock is not closed, so that lock delays apply. */
void tl_shutdown(tl_client *c);
/* Only step 1, and it returns at once. The grants stay held and other calls keep working, so that
 * the application can stop its own threads or callbacks before it closes the client. */
void tl_drain(tl_client *c);
/* tl_shutdown(), and then frees the client and its objects. Calls that are blocked in other
 * threads return first, but no new call may start, except in a running leader task. NULL is fine. */
void tl_close(tl_client *c);
/* Frees the client but leaves the session to expire: as if the process had died. */
void tl_abandon(tl_client *c);
/* Begins to close the session, and returns at once. */
void tl_end_session(tl_client *c);
/* Opens a new session if the current one has expired, and returns at once. Later writes wait for
 * the new session. The old session's grants stay lost, and its writes are never resent.
 * TL_CLOSED: the application has ended the session.
 *
 * By default the client opens a new session itself. This function also acknowledges the loss of the
 * old session's grants and ephemeral nodes, which then no longer fence the client (see tl_guard). */
int tl_reopen_session(tl_client *c);

/* Every call that waits in another function of this client, on whatever thread, ends with
 * TL_CANCELLED; a lock that was granted meanwhile is given back. Also what tl_close() waits
 * for. A call that begins later is none of them. Any time, also in a signal handler. */
void tl_interrupt(tl_client *c);

/* A scope gives a deadline and a cancellation to every call, blocking or not, that a thread
 * starts while it uses the scope. The deadline replaces the client's timeout. Watches and objects
 * do not belong to a scope.
 *
 * A call then ends with TL_TIMEOUT or TL_CANCELLED, even if no server responds. A write that was
 * not sent has no effect. A write that was sent is applied at most once (tl_maybe_done). A waiting
 * call is withdrawn, a grant that arrives late is released, and a release goes on in the
 * background. A scope owns no memory, and need not outlive the calls that were started in it. */
typedef struct tl_scope {
    uint64_t id, deadline_ms, cancelled, reserved; /* private */
} tl_scope;

/* The deadline is `timeout_ms` from now; 0 or TL_FOREVER: none. */
void tl_scope_init(tl_scope *scope, uint32_t timeout_ms);
/* Sets the calling thread's scope (NULL: none), and returns the previous one. */
tl_scope *tl_scope_use(tl_scope *scope);
/* Ends the scope's pending calls on this client, and all its later calls. Any thread may call it,
 * but not a signal handler. */
void tl_scope_cancel(tl_client *c, tl_scope *scope);
/* 0, TL_CANCELLED or TL_TIMEOUT. Accepts NULL. */
int tl_scope_error(const tl_scope *scope);
/* A pause that ends early, with an error, like any other call. */
int tl_sleep(tl_client *c, uint32_t ms);

/* After a fork() the client is the parent's, which goes on with it. In the child all functions
 * of the client end at once: with TL_FORKED, those that return no code with "none", 0, -1, or
 * OVER for its session. No callback runs there. tl_close() and tl_abandon() free the child's
 * copy and its descriptors, and do no harm to the parent. A child that needs a client opens
 * its own. */

/* Whether a server serves this client now, for health checks and for those who do not want to
 * wait for a time limit: 0; TL_PENDING, one is being looked for; TL_UNREACHABLE, every server
 * was tried twice and none answered; TL_BAD_KEY, they do not know the key of the access file;
 * TL_NO_QUORUM, for a second they have said nothing else; or the code that ended the client for
 * good. But for the last, the client goes on trying.
 * tl_message() names the server that was tried last, and what was wrong. */
int tl_reachable(tl_client *c);

typedef struct tl_loop_report {
    const char *kind;  /* "leader", "registration", "follower" or "mirror" */
    const char *path;
    const char *state; /* "waiting", "active" or "retrying" */
    const char *error; /* the last failure, or "" */
    uint64_t reserved[4];
} tl_loop_report;

typedef struct tl_health_report {
    const char *state;      /* "connecting", "connected", "expired" or "closed" */
    const char *server;     /* "" unless it is connected */
    const char *last_error; /* why it is not connected, or "" */
    uint64_t session;       /* 0: none */
    uint64_t session_remaining_ms;
    size_t grants; /* held; the locks of one tl_lock_acquire_all() count as one */
    const tl_loop_report *loops;
    size_t loops_count;
} tl_health_report;

/* The client's own state, without a request. Never NULL; one tl_free() frees all of it. */
tl_health_report *tl_health(tl_client *c);

tl_session_state tl_session(tl_client *c);
/* Milliseconds for which the session certainly lives on the servers, counted from the
 * sending of the last renewal that was answered; 0 = it may be over. Any time. */
int64_t tl_session_left_ms(tl_client *c);
uint64_t tl_session_id(tl_client *c); /* 0 = none */

/* With options.prefix "/apps/a" the program sees only what is below it, as "/": the prefix
 * is put before every path given, in guards, ops, locks and objects too, and taken off each
 * path told. The node /apps/a is made by whoever needs it (TL_PARENTS). Arguments of
 * tl_call() are the recipe's matter: for those tl_path() gives the full path. */
char *tl_path(tl_client *c, const char *path);

/* --- nodes --- */

typedef struct tl_stat {
    uint64_t czxid, mzxid, pzxid;
    int64_t ctime, mtime; /* ms since 1970 UTC */
    int32_t version, cversion, aversion;
    uint64_t ephemeral_owner;
    uint64_t data_length, num_children;
    uint64_t ttl, container; /* milliseconds, 0 = none; 1 = it is one */
    uint64_t reserved[4];
} tl_stat;

/* Room for fields to come in structs that programs fill in one value after the other: it
 * takes part in no initializer, and so causes no warning about a value that is missing. */
#define TL_ROOM                                                                            \
    unsigned : 32;                                                                         \
    unsigned : 32;                                                                         \
    unsigned : 32;                                                                         \
    unsigned : 32;                                                                         \
    unsigned : 32;                                                                         \
    unsigned : 32;                                                                         \
    unsigned : 32;                                                                         \
    unsigned : 32;

/* A write with a guard is applied only while that grant is held. A write whose guard is NULL depends on
 * all grants of the client: once one of them is lost, it fails with TL_GUARD_FAILED until you release
 * that grant. After a session has expired, it fails with TL_SESSION_EXPIRED until you have released
 * the session's grants and created its ephemeral nodes again. Under `tidelock lock`, each write also
 * depends on the command's locks. */
typedef struct tl_guard {
    const char *path; /* of the grant: "<lock>/holder"; NULL: token is a session, of anybody,
                       * and the write happens only while it lives */
    uint64_t token;
} tl_guard;

/* The guard of a write that must happen after any loss. */
const tl_guard *tl_unguarded(void);
#define TL_UNGUARDED (tl_unguarded())

/* The guard of any lock from tl_lock_acquire_all() covers all of its locks. To combine other
 * guards, pass the result of tl_guard_all(), which borrows `group` and `guards`. */
typedef struct tl_guard_group {
    tl_guard guard; /* private */
    const tl_guard *guards;
    size_t count;
} tl_guard_group;
const tl_guard *tl_guard_all(tl_guard_group *group, const tl_guard *guards, size_t count);

/* TL_CONTAINER: it goes with its last child, in the same transaction. */
enum { TL_EPHEMERAL = 1, TL_SEQUENTIAL = 2, TL_PARENTS = 4, TL_CONTAINER = 8 };

/* `data` NULL with len 0 is null data. `created` (may be NULL) gets the path. `guard` may
 * be NULL everywhere: with one, the write happens only while that lock is held. */
int tl_create(tl_client *c, const char *path, const void *data, size_t len, unsigned flags,
              const tl_guard *guard, char **created, tl_stat *stat);
/* With all that can be asked of a node. ttl_ms: it goes when it was not changed or touched for
 * so long and has no children. linger_ms, of an ephemeral one: when the session expires (not
 * when it is closed) a node without data keeps the name for so long, up to 60,000. */
typedef struct tl_creation {
    unsigned flags;
    uint64_t ttl_ms, linger_ms; /* 0 = not */
    TL_ROOM                     /* for what will come with a flag of its own */
} tl_creation;
int tl_create_as(tl_client *c, const char *path, const void *data, size_t len,
                 const tl_creation *how, const tl_guard *guard, char **created,
                 tl_stat *stat);
int tl_touch(tl_client *c, const char *path, const tl_guard *guard, tl_stat *stat);
int tl_set(tl_client *c, const char *path, const void *data, size_t len, int64_t version,
           const tl_guard *guard, tl_stat *stat); /* version -1 = any */
/* Creates the node with its parents, or replaces its data. ttl_ms is 0, or the node's TTL:
 * TL_NODE_EXISTS if it exists with another lifetime. */
int tl_put(tl_client *c, const char *path, const void *data, size_t len, uint64_t ttl_ms,
           const tl_guard *guard, tl_stat *stat);
int tl_delete(tl_client *c, const char *path, int64_t version, const tl_guard *guard);

/* Linearizable, unless options.reads say otherwise. `data` is NULL for null data; it ends
 * with a zero byte beyond len. */
int tl_get(tl_client *c, const char *path, char **data, size_t *len, tl_stat *stat);
int tl_get_stat(tl_client *c, const char *path, tl_stat *stat);
/* The names after the name `after` (NULL = from the start), each ended by a zero byte, one behind
 * the other in *names. With `limit` 0, all of them, as of one moment. Otherwise one page of up to
 * `limit` names, and *more tells whether there are others. */
int tl_children(tl_client *c, const char *path, const char *after, unsigned limit,
                char **names, size_t *count, bool *more);

/* One node of many. */
typedef struct tl_node {
    const char *path;
    const char *data; /* NULL: null data, or not asked for; ends with a zero byte beyond len */
    size_t len;
    bool exists; /* a read of a multi: there is a node, and stat is its */
    tl_stat stat;
    uint64_t count; /* of a multi's delete-tree or copy: how many nodes */
    uint64_t reserved[4];
} tl_node;

#ifdef __cplusplus
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wpedantic"
#endif
typedef struct tl_nodes {
    size_t count;
    tl_node at[]; /* where a language has no such arrays: tl_nodes_at() */
} tl_nodes;
#ifdef __cplusplus
#pragma GCC diagnostic pop
#endif
const tl_node *tl_nodes_at(const tl_nodes *nodes, size_t i); /* NULL: there are fewer */
void tl_nodes_free(tl_nodes *nodes);                         /* NULL is fine */

/* A node and all below it, depth first, parents before their children, behind the path
 * `after` (NULL = from the start). `limit` is as in tl_children(), but a page has at most 1,000. */
int tl_tree(tl_client *c, const char *path, const char *after, unsigned limit, bool data,
            tl_nodes **page, bool *more);
/* Deletes a node and all below it: in one transaction if there are up to 10,000, else in
 * steps, leaves first; when it fails in between, what is left is a tree, and to ask again
 * goes on with it. *deleted: how many went; may be NULL. */
int tl_delete_tree(tl_client *c, const char *path, const tl_guard *guard,
                   uint64_t *deleted);
/* Copies up to 10,000 nodes, all or none, without ephemeral ones; no node may be at `to`. */
int tl_copy(tl_client *c, const char *from, const char *to, const tl_guard *guard,
            uint64_t *copied);
/* Bounds the nodes at and below a path, and the bytes of their data; 0 = no bound,
 * UINT64_MAX = keep the current bound. */
int tl_quota_set(tl_client *c, const char *path, uint64_t nodes, uint64_t bytes);

typedef enum tl_op_kind {
    TL_OP_CREATE = 1,
    TL_OP_SET,
    TL_OP_DELETE,
    TL_OP_CHECK,
    TL_OP_ABSENT,
    TL_OP_GUARD,
    TL_OP_ALIVE,
    TL_OP_GET,
    TL_OP_STAT,
    TL_OP_TOUCH,
    TL_OP_DELETE_TREE,
    TL_OP_COPY,
    TL_OP_PUT, /* takes `data` and `ttl_ms` */
} tl_op_kind;

typedef struct tl_op {
#ifdef __cplusplus /* where programs in C++ had to look for the kinds: tl_op::TL_OP_SET */
#if __cplusplus >= 201103L
#define TL_OP_KIND(name) static constexpr tl_op_kind name = ::name;
#else
#define TL_OP_KIND(name) static const tl_op_kind name = ::name;
#endif
    TL_OP_KIND(TL_OP_CREATE) TL_OP_KIND(TL_OP_SET) TL_OP_KIND(TL_OP_DELETE)
    TL_OP_KIND(TL_OP_CHECK) TL_OP_KIND(TL_OP_ABSENT) TL_OP_KIND(TL_OP_GUARD)
    TL_OP_KIND(TL_OP_ALIVE) TL_OP_KIND(TL_OP_GET) TL_OP_KIND(TL_OP_STAT)
    TL_OP_KIND(TL_OP_TOUCH) TL_OP_KIND(TL_OP_DELETE_TREE) TL_OP_KIND(TL_OP_COPY)
    TL_OP_KIND(TL_OP_PUT)
#undef TL_OP_KIND
#endif
    tl_op_kind kind;
    const char *path;
    const void *data;
    size_t len;
    int64_t version; /* SET, DELETE, CHECK; -1 = any */
    unsigned flags;  /* CREATE */
    uint64_t token;  /* GUARD; ALIVE: a session, and no path */
    uint64_t ttl_ms, linger_ms; /* CREATE */
    const char *to;  /* COPY */
    TL_ROOM          /* for what will come with a kind or a flag of its own */
} tl_op;

/* All or nothing. *paths: of each op, in order and each ended by a zero byte, the path
 * that it created, "" when it is no CREATE. On a refusal *failed is the index of the op,
 * else -1. All three may be NULL. */
int tl_multi(tl_client *c, const tl_op *ops, size_t count, char **paths, uint64_t *zxid,
             int *failed);
/* The same, with what each op has to tell: the path that it created, the node that it read
 * as of its place among the ops, or how it left the node. */
int tl_multi_nodes(tl_client *c, const tl_op *ops, size_t count, tl_nodes **nodes,
                   uint64_t *zxid, int *failed);

/* --- a lock: recipe "lock". Needs a session --- */

typedef struct tl_lock {
    char path[1100]; /* of the grant; with token: a tl_guard */
    uint64_t token;  /* rises with every grant of this lock */
} tl_lock;

/* wait_ms: 0 = without limit; TL_TIMEOUT when it passed. Never TL_PENDING: once it was
 * sent it ends when a server has answered, the session is over, or 500 ms after `wait_ms`. A
 * grant that arrives later is released.
 * The lock is held until it is released, its node is deleted, or the session is over:
 * tl_lock_watch() reports each of these. */
int tl_lock_acquire(tl_client *c, const char *path, uint32_t wait_ms, tl_lock *lock);
/* TL_REFUSED at once when somebody holds it. */
int tl_lock_try(tl_client *c, const char *path, tl_lock *lock);
/* Like the release of every grant: TL_NO_NODE or TL_SESSION_EXPIRED if it had been lost, so the work
 * under it may have overlapped with another holder's. After a timeout (TL_PENDING) or a
 * cancellation, the release continues in the background. A second release returns 0, and so does
 * the release of a deleted grant whose loss tl_lock_held() or tl_lock_wait() has returned. */
int tl_lock_release(tl_client *c, const tl_lock *lock);

/* --- other grants. They need a session, and work like the lock: `wait_ms`, guards and
 * tl_lock_watch() --- */

/* TL_TRY: TL_REFUSED instead of waiting. TL_REENTRANT, for read-write locks: as in
 * tl_call_options. TL_NESTED: the caller holds a grant that others may be waiting for, so this call
 * does not queue behind the thousands of acquisitions that the client may be holding back. */
enum { TL_TRY = 1, TL_REENTRANT = 2, TL_NESTED = 4 };

typedef struct tl_acquire_options {
    size_t size;         /* sizeof(tl_acquire_options) */
    uint32_t wait_ms;    /* 0: no limit */
    uint32_t timeout_ms; /* as in tl_call_options */
    unsigned flags;      /* TL_TRY, TL_NESTED */
    const char *release; /* "recipe.function"; NULL: the one that the recipe declares */
    /* Grants that nobody releases before this call returns, or NULL. They guard the call. If it waits
     * in a cycle of such calls, and none has a time limit, it may fail with TL_DEADLOCK. */
    const tl_guard *held;
} tl_acquire_options;

/* Calls any recipe function that declares a grant. `args` and *value, the whole result, are as in
 * tl_call(). The grant's guard and watcher cover all of its nodes and its time limit. TL_BAD_PARAMS:
 * the function declares no grant. `options`, `value` and `value_len` may be NULL. */
int tl_acquire(tl_client *c, const char *function, const void *args, size_t args_len,
               const tl_acquire_options *options, tl_lock *grant, void **value, size_t *value_len);
/* Releases a grant of any kind, as tl_lock_release() does. If the recipe's release function fails,
 * this returns its error and deletes the grant's nodes. */
int tl_release(tl_client *c, const tl_lock *grant);

int tl_rwlock_read(tl_client *c, const char *path, uint32_t wait_ms, unsigned flags,
                   tl_lock *lock);
int tl_rwlock_write(tl_client *c, const char *path, uint32_t wait_ms, unsigned flags,
                    tl_lock *lock);
int tl_rwlock_release(tl_client *c, const tl_lock *lock);

/* Takes `weight` (0 = 1) of `limit` permits. `limit` may be 0 once the semaphore exists. */
int tl_semaphore_acquire(tl_client *c, const char *path, uint32_t limit, uint32_t weight,
                         uint32_t wait_ms, unsigned flags, tl_lock *permit);
int tl_semaphore_release(tl_client *c, const tl_lock *permit);

/* Campaigns for one term. `value` is published to observers, and may be NULL. See also
 * tl_while_leading(). */
int tl_lead(tl_client *c, const char *path, const char *value, uint32_t wait_ms, unsigned flags,
            tl_lock *term);
int tl_resign(tl_client *c, const tl_lock *term);

/* --- a queue: recipe "queue" --- */

/* `priority` is 0 (first) to 999, or -1 for the default of 500. */
int tl_queue_add(tl_client *c, const char *path, const void *data, size_t len, int priority,
                 const tl_guard *guard);
/* Waits for an item, which is delivered again if the session ends before tl_queue_done(). `data`
 * ends with a zero byte beyond len. */
int tl_queue_claim(tl_client *c, const char *path, uint32_t wait_ms, unsigned flags,
                   tl_lock *claim, char **data, size_t *len);
/* TL_NO_NODE: the claim had ended, so the item may be delivered again. */
int tl_queue_done(tl_client *c, const tl_lock *claim);
int tl_queue_give_back(tl_client *c, const tl_lock *claim);
/* The same, but the delivery does not count as an attempt. For a worker that shuts down. */
int tl_queue_give_back_unused(tl_client *c, const tl_lock *claim);
/* tl_queue_claim() and tl_queue_done(). If it fails, the item stays in the queue. */
int tl_queue_take(tl_client *c, const char *path, uint32_t wait_ms, unsigned flags, char **data,
                  size_t *len);

/* Tracked items need format level 3. In an event loop, use tl_call_async() for these functions. */
typedef struct tl_item_options {
    size_t size;           /* sizeof(tl_item_options) */
    const char *id;        /* while an item with this ID is in the queue, nothing is added */
    uint64_t delay_ms;     /* before the first delivery */
    uint64_t max_attempts; /* failed deliveries after which it is a dead letter; 0: no limit */
    bool again;            /* with `id`: replace a waiting item's data, or run after a running item */
} tl_item_options;

/* One tl_free() frees an item, or an array of items, with its strings. */
typedef struct tl_item {
    const char *id;   /* "" if the item is not tracked */
    const char *data; /* ends with a zero byte beyond len */
    size_t len;
    uint64_t attempts; /* deliveries so far; 0 if the item is not tracked */
    const char *error; /* of a dead letter: why its last attempt failed; else "" */
    uint64_t reserved[3];
} tl_item;

/* `*added` is false if the ID is already in the queue. `added` may be NULL. */
int tl_queue_add_as(tl_client *c, const char *path, const void *data, size_t len, int priority,
                    const tl_item_options *options, const tl_guard *guard, bool *added);
/* The claim ends `lease_ms` after it was granted or extended; 0: only with the session. Its watcher
 * reports that by the local clock, with TL_NO_NODE. */
int tl_queue_claim_as(tl_client *c, const char *path, uint32_t wait_ms, unsigned flags,
                      uint32_t lease_ms, tl_lock *claim, tl_item **item);
/* Restarts the lease. TL_NO_NODE: the claim had ended. */
int tl_queue_extend(tl_client *c, const tl_lock *claim);
/* Ends the claim as a failed attempt. The item is queued again after `delay_ms`, or becomes a dead
 * letter (`*dead`). `error` and `dead` may be NULL. TL_NO_NODE: the claim had ended. */
int tl_queue_retry(tl_client *c, const tl_lock *claim, uint64_t delay_ms, const char *error,
                   bool *dead);
/* The same, but the item always becomes a dead letter. */
int tl_queue_give_up(tl_client *c, const tl_lock *claim, const char *error);
/* All dead letters whose IDs follow `after` (NULL: from the first). *more is always false. */
int tl_queue_dead(tl_client *c, const char *path, const char *after, tl_item **items,
                  size_t *count, bool *more);
/* Queues a dead letter again, or deletes an item. TL_NO_NODE: there is none with this ID. */
int tl_queue_requeue(tl_client *c, const char *path, const char *id);
int tl_queue_remove(tl_client *c, const char *path, const char *id);

/* --- a counter: recipe "counter". A missing one is 0; `value` may be NULL --- */

int tl_counter_add(tl_client *c, const char *path, int64_t by, const tl_guard *guard,
                   int64_t *value);
int tl_counter_set(tl_client *c, const char *path, int64_t value, const tl_guard *guard);
int tl_counter_get(tl_client *c, const char *path, int64_t *value);

/* --- a service registry: recipe "registry" --- */

typedef struct tl_member {
    const char *id;
    const char *state; /* "up", "draining" or "down" */
    const char *data;  /* ends with a zero byte beyond len */
    size_t len;
    uint64_t session;
    uint64_t reserved[3];
} tl_member;

/* The membership is a grant of the session. TL_REFUSED: another session has this ID. */
int tl_registry_join(tl_client *c, const char *path, const char *id, const char *data,
                     tl_lock *membership);
/* The member is marked "down" whenever `health_timeout_ms` (0: no limit) pass without a
 * tl_registry_heartbeat(). TL_GUARD_FAILED from a heartbeat: the membership is lost. */
int tl_registry_join_as(tl_client *c, const char *path, const char *id, const char *data,
                        uint32_t health_timeout_ms, tl_lock *membership);
int tl_registry_heartbeat(tl_client *c, const tl_lock *membership);
/* A `state` or `data` of NULL stays unchanged. TL_GUARD_FAILED: the membership is lost. */
int tl_registry_update(tl_client *c, const tl_lock *membership, const char *state,
                       const char *data);
int tl_registry_leave(tl_client *c, const tl_lock *membership);
/* All members, sorted by ID. One tl_free() frees the array and its strings. */
int tl_registry_members(tl_client *c, const char *path, tl_member **members, size_t *count);

/* A membership that joins again after every loss, in a new session if necessary. It retries every
 * failure. None of these functions blocks. */
typedef struct tl_registration tl_registration;

typedef struct tl_registration_options {
    size_t size;                /* sizeof(tl_registration_options) */
    const char *state;          /* NULL: "up" */
    uint32_t health_timeout_ms; /* as in tl_registry_join_as() */
    uint32_t take_over;         /* 1: the first join replaces another session's member */
} tl_registration_options;

/* `data` and `options` may be NULL. */
int tl_register(tl_client *c, const char *path, const char *id, const char *data,
                const tl_registration_options *options, tl_registration **registration);
/* 0 while it is a member with the latest state and data. Otherwise TL_PENDING, the last failure,
 * or TL_CLOSED. */
int tl_registration_status(tl_registration *r);
/* Also for all later joins. A `state` or `data` of NULL stays unchanged. */
int tl_registration_update(tl_registration *r, const char *state, const char *data);
void tl_registration_heartbeat(tl_registration *r);
/* Leaves the registry. NULL is fine. */
void tl_registration_close(tl_registration *r);

/* Reports all members, sorted by ID: at first, and after each change. Only the changes are
 * transferred. It needs no session. With a `code` other than 0, the follower has ended. */
typedef struct tl_registry_follower tl_registry_follower;
typedef void (*tl_members_fn)(void *ctx, int code, const tl_member *members, size_t count);

int tl_registry_follow(tl_client *c, const char *path, tl_members_fn fn, void *ctx,
                       tl_registry_follower **follower);
void tl_registry_unfollow(tl_registry_follower *f); /* NULL is fine */

/* --- a configuration value with versions: recipe "config" --- */

/* `version` -1: any; else refused (TL_REFUSED) unless it is the newest. *stored: the new
 * one's number; may be NULL. */
int tl_config_put(tl_client *c, const char *path, const void *data, size_t len,
                  int64_t version, const tl_guard *guard, uint64_t *stored);
/* `version` 0: the newest. *number: which one it is; may be NULL. TL_NO_NODE: none was ever
 * stored; TL_REFUSED: that one is not kept. To be told of each: tl_config_open(). */
int tl_config_get(tl_client *c, const char *path, uint64_t version, char **data,
                  size_t *len, uint64_t *number);

/* --- leases --- */

enum { TL_HANDLE_MAX = 64 };

/* Leaves all grants of the client in a lease of options.lease_ms, shuts the client down, and writes
 * the lease's secret handle. tl_close() is still due. After an error, the client stays open. */
int tl_keep(tl_client *c, char handle[TL_HANDLE_MAX]);

typedef struct tl_lease {
    uint64_t token;        /* the highest of its grants */
    const tl_guard *guard; /* covers all of them */
} tl_lease;

/* Restarts the time of a lease. TL_GUARD_FAILED: it has ended, or has lost a grant. `lease` may be
 * NULL; one tl_free() frees all of *lease. */
int tl_lease_renew(tl_client *c, const char *handle, tl_lease **lease);
/* Ends a lease. *was_held: it still had all of its grants; may be NULL. */
int tl_lease_release(tl_client *c, const char *handle, bool *was_held);

/* --- recipes --- */

/* Runs a recipe's function. args and *value are one MessagePack value each (args NULL:
 * nil). wait_ms: how long a waiting call may wait on the server, 0 = without limit; the
 * caller's own limit is then extended to it. When it fails, *value are the details that the
 * recipe gave, NULL if none. A declared grant that arrives after the call has ended is released. */
int tl_call(tl_client *c, const char *function, const void *args, size_t args_len,
            uint32_t wait_ms, const tl_guard *guard, void **value, size_t *value_len);

/* Stores the recipes of a directory (NAME.lua) in one transaction, and waits for their data
 * migrations. Tests and unchanged recipes are skipped, so a program can call it at every start.
 * *stored (may be NULL) is the number of changed recipes. A failed migration is undone and
 * reported as TL_REFUSED. The files of an older release replace no newer recipe. The client's
 * prefix does not apply. */
int tl_put_recipes(tl_client *c, const char *directory, size_t *stored);

/* The same for a function that only reads: any server runs it, so it costs what a read
 * costs. TL_READ_ONLY when it tries to write, or to wait. */
int tl_query(tl_client *c, const char *function, const void *args, size_t args_len,
             void **value, size_t *value_len);

/* MessagePack for those who do not want to know it: a map with names, and out of it. */
typedef struct tl_pair {
    const char *name;
    const char *text; /* NULL: the number */
    int64_t number;
} tl_pair;
void *tl_map(const tl_pair *pairs, size_t count, size_t *len);
/* The member `name` of a map; name NULL: the value itself. `text`, of a string or bytes, is
 * borrowed from `value`, without a zero byte behind it. False: none of that kind. */
bool tl_value_text(const void *value, size_t value_len, const char *name, const char **text,
                   size_t *len);
bool tl_value_number(const void *value, size_t value_len, const char *name,
                     int64_t *number);

/* Of a member that is an array (or of the value itself, name NULL) the item number `i`, from 0
 * on, as a value of its own; borrowed. False: there is none. */
bool tl_value_item(const void *value, size_t value_len, const char *name, size_t i,
                   const void **item, size_t *item_len);

/* --- the service --- */

/* What it tells of itself, as a map that the functions above read, with the members that
 * docs/reference/protocol.md lists: "status" (of the server at hand: "role", "leader", "zxid"...),
 * "member.list" ("members", an array of maps) and "quota.list" ("quotas"; their paths are
 * full ones, whatever the client's prefix). */
int tl_status(tl_client *c, void **value, size_t *value_len);
int tl_members(tl_client *c, void **value, size_t *value_len);
int tl_quotas(tl_client *c, void **value, size_t *value_len);

/* --- the same without waiting --- */

/* How a call ended. What does not belong to the call is 0, NULL, or -1 of `failed`. */
typedef struct tl_result {
    int code;
    const char *message; /* of a failure; never NULL */
    uint64_t zxid;
    const char *path; /* create: the one it got */
    const char *data; /* get: NULL for null data; ends with a zero byte beyond len */
    size_t len;
    const tl_stat *stat;
    const char *names; /* children, paths of a multi: each ended by a zero byte */
    size_t count;         /* ... delete-tree, copy: how many nodes */
    bool more;
    const tl_node *nodes; /* tree, multi: `count` of them */
    int failed;           /* multi: index of the op that was refused */
    const tl_lock *lock;  /* lock: the grant */
    const void *value;    /* call: its value, or the details of its refusal; status... */
    size_t value_len;
    const char *name;     /* of the code, as tl_last_name(); never NULL */
    bool maybe_done;      /* as tl_maybe_done() */
} tl_result;

typedef void (*tl_done_fn)(void *ctx, const tl_result *result);

/* Arguments as above, copied. Each returns a handle for tl_cancel(), and done is called
 * once; 0: the client is being closed, and it is not. `done` NULL: nobody wants to know. */
uint64_t tl_create_async(tl_client *c, const char *path, const void *data, size_t len,
                         unsigned flags, const tl_guard *guard, tl_done_fn done, void *ctx);
uint64_t tl_set_async(tl_client *c, const char *path, const void *data, size_t len,
                      int64_t version, const tl_guard *guard, tl_done_fn done, void *ctx);
uint64_t tl_put_async(tl_client *c, const char *path, const void *data, size_t len,
                      uint64_t ttl_ms, const tl_guard *guard, tl_done_fn done, void *ctx);
uint64_t tl_delete_async(tl_client *c, const char *path, int64_t version,
                         const tl_guard *guard, tl_done_fn done, void *ctx);
uint64_t tl_create_as_async(tl_client *c, const char *path, const void *data, size_t len,
                            const tl_creation *how, const tl_guard *guard, tl_done_fn done,
                            void *ctx);
uint64_t tl_touch_async(tl_client *c, const char *path, const tl_guard *guard,
                        tl_done_fn done, void *ctx);
/* `partly`: a step of a tree of any size; ask again while result->more. */
uint64_t tl_delete_tree_async(tl_client *c, const char *path, bool partly,
                              const tl_guard *guard, tl_done_fn done, void *ctx);
uint64_t tl_copy_async(tl_client *c, const char *from, const char *to,
                       const tl_guard *guard, tl_done_fn done, void *ctx);
uint64_t tl_tree_async(tl_client *c, const char *path, const char *after, unsigned limit,
                       bool data, tl_done_fn done, void *ctx);
uint64_t tl_get_async(tl_client *c, const char *path, tl_done_fn done, void *ctx);
uint64_t tl_get_stat_async(tl_client *c, const char *path, tl_done_fn done, void *ctx);
uint64_t tl_children_async(tl_client *c, const char *path, const char *after,
                           unsigned limit, tl_done_fn done, void *ctx);
uint64_t tl_multi_async(tl_client *c, const tl_op *ops, size_t count, tl_done_fn done,
                        void *ctx);
uint64_t tl_lock_acquire_async(tl_client *c, const char *path, uint32_t wait_ms,
                               tl_done_fn done, void *ctx);
uint64_t tl_lock_try_async(tl_client *c, const char *path, tl_done_fn done, void *ctx);
uint64_t tl_lock_release_async(tl_client *c, const tl_lock *lock, tl_done_fn done,
                               void *ctx);
uint64_t tl_config_put_async(tl_client *c, const char *path, const void *data, size_t len,
                             int64_t version, const tl_guard *guard, tl_done_fn done,
                             void *ctx); /* result.value: a map with "version" */
uint64_t tl_call_async(tl_client *c, const char *function, const void *args,
                       size_t args_len, uint32_t wait_ms, const tl_guard *guard,
                       tl_done_fn done, void *ctx);
uint64_t tl_query_async(tl_client *c, const char *function, const void *args,
                        size_t args_len, tl_done_fn done, void *ctx);

/* A grant is in result.lock, and a claimed item in result.data. */
uint64_t tl_acquire_async(tl_client *c, const char *function, const void *args, size_t args_len,
                          const tl_acquire_options *options, tl_done_fn done, void *ctx);
uint64_t tl_release_async(tl_client *c, const tl_lock *grant, tl_done_fn done, void *ctx);
uint64_t tl_rwlock_read_async(tl_client *c, const char *path, uint32_t wait_ms, unsigned flags,
                              tl_done_fn done, void *ctx);
uint64_t tl_rwlock_write_async(tl_client *c, const char *path, uint32_t wait_ms, unsigned flags,
                               tl_done_fn done, void *ctx);
uint64_t tl_rwlock_release_async(tl_client *c, const tl_lock *lock, tl_done_fn done, void *ctx);
uint64_t tl_semaphore_acquire_async(tl_client *c, const char *path, uint32_t limit,
                                    uint32_t weight, uint32_t wait_ms, unsigned flags,
                                    tl_done_fn done, void *ctx);
uint64_t tl_semaphore_release_async(tl_client *c, const tl_lock *permit, tl_done_fn done,
                                    void *ctx);
uint64_t tl_lead_async(tl_client *c, const char *path, const char *value, uint32_t wait_ms,
                       unsigned flags, tl_done_fn done, void *ctx);
uint64_t tl_resign_async(tl_client *c, const tl_lock *term, tl_done_fn done, void *ctx);
uint64_t tl_queue_add_async(tl_client *c, const char *path, const void *data, size_t len,
                            int priority, const tl_guard *guard, tl_done_fn done, void *ctx);
uint64_t tl_queue_claim_async(tl_client *c, const char *path, uint32_t wait_ms, unsigned flags,
                              tl_done_fn done, void *ctx);
uint64_t tl_queue_done_async(tl_client *c, const tl_lock *claim, tl_done_fn done, void *ctx);
uint64_t tl_queue_give_back_async(tl_client *c, const tl_lock *claim, tl_done_fn done,
                                  void *ctx);
uint64_t tl_queue_give_back_unused_async(tl_client *c, const tl_lock *claim, tl_done_fn done,
                                         void *ctx);
/* result.value: a map with "value" */
uint64_t tl_counter_add_async(tl_client *c, const char *path, int64_t by, const tl_guard *guard,
                              tl_done_fn done, void *ctx);
uint64_t tl_counter_set_async(tl_client *c, const char *path, int64_t value,
                              const tl_guard *guard, tl_done_fn done, void *ctx);
uint64_t tl_counter_get_async(tl_client *c, const char *path, tl_done_fn done, void *ctx);
uint64_t tl_registry_join_async(tl_client *c, const char *path, const char *id,
                                const char *data, tl_done_fn done, void *ctx);
uint64_t tl_registry_update_async(tl_client *c, const tl_lock *membership, const char *state,
                                  const char *data, tl_done_fn done, void *ctx);
uint64_t tl_registry_leave_async(tl_client *c, const tl_lock *membership, tl_done_fn done,
                                 void *ctx);
/* result.value: a map with the array "members", and with "after" unless this is the last page.
 * `after` NULL: the first page. */
uint64_t tl_registry_page_async(tl_client *c, const char *path, const char *after,
                                tl_done_fn done, void *ctx);
uint64_t tl_sleep_async(tl_client *c, uint32_t ms, tl_done_fn done, void *ctx);

uint64_t tl_status_async(tl_client *c, tl_done_fn done, void *ctx);
uint64_t tl_members_async(tl_client *c, tl_done_fn done, void *ctx);
uint64_t tl_quotas_async(tl_client *c, tl_done_fn done, void *ctx);

/* When it has returned, done is not called any more. What was sent may happen all the same;
 * but a waiting call is withdrawn, and a lock that was granted meanwhile is given back. A
 * handle that is unknown, or done, is fine. */
void tl_cancel(tl_client *c, uint64_t handle);

/* --- options of one call --- */

/* In place of the client's. New members come at the end, so say how many you know:
 *
 *     const tl_call_options quick = { .size = sizeof quick, .timeout_ms = 200 };
 *
 * What is 0 or NULL stays as it is without options. Where a function has no use for an
 * option it is refused, with TL_BAD_OPTION, and so is one that this library does not know. */
typedef struct tl_call_options {
    size_t size;             /* sizeof(tl_call_options) */
    uint32_t timeout_ms;     /* TL_FOREVER: none. Of a lock: until a server has it */
    uint32_t max_lag_ms;     /* with "bounded" */
    const char *consistency; /* of a read: "strong", "session", "bounded" or "any" */
    uint32_t delay_ms;       /* of a lock: for so long nobody gets it after its holder's session
                              * has expired, up to 60,000; 0 = 5,000; TL_NO_DELAY */
    uint32_t depth;          /* of a tree: so many levels below the node; 0 = all */
    bool reentrant;          /* a lock that this client's session holds is granted once more,
                              * under the same token, and is to be released as often */
    bool all_pages;          /* of a query whose value has `more` and `after`: reads all pages, as
                              * of one moment, and joins their arrays */
    bool reserved[5];
    bool without_session;    /* of a call: it is resent like a read, so it may run more than once
                              * and cannot wait, but it works after the session has expired */
    /* Of tl_multi_as(): a grant that guards the transaction and is released in the same round trip,
     * also if the transaction fails. The call returns the transaction's result after the release,
     * which continues in the background after a timeout. A grant that this client does not hold
     * gives TL_GUARD_FAILED, and a claim TL_BAD_PARAMS. `failed` is `count` if the release found the
     * grant lost (TL_GUARD_FAILED). If the servers reject the release, the call still returns the
     * transaction's result, but `failed` is TL_STILL_HELD: call tl_release(). */
    const tl_lock *release;
    const tl_guard *guard; /* of tl_multi_as(), as of any other write */
} tl_call_options;
#define TL_NO_DELAY UINT32_MAX
#define TL_STILL_HELD (-2)

/* As the functions without _as; `options` NULL: there are none. */
int tl_get_as(tl_client *c, const char *path, const tl_call_options *options, char **data,
              size_t *len, tl_stat *stat);
int tl_get_stat_as(tl_client *c, const char *path, const tl_call_options *options,
                   tl_stat *stat);
int tl_children_as(tl_client *c, const char *path, const char *after, unsigned limit,
                   const tl_call_options *options, char **names, size_t *count, bool *more);
int tl_tree_as(tl_client *c, const char *path, const char *after, unsigned limit, bool data,
               const tl_call_options *options, tl_nodes **page, bool *more);
/* One op or many: so each write can have options. Unknown flags are refused. */
int tl_multi_as(tl_client *c, const tl_op *ops, size_t count,
                const tl_call_options *options, tl_nodes **nodes, uint64_t *zxid,
                int *failed);
int tl_call_as(tl_client *c, const char *function, const void *args, size_t args_len,
               uint32_t wait_ms, const tl_guard *guard, const tl_call_options *options,
               void **value, size_t *value_len);
int tl_query_as(tl_client *c, const char *function, const void *args, size_t args_len,
                const tl_call_options *options, void **value, size_t *value_len);
int tl_lock_acquire_as(tl_client *c, const char *path, uint32_t wait_ms,
                       const tl_call_options *options, tl_lock *lock);
int tl_lock_try_as(tl_client *c, const char *path, const tl_call_options *options,
                   tl_lock *lock);

uint64_t tl_get_as_async(tl_client *c, const char *path, const tl_call_options *options,
                         tl_done_fn done, void *ctx);
uint64_t tl_get_stat_as_async(tl_client *c, const char *path,
                              const tl_call_options *options, tl_done_fn done, void *ctx);
uint64_t tl_children_as_async(tl_client *c, const char *path, const char *after,
                              unsigned limit, const tl_call_options *options,
                              tl_done_fn done, void *ctx);
uint64_t tl_tree_as_async(tl_client *c, const char *path, const char *after, unsigned limit,
                          bool data, const tl_call_options *options, tl_done_fn done,
                          void *ctx);
uint64_t tl_multi_as_async(tl_client *c, const tl_op *ops, size_t count,
                           const tl_call_options *options, tl_done_fn done, void *ctx);
uint64_t tl_call_as_async(tl_client *c, const char *function, const void *args,
                          size_t args_len, uint32_t wait_ms, const tl_guard *guard,
                          const tl_call_options *options, tl_done_fn done, void *ctx);
uint64_t tl_query_as_async(tl_client *c, const char *function, const void *args,
                           size_t args_len, const tl_call_options *options, tl_done_fn done,
                           void *ctx);
uint64_t tl_lock_acquire_as_async(tl_client *c, const char *path, uint32_t wait_ms,
                                  const tl_call_options *options, tl_done_fn done, void *ctx);
uint64_t tl_lock_try_as_async(tl_client *c, const char *path, const tl_call_options *options,
                              tl_done_fn done, void *ctx);

/* --- watches --- */

/* A watch tells of every change of what it stands on, in order, each once, also
 * over lost connections and killed servers; needs no session. */
typedef enum tl_event_kind {
    TL_EVENT_CREATED = 1,
    TL_EVENT_CHANGED,
    TL_EVENT_DELETED,
    TL_EVENT_CHILDREN, /* a child of the node was created or deleted */
    TL_EVENT_ARMED,    /* changes after `zxid` will be told: read now, and miss nothing */
    TL_EVENT_LAGGED,   /* changes up to `zxid` may be missing: read again. It goes on */
    TL_EVENT_ENDED,    /* the last one: refused with `code`, or the client is closed */
    TL_EVENT_NODE,     /* SNAPSHOT: stands there; transaction `zxid` changed its data last */
    TL_EVENT_READY,    /* SNAPSHOT: what was told adds up to the tree at `zxid` */
} tl_event_kind;

typedef struct tl_event {
    tl_event_kind kind;
    const char *path; /* borrowed for the call, and so is data */
    uint64_t zxid;
    const void *data; /* TL_WATCH_VALUE: of CREATED, CHANGED, NODE; NULL: null data */
    size_t len;
    int code; /* ENDED */
} tl_event;

/* DATA: the node created, changed, deleted; it need not be there. CHILDREN: children
 * created or deleted. ONCE: it ends with its first event. VALUE: events carry the data.
 * RECURSIVE: as DATA, of the node and of all below it; not with CHILDREN.
 * SNAPSHOT: what stands there is told first, however much that is, in place of reading it:
 * ARMED, a NODE for each (with RECURSIVE of all below, each behind its parent), then READY.
 * Changes between ARMED and READY are told of nodes that were told already, so a program that
 * keeps a map just goes on: at READY its map is the tree at that zxid, and then follows each
 * transaction. LAGGED: empty the map; all of it is told again, until another READY. Not with
 * CHILDREN and ONCE. */
enum {
    TL_WATCH_DATA = 1,
    TL_WATCH_CHILDREN = 2,
    TL_WATCH_ONCE = 4,
    TL_WATCH_VALUE = 8,
    TL_WATCH_RECURSIVE = 16,
    TL_WATCH_SNAPSHOT = 32,
};

typedef void (*tl_watch_fn)(void *ctx, const tl_event *event);

/* Returns at once; ARMED comes when a server has it. flags 0: DATA. TL_BUSY: too many.
 * TL_BAD_OPTION: flags that do not go together. */
int tl_watch(tl_client *c, const char *path, unsigned flags, tl_watch_fn fn, void *ctx,
             uint64_t *handle);
/* The same, going on from an earlier life that had seen everything up to `since`: what came
 * after it is told before ARMED, or LAGGED says that servers do not remember. Not with
 * SNAPSHOT. */
int tl_watch_since(tl_client *c, const char *path, unsigned flags, uint64_t since,
                   tl_watch_fn fn, void *ctx, uint64_t *handle);
/* Everything up to this zxid was told, if nothing happened too: it rises while nothing is
 * heard. What to keep for tl_watch_since(). 0: nothing is known yet. */
uint64_t tl_watch_zxid(tl_client *c, uint64_t handle);
/* When it has returned, fn is not called any more. An unknown handle is fine. */
void tl_unwatch(tl_client *c, uint64_t handle);

/* --- objects: they live on a client until they are closed, or it is --- */

/* Reports the end of one lock, or of any other {path, token} that a recipe granted to this
 * client's session. It needs no permission. */
typedef struct tl_lock_watcher tl_lock_watcher;

/* Called once. `code` is 0 if this client released the lock or closed its session, TL_NO_NODE if
 * another client deleted the lock's node or its time is up, and TL_SESSION_EXPIRED if the session
 * has ended. With any other code the lock can no longer be observed: treat it as lost. */
typedef void (*tl_lock_end_fn)(void *ctx, int code);

/* `fn` may be NULL. A lock that was lost before this call is reported after one round trip.
 * Fails with TL_SESSION_EXPIRED if the session has already ended. */
int tl_lock_watch(tl_client *c, const tl_lock *lock, tl_lock_end_fn fn, void *ctx,
                  tl_lock_watcher **watcher);
/* False once the lock's last release has started or its loss is known. It does not contact a
 * server. A loss takes time to be reported, so writes should still carry the lock as a guard. */
bool tl_lock_held(tl_lock_watcher *w);
/* Blocks until the lock ends, and returns the callback's `code`. TL_TIMEOUT after `wait_ms`
 * (0 = without limit) and TL_CANCELLED say nothing about the lock. TL_CLOSED: the client is
 * shutting down. In a leader task, it keeps returning TL_CANCELLED after tl_interrupt()
 * and after the end of the thread's scope. TL_STOPPING: the lock is still held, but a recipe has
 * asked its holder to stop. */
int tl_lock_wait(tl_lock_watcher *w, uint32_t wait_ms);
/* Calls `fn` once when a recipe asks the holder to stop, or now if it already has. */
typedef void (*tl_lock_stop_fn)(void *ctx);
void tl_lock_on_stop(tl_lock_watcher *w, tl_lock_stop_fn fn, void *ctx);
/* Frees the watcher without releasing the lock; `fn` is not called any more. Accepts NULL. */
void tl_lock_unwatch(tl_lock_watcher *w);

/* --- several locks at once, and a maximum hold time. Both need format level 3 --- */

enum { TL_LOCKS_MAX = 64 };

typedef struct tl_lock_options {
    size_t size;          /* sizeof(tl_lock_options) */
    uint32_t wait_ms;     /* 0: no limit */
    unsigned flags;       /* TL_TRY; with one path also TL_REENTRANT */
    uint32_t delay_ms;    /* as in tl_call_options */
    uint32_t max_hold_ms; /* the locks are lost this long after they were granted; 0: never */
    tl_lock_end_fn on_end; /* of the watcher; may be NULL */
    void *ctx;
    const char *label; /* `tidelock locks` shows it; may be NULL */
    uint32_t min_hold_ms; /* the locks stay taken for this long from their grant, even if released */
} tl_lock_options;

/* Acquires all `count` locks or none; locks[i] is the grant of paths[i], and all have one token.
 * `*watcher` reports the end of the first of them. It reports the end of max_hold_ms with
 * TL_NO_NODE before another client can get a lock, even if no server is reachable. `options` may be
 * NULL, and so may `watcher` without max_hold_ms. */
int tl_lock_acquire_all(tl_client *c, const char *const *paths, size_t count,
                        const tl_lock_options *options, tl_lock *locks, tl_lock_watcher **watcher);
/* Releases them in one transaction. Call it also after a loss, because others may still be held. */
int tl_lock_release_all(tl_client *c, const tl_lock *locks, size_t count);
uint64_t tl_lock_release_all_async(tl_client *c, const tl_lock *locks, size_t count,
                                   tl_done_fn done, void *ctx);
/* tl_lock_watch() for locks that were acquired with tl_call_async(). `deadline_ms` is the time of
 * CLOCK_BOOTTIME at which that call was started, plus `remaining` of its result; 0: none. */
int tl_lock_watch_all(tl_client *c, const tl_lock *locks, size_t count, uint64_t deadline_ms,
                      tl_lock_end_fn fn, void *ctx, tl_lock_watcher **watcher);

/* The work of one term. It should return once tl_lock_wait() gives another code than
 * TL_TIMEOUT. It returns true to campaign again, and false to stop the loop. */
typedef bool (*tl_leader_task)(void *ctx, const tl_lock *term, tl_lock_watcher *watcher);

/* The leader loop: campaigns, runs `task` on the calling thread, resigns, and campaigns again. It
 * outlasts any outage and reopens an expired session. Returns 0 when the task stops it, TL_CANCELLED
 * or TL_TIMEOUT by tl_interrupt() or the scope, TL_CLOSED, or a permanent error. */
int tl_while_leading(tl_client *c, const char *path, const char *value, tl_leader_task task,
                     void *ctx);
/* The same for an election of your own. `function` and `args` are as in tl_acquire(). */
int tl_while_leading_with(tl_client *c, const char *function, const void *args, size_t args_len,
                          tl_leader_task task, void *ctx);

/* A candidate in an election (recipe "election"). Needs a session. */
typedef struct tl_election tl_election;

typedef struct tl_term {
    bool leads;      /* true: elected. false: the term, or the candidacy, is over */
    tl_guard guard;  /* leads: what to put into writes that only the leader may do; stays
                      * until the next term is told */
    int code;        /* over: 0 = resigned, TL_SESSION_EXPIRED, TL_NO_NODE = somebody else
                      * ended the term, or why the candidacy was refused */
    const char *message; /* of the code */
} tl_term;
typedef void (*tl_election_fn)(void *ctx, const tl_term *term);

/* Stands at once, and waits for as long as it takes. `value` is what others shall see of
 * it, such as an address; NULL: nothing. */
int tl_election_open(tl_client *c, const char *path, const char *value, tl_election_fn fn,
                     void *ctx, tl_election **election);
/* The leader loop without blocking: after `fn` has heard that a term is lost, the candidate stands
 * again, in a new session if necessary. tl_election_resign() and a permanent error stop it. */
int tl_election_open_loop(tl_client *c, const char *path, const char *value, tl_election_fn fn,
                          void *ctx, tl_election **election);
/* Stands again after a term or a candidacy is over; else it does nothing. */
void tl_election_stand(tl_election *e);
/* Ends the term or the candidacy; fn tells when that is so. */
void tl_election_resign(tl_election *e);
/* Resigns; fn is not called any more. NULL is fine. */
void tl_election_close(tl_election *e);

/* Sees who leads: at first, and each change from then on, also over lost connections. */
typedef struct tl_observer tl_observer;

typedef struct tl_leader {
    uint64_t token; /* 0: nobody leads */
    const char *value; /* NULL: none; ends with a zero byte beyond len */
    size_t len;
    bool lagged; /* leaders between the last one told and this one may have been missed */
    int code;    /* not 0: it sees no more, and why */
} tl_leader;
typedef void (*tl_observer_fn)(void *ctx, const tl_leader *leader);

int tl_observer_open(tl_client *c, const char *path, tl_observer_fn fn, void *ctx,
                     tl_observer **observer);
void tl_observer_close(tl_observer *o);

/* A mirror reads a subtree from memory, or from a server if memory could be too stale. It includes
 * whole transactions and this client's own writes. Any thread may use it. See
 * docs/clients/mirrors.md. */
typedef struct tl_mirror tl_mirror;

typedef struct tl_mirror_options {
    uint64_t max_bytes;        /* a larger subtree is read from a server; 0 = 64 MiB */
    uint32_t max_staleness_ms; /* a read includes every write that was acknowledged at least this
                                * long before the read started */
    uint32_t linearizable;     /* 1, instead of max_staleness_ms: a read includes every acknowledged
                                * write. Reads go to a server unless an administrator has run
                                * `tidelock mirror enable`. Writers wait for this client, so without
                                * a thread, call tl_process() promptly. */
    uint32_t reserved[12];     /* zero */
} tl_mirror_options;

typedef struct tl_mirror_stats {
    uint64_t local_reads, server_reads;
    uint64_t bytes; /* counted against max_bytes */
    int problem;    /* the error that discarded the copy, until a new copy works; otherwise 0 */
    uint64_t reserved[4];
} tl_mirror_stats;

/* Starts to load the subtree, which need not exist, and returns at once. */
int tl_mirror_open(tl_client *c, const char *path, const tl_mirror_options *options,
                   tl_mirror **mirror);
/* No other thread may be using the mirror. Accepts NULL. */
void tl_mirror_close(tl_mirror *m);
/* Like tl_get(). *mzxid is the transaction that last set the data. Each output may be NULL. */
int tl_mirror_get(tl_mirror *m, const char *path, char **data, size_t *len, uint64_t *mzxid);
/* A missing node is not an error. */
int tl_mirror_exists(tl_mirror *m, const char *path, bool *exists);
/* Like tl_children(), but returns all names. */
int tl_mirror_children(tl_mirror *m, const char *path, char **names, size_t *count);
/* For callbacks and event loops: returns TL_STALE instead of reading from a server. */
int tl_mirror_try_get(tl_mirror *m, const char *path, char **data, size_t *len, uint64_t *mzxid);
/* The same for children. */
int tl_mirror_try_children(tl_mirror *m, const char *path, char **names, size_t *count);
/* How the reads were served, and why the mirror has no copy. */
void tl_mirror_get_stats(tl_mirror *m, tl_mirror_stats *stats);

/* Follows a configuration value: tells the newest version first (nothing as long as none
 * was stored), and then each newer one in order. When the configuration is deleted and made
 * again, its versions count from 1 once more: the first of them is told as `anew`. */
typedef struct tl_config tl_config;

typedef struct tl_version {
    uint64_t number; /* 1, 2, 3, ...; 0: of a member, a value that is rolled out */
    uint64_t zxid;
    const char *data; /* ends with a zero byte beyond len */
    size_t len;
    bool skipped; /* versions between the last one told and this are not kept any more */
    bool anew;    /* the earlier ones are gone, and this is the latest of another history */
    int code;     /* not 0: it follows no more, and why */
    int64_t time; /* when it was stored: ms since 1970 UTC; 0: not known */
    uint64_t session; /* whose; 0: nobody knows */
    bool deleted; /* see tl_config_report_deletions(); number is 0, and data is NULL */
} tl_version;
typedef void (*tl_config_fn)(void *ctx, const tl_version *version);

int tl_config_open(tl_client *c, const char *path, tl_config_fn fn, void *ctx,
                   tl_config **config);
/* Going on from an earlier life that had version `number`: tells all that are kept and newer,
 * the oldest first. 0: all. */
int tl_config_open_after(tl_client *c, const char *path, uint64_t number, tl_config_fn fn,
                         void *ctx, tl_config **config);
/* For one member, to whom another value may be rolled out (recipe "rollout"): tells the value
 * that it is to use, and again whenever that is another one. */
int tl_config_open_as(tl_client *c, const char *path, const char *member, tl_config_fn fn,
                      void *ctx, tl_config **config);
/* From now on, the callback also gets a `deleted` version when the configuration is deleted. It has
 * no effect on a follower of tl_config_open_as(). */
void tl_config_report_deletions(tl_config *config);
void tl_config_close(tl_config *config);

#ifdef __GNUC__
#pragma GCC visibility pop
#endif
#ifdef __cplusplus
}
#endif
#endif
