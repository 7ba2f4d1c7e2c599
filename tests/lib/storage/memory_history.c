#include "tests/lib/storage/memory_history.h"

#include <stdlib.h>

enum { SEED = 7 };

static struct buf *file_of(struct memory_history *h, uint64_t number)
{
    while (h->files_count <= number) {
        h->files = mem_grow(h->files, (h->files_count + 1) * sizeof h->files[0]);
        h->files[h->files_count++] = (struct buf){ 0 };
    }
    return &h->files[number];
}

static void list(void *ctx, struct buf *numbers)
{
    const struct memory_history *h = ctx;

    for (uint64_t i = 0; i < h->files_count; i++) {
        if (h->files[i].len > 0) buf_put(numbers, &i, sizeof i);
    }
}

static bool read_file(void *ctx, uint64_t number, size_t offset, size_t len,
                      struct buf *out)
{
    struct memory_history *h = ctx;
    const struct buf *file = file_of(h, number);

    if (offset >= file->len) return false;
    if (len > file->len - offset) len = file->len - offset;
    buf_put(out, file->ptr + offset, len);
    h->read_bytes += len;
    return true;
}

static bool append(void *ctx, uint64_t number, struct bytes bytes)
{
    struct memory_history *h = ctx;

    buf_put(file_of(h, number), bytes.ptr, h->is_full ? bytes.len / 2 : bytes.len);
    return !h->is_full;
}

static void remove_file(void *ctx, uint64_t number)
{
    buf_fini(file_of(ctx, number));
}

static bool replace(void *ctx, uint64_t number, struct bytes bytes)
{
    if (((struct memory_history *) ctx)->is_full) return false;
    remove_file(ctx, number);
    return append(ctx, number, bytes);
}

static void start(struct memory_history *h)
{
    const struct history_files files = { h, list, read_file, append, replace, remove_file };

    h->recorder = (struct recorder){ 0 };
    history_backlog_open(&h->backlog, &files, SEED);
    journal_open(&h->journal, &files, SEED, h->limits);
}

static void stop(struct memory_history *h)
{
    recorder_fini(&h->recorder);
    authors_fini(&h->authors);
    history_backlog_fini(&h->backlog);
    journal_fini(&h->journal);
    thinning_fini(&h->thinning);
}

void memory_history_init(struct memory_history *h, struct history_limits limits)
{
    *h = (struct memory_history){ .limits = limits };
    start(h);
}

void memory_history_fini(struct memory_history *h)
{
    stop(h);
    for (size_t i = 0; i < h->files_count; i++) buf_fini(&h->files[i]);
    free(h->files);
}

void memory_history_restart(struct memory_history *h)
{
    stop(h);
    start(h);
}

void memory_history_before_flush(struct memory_history *h)
{
    struct buf blocks = { 0 };

    history_backlog_fill(&h->backlog, &h->recorder, &h->authors);
    history_backlog_save(&h->backlog, &blocks);
    if (blocks.len > 0) (void) replace(h, BACKLOG_FILE, buf_bytes(&blocks));
    buf_fini(&blocks);
}

void memory_history_store(struct memory_history *h, bool all)
{
    history_backlog_fill(&h->backlog, &h->recorder, &h->authors);
    history_backlog_store(&h->backlog, &h->journal, all);
    journal_erase(&h->journal);
}

bool memory_history_maintain(struct memory_history *h, uint64_t now_ms)
{
    return thinning_step(&h->thinning, &h->journal) || journal_tidy(&h->journal, now_ms);
}

bool memory_history_search(struct memory_history *h, const struct search *q,
                           struct buf *found)
{
    struct buf recent = { 0 };

    history_backlog_fill(&h->backlog, &h->recorder, &h->authors);
    history_backlog_recent(&h->backlog, &h->journal, &recent);
    journal_erase(&h->journal);
    const bool more = journal_search(&h->journal, buf_bytes(&recent), q, found);

    buf_fini(&recent);
    return more;
}
