#include "core/server/clients/zookeeper/reply_context.h"

#include "core/server/clients/buf_trim.h"

/* This value replaces an entry's job number to mark the entry as consumed. */
static const uint64_t TAKEN = UINT64_MAX;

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

/* Skips the used entries at the front. They are removed only when they fill more than half
 * of the buffer, which limits the cost of moving the rest. */
static void drop_taken(struct zk_conn *own)
{
    struct zk_reply_context note;

    for (; own->notes_taken < own->notes.len;
         own->notes_taken += sizeof note + note.bytes) {
        memcpy(&note, own->notes.ptr + own->notes_taken, sizeof note);
        if (note.number != TAKEN) break;
    }
    if (own->notes_taken <= own->notes.len / 2) return;
    buf_drop(&own->notes, own->notes_taken);
    buf_trim(&own->notes, BUF_TRIM_INPUT_BYTES);
    own->notes_taken = 0;
}

/* The entries are sorted by job number. */
bool zk_reply_context_take(struct conn *c, uint64_t number, struct zk_reply_context *note,
                           struct reader *items)
{
    struct zk_conn *own = zk_conn_of(c);
    struct buf *scratch = &((struct zk_all *) c->all)->scratch;

    for (size_t at = own->notes_taken; at < own->notes.len;
         at += sizeof *note + note->bytes) {
        uint8_t *stored = own->notes.ptr + at;

        memcpy(note, stored, sizeof *note);
        if (note->number == TAKEN || note->number < number) continue;
        if (note->number > number) break;
        buf_clear(scratch);
        buf_put(scratch, stored + sizeof *note, note->bytes);
        memcpy(stored + offsetof(struct zk_reply_context, number), &TAKEN, sizeof TAKEN);
        drop_taken(own);
        *items = reader_of(buf_bytes(scratch));
        return true;
    }
    return false;
}
