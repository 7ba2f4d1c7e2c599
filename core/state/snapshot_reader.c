#include "core/state/snapshot_reader.h"

#include "core/base/check.h"

static bool read_chunk(struct rocks_copy *copy, struct bytes after, size_t bytes_aim,
                       struct buf *cells)
{
    struct buf last = { 0 };
    struct bytes key, value;
    const size_t start = cells->len;

    buf_put_bytes_raw(&last, after);
    while (rocks_copy_next(copy, buf_bytes(&last), &key, &value)) {
        if (cells->len > start && cells->len - start + key.len + value.len > bytes_aim) {
            buf_fini(&last);
            return false;
        }
        buf_put_bytes(cells, key);
        buf_put_bytes(cells, value);
        buf_clear(&last);
        buf_put_bytes_raw(&last, key);
    }
    buf_fini(&last);
    return true;
}

static void forget(struct snapshot_reader *c)
{
    c->there = false;
    buf_fini(&c->after);
    buf_fini(&c->cells);
}

/* --- the thread --- */

static void *snapshot_reader_run(void *arg)
{
    struct snapshot_reader *c = arg;

    pthread_mutex_lock(&c->lock);
    while (!c->stopping) {
        if (!c->reading) {
            pthread_cond_wait(&c->wake, &c->lock);
            continue;
        }
        pthread_mutex_unlock(&c->lock);
        c->last = read_chunk(&c->lent, buf_bytes(&c->after), c->bytes_aim, &c->cells);
        c->there = true;
        pthread_mutex_lock(&c->lock);
        if (c->abandoned) {
            pthread_mutex_unlock(&c->lock);
            forget(c);
            rocks_copy_close(&c->lent);
            pthread_mutex_lock(&c->lock);
        }
        c->reading = c->abandoned = false;
        pthread_cond_broadcast(&c->wake);
        pthread_mutex_unlock(&c->lock);
        if (c->on_read != NULL) c->on_read(c->ctx);
        pthread_mutex_lock(&c->lock);
    }
    pthread_mutex_unlock(&c->lock);
    return NULL;
}

/* --- the loop --- */

void snapshot_reader_init(struct snapshot_reader *c)
{
    *c = (struct snapshot_reader){ 0 };
    CHECK(pthread_mutex_init(&c->lock, NULL) == 0);
    CHECK(pthread_cond_init(&c->wake, NULL) == 0);
}

void snapshot_reader_wait(struct snapshot_reader *c)
{
    pthread_mutex_lock(&c->lock);
    while (c->reading) pthread_cond_wait(&c->wake, &c->lock);
    pthread_mutex_unlock(&c->lock);
}

void snapshot_reader_fini(struct snapshot_reader *c)
{
    snapshot_reader_wait(c);
    snapshot_reader_close(c);
    if (c->started) {
        pthread_mutex_lock(&c->lock);
        c->stopping = true;
        pthread_cond_broadcast(&c->wake);
        pthread_mutex_unlock(&c->lock);
        CHECK(pthread_join(c->thread, NULL) == 0);
    }
    pthread_cond_destroy(&c->wake);
    pthread_mutex_destroy(&c->lock);
}

void snapshot_reader_open(struct snapshot_reader *c, struct rocks *rocks)
{
    CHECK(!snapshot_reader_is_open(c));
    rocks_copy_open(rocks, &c->copy);
}

void snapshot_reader_close(struct snapshot_reader *c)
{
    if (!snapshot_reader_is_open(c)) return;
    pthread_mutex_lock(&c->lock);
    const bool reading = c->reading, is_lent = reading && !c->abandoned;

    c->abandoned = reading;
    pthread_mutex_unlock(&c->lock);
    if (!reading) forget(c);
    if (is_lent) c->copy = (struct rocks_copy){ 0 };
    else rocks_copy_close(&c->copy);
}

bool snapshot_reader_get(struct snapshot_reader *c, struct bytes key, struct buf *value)
{
    pthread_mutex_lock(&c->lock);
    while (c->reading && !c->abandoned) pthread_cond_wait(&c->wake, &c->lock);
    pthread_mutex_unlock(&c->lock);
    return rocks_copy_get(&c->copy, key, value);
}

static bool is_reading(struct snapshot_reader *c)
{
    pthread_mutex_lock(&c->lock);
    const bool reading = c->reading;
    pthread_mutex_unlock(&c->lock);
    return reading;
}

bool snapshot_reader_uses_database(struct snapshot_reader *c)
{
    return snapshot_reader_is_open(c) || is_reading(c);
}

static bool has(const struct snapshot_reader *c, struct bytes after, size_t bytes_aim)
{
    return c->there && c->bytes_aim == bytes_aim &&
           bytes_equal(buf_bytes(&c->after), after);
}

bool snapshot_reader_ready(struct snapshot_reader *c, struct bytes after, size_t bytes_aim)
{
    CHECK(snapshot_reader_is_open(c));
    if (is_reading(c)) return false;
    if (has(c, after, bytes_aim)) return true;
    c->there = false;
    c->lent = c->copy;
    c->bytes_aim = bytes_aim;
    buf_clear(&c->cells);
    buf_clear(&c->after);
    buf_put_bytes_raw(&c->after, after);
    if (!c->started) CHECK(pthread_create(&c->thread, NULL, snapshot_reader_run, c) == 0);
    c->started = true;
    pthread_mutex_lock(&c->lock);
    c->reading = true;
    pthread_cond_broadcast(&c->wake);
    pthread_mutex_unlock(&c->lock);
    return false;
}

bool snapshot_reader_read(struct snapshot_reader *c, struct bytes after, size_t bytes_aim,
                          struct buf *cells)
{
    CHECK(snapshot_reader_is_open(c));
    snapshot_reader_wait(c);
    if (!has(c, after, bytes_aim)) return read_chunk(&c->copy, after, bytes_aim, cells);
    buf_put_bytes_raw(cells, buf_bytes(&c->cells));
    return c->last;
}
