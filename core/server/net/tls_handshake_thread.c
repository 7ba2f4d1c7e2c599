#include "core/server/net/tls_handshake_thread.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/server/net/clock.h"
#include "core/scheduler/tuning.h"

enum { ADDRESS_TURNS = 64, TURN_OF_LARGE = ADDRESS_TURNS, TURNS };

struct handshake_thread {
    uv_poll_t poll;
    int fd; /* an eventfd that signals finished steps */
    pthread_t threads[HANDSHAKE_THREADS_MAX];
    unsigned threads_count, threads_max;
    int niceness;
    pthread_mutex_t lock;
    pthread_cond_t more;
    /* `lock` protects the following fields. */
    bool stopping;
    unsigned waiting, turn;
    struct list fresh[TURNS], continuing[TURNS]; /* indexed by `from` */
    struct list done;
    struct list finishing; /* done steps that the loop has taken; needs no lock */
};

static void dequeue(struct handshake_thread *h, struct handshake *s)
{
    list_remove(&s->queued);
    s->is_waiting = false;
    h->waiting--;
}

/* --- the thread --- */

static struct handshake *next(struct handshake_thread *h)
{
    struct list *queue;

    do {
        const unsigned turn = h->turn++ % TURNS;

        queue = list_empty(&h->continuing[turn]) ? &h->fresh[turn] : &h->continuing[turn];
    } while (list_empty(queue));
    struct handshake *s = LIST_FIRST(queue, struct handshake, queued);

    dequeue(h, s);
    return s;
}

static void wake_loop(const struct handshake_thread *h)
{
    const uint64_t one = 1;

    CHECK(write(h->fd, &one, sizeof one) == sizeof one || errno == EAGAIN);
}

static void *run(void *arg)
{
    struct handshake_thread *h = arg;

    /* Lowers this thread's priority; on Linux, other threads are not affected. A failure only
     * means that handshakes compete with the event loop. */
    if (h->niceness > 0) (void) setpriority(PRIO_PROCESS, 0, h->niceness);
    pthread_mutex_lock(&h->lock);
    while (!h->stopping) {
        if (h->waiting == 0) {
            pthread_cond_wait(&h->more, &h->lock);
            continue;
        }
        struct handshake *s = next(h);

        pthread_mutex_unlock(&h->lock);
        s->works = tls_open(s->tls_conn, buf_bytes(&s->wire), &s->said, &s->answer);
        pthread_mutex_lock(&h->lock);
        list_push(&h->done, &s->queued);
        pthread_mutex_unlock(&h->lock); /* the woken loop may preempt this thread */
        wake_loop(h);
        pthread_mutex_lock(&h->lock);
    }
    pthread_mutex_unlock(&h->lock);
    return NULL;
}

/* --- the loop --- */

static void on_done(uv_poll_t *poll, int status, int events)
{
    struct handshake_thread *h = poll->data;
    uint64_t count;

    (void) status;
    (void) events;
    CHECK(read(h->fd, &count, sizeof count) == sizeof count || errno == EAGAIN);
    pthread_mutex_lock(&h->lock);
    list_splice(&h->finishing, &h->done);
    pthread_mutex_unlock(&h->lock);
    for (int i = 0; i < ARRIVALS_PER_ITERATION && !list_empty(&h->finishing); i++) {
        struct handshake *s = LIST_FIRST(&h->finishing, struct handshake, queued);

        list_remove(&s->queued);
        s->done(s);
    }
    if (!list_empty(&h->finishing)) wake_loop(h);
}

struct handshake_thread *handshake_thread_new(uv_loop_t *loop, int niceness)
{
    struct handshake_thread *h = mem_zalloc(sizeof *h);

    h->niceness = niceness;
    h->threads_max = 1;
    h->fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    CHECK(h->fd >= 0);
    CHECK(uv_poll_init(loop, &h->poll, h->fd) == 0);
    h->poll.data = h;
    CHECK(uv_poll_start(&h->poll, UV_READABLE, on_done) == 0);
    CHECK(pthread_mutex_init(&h->lock, NULL) == 0);
    CHECK(pthread_cond_init(&h->more, NULL) == 0);
    list_init(&h->done);
    list_init(&h->finishing);
    for (int i = 0; i < TURNS; i++) {
        list_init(&h->fresh[i]);
        list_init(&h->continuing[i]);
    }
    return h;
}

void handshake_thread_allow(struct handshake_thread *h, int count)
{
    if (count > HANDSHAKE_THREADS_MAX) count = HANDSHAKE_THREADS_MAX;
    h->threads_max = count < 1 ? 1 : (unsigned) count;
}

/* Starts one more thread. If that fails, the existing threads do the work. */
static void thread_add(struct handshake_thread *h)
{
    if (pthread_create(&h->threads[h->threads_count], NULL, run, h) == 0) {
        h->threads_count++;
    } else {
        CHECK(h->threads_count > 0);
        h->threads_max = h->threads_count;
    }
}

static bool cancel(struct handshake *s)
{
    pthread_mutex_lock(&s->thread->lock);
    const bool was_waiting = s->is_waiting;

    if (was_waiting) dequeue(s->thread, s);
    pthread_mutex_unlock(&s->thread->lock);
    return was_waiting;
}

void handshake_thread_take(struct handshake_thread *h, struct handshake *s)
{
    struct list *queues = s->continues ? h->continuing : h->fresh;

    list_init(&s->queued);
    s->thread = h;
    s->cancel = cancel;
    s->is_waiting = true;
    pthread_mutex_lock(&h->lock);
    list_push(&queues[s->is_large ? TURN_OF_LARGE : s->from % ADDRESS_TURNS], &s->queued);
    const bool overloaded = ++h->waiting > h->threads_count * HANDSHAKES_PER_THREAD;
    pthread_cond_signal(&h->more);
    pthread_mutex_unlock(&h->lock);
    if (overloaded && h->threads_count < h->threads_max) thread_add(h);
}

void handshake_thread_stop(struct handshake_thread *h)
{
    pthread_mutex_lock(&h->lock);
    h->stopping = true;
    pthread_cond_broadcast(&h->more);
    pthread_mutex_unlock(&h->lock);
    for (unsigned i = 0; i < h->threads_count; i++)
        CHECK(pthread_join(h->threads[i], NULL) == 0);
    uv_close((uv_handle_t *) &h->poll, NULL);
}

static void drop_all(struct list *queue, void (*drop)(struct handshake *s))
{
    while (!list_empty(queue)) {
        struct handshake *s = LIST_FIRST(queue, struct handshake, queued);

        list_remove(&s->queued);
        drop(s);
    }
}

void handshake_thread_free(struct handshake_thread *h, void (*drop)(struct handshake *s))
{
    for (int i = 0; i < TURNS; i++) {
        drop_all(&h->fresh[i], drop);
        drop_all(&h->continuing[i], drop);
    }
    drop_all(&h->done, drop);
    drop_all(&h->finishing, drop);
    pthread_cond_destroy(&h->more);
    pthread_mutex_destroy(&h->lock);
    close(h->fd);
    free(h);
}
