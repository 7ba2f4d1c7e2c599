#include "core/server/clients/held_output.h"

struct mark {
    uint64_t zxid;
    size_t at; /* where its messages begin */
};

static struct mark *mark_at(const struct held_output *h, size_t offset)
{
    return (struct mark *) (void *) (h->marks.ptr + offset);
}

struct buf *held_output_buf(struct held_output *h, uint64_t zxid)
{
    struct mark *last =
        h->marks.len > h->marks_at ? mark_at(h, h->marks.len - sizeof *last) : NULL;

    if (last != NULL && last->at == h->bytes.len) last->zxid = zxid;
    else if (last == NULL || last->zxid != zxid)
        buf_put(&h->marks, &(struct mark){ zxid, h->bytes.len }, sizeof *last);
    return &h->bytes;
}

/* A connection may stay behind for hours. */
static void discard_released(struct held_output *h)
{
    for (size_t at = h->marks_at; at < h->marks.len; at += sizeof(struct mark))
        mark_at(h, at)->at -= h->bytes_at;
    buf_drop(&h->bytes, h->bytes_at);
    buf_drop(&h->marks, h->marks_at);
    h->bytes_at = h->marks_at = 0;
}

bool held_output_is_due(const struct held_output *h, uint64_t zxid)
{
    return h->marks_at < h->marks.len && mark_at(h, h->marks_at)->zxid <= zxid;
}

void held_output_release(struct held_output *h, uint64_t zxid, struct buf *out)
{
    while (held_output_is_due(h, zxid)) h->marks_at += sizeof(struct mark);
    const size_t end =
        h->marks_at < h->marks.len ? mark_at(h, h->marks_at)->at : h->bytes.len;

    if (end > h->bytes_at) buf_put(out, h->bytes.ptr + h->bytes_at, end - h->bytes_at);
    h->bytes_at = end;
    if (h->marks_at == h->marks.len) held_output_clear(h);
    else if (h->bytes_at > h->bytes.len / 2) discard_released(h);
}

void held_output_clear(struct held_output *h)
{
    buf_fini(&h->bytes);
    buf_fini(&h->marks);
    h->bytes_at = h->marks_at = 0;
}
