/* spare.c -- the thread that prepares the next segment and recycles truncated segments.
 *
 * Both jobs need syncs. On the writer thread, a vote would wait for one of them before its
 * own sync could start. Each step runs under `spare_lock`, which the writer thread takes only
 * when it changes segments. */
#include <stdlib.h>

#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/base/os_space.h"
#include "core/base/os_time.h"
#include "core/log/inside.h"

void log_spare_lock(struct log *l)
{
    pthread_mutex_lock(&l->spare_lock);
}

void log_spare_unlock(struct log *l)
{
    pthread_mutex_lock(&l->lock);
    const bool was_ready = atomic_exchange(&l->spare_ready, l->spare.ready);

    if (l->spare.ready && !was_ready) pthread_cond_signal(&l->wake);
    pthread_cond_signal(&l->spare_wake);
    pthread_mutex_unlock(&l->lock);
    pthread_mutex_unlock(&l->spare_lock);
}

void log_set_nearly_full(struct log *l, bool nearly_full)
{
    if (nearly_full) atomic_store(&l->retry_ms, os_ms(CLOCK_MONOTONIC) + LOG_FULL_RETRY_MS);
    if (atomic_exchange(&l->nearly_full, nearly_full) == nearly_full) return;
    if (nearly_full) {
        log_line(LOG_ERROR, "log",
                 "msg=\"no space for the next segment of the log; writes that add data are "
                 "rejected until space is freed\" dir=\"%s\" bytes=%llu",
                 l->files.dir, (unsigned long long) l->config.segment_bytes);
    } else {
        log_line(
            LOG_INFO, "log",
            "msg=\"space for the next segment of the log is available again\" dir=\"%s\"",
            l->files.dir);
    }
}

/* Under `lock`. While a spare is ready, the last truncated segment is left alone: it becomes
 * the spare after that one, so a log under steady load rarely creates or deletes files. A
 * damaged segment is recycled at once. */
static bool wants_recycling(const struct log *l)
{
    const struct log_segment *s = l->retired;

    return s != NULL && (!atomic_load(&l->spare_ready) || s->next != NULL || s->damaged);
}

/* Segments go oldest first and each one durably, so the rest is always an unbroken chain. */
bool log_recycle_one(struct log *l, bool all)
{
    struct log_segment *s = NULL;

    pthread_mutex_lock(&l->lock);
    if (all ? l->retired != NULL : wants_recycling(l)) {
        s = l->retired;
        l->retired = s->next;
        l->recycling = true;
    }
    pthread_mutex_unlock(&l->lock);
    if (s == NULL) return false;

    const uint64_t bytes_before = s->bytes + (l->spare.fd >= 0 ? l->spare.bytes : 0);
    const int err = log_segment_retire(s, &l->files, &l->spare, l->config.segment_bytes);

    if (err != 0) log_stop_process(l, "cannot reuse an old log segment file", err);
    l->bytes -= bytes_before - l->spare.bytes;
    free(s);
    pthread_mutex_lock(&l->lock);
    l->recycling = false;
    pthread_mutex_unlock(&l->lock);
    if (l->spare.fd >= 0) log_set_nearly_full(l, false);
    return true;
}

/* If the disk is full, the slices that are done stay, and the next attempt continues there. */
static void fill_slice(struct log *l)
{
    int err = 0;

    if (l->spare.fd < 0) {
        err = log_spare_begin(&l->spare, &l->files, l->config.segment_bytes);
        if (err == 0) l->bytes += l->spare.bytes;
    }
    /* A mutex is not fair, so the writer would otherwise wait for the syncs of all slices. */
    const uint64_t bytes = atomic_load(&l->spare_is_awaited) ? UINT64_MAX : LOG_SLICE_BYTES;

    if (err == 0) err = log_spare_fill(&l->spare, &l->files, bytes);
    if (err != 0 && err != ERR_DISK_FULL)
        log_stop_process(l, "cannot prepare the next log segment file", err);
    log_set_nearly_full(l, err != 0);
}

static void do_one_step(struct log *l)
{
    if (log_recycle_one(l, false) || l->spare.ready) return;
    fill_slice(l);
}

/* Returns false when the log is being closed. */
static bool wait_for_work(struct log *l)
{
    pthread_mutex_lock(&l->lock);
    while (!l->stopping && !wants_recycling(l)) {
        const uint64_t now_ms = os_ms(CLOCK_MONOTONIC),
                       retry_ms = atomic_load(&l->retry_ms);

        if (atomic_load(&l->spare_ready)) {
            pthread_cond_wait(&l->spare_wake, &l->lock);
        } else if (atomic_load(&l->nearly_full) && now_ms < retry_ms) {
            const struct timespec due = os_after_ms(CLOCK_MONOTONIC, retry_ms - now_ms);

            pthread_cond_timedwait(&l->spare_wake, &l->lock, &due);
        } else {
            break;
        }
    }
    const bool stopping = l->stopping;

    pthread_mutex_unlock(&l->lock);
    return !stopping;
}

void *log_spare_run(void *arg)
{
    struct log *l = arg;

    log_block_file_size_signal();
    while (wait_for_work(l)) {
        if (atomic_load(&l->nearly_full))
            os_release_deleted_space(l->files.dir_fd, &l->release_due_ms);
        log_spare_lock(l);
        do_one_step(l);
        log_spare_unlock(l);
    }
    return NULL;
}
