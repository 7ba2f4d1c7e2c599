#include "core/base/os_lock.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "core/base/bytes.h"
#include "core/base/check.h"
#include "core/base/list.h"

struct held_file_lock {
    struct list link;
    int fd;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct list all = { &all, &all };

static void before_fork(void)
{
    pthread_mutex_lock(&mutex);
}

static void in_parent(void)
{
    pthread_mutex_unlock(&mutex);
}

/* Unlocking here would also unlock the parent's file. */
static void in_child(void)
{
    LIST_EACH_SAFE(at, after, &all)
    {
        struct held_file_lock *h = CONTAINER_OF(at, struct held_file_lock, link);

        close(h->fd);
        free(h);
    }
    list_init(&all);
    pthread_mutex_init(&mutex, NULL);
}

static void follow_forks(void)
{
    CHECK(pthread_atfork(before_fork, in_parent, in_child) == 0);
}

bool os_lock_try(int fd)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    pthread_once(&once, follow_forks);
    pthread_mutex_lock(&mutex);
    const bool locked = flock(fd, LOCK_EX | LOCK_NB) == 0;

    if (locked) {
        struct held_file_lock *h = mem_alloc(sizeof *h);

        h->fd = fd;
        list_init(&h->link);
        list_push(&all, &h->link);
    }
    pthread_mutex_unlock(&mutex);
    return locked;
}

/* The explicit unlock covers a child that has not run in_child() yet, or never will. */
void os_lock_close(int fd)
{
    pthread_mutex_lock(&mutex);
    LIST_EACH_SAFE(at, after, &all)
    {
        struct held_file_lock *h = CONTAINER_OF(at, struct held_file_lock, link);

        if (h->fd != fd) continue;
        (void) flock(fd, LOCK_UN);
        list_remove(at);
        free(h);
    }
    close(fd);
    pthread_mutex_unlock(&mutex);
}
