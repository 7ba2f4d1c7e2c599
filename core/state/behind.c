#include "core/state/behind.h"

#include <time.h>

#include "core/base/check.h"
#include "core/base/os_time.h"

enum {
    CELL_WORK_BYTES = 64, /* what a cell costs beyond its bytes, in bytes' worth */
    CHORES_MS_MAX = 60000, /* between looks at what else there is to do */
};

/* R1: the whole layer in one atomic write. */
static void write_frozen(struct behind *b)
{
    const struct list *at = NULL;
    struct kv_change change;

    while (kv_overlay_step(&b->frozen, &at, &change)) {
        node_filter_add(&b->nodes, &change); /* F2 */
        rocks_gather(b->rocks, &change);
    }
    if (b->before_flush != NULL) b->before_flush(b->ctx);
    if (rocks_write(b->rocks)) atomic_store(&b->flushed, b->frozen_slot);
    pthread_mutex_lock(&b->lock);
    atomic_store(&b->phase, BEHIND_WRITTEN);
    pthread_cond_broadcast(&b->wake);
    pthread_mutex_unlock(&b->lock);
    if (b->on_flushed != NULL) b->on_flushed(b->ctx);
}

static void free_spent(struct behind *b)
{
    kv_overlay_clear(&b->spent);
    pthread_mutex_lock(&b->lock);
    atomic_store(&b->spent_full, false);
    pthread_cond_broadcast(&b->wake);
    pthread_mutex_unlock(&b->lock);
}

static bool flush_is_delayed(struct behind *b)
{
    if (!level0_delays_flush(&b->rocks->level0)) return false;
    level0_look(b->rocks);
    if (level0_delays_flush(&b->rocks->level0)) return true;
    if (b->on_flushed != NULL) b->on_flushed(b->ctx); /* the loop may have the next one ready */
    return false;
}

/* What the writing thread does beside writing; returns in how many ms it is to look again. */
static uint64_t do_chores(struct behind *b)
{
    const uint64_t audit = rocks_audit(b->rocks, b->audit_ms);

    node_filter_scan(&b->nodes, b->rocks);
    if (flush_is_delayed(b)) return LEVEL0_DELAY_MS;
    if (!rocks_is_short(b->rocks) && reclaim_phase(&b->rocks->reclaim) == RECLAIM_IDLE) {
        return audit < CHORES_MS_MAX ? audit : CHORES_MS_MAX;
    }
    rocks_look(b->rocks);
    return ROCKS_LOOK_MS;
}

/* Under `lock`. */
static void wait_for_work(struct behind *b)
{
    pthread_mutex_unlock(&b->lock);
    const uint64_t ms = do_chores(b);
    pthread_mutex_lock(&b->lock);
    if (b->stopping || behind_phase(b) == BEHIND_WRITING || atomic_load(&b->spent_full)) return;
    if (atomic_load(&b->nodes.chunk_due)) return;
    const struct timespec until = os_after_ms(CLOCK_MONOTONIC, ms);

    (void) pthread_cond_timedwait(&b->wake, &b->lock, &until);
}

static void *writer_run(void *arg)
{
    struct behind *b = arg;

    rocks_look(b->rocks);
    pthread_mutex_lock(&b->lock);
    for (;;) {
        bool write = behind_phase(b) == BEHIND_WRITING;
        if (!write && !atomic_load(&b->spent_full)) {
            if (b->stopping) break;
            wait_for_work(b);
            continue;
        }
        pthread_mutex_unlock(&b->lock);
        if (write) {
            write_frozen(b);
            rocks_look(b->rocks); /* the reserve follows; the loop need not wait for that */
        } else {
            free_spent(b);
        }
        pthread_mutex_lock(&b->lock);
    }
    pthread_mutex_unlock(&b->lock);
    return NULL;
}

void behind_init(struct behind *b, struct rocks *rocks, struct kv_view *below, uint64_t seed,
                 uint64_t audit_ms)
{
    *b = (struct behind){ .rocks = rocks, .audit_ms = audit_ms, .nodes.seed = seed };
    atomic_init(&b->phase, BEHIND_EMPTY);
    kv_overlay_init(&b->frozen, below, seed);
    kv_overlay_remember(&b->frozen); /* what leaves it is below by then */
    b->frozen.pauses = true;
    kv_overlay_init(&b->spent, NULL, seed);
    CHECK(pthread_mutex_init(&b->lock, NULL) == 0);
    os_cond_init(&b->wake);
    CHECK(pthread_create(&b->writer, NULL, writer_run, b) == 0);
}

void behind_fini(struct behind *b)
{
    pthread_mutex_lock(&b->lock);
    b->stopping = true;
    pthread_cond_broadcast(&b->wake);
    pthread_mutex_unlock(&b->lock);
    CHECK(pthread_join(b->writer, NULL) == 0);
    kv_overlay_fini(&b->frozen);
    kv_overlay_fini(&b->spent);
    node_filter_fini(&b->nodes);
    pthread_cond_destroy(&b->wake);
    pthread_mutex_destroy(&b->lock);
}

void behind_freeze(struct behind *b, struct kv_overlay *dirty, uint64_t slot)
{
    CHECK(behind_phase(b) == BEHIND_EMPTY); /* B2 */
    kv_overlay_hand(dirty, &b->frozen);
    b->settled = NULL;
    b->frozen_slot = slot;
    pthread_mutex_lock(&b->lock);
    atomic_store(&b->phase, BEHIND_WRITING);
    pthread_cond_broadcast(&b->wake);
    pthread_mutex_unlock(&b->lock);
}

void behind_note_unchanged(struct behind *b, uint64_t slot)
{
    if (behind_phase(b) == BEHIND_EMPTY && b->frozen_slot == 0)
        atomic_store(&b->flushed, b->frozen_slot = slot);
}

/* The layer is through. The memory of the last one may still be in the thread's hands. */
static void let_go(struct behind *b)
{
    if (atomic_load(&b->spent_full)) return; /* the next turn, then */
    kv_overlay_hand(&b->frozen, &b->spent);
    atomic_store(&b->phase, BEHIND_EMPTY);
    pthread_mutex_lock(&b->lock);
    atomic_store(&b->spent_full, true);
    pthread_cond_broadcast(&b->wake);
    pthread_mutex_unlock(&b->lock);
}

void behind_settle(struct behind *b, struct cache *cache, size_t bytes_max)
{
    struct kv_change change;
    size_t bytes = 0;

    if (behind_phase(b) != BEHIND_WRITTEN) return;
    if (b->settled == NULL) rocks_refresh(b->rocks); /* seeks must see what was written */
    do {
        if (!kv_overlay_step(&b->frozen, &b->settled, &change)) {
            let_go(b);
            return;
        }
        bytes += CELL_WORK_BYTES;
        absent_drop(&cache->absent, change.hash); /* N1: the layer has hidden it */
        quota_filter_note(&cache->quota_filter, &change); /* F1 */
        if (change.is_new) continue; /* the cache has none that RocksDB had not */
        cache_renew(cache, change.key, change.hash, change.value); /* B1 */
        bytes += change.key.len + change.value.len;
    } while (bytes < bytes_max);
}

void behind_wake(struct behind *b)
{
    pthread_mutex_lock(&b->lock);
    pthread_cond_broadcast(&b->wake);
    pthread_mutex_unlock(&b->lock);
}

bool behind_wait_unless_full(struct behind *b)
{
    pthread_mutex_lock(&b->lock);
    while (behind_phase(b) == BEHIND_WRITING && !atomic_load(&b->rocks->full) &&
           !rocks_asks(b->rocks)) {
        const struct timespec due = os_after_ms(CLOCK_MONOTONIC, ROCKS_LOOK_MS);

        pthread_cond_timedwait(&b->wake, &b->lock, &due);
    }
    pthread_mutex_unlock(&b->lock);
    return behind_phase(b) != BEHIND_WRITING;
}

void behind_wait(struct behind *b)
{
    pthread_mutex_lock(&b->lock);
    while (behind_phase(b) == BEHIND_WRITING || atomic_load(&b->spent_full)) {
        pthread_cond_wait(&b->wake, &b->lock);
    }
    pthread_mutex_unlock(&b->lock);
}
