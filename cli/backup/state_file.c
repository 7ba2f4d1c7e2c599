#include "cli/backup/state_file.h"

#include "core/backup/writer.h"
#include "core/base/os_time.h"

enum {
    BLOCK_BYTES = 4096,
    BLOCK_KEYS = 64, /* minimum ratio of a block's size to its first key */
    /* The kernel maps this many bytes around an address that is read. */
    FAULT_BYTES = 64 << 10,
    CHANGES_BYTES_MAX = 32 << 20,
    ENTRY_BYTES = 128, /* the overlay's overhead for each entry */
};

struct block {
    size_t at, key_at, key_len;
};

static const struct block *blocks_of(const struct state_cells *c, size_t *count)
{
    *count = c->blocks.len / sizeof(struct block);
    return (const void *) c->blocks.ptr;
}

/* --- writing --- */

static void cells_add(struct state_cells *c, struct bytes key, struct bytes value)
{
    const struct block next = { (size_t) spool_size(&c->spool), c->keys.len, key.len };
    size_t count;
    const struct block *all = blocks_of(c, &count);
    const size_t used = count == 0 ? SIZE_MAX : next.at - all[count - 1].at;

    if (used >= BLOCK_BYTES && used / BLOCK_KEYS >= key.len) {
        buf_put(&c->blocks, &next, sizeof next);
        buf_put_bytes_raw(&c->keys, key);
    }
    buf_put_bytes(&c->spool.tail, key);
    buf_put_uint(&c->spool.tail, value.len + 1);
    spool_put(&c->spool, value);
}

static void cells_fini(struct state_cells *c)
{
    spool_fini(&c->spool);
    buf_fini(&c->blocks);
    buf_fini(&c->keys);
}

/* --- reading --- */

/* Reads from the last block whose first key is below `key`, or from the beginning. */
static struct reader reader_before(struct state_cells *c, struct bytes key)
{
    size_t low = 0, high;
    const struct block *all = blocks_of(c, &high);

    if (high == 0) return reader_of(c->all);
    while (high - low > 1) {
        const size_t middle = low + (high - low) / 2;
        const struct block *b = &all[middle];

        if (bytes_cmp(bytes_of(c->keys.ptr + b->key_at, b->key_len), key) < 0) low = middle;
        else high = middle;
    }
    if (low != c->last_block) spool_note_read(&c->spool, FAULT_BYTES);
    c->last_block = low;
    return reader_of(bytes_of(c->all.ptr + all[low].at, c->all.len - all[low].at));
}

static bool view_get(struct kv_view *v, struct bytes key, uint64_t hash,
                     struct bytes *value)
{
    struct state_cells *c = &((struct state_file *) (void *) v)->cells;
    struct reader r = reader_before(c, key);
    struct bytes found;

    (void) hash;
    while (backup_cell_next(&r, &found, value)) {
        const int order = bytes_cmp(found, key);

        if (order == 0) spool_note_read(&c->spool, value->len);
        if (order >= 0) return order == 0;
    }
    return false;
}

static bool view_seek(struct kv_view *v, struct bytes prefix, struct bytes from,
                      enum kv_direction direction, struct buf *key)
{
    struct reader r = reader_before(&((struct state_file *) (void *) v)->cells, from);
    struct bytes at, value, found = { 0 };

    while (backup_cell_next(&r, &at, &value)) {
        const int order = bytes_cmp(at, from);

        if (direction == KV_FORWARD ? order > 0 : order < 0) found = at;
        if (order > 0) break;
    }
    buf_clear(key);
    if (found.ptr == NULL || !bytes_begin_with(found, prefix)) return false;
    buf_put_bytes_raw(key, found);
    return true;
}

/* --- merging --- */

struct merge {
    struct state_cells *from, to;
    struct reader rest;
    struct bytes key, value; /* the next entry of `from` */
    bool more;
};

static void merge_advance(struct merge *m)
{
    spool_note_read(&m->from->spool, m->key.len + m->value.len);
    m->more = backup_cell_next(&m->rest, &m->key, &m->value);
}

static void merge_change(void *ctx, struct bytes key, struct bytes value, uint64_t stamp)
{
    struct merge *m = ctx;

    (void) stamp;
    for (; m->more && bytes_cmp(m->key, key) <= 0; merge_advance(m)) {
        if (!bytes_equal(m->key, key)) cells_add(&m->to, m->key, m->value);
    }
    if (value.ptr != NULL) cells_add(&m->to, key, value);
}

int state_file_trim(struct state_file *s, const char *command)
{
    if (s->changes.bytes + s->changes.count * ENTRY_BYTES < s->changes_bytes_max) return 0;
    struct merge m = { .from = &s->cells, .rest = reader_of(s->cells.all) };

    merge_advance(&m);
    kv_overlay_each(&s->changes, merge_change, &m);
    for (; m.more; merge_advance(&m)) cells_add(&m.to, m.key, m.value);
    kv_overlay_clear(&s->changes);
    cells_fini(&s->cells);
    s->cells = m.to;
    return state_file_seal(s, command);
}

/* --- creating and freeing --- */

void state_file_init(struct state_file *s)
{
    *s = (struct state_file){
        .view = { .seed = os_seed(), .get = view_get, .seek = view_seek },
        .changes_bytes_max = CHANGES_BYTES_MAX
    };
    kv_overlay_init(&s->changes, &s->view, s->view.seed);
}

void state_file_fini(struct state_file *s)
{
    kv_overlay_fini(&s->changes);
    cells_fini(&s->cells);
}

void state_file_add(struct state_file *s, struct bytes key, struct bytes value)
{
    cells_add(&s->cells, key, value);
}

int state_file_seal(struct state_file *s, const char *command)
{
    return spool_read(&s->cells.spool, command, &s->cells.all);
}
