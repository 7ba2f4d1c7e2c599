#include "tests/sim/checks/hearing.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/tree/path.h"
#include "tests/sim/world/world.h"

enum { ZXIDS_MAX = 1 << 15, PATHS_MAX = 1 << 16, NOTHING = UINT32_MAX };

struct happened {
    enum hearing_kind kind;
    uint32_t path_at, path_len; /* in hearing.paths */
    uint32_t before;            /* to the same node, or NOTHING */
    uint64_t zxid, data;        /* the data's hash */
};

struct hearing {
    struct happened *all; /* of all transactions, one after the other */
    uint32_t count, cap;
    uint32_t *from; /* by zxid: where its events begin; its end is the next one's begin */
    uint64_t newest;
    struct buf paths;
    uint32_t *latest; /* by the path's hash, open addressing: what happened last, plus 1 */
};

void hearing_init(struct world *w)
{
    w->hearing = mem_zalloc(sizeof *w->hearing);
    w->hearing->from = mem_zalloc((ZXIDS_MAX + 2) * sizeof(uint32_t));
    w->hearing->latest = mem_zalloc(PATHS_MAX * sizeof(uint32_t));
}

void hearing_fini(struct world *w)
{
    free(w->hearing->all);
    free(w->hearing->from);
    free(w->hearing->latest);
    buf_fini(&w->hearing->paths);
    free(w->hearing);
}

static uint64_t hash_of(struct bytes b)
{
    return hash_bytes(b, 11);
}

static struct bytes path_of(const struct hearing *h, const struct happened *one)
{
    return bytes_of(h->paths.ptr + one->path_at, one->path_len);
}

void hearing_txn(struct world *w, uint64_t zxid)
{
    struct hearing *h = w->hearing;

    CHECK(zxid < ZXIDS_MAX);
    CHECK(zxid == h->newest + 1);
    h->newest = zxid;
    h->from[zxid] = h->from[zxid + 1] = h->count;
}

static uint32_t *latest_of(const struct hearing *h, struct bytes path)
{
    for (uint64_t at = hash_of(path), tries = 0; tries < PATHS_MAX; at++, tries++) {
        uint32_t *place = &h->latest[at % PATHS_MAX];

        if (*place == 0 || bytes_equal(path_of(h, &h->all[*place - 1]), path)) return place;
    }
    CHECK(false);
}

static void happens(struct hearing *h, struct happened what, struct bytes path)
{
    if (h->count == h->cap) {
        h->cap = h->cap == 0 ? 4096 : 2 * h->cap;
        h->all = mem_grow(h->all, h->cap * sizeof *h->all);
    }
    what.zxid = h->newest;
    what.path_at = (uint32_t)h->paths.len;
    what.path_len = (uint32_t)path.len;
    buf_put_bytes_raw(&h->paths, path);
    h->all[h->count++] = what;
    h->from[h->newest + 1] = h->count;
}

void hearing_op(struct world *w, enum hearing_kind kind, struct bytes path,
                struct bytes data)
{
    struct hearing *h = w->hearing;
    uint32_t *latest = latest_of(h, path);
    const uint32_t before = *latest == 0 ? NOTHING : *latest - 1;

    *latest = h->count + 1;
    happens(h, (struct happened){ .kind = kind, .before = before, .data = hash_of(data) },
            path);
    if (kind == HEARING_CHANGED) return;
    happens(h, (struct happened){ .kind = HEARING_CHILDREN, .before = NOTHING },
            path_parent(path));
}

/* --- what of it a watch is told --- */

static bool is_at_or_below(struct bytes path, struct bytes top)
{
    if (path.len < top.len || memcmp(path.ptr, top.ptr, top.len) != 0) return false;
    return path.len == top.len || path.ptr[top.len] == '/';
}

static bool concerns(const struct heard *h, const struct happened *one)
{
    const struct bytes path = path_of(h->world->hearing, one);

    if (h->tree) return one->kind != HEARING_CHILDREN && is_at_or_below(path, h->path);
    if (!bytes_equal(path, h->path)) return false;
    if (one->kind == HEARING_CHILDREN) return h->children;
    return h->data || (h->children && one->kind == HEARING_DELETED);
}

/* Within a transaction only the last data of a node is told, with what came first; and that
 * a node's children changed is told once. */
static bool only_repeats(const struct hearing *all, const struct happened *one)
{
    if (one->kind == HEARING_CHANGED && one->before != NOTHING) {
        const struct happened *before = &all->all[one->before];

        return before->zxid == one->zxid && before->kind != HEARING_DELETED;
    }
    if (one->kind != HEARING_CHILDREN) return false;
    for (const struct happened *at = &all->all[all->from[one->zxid]]; at != one; at++) {
        if (at->kind != HEARING_CHILDREN) continue;
        if (bytes_equal(path_of(all, at), path_of(all, one))) return true;
    }
    return false;
}

/* What is to be told next of a transaction, from that place on. */
static uint32_t next_of(const struct heard *h, uint64_t zxid, uint32_t from)
{
    const struct hearing *all = h->world->hearing;

    for (uint32_t i = from; from != NOTHING && i < all->from[zxid + 1]; i++) {
        if (concerns(h, &all->all[i]) && !only_repeats(all, &all->all[i])) return i;
    }
    return NOTHING;
}

/* The last of the changes of a node that are told as one. */
static uint32_t last_of(const struct hearing *all, uint32_t first)
{
    uint32_t last = first;

    for (uint32_t i = first + 1; i < all->from[all->all[first].zxid + 1]; i++) {
        if (all->all[i].kind == HEARING_CHANGED && all->all[i].before == last) last = i;
    }
    return last;
}

static uint64_t newest(const struct heard *h)
{
    return h->world->hearing->newest;
}

/* The first transaction behind what was told that concerns it, up to `end`; 0: none. */
static uint64_t first_untold(struct heard *h, uint64_t end)
{
    if (h->at != 0 && next_of(h, h->at, h->next) != NOTHING) return h->at;
    if (h->sure < h->at) h->sure = h->at;
    while (h->sure < end) {
        const uint64_t zxid = h->sure + 1;

        if (next_of(h, zxid, h->world->hearing->from[zxid]) != NOTHING) return zxid;
        h->sure++;
    }
    return 0;
}

static _Noreturn void wrong(const struct heard *h, const char *what, uint64_t zxid)
{
    broken(h->world, "guest %u, the watch of %.*s: %s (zxid %" PRIu64 ", told up to %" PRIu64
                     ")", h->guest, (int)h->path.len, (const char *)h->path.ptr, what, zxid,
           h->at);
}

/* --- what it tells --- */

static void told_all(struct heard *h, uint64_t zxid)
{
    if (zxid < h->at) wrong(h, "goes back", zxid);
    h->at = h->sure = zxid;
    h->next = NOTHING;
}

void heard_before(struct heard *h, uint64_t zxid)
{
    told_all(h, zxid);
    h->armed = h->whole = true;
}

void heard_armed(struct heard *h, uint64_t zxid)
{
    const uint64_t missed = h->armed ? first_untold(h, zxid) : 0;

    if (missed != 0) wrong(h, "left one out before it was armed", missed);
    heard_lagged(h, zxid);
}

void heard_lagged(struct heard *h, uint64_t zxid)
{
    told_all(h, zxid);
    h->armed = true;
    h->whole = !h->snapshot;
    h->sum = 0;
}

/* H1: `zxid` is what comes next. A snapshot hears of what it told already, and of no other. */
static void follows(struct heard *h, uint64_t zxid)
{
    uint64_t missed;

    if (zxid > newest(h)) wrong(h, "tells of what was not chosen", zxid); /* H2 */
    if (zxid < h->at) wrong(h, "goes back", zxid);
    if (zxid == h->at) return;
    missed = h->whole ? first_untold(h, zxid - 1) : 0;
    if (missed != 0) wrong(h, "left one out, or a part of it", missed);
    told_all(h, zxid);
    h->next = h->world->hearing->from[zxid];
}

static bool is_event(const struct heard *h, uint32_t i, enum hearing_kind kind,
                     struct bytes path)
{
    const struct hearing *all = h->world->hearing;

    return all->all[i].kind == kind && bytes_equal(path_of(all, &all->all[i]), path);
}

/* A node as a number, so that a tree is a sum. */
static uint64_t node_as(const struct heard *h, struct bytes path, uint64_t zxid, uint64_t data)
{
    return hash_u64(hash_of(path), hash_u64(zxid, h->value ? data : 0));
}

static uint64_t node_after(const struct heard *h, uint32_t i)
{
    const struct hearing *all = h->world->hearing;
    const struct happened *one = &all->all[i];

    if (i == NOTHING || one->kind == HEARING_DELETED) return 0;
    return node_as(h, path_of(all, one), one->zxid, one->data);
}

void heard_event(struct heard *h, enum hearing_kind kind, uint64_t zxid, struct bytes path,
                 struct bytes data)
{
    const struct hearing *all = h->world->hearing;
    uint32_t i, last;

    if (!h->armed) wrong(h, "tells before it is armed", zxid);
    follows(h, zxid);
    i = next_of(h, zxid, h->next);
    while (!h->whole && i != NOTHING && !is_event(h, i, kind, path)) {
        i = next_of(h, zxid, i + 1);
    }
    if (i == NOTHING) wrong(h, "tells more than happened, or twice", zxid);
    if (!is_event(h, i, kind, path)) wrong(h, "tells of what did not happen then", zxid);
    h->next = i + 1;
    last = last_of(all, i);
    h->sum += node_after(h, last) - node_after(h, all->all[i].before);
    if (!h->value || (kind != HEARING_CREATED && kind != HEARING_CHANGED)) return;
    if (hash_of(data) != all->all[last].data) wrong(h, "tells other data", zxid);
}

void heard_node(struct heard *h, uint64_t zxid, struct bytes path, struct bytes data)
{
    if (!h->armed || h->whole) wrong(h, "tells of a snapshot without being asked", zxid);
    h->sum += node_as(h, path, zxid, hash_of(data));
}

/* H5. What happened to a node takes away what it was before. */
static uint64_t tree_at(const struct heard *h, uint64_t zxid)
{
    const struct hearing *all = h->world->hearing;
    uint64_t sum = 0;

    for (uint32_t i = 0; i < all->from[zxid + 1]; i++) {
        if (all->all[i].kind == HEARING_CHILDREN || !concerns(h, &all->all[i])) continue;
        sum += node_after(h, i) - node_after(h, all->all[i].before);
    }
    return sum;
}

void heard_ready(struct heard *h, uint64_t zxid)
{
    if (!h->armed || h->whole) wrong(h, "ends a snapshot without being asked", zxid);
    if (zxid > newest(h)) wrong(h, "tells of what was not chosen", zxid);
    if (h->sum != tree_at(h, zxid)) wrong(h, "its snapshot never was the tree", zxid);
    told_all(h, zxid);
    h->whole = true;
}

void heard_shown(struct heard *h, uint64_t zxid)
{
    uint64_t missed = h->whole && zxid <= newest(h) ? first_untold(h, zxid) : 0;

    if (missed != 0) wrong(h, "an answer came before the event", missed);
}

bool heard_all(struct heard *h)
{
    return h->whole && first_untold(h, newest(h)) == 0;
}
