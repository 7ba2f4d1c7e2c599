/* The embedded server, which runs in threads of the application and is shared by its clients. */
#include <locale.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/list.h"
#include "core/base/log.h"
#include "core/base/os_time.h"
#include "core/client/local_library.h"
#include "core/local/directory.h"
#include "core/server/serve.h"

/* Log sizes for an in-memory server. They are small because a container may have only 64 MB
 * of shared memory. The cost is a shorter history for resuming watches. */
enum { MEMORY_SEGMENT_BYTES = 1 << 20, MEMORY_KEEP_BYTES = 4 << 20 };

enum { EXIT_LOCK_MS = 2000 };

struct tl_local {
    struct list link;
    unsigned users;
    char place[CONFIG_PATH_MAX];
    struct local_directory room;
    struct config config;
    struct stopper stopper;
    pthread_t thread;
    bool has_thread, stopped;
    bool listens, ended; /* `changes_lock` protects these two fields and all fields below */
    int code;
    char why[CONFIG_WHY_MAX];
};

static pthread_mutex_t all_lock = PTHREAD_MUTEX_INITIALIZER;
static struct list all = { &all, &all };

static pthread_mutex_t changes_lock = PTHREAD_MUTEX_INITIALIZER;
/* This condition is signalled when a server starts listening, exits or fails. */
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static bool broken; /* a disk has failed; see stand_still() */

/* --- the server's thread --- */

/* Handles a fatal server error by blocking this thread forever instead of exiting, so that
 * the application keeps running. The server's clients get no more responses, and its data
 * is left as after a crash. */
static void stand_still(int status)
{
    (void) status;
    pthread_mutex_lock(&changes_lock);
    broken = true;
    pthread_cond_broadcast(&changed);
    pthread_mutex_unlock(&changes_lock);
    while (true) pause(); /* this thread blocks all signals */
}

static void on_listens(void *ctx)
{
    struct tl_local *l = ctx;

    pthread_mutex_lock(&changes_lock);
    l->listens = true;
    pthread_cond_broadcast(&changed);
    pthread_mutex_unlock(&changes_lock);
}

static void *run(void *arg)
{
    struct tl_local *l = arg;
    const struct serve_host host = { .stopper = &l->stopper,
                                     .listens = on_listens,
                                     .ctx = l };
    char why[CONFIG_WHY_MAX] = "";
    bool removed;
    /* Recipes must format, parse and sort text in the same way on every server, regardless of
     * the application's locale. */
    const locale_t c_locale = newlocale(LC_ALL_MASK, "C", (locale_t) 0);

    CHECK(c_locale != (locale_t) 0);
    uselocale(c_locale);
    const int code = serve(&l->config, &host, &removed, why);

    uselocale(LC_GLOBAL_LOCALE);
    freelocale(c_locale);
    pthread_mutex_lock(&changes_lock);
    l->ended = true;
    l->code = code;
    memcpy(l->why, why, sizeof why);
    pthread_cond_broadcast(&changed);
    pthread_mutex_unlock(&changes_lock);
    return NULL;
}

/* --- opening --- */

static int configure(struct tl_local *l, char *why)
{
    char client[LOCAL_DIRECTORY_PATH_MAX + 32], data[CONFIG_PATH_MAX + 16];
    char *args[] = { "local", "--dev", "--admin=off", client, data, "--log-level=error",
                     NULL };

    snprintf(client, sizeof client, "--client=unix:%s/socket", l->room.path);
    snprintf(data, sizeof data, "--data=%s%s",
             l->place[0] != '\0' ? l->place : l->room.path,
             l->place[0] != '\0' ? "" : "/data");
    const int code = config_read(&l->config, sizeof args / sizeof *args - 1, args, why);
    if (code == 0 && l->place[0] == '\0') {
        l->config.log_segment_bytes = MEMORY_SEGMENT_BYTES;
        l->config.log_keep_bytes = MEMORY_KEEP_BYTES;
    }
    return code;
}

/* Waits until *is_so is true. Returns false if the server exits or fails first. */
static bool await(const struct tl_local *l, const bool *is_so)
{
    pthread_mutex_lock(&changes_lock);
    while (!*is_so && !l->ended && !broken) pthread_cond_wait(&changed, &changes_lock);
    const bool so = *is_so, ended = l->ended;
    pthread_mutex_unlock(&changes_lock);
    if (ended) pthread_join(l->thread, NULL);
    return so;
}

static bool is_broken(void)
{
    pthread_mutex_lock(&changes_lock);
    const bool is = broken;
    pthread_mutex_unlock(&changes_lock);
    return is;
}

static int refuse_broken(char *why)
{
    snprintf(why, LOCAL_WHY_MAX,
             "an in-process server had a disk failure: restart the application");
    return ERR_IO;
}

/* The server's threads block all signals, so that only the application's threads receive
 * them. */
static int start(struct tl_local *l, char *why)
{
    sigset_t all_signals, before;
    pthread_attr_t attributes;

    CHECK(pthread_attr_init(&attributes) == 0);
    CHECK(pthread_attr_setstacksize(&attributes, SERVE_STACK_BYTES) == 0);
    sigfillset(&all_signals);
    pthread_sigmask(SIG_SETMASK, &all_signals, &before);
    const int failed = pthread_create(&l->thread, &attributes, run, l);
    pthread_attr_destroy(&attributes);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (failed != 0) {
        snprintf(why, LOCAL_WHY_MAX, "cannot start a thread: %s", strerror(failed));
        return ERR_IO;
    }
    l->has_thread = true;
    if (await(l, &l->listens)) return 0;
    if (l->code == 0) return refuse_broken(why);
    snprintf(why, LOCAL_WHY_MAX, "%s", l->why);
    return l->code;
}

static bool is_same_place(const char *a, const char *b)
{
    struct stat of_a, of_b;

    return strcmp(a, b) == 0 || (stat(a, &of_a) == 0 && stat(b, &of_b) == 0 &&
                                 of_a.st_dev == of_b.st_dev && of_a.st_ino == of_b.st_ino);
}

static struct tl_local *find(const char *place)
{
    LIST_EACH(at, &all)
    {
        struct tl_local *l = CONTAINER_OF(at, struct tl_local, link);
        if (is_same_place(l->place, place)) return l;
    }
    return NULL;
}

/* A server whose disk has failed is not freed, because its threads may still run. */
static void discard(struct tl_local *l)
{
    if (l->has_thread && !l->ended) return;
    if (l->room.path[0] != '\0') local_directory_remove(&l->room);
    free(l);
}

static int open_new(const char *place, struct tl_local **local, char *why)
{
    struct tl_local *l = mem_zalloc(sizeof *l);

    stopper_init(&l->stopper);
    snprintf(l->place, sizeof l->place, "%s", place);
    int code = local_directory_make(&l->room, why, LOCAL_WHY_MAX);
    if (code == 0) {
        code = configure(l, why);
        if (code == 0) code = start(l, why);
    }
    if (code != 0) {
        discard(l);
        return code;
    }
    list_push(&all, &l->link);
    *local = l;
    return 0;
}

/* --- fork and exit --- */

/* A forked child has none of the parent's threads, so it forgets the parent's servers. */
static void in_child(void)
{
    pthread_mutex_init(&all_lock, NULL);
    pthread_mutex_init(&changes_lock, NULL);
    pthread_cond_init(&changed, NULL);
    list_init(&all);
    broken = false;
}

/* The process that started the first server, or 0. Protected by `all_lock`. */
static pid_t first_server_pid;

static bool exiting; /* protected by `all_lock` */

static void stop(struct tl_local *l)
{
    if (l->stopped) return;
    l->stopped = true;
    (void) stopper_ask(&l->stopper, SIGTERM);
    (void) await(l, &l->ended);
}

/* Stops all servers at exit. Gives up if `all_lock` stays locked, because a signal handler may
 * have called exit() in the thread that holds it. */
static void stop_all(void)
{
    const struct timespec until = os_after_ms(CLOCK_REALTIME, EXIT_LOCK_MS);

    if (pthread_mutex_timedlock(&all_lock, &until) != 0) return;
    exiting = true;
    LIST_EACH(at, &all) stop(CONTAINER_OF(at, struct tl_local, link));
    pthread_mutex_unlock(&all_lock);
}

/* Runs at exit, before RocksDB's static destructors. Stops the servers, because those
 * destructors would crash a running server. A forked child exits immediately instead,
 * because the destructors would wait for threads that the child does not have. */
static void on_process_exit(int status, void *unused)
{
    (void) unused;
    if (getpid() == first_server_pid) {
        stop_all();
        return;
    }
    (void) fflush(NULL);
    _exit(status);
}

static void handle_exit(void)
{
    if (first_server_pid != 0) return;
    first_server_pid = getpid();
    CHECK(on_exit(on_process_exit, NULL) == 0);
}

static void begin_once(void)
{
    log_set_level(LOG_ERROR);
    log_on_exit(stand_still);
    CHECK(pthread_atfork(NULL, NULL, in_child) == 0);
}

int tl_local_open(const char *place, struct tl_local **local,
                  char address[LOCAL_ADDRESS_MAX], char why[LOCAL_WHY_MAX])
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    int code = 0;

    pthread_once(&once, begin_once);
    if (strlen(place) >= CONFIG_PATH_MAX) {
        snprintf(why, LOCAL_WHY_MAX,
                 "the path of the in-process server's data directory "
                 "is too long");
        return ERR_CONFIG;
    }
    pthread_mutex_lock(&all_lock);
    *local = find(place);
    if (exiting) {
        snprintf(why, LOCAL_WHY_MAX,
                 "cannot start an in-process server, because the "
                 "process is exiting");
        *local = NULL;
        code = ERR_CLOSED;
    } else if (*local == NULL) {
        code = is_broken() ? refuse_broken(why) : open_new(place, local, why);
    }
    if (code == 0) {
        handle_exit();
        (*local)->users++;
        snprintf(address, LOCAL_ADDRESS_MAX, "unix:%s/socket", (*local)->room.path);
    }
    pthread_mutex_unlock(&all_lock);
    return code;
}

void tl_local_close(struct tl_local *l)
{
    pthread_mutex_lock(&all_lock);
    if (--l->users == 0) {
        list_remove(&l->link);
        stop(l);
        discard(l);
    }
    pthread_mutex_unlock(&all_lock);
}
