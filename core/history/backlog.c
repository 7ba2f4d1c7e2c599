#include "core/history/backlog.h"

void history_backlog_open(struct history_backlog *b, const struct history_files *files,
                          uint64_t seed)
{
    *b = (struct history_backlog){ .files = *files, .seed = seed };
    if (!files->read(files->ctx, BACKLOG_FILE, 0, SIZE_MAX, &b->saved))
        buf_clear(&b->saved);
    b->saved.len = blocks_verify(buf_bytes(&b->saved), seed);
    b->file_through = 1; /* even a damaged file is removed by the first store */
}

static void free_buffers(struct history_backlog *b)
{
    buf_fini(&b->saved);
    buf_fini(&b->older);
    buf_fini(&b->newer);
    buf_fini(&b->scratch);
}

void history_backlog_fini(struct history_backlog *b)
{
    free_buffers(b);
    authors_fini(&b->authors);
}

void history_backlog_fill(struct history_backlog *b, struct recorder *r,
                          struct authors *authors)
{
    authors_move(authors, &b->authors);
    /* A search must learn of an erasure in any case. */
    if (b->newer.len > RECORDER_VALUES_BYTES_MAX / 2 && b->erased_zxid == r->erased_zxid)
        return;
    recorder_take(r, &b->newer);
    b->erased_zxid = r->erased_zxid;
}

static uint64_t join(const struct history_backlog *b, uint64_t through, bool all,
                     struct buf *out)
{
    static const struct authors none;

    buf_clear(out);
    authors_join(&none, buf_bytes(&b->saved), &through, out);
    authors_join(&b->authors, buf_bytes(&b->older), &through, out);
    if (all) authors_join(&b->authors, buf_bytes(&b->newer), &through, out);
    return through;
}

static bool may_have_erasure(const struct history_backlog *b)
{
    return b->erased_zxid != b->stored_erased_zxid || b->saved.len > 0;
}

void history_backlog_recent(struct history_backlog *b, struct journal *j, struct buf *out)
{
    if (may_have_erasure(b)) history_backlog_store(b, j, true);
    (void) join(b, j->through, true, out);
}

void history_backlog_save(struct history_backlog *b, struct buf *out)
{
    const uint64_t through = join(b, 0, true, out);

    if (through > 0) b->file_through = through;
    blocks_sign(out, b->seed);
}

void history_backlog_store(struct history_backlog *b, struct journal *j, bool all)
{
    const struct buf spent = { .ptr = b->older.ptr, .cap = b->older.cap };

    all = all || may_have_erasure(b);
    (void) join(b, j->through, all, &b->scratch);
    journal_append(j, &b->scratch);
    authors_drop_through(&b->authors, j->through);
    b->stored_erased_zxid = b->erased_zxid;
    b->older = b->newer;
    b->newer = spent;
    buf_fini(&b->saved);
    if (all || b->older.len == 0) free_buffers(b);
    if (b->file_through == 0 || (b->file_through > j->through && b->older.len > 0)) return;
    b->files.remove(b->files.ctx, BACKLOG_FILE);
    b->file_through = 0;
}
