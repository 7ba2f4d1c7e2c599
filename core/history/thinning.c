#include "core/history/thinning.h"

#include <stdlib.h>

#include "core/base/hash.h"

struct usage {
    uint64_t hash; /* of the series; 0: free */
    uint32_t bytes;
    uint8_t changes; /* that were kept, up to SHARE_CHANGES_MIN */
    bool is_cut;
};

struct cut {
    struct thinning *thinning;
    uint64_t seed;
};

void thinning_fini(struct thinning *t)
{
    free(t->nodes);
    buf_fini(&t->room);
    *t = (struct thinning){ 0 };
}

static struct usage *slot_of(const struct thinning *t, uint64_t hash)
{
    size_t at = (hash >> 1) & (t->size - 1);

    while (t->nodes[at].hash != 0 && t->nodes[at].hash != hash)
        at = (at + 1) & (t->size - 1);
    return &t->nodes[at];
}

static void grow(struct thinning *t)
{
    struct usage *old = t->nodes;
    const size_t old_size = t->size;

    t->size = old_size == 0 ? 256 : 2 * old_size;
    t->nodes = mem_zalloc(t->size * sizeof t->nodes[0]);
    for (size_t i = 0; i < old_size; i++) {
        if (old[i].hash != 0) *slot_of(t, old[i].hash) = old[i];
    }
    free(old);
}

static void add_bytes(struct usage *u, size_t bytes)
{
    if (__builtin_add_overflow(u->bytes, bytes, &u->bytes)) u->bytes = UINT32_MAX;
}

static uint64_t hash_of(struct thinning *t, const struct history_record *r, uint64_t seed)
{
    return hash_keyed(series_of(r->path, &t->room), seed) | 1;
}

static void count_record(struct thinning *t, const struct history_record *r, uint64_t seed)
{
    const uint64_t hash = hash_of(t, r, seed);
    struct usage *u = slot_of(t, hash);

    if (u->hash == 0 && t->count == THINNING_NODES_MAX) return;
    t->count += u->hash == 0;
    u->hash = hash;
    add_bytes(u, r->raw.len);
    if (2 * t->count > t->size) grow(t);
}

static void count_segment(struct thinning *t, const struct journal *j, size_t index)
{
    struct loaded_records l = { 0 };
    struct history_record r;
    const size_t count = journal_load(j, index, 1, &l) ? loaded_count(&l) : 0;

    for (size_t i = 0; i < count; i++) {
        loaded_peek(&l, i, &r);
        count_record(t, &r, j->seed);
    }
    loaded_fini(&l);
}

static uint64_t bytes_above(const struct thinning *t, uint64_t share)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < t->size; i++) {
        if (t->nodes[i].bytes > share) sum += t->nodes[i].bytes - share;
    }
    return sum;
}

static void choose_share(struct thinning *t, const struct journal *j)
{
    const uint64_t aim = j->limits.bytes / 2;

    t->share = aim < UINT32_MAX / 2 ? aim : UINT32_MAX / 2;
    while (t->share > SHARE_BYTES_MIN && j->bytes > aim + bytes_above(t, t->share))
        t->share -= t->share / 4;
    if (t->share < SHARE_BYTES_MIN) t->share = SHARE_BYTES_MIN;
    for (size_t i = 0; i < t->size; i++) t->nodes[i].bytes = 0;
}

static enum record_verdict judge(void *ctx, const struct history_record *r)
{
    const struct cut *cut = ctx;
    struct usage *u = slot_of(cut->thinning, hash_of(cut->thinning, r, cut->seed));

    if (u->hash == 0 || r->kind == RECORD_TREE_ACL) return VERDICT_KEEP;
    if (u->is_cut) return VERDICT_DROP;
    add_bytes(u, r->raw.len);
    if (r->kind == RECORD_FORGOTTEN) {
        u->is_cut = true;
        return VERDICT_KEEP;
    }
    if (u->changes < SHARE_CHANGES_MIN) {
        if (r->kind != RECORD_ACL) u->changes++;
        return VERDICT_KEEP;
    }
    u->is_cut = u->bytes > cut->thinning->share;
    return u->is_cut ? VERDICT_FORGET : VERDICT_KEEP;
}

static void begin(struct thinning *t, struct journal *j)
{
    j->is_appending = false;
    t->phase = THINNING_COUNTS;
    t->next = t->newest = j->segments[j->count - 1].number;
    grow(t);
}

static void end_phase(struct thinning *t, struct journal *j)
{
    if (t->phase == THINNING_COUNTS) {
        choose_share(t, j);
        t->phase = THINNING_CUTS;
        t->next = t->newest;
        return;
    }
    uint64_t bytes =
        0; /* without what was appended meanwhile, which the next round thins */

    for (size_t i = 0; i < j->count && j->segments[i].number <= t->newest; i++)
        bytes += j->segments[i].bytes;
    while (bytes > j->limits.bytes / 8 * 5) {
        bytes -= j->segments[0].bytes;
        journal_remove(j, 0);
    }
    thinning_fini(t);
}

bool thinning_step(struct thinning *t, struct journal *j)
{
    if (t->phase == THINNING_IDLE) {
        if (j->bytes <= j->limits.bytes / 4 * 3) return false;
        begin(t, j);
    }
    size_t end = j->count;

    while (end > 0 && j->segments[end - 1].number > t->next) end--;
    if (end == 0) {
        end_phase(t, j);
        return true;
    }
    t->next = j->segments[end - 1].number - 1;
    if (t->phase == THINNING_COUNTS) count_segment(t, j, end - 1);
    else journal_rewrite(j, end - 1, judge, &(struct cut){ t, j->seed });
    return true;
}
