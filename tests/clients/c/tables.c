/* tables.c -- the driver's grants and streams. See driver.h. */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "driver.h"

struct item {
    struct item *next;
    msgpack_sbuffer packed;
    msgpack_packer out;
};

struct entry {
    struct entry *next;
    char *key;
    struct grant grant;
    struct stream stream;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static struct entry *grants, *streams; /* the newest first */

static struct entry *add(struct entry **table, const char *key, const struct grant *grant)
{
    struct entry *e = calloc(1, sizeof *e);

    if (e == NULL) abort();
    e->stream.key = e->key = strdup(key);
    if (grant != NULL) e->grant = *grant;
    pthread_mutex_lock(&lock);
    e->next = *table;
    *table = e;
    pthread_mutex_unlock(&lock);
    return e;
}

static struct entry *find(struct entry *const *table, const char *key)
{
    pthread_mutex_lock(&lock);
    struct entry *e = key == NULL ? NULL : *table;

    while (e != NULL && strcmp(e->key, key) != 0) e = e->next;
    pthread_mutex_unlock(&lock);
    return e;
}

struct grant *grant_add(const char *key, const struct grant *grant)
{
    return &add(&grants, key, grant)->grant;
}

struct stream *stream_add(const char *key)
{
    return &add(&streams, key, NULL)->stream;
}

struct grant *grant_find(const char *key)
{
    struct entry *e = find(&grants, key);

    return e == NULL ? NULL : &e->grant;
}

struct stream *stream_find(const char *key)
{
    struct entry *e = find(&streams, key);

    return e == NULL ? NULL : &e->stream;
}

void streams_each(void (*fn)(struct stream *s))
{
    pthread_mutex_lock(&lock);
    struct entry *e = streams;

    pthread_mutex_unlock(&lock);
    for (; e != NULL; e = e->next) fn(&e->stream);
}

/* A tl_lock is a plain value, and the holds of a re-entrant lock have equal values. So the
 * application has to remember which holds it has released. */
int grant_release(struct grant *g)
{
    if (atomic_exchange(&g->released, true)) return 0;
    return g->count > 0 ? tl_lock_release_all(client, g->all, g->count)
                        : g->release(client, &g->lock);
}

static void drop_first(struct stream *s)
{
    struct item *item = s->first;

    s->first = item->next;
    msgpack_sbuffer_destroy(&item->packed);
    free(item);
}

static void clear(struct entry **table)
{
    while (*table != NULL) {
        struct entry *e = *table;

        *table = e->next;
        while (e->stream.first != NULL) drop_first(&e->stream);
        free(e->key);
        free(e);
    }
}

void tables_clear(void)
{
    clear(&grants);
    clear(&streams);
}

msgpack_packer *item_begin(struct stream *s, const char *kind, size_t count)
{
    struct item *item = calloc(1, sizeof *item), **end = &s->first;

    if (item == NULL) abort();
    pthread_mutex_lock(&lock);
    while (*end != NULL) end = &(*end)->next;
    *end = item;
    msgpack_packer_init(&item->out, &item->packed, msgpack_sbuffer_write);
    msgpack_pack_array(&item->out, count);
    put_text(&item->out, kind);
    return &item->out;
}

void item_end(void)
{
    pthread_cond_broadcast(&changed);
    pthread_mutex_unlock(&lock);
}

void stream_end(struct stream *s, int code)
{
    pthread_mutex_lock(&lock);
    s->code = code;
    item_end();
}

int stream_next(struct stream *s, int64_t wait_ms, msgpack_sbuffer *to)
{
    struct timespec until;
    int late = 0;

    clock_gettime(CLOCK_REALTIME, &until);
    const int64_t ns = until.tv_nsec + wait_ms * 1000000;

    until = (struct timespec){ until.tv_sec + ns / 1000000000, ns % 1000000000 };
    pthread_mutex_lock(&lock);
    while (s->first == NULL && s->code == 0 && late == 0) {
        late = pthread_cond_timedwait(&changed, &lock, &until);
    }
    const int code = s->first == NULL ? s->code : 0;

    if (s->first != NULL) {
        msgpack_sbuffer_write(to, s->first->packed.data, s->first->packed.size);
        drop_first(s);
    }
    pthread_mutex_unlock(&lock);
    return code;
}
