#include "core/history/store.h"

#include <pthread.h>
#include <stdlib.h>

#include "core/base/os_time.h"
#include "core/history/backlog.h"
#include "core/history/directory.h"
#include "core/history/thinning.h"

enum {
    TICK_MS = 100,      /* longer than the authors take to arrive */
    BURST_TICK_MS = 25, /* while so many bytes wait: */
    BURST_BYTES = 2 << 20,
    IDLE_TICK_MS = 1000, /* it notices a filling disk this soon */
    FREE_SPACE_PART =
        8, /* the history takes at most this part of the space that it can use */
    FREE_BYTES_KEPT =
        32 << 20, /* on a fuller disk, free space belongs to the log and the state */
};

struct history_store {
    struct history_config config;
    struct history_directory directory;
    pthread_t thread;

    pthread_mutex_t
        lock; /* never held during I/O; it guards the fields up to the next lock */
    pthread_cond_t wake;
    struct recorder recorder;
    struct authors authors;
    struct list waiting, finished; /* of queries */
    struct history_stats stats;
    bool is_idle, is_stopping;
    atomic_bool has_finished;

    pthread_mutex_t backlog_lock; /* taken before `lock`, and never by the event loop */
    struct history_backlog backlog;

    bool has_stopped; /* the thread has ended, and the following fields were its own */
    struct journal journal;
    struct thinning thinning;
    bool is_in_burst;
};

/* --- the history's thread --- */

static void fill_backlog(struct history_store *h, bool only_news)
{
    pthread_mutex_lock(&h->lock);
    if (!only_news || h->recorder.has_news || !history_backlog_is_empty(&h->backlog))
        history_backlog_fill(&h->backlog, &h->recorder, &h->authors);
    pthread_mutex_unlock(&h->lock);
}

/* Safe in any thread. */
static uint64_t disk_share(const struct history_store *h, uint64_t used_bytes)
{
    const uint64_t free_bytes = history_directory_free_bytes(&h->directory);

    if (free_bytes <= FREE_BYTES_KEPT) return 0;
    return (free_bytes - FREE_BYTES_KEPT) / FREE_SPACE_PART + used_bytes / FREE_SPACE_PART;
}

static uint64_t bytes_limit(const struct history_store *h)
{
    const uint64_t part = disk_share(h, h->journal.bytes);

    return part < h->config.limits.bytes ? part : h->config.limits.bytes;
}

/* Returns true if blocks are left for the next tick. */
static bool store(struct history_store *h, bool all)
{
    pthread_mutex_lock(&h->backlog_lock);
    fill_backlog(h, !all);
    history_backlog_store(&h->backlog, &h->journal, all);
    const bool has_more = !history_backlog_is_empty(&h->backlog);

    h->is_in_burst = h->backlog.older.len > BURST_BYTES;
    pthread_mutex_unlock(&h->backlog_lock);
    journal_erase(&h->journal);
    return has_more;
}

/* Returns true if there is more to do. */
static bool maintain(struct history_store *h)
{
    return thinning_step(&h->thinning, &h->journal) ||
           journal_tidy(&h->journal, os_ms(CLOCK_REALTIME));
}

static void search(struct history_store *h, struct history_query *q)
{
    struct buf recent = { 0 };

    pthread_mutex_lock(&h->backlog_lock);
    fill_backlog(h, false);
    history_backlog_recent(&h->backlog, &h->journal, &recent);
    pthread_mutex_unlock(&h->backlog_lock);
    journal_erase(&h->journal);
    q->more = journal_search(&h->journal, buf_bytes(&recent), &q->search, &q->found);
    q->first_ms = journal_first_ms(&h->journal, buf_bytes(&recent), q->search.first_zxid);
    q->gap_zxid = journal_gap_zxid(&h->journal, buf_bytes(&recent), q->search.zxid);
    buf_fini(&recent);
}

static struct history_query *pop(struct list *queries)
{
    if (list_empty(queries)) return NULL;
    struct history_query *q = LIST_FIRST(queries, struct history_query, member);

    list_remove(&q->member);
    return q;
}

/* Returns true if there was a query. */
static bool search_next(struct history_store *h)
{
    pthread_mutex_lock(&h->lock);
    struct history_query *q = pop(&h->waiting);

    pthread_mutex_unlock(&h->lock);
    if (q == NULL) return false;
    search(h, q);
    pthread_mutex_lock(&h->lock);
    list_push(&h->finished, &q->member);
    atomic_store(&h->has_finished, true);
    pthread_mutex_unlock(&h->lock);
    h->config.on_found(h->config.ctx);
    return true;
}

/* Sleeps for at most `ms`, or longer if there is nothing to store. Returns false at the end. */
static bool pause_for(struct history_store *h, uint64_t ms, bool has_backlog)
{
    pthread_mutex_lock(&h->lock);
    h->stats.bytes = h->journal.bytes;
    if (ms > 0 && !h->is_stopping && list_empty(&h->waiting)) {
        h->is_idle = !has_backlog && !h->recorder.has_news;
        const struct timespec until =
            os_after_ms(CLOCK_MONOTONIC, h->is_idle ? IDLE_TICK_MS : ms);

        pthread_cond_timedwait(&h->wake, &h->lock, &until);
        h->is_idle = false;
    }
    const bool goes_on = !h->is_stopping;

    pthread_mutex_unlock(&h->lock);
    return goes_on;
}

static void *run(void *ctx)
{
    struct history_store *h = ctx;
    const struct history_files files = history_directory_files(&h->directory);
    bool has_backlog = true;
    uint64_t due_ms = 0, wait_ms;

    journal_open(&h->journal, &files, h->config.seed, h->config.limits);
    do {
        const uint64_t now_ms = os_ms(CLOCK_MONOTONIC);

        h->journal.limits.bytes = bytes_limit(h);
        /* Above the limit, new changes wait until thinning has made room. */
        const bool has_room = h->journal.bytes <= h->journal.limits.bytes;

        if (now_ms >= due_ms && has_room) {
            has_backlog = store(h, false);
            due_ms = now_ms + (h->is_in_burst ? BURST_TICK_MS : TICK_MS);
        }
        const bool has_searched = search_next(h);

        has_backlog |= has_searched;
        wait_ms = maintain(h) || has_searched || now_ms >= due_ms ? 0 : due_ms - now_ms;
    } while (pause_for(h, wait_ms, has_backlog));
    return NULL;
}

/* --- other threads --- */

struct history_store *history_open(const struct history_config *config)
{
    struct history_store *h = mem_zalloc(sizeof *h);

    h->config = *config;
    history_directory_open(&h->directory, config->path);
    const struct history_files files = history_directory_files(&h->directory);

    history_backlog_open(&h->backlog, &files, config->seed);
    list_init(&h->waiting);
    list_init(&h->finished);
    CHECK(pthread_mutex_init(&h->lock, NULL) == 0);
    CHECK(pthread_mutex_init(&h->backlog_lock, NULL) == 0);
    os_cond_init(&h->wake);
    CHECK(pthread_create(&h->thread, NULL, run, h) == 0);
    return h;
}

struct history_query *history_cancel(struct history_store *h)
{
    if (!h->has_stopped) {
        pthread_mutex_lock(&h->lock);
        h->is_stopping = true;
        pthread_cond_signal(&h->wake);
        pthread_mutex_unlock(&h->lock);
        pthread_join(h->thread, NULL);
        h->has_stopped = true;
    }
    return pop(list_empty(&h->waiting) ? &h->finished : &h->waiting);
}

void history_close(struct history_store *h)
{
    CHECK(history_cancel(h) == NULL);
    (void) store(h, true);
    thinning_fini(&h->thinning);
    journal_fini(&h->journal);
    history_backlog_fini(&h->backlog);
    authors_fini(&h->authors);
    recorder_fini(&h->recorder);
    history_directory_close(&h->directory);
    pthread_cond_destroy(&h->wake);
    pthread_mutex_destroy(&h->backlog_lock);
    pthread_mutex_destroy(&h->lock);
    free(h);
}

bool history_add_txn(struct history_store *h, const struct txn *t, uint64_t zxid)
{
    pthread_mutex_lock(&h->lock);
    const bool has_records = recorder_add(&h->recorder, t, zxid);

    if (h->is_idle && h->recorder.has_news) {
        h->is_idle = false;
        pthread_cond_signal(&h->wake);
    }
    pthread_mutex_unlock(&h->lock);
    return has_records;
}

void history_reach(struct history_store *h, struct kv_view *view, uint64_t zxid,
                   uint64_t time_ms)
{
    if (zxid == h->recorder.zxid) return; /* no other thread writes that field */
    pthread_mutex_lock(&h->lock);
    recorder_reach(&h->recorder, view, zxid, time_ms);
    pthread_cond_signal(&h->wake);
    pthread_mutex_unlock(&h->lock);
}

void history_add_authors(struct history_store *h, uint32_t origin, struct bytes spans)
{
    pthread_mutex_lock(&h->lock);
    authors_add(&h->authors, origin, spans);
    pthread_mutex_unlock(&h->lock);
}

void history_before_flush(struct history_store *h)
{
    struct buf blocks = { 0 };

    pthread_mutex_lock(&h->backlog_lock);
    fill_backlog(h, false);
    history_backlog_save(&h->backlog, &blocks);
    if (blocks.len > 0 && blocks.len <= disk_share(h, 0))
        (void) history_directory_put(&h->directory, BACKLOG_FILE, buf_bytes(&blocks));
    pthread_mutex_unlock(&h->backlog_lock);
    buf_fini(&blocks);
}

void history_search(struct history_store *h, struct history_query *q)
{
    pthread_mutex_lock(&h->lock);
    list_push(&h->waiting, &q->member);
    pthread_cond_signal(&h->wake);
    pthread_mutex_unlock(&h->lock);
}

struct history_query *history_finished(struct history_store *h)
{
    if (!atomic_load(&h->has_finished)) return NULL;
    pthread_mutex_lock(&h->lock);
    struct history_query *q = pop(&h->finished);

    atomic_store(&h->has_finished, !list_empty(&h->finished));
    pthread_mutex_unlock(&h->lock);
    return q;
}

struct history_stats history_stats(struct history_store *h)
{
    pthread_mutex_lock(&h->lock);
    struct history_stats stats = h->stats;

    pthread_mutex_unlock(&h->lock);
    stats.error = atomic_load(&h->directory.error);
    return stats;
}
