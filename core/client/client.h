/* client.h -- what the files of libtidelock share around one client; the protocol itself is
 * core.h, the public contract tidelock.h.
 *
 *     client.c    opening, the thread of a client that has one
 *     closing.c   stopping and freeing it
 *     turn.c      one turn: what came, what is due, callbacks
 *     connection.c dial.c lookup.c   bytes in and out, and to which server
 *     fork.c      what is left of it in a child of the process
 *     session.c   the session's state, told as it changes
 *     failure.c   codes and the last message of each thread
 *     call.c      building a request
 *     asking.h    a call in progress: starting, stopping and awaiting it
 *     scope.c     the calling thread's deadline and cancellation
 *     holds.c     what the session holds: leases, the locks of a guard
 *     loops.c log.c   the state and backoff of loops, tl_health(); the log
 *     registration.c registry_follower.c second_connection.c   as their names say
 *     grants.h    the one path of all acquisitions and releases
 *     locks.c leader.c queue.c counter.c registry.c   typed calls of the built-in recipes
 *     answer.c    a completion's result, as the program gets it
 *     nodes.c many.c recipes.c   the calls, each blocking and not
 *     watch.c lock_watch.c election.c observer.c config.c   what lives on a client and tells of changes
 *     prefix.c value.c          paths as the program sees them; MessagePack made easy
 *
 * One lock, recursive, guards all of it: whoever runs a turn holds it except while waiting,
 * and callbacks run within. Time is CLOCK_BOOTTIME, since a session does not stop on the
 * servers while this machine sleeps. */
#ifndef CORE_CLIENT_CLIENT_H
#define CORE_CLIENT_CLIENT_H

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>

#include "core/base/list.h"
#include "core/base/table.h"
#include "core/client/binding.h"
#include "core/client/connection.h"
#include "core/client/local.h"
#include "core/client/session_file.h"
#include "core/client/tidelock.h"

#define NEVER_MS UINT64_MAX

enum { MESSAGE_BYTES = 2 * PATH_BYTES_MAX + 640 }; /* a server's message, an operation and a path */

struct acquire_backlog {
    struct table groups; /* of identical acquisitions */
    struct list blocked; /* the groups that hold some back, */
    struct list vacated; /* unless their last one on the server has just ended */
    size_t admitted;
};

struct ephemeral_set {
    struct table by_path;
    struct list all;
};

struct tl_client {
    struct list sibling; /* all of this process: fork.h */
    bool held;           /* its lock, by whoever forks */
    bool inherited;      /* it is the parent's: nothing may be done with it */
    bool torn;           /* ... and its memory is in an unknown state */

    uint32_t timeout_ms;
    bool has_session, has_thread;
    bool reopens;         /* unless options.no_reopen */
    bool opens_on_demand; /* a write has asked for the first session, which is not open yet */
    bool reopen_wanted;   /* once, as soon as the expiry has been reported */
    bool session_ended;   /* by the application: no other session is opened */
    uint64_t zxid_expired; /* a grant with a token up to this belongs to an expired session */
    tl_reads reads;
    uint32_t max_lag_ms;
    _Atomic uint64_t zxid_newest; /* of all answers; written under the lock */
    char *prefix; /* "" = none; else "/a/b" */
    char *tls; /* options.tls; NULL: as the environment has it */
    char *access; /* the access file; NULL: none */
    tl_session_fn on_session; /* may be NULL */
    tl_session_event_fn on_session_event; /* may be NULL */
    void *session_ctx;
    tl_log_fn on_log; /* may be NULL */
    void *log_ctx;
    uint64_t logged_ends; /* of connection.dial */
    bool logged_up, logged_failure, logged_wrong_cluster;
    struct buf retried; /* the operation and path of a retry that is not logged yet */
    int retried_code;
    uint64_t retried_delay_ms;

    struct local local; /* the server, when it is within this process */
    struct session_file session_file;
    uint32_t lease_ms;
    int file_code; /* why the session could not be noted there; 0 = it could */

    pthread_t thread;
    struct connection connection; /* of whoever runs the turns */
    struct connection *second;    /* NULL: there is none */
    uint64_t second_of, second_retry_ms; /* connection.dial.ends when it was opened */
    int fd, wake_fd, timer_fd;    /* fd: epoll, over the other two and the connection's */

    pthread_mutex_t lock;
    pthread_cond_t turned; /* a turn was made */
    struct client_core *core; /* the connection's */
    uint64_t timer_ms;      /* timer_fd fires then; NEVER_MS = not */
    bool woken;             /* wake_fd is readable */
    bool in_turn;           /* callbacks may be running: the holder of the lock is in one */
    bool stopping;          /* no more turns */
    bool freeing;           /* nothing can be started any more */
    bool ending;            /* a shutdown has begun: no grant can be requested */
    bool signal_due;        /* ... and its work has not heard of that yet */
    bool has_closer;        /* a thread is completing the shutdown, */
    bool abandoned;         /* without closing the session */
    bool lingers;           /* ... but the last running task has to complete it */
    bool stopped;           /* the shutdown is complete */
    bool closes_itself;     /* on its own thread, which is why has_thread is false */
    bool free_wanted, freed; /* the application has given up its reference; it has been dropped */
    atomic_uint references; /* the application's, and one for each call in progress */
    struct list loops;      /* struct client_loop */
    struct list joins;      /* registry joins without a response: struct asking */
    struct acquire_backlog backlog;
    struct table holds;     /* struct hold, by token */
    struct list fence;      /* the holds that the program has not finished with: fence.c */
    struct ephemeral_set ephemerals, lost_ephemerals;
    char *job_guards;       /* GUARDS_VARIABLE; NULL: it is not set */
    atomic_uint multi_locks; /* how many of them have several locks */
    bool end_wanted;        /* a callback closed or abandoned it: at the end of the turn */
    bool close_wanted;      /* closed, then */
    tl_session_state told;
    atomic_uint interrupts; /* how often tl_interrupt() was called */
    struct list waiting;    /* the calls that wait: struct waiter */
    sem_t *post_at_unlock;  /* see client_post_at_unlock(); or NULL */
    struct list refused; /* asked, but no server will be: struct asking */
    uint32_t refused_serial;
    struct list limited; /* requests with a scope or a deadline: struct asking */
    uint64_t limited_due_ms; /* their earliest deadline; may be early */
    uint64_t holds_due_ms; /* the earliest deadline of a lock watcher; may be early */
    struct list objects; /* struct object */
    bool objects_closed; /* some wait for objects_sweep() */
};

/* --- an object that lives on a client: an election, an observer, a follower --- */

struct object;

struct object_kind {
    void (*session_over)(struct object *o); /* may be NULL */
    void (*closing)(struct object *o);      /* the first step of a shutdown; may be NULL */
    void (*end)(struct object *o); /* closed: its requests and watches are to be ended */
    void (*free)(struct object *o);
};

struct object {
    struct list link;
    tl_client *client;
    const struct object_kind *kind;
    bool closed; /* its callbacks are not called any more; freed at the end of the turn */
};

void object_add(struct object *o, tl_client *c, const struct object_kind *kind);
void object_close(struct object *o); /* NULL is fine */
void objects_sweep(tl_client *c);
void objects_session_over(tl_client *c);
void objects_closing(tl_client *c);
void objects_free(tl_client *c);

/* --- loops.c: what runs until the application stops it. All under the lock --- */

enum loop_state { LOOP_WAITING, LOOP_ACTIVE, LOOP_RETRYING };

struct client_loop {
    struct list link;
    const char *kind, *path; /* borrowed */
    enum loop_state state;
    unsigned failures; /* in a row */
    uint64_t active_ms; /* since then; 0: not since the last failure */
    bool in_task;      /* a leader's task is running, */
    pthread_t thread;  /* on this thread */
    char error[256];
};

void loop_begin(struct client_loop *l, tl_client *c, const char *kind, const char *path);
void loop_end(struct client_loop *l); /* may be repeated */
void loop_activate(struct client_loop *l);
/* A loop whose task runs on this thread, or else on another one. NULL: there is none. */
const struct client_loop *loop_in_task(const tl_client *c, bool on_this_thread);
bool loop_can_retry(int code);
/* Records and logs a failure, and returns the pause before the next attempt. */
uint32_t loop_failed(struct client_loop *l, tl_client *c, const char *operation, int code,
                     const char *message);
/* The pause after so many failures in a row, with jitter. */
uint32_t backoff_ms(tl_client *c, unsigned failures, uint32_t ms_max);

/* --- log.c: under the lock --- */

/* Fills in `message`, `server` and the strings that are NULL. */
void log_event(tl_client *c, tl_log_event event);
void log_connection(tl_client *c); /* what has changed since the last call */
/* A client_retry_fn. The next log_connection() reports the retry. */
void log_note_retry(void *client, enum method method, struct bytes params, int code,
                    uint64_t delay_ms);
void log_grant_lost(tl_client *c, const char *path, uint64_t token, int code);

/* --- holds.c: the grants that were not released, by token. All under the lock --- */

struct hold {
    struct table_link by_token;
    struct list in_fence; /* of the client's `fence`; else alone */
    uint64_t token;
    struct bytes path; /* the full path of its first node */
    unsigned count;    /* of releases that are still due: one for each re-entry */
    const struct grant_function *release;
    char *release_name;
    struct buf release_args;
    bool is_one_unit; /* the application has one tl_lock for all of its nodes */
    bool lost;
    bool has_expired; /* with its session */
    bool in_block;    /* see hold_mark_block() */
    bool repeats_prefix; /* a path still begins with the prefix after that was stripped */
    bool loss_returned; /* by tl_lock_held() or tl_lock_wait(), so the release need not fail */
    uint64_t deadline_ms; /* NEVER_MS: it has no time limit */
    uint64_t lease_ms;    /* by which a claim's deadline can be extended; else 0 */
    struct buf paths;  /* of several locks, each as buf_put_bytes(); else empty */
};

struct hold *hold_find(const tl_client *c, uint64_t token); /* NULL: none */
/* A `grant` is a map with `path` and `token`, and perhaps `paths`. */
msgpack_object_array grant_paths(const msgpack_object *grant);
struct hold *hold_add(tl_client *c, const msgpack_object *grant,
                      const struct grant_function *release, struct bytes release_name);
/* One re-entry less, or else these nodes. False: they were not held. */
bool hold_release(tl_client *c, const msgpack_object *grant);
void hold_forget(tl_client *c, uint64_t token);
size_t holds_count(const tl_client *c); /* without the lost ones */
void holds_clear(tl_client *c);
void holds_expire(tl_client *c); /* only those in the fence remain */
void holds_acknowledge(tl_client *c); /* forgets the expired ones, except those of running blocks */
void hold_set_fence(tl_client *c, struct hold *h, bool fences); /* `h` may be NULL */
bool hold_has_node(const struct hold *h, struct bytes path);

/* --- ephemerals.c: under the lock. Paths are full paths --- */

/* After a successful `create` or `multi` with these params. */
void ephemerals_created(tl_client *c, enum method method, struct bytes params, const msgpack_object *result);
void ephemerals_forget(tl_client *c, struct bytes path);
void ephemerals_expire(tl_client *c);
struct bytes ephemerals_first_lost(tl_client *c); /* empty: none */
void ephemerals_clear(struct ephemeral_set *set);

/* --- second_connection.c --- */
uint64_t second_connection_tick(tl_client *c, epoll_data_t data); /* returns its next time */
void second_connection_close(tl_client *c);

/* --- closing.c --- */
void client_signal_work(tl_client *c); /* within a turn, if that is due */
void client_end(tl_client *c, bool closes_session, bool frees);
/* Under the lock, which it may release: a leader's task has returned. */
void client_task_returned(tl_client *c);
tl_client *client_retain(tl_client *c);
void client_release(tl_client *const *c); /* the last reference frees the client */
/* Keeps the client's memory until the end of the block, whichever thread closes it meanwhile. */
#define CLIENT_RETAINED(c)                                                                 \
    __attribute__((cleanup(client_release), unused)) tl_client *const retained = client_retain(c)

/* --- client.c --- */
uint64_t client_now_ms(void);
char *text_dup(const char *text);
void client_lock(tl_client *c);
void client_unlock(tl_client *c);
void client_memory_free(tl_client *c);
/* Waits for `cond`, until `until_ms` at most. */
void client_wait(tl_client *c, pthread_cond_t *cond, uint64_t until_ms);

/* --- turn.c --- */
int turn_init(tl_client *c); /* ERR_IO */
void turn_close(tl_client *c); /* the descriptors */
/* Under the lock: what has come and what is due, after waiting for it for up to `wait_ms`
 * (-1: without limit) without the lock. */
void turn_run(tl_client *c, int wait_ms);
/* Something new is to be sent or done: there shall be a turn. */
void turn_wake(tl_client *c);
/* Under the lock, instead of turn_wake(): sends the output on this thread if that is safe, and
 * lets the next turn wait for the response or for a few milliseconds. */
void turn_send(tl_client *c);
/* Under the lock: wakes a thread when the lock is released, because that thread needs it next. */
void client_post_at_unlock(tl_client *c, sem_t *semaphore);

/* --- backlog.c --- */
void backlog_advance(tl_client *c);
void backlog_stop(tl_client *c, int code); /* those that are held back end with this code */

/* --- asking.c, asking_stop.c --- */
void call_refused_end(tl_client *c); /* tells the callers of what could not be asked */
void calls_end_unsent(tl_client *c); /* the same when the client is freed; pauses end too */
/* Stops the requests whose deadline has passed; their callers hear of it in call_refused_end(). */
void calls_expire(tl_client *c);
void calls_stop_waiting(tl_client *c); /* acquisitions and pauses end with ERR_CLOSED */
void calls_cancel_scope(tl_client *c, uint64_t scope_id);

/* --- scope.c --- */
const tl_scope *scope_current(void); /* NULL: none */

/* --- lock_watch.c --- */
/* Under the lock: client_core_grant_watch() of a lock as the program sees it. */
struct client_grant *grant_watch(tl_client *c, const tl_lock *lock, client_grant_fn fn, void *ctx);

/* Its waits end for good once the client's count of interrupts differs from this one. */
void lock_watcher_of_loop(tl_lock_watcher *w, unsigned interrupts);
/* Reports the locks whose maximum hold time has passed. */
void lock_watchers_expire(tl_client *c);

/* --- session.c --- */
/* Tells what is new; the time at which there may be something, if nothing comes. */
uint64_t session_tell(tl_client *c);
/* Under the lock: whether the session that received this token is certainly alive. */
bool session_covers(tl_client *c, uint64_t token);
/* Under the lock: begins to open a session if the client has never had one. */
void session_require(tl_client *c);
/* Under the lock: opens a new session after an expiry. It acknowledges no loss. */
int session_reopen(tl_client *c);

/* --- failure.c --- */
int client_fail(int code, const char *message); /* returns code; message NULL: its text */
int client_fail_as(const tl_result *r);         /* the same, of an answer */
void client_note_recipe_code(const char *code); /* adds to the last failure */
const char *client_error_text(int code);        /* in the words of a program with a client */

/* --- prefix.c --- */
/* It begins with a slash, and has no control character and no name that is empty, "." or "..". */
bool path_is_well_formed(struct bytes path);
/* For the path of an object or a watch: 0, or the thread's last failure. */
int client_check_path(const char *operation, const char *path);
bool prefix_is_good(const char *prefix);
void prefix_put(const tl_client *c, struct buf *out, const char *path); /* appends */
bool prefix_covers(const tl_client *c, struct bytes path); /* the full path is at or below it */
struct bytes prefix_strip(const tl_client *c, struct bytes path);

#endif
