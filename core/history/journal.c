#include "core/history/journal.h"

#include <stdlib.h>

enum {
    SEGMENT_BYTES_MAX = 4 << 20, /* a search reads whole segments */
    SEGMENTS_PER_LIMIT = 32, /* a limit removes whole segments, so each is a small part */
};

/* --- reading --- */

void loaded_fini(struct loaded_records *l)
{
    buf_fini(&l->file);
    buf_fini(&l->records);
}

void loaded_list(struct loaded_records *l, struct bytes blocks)
{
    struct history_block b;
    struct history_record r;

    buf_clear(&l->records);
    for (struct reader all = reader_of(blocks); block_next(&all, &b);) {
        for (struct reader records = reader_of(b.records); record_peek(&records, &r);)
            buf_put(&l->records, &r.raw, sizeof r.raw);
    }
}

void loaded_peek(const struct loaded_records *l, size_t index, struct history_record *r)
{
    struct reader raw = reader_of(*loaded_raw(l, index));

    CHECK(record_peek(&raw, r));
}

bool journal_load(const struct journal *j, size_t first, size_t count,
                  struct loaded_records *l)
{
    uint64_t bytes = 0;

    buf_clear(&l->file);
    for (const struct segment *s = &j->segments[first]; count > 0; s++, count--) {
        bytes += s->bytes;
        if (!j->files.read(j->files.ctx, s->number, &l->file) || l->file.len < bytes)
            return false;
        l->file.len = bytes;
    }
    if (blocks_verify(buf_bytes(&l->file), j->seed) != bytes) return false;
    loaded_list(l, buf_bytes(&l->file));
    return true;
}

/* --- the index --- */

static struct segment *add_segment(struct journal *j, uint64_t number,
                                   struct history_range covers)
{
    j->segments = mem_grow(j->segments, (j->count + 1) * sizeof j->segments[0]);
    j->segments[j->count] = (struct segment){ .number = number, .covers = covers };
    return &j->segments[j->count++];
}

/* With `is_new`, the block's erasures are still to be carried out. */
static void index_block(struct journal *j, struct segment *s, const struct history_block *b,
                        bool is_new)
{
    struct history_record r;

    s->covers.through = b->covers.through;
    s->covers.through_ms = b->covers.through_ms;
    s->bytes += BLOCK_HEAD_BYTES + b->records.len;
    j->bytes += BLOCK_HEAD_BYTES + b->records.len;
    for (struct reader all = reader_of(b->records); record_peek(&all, &r);) {
        path_filter_add(&s->paths, r.path);
        s->has_acl |= r.acl.len > 0;
        s->has_erasure |= record_is_erasure(&r);
        if (is_new && record_is_erasure(&r)) buf_put_bytes_raw(&j->erasures, r.raw);
    }
}

static void unindex(struct journal *j, struct segment *s)
{
    j->bytes -= s->bytes;
    path_filter_fini(&s->paths);
    *s = (struct segment){ .number = s->number, .covers = s->covers };
}

void journal_remove(struct journal *j, size_t index)
{
    struct segment *s = &j->segments[index];

    j->files.remove(j->files.ctx, s->number);
    unindex(j, s);
    memmove(s, s + 1, (--j->count - index) * sizeof *s);
    if (index == j->count) j->is_appending = false;
}

static void remove_first(struct journal *j, size_t count)
{
    while (count-- > 0) journal_remove(j, 0);
}

/* An erasure in a gap may have covered anything, so all that precedes the gap must go. */
static void honor_missed_erasure(struct journal *j, const struct history_block *b)
{
    if (j->count == 0) return;
    const uint64_t stored = j->segments[j->count - 1].covers.through;

    if (b->covers.from > stored + 1 && b->erased_zxid > stored) remove_first(j, j->count);
}

/* --- opening --- */

/* A merge that was interrupted leaves files that overlap the merged one. */
static void open_segment(struct journal *j, uint64_t number, struct bytes file)
{
    struct reader all = reader_of(bytes_of(file.ptr, blocks_verify(file, j->seed)));
    struct history_block b;

    if (!block_next(&all, &b) || b.covers.from <= j->through) {
        j->files.remove(j->files.ctx, number);
        return;
    }
    honor_missed_erasure(j, &b);
    struct segment *s = add_segment(j, number, b.covers);

    do index_block(j, s, &b, true);
    while (block_next(&all, &b) && b.covers.from == s->covers.through + 1);
    j->through = s->covers.through;
    if (s->bytes < file.len) /* no erasure would find the rest */
        (void) j->files.replace(j->files.ctx, number, bytes_of(file.ptr, s->bytes));
}

void journal_open(struct journal *j, const struct history_files *files, uint64_t seed,
                  struct history_limits limits)
{
    struct buf numbers = { 0 }, file = { 0 };

    *j = (struct journal){
        .files = *files, .seed = seed, .limits = limits, .next_number = JOURNAL_FILE_FIRST
    };
    files->list(files->ctx, &numbers);
    for (size_t at = 0; at < numbers.len; at += sizeof(uint64_t)) {
        uint64_t number;

        memcpy(&number, numbers.ptr + at, sizeof number);
        if (number < JOURNAL_FILE_FIRST) continue;
        buf_clear(&file);
        if (!files->read(files->ctx, number, &file)) buf_clear(&file);
        open_segment(j, number, buf_bytes(&file));
        j->next_number = number + 1;
    }
    buf_fini(&numbers);
    buf_fini(&file);
}

void journal_fini(struct journal *j)
{
    for (size_t i = 0; i < j->count; i++) path_filter_fini(&j->segments[i].paths);
    free(j->segments);
    buf_fini(&j->erasures);
}

/* --- appending --- */

/* Whether the segment may grow by so many bytes, up to the end of `next`. */
static bool can_continue(const struct journal *j, const struct segment *s,
                         const struct history_range *next, uint64_t bytes)
{
    const uint64_t total = s->bytes + bytes;

    return next->from == s->covers.through + 1 && total <= SEGMENT_BYTES_MAX &&
           total <= j->limits.bytes / SEGMENTS_PER_LIMIT &&
           next->through_ms <= s->covers.from_ms + j->limits.age_ms / SEGMENTS_PER_LIMIT;
}

static void append_block(struct journal *j, const struct history_block *b, struct bytes raw)
{
    honor_missed_erasure(j, b);
    if (!j->is_appending ||
        !can_continue(j, &j->segments[j->count - 1], &b->covers, raw.len))
        (void) add_segment(j, j->next_number++, b->covers);
    struct segment *s = &j->segments[j->count - 1];

    j->is_appending = true;
    j->through = b->covers.through;
    index_block(j, s, b, true);
    if (raw.len <= j->limits.bytes && j->files.append(j->files.ctx, s->number, raw)) return;
    /* The index now describes what the file lacks. The disk is probably full, so the segment goes. */
    journal_remove(j, j->count - 1);
}

void journal_append(struct journal *j, struct buf *blocks)
{
    struct reader all = reader_of(buf_bytes(blocks));
    struct history_block b;

    blocks_sign(blocks, j->seed);
    for (const uint8_t *at = all.at; block_next(&all, &b); at = all.at) {
        CHECK(b.covers.from > j->through); /* H1 */
        append_block(j, &b, bytes_of(at, (size_t) (all.at - at)));
    }
}

/* --- rewriting --- */

static void put_marker(struct buf *out, const struct history_record *r)
{
    struct buf room = { 0 };

    record_encode(out, &(struct history_record){ .kind = RECORD_FORGOTTEN,
                                                 .zxid = r->zxid,
                                                 .index = r->index,
                                                 .time_ms = r->time_ms,
                                                 .path = series_of(r->path, &room),
                                                 .acl = r->acl });
    buf_fini(&room);
}

/* Replaces `count` segments with one that has the loaded records. `verdicts` may be NULL. */
static bool store(struct journal *j, size_t first, size_t count,
                  const struct loaded_records *l, const uint8_t *verdicts)
{
    struct segment *s = &j->segments[first];
    struct reader head = reader_of(buf_bytes(&l->file));
    struct buf out = { 0 };
    struct history_block b;
    struct history_record r;

    CHECK(block_next(&head, &b));
    b.covers.through = s[count - 1].covers.through;
    b.covers.through_ms = s[count - 1].covers.through_ms;
    (void) block_begin(&out);
    for (size_t i = 0; i < loaded_count(l); i++) {
        if (verdicts == NULL || verdicts[i] == VERDICT_KEEP) {
            buf_put_bytes_raw(&out, *loaded_raw(l, i));
        } else if (verdicts[i] == VERDICT_FORGET) {
            loaded_peek(l, i, &r);
            put_marker(&out, &r);
        }
    }
    block_end(&out, 0, &b);
    blocks_sign(&out, j->seed);
    const bool stored = j->files.replace(j->files.ctx, s->number, buf_bytes(&out));

    if (stored) {
        b.records = bytes_of(out.ptr + BLOCK_HEAD_BYTES, out.len - BLOCK_HEAD_BYTES);
        unindex(j, s);
        index_block(j, s, &b, false);
        while (--count > 0) journal_remove(j, first + 1);
    }
    buf_fini(&out);
    return stored;
}

static bool rewrite(struct journal *j, size_t index, const struct loaded_records *l,
                    judge_fn judge, void *ctx)
{
    uint8_t *verdicts = mem_alloc(loaded_count(l) + 1);
    bool changes = false;
    struct history_record r;

    for (size_t i = loaded_count(l); i-- > 0;) {
        loaded_peek(l, i, &r);
        verdicts[i] = (uint8_t) (record_is_erasure(&r) ? VERDICT_KEEP : judge(ctx, &r));
        changes |= verdicts[i] != VERDICT_KEEP;
    }
    const bool done = !changes || store(j, index, 1, l, verdicts);

    free(verdicts);
    return done;
}

void journal_rewrite(struct journal *j, size_t index, judge_fn judge, void *ctx)
{
    struct loaded_records l = { 0 };

    if (!journal_load(j, index, 1, &l) || !rewrite(j, index, &l, judge, ctx))
        remove_first(j, index + 1);
    loaded_fini(&l);
}

static enum record_verdict judge_erased(void *ctx, const struct history_record *r)
{
    const struct history_record *erasure = ctx;
    const bool covered =
        erasure_covers(erasure, r->path) &&
        (r->kind != RECORD_TREE_ACL || erasure->kind == RECORD_ERASED_TREE);

    return covered && r->zxid < erasure->zxid ? VERDICT_DROP : VERDICT_KEEP;
}

/* The oldest go first, so that no record outlives a later one whose ACL protects it. */
static void erase(struct journal *j, struct history_record *erasure)
{
    for (size_t i = 0; i < j->count && j->segments[i].covers.from < erasure->zxid;) {
        const size_t count = j->count;

        if (path_filter_may_have(&j->segments[i].paths, erasure->path, true))
            journal_rewrite(j, i, judge_erased, erasure);
        i = j->count == count ? i + 1 : 0;
    }
}

void journal_erase(struct journal *j)
{
    struct history_record erasure;

    for (struct reader all = reader_of(buf_bytes(&j->erasures));
         record_peek(&all, &erasure);)
        erase(j, &erasure);
    buf_fini(&j->erasures);
}

/* How many segments from `first` on fit into one. The one that is still growing stays apart. */
static size_t run_length(const struct journal *j, size_t first)
{
    struct segment run = j->segments[first];
    size_t end = first + 1;

    for (; end < j->count - j->is_appending; end++) {
        const struct segment *next = &j->segments[end];

        if (!can_continue(j, &run, &next->covers, next->bytes)) break;
        run.bytes += next->bytes;
        run.covers.through = next->covers.through;
    }
    return end - first;
}

static bool merge_one_run(struct journal *j)
{
    for (size_t first = 0; first < j->count; first++) {
        const size_t count = run_length(j, first);
        struct loaded_records l = { 0 };

        if (count == 1) continue;
        const bool merged =
            journal_load(j, first, count, &l) && store(j, first, count, &l, NULL);

        loaded_fini(&l);
        if (merged) return true;
    }
    return false;
}

bool journal_tidy(struct journal *j, uint64_t now_ms)
{
    while (j->count > 0 && j->segments[0].covers.through_ms + j->limits.age_ms < now_ms)
        journal_remove(j, 0);
    return merge_one_run(j);
}
