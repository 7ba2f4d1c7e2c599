/* A client's life: opened, with a thread of its own or without. closing.c ends it. */
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "core/base/check.h"
#include "core/base/os_time.h"
#include "core/client/fork.h"
#include "core/client/grants.h"
#include "core/client/endpoints.h"

enum { TIMEOUT_MS_DEFAULT = 10000 };

uint64_t client_now_ms(void)
{
    return os_ms(CLOCK_BOOTTIME);
}

char *text_dup(const char *text)
{
    const size_t size = strlen(text) + 1;

    return memcpy(mem_alloc(size), text, size);
}

/* --- locking and waiting --- */

/* An inherited client has one thread at most, and a lock that another process's thread may
 * have held. */
void client_lock(tl_client *c)
{
    if (c->inherited) return;
    CHECK(pthread_mutex_lock(&c->lock) == 0);
}

void client_unlock(tl_client *c)
{
    if (c->inherited) return;
    sem_t *due = c->post_at_unlock;

    c->post_at_unlock = NULL;
    CHECK(pthread_mutex_unlock(&c->lock) == 0);
    if (due != NULL) CHECK(sem_post(due) == 0);
}

/* Only the latest post is delayed. */
void client_post_at_unlock(tl_client *c, sem_t *semaphore)
{
    if (c->post_at_unlock != NULL) CHECK(sem_post(c->post_at_unlock) == 0);
    c->post_at_unlock = semaphore;
}

/* Recursive, since callbacks, which run under it, call functions that take it. */
static void lock_init(tl_client *c)
{
    pthread_mutexattr_t attributes;

    CHECK(pthread_mutexattr_init(&attributes) == 0);
    CHECK(pthread_mutexattr_settype(&attributes, PTHREAD_MUTEX_RECURSIVE) == 0);
    CHECK(pthread_mutex_init(&c->lock, &attributes) == 0);
    pthread_mutexattr_destroy(&attributes);
}

void client_wait(tl_client *c, pthread_cond_t *cond, uint64_t until_ms)
{
    const uint64_t now = client_now_ms();

    client_post_at_unlock(c, NULL); /* the wait releases the lock */
    if (until_ms == NEVER_MS) {
        pthread_cond_wait(cond, &c->lock);
        return;
    }
    if (now >= until_ms) return;

    const struct timespec at = os_after_ms(CLOCK_MONOTONIC, until_ms - now);

    (void) pthread_cond_timedwait(cond, &c->lock, &at);
}

/* --- objects --- */

void object_add(struct object *o, tl_client *c, const struct object_kind *kind)
{
    o->client = c;
    o->kind = kind;
    list_push(&c->objects, &o->link);
}

static void object_free(struct object *o)
{
    list_remove(&o->link);
    o->kind->free(o);
}

void object_close(struct object *o)
{
    tl_client *c = o->client;

    if (c->torn) return;
    client_lock(c);
    if (!o->closed) {
        o->closed = true;
        if (!c->inherited) o->kind->end(o);
        c->objects_closed |= c->in_turn;
        if (!c->in_turn) object_free(o); /* else one of its callbacks may be running */
    }
    client_unlock(c);
}

void objects_sweep(tl_client *c)
{
    if (!c->objects_closed) return;
    c->objects_closed = false;
    LIST_EACH_SAFE(at, after, &c->objects) {
        struct object *o = CONTAINER_OF(at, struct object, link);

        if (o->closed) object_free(o);
    }
}

void objects_free(tl_client *c)
{
    while (!list_empty(&c->objects)) {
        object_free(LIST_FIRST(&c->objects, struct object, link));
    }
}

void objects_session_over(tl_client *c)
{
    LIST_EACH(at, &c->objects) {
        struct object *o = CONTAINER_OF(at, struct object, link);

        if (!o->closed && o->kind->session_over != NULL) o->kind->session_over(o);
    }
}

void objects_closing(tl_client *c)
{
    LIST_EACH(at, &c->objects) {
        struct object *o = CONTAINER_OF(at, struct object, link);

        if (!o->closed && o->kind->closing != NULL) o->kind->closing(o);
    }
}

/* --- the client --- */

void client_memory_free(tl_client *c)
{
    holds_clear(c);
    table_fini(&c->holds);
    table_fini(&c->backlog.groups);
    ephemerals_clear(&c->ephemerals);
    ephemerals_clear(&c->lost_ephemerals);
    table_fini(&c->ephemerals.by_path);
    table_fini(&c->lost_ephemerals.by_path);
    free(c->job_guards);
    buf_fini(&c->retried);
    free(c->prefix);
    free(c->tls);
    free(c->access);
    free(c);
}

int tl_reachable(tl_client *c)
{
    char why[sizeof c->connection.dial.why];

    if (c->inherited) return client_fail(ERR_FORKED, NULL);
    client_lock(c);
    const int code = connection_trouble(&c->connection, client_now_ms());
    const char *cause = c->connection.dial.why;

    if (code == ERR_BAD_KEY || code == ERR_BUSY) cause = c->connection.shut_out_why;
    if (client_core_ready(c->core) == ERR_BUSY) cause = client_core_parted(c->core);
    snprintf(why, sizeof why, "%s", cause);
    client_unlock(c);
    if (code == 0) return 0;
    if (code == ERR_PENDING && why[0] == '\0') {
        return client_fail(code, "no server has responded yet");
    }
    return client_fail(code, code == ERR_NO_QUORUM || why[0] == '\0' ? NULL : why);
}

uint64_t client_cluster_id(tl_client *c)
{
    if (c->inherited) return 0;
    client_lock(c);
    const uint64_t id = client_core_server(c->core).founding;

    client_unlock(c);
    return id;
}

/* --- turns --- */

int tl_fd(tl_client *c)
{
    return c->inherited ? -1 : c->fd;
}

int tl_process(tl_client *c)
{
    int code = ERR_CONFIG;

    if (c->inherited) return client_fail(ERR_FORKED, NULL);
    CLIENT_RETAINED(c);

    client_lock(c);
    const bool mine = !c->has_thread && !c->in_turn;

    if (mine && c->has_closer) {
        code = ERR_CLOSED;
    } else if (mine) {
        turn_run(c, 0);
        code = client_core_ready(c->core) < 0 ? client_core_ready(c->core) : c->file_code;
    }
    const bool end = mine && c->end_wanted && !c->has_closer;
    client_unlock(c);
    if (c->inherited) return client_fail(ERR_FORKED, NULL); /* a callback forked */
    if (!mine) {
        return client_fail(
            code, "tl_process() must not be called from a callback, "
                  "or on a client that has a background thread");
    }
    if (end) {
        client_end(c, c->close_wanted, false);
        return client_fail(ERR_CLOSED, NULL);
    }
    return code == 0 ? 0 : client_fail(code, NULL);
}

static void *client_thread(void *arg)
{
    tl_client *c = arg;

    client_lock(c);
    while (!c->stopping && (!c->end_wanted || c->has_closer) && !c->inherited) turn_run(c, -1);
    if (c->inherited) return NULL; /* a callback forked, and went on in the child */
    const bool end = !c->stopping, closes_session = c->close_wanted;
    CLIENT_RETAINED(c);

    if (end) { /* closed by a callback: nobody waits for this thread */
        pthread_detach(pthread_self());
        c->has_thread = false;
        c->closes_itself = true;
    }
    client_unlock(c);
    if (end) client_end(c, closes_session, false);
    return NULL;
}

/* The thread takes no signals: they are the program's. */
static int thread_start(tl_client *c)
{
    sigset_t all, before;
    char why[128];

    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    c->has_thread = true;
    const int failed = pthread_create(&c->thread, NULL, client_thread, c);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (failed == 0) return 0;
    c->has_thread = false;
    snprintf(why, sizeof why, "cannot start the client's background thread: %s",
             strerror(failed));
    return client_fail(ERR_IO, why);
}

/* --- opening --- */

static bool name_is_good(const char *name)
{
    size_t len = 0;

    while (name[len] > ' ' && name[len] <= '~') len++;
    return len > 0 && len < CLIENT_NAME_BYTES && name[len] == '\0';
}

static const char *options_wrong(const tl_options *o)
{
    const uint32_t session_ms = o->session_timeout_ms;

    if (session_ms != 0 &&
        (session_ms < SESSION_TIMEOUT_MIN_MS || session_ms > SESSION_TIMEOUT_MAX_MS)) {
        return "session_timeout_ms must be 0 (the default) or between 1000 and 600000";
    }
    if (o->lease_ms != 0 && (o->lease_ms < 1000 || o->lease_ms > UINT64_C(2592000000)))
        return "the option `lease_ms` must be 0, or 1 second to 30 days";
    if (o->reads < TL_READS_STRONG || o->reads > TL_READS_BOUNDED) {
        return "the option `reads` must be one of the TL_READS_ constants";
    }
    if ((o->reads == TL_READS_BOUNDED) != (o->max_lag_ms > 0)) {
        return "the option `max_lag_ms` is required when `reads` is TL_READS_BOUNDED, "
               "and must be 0 in every other read mode";
    }
    if (session_ms == 0 && o->session_file != NULL) {
        return "the option session_file requires a session: set session_timeout_ms";
    }
    if (o->prefix != NULL && !prefix_is_good(o->prefix)) {
        return "the option `prefix` must be a path such as \"/a/b\", without \".\" or "
               "\"..\" components or a trailing slash";
    }
    if (o->name != NULL && !name_is_good(o->name))
        return "the client name must have 1 to 63 printable characters and no spaces";
    return NULL;
}

static tl_client *client_new(const tl_options *o)
{
    tl_client *c = mem_zalloc(sizeof *c);
    const char *job_guards = getenv(GUARDS_VARIABLE);

    c->timeout_ms = o->timeout_ms == 0 ? TIMEOUT_MS_DEFAULT : o->timeout_ms;
    c->has_session = o->session_timeout_ms != 0;
    c->reopens = o->no_reopen == 0;
    c->lease_ms = (uint32_t) o->lease_ms;
    if (job_guards != NULL) c->job_guards = text_dup(job_guards);
    c->reads = o->reads;
    c->max_lag_ms = o->max_lag_ms;
    c->prefix = text_dup(o->prefix == NULL ? "" : o->prefix);
    if (o->tls != NULL) c->tls = text_dup(o->tls);
    if (endpoints_access(o) != NULL) c->access = text_dup(endpoints_access(o));
    c->on_session = o->on_session;
    c->on_session_event = o->on_session_event;
    c->session_ctx = o->session_ctx;
    c->on_log = o->on_log;
    c->log_ctx = o->log_ctx;
    c->references = 1;
    list_init(&c->loops);
    list_init(&c->joins);
    list_init(&c->fence);
    list_init(&c->ephemerals.all);
    list_init(&c->lost_ephemerals.all);
    list_init(&c->backlog.blocked);
    list_init(&c->backlog.vacated);
    c->told = c->has_session ? TL_SESSION_OPENING : TL_SESSION_NONE;
    list_init(&c->waiting);
    list_init(&c->sibling);
    list_init(&c->refused);
    list_init(&c->limited);
    c->limited_due_ms = NEVER_MS;
    list_init(&c->objects);
    return c;
}

static void connection_begin(tl_client *c, const tl_options *o, const struct servers *servers,
                             const struct client_session *former)
{
    const struct client_core_config config = { .cluster = o->cluster,
                                               .name = o->name,
                                               .session_timeout_ms = o->session_timeout_ms,
                                               .lease_ms = c->lease_ms,
                                               .replaces = *former,
                                               .seed = os_seed() };

    connection_open(&c->connection, servers, &config);
    c->connection.tls = c->tls;
    c->connection.access = c->access;
    if (!o->ignore_distance) connection_prefer_nearest(&c->connection);
    c->core = c->connection.core;
    client_core_on_late_result(c->core, grant_arrived_late, c);
    client_core_on_deleted(c->core, fence_node_deleted, c);
    if (c->on_log != NULL) client_core_on_retry(c->core, log_note_retry, c);
}

struct noted {
    const char *path; /* NULL: none */
    struct client_session former;
};

static int open_session_file(tl_client *c, void *arg)
{
    struct noted *noted = arg;

    return session_file_open(&c->session_file, noted->path, &noted->former);
}

/* The client has everything but its session: what fails from here on, it frees. */
static int open_with(const tl_options *options, const struct local *local,
                     const struct servers *servers, tl_client **client)
{
    tl_client *c = client_new(options);
    struct noted noted = { .path = options->session_file };

    lock_init(c);
    os_cond_init(&c->turned);
    const int code = forks_follow(c, open_session_file, &noted);

    if (code != 0) {
        client_fail(code, c->session_file.why[0] == '\0' ? NULL : c->session_file.why);
        client_memory_free(c);
        return code;
    }
    connection_begin(c, options, servers, &noted.former);
    if (turn_init(c) != 0) {
        client_release(&c);
        return client_fail(ERR_IO, NULL);
    }
    c->local = *local;
    *client = c;
    return 0;
}

int tl_open(const tl_options *options, tl_client **client)
{
    struct servers servers;
    struct local local = { 0 };
    const char *wrong = options_wrong(options);

    *client = NULL;
    if (wrong != NULL) return client_fail(ERR_CONFIG, wrong);
    int code = endpoints_find(options, &local, &servers);

    if (code == 0) code = open_with(options, &local, &servers, client);
    if (code != 0) local_end(&local);
    return code;
}

static bool is_shut_out(const tl_client *c)
{
    const int code = connection_trouble(&c->connection, client_now_ms());

    return code == ERR_BAD_KEY || code == ERR_BUSY;
}

static int wait_ready(tl_client *c)
{
    const uint64_t until = client_now_ms() + c->timeout_ms;
    char why[sizeof c->connection.dial.why];
    int ready;

    client_lock(c);
    while ((ready = client_core_ready(c->core)) == 0 && client_now_ms() < until &&
           atomic_load(&c->interrupts) == 0 && !is_shut_out(c)) {
        client_wait(c, &c->turned, until);
    }
    const int shut_out = ready == 0 && is_shut_out(c) ? c->connection.shut_out_code : 0;
    if (ready == 0) ready = client_core_trouble(c->core);
    const int file_code = c->file_code;
    const bool over_share = client_core_ready(c->core) == ERR_BUSY;
    /* The thread may already have begun another attempt, which overwrites dial.why. */
    const char *cause = shut_out != 0 ? c->connection.shut_out_why : c->connection.dial.why;

    snprintf(why, sizeof why, "%s", over_share ? client_core_parted(c->core) : cause);
    client_unlock(c);
    if (file_code != 0) return client_fail(file_code, c->session_file.why);
    if (ready == 1) return 0;
    if (shut_out != 0) return client_fail(shut_out, why);
    if (atomic_load(&c->interrupts) > 0) {
        return client_fail(ERR_CANCELLED, "the call was interrupted by tl_interrupt()");
    }
    if (ready == 0) return client_fail(ERR_UNREACHABLE, why[0] == '\0' ? NULL : why);
    return client_fail(ready, over_share ? why : NULL);
}

int tl_connect(const tl_options *options, tl_client **client)
{
    int code = tl_open(options, client);

    if (code != 0) return code;
    code = thread_start(*client);
    if (code == 0) code = wait_ready(*client);
    if (code == 0) return 0;
    tl_client *failed = *client;

    *client = NULL; /* first: a signal handler may look at it */
    tl_abandon(failed);
    return code;
}
