/* client.h -- what the files of libtidelock share around one client; the protocol itself is
 * core.h, the public contract tidelock.h.
 *
 *     client.c    opening, closing, the thread of a client that has one
 *     turn.c      one turn: what came, what is due, callbacks
 *     connection.c dial.c lookup.c   bytes in and out, and to which server
 *     fork.c      what is left of it in a child of the process
 *     session.c   the session's state, told as it changes
 *     failure.c   codes and the last message of each thread
 *     call.c      building a request; asking it, with a callback or waiting
 *     scope.c     the calling thread's deadline and cancellation
 *     grants.c    what every acquisition and release has in common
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
#include <stdatomic.h>

#include "core/base/list.h"
#include "core/client/connection.h"
#include "core/client/local.h"
#include "core/client/session_file.h"
#include "core/client/tidelock.h"

#define NEVER_MS UINT64_MAX

struct tl_client {
    struct list sibling; /* all of this process: fork.h */
    bool held;           /* its lock, by whoever forks */
    bool inherited;      /* it is the parent's: nothing may be done with it */
    bool torn;           /* ... and its memory is in an unknown state */

    uint32_t timeout_ms;
    bool has_session, has_thread;
    bool reopens;         /* options.reopen_session */
    bool reopen_wanted;   /* once, as soon as the expiry has been reported */
    bool session_ended;   /* by the application: no other session is opened */
    uint64_t zxid_expired; /* a grant with a token up to this belongs to an expired session */
    struct buf extra_holds; /* the token of each re-entrant hold beyond a grant's first */
    tl_reads reads;
    uint32_t max_lag_ms;
    _Atomic uint64_t zxid_newest; /* of all answers; written under the lock */
    char *prefix; /* "" = none; else "/a/b" */
    char *tls; /* options.tls; NULL: as the environment has it */
    char *access; /* the access file; NULL: none */
    tl_session_fn on_session; /* may be NULL */
    tl_session_event_fn on_session_event; /* may be NULL */
    void *session_ctx;

    struct local local; /* the server, when it is within this process */
    struct session_file session_file;
    int file_code; /* why the session could not be noted there; 0 = it could */

    pthread_t thread;
    struct connection connection; /* of whoever runs the turns */
    int fd, wake_fd, timer_fd;    /* fd: epoll, over the other two and the connection's */

    pthread_mutex_t lock;
    pthread_cond_t turned; /* a turn was made */
    struct client_core *core; /* the connection's */
    uint64_t timer_ms;      /* timer_fd fires then; NEVER_MS = not */
    bool woken;             /* wake_fd is readable */
    bool in_turn;           /* callbacks may be running: the holder of the lock is in one */
    bool stopping;          /* no more turns */
    bool freeing;           /* nothing can be started any more */
    bool ending;            /* tl_close() or tl_abandon() is running */
    bool end_wanted;        /* a callback closed or abandoned it: at the end of the turn */
    bool close_wanted;      /* closed, then */
    tl_session_state told;
    atomic_uint interrupts; /* how often tl_interrupt() was called */
    struct list waiting;    /* the calls that wait: struct waiter */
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
void objects_free(tl_client *c);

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

/* --- call.c --- */
void call_refused_end(tl_client *c); /* tells the callers of what could not be asked */
void calls_end_unsent(tl_client *c); /* the same when the client is freed; pauses end too */
/* Stops the requests whose deadline has passed; their callers hear of it in call_refused_end(). */
void calls_expire(tl_client *c);
void calls_cancel_scope(tl_client *c, uint64_t scope_id);

/* --- scope.c --- */
const tl_scope *scope_current(void); /* NULL: none */

/* --- lock_watch.c --- */
/* Under the lock: client_core_grant_watch() of a lock as the program sees it. */
struct client_grant *grant_watch(tl_client *c, const tl_lock *lock, client_grant_fn fn, void *ctx);

/* Reports the locks whose maximum hold time has passed. */
void lock_watchers_expire(tl_client *c);

/* --- session.c --- */
/* Tells what is new; the time at which there may be something, if nothing comes. */
uint64_t session_tell(tl_client *c);
/* Under the lock: whether the session that received this token is certainly alive. */
bool session_covers(tl_client *c, uint64_t token);
/* Under the lock: tl_reopen_session() without setting the thread's last failure. */
int session_reopen(tl_client *c);

/* --- failure.c --- */
int client_fail(int code, const char *message); /* returns code; message NULL: its text */
int client_fail_as(const tl_result *r);         /* the same, of an answer */
void client_note_recipe_code(const char *code); /* adds to the last failure */
/* Flags that mean nothing. Functions of the first release let them pass, and programs rely on
 * that; with TIDELOCK_DEBUG in the environment they are named on stderr. */
void client_warn_flags(const char *what, unsigned unknown);
const char *client_error_text(int code);        /* in the words of a program with a client */

/* --- prefix.c --- */
bool prefix_is_good(const char *prefix);
void prefix_put(const tl_client *c, struct buf *out, const char *path); /* appends */
struct bytes prefix_strip(const tl_client *c, struct bytes path);

#endif
