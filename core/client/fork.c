#include "core/client/fork.h"

#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/os_time.h"

enum { FORK_WAITS_MS_MAX = 50 };

static pthread_mutex_t clients_lock = PTHREAD_MUTEX_INITIALIZER;
static struct list clients = { &clients, &clients };

#define CLIENT_OF(at) CONTAINER_OF(at, tl_client, sibling)

/* --- around a fork --- */

static void before_fork(void)
{
    const struct timespec until = os_after_ms(CLOCK_MONOTONIC, FORK_WAITS_MS_MAX);

    pthread_mutex_lock(&clients_lock);
    LIST_EACH(at, &clients)
    {
        tl_client *c = CLIENT_OF(at);

        c->held = pthread_mutex_clocklock(&c->lock, CLOCK_MONOTONIC, &until) == 0;
    }
}

static void in_parent(void)
{
    LIST_EACH(at, &clients)
    {
        if (CLIENT_OF(at)->held) pthread_mutex_unlock(&CLIENT_OF(at)->lock);
    }
    pthread_mutex_unlock(&clients_lock);
}

static void in_child(void)
{
    LIST_EACH_SAFE(at, after, &clients)
    {
        tl_client *c = CLIENT_OF(at);

        c->inherited = true;
        c->torn = !c->held || c->in_turn;
        connection_inherited(&c->connection, c->held);
        if (c->second != NULL) connection_inherited(c->second, c->held);
        session_file_inherited(&c->session_file);
        list_remove(at);
    }
    pthread_mutex_init(&clients_lock, NULL);
}

/* --- the list of clients --- */

static int follow_error;

static void follow_once(void)
{
    follow_error = pthread_atfork(before_fork, in_parent, in_child);
}

int forks_follow(tl_client *c, int (*begin)(tl_client *c, void *arg), void *arg)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    int code;

    pthread_once(&once, follow_once);
    if (follow_error != 0) return ERR_IO;
    pthread_mutex_lock(&clients_lock);
    code = begin(c, arg);
    if (code == 0) list_push(&clients, &c->sibling);
    pthread_mutex_unlock(&clients_lock);
    return code;
}

void forks_forget(tl_client *c)
{
    if (c->inherited) return;
    pthread_mutex_lock(&clients_lock);
    list_remove(&c->sibling);
    pthread_mutex_unlock(&clients_lock);
}

/* --- in the child --- */

/* Does not destroy the mutex and condition variables, because the parent's threads may have
 * been waiting on them. */
void inherited_free(tl_client *c)
{
    turn_close(c);
    /* Leak the rest of the client if it may still be in use, for example by a task that
     * called fork() and is still running in the child. */
    if (c->torn || loop_in_task(c, true) != NULL) return;
    calls_end_unsent(c);
    second_connection_close(c);
    connection_close(&c->connection);
    objects_free(c);
    session_file_close(&c->session_file);
    client_memory_free(c);
}
