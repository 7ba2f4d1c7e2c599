#include "core/state/compactor.h"

#include "core/base/check.h"

static void *run(void *arg)
{
    struct compactor *t = arg;

    pthread_mutex_lock(&t->lock);
    while (!t->stopping) {
        if (!t->asked) {
            pthread_cond_wait(&t->wake, &t->lock);
            continue;
        }
        t->asked = false;
        pthread_mutex_unlock(&t->lock);
        reclaim_run(t->rocks);
        rocks_compactor(t->rocks, COMPACTOR_TOMBSTONES_MIN, COMPACTOR_SHARE);
        pthread_mutex_lock(&t->lock);
    }
    pthread_mutex_unlock(&t->lock);
    return NULL;
}

void compactor_begin(struct compactor *t, struct rocks *rocks)
{
    *t = (struct compactor){ .rocks = rocks, .asked = true };
    CHECK(pthread_mutex_init(&t->lock, NULL) == 0);
    CHECK(pthread_cond_init(&t->wake, NULL) == 0);
    CHECK(pthread_create(&t->thread, NULL, run, t) == 0);
}

static void signal_thread(struct compactor *t, bool stop)
{
    pthread_mutex_lock(&t->lock);
    t->asked = true;
    t->stopping = stop;
    pthread_cond_signal(&t->wake);
    pthread_mutex_unlock(&t->lock);
}

void compactor_check(struct compactor *t)
{
    signal_thread(t, false);
}

void compactor_end(struct compactor *t)
{
    signal_thread(t, true);
    rocks_compactor_stop(t->rocks);
    CHECK(pthread_join(t->thread, NULL) == 0);
    pthread_cond_destroy(&t->wake);
    pthread_mutex_destroy(&t->lock);
}
