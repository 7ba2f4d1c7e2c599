#include "lua/sandbox/heap.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "core/base/bytes.h"
#include "core/base/check.h"

enum {
    CHUNK_BYTES = 64 << 10,
    COPIED_MAX = 256 << 10, /* more is put back by the page */
    /* Most recipes need less. A mapping for each of thousands would cost address space, page
     * faults at every load, and a huge page each where the system uses those. */
    BEFORE_SHELF_BYTES = 160 << 10,
    SKIPPED_MIN = 128, /* fewer free bytes are cheaper to copy than to skip */
    /* glibc copies more with `rep movsb`. At some distances between source and target, that is
     * 15 times slower on AMD processors. */
    SPAN_BYTES_MAX = 2048,
};

struct heap_chunk {
    struct list by_heap;
    bool is_kept;  /* it is to be again as it was */
    bool in_shelf;
    size_t len;
    _Alignas(HEAP_STEP) uint8_t bytes[];
};

static struct heap_chunk *chunk_of(struct list *l)
{
    return CONTAINER_OF(l, struct heap_chunk, by_heap);
}

/* -- The shelf: what is there before the first run, in one piece ------------------------ */

/* Room that costs nothing before it is used. NULL: there is none. */
static void *shelf_cut(struct heap *h, size_t size)
{
    struct heap_shelf *s = &h->shelf;
    const size_t room = (size + HEAP_STEP - 1) / HEAP_STEP * HEAP_STEP;

    if (h->is_kept || HEAP_SMALL_MAX == 0) return NULL;
    if (s->base == NULL && !s->takes_all && s->before + room <= BEFORE_SHELF_BYTES) {
        s->before += room;
        return NULL;
    }
    if (s->base == NULL) {
        void *base = mmap(NULL, HEAP_SHELF_BYTES, PROT_READ | PROT_WRITE,
                          MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

        if (base == MAP_FAILED) return NULL;
        (void) madvise(base, HEAP_SHELF_BYTES, MADV_NOHUGEPAGE); /* one would take 2 MiB uncounted */
        s->base = base;
    }
    if (room > HEAP_SHELF_BYTES - s->used) return NULL;
    s->used += room;
    return s->base + s->used - room;
}

static void shelf_free(struct heap_shelf *s)
{
    heap_pages_fini(&s->pages);
    if (s->base != NULL) CHECK(munmap(s->base, HEAP_SHELF_BYTES) == 0);
    *s = (struct heap_shelf){ 0 };
}

/* -- Chunks --------------------------------------------------------------------------- */

static struct heap_chunk *chunk_add(struct heap *h, size_t len)
{
    struct heap_chunk *c = shelf_cut(h, sizeof *c + len);
    const bool in_shelf = c != NULL;

    if (!in_shelf) c = mem_alloc(sizeof *c + len);
    c->in_shelf = in_shelf;
    c->is_kept = false;
    c->len = len;
    list_push(&h->chunks, &c->by_heap);
    return c;
}

static void chunk_free(struct heap_chunk *c)
{
    list_remove(&c->by_heap);
    if (!c->in_shelf) free(c);
}

void heap_init(struct heap *h)
{
    *h = (struct heap){ 0 };
    list_init(&h->chunks);
    list_init(&h->copied);
}

void heap_fini(struct heap *h)
{
    LIST_EACH_SAFE(at, after, &h->chunks) chunk_free(chunk_of(at));
    LIST_EACH_SAFE(at, after, &h->copied) chunk_free(chunk_of(at));
    shelf_free(&h->shelf);
    buf_fini(&h->spans);
    free(h->copy);
    heap_init(h);
}

/* -- Blocks --------------------------------------------------------------------------- */

static bool is_small(size_t size)
{
    return size != 0 && size <= HEAP_SMALL_MAX;
}

static size_t class_of(size_t size)
{
    return (size - 1) / HEAP_STEP;
}

static void *cut(struct heap *h, size_t room)
{
    if ((size_t) (h->cut.end - h->cut.next) < room) {
        struct heap_chunk *c = chunk_add(h, CHUNK_BYTES);

        h->cut.next = c->bytes;
        h->cut.end = c->bytes + c->len;
    }
    h->cut.next += room;
    return h->cut.next - room;
}

void *heap_alloc(struct heap *h, size_t size)
{
    void **idle, *block;

    if (!is_small(size)) return chunk_add(h, size)->bytes;
    idle = &h->cut.idle[class_of(size)];
    block = *idle;
    if (block == NULL) return cut(h, (class_of(size) + 1) * HEAP_STEP);
    memcpy(idle, block, sizeof *idle); /* the next one stands in it */
    return block;
}

void heap_free(struct heap *h, void *block, size_t size)
{
    if (is_small(size)) {
        void **idle = &h->cut.idle[class_of(size)];

        memcpy(block, idle, sizeof *idle);
        *idle = block;
    } else {
        struct heap_chunk *c = CONTAINER_OF(block, struct heap_chunk, bytes);

        if (!c->is_kept) chunk_free(c); /* else it will be in use again: E1 */
    }
}

void *heap_move(struct heap *h, void *block, size_t size_old, size_t size)
{
    void *moved;

    if (is_small(size_old) && is_small(size) && class_of(size_old) == class_of(size)) {
        return block;
    }
    moved = heap_alloc(h, size);
    memcpy(moved, block, size_old < size ? size_old : size);
    heap_free(h, block, size_old);
    return moved;
}

/* -- Back to what it was -------------------------------------------------------------- */

/* Of the chunk that small blocks are cut from, the part that is not cut yet holds nothing. */
static size_t len_in_use(const struct heap *h, const struct heap_chunk *c)
{
    return h->cut.end == c->bytes + c->len ? (size_t) (h->cut.next - c->bytes) : c->len;
}

/* A stretch of a chunk that is copied. */
struct heap_span {
    uint8_t *at;
    size_t len;
};

static void span_add(struct heap *h, uint8_t *at, size_t len)
{
    h->copy_len += len;
    while (len > 0) {
        const struct heap_span span = { at, len < SPAN_BYTES_MAX ? len : SPAN_BYTES_MAX };

        buf_put(&h->spans, &span, sizeof span);
        at += span.len;
        len -= span.len;
    }
}

/* Sets the flag of each step of the chunk that belongs to a free block. */
static void mark_free(const struct heap *h, const struct heap_chunk *c, bool *is_free)
{
    for (size_t i = 0; i < HEAP_SIZES; i++) {
        for (void *block = h->cut.idle[i]; block != NULL; memcpy(&block, block, sizeof block)) {
            const uintptr_t offset = (uintptr_t) block - (uintptr_t) c->bytes;

            if (offset < c->len) memset(is_free + offset / HEAP_STEP, true, i + 1);
        }
    }
}

/* The compiler's garbage leaves a third of a chunk free, mostly in long stretches. */
static void spans_add_used(struct heap *h, struct heap_chunk *c)
{
    bool is_free[CHUNK_BYTES / HEAP_STEP] = { false };
    const size_t len = len_in_use(h, c);
    size_t begin = 0, end = 0;

    mark_free(h, c, is_free);
    for (size_t at = 0; at < len; at += HEAP_STEP) {
        if (is_free[at / HEAP_STEP]) continue;
        if (at - end >= SKIPPED_MIN) {
            span_add(h, c->bytes + begin, end - begin);
            begin = at;
        }
        end = at + HEAP_STEP;
    }
    span_add(h, c->bytes + begin, end - begin);
}

static const struct heap_span *spans_of(const struct heap *h, size_t *count)
{
    *count = h->spans.len / sizeof(struct heap_span);
    return (const struct heap_span *) h->spans.ptr;
}

static void spans_save(struct heap *h)
{
    size_t count, offset = 0;
    const struct heap_span *spans = spans_of(h, &count);

    h->copy = mem_alloc(h->copy_len);
    for (size_t i = 0; i < count; offset += spans[i++].len) {
        memcpy(h->copy + offset, spans[i].at, spans[i].len);
    }
}

static void spans_restore(const struct heap *h)
{
    size_t count, offset = 0;
    const struct heap_span *spans = spans_of(h, &count);

    for (size_t i = 0; i < count; offset += spans[i++].len) {
        memcpy(spans[i].at, h->copy + offset, spans[i].len);
    }
}

/* Every chunk is marked before the shelf is frozen with it. */
void heap_keep(struct heap *h)
{
    h->is_kept = true;
    LIST_EACH(at, &h->chunks) chunk_of(at)->is_kept = true;
    const bool is_large = h->shelf.before + h->shelf.used > COPIED_MAX;
    const bool frozen = is_large && heap_pages_freeze(&h->shelf.pages, h->shelf.base, h->shelf.used);

    h->shelf.is_frozen = frozen;
    LIST_EACH_SAFE(at, after, &h->chunks)
    {
        struct heap_chunk *c = chunk_of(at);

        list_remove(at);
        if (frozen && c->in_shelf) continue; /* nobody will look for it */
        list_push(&h->copied, at);
        if ((frozen || !is_large) && c->len == CHUNK_BYTES) spans_add_used(h, c);
        else span_add(h, c->bytes, len_in_use(h, c));
    }
    spans_save(h);
    /* Runs do not get the free blocks. The links between those are not restored, and in a frozen
     * shelf each would be another page to copy. */
    memset(h->cut.idle, 0, sizeof h->cut.idle);
    if (frozen) h->cut = (struct heap_cut){ 0 };
    h->kept = h->cut;
}

void heap_restore(struct heap *h)
{
    LIST_EACH_SAFE(at, after, &h->chunks) chunk_free(chunk_of(at));
    spans_restore(h);
    if (h->shelf.is_frozen) heap_pages_restore(&h->shelf.pages);
    h->cut = h->kept;
}

size_t heap_kept_bytes(const struct heap *h)
{
    size_t bytes = h->shelf.used + heap_pages_kept_bytes(&h->shelf.pages) + h->copy_len + h->spans.cap;

    LIST_EACH(at, &h->copied)
    {
        const struct heap_chunk *c = chunk_of(at);

        bytes += c->in_shelf ? 0 : c->len;
    }
    return bytes;
}
