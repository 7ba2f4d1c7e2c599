#include "core/kv/seek.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/kv/gaps.h"
#include "core/kv/order.h"

enum { FEW = 16 }; /* loose entries for which no memory is asked */
enum { MARKS_OF_A_US = 4 };

static void order_loose(struct kv_overlay *o, struct list *loose)
{
    struct kv_entry *few[FEW], **entries = few;
    size_t count = 0, i = 0;

    LIST_EACH(at, loose) count++;
    if (count > FEW) entries = mem_alloc(count * sizeof *entries);
    LIST_EACH(at, loose) entries[i++] = entry_of_loose(at);
    list_init(loose); /* the links are the tree's from here on */
    order_insert(&o->root, entries, count);
    if (entries != few) free(entries);
}

void overlay_order(struct kv_overlay *o, struct bytes prefix)
{
    order_loose(o, &o->loose[KV_LOOSE_NODES]);
    if (loose_of(prefix) != KV_LOOSE_NODES) order_loose(o, &o->loose[KV_LOOSE_OTHERS]);
}

static void buf_set(struct buf *b, struct bytes s)
{
    buf_clear(b);
    buf_put_bytes_raw(b, s);
}

/* -- Merging -------------------------------------------------------------------------- */

/* The own change nearest to `from` with the prefix, deletions included, or NULL. */
static struct kv_entry *own_next(struct kv_overlay *o, struct bytes prefix,
                                 struct bytes from, enum kv_direction direction)
{
    struct kv_entry *e = order_next(o->root, from, direction);

    return e != NULL && bytes_begin_with(entry_key(e), prefix) ? e : NULL;
}

enum merge_end {
    MERGE_FOUND = 1,
    MERGE_PAUSED, /* at the key */
    MERGE_NONE,
    MERGE_NONE_WITHIN, /* up to and with the limit */
};

static bool is_paused(const struct kv_overlay *o)
{
    return o->view.far != NULL && o->view.far->pause.is_reached;
}

/* Counts a deletion that a seek has passed. Returns true if the seek must pause there. The slice
 * begins again in a layer whose deletions a retry would pass once more. Those count as slow instead. */
static bool pass_mark(struct kv_overlay *o)
{
    struct kv_far *far = o->view.far;

    o->marks_passed++;
    if (far == NULL) return false;
    if (o->marks_passed % MARKS_OF_A_US == 0) far->took_us++;
    if (far->pause.after_us == 0) return false;
    const uint64_t us = far->took_us - far->pause.began_us;

    if (o->pauses) return us >= far->pause.after_us;
    if (us < KV_SLOW_SEEK_US) far->slow_seeks_us += us; /* longer ones are counted already */
    far->pause.began_us = far->took_us;
    return far->pause.slow_until_us != 0 && far->slow_seeks_us > far->pause.slow_until_us;
}

static bool is_beyond(struct bytes key, struct bytes limit, enum kv_direction direction)
{
    if (limit.ptr == NULL) return false;
    return direction == KV_FORWARD ? bytes_cmp(key, limit) > 0 : bytes_cmp(key, limit) < 0;
}

/* What is asked for together stands in one family; a walk of the whole state does not. */
static bool is_remembered(const struct kv_overlay *o, struct bytes prefix)
{
    return o->gaps != NULL && gaps_family(prefix) > 0;
}

static enum merge_end merge(struct kv_overlay *o, struct bytes prefix, struct bytes from,
                            struct bytes limit, enum kv_direction direction, struct buf *key);

/* The lowest layer sees many short seeks where this one passes deletions. They count as one. */
static enum merge_end metered_merge(struct kv_overlay *o, struct bytes prefix, struct bytes from,
                                    struct bytes limit, enum kv_direction direction, struct buf *key)
{
    struct kv_far *far = o->view.far;

    if (!o->pauses || far == NULL) return merge(o, prefix, from, limit, direction, key);
    const uint64_t marks = o->marks_passed, slow_us = far->slow_seeks_us, reads = far->reads;
    const uint64_t began_us = far->took_us - far->waited_us;
    const enum merge_end end = merge(o, prefix, from, limit, direction, key);
    uint64_t us = far->took_us - far->waited_us - began_us;

    if (far->reads > reads) far->reads = reads + 1;
    if (us > KV_SLOW_SEEK_US_MAX) us = KV_SLOW_SEEK_US_MAX;
    if (o->marks_passed > marks && us >= KV_SLOW_SEEK_US && slow_us + us > far->slow_seeks_us)
        far->slow_seeks_us = slow_us + us;
    return end;
}

static enum merge_end below_seek(struct kv_overlay *o, struct bytes prefix, struct bytes from,
                                 struct bytes limit, enum kv_direction direction, struct buf *key)
{
    struct kv_overlay *lower = (struct kv_overlay *) o->below;

    buf_clear(key);
    if (o->below == NULL) return MERGE_NONE;
    if (o->below->seek == overlay_seek && !is_remembered(lower, prefix))
        return metered_merge(lower, prefix, from, limit, direction, key);
    if (!kv_seek(o->below, prefix, from, direction, key)) return MERGE_NONE;
    if (!is_paused(o)) return MERGE_FOUND;
    o->view.far->pause.is_reached = false; /* this layer may have a nearer key */
    o->view.far->pauses++;
    return MERGE_PAUSED;
}

/* `key` holds the nearest key from below until an own one turns out to be nearer. The layers below
 * pass their deletions only up to the next own change, or a walk over keys that were deleted there
 * and put again here would pass all the remaining ones at each step. A null `limit` is none. A key
 * that is found may lie beyond it. */
static enum merge_end merge(struct kv_overlay *o, struct bytes prefix, struct bytes from,
                            struct bytes limit, enum kv_direction direction, struct buf *key)
{
    enum merge_end below = MERGE_NONE_WITHIN;

    overlay_order(o, prefix);
    for (;;) {
        struct kv_entry *own = own_next(o, prefix, from, direction);
        const bool is_near = own != NULL && !is_beyond(entry_key(own), limit, direction);

        if (below == MERGE_NONE_WITHIN)
            below = below_seek(o, prefix, from, is_near ? entry_key(own) : limit, direction, key);
        const bool has_key = below == MERGE_FOUND || below == MERGE_PAUSED;

        if (own == NULL) return below;
        if (has_key && is_beyond(entry_key(own), buf_bytes(key), direction)) return below;
        if (!is_near && (below == MERGE_NONE_WITHIN || own->deleted)) return MERGE_NONE_WITHIN;
        if (!own->deleted || pass_mark(o)) {
            buf_set(key, entry_key(own));
            return own->deleted ? MERGE_PAUSED : MERGE_FOUND;
        }
        from = entry_key(own);
        if (below == MERGE_FOUND && bytes_equal(from, buf_bytes(key))) below = MERGE_NONE_WITHIN;
    }
}

static bool merged_seek(struct kv_overlay *o, struct bytes prefix, struct bytes from,
                        enum kv_direction direction, struct buf *key)
{
    const enum merge_end end = metered_merge(o, prefix, from, (struct bytes){ 0 }, direction, key);

    if (end == MERGE_PAUSED) o->view.far->pause.is_reached = true;
    return end == MERGE_FOUND || end == MERGE_PAUSED;
}

/* -- Remembering ---------------------------------------------------------------------- */

/* What is asked, and where the seek stands on its way through the gaps. */
struct kv_search {
    struct kv_overlay *o;
    struct bytes prefix;
    enum kv_direction direction;
    struct buf start; /* all between here ... */
    struct buf at;    /* ... and here is empty */
    enum kv_end_kind start_kind, at_kind;
};

static struct kv_end *end_ahead(const struct kv_search *s, struct kv_gap *gap)
{
    return s->direction == KV_FORWARD ? &gap->high : &gap->low;
}

static struct kv_end *end_behind(const struct kv_search *s, struct kv_gap *gap)
{
    return s->direction == KV_FORWARD ? &gap->low : &gap->high;
}

static void stand_at(struct kv_search *s, struct bytes key, enum kv_end_kind kind)
{
    buf_set(&s->at, key);
    s->at_kind = kind;
}

static void start_at(struct kv_search *s, struct bytes key, enum kv_end_kind kind)
{
    buf_set(&s->start, key);
    s->start_kind = kind;
}

enum seek_verdict { FOUND, NONE, GO_ON };

/* What this end of a gap says to who has come through the gap. */
static enum seek_verdict verdict_of(const struct kv_search *s, struct kv_end *end)
{
    struct bytes key = buf_bytes(&end->key), value;

    if (!bytes_begin_with(key, s->prefix))
        return NONE; /* all further keys are as far away */
    if (end->kind == KV_END_UNKNOWN) {
        end->kind = kv_get(&s->o->view, key, &value) ? KV_END_KEY : KV_END_FREE; /* G2 */
    }
    if (end->kind == KV_END_KEY) return FOUND;
    return s->direction == KV_BACKWARD && bytes_equal(key, s->prefix) ? NONE : GO_ON;
}

/* On through the gaps that begin where it stands. */
static enum seek_verdict pass_gaps(struct kv_search *s)
{
    enum seek_verdict verdict = GO_ON;

    while (verdict == GO_ON) {
        struct kv_gap *gap =
            gaps_find(s->o->gaps, s->prefix, buf_bytes(&s->at), s->direction);

        if (gap == NULL) return GO_ON;
        verdict = verdict_of(s, end_ahead(s, gap));
        stand_at(s, buf_bytes(&end_ahead(s, gap)->key), end_ahead(s, gap)->kind);
    }
    return verdict;
}

/* On through what nobody has passed since. */
static bool pass_unknown(struct kv_search *s, struct buf *key)
{
    bool found = merged_seek(s->o, s->prefix, buf_bytes(&s->at), s->direction, key);

    if (found) {
        stand_at(s, buf_bytes(key), is_paused(s->o) ? KV_END_UNKNOWN : KV_END_KEY);
    } else if (s->direction == KV_FORWARD) {
        kv_prefix_end(s->prefix, &s->at);
        s->at_kind = KV_END_UNKNOWN;
    } else {
        stand_at(s, s->prefix, KV_END_FREE); /* it would have been found itself */
    }
    return found;
}

static void learn(const struct kv_search *s)
{
    struct bytes start = buf_bytes(&s->start), at = buf_bytes(&s->at);
    struct kv_gap_range range = { start, at, s->start_kind, s->at_kind };

    if (bytes_equal(start, at)) return;
    if (s->direction == KV_BACKWARD) {
        range = (struct kv_gap_range){ at, start, s->at_kind, s->start_kind };
    }
    gaps_learn(s->o->gaps, s->prefix, &range);
    if (s->o->pauses && is_paused(s->o)) gaps_keep(s->o->gaps, s->prefix, &range, s->direction);
}

/* A seek that pauses inside a known gap has made no progress. That happens after a key has come and
 * gone in front of a kept gap, which may happen before each retry. The key at which it paused may
 * be live, and must not be passed then. */
static bool takes_second_slice(struct kv_search *s)
{
    struct kv_far *far = s->o->view.far;
    struct bytes value;

    if (!s->o->pauses || far->pause.is_second ||
        gaps_find(s->o->gaps, s->prefix, buf_bytes(&s->at), s->direction) == NULL ||
        kv_get(&s->o->view, buf_bytes(&s->at), &value))
        return false;
    far->pause.is_second = true;
    far->pause.is_reached = false;
    far->pause.began_us = far->took_us;
    return true;
}

/* `gap`, or NULL, is the one in which it begins. */
static bool search_on(struct kv_search *s, struct bytes from, struct kv_gap *gap,
                      struct buf *key)
{
    if (gap == NULL) {
        start_at(s, from, KV_END_UNKNOWN);
        stand_at(s, from, KV_END_UNKNOWN);
    } else {
        start_at(s, buf_bytes(&end_behind(s, gap)->key), end_behind(s, gap)->kind);
        stand_at(s, buf_bytes(&end_ahead(s, gap)->key), end_ahead(s, gap)->kind);
    }
    bool found;

    do {
        const enum seek_verdict verdict = pass_gaps(s);

        found = verdict == GO_ON ? pass_unknown(s, key) : verdict == FOUND;
        if (verdict == FOUND) buf_set(key, buf_bytes(&s->at));
    } while (is_paused(s->o) && takes_second_slice(s));
    learn(s);
    buf_fini(&s->start);
    buf_fini(&s->at);
    return found;
}

static bool remembering_seek(struct kv_search *s, struct bytes from, struct buf *key)
{
    struct kv_gap *gap = gaps_find(s->o->gaps, s->prefix, from, s->direction);
    enum seek_verdict verdict = gap == NULL ? GO_ON : verdict_of(s, end_ahead(s, gap));

    if (verdict == GO_ON) return search_on(s, from, gap, key);
    buf_clear(key);
    if (verdict == FOUND) buf_put_bytes_raw(key, buf_bytes(&end_ahead(s, gap)->key));
    return verdict == FOUND;
}

static bool is_of_quota(struct bytes key)
{
    return key.len > 0 && key.ptr[0] == 'q';
}

/* Every server seeks among the quotas while it applies a change, where no meter can stop it, and
 * users can defeat the gaps. There are few quotas, so a copy of their keys avoids all marks. */
static struct kv_view *quota_keys_of(struct kv_overlay *o)
{
    struct buf from = { 0 }, key = { 0 };

    if (o->quota_keys != NULL) return &o->quota_keys->view;
    o->quota_keys = mem_alloc(sizeof *o->quota_keys);
    kv_overlay_init(o->quota_keys, NULL, o->view.seed);
    buf_put_u8(&from, 'q');
    while (merged_seek(o, BYTES_LIT("q"), buf_bytes(&from), KV_FORWARD, &key)) {
        kv_put(o->quota_keys, buf_bytes(&key), BYTES_LIT(""), 0);
        buf_set(&from, buf_bytes(&key));
    }
    buf_fini(&from);
    buf_fini(&key);
    return &o->quota_keys->view;
}

bool overlay_seek(struct kv_view *v, struct bytes prefix, struct bytes from,
                  enum kv_direction direction, struct buf *key)
{
    struct kv_overlay *o = (struct kv_overlay *)v;
    struct kv_search s = { .o = o, .prefix = prefix, .direction = direction };

    if (!is_remembered(o, prefix)) return merged_seek(o, prefix, from, direction, key);
    if (o->indexes_quotas && is_of_quota(prefix)) return kv_seek(quota_keys_of(o), prefix, from, direction, key);
    return remembering_seek(&s, from, key);
}

void seek_note(struct kv_overlay *o, struct bytes key, bool there)
{
    if (o->gaps == NULL) return;
    if (o->quota_keys != NULL && is_of_quota(key)) {
        if (there) kv_put(o->quota_keys, key, BYTES_LIT(""), 0);
        else kv_delete(o->quota_keys, key, 0);
    }
    if (there)
        gaps_put(o->gaps, key);
    else
        gaps_deleted(o->gaps, key);
}

void seek_forget(struct kv_overlay *o)
{
    if (o->gaps == NULL) return;
    gaps_clear(o->gaps);
    if (o->quota_keys != NULL) kv_overlay_fini(o->quota_keys);
    free(o->quota_keys);
    o->quota_keys = NULL;
}

/* -- Checking ------------------------------------------------------------------------- */

static void check_end(struct kv_overlay *o, const struct kv_end *end)
{
    struct bytes value;

    if (end->kind == KV_END_UNKNOWN) return;
    CHECK(kv_get(&o->view, buf_bytes(&end->key), &value) ==
          (end->kind == KV_END_KEY)); /* G2 */
}

static void check_gap(void *ctx, const struct kv_gap *gap)
{
    struct kv_overlay *o = ctx;
    struct buf next = { 0 };

    check_end(o, &gap->low);
    check_end(o, &gap->high);
    if (merged_seek(o, (struct bytes){ 0 }, buf_bytes(&gap->low.key), KV_FORWARD, &next)) {
        CHECK(bytes_cmp(buf_bytes(&next), buf_bytes(&gap->high.key)) >= 0); /* G1 */
    }
    buf_fini(&next);
}

void seek_check(struct kv_overlay *o)
{
    if (o->gaps != NULL) gaps_each(o->gaps, check_gap, o);
}
