#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/base/os_time.h"
#include "core/log/inside.h"

/* Not CHECK: the disk is the world, not our bug, and a core dump says nothing about it. Not
 * an error to be handled either: after a failed sync the kernel may hold pages as clean
 * that never reached the disk, so a retry proves nothing, and a server that votes from
 * memory can let two values be chosen. Exit 70 is EX_SOFTWARE; nothing at exit may run or
 * write. */
static _Noreturn void stop_process(const struct log *l, const char *what, int err)
{
    log_line(LOG_ERROR, "log",
             "msg=\"%s; exiting, because the contents of the log on disk are unknown\" "
             "dir=\"%s\" error=%s system=\"%s\"",
             what, l->files.dir, error_name(err), strerror(errno));
    log_exit(70);
}

static bool is_due(const struct timespec *t)
{
    struct timespec now = os_after_ms(CLOCK_MONOTONIC, 0);

    return now.tv_sec > t->tv_sec || (now.tv_sec == t->tv_sec && now.tv_nsec >= t->tv_nsec);
}

static void set_nearly_full(struct log *l, bool nearly_full)
{
    if (nearly_full) l->chore_due = os_after_ms(CLOCK_MONOTONIC, LOG_FULL_RETRY_MS);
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

/* Under `lock`. Beside a ready spare the last trimmed segment waits as it is: it becomes
 * the spare after that one, so a log in steady use seldom fills files or removes any. A damaged
 * one goes at once, and is not met again. */
static bool wants_recycling(const struct log *l)
{
    const struct log_segment *s = l->retired;

    return s != NULL && (!l->spare.ready || s->next != NULL || s->damaged);
}

/* Recycles the oldest trimmed segment, the one that waits too when it is the `end`; false
 * when there is none to be. Oldest first and each one durably, so what is left is always
 * one unbroken chain. */
static bool recycle_one(struct log *l, bool end)
{
    struct log_segment *s = NULL;

    pthread_mutex_lock(&l->lock);
    if (end ? l->retired != NULL : wants_recycling(l)) {
        s = l->retired;
        l->retired = s->next;
        l->recycling = true;
    }
    pthread_mutex_unlock(&l->lock);
    if (s == NULL) return false;

    uint64_t bytes_before = s->bytes + (l->spare.fd >= 0 ? l->spare.bytes : 0);
    int err = log_segment_retire(s, &l->files, &l->spare, l->config.segment_bytes);
    if (err != 0) stop_process(l, "a segment could not be recycled", err);
    l->bytes -= bytes_before - l->spare.bytes;
    free(s);
    pthread_mutex_lock(&l->lock);
    l->recycling = false;
    pthread_mutex_unlock(&l->lock);
    if (l->spare.fd >= 0) set_nearly_full(l, false);
    return true;
}

static void prepare_spare(struct log *l)
{
    int err = 0;

    if (l->spare.fd < 0) {
        err = log_spare_begin(&l->spare, &l->files, l->config.segment_bytes);
        if (err == ERR_DISK_FULL) {
            set_nearly_full(l, true);
            return;
        }
        if (err == 0) l->bytes += l->spare.bytes;
    }
    if (err == 0) err = log_spare_fill(&l->spare, &l->files, LOG_SLICE_BYTES);
    if (err != 0 && err != ERR_DISK_FULL) {
        stop_process(l, "the next segment could not be prepared", err);
    }
    set_nearly_full(l, err != 0); /* what is made of it stays, and goes on from there */
}

static void do_chore(struct log *l)
{
    if (recycle_one(l, false) || l->spare.ready) return;
    if (atomic_load(&l->nearly_full) && atomic_load(&l->spare_deferred)) {
        set_nearly_full(l, true); /* schedules the next attempt */
        return;
    }
    prepare_spare(l);
}

/* Until there may be room again; false: the log is closed meanwhile. */
static bool wait_while_nearly_full(struct log *l)
{
    set_nearly_full(l, true);
    atomic_store(&l->left, 0); /* for the group that waits; the next write tells what is left */
    pthread_mutex_lock(&l->lock);
    if (!l->stopping) pthread_cond_timedwait(&l->wake, &l->lock, &l->chore_due);
    const bool stopping = l->stopping;
    pthread_mutex_unlock(&l->lock);
    return !stopping;
}

/* Room for a group, however long it takes. False when the log is closed meanwhile: then the
 * group is dropped, and nobody was ever told that it is durable. */
static bool wait_for_room(struct log *l, uint64_t bytes)
{
    for (;;) {
        int err = log_tail_make_room(l, bytes);
        if (err == 0) return true;
        if (err != ERR_DISK_FULL) stop_process(l, "a segment could not be created", err);
        set_nearly_full(l, true);
        if (!recycle_one(l, false) && !wait_while_nearly_full(l)) return false;
    }
}

/* As above. A file system that does not overwrite in place, or has a quota, may find no room where
 * there was some. Then the whole group is written again: nothing of it counts yet, and all before
 * it was synced. */
static bool write_in_time(struct log *l, struct log_queue *group)
{
    for (;;) {
        const int err = log_tail_write(l, group);
        if (err == 0) break;
        if (err != ERR_DISK_FULL) stop_process(l, "a write or sync failed", err);
        if (!wait_while_nearly_full(l)) return false;
    }
    if (l->spare.ready) set_nearly_full(l, false);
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
    l->mark_due = os_after_ms(CLOCK_MONOTONIC, LOG_MARK_MS);

    pthread_mutex_lock(&l->lock);
    log_queue_splice(&l->done, group);
    pthread_mutex_unlock(&l->lock);
    atomic_store(&l->durable, seq);
    if (l->config.on_durable != NULL) l->config.on_durable(l->config.ctx);

    if (++l->groups_since_chore < LOG_GROUPS_PER_CHORE) return;
    l->groups_since_chore = 0;
    if (!atomic_load(&l->nearly_full) || is_due(&l->chore_due)) do_chore(l);
}

/* A mark that finds no room is left out: it only makes recovery's judgement sharper. */
static void write_mark(struct log *l)
{
    int err = log_tail_mark(l);

    if (err == ERR_DISK_FULL) {
        if (!l->spare.ready) set_nearly_full(l, true);
        l->tail.marked = true;
    } else if (err != 0) {
        stop_process(l, "a mark could not be written", err);
    }
}

/* What is written from now on stands in another file than all before it: log_part(). */
static void part(struct log *l)
{
    const uint32_t serial = l->tail.serial;
    const int err = log_tail_begin_segment(l);

    if (err == ERR_DISK_FULL) {
        (void)wait_while_nearly_full(l); /* then it is tried again */
        return;
    }
    if (err != 0) stop_process(l, "a segment could not be created", err);
    l->tail.marked = false;
    pthread_mutex_lock(&l->lock);
    l->parts = false;
    l->serial_parted = serial;
    pthread_mutex_unlock(&l->lock);
}

enum work { WORK_GROUP = 1, WORK_MARK, WORK_CHORE, WORK_PART, WORK_STOP };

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
        bool wants_spare = !l->spare.ready;
        bool nearly_full = atomic_load(&l->nearly_full);

        if (l->parts && !wants_spare) return WORK_PART;
        if (l->submitted.first != NULL) {
            take_group(l, group);
            return WORK_GROUP;
        }
        if (l->stopping) return WORK_STOP;
        if (!l->tail.marked && is_due(&l->mark_due)) return WORK_MARK;
        if (wants_recycling(l)) return WORK_CHORE;
        if (wants_spare && (!nearly_full || is_due(&l->chore_due))) return WORK_CHORE;
        if (!l->tail.marked) {
            pthread_cond_timedwait(&l->wake, &l->lock, &l->mark_due);
        } else if (wants_spare) {
            pthread_cond_timedwait(&l->wake, &l->lock, &l->chore_due);
        } else {
            pthread_cond_wait(&l->wake, &l->lock);
        }
    }
}

void *log_writer_run(void *arg)
{
    struct log *l = arg;

    /* A write beyond the limit on the size of files is to fail, and not to end the process. */
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGXFSZ);
    (void)pthread_sigmask(SIG_BLOCK, &set, NULL);

    l->mark_due = os_after_ms(CLOCK_MONOTONIC, LOG_MARK_MS);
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
            write_mark(l);
            break;
        case WORK_CHORE:
            do_chore(l);
            break;
        case WORK_PART:
            part(l);
            break;
        case WORK_STOP:
            if (!l->tail.marked) write_mark(l);
            while (recycle_one(l, true))
                continue;
            return NULL;
        }
    }
}
