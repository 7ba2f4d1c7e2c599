#include "core/kv/seek.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/kv/gaps.h"
#include "core/kv/order.h"
#include "core/kv/runs.h"

enum { FEW = 16 }; /* loose entries for which no memory is asked */
enum { MARKS_OF_A_US = 4 };
enum { US_OF_A_CREDIT = 8 }; /* a few deleted keys are slow to pass, too, if their values were large */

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

/* Counts a deletion that a seek has passed. Returns true if the seek must pause there. The slice
 * begins again in a layer whose deletions a retry would pass once more. Those count as slow instead. */
static bool pass_mark(struct kv_overlay *o)
{
    struct kv_far *far = o->view.far;

    o->marks_passed++;
    if (far == NULL) return false;
    far->deleted++;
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

static enum merge_end seek_within(struct kv_overlay *o, struct bytes prefix, struct bytes from,
                                  struct bytes limit, enum kv_direction direction,
                                  struct buf *key);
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

/* Asks a view that is no overlay. */
static enum merge_end view_seek(struct kv_view *v, struct bytes prefix, struct bytes from,
                                struct bytes limit, enum kv_direction direction, struct buf *key)
{
    struct kv_far *far = v->far;

    if (far == NULL) return kv_seek(v, prefix, from, direction, key) ? MERGE_FOUND : MERGE_NONE;
    far->limit = limit;
    const bool found = kv_seek(v, prefix, from, direction, key);

    far->limit = (struct bytes){ 0 };
    if (!found) return MERGE_NONE;
    if (!far->pause.is_reached) return MERGE_FOUND;
    far->pause.is_reached = false; /* a layer above may have a nearer key */
    return MERGE_PAUSED;
}

static enum merge_end below_seek(struct kv_overlay *o, struct bytes prefix, struct bytes from,
                                 struct bytes limit, enum kv_direction direction, struct buf *key)
{
    buf_clear(key);
    if (o->below == NULL) return MERGE_NONE;
    const enum merge_end end =
        o->below->seek == overlay_seek
            ? seek_within((struct kv_overlay *) o->below, prefix, from, limit, direction, key)
            : view_seek(o->below, prefix, from, limit, direction, key);

    return end == MERGE_PAUSED && is_beyond(buf_bytes(key), limit, direction) ? MERGE_NONE_WITHIN
                                                                              : end;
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

/* Without gaps, runs or pauses. */
static bool plain_seek(struct kv_overlay *o, struct bytes prefix, struct bytes from,
                       struct buf *key)
{
    return merge(o, prefix, from, (struct bytes){ 0 }, KV_FORWARD, key) == MERGE_FOUND;
}

/* -- Remembering ---------------------------------------------------------------------- */

/* What is asked, and where the seek stands. */
struct kv_search {
    struct kv_overlay *o;
    struct bytes prefix, limit;
    enum kv_direction direction;
    struct kv_end start, at; /* no key lies between these */
    bool has_met_run;
};

static struct kv_end *end_ahead(const struct kv_search *s, struct kv_gap *gap)
{
    return s->direction == KV_FORWARD ? &gap->high : &gap->low;
}

static void end_set(struct kv_end *end, struct bytes key, enum kv_end_kind kind)
{
    buf_set(&end->key, key);
    end->kind = kind;
}

static struct kv_gap *gap_at(const struct kv_search *s, struct bytes from)
{
    return s->o->gaps == NULL ? NULL : gaps_find(s->o->gaps, s->prefix, from, s->direction);
}

/* The result of a seek that has come to this end of an empty range. NONE_WITHIN: it goes on. */
static enum merge_end arrive(const struct kv_search *s, struct kv_end *end)
{
    struct bytes key = buf_bytes(&end->key), value;

    if (!bytes_begin_with(key, s->prefix)) return MERGE_NONE; /* nor does any further key */
    if (end->kind == KV_END_UNKNOWN)
        end->kind = kv_get(&s->o->view, key, &value) ? KV_END_KEY : KV_END_FREE; /* G2 */
    if (end->kind == KV_END_KEY) return MERGE_FOUND;
    return s->direction == KV_BACKWARD && bytes_equal(key, s->prefix) ? MERGE_NONE
                                                                      : MERGE_NONE_WITHIN;
}

static enum merge_end pass_gap(struct kv_search *s, struct kv_gap *gap)
{
    struct kv_end *ahead = end_ahead(s, gap);
    const enum merge_end end = arrive(s, ahead);

    end_set(&s->at, buf_bytes(&ahead->key), ahead->kind);
    return end;
}

/* There may be many runs in a row, so each further one counts as a deletion. */
static enum merge_end pass_run(struct kv_search *s, const struct kv_run *run)
{
    const bool is_first = !s->has_met_run, is_forward = s->direction == KV_FORWARD;

    end_set(&s->at, is_forward ? run->high : run->low,
            is_forward && run->ends_at_key ? KV_END_KEY : KV_END_UNKNOWN);
    s->has_met_run = true;
    const enum merge_end end = arrive(s, &s->at);

    return end == MERGE_NONE_WITHIN && !is_first && pass_mark(s->o) ? MERGE_PAUSED : end;
}

/* Asks the layers, up to and with `limit`. */
static enum merge_end pass_unknown(struct kv_search *s, struct bytes limit, struct buf *key)
{
    const enum merge_end end =
        metered_merge(s->o, s->prefix, buf_bytes(&s->at.key), limit, s->direction, key);

    if (end == MERGE_NONE_WITHIN) {
        end_set(&s->at, limit, KV_END_FREE);
    } else if (end != MERGE_NONE) {
        end_set(&s->at, buf_bytes(key), end == MERGE_FOUND ? KV_END_KEY : KV_END_UNKNOWN);
    } else if (s->direction == KV_FORWARD) {
        kv_prefix_end(s->prefix, &s->at.key);
        s->at.kind = KV_END_UNKNOWN;
    } else {
        end_set(&s->at, s->prefix, KV_END_FREE); /* it would have been found itself */
    }
    return end;
}

/* Passes one gap, one run, or what lies before the next run. */
static enum merge_end advance(struct kv_search *s, struct buf *key)
{
    const bool is_forward = s->direction == KV_FORWARD;
    const struct bytes at = buf_bytes(&s->at.key);
    struct kv_gap *gap = gap_at(s, at);
    struct kv_run run;

    if (gap != NULL) return pass_gap(s, gap);
    if (s->o->runs == NULL || !runs_next(s->o->runs, at, s->direction, &run))
        return pass_unknown(s, s->limit, key);
    const struct bytes near_end = is_forward ? run.low : run.high;

    if (!is_beyond(near_end, at, s->direction)) return pass_run(s, &run);
    if (!bytes_begin_with(near_end, s->prefix) || is_beyond(near_end, s->limit, s->direction))
        return pass_unknown(s, s->limit, key);
    const enum merge_end end = pass_unknown(s, near_end, key);

    s->has_met_run |= end == MERGE_NONE_WITHIN;
    return end;
}

static struct kv_overlay *index_new(const struct kv_overlay *o)
{
    struct kv_overlay *index = mem_alloc(sizeof *index);

    kv_overlay_init(index, NULL, o->view.seed);
    return index;
}

static void index_free(struct kv_overlay **index)
{
    if (*index == NULL) return;
    kv_overlay_fini(*index);
    free(*index);
    *index = NULL;
}

/* What seeks have cost, in deleted keys: those that were counted, and the worth of their time. */
struct effort {
    uint64_t counted, timed;
};

static struct effort effort_so_far(const struct kv_overlay *o)
{
    const struct kv_far *far = o->view.far;

    if (far == NULL) return (struct effort){ .counted = o->marks_passed };
    return (struct effort){ far->deleted, (far->took_us - far->waited_us) / US_OF_A_CREDIT };
}

/* A cold cache or a busy machine also makes one seek slow, and a needless run is split by every new
 * key. So time alone counts only from the second slow seek in a family. */
static bool admit_run(const struct kv_search *s, struct effort cost)
{
    struct kv_gaps *gaps = s->o->gaps;

    if (cost.counted + cost.timed < RUN_DELETED_MIN && !s->has_met_run) return false;
    if (gaps == NULL || gaps_were_slow(gaps, s->prefix)) return true;
    gaps_mark_slow(gaps, s->prefix); /* R3 */
    return cost.counted >= RUN_DELETED_MIN;
}

static void learn(const struct kv_search *s, struct effort cost)
{
    const bool is_forward = s->direction == KV_FORWARD;
    const struct kv_end *low = is_forward ? &s->start : &s->at;
    const struct kv_end *high = is_forward ? &s->at : &s->start;
    const struct kv_gap_range range = { buf_bytes(&low->key), buf_bytes(&high->key), low->kind,
                                        high->kind };
    struct kv_overlay *o = s->o;

    if (bytes_equal(range.low, range.high)) return;
    if (o->gaps != NULL) gaps_learn(o->gaps, s->prefix, &range);
    if (!admit_run(s, cost)) return;
    if (o->runs == NULL) o->runs = index_new(o);
    runs_add(o->runs, (struct kv_run){ range.low, range.high, cost.counted + cost.timed,
                                       high->kind == KV_END_KEY });
}

/* `gap`, or NULL, is the one in which it begins. */
static enum merge_end search(struct kv_search *s, struct bytes from, struct kv_gap *gap,
                             struct buf *key)
{
    const struct kv_end *behind = gap == NULL                  ? NULL
                                  : s->direction == KV_FORWARD ? &gap->low
                                                               : &gap->high;
    const struct effort before = effort_so_far(s->o);
    enum merge_end end;

    if (behind == NULL) end_set(&s->start, from, KV_END_UNKNOWN);
    else end_set(&s->start, buf_bytes(&behind->key), behind->kind);
    end_set(&s->at, from, KV_END_UNKNOWN);
    do end = advance(s, key);
    while (end == MERGE_NONE_WITHIN &&
           (s->limit.ptr == NULL || is_beyond(s->limit, buf_bytes(&s->at.key), s->direction)));
    const struct effort after = effort_so_far(s->o);
    /* A paused seek must not lose its progress, however little that is. */
    const uint64_t bonus = end == MERGE_PAUSED ? RUN_DELETED_MIN : 0;

    learn(s, (struct effort){ after.counted - before.counted + bonus, after.timed - before.timed });
    buf_clear(key);
    if (end == MERGE_FOUND || end == MERGE_PAUSED) buf_put_bytes_raw(key, buf_bytes(&s->at.key));
    buf_fini(&s->start.key);
    buf_fini(&s->at.key);
    return end;
}

static enum merge_end remembering_seek(struct kv_search *s, struct bytes from, struct buf *key)
{
    struct kv_gap *gap = gap_at(s, from);
    const enum merge_end end = gap == NULL ? MERGE_NONE_WITHIN : arrive(s, end_ahead(s, gap));

    if (end == MERGE_NONE_WITHIN) return search(s, from, gap, key);
    buf_clear(key);
    if (end == MERGE_FOUND) buf_put_bytes_raw(key, buf_bytes(&end_ahead(s, gap)->key));
    return end;
}

/* An overlay with nothing but runs is short-lived, and mostly has none. Until it has enough
 * changes to make one, its seeks cost no more than a merge. */
static bool is_remembered(const struct kv_overlay *o, struct bytes prefix)
{
    return (o->gaps != NULL || (o->keeps_runs && o->count >= RUN_DELETED_MIN)) &&
           gaps_family(prefix) > 0; /* a walk of the whole state is in no family */
}

static bool is_of_quota(struct bytes key)
{
    return key.len > 0 && key.ptr[0] == 'q';
}

/* Every change below a quota seeks among the quotas, from anywhere. There are few of them, so a copy
 * of their keys answers without RocksDB. */
static struct kv_view *quota_keys_of(struct kv_overlay *o)
{
    struct buf from = { 0 }, key = { 0 };

    if (o->quota_keys != NULL) return &o->quota_keys->view;
    o->quota_keys = index_new(o);
    buf_put_u8(&from, 'q');
    while (plain_seek(o, BYTES_LIT("q"), buf_bytes(&from), &key)) {
        kv_put(o->quota_keys, buf_bytes(&key), BYTES_LIT(""), 0);
        buf_set(&from, buf_bytes(&key));
    }
    buf_fini(&from);
    buf_fini(&key);
    return &o->quota_keys->view;
}

static enum merge_end seek_within(struct kv_overlay *o, struct bytes prefix, struct bytes from,
                                  struct bytes limit, enum kv_direction direction, struct buf *key)
{
    if (!is_remembered(o, prefix)) return metered_merge(o, prefix, from, limit, direction, key);
    if (o->indexes_quotas && is_of_quota(prefix))
        return kv_seek(quota_keys_of(o), prefix, from, direction, key) ? MERGE_FOUND : MERGE_NONE;
    struct kv_search s = { .o = o, .prefix = prefix, .limit = limit, .direction = direction };

    return remembering_seek(&s, from, key);
}

bool overlay_seek(struct kv_view *v, struct bytes prefix, struct bytes from,
                  enum kv_direction direction, struct buf *key)
{
    const enum merge_end end =
        seek_within((struct kv_overlay *) v, prefix, from, (struct bytes){ 0 }, direction, key);

    if (end == MERGE_PAUSED) v->far->pause.is_reached = true;
    return end == MERGE_FOUND || end == MERGE_PAUSED;
}

static bool may_lie_in_run(const struct kv_overlay *o, struct bytes key)
{
    return o->runs != NULL && (o->gaps == NULL || gaps_were_slow(o->gaps, key)); /* R3 */
}

void seek_note(struct kv_overlay *o, struct bytes key, bool there)
{
    if (may_lie_in_run(o, key)) (there ? runs_split : runs_note_deleted)(o->runs, key);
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
    index_free(&o->runs);
    if (o->gaps == NULL) return;
    gaps_clear(o->gaps);
    index_free(&o->quota_keys);
}

/* -- Checking ------------------------------------------------------------------------- */

static void check_end(struct kv_overlay *o, const struct kv_end *end)
{
    struct bytes value;

    if (end->kind == KV_END_UNKNOWN) return;
    CHECK(kv_get(&o->view, buf_bytes(&end->key), &value) ==
          (end->kind == KV_END_KEY)); /* G2 */
}

static void check_empty(struct kv_overlay *o, struct bytes low, struct bytes high)
{
    struct buf next = { 0 };

    if (plain_seek(o, (struct bytes){ 0 }, low, &next))
        CHECK(bytes_cmp(buf_bytes(&next), high) >= 0); /* G1, R1 */
    buf_fini(&next);
}

static void check_gap(void *ctx, const struct kv_gap *gap)
{
    check_end(ctx, &gap->low);
    check_end(ctx, &gap->high);
    check_empty(ctx, buf_bytes(&gap->low.key), buf_bytes(&gap->high.key));
}

static void check_runs(struct kv_overlay *o)
{
    struct bytes end = BYTES_LIT(""), value;
    struct kv_run run;

    for (; runs_next(o->runs, end, KV_FORWARD, &run); end = run.high) {
        CHECK(bytes_cmp(end, run.low) <= 0); /* R2 */
        CHECK(may_lie_in_run(o, run.low)); /* R3 */
        CHECK(IMPLIES(run.ends_at_key, kv_get(&o->view, run.high, &value))); /* R4 */
        check_empty(o, run.low, run.high);
    }
}

void seek_check(struct kv_overlay *o)
{
    if (o->gaps != NULL) gaps_each(o->gaps, check_gap, o);
    if (o->runs != NULL) check_runs(o);
}
