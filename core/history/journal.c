#include "core/history/journal.h"

#include <stdlib.h>

enum {
    SEGMENT_BYTES_MAX = 64 * STRIPE_BYTES, /* an erasure rewrites whole segments */
    EXTENT_BYTES_AIM = 32 << 10,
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

/* A file that was deleted or replaced while it was in use can have valid blocks of another time. */
static bool loaded_verify(struct loaded_records *l, uint64_t bytes, uint64_t from,
                          uint64_t through, uint64_t seed)
{
    struct history_block b;

    if (blocks_verify(buf_bytes(&l->file), seed) != bytes) return false;
    for (struct reader all = reader_of(buf_bytes(&l->file)); block_next(&all, &b);
         from = b.covers.through + 1) {
        if (b.covers.from != from) return false;
    }
    if (from != through + 1) return false;
    loaded_list(l, buf_bytes(&l->file));
    return true;
}

bool journal_load(const struct journal *j, size_t first, size_t count,
                  struct loaded_records *l)
{
    const uint64_t through = j->segments[first + count - 1].covers.through;
    uint64_t bytes = 0;

    buf_clear(&l->file);
    for (const struct segment *s = &j->segments[first]; count > 0; s++, count--) {
        bytes += s->bytes;
        if (!j->files.read(j->files.ctx, s->number, 0, s->bytes, &l->file)) return false;
    }
    return loaded_verify(l, bytes, j->segments[first].covers.from, through, j->seed);
}

bool journal_load_extent(const struct journal *j, const struct segment *s,
                         const struct extent *e, struct loaded_records *l)
{
    buf_clear(&l->file);
    return j->files.read(j->files.ctx, s->number, e->offset, e->bytes, &l->file) &&
           loaded_verify(l, e->bytes, e->covers.from, e->covers.through, j->seed);
}

/* --- the index --- */

static struct segment *add_segment(struct journal *j, uint64_t number,
                                   struct history_range covers)
{
    j->segments = mem_grow(j->segments, (j->count + 1) * sizeof j->segments[0]);
    j->segments[j->count] = (struct segment){ .number = number, .covers = covers };
    return &j->segments[j->count++];
}

/* Adds the block to the segment's last extent or to a new one, and returns that. */
static struct extent *extend(struct segment *s, const struct history_block *b)
{
    if (s->extents_count == 0 ||
        s->extents[s->extents_count - 1].bytes >= EXTENT_BYTES_AIM) {
        s->extents = mem_grow(s->extents, (s->extents_count + 1) * sizeof s->extents[0]);
        s->extents[s->extents_count++] =
            (struct extent){ .covers = b->covers, .offset = (uint32_t) s->bytes };
    }
    struct extent *e = &s->extents[s->extents_count - 1];

    s->covers.through = e->covers.through = b->covers.through;
    s->covers.through_ms = e->covers.through_ms = b->covers.through_ms;
    s->bytes += BLOCK_HEAD_BYTES + b->records.len;
    e->bytes = (uint32_t) (s->bytes - e->offset);
    return e;
}

/* With `is_new`, the block's erasures are still to be carried out. */
static void index_block(struct journal *j, struct segment *s, const struct history_block *b,
                        bool is_new)
{
    struct extent *e = extend(s, b);
    struct history_record r;

    j->bytes += BLOCK_HEAD_BYTES + b->records.len;
    for (struct reader all = reader_of(b->records); record_peek(&all, &r);) {
        const uint64_t stripe = stripe_at(s->bytes - reader_left(&all) - r.raw.len);

        e->stripes |= stripe;
        path_filter_add(&s->paths, r.path, stripe);
        if (r.acl.len > 0) s->acl_stripes |= stripe;
        if (record_is_erasure(&r) || record_is_thinning(&r)) s->subtree_stripes |= stripe;
        if (is_new && record_is_erasure(&r)) buf_put_bytes_raw(&j->erasures, r.raw);
    }
}

static void unindex(struct journal *j, struct segment *s)
{
    j->bytes -= s->bytes;
    path_filter_fini(&s->paths);
    free(s->extents);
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
        if (!files->read(files->ctx, number, 0, SIZE_MAX, &file)) buf_clear(&file);
        open_segment(j, number, buf_bytes(&file));
        j->next_number = number + 1;
    }
    buf_fini(&numbers);
    buf_fini(&file);
}

void journal_fini(struct journal *j)
{
    for (size_t i = 0; i < j->count; i++) unindex(j, &j->segments[i]);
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

/* Indexes the next block if the last segment has room for it. */
static bool take_block(struct journal *j, struct reader *blocks)
{
    struct segment *s = &j->segments[j->count - 1];
    struct reader rest = *blocks;
    struct history_block b;

    if (!block_next(&rest, &b) ||
        (s->bytes > 0 && !can_continue(j, s, &b.covers, (size_t) (rest.at - blocks->at))))
        return false;
    CHECK(b.covers.from > j->through); /* H1 */
    j->through = b.covers.through;
    index_block(j, s, &b, true);
    *blocks = rest;
    return true;
}

/* Writes the leading blocks that fit into one segment. `first` is the first of them. Of more blocks
 * than the limit allows, only the newest are written. */
static void append_run(struct journal *j, const struct history_block *first,
                       struct reader *blocks)
{
    const uint8_t *start = blocks->at;
    const bool fits = reader_left(blocks) <= j->limits.bytes;

    honor_missed_erasure(j, first);
    if (!fits || !j->is_appending || !take_block(j, blocks))
        (void) add_segment(j, j->next_number++, first->covers);
    j->is_appending = true;
    while (take_block(j, blocks)) continue;
    if (fits && j->files.append(j->files.ctx, j->segments[j->count - 1].number,
                                bytes_of(start, (size_t) (blocks->at - start))))
        return;
    /* The index now describes what the file lacks. The disk is probably full, so the segment goes. */
    journal_remove(j, j->count - 1);
}

void journal_append(struct journal *j, struct buf *blocks)
{
    struct reader all = reader_of(buf_bytes(blocks));
    struct history_block first;

    blocks_sign(blocks, j->seed);
    for (struct reader ahead = all; block_next(&ahead, &first); ahead = all)
        append_run(j, &first, &all);
}

/* --- rewriting --- */

static void put_thinning(struct buf *out, const struct history_record *r,
                         size_t directory_len)
{
    record_encode(out,
                  &(struct history_record){ .kind = RECORD_FORGOTTEN,
                                            .life = LIFE_OF_THINNING,
                                            .zxid = r->zxid,
                                            .index = r->index,
                                            .time_ms = r->time_ms,
                                            .path = bytes_of(r->path.ptr, directory_len) });
}

/* Appends what remains of the records, and moves *verdicts past them. It may be NULL. */
static void put_remaining(struct buf *out, struct bytes records,
                          const struct record_verdict **verdicts)
{
    static const struct record_verdict keep = { .kind = VERDICT_KEEP };
    struct history_record r;

    for (struct reader all = reader_of(records); record_peek(&all, &r);) {
        const struct record_verdict *verdict = *verdicts == NULL ? &keep : (*verdicts)++;

        if (verdict->kind == VERDICT_KEEP) buf_put_bytes_raw(out, r.raw);
        else if (verdict->kind == VERDICT_FORGET) record_encode_marker(out, &r);
        else if (verdict->kind == VERDICT_THIN)
            put_thinning(out, &r, verdict->directory_len);
    }
}

/* Small blocks become one. */
static void put_blocks(struct buf *out, struct bytes blocks,
                       const struct record_verdict *verdicts)
{
    struct history_block b, joined = { 0 };
    size_t offset = 0;

    for (struct reader all = reader_of(blocks); block_next(&all, &b);) {
        if (out->len == 0 || block_is_full(out, offset)) {
            joined = b;
            offset = block_begin(out);
        }
        put_remaining(out, b.records, &verdicts);
        joined.covers.through = b.covers.through;
        joined.covers.through_ms = b.covers.through_ms;
        block_end(out, offset, &joined);
    }
}

/* Replaces `count` segments with one that has the loaded records. `verdicts` may be NULL. */
static bool store(struct journal *j, size_t first, size_t count,
                  const struct loaded_records *l, const struct record_verdict *verdicts)
{
    struct segment *s = &j->segments[first];
    struct buf out = { 0 };
    struct history_block b;

    put_blocks(&out, buf_bytes(&l->file), verdicts);
    blocks_sign(&out, j->seed);
    const bool stored = j->files.replace(j->files.ctx, s->number, buf_bytes(&out));

    if (stored) {
        unindex(j, s);
        for (struct reader all = reader_of(buf_bytes(&out)); block_next(&all, &b);)
            index_block(j, s, &b, false);
        while (--count > 0) journal_remove(j, first + 1);
    }
    buf_fini(&out);
    return stored;
}

static bool rewrite(struct journal *j, size_t index, const struct loaded_records *l,
                    judge_fn judge, void *ctx)
{
    struct record_verdict *verdicts = mem_zalloc((loaded_count(l) + 1) * sizeof *verdicts);
    bool changes = false;
    struct history_record r;

    for (size_t i = loaded_count(l); i-- > 0;) {
        loaded_peek(l, i, &r);
        if (!record_is_erasure(&r)) verdicts[i] = judge(ctx, &r);
        changes |= verdicts[i].kind != VERDICT_KEEP;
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

static struct record_verdict judge_erased(void *ctx, const struct history_record *r)
{
    const struct history_record *erasure = ctx;
    const bool covered = erasure_covers(erasure, r->path) &&
                         ((r->kind != RECORD_TREE_ACL && !record_is_thinning(r)) ||
                          erasure->kind == RECORD_ERASED_TREE);

    return (struct record_verdict){ .kind = covered && r->zxid < erasure->zxid
                                                ? VERDICT_DROP
                                                : VERDICT_KEEP };
}

/* The oldest go first, so that no record outlives a later one whose ACL protects it. */
static void erase(struct journal *j, struct history_record *erasure)
{
    for (size_t i = 0; i < j->count && j->segments[i].covers.from < erasure->zxid;) {
        const size_t count = j->count;

        if (path_filter_find(&j->segments[i].paths, erasure->path, true) != 0)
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
