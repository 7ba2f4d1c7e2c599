#include <errno.h>
#include <pthread.h>
#include <signal.h>

#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/base/os_time.h"
#include "core/log/inside.h"

/* Not CHECK: the disk is the world, not our bug, and a core dump says nothing about it. Not
 * an error to be handled either: after a failed sync the kernel may hold pages as clean
 * that never reached the disk, so a retry proves nothing, and a server that votes from
 * memory can let two values be chosen. Exit 70 is EX_SOFTWARE; nothing at exit may run or
 * write. */
_Noreturn void log_stop_process(const struct log *l, const char *what, int err)
{
    log_line(LOG_ERROR, "log",
             "msg=\"%s; exiting, because the log on disk may be incomplete. Check the "
             "disk, then restart the server\" dir=\"%s\" error=%s system=\"%s\"",
             what, l->files.dir, error_name(err), strerror(errno));
    log_exit(70);
}

static bool is_due(const struct timespec *t)
{
    struct timespec now = os_after_ms(CLOCK_MONOTONIC, 0);

    return now.tv_sec > t->tv_sec || (now.tv_sec == t->tv_sec && now.tv_nsec >= t->tv_nsec);
}

/* A write beyond the limit on the size of files is to fail, and not to end the process. */
void log_block_file_size_signal(void)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGXFSZ);
    (void)pthread_sigmask(SIG_BLOCK, &set, NULL);
}

/* Until there may be room again; false: the log is closed meanwhile. */
static bool wait_while_nearly_full(struct log *l)
{
    const struct timespec due = os_after_ms(CLOCK_MONOTONIC, LOG_FULL_RETRY_MS);

    log_set_nearly_full(l, true);
    atomic_store(&l->left, 0); /* for the group that waits; the next write tells what is left */
    pthread_mutex_lock(&l->lock);
    if (!l->stopping) pthread_cond_timedwait(&l->wake, &l->lock, &due);
    const bool stopping = l->stopping;
    pthread_mutex_unlock(&l->lock);
    return !stopping;
}

/* Changes segments if `bytes` do not fit into this one. Returns false if the disk is full. */
static bool make_room(struct log *l, uint64_t bytes)
{
    int err;

    if (log_tail_has_room(&l->tail, bytes)) return true;
    atomic_store(&l->spare_is_awaited, true);
    log_spare_lock(l);
    atomic_store(&l->spare_is_awaited, false);
    do {
        err = log_tail_make_room(l, bytes);
        if (err != 0 && err != ERR_DISK_FULL) {
            log_stop_process(l, "cannot create a log segment file", err);
        }
        if (err != 0) log_set_nearly_full(l, true);
    } while (err != 0 && log_recycle_one(l, true));
    log_spare_unlock(l);
    return err == 0;
}

/* Room for a group, however long it takes. False when the log is closed meanwhile: then the
 * group is dropped, and nobody was ever told that it is durable. */
static bool wait_for_room(struct log *l, uint64_t bytes)
{
    while (!make_room(l, bytes)) {
        if (!wait_while_nearly_full(l)) return false;
    }
    return true;
}

/* As above. A file system that does not overwrite in place, or has a quota, may find no room where
 * there was some. Then the whole group is written again: nothing of it counts yet, and all before
 * it was synced. */
static bool write_in_time(struct log *l, struct log_queue *group)
{
    for (;;) {
        const int err = log_tail_write(l, group);
        if (err == 0) break;
        if (err != ERR_DISK_FULL) log_stop_process(l, "cannot write or sync the log", err);
        if (!wait_while_nearly_full(l)) return false;
    }
    if (atomic_load(&l->spare_ready)) log_set_nearly_full(l, false);
    return true;
}

static void write_group(struct log *l, struct log_queue *group)
{
    uint64_t seq = group->last->seq, bytes = LOG_GROUP_HEADER + LOG_ALIGN;

    for (const struct log_item *item = group->first; item != NULL; item = item->next) {
        bytes += log_item_bytes_max(item);
    }
    if (!wait_for_room(l, bytes) || !write_in_time(l, group)) {
        log_queue_free(group);
        return;
    }
    l->mark_due = os_after_ms(CLOCK_MONOTONIC, l->mark_delay_ms);

    pthread_mutex_lock(&l->lock);
    log_queue_splice(&l->done, group);
    pthread_mutex_unlock(&l->lock);
    atomic_store(&l->durable, seq);
    if (l->config.on_durable != NULL) l->config.on_durable(l->config.ctx);
}

/* A mark that finds no room is left out: it only makes recovery's judgement sharper. */
static void write_mark(struct log *l, int (*write)(struct log *l))
{
    const int err = make_room(l, LOG_MARK_BYTES) ? write(l) : ERR_DISK_FULL;

    if (err != 0 && err != ERR_DISK_FULL)
        log_stop_process(l, "cannot write a sync marker to the log", err);
    l->tail.marked = true;
}

/* On some disks a write is slow even without a sync. A group that arrives meanwhile has to
 * wait, so marks get only a small share of the writer's time. */
static void write_idle_mark(struct log *l)
{
    const uint64_t begun_us = os_us(CLOCK_MONOTONIC);

    write_mark(l, log_tail_mark_provisionally);
    l->mark_delay_ms = (os_us(CLOCK_MONOTONIC) - begun_us) * LOG_MARK_SHARE / 1000;
    if (l->mark_delay_ms < LOG_MARK_MS) l->mark_delay_ms = LOG_MARK_MS;
    if (l->mark_delay_ms > LOG_MARK_MS_MAX) l->mark_delay_ms = LOG_MARK_MS_MAX;
}

enum work { WORK_GROUP = 1, WORK_MARK, WORK_STOP };

static void take_group(struct log *l, struct log_queue *group)
{
    size_t bytes = 0;

    while (l->submitted.first != NULL && bytes < LOG_GROUP_BYTES_AIM) {
        struct log_item *item = l->submitted.first;
        l->submitted.first = item->next;
        if (item->next == NULL) l->submitted.last = NULL;
        bytes += log_item_bytes_max(item);
        log_queue_push(group, item);
    }
}

/* Under `lock`. What to do next, in the order of urgency; waits while there is nothing. */
static enum work next_work(struct log *l, struct log_queue *group)
{
    for (;;) {
        if (l->submitted.first != NULL) {
            take_group(l, group);
            return WORK_GROUP;
        }
        if (l->stopping) return WORK_STOP;
        if (!l->tail.marked && is_due(&l->mark_due)) return WORK_MARK;
        if (!l->tail.marked) {
            pthread_cond_timedwait(&l->wake, &l->lock, &l->mark_due);
        } else {
            pthread_cond_wait(&l->wake, &l->lock);
        }
    }
}

static void finish(struct log *l)
{
    if (!l->tail.marked || l->tail.mark_is_provisional) write_mark(l, log_tail_mark);
    log_spare_lock(l);
    while (log_recycle_one(l, true))
        continue;
    log_spare_unlock(l);
}

void *log_writer_run(void *arg)
{
    struct log *l = arg;

    log_block_file_size_signal();
    l->mark_delay_ms = LOG_MARK_MS;
    l->mark_due = os_after_ms(CLOCK_MONOTONIC, l->mark_delay_ms);
    for (;;) {
        struct log_queue group = { 0 };
        pthread_mutex_lock(&l->lock);
        enum work work = next_work(l, &group);
        pthread_mutex_unlock(&l->lock);

        switch (work) {
        case WORK_GROUP:
            write_group(l, &group);
            break;
        case WORK_MARK:
            write_idle_mark(l);
            break;
        case WORK_STOP:
            finish(l);
            return NULL;
        }
    }
}
