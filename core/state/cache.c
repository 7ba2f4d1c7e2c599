#include "core/state/cache.h"

#include <stdlib.h>

#include "core/base/check.h"

enum {
    TABLE_SIZE_MIN = 256,
    CELL_COST = 24,   /* malloc's own bytes and the table's share, near enough */
    CELL_USUAL = 128, /* bytes; so chains stay short until cells are far smaller */
};

struct cache_cell {
    struct cache_cell *chain; /* next in the same bucket */
    struct list clock;
    uint64_t hash;
    uint32_t key_len, value_len;
    bool asked_for; /* since the clock came by */
    uint8_t data[]; /* the key, then the value */
};

/* The table is allocated whole, but the system provides only the pages in use. */
void cache_init(struct cache *c, size_t bytes_max)
{
    *c = (struct cache){ .bytes_max = bytes_max,
                         .table_size = TABLE_SIZE_MIN,
                         .buckets = TABLE_SIZE_MIN,
                         .mask = TABLE_SIZE_MIN - 1 };
    while (c->table_size < bytes_max / CELL_USUAL) c->table_size *= 2;
    c->table = mem_zalloc(c->table_size * sizeof *c->table);
    c->loans = mem_alloc(CACHE_LOANS_BYTES);
    list_init(&c->clock);
    absent_init(&c->absent);
}

void cache_fini(struct cache *c)
{
    LIST_EACH_SAFE(at, after, &c->clock) free(CONTAINER_OF(at, struct cache_cell, clock));
    free(c->table);
    free(c->loans);
    absent_fini(&c->absent);
    quota_filter_fini(&c->quota_filter);
    *c = (struct cache){ 0 };
}

static struct bytes cell_value(const struct cache_cell *cell)
{
    return bytes_of(cell->data + cell->key_len, cell->value_len);
}

static size_t cell_bytes(const struct cache_cell *cell)
{
    return sizeof *cell + CELL_COST + cell->key_len + cell->value_len;
}

static struct cache_cell **bucket_of(const struct cache *c, uint64_t hash)
{
    const size_t i = hash & c->mask;

    return &c->table[i < c->buckets ? i : i & c->mask / 2];
}

static void bucket_push(struct cache *c, struct cache_cell *cell)
{
    struct cache_cell **bucket = bucket_of(c, cell->hash);

    cell->chain = *bucket;
    *bucket = cell;
}

/* Linear hashing. Moving all cells at once would stall the loop, and so would the page faults of
 * using the whole table from the start. */
static void split_bucket(struct cache *c)
{
    struct cache_cell **bucket = bucket_of(c, c->buckets), *cell = *bucket;

    *bucket = NULL;
    c->mask |= c->buckets++;
    while (cell != NULL) {
        struct cache_cell *next = cell->chain;

        bucket_push(c, cell);
        cell = next;
    }
}

/* The pointer that holds the key's cell, or the NULL at the end of its bucket. */
static struct cache_cell **link_of(const struct cache *c, struct bytes key, uint64_t hash)
{
    struct cache_cell **link = bucket_of(c, hash);

    for (; *link != NULL; link = &(*link)->chain) {
        const struct cache_cell *cell = *link;
        if (cell->hash == hash && bytes_equal(bytes_of(cell->data, cell->key_len), key))
            break;
    }
    return link;
}

bool cache_get(struct cache *c, struct bytes key, uint64_t hash, struct bytes *value)
{
    struct cache_cell *cell = *link_of(c, key, hash);

    if (cell == NULL) return false;
    cell->asked_for = true;
    *value = cell_value(cell);
    return true;
}

/* Takes the cell that `link` holds out of everything. */
static void remove_at(struct cache *c, struct cache_cell **link)
{
    struct cache_cell *cell = *link;

    *link = cell->chain;
    list_remove(&cell->clock);
    c->bytes -= cell_bytes(cell);
    c->count--;
    free(cell);
}

struct bytes cache_put(struct cache *c, struct bytes key, uint64_t hash,
                       struct bytes value)
{
    CHECK(key.len <= UINT32_MAX);
    CHECK(value.len <= UINT32_MAX);

    struct cache_cell *cell = mem_alloc(sizeof *cell + key.len + value.len);
    *cell = (struct cache_cell){ .hash = hash,
                                 .key_len = (uint32_t) key.len,
                                 .value_len = (uint32_t) value.len };
    if (key.len > 0) memcpy(cell->data, key.ptr, key.len);
    if (value.len > 0) memcpy(cell->data + key.len, value.ptr, value.len);

    struct cache_cell **link = link_of(c, key, hash);
    if (*link != NULL) remove_at(c, link);
    while (c->buckets < c->table_size && c->buckets < 4 * c->count) split_bucket(c);
    bucket_push(c, cell);
    list_push(&c->clock, &cell->clock);
    c->bytes += cell_bytes(cell);
    c->count++;
    return cell_value(cell);
}

bool cache_lend(struct cache *c, struct bytes *value)
{
    if (value->len > CACHE_LOAN_BYTES_MAX || value->len > CACHE_LOANS_BYTES - c->loans_bytes)
        return false;
    if (value->len > 0) memcpy(c->loans + c->loans_bytes, value->ptr, value->len);
    value->ptr = c->loans + c->loans_bytes;
    c->loans_bytes += value->len;
    return true;
}

void cache_renew(struct cache *c, struct bytes key, uint64_t hash, struct bytes value)
{
    struct cache_cell **link = link_of(c, key, hash);

    if (*link == NULL) return;
    if (value.ptr != NULL) {
        cache_put(c, key, hash, value);
    } else {
        remove_at(c, link);
    }
}

void cache_trim(struct cache *c)
{
    c->loans_bytes = 0;
    while (c->bytes > c->bytes_max) {
        struct cache_cell *cell = LIST_FIRST(&c->clock, struct cache_cell, clock);
        if (cell->asked_for) {
            cell->asked_for = false;
            list_remove(&cell->clock);
            list_push(&c->clock, &cell->clock);
            continue;
        }
        remove_at(c, link_of(c, bytes_of(cell->data, cell->key_len), cell->hash));
    }
}
