#include "core/history/authors.h"

#include "core/history/record.h"

enum { AT_LAST = 8, AT_SIZE = 16, SPAN_HEAD_BYTES = 17 };

size_t span_encode(struct buf *out, uint64_t zxid, struct bytes client, struct bytes recipe)
{
    const size_t offset = out->len;

    CHECK(client.len <= AUTHOR_NAME_BYTES_MAX && recipe.len <= AUTHOR_NAME_BYTES_MAX);
    buf_put_u64(out, zxid);
    buf_put_u64(out, zxid);
    buf_put_u8(out, (uint8_t) (2 + client.len + recipe.len));
    buf_put_bytes(out, client);
    buf_put_bytes(out, recipe);
    return offset;
}

void span_extend(struct buf *out, size_t offset, uint64_t zxid)
{
    put_u64(out->ptr + offset + AT_LAST, zxid);
}

void authors_fini(struct authors *a)
{
    for (uint32_t i = 0; i <= NODES_MAX; i++) buf_fini(&a->spans[i]);
}

static bool spans_are_valid(struct bytes spans)
{
    struct reader r = reader_of(spans);

    while (reader_left(&r) > 0) {
        (void) read_raw(&r, AT_SIZE);
        struct reader author = reader_of(read_raw(&r, read_u8(&r)));

        if (read_bytes(&author, AUTHOR_NAME_BYTES_MAX).ptr == NULL) return false;
        (void) read_bytes(&author, AUTHOR_NAME_BYTES_MAX);
        if (!reader_done(&author)) return false;
    }
    return !r.bad;
}

static void append(struct buf *to, struct bytes spans)
{
    if (to->len + spans.len <= AUTHORS_BYTES_MAX) buf_put_bytes_raw(to, spans);
}

void authors_add(struct authors *a, uint32_t origin, struct bytes spans)
{
    if (origin > 0 && origin <= NODES_MAX && spans_are_valid(spans))
        append(&a->spans[origin], spans);
}

void authors_move(struct authors *from, struct authors *to)
{
    for (uint32_t i = 0; i <= NODES_MAX; i++) {
        append(&to->spans[i], buf_bytes(&from->spans[i]));
        buf_clear(&from->spans[i]);
    }
}

/* Advances *at to the first span that ends at `zxid` or later, and returns it or NULL. */
static const uint8_t *seek(const struct buf *spans, size_t *at, uint64_t zxid)
{
    while (*at < spans->len && get_u64(spans->ptr + *at + AT_LAST) < zxid)
        *at += SPAN_HEAD_BYTES + (size_t) spans->ptr[*at + AT_SIZE];
    return *at < spans->len ? spans->ptr + *at : NULL;
}

void authors_drop_through(struct authors *a, uint64_t zxid)
{
    for (uint32_t i = 0; i <= NODES_MAX; i++) {
        size_t at = 0;

        (void) seek(&a->spans[i], &at, zxid + 1);
        if (at > 0) buf_drop(&a->spans[i], at);
    }
}

struct join {
    const struct authors *authors;
    size_t at[NODES_MAX + 1];
    struct buf *out;
};

static void join_records(struct join *j, struct bytes records, uint64_t after)
{
    struct history_record r;

    for (struct reader all = reader_of(records); record_peek(&all, &r);) {
        if (r.zxid <= after) continue;
        const uint8_t *span = seek(&j->authors->spans[r.origin], &j->at[r.origin], r.zxid);
        struct bytes author = { 0 };

        if (span != NULL && get_u64(span) <= r.zxid)
            author = bytes_of(span + SPAN_HEAD_BYTES, span[AT_SIZE]);
        record_copy_with_author(j->out, r.raw, author);
    }
}

void authors_join(const struct authors *a, struct bytes blocks, uint64_t *through,
                  struct buf *out)
{
    struct join j = { .authors = a, .out = out };
    struct history_block b, joined = { 0 };
    size_t offset = SIZE_MAX;

    for (struct reader all = reader_of(blocks); block_next(&all, &b);) {
        if (b.covers.through <= *through) continue; /* a restart applies the log again */
        if (offset == SIZE_MAX || b.covers.from > *through + 1 ||
            block_is_full(out, offset)) {
            joined = b;
            if (b.covers.from <= *through) {
                joined.covers.from = *through + 1;
                joined.covers.from_ms = b.covers.through_ms; /* no gap may end too early */
            }
            offset = block_begin(out);
        }
        join_records(&j, b.records, *through);
        *through = joined.covers.through = b.covers.through;
        joined.covers.through_ms = b.covers.through_ms;
        block_end(out, offset, &joined);
    }
}
