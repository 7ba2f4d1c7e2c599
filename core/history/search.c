#include "core/history/search.h"

#include <stdlib.h>

#include "core/base/hash.h"
#include "core/tree/acl_access.h"
#include "core/tree/path.h"

struct part { /* a segment, or a recent block */
    struct history_range covers;
    const struct segment *segment;
    struct bytes block;
    uint64_t stripes; /* of the segment, that may have a match */
};

struct scan {
    const struct journal *journal;
    const struct search *q;
    struct bytes series; /* of its path */
    struct part *parts;
    size_t parts_count;
    struct loaded_records loaded;
    struct buf found;
    struct buf room; /* for the record that is added */
    uint32_t count;
    uint64_t oldest;     /* of the changes that were found */
    bool wants_thinning; /* and no other record */
};

static uint64_t stripes_of(const struct scan *s, const struct segment *segment)
{
    return segment->subtree_stripes |
           path_filter_find(&segment->paths, s->q->path, s->q->recursive) |
           path_filter_find(&segment->paths, s->series, s->q->recursive);
}

static void list_parts(struct scan *s, struct bytes recent)
{
    const struct journal *j = s->journal;
    struct reader all = reader_of(recent);
    struct buf parts = { 0 };
    struct history_block b;

    for (size_t i = 0; i < j->count; i++) {
        const struct segment *segment = &j->segments[i];
        const struct part p = { .covers = segment->covers,
                                .segment = segment,
                                .stripes = stripes_of(s, segment) };

        buf_put(&parts, &p, sizeof p);
    }
    for (const uint8_t *at = all.at; block_next(&all, &b); at = all.at) {
        const struct part p = { .covers = b.covers,
                                .block = { at, (size_t) (all.at - at) } };

        buf_put(&parts, &p, sizeof p);
    }
    s->parts = (void *) parts.ptr;
    s->parts_count = parts.len / sizeof s->parts[0];
}

static bool is_within(struct bytes path, struct bytes top, bool recursive)
{
    return recursive ? path_is_within(path, top) : bytes_equal(path, top);
}

static bool is_below(struct bytes path, struct bytes directory)
{
    return path.len > directory.len && path_is_within(path, directory);
}

static bool matches(const struct scan *s, const struct history_record *r)
{
    const struct search *q = s->q;

    if (r->kind == RECORD_ACL || r->kind == RECORD_TREE_ACL) return false;
    if (record_is_thinning(r)) {
        if (q->kind != SEARCH_PAGE && !s->wants_thinning) return false;
        return is_below(q->path, r->path) ||
               (q->recursive && path_is_within(r->path, q->path));
    }
    if (s->wants_thinning) return false;
    if (record_is_erasure(r) && erasure_covers(r, q->path)) return true;
    return is_within(r->path, r->kind == RECORD_FORGOTTEN ? s->series : q->path,
                     q->recursive);
}

static bool is_full(const struct scan *s)
{
    if (s->q->kind != SEARCH_PAGE) return s->count > 0;
    return s->count >= s->q->limit || s->found.len >= SEARCH_BYTES_AIM;
}

static bool is_wanted(const struct search *q, uint64_t zxid, uint32_t index,
                      uint64_t time_ms)
{
    if (q->kind == SEARCH_PAGE)
        return zxid < q->before || (zxid == q->before && index < q->before_index);
    return (q->kind == SEARCH_AFTER_ZXID ? zxid : time_ms) > q->after;
}

static void add_gap(struct scan *s, struct history_range gap)
{
    const struct search *q = s->q;

    /* A cursor from another server can lie within the gap. */
    if (q->kind == SEARCH_PAGE && q->before > 0 && gap.through >= q->before)
        gap.through = q->before - (q->before_index == 0);
    if (s->wants_thinning) return;
    if (gap.from > gap.through || gap.through <= q->first_zxid || is_full(s)) return;
    if (!is_wanted(q, gap.through, 0, gap.through_ms)) return;
    record_encode(&s->found, &(struct history_record){ .kind = RECORD_GAP,
                                                       .path = s->q->path,
                                                       .czxid = gap.from,
                                                       .ctime_ms = gap.from_ms,
                                                       .zxid = gap.through,
                                                       .time_ms = gap.through_ms });
    s->count++;
}

/* The transactions before the part `index`, which may be one past the last. */
static struct history_range gap_before(const struct scan *s, size_t index)
{
    struct history_range gap = { 1, s->q->zxid, 0, s->q->time_ms };

    if (index > 0) {
        gap.from = s->parts[index - 1].covers.through + 1;
        gap.from_ms = s->parts[index - 1].covers.through_ms;
    }
    if (index < s->parts_count) {
        gap.through = s->parts[index].covers.from - 1;
        gap.through_ms = s->parts[index].covers.from_ms;
    }
    return gap;
}

/* ACLs from this transaction on protect the record. An erasure below the search's path can reveal
 * the name of a node that is long gone. */
static uint64_t protected_from(const struct scan *s, const struct history_record *r)
{
    return record_is_erasure(r) && r->path.len > s->q->path.len ? 0 : r->zxid;
}

/* A marker names a series. In the result, it lies within the path that was asked for. */
static void add_record(struct scan *s, struct history_record *r)
{
    if (!record_decode_rest(r)) return;
    if (r->kind != RECORD_FORGOTTEN || record_is_thinning(r)) {
        record_expand(r, &s->room);
    } else {
        buf_clear(&s->room);
        buf_put_bytes_raw(&s->room, r->path);
        memcpy(s->room.ptr, s->q->path.ptr, s->q->path.len);
        r->path = buf_bytes(&s->room);
    }
    record_encode(&s->found, r);
    s->count++;
    if (protected_from(s, r) < s->oldest) s->oldest = protected_from(s, r);
}

static bool may_add(const struct scan *s, const struct history_range *covers)
{
    const uint64_t zxid = s->q->kind == SEARCH_PAGE ? covers->from : covers->through;

    return !is_full(s) && is_wanted(s->q, zxid, 0, covers->through_ms);
}

/* The index of the item that the search visits after `done` others. */
static size_t in_order(const struct scan *s, size_t done, size_t count)
{
    return s->q->kind == SEARCH_PAGE ? count - 1 - done : done;
}

static void add_loaded(struct scan *s)
{
    struct history_record r;

    for (size_t i = 0, count = loaded_count(&s->loaded); i < count && !is_full(s); i++) {
        loaded_peek(&s->loaded, in_order(s, i, count), &r);
        if (matches(s, &r) && is_wanted(s->q, r.zxid, r.index, r.time_ms))
            add_record(s, &r);
    }
}

static void add_records(struct scan *s, const struct part *p)
{
    if (!may_add(s, &p->covers)) return;
    loaded_list(&s->loaded, p->block);
    add_loaded(s);
    for (size_t i = 0; p->stripes != 0 && i < p->segment->extents_count; i++) {
        const struct extent *e =
            &p->segment->extents[in_order(s, i, p->segment->extents_count)];

        if ((e->stripes & p->stripes) == 0 || !may_add(s, &e->covers)) continue;
        if (journal_load_extent(s->journal, p->segment, e, &s->loaded)) add_loaded(s);
        else add_gap(s, e->covers);
    }
}

static void find(struct scan *s)
{
    if (s->q->kind == SEARCH_PAGE) {
        for (size_t i = s->parts_count; i > 0; i--) {
            add_gap(s, gap_before(s, i));
            add_records(s, &s->parts[i - 1]);
        }
        add_gap(s, gap_before(s, 0));
        return;
    }
    for (size_t i = 0; i < s->parts_count; i++) {
        add_gap(s, gap_before(s, i));
        add_records(s, &s->parts[i]);
    }
    add_gap(s, gap_before(s, s->parts_count));
}

/* Whether the search has found nothing that shows the node at the moment, and no marker either. */
static bool seems_absent(const struct scan *s)
{
    struct reader found = reader_of(buf_bytes(&s->found));
    struct history_record r;

    if (!record_peek(&found, &r) || !record_decode_rest(&r)) return true;
    return r.kind == RECORD_CREATE ||
           (r.kind <= RECORD_DELETE && is_wanted(s->q, r.czxid, 0, r.ctime_ms));
}

/* The node's creation and deletion may have been discarded (H7 in thinning.h). */
static void find_thinning(struct scan *s)
{
    const size_t len = s->found.len;

    s->wants_thinning = true;
    s->count = 0;
    find(s);
    if (s->count > 0) buf_drop(&s->found, len);
    else s->count = len > 0;
}

/* --- H5 --- */

struct guard { /* the private ACLs that protect one result */
    struct history_record result;
    uint64_t hash; /* of its path */
    uint64_t from_zxid;
    struct buf acl;
};

struct guards {
    struct guard at[SEARCH_RECORDS_MAX];
    size_t count;
    uint64_t lost_zxid; /* the ACLs up to this transaction cannot be read */
};

static void note_acl(struct guard *guard, const struct history_record *r)
{
    if (r->zxid < guard->from_zxid || bytes_equal(buf_bytes(&guard->acl), r->acl) ||
        !acl_is_private(r->acl))
        return;
    const struct bytes acl = guard->acl.len == 0 ? r->acl : ACL_OF_NOBODY;

    buf_clear(&guard->acl);
    buf_put_bytes_raw(&guard->acl, acl);
}

static void apply_acl(struct guards *g, const struct history_record *r, uint64_t seed)
{
    const uint64_t hash = hash_keyed(r->path, seed);

    for (struct guard *guard = g->at; guard < g->at + g->count; guard++) {
        if (r->kind == RECORD_TREE_ACL ? path_is_within(guard->result.path, r->path)
                                       : guard->hash == hash)
            note_acl(guard, r);
    }
}

static void apply_loaded_acls(const struct scan *s, struct guards *g)
{
    struct history_record r;

    for (size_t i = 0; i < loaded_count(&s->loaded); i++) {
        loaded_peek(&s->loaded, i, &r);
        if (r.acl.len > 0 && r.zxid >= s->oldest &&
            is_within(r.path, s->q->path, s->q->recursive))
            apply_acl(g, &r, s->journal->seed);
    }
}

static void collect_acls(struct scan *s, const struct part *p, struct guards *g)
{
    const uint64_t stripes = p->segment == NULL ? 0 : p->stripes & p->segment->acl_stripes;

    if (p->covers.through < s->oldest) return;
    loaded_list(&s->loaded, p->block);
    apply_loaded_acls(s, g);
    for (size_t i = 0; stripes != 0 && i < p->segment->extents_count; i++) {
        const struct extent *e = &p->segment->extents[i];

        if ((e->stripes & stripes) == 0 || e->covers.through < s->oldest) continue;
        if (journal_load_extent(s->journal, p->segment, e, &s->loaded))
            apply_loaded_acls(s, g);
        else g->lost_zxid = e->covers.through;
    }
}

static void protect(struct scan *s, struct buf *out)
{
    struct guards *g = mem_zalloc(sizeof *g);
    struct history_record r;

    for (struct reader all = reader_of(buf_bytes(&s->found)); record_peek(&all, &r);) {
        if (record_decode_rest(&r))
            g->at[g->count++] =
                (struct guard){ .result = r,
                                .hash = hash_keyed(r.path, s->journal->seed),
                                .from_zxid = protected_from(s, &r) };
    }
    for (size_t i = 0; i < s->parts_count; i++) collect_acls(s, &s->parts[i], g);
    for (struct guard *guard = g->at; guard < g->at + g->count; guard++) {
        if (guard->acl.len > 0) guard->result.acl = buf_bytes(&guard->acl);
        if (guard->result.zxid <= g->lost_zxid) guard->result.acl = ACL_OF_NOBODY;
        record_encode(out, &guard->result);
        buf_fini(&guard->acl);
    }
    free(g);
}

bool journal_search(const struct journal *j, struct bytes recent, const struct search *q,
                    struct buf *found)
{
    struct buf room = { 0 };
    struct scan s = {
        .journal = j, .q = q, .series = series_of(q->path, &room), .oldest = UINT64_MAX
    };

    CHECK(q->limit <= SEARCH_RECORDS_MAX);
    buf_clear(found);
    list_parts(&s, recent);
    find(&s);
    if (q->kind != SEARCH_PAGE && seems_absent(&s)) find_thinning(&s);
    protect(&s, found);
    const bool more = is_full(&s);

    free(s.parts);
    loaded_fini(&s.loaded);
    buf_fini(&s.found);
    buf_fini(&s.room);
    buf_fini(&room);
    return more;
}

uint64_t journal_first_ms(const struct journal *j, struct bytes recent, uint64_t first_zxid)
{
    struct reader all = reader_of(recent);
    struct history_block b;

    if (j->count > 0) b.covers = j->segments[0].covers;
    else if (!block_next(&all, &b)) return 0;
    return b.covers.from == first_zxid + 1 ? b.covers.from_ms : 0;
}

uint64_t journal_gap_zxid(const struct journal *j, struct bytes recent, uint64_t zxid)
{
    struct history_block b;
    uint64_t through = 0, gap = 0;

    for (size_t i = 0; i < j->count; through = j->segments[i++].covers.through) {
        if (j->segments[i].covers.from > through + 1) gap = j->segments[i].covers.from - 1;
    }
    for (struct reader all = reader_of(recent); block_next(&all, &b);
         through = b.covers.through) {
        if (b.covers.from > through + 1) gap = b.covers.from - 1;
    }
    return through < zxid ? zxid : gap;
}
