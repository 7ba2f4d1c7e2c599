#include "core/server/clients/zookeeper/reply_context.h"

void zk_reply_context_put(struct conn *c, const struct zk_reply_context *note,
                          struct bytes items)
{
    struct buf *notes = &zk_conn_of(c)->notes;
    struct zk_reply_context n = *note;

    n.bytes = (uint32_t) items.len;
    buf_put(notes, &n, sizeof n);
    buf_put_bytes_raw(notes, items);
}

void zk_reply_context_put_item(struct buf *items, int32_t type, struct bytes path)
{
    buf_put_u32(items, (uint32_t) type);
    buf_put_bytes(items, path);
}

struct zk_reply_context_item zk_reply_context_item_next(struct reader *items)
{
    struct zk_reply_context_item i = { .type = (int32_t) read_u32(items) };

    i.path = read_bytes(items, SIZE_MAX);
    return i;
}

static void cut_out(struct buf *notes, size_t at, size_t len)
{
    memmove(notes->ptr + at, notes->ptr + at + len, notes->len - at - len);
    notes->len -= len;
}

bool zk_reply_context_take(struct conn *c, uint64_t number, struct zk_reply_context *note,
                           struct reader *items)
{
    struct buf *notes = &zk_conn_of(c)->notes,
               *scratch = &((struct zk_all *) c->all)->scratch;

    for (size_t at = 0; at < notes->len; at += sizeof *note + note->bytes) {
        memcpy(note, notes->ptr + at, sizeof *note);
        if (note->number != number) continue;
        buf_clear(scratch);
        buf_put(scratch, notes->ptr + at + sizeof *note, note->bytes);
        cut_out(notes, at, sizeof *note + note->bytes);
        *items = reader_of(buf_bytes(scratch));
        return true;
    }
    return false;
}
