#include "core/tree/subtree_prefetch.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/kv/pause.h"
#include "core/tree/path.h"
#include "core/tree/tx_meter.h"
#include "core/tree/walk.h"

enum {
    /* The maximum number of concurrent prefetches. Further requests wait. */
    SUBTREE_PREFETCHES_MAX = 16,
    COUNTS_MAX = 4,                    /* the same for counts, which can take minutes */
    KEPT_BYTES_MAX = 8 * TX_BYTES_MAX, /* of the paths of finished prefetches */
    SKIPPED_NODES_MAX = 10 * SUBTREE_NODES_MAX,
    IDLE_TURNS_MAX = 1000, /* an unused prefetch is dropped after this many iterations */
    IDLE_MS_MIN = 500,     /* but not before its user's pause can have ended */
};

/* A node's descendants have two key prefixes: one for its children and one for all deeper
 * nodes. The root needs only one. */
static void put_prefixes(struct subtree_prefetch *s, struct bytes top)
{
    buf_put_u8(&s->prefix[0], 'n');
    buf_put_bytes_raw(&s->prefix[0], top);
    if (path_is_root(top)) return;
    buf_put_bytes_raw(&s->prefix[1], buf_bytes(&s->prefix[0]));
    buf_put_u8(&s->prefix[0], 0);
    buf_put_u8(&s->prefix[1], '/');
}

static bool starts_with(struct bytes key, struct bytes prefix)
{
    return prefix.len > 0 && key.len >= prefix.len &&
           bytes_equal(bytes_of(key.ptr, prefix.len), prefix);
}

void subtree_prefetch_init(struct subtree_prefetch *s, struct bytes top,
                           enum subtree_prefetch_kind kind, uint64_t zxid)
{
    *s = (struct subtree_prefetch){ .kind = kind, .zxid = zxid };
    buf_put_bytes_raw(&s->top, top);
    put_prefixes(s, top);
}

void subtree_prefetch_fini(struct subtree_prefetch *s)
{
    buf_fini(&s->top);
    buf_fini(&s->paths);
    buf_fini(&s->places);
    buf_fini(&s->prefix[0]);
    buf_fini(&s->prefix[1]);
    buf_fini(&s->at);
}

static void subtree_prefetch_free(struct subtree_prefetches *all,
                                  struct subtree_prefetch *s)
{
    all->freed = true;
    all->counts -= s->kind == SUBTREE_PREFETCH_COUNT;
    all->open -= !s->done;
    list_remove(&s->link);
    subtree_prefetch_fini(s);
    free(s);
}

static struct subtree_prefetch *subtree_prefetch_of(struct list *link)
{
    return CONTAINER_OF(link, struct subtree_prefetch, link);
}

void subtree_prefetches_init(struct subtree_prefetches *s, struct kv_view *view)
{
    *s = (struct subtree_prefetches){ .view = view };
    list_init(&s->all);
}

void subtree_prefetches_clear(struct subtree_prefetches *s)
{
    while (!list_empty(&s->all)) subtree_prefetch_free(s, subtree_prefetch_of(s->all.next));
    s->freed = false;
}

/* --- for transactions --- */

static struct subtree_prefetch *find(struct subtree_prefetches *all, struct bytes top,
                                     enum subtree_prefetch_kind kind)
{
    LIST_EACH(at, &all->all)
    {
        struct subtree_prefetch *s = subtree_prefetch_of(at);

        if (s->kind == kind && bytes_equal(buf_bytes(&s->top), top)) return s;
    }
    return NULL;
}

const struct subtree_prefetch *subtree_prefetches_find(struct subtree_prefetches *all,
                                                       struct bytes top,
                                                       enum subtree_prefetch_kind kind)
{
    struct subtree_prefetch *s = find(all, top, kind);

    if (s == NULL || !s->done) return NULL;
    s->used = true;
    s->idle = 0;
    return s;
}

bool subtree_prefetches_can_help(struct subtree_prefetches *all, struct bytes top,
                                 enum subtree_prefetch_kind kind)
{
    if (all == NULL) return false;
    const struct subtree_prefetch *s = find(all, top, kind);

    if (s != NULL && s->done) return false;
    /* Another user could start its prefetch again and again. */
    return all->tries < SUBTREE_PREFETCH_TRIES_MAX || (s != NULL && s->user == all->user);
}

/* At the limit, a request waits, but only if a prefetch is still running. If all have finished, the
 * limit may be exceeded, so that a transaction that needs more prefetches does not wait forever.
 * Except for counts, a user waits only while one of its own is running. */
static bool has_slot(const struct subtree_prefetches *all, bool counts)
{
    uint32_t taken = 0;
    bool is_running = false;

    LIST_EACH(at, &all->all)
    {
        const struct subtree_prefetch *s = subtree_prefetch_of(at);

        if ((s->kind == SUBTREE_PREFETCH_COUNT) != counts) continue;
        taken++;
        is_running = is_running || (!s->done && (counts || s->user == all->user));
    }
    return !is_running || taken < (counts ? COUNTS_MAX : SUBTREE_PREFETCHES_MAX);
}

/* Every transaction updates every count, also one whose request is gone. */
static void free_oldest_count(struct subtree_prefetches *all)
{
    struct list *at = all->all.next;

    while (subtree_prefetch_of(at)->kind != SUBTREE_PREFETCH_COUNT) at = at->next;
    subtree_prefetch_free(all, subtree_prefetch_of(at));
}

int subtree_prefetches_request(struct subtree_prefetches *all, struct bytes top,
                               enum subtree_prefetch_kind kind, uint64_t zxid)
{
    all->wanted = true;
    if (find(all, top, kind) != NULL || !has_slot(all, kind == SUBTREE_PREFETCH_COUNT))
        return ERR_PENDING;
    if (kind == SUBTREE_PREFETCH_COUNT && all->counts == COUNTS_MAX) free_oldest_count(all);
    struct subtree_prefetch *s = mem_alloc(sizeof *s);

    subtree_prefetch_init(s, top, kind, zxid);
    s->user = all->user;
    list_push(&all->all, &s->link);
    all->counts += kind == SUBTREE_PREFETCH_COUNT;
    all->open++;
    return ERR_PENDING;
}

void subtree_prefetches_end(struct subtree_prefetches *all)
{
    LIST_EACH_SAFE(at, after, &all->all)
    {
        struct subtree_prefetch *s = subtree_prefetch_of(at);

        if (s->used && !all->wanted) subtree_prefetch_free(all, s);
        else s->used = false;
    }
    all->wanted = false;
}

struct bytes subtree_prefetch_path(const struct subtree_prefetch *s, uint64_t i)
{
    uint32_t place;

    CHECK(i < s->nodes);
    memcpy(&place, s->places.ptr + i * sizeof place, sizeof place);
    struct reader r = reader_of(bytes_of(s->paths.ptr + place, s->paths.len - place));
    return read_bytes(&r, LONG_PATH_BYTES_MAX);
}

/* --- reading --- */

static void note(struct subtree_prefetch *s, struct bytes path, const struct node *n)
{
    const uint32_t place = (uint32_t) s->paths.len;

    if (s->kind == SUBTREE_PREFETCH_COPY && n->owner != 0) {
        s->too_large = ++s->skipped > SKIPPED_NODES_MAX;
        s->skipped_cost += cost_of_skip(path, n);
        return;
    }
    s->nodes++;
    s->bytes += s->kind == SUBTREE_PREFETCH_COUNT ? n->data.len : node_bytes(n);
    if (s->kind == SUBTREE_PREFETCH_COUNT) return;
    buf_put(&s->places, &place, sizeof place);
    buf_put_bytes(&s->paths, path);
    s->too_large =
        s->nodes > SUBTREE_NODES_MAX || s->paths.len > TX_BYTES_MAX ||
        s->bytes > (s->kind == SUBTREE_PREFETCH_COPY ? TX_BYTES_MAX : TX_LOADED_BYTES_MAX);
}

/* Reads one node into the prefetch. Returns the work done: 1, plus 1 for every
 * WALK_WORK_BYTES of data and ACL. */
static uint64_t read_node(struct subtree_prefetch *s, struct kv_view *v, struct bytes path)
{
    struct node n;

    if (!(s->kind == SUBTREE_PREFETCH_COUNT ? node_read_head : node_find)(v, path, &n))
        return STEP_NODES_MAX; /* a seek paused here, or the root is missing */
    note(s, path, &n);
    return 1 + node_bytes(&n) / WALK_WORK_BYTES;
}

/* Advances s->at to the next key, or to where the seek paused. Returns false at the end. */
static bool next_key(struct subtree_prefetch *s, struct kv_view *v)
{
    struct buf key = { 0 };

    for (; s->part < 2; s->part++) {
        const struct bytes prefix = buf_bytes(&s->prefix[s->part]);
        const struct bytes from = s->at.len > 0 ? buf_bytes(&s->at) : prefix;

        if (prefix.len > 0 &&
            kv_seek_step(v, prefix, from, KV_FORWARD, 0, &key) != KV_NONE) {
            buf_fini(&s->at);
            s->at = key;
            return true;
        }
        buf_clear(&s->at);
    }
    buf_fini(&key);
    return false;
}

static uint64_t read_next(struct subtree_prefetch *s, struct kv_view *v, struct buf *path)
{
    s->done = !next_key(s, v);
    if (s->done) return 0;
    node_key_path(path, buf_bytes(&s->at));
    return read_node(s, v, buf_bytes(path));
}

/* Moves s->at one level down. */
static uint64_t descend(struct subtree_prefetch *s, struct kv_view *v, struct buf *name)
{
    struct kv_pausable pausable;
    bool is_paused = false;
    struct node n = { 0 };

    v = kv_pausable_init(&pausable, v, s->pauses, &is_paused);
    if (s->at.len == 0) buf_put_bytes_raw(&s->at, buf_bytes(&s->top));
    s->done = !node_read_head(v, buf_bytes(&s->at), &n) || n.children == 0 ||
              !node_child_next(v, buf_bytes(&s->at), BYTES_LIT(""), KV_FORWARD, name);
    s->done = s->done && !is_paused;
    s->pauses = is_paused ? s->pauses + 1 : 0;
    if (is_paused) return STEP_NODES_MAX;
    if (!s->done) {
        buf_put_u8(&s->at, '/');
        buf_put_bytes_raw(&s->at, buf_bytes(name));
    }
    return 1 + node_bytes(&n) / WALK_WORK_BYTES;
}

uint64_t subtree_prefetch_run(struct subtree_prefetch *s, struct kv_view *v,
                              uint64_t work_max)
{
    struct buf path = { 0 };
    const uint64_t until_us = kv_took_us(v) + work_max * WALK_WORK_US;
    uint64_t work = 0;

    if (!s->begun) work += read_node(s, v, buf_bytes(&s->top));
    s->begun = true;
    while (work < work_max && kv_took_us(v) < until_us && !s->too_large && !s->done) {
        work += (s->kind == SUBTREE_PREFETCH_LEAF ? descend : read_next)(s, v, &path);
    }
    s->done = s->done || s->too_large;
    buf_fini(&path);
    return work;
}

static bool is_unused(const struct subtree_prefetches *all, struct subtree_prefetch *s)
{
    if (s->idle++ == 0) s->idle_since_ms = all->now_ms;
    return s->idle > IDLE_TURNS_MAX &&
           (all->now_ms == 0 || all->now_ms >= s->idle_since_ms + IDLE_MS_MIN);
}

/* A recipe may never ask for its prefetch again. Those that finished last are kept. */
static void free_unused(struct subtree_prefetches *all)
{
    size_t kept_bytes = 0;

    for (struct list *at = all->all.prev; at != &all->all;) {
        struct subtree_prefetch *s = subtree_prefetch_of(at);

        at = at->prev;
        if (!s->done) continue;
        kept_bytes += s->paths.len;
        if (is_unused(all, s) || (s->paths.len > 0 && kept_bytes > KEPT_BYTES_MAX))
            subtree_prefetch_free(all, s);
    }
}

/* Users take turns, and so do the running prefetches of one user. */
static void end_turn(struct subtree_prefetches *all, struct subtree_prefetch *last)
{
    struct list behind;

    list_init(&behind);
    list_remove(&last->link);
    LIST_EACH_SAFE(at, after, &all->all)
    {
        if (subtree_prefetch_of(at)->done || subtree_prefetch_of(at)->user != last->user)
            continue;
        list_remove(at);
        list_push(&behind, at);
    }
    list_push(&behind, &last->link);
    list_splice(&all->all, &behind);
}

bool subtree_prefetches_step(struct subtree_prefetches *all, uint64_t nodes)
{
    bool done = false;

    free_unused(all);
    if (all->open > 0) {
        struct subtree_prefetch *s = subtree_prefetch_of(all->all.next);

        while (s->done) s = subtree_prefetch_of(s->link.next);
        subtree_prefetch_run(s, all->view, nodes);
        end_turn(all, s);
        done = s->done;
        all->open -= done;
    }
    done = done || all->freed;
    all->freed = false;
    return done;
}

/* --- keeping counts up to date --- */

static bool has_passed(const struct subtree_prefetch *s, struct bytes key)
{
    for (int part = 0; part < 2; part++) {
        if (!starts_with(key, buf_bytes(&s->prefix[part]))) continue;
        if (part != s->part) return part < s->part;
        return s->at.len > 0 && bytes_cmp(key, buf_bytes(&s->at)) <= 0;
    }
    return false;
}

static void add(struct subtree_prefetch *s, struct bytes cell, int64_t sign)
{
    struct node n;

    CHECK(node_decode(cell, &n) == 0);
    s->nodes += (uint64_t) sign;
    s->bytes += (uint64_t) (sign * (int64_t) n.data.len);
}

static void follow(struct subtree_prefetches *all, struct subtree_prefetch *s,
                   struct bytes top_key, const struct kv_change *c)
{
    struct bytes before;

    if (!s->begun || !(bytes_equal(c->key, top_key) || has_passed(s, c->key))) return;
    if (kv_get(all->view, c->key, &before)) add(s, before, -1);
    if (c->value.ptr != NULL) add(s, c->value, 1);
}

void subtree_prefetches_follow(struct subtree_prefetches *all,
                               const struct kv_overlay *changes)
{
    struct buf top_key = { 0 };
    struct kv_change c;

    if (all->counts == 0) return;
    LIST_EACH(at, &all->all)
    {
        struct subtree_prefetch *s = subtree_prefetch_of(at);

        if (s->kind != SUBTREE_PREFETCH_COUNT) continue;
        node_key(&top_key, buf_bytes(&s->top));
        for (const struct list *entry = NULL; kv_overlay_step(changes, &entry, &c);) {
            if (c.key.ptr[0] == 'n') follow(all, s, buf_bytes(&top_key), &c);
        }
    }
    buf_fini(&top_key);
}
