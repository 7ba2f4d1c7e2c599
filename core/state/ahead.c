#include "core/state/ahead.h"

#include <stdlib.h>
#include <sys/resource.h>

#include "core/base/check.h"
#include "core/base/os_time.h"
#include "core/state/disk_view.h"
#include "core/tree/node.h"

enum {
    /* The system counts in blocks of 512 bytes. The loop may wait for so much in a window:
     * some reads of 4 KiB. */
    WINDOW_MS = 100,
    WINDOW_BLOCKS_MAX = 64,
    COLD_MS = 1000, /* since somebody waited last */
    DOUBTS = 100,
    SLICE_BYTES = 1 << 20,     /* then an ask goes to the end of its queue */
    SLICE_READS = 256,         /* likewise: each may wait for the disk, however small its cell is */
    PARALLEL_READS = 64,       /* that one thread takes of a parallel ask */
    VALUE_BYTES_MAX = 16 << 10,  /* of one cell that it returns */
    VALUES_BYTES_MAX = 16 << 20, /* of all that are not yet given to the loop */
    ASK_BYTES_MAX = 128 << 20, /* no transaction may load more */
    SLOW_US = 25, /* no disk answers sooner, and to ask the system costs a microsecond */
    CONFIRMED_SEEK_US = 40, /* a shorter seek is not worth reading the CPU clock */
};

/* What this thread has had read from a disk so far. A system that does not count says 0. */
static uint64_t blocks_waited_for(void)
{
    struct rusage use;

    CHECK(getrusage(RUSAGE_THREAD, &use) == 0);
    return (uint64_t) use.ru_inblock;
}

static void turn_cold(struct ahead *a)
{
    atomic_store(&a->cold_until_ms, os_ms(CLOCK_MONOTONIC_COARSE) + COLD_MS);
}

/* --- the order --- */

/* Serves its two lists in turn. */
struct lane_queue {
    struct list asks[2]; /* by `first` */
    unsigned turn;
};

/* One user's asks. It exists while one of them is queued or being read. */
struct ahead_lane {
    struct list member;
    uint64_t user;
    struct lane_queue cells, walks;
    size_t count;
    size_t turn_bytes; /* of the cells of parallel asks in its present turn */
    bool is_walking;
};

static struct ahead_lane *lane_of(struct ahead *a, uint64_t user)
{
    LIST_EACH(at, &a->lanes)
    {
        struct ahead_lane *lane = CONTAINER_OF(at, struct ahead_lane, member);

        if (lane->user == user) return lane;
    }
    struct ahead_lane *lane = mem_zalloc(sizeof *lane);

    lane->user = user;
    for (int i = 0; i < 2; i++) {
        list_init(&lane->cells.asks[i]);
        list_init(&lane->walks.asks[i]);
    }
    list_push(&a->lanes, &lane->member);
    return lane;
}

static void lane_push(struct state_ahead *ask)
{
    struct lane_queue *q = ask->read != NULL ? &ask->lane->walks : &ask->lane->cells;

    list_push(&q->asks[ask->first], &ask->link);
}

static void lane_finish(struct ahead *a, struct state_ahead *ask)
{
    buf_fini(&ask->list_stop);
    list_push(&a->done, &ask->link);
    if (--ask->lane->count == 0) {
        list_remove(&ask->lane->member);
        free(ask->lane);
    }
    ask->lane = NULL;
}

static struct state_ahead *queue_take(struct lane_queue *q)
{
    if (!list_empty(&q->asks[1 - q->turn])) q->turn = 1 - q->turn;
    if (list_empty(&q->asks[q->turn])) return NULL;
    struct state_ahead *ask = LIST_FIRST(&q->asks[q->turn], struct state_ahead, link);

    list_remove(&ask->link);
    return ask;
}

/* All writes wait for the many small asks of batches, so one turn takes several of them: about as
 * many reads as another lane's slice. */
static bool ends_turn(struct ahead_lane *lane, const struct state_ahead *ask)
{
    enum { CELL_BYTES = 16, CLAIM_BYTES = PARALLEL_READS * CELL_BYTES };

    if (ask->is_parallel) {
        const size_t left = ask->cells.len - ask->at;

        lane->turn_bytes += left < CLAIM_BYTES ? left : CLAIM_BYTES;
        if (lane->turn_bytes < SLICE_READS * CELL_BYTES) return false;
    }
    lane->turn_bytes = 0;
    return true;
}

/* The next to be read, taken out; NULL: there is none. */
static struct state_ahead *next(struct ahead *a)
{
    LIST_EACH(at, &a->lanes)
    {
        struct ahead_lane *lane = CONTAINER_OF(at, struct ahead_lane, member);
        const bool may_walk = !lane->is_walking && a->walking < AHEAD_WALKING_MAX;
        struct state_ahead *ask = may_walk ? queue_take(&lane->walks) : NULL;

        if (ask == NULL) ask = queue_take(&lane->cells);
        if (ask == NULL) continue;
        if (!ends_turn(lane, ask)) return ask;
        list_remove(at);
        list_push(&a->lanes, at);
        return ask;
    }
    return NULL;
}

/* --- the threads --- */

/* A small cell goes to `values`, unless that is NULL. Returns the size of what it has read. */
static size_t read_cell(struct rocks *r, struct bytes key, bool with_data, struct buf *values)
{
    uint8_t room[NODE_KEY_BYTES_MAX];
    struct bytes value;
    rocksdb_pinnableslice_t *slice = rocks_get(r, key, &value);

    if (slice == NULL) return 0;
    if (values != NULL && value.len <= VALUE_BYTES_MAX) {
        buf_put_bytes(values, key);
        buf_put_bytes(values, value);
    }
    const bool lacks_data = with_data && node_cell_lacks_data(value);

    rocksdb_pinnableslice_destroy(slice);
    return value.len + (lacks_data ? rocks_touch(r, node_data_key(room, key)) : 0);
}

/* False: it stopped among deleted keys, and continues there in the next slice. */
static bool read_list(struct rocks *r, struct state_ahead *ask, struct bytes key, size_t prefix_len,
                      uint64_t count)
{
    struct buf from = ask->list_stop;

    ask->list_stop = (struct buf){ 0 };
    ask->list_left = rocks_touch_next(r, bytes_of(key.ptr, prefix_len), ask->list_left > 0 ? buf_bytes(&from) : key,
                                      ask->list_left > 0 ? ask->list_left : count, &ask->list_stop);
    buf_fini(&from);
    return ask->list_left == 0;
}

/* Reads the next slice. False: cells are left. */
static bool read_cells(struct rocks *r, struct state_ahead *ask)
{
    struct reader from = reader_of(buf_bytes(&ask->cells));
    const size_t slice_end = ask->read_bytes + SLICE_BYTES;

    if (ask->at > 0) from = reader_of(bytes_of(ask->cells.ptr + ask->at, ask->cells.len - ask->at));
    for (int i = 0; i < SLICE_READS && reader_left(&from) > 0 && ask->read_bytes < slice_end; i++) {
        const uint64_t count = read_uint(&from), prefix = read_uint(&from);
        const struct bytes key = read_bytes(&from, SIZE_MAX);

        CHECK(!from.bad && prefix <= key.len);
        if (count == 0) ask->read_bytes += read_cell(r, key, prefix == AHEAD_WITH_DATA, NULL);
        else if (!read_list(r, ask, key, (size_t) prefix, count)) break;
        ask->at = ask->cells.len - reader_left(&from);
    }
    return ask->at == ask->cells.len || ask->is_brief || ask->read_bytes >= ASK_BYTES_MAX;
}

/* Takes the next cells, and leaves the rest to the other threads. Under the lock. */
static struct bytes claim_cells(struct ahead *a, struct state_ahead *ask)
{
    const size_t begin = ask->at;
    struct reader from = reader_of(bytes_of(ask->cells.ptr + begin, ask->cells.len - begin));

    for (int i = 0; i < PARALLEL_READS && reader_left(&from) > 0; i++) {
        (void) read_uint(&from);
        (void) read_uint(&from);
        (void) read_bytes(&from, SIZE_MAX);
    }
    const size_t end = ask->cells.len - reader_left(&from);

    ask->at = ask->read_bytes < ASK_BYTES_MAX ? end : ask->cells.len;
    if (ask->at < ask->cells.len) {
        /* At the front, because batches are applied in order. */
        list_push(ask->lane->cells.asks[ask->first].next, &ask->link);
        pthread_cond_signal(&a->wake);
    }
    return bytes_of(ask->cells.ptr + begin, end - begin);
}

/* Returns the size of what it has read. */
static size_t read_claimed(struct rocks *r, const struct state_ahead *ask, struct bytes cells,
                           struct buf *values)
{
    size_t bytes = 0;

    for (struct reader from = reader_of(cells);
         reader_left(&from) > 0 && !atomic_load(&ask->is_abandoned);) {
        const uint64_t count = read_uint(&from), prefix = read_uint(&from);
        const struct bytes key = read_bytes(&from, SIZE_MAX);

        CHECK(!from.bad && count == 0);
        bytes += read_cell(r, key, prefix == AHEAD_WITH_DATA, values);
    }
    return bytes;
}

/* Under the lock. */
static void values_add_take(struct ahead *a, struct state_ahead *ask, struct buf *values)
{
    if (values->len > 0 && a->values_bytes + values->len <= VALUES_BYTES_MAX) {
        a->values_bytes += values->len;
        buf_put_bytes_raw(&ask->values, buf_bytes(values));
    }
    buf_fini(values);
}

static void read_otherwise(const struct rocks *r, struct state_ahead *ask)
{
    struct disk_view disk;

    disk_view_init(&disk, r);
    ask->read(ask, &disk.view);
    disk_view_fini(&disk);
}

/* Under the lock, which it gives back meanwhile. */
static void read_ask(struct ahead *a, struct state_ahead *ask, uint64_t *waited)
{
    const bool walks = ask->read != NULL;
    const struct bytes claimed = ask->is_parallel ? claim_cells(a, ask) : (struct bytes){ 0 };
    struct buf values = { 0 };

    ask->readers++;
    a->busy++;
    a->walking += walks;
    ask->lane->is_walking |= walks && ask->user != 0;
    pthread_mutex_unlock(&a->lock);
    const size_t claimed_bytes = read_claimed(a->rocks, ask, claimed, &values);
    const bool is_done =
        ask->is_parallel || atomic_load(&ask->is_abandoned) || read_cells(a->rocks, ask);

    if (is_done && walks && !atomic_load(&ask->is_abandoned)) read_otherwise(a->rocks, ask);
    const uint64_t now = blocks_waited_for();
    if (now != *waited) {
        turn_cold(a);
    } else if (atomic_load(&a->doubts) > 0 && !atomic_load(&ask->is_abandoned)) {
        atomic_fetch_sub(&a->doubts, 1); /* may end below 0 */
    }
    *waited = now;
    pthread_mutex_lock(&a->lock);
    a->busy--;
    a->walking -= walks;
    if (walks) ask->lane->is_walking = false;
    ask->readers--;
    ask->read_bytes += claimed_bytes;
    values_add_take(a, ask, &values);
    if (!is_done) lane_push(ask);
    else if (!ask->is_parallel || (ask->readers == 0 && ask->at == ask->cells.len))
        lane_finish(a, ask);
    if (a->busy == 0) pthread_cond_signal(&a->idle);
}

static void *ahead_run(void *arg)
{
    struct ahead *a = arg;
    uint64_t waited = blocks_waited_for();

    pthread_mutex_lock(&a->lock);
    while (!a->stopping) {
        struct state_ahead *ask = a->paused ? NULL : next(a);

        if (ask == NULL) {
            pthread_cond_wait(&a->wake, &a->lock);
            continue;
        }
        read_ask(a, ask, &waited);
        pthread_mutex_unlock(&a->lock);
        if (a->on_done != NULL) a->on_done(a->ctx);
        pthread_mutex_lock(&a->lock);
    }
    pthread_mutex_unlock(&a->lock);
    return NULL;
}

/* --- the loop --- */

/* What is written from now on is in memory. */
static bool is_new(const struct rocks *r)
{
    uint64_t bytes;

    return rocksdb_property_int(r->db, "rocksdb.total-sst-files-size", &bytes) == 0 && bytes == 0;
}

void ahead_init(struct ahead *a, struct rocks *rocks)
{
    *a = (struct ahead){ .rocks = rocks,
                         .waited = blocks_waited_for(),
                         .doubts = is_new(rocks) ? 0 : DOUBTS };
    list_init(&a->lanes);
    list_init(&a->done);
    CHECK(pthread_mutex_init(&a->lock, NULL) == 0);
    CHECK(pthread_cond_init(&a->wake, NULL) == 0);
    CHECK(pthread_cond_init(&a->idle, NULL) == 0);
}

void ahead_fini(struct ahead *a)
{
    pthread_mutex_lock(&a->lock);
    a->stopping = true;
    pthread_cond_broadcast(&a->wake);
    pthread_mutex_unlock(&a->lock);
    for (int i = 0; a->started && i < AHEAD_THREADS; i++) {
        CHECK(pthread_join(a->threads[i], NULL) == 0);
    }
    for (struct state_ahead *ask; (ask = next(a)) != NULL;) lane_finish(a, ask);
    ahead_turn(a);
    pthread_cond_destroy(&a->idle);
    pthread_cond_destroy(&a->wake);
    pthread_mutex_destroy(&a->lock);
}

/* A read that was slow without the disk would be as slow the next time: that is no wait. */
void ahead_note_read(struct ahead *a, uint64_t began_us)
{
    const uint64_t took_us = os_us(CLOCK_MONOTONIC) - began_us;

    a->far.reads++;
    a->far.took_us += took_us;
    if (took_us < SLOW_US) return;
    const uint64_t waited = blocks_waited_for(), blocks = waited - a->waited;
    a->waited = waited;
    if (blocks == 0) return;
    a->far.waited_us += took_us;
    if (os_ms(CLOCK_MONOTONIC_COARSE) - a->window_ms >= WINDOW_MS) {
        a->window_ms = os_ms(CLOCK_MONOTONIC_COARSE);
        a->window_blocks = 0;
    }
    a->window_blocks += blocks;
    if (a->window_blocks > WINDOW_BLOCKS_MAX) turn_cold(a);
}

/* A busy machine or a frozen process also makes a seek slow, so a long one counts for at most the CPU
 * time since the previous long one, and never for very long. */
void ahead_note_seek(struct ahead *a, uint64_t began_us)
{
    const uint64_t before_us = a->far.took_us - a->far.waited_us;

    ahead_note_read(a, began_us);
    uint64_t us = a->far.took_us - a->far.waited_us - before_us;

    if (us < CONFIRMED_SEEK_US) {
        if (us >= KV_SLOW_SEEK_US) a->far.slow_seeks_us += us;
        return;
    }
    const uint64_t cpu_us = os_us(CLOCK_THREAD_CPUTIME_ID);

    if (us > cpu_us - a->seek_cpu_us) us = cpu_us - a->seek_cpu_us;
    a->far.slow_seeks_us += us < KV_SLOW_SEEK_US_MAX ? us : KV_SLOW_SEEK_US_MAX;
    a->seek_cpu_us = cpu_us;
}

bool ahead_is_cold(struct ahead *a)
{
    if (a->always || atomic_load(&a->doubts) > 0) return true;
    uint64_t until_ms = atomic_load(&a->cold_until_ms);

    if (until_ms == 0) return false;
    if (os_ms(CLOCK_MONOTONIC_COARSE) < until_ms) return true;
    /* Later calls need no clock. The exchange fails if a thread has just seen a cold disk. */
    return !atomic_compare_exchange_strong(&a->cold_until_ms, &until_ms, 0);
}

static void start(struct ahead *a)
{
    for (int i = 0; !a->started && i < AHEAD_THREADS; i++) {
        CHECK(pthread_create(&a->threads[i], NULL, ahead_run, a) == 0);
    }
    a->started = true;
}

/* Doubts would stay for ever where all that is asked for stands in our own memory. */
static void ask_for_nothing(struct ahead *a, struct state_ahead *ask)
{
    if (atomic_load(&a->doubts) > 0) atomic_fetch_sub(&a->doubts, 1);
    pthread_mutex_lock(&a->lock);
    list_push(&a->done, &ask->link);
    pthread_mutex_unlock(&a->lock);
}

void ahead_ask(struct ahead *a, struct state_ahead *ask)
{
    start(a);
    ask->at = ask->read_bytes = ask->list_left = 0;
    ask->list_stop = (struct buf){ 0 };
    ask->lane = NULL;
    if (ask->cells.len == 0 && ask->read == NULL) {
        ask_for_nothing(a, ask);
        return;
    }
    pthread_mutex_lock(&a->lock);
    ask->lane = lane_of(a, ask->user);
    ask->lane->count++;
    lane_push(ask);
    pthread_cond_signal(&a->wake);
    pthread_mutex_unlock(&a->lock);
}

void ahead_cancel(struct ahead *a, struct state_ahead *ask)
{
    atomic_store(&ask->is_abandoned, true);
    pthread_mutex_lock(&a->lock);
    if (ask->lane != NULL && (ask->is_parallel ? ask->at < ask->cells.len : ask->readers == 0)) {
        list_remove(&ask->link);
        ask->at = ask->cells.len;
        if (ask->readers == 0) lane_finish(a, ask);
    }
    pthread_mutex_unlock(&a->lock);
}

void ahead_turn(struct ahead *a)
{
    struct list done;

    if (!a->started) return;
    list_init(&done);
    pthread_mutex_lock(&a->lock);
    list_splice(&done, &a->done);
    LIST_EACH(at, &done) a->values_bytes -= CONTAINER_OF(at, struct state_ahead, link)->values.len;
    pthread_mutex_unlock(&a->lock);
    while (!list_empty(&done)) {
        struct state_ahead *ask = LIST_FIRST(&done, struct state_ahead, link);

        list_remove(&ask->link);
        ask->done(ask);
    }
}

void ahead_pause(struct ahead *a)
{
    pthread_mutex_lock(&a->lock);
    a->paused = true;
    while (a->busy > 0) pthread_cond_wait(&a->idle, &a->lock);
    pthread_mutex_unlock(&a->lock);
}

void ahead_go_on(struct ahead *a)
{
    pthread_mutex_lock(&a->lock);
    a->paused = false;
    pthread_cond_broadcast(&a->wake);
    pthread_mutex_unlock(&a->lock);
}
