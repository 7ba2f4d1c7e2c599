#include "core/kv/kv.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/kv/gaps.h"
#include "core/kv/order.h"
#include "core/kv/place.h"
#include "core/kv/probe.h"
#include "core/kv/seek.h"

enum {
    ROOM_SPARE_MAX = 64,  /* bytes that a shorter value may leave unused where it lies */
    COPY_BYTES_MAX = 256, /* up to here a copy is cheaper than to exchange an entry */
    DIGEST_DELETED = 1,   /* stands in a digest for the value of a deletion */
};

/* -- Views ---------------------------------------------------------------------------- */

bool kv_first(struct kv_view *v, struct bytes prefix, struct buf *key)
{
    struct bytes value;

    if (prefix.len > 0 && kv_get(v, prefix, &value)) {
        buf_clear(key);
        buf_put_bytes_raw(key, prefix);
        return true;
    }
    return kv_seek(v, prefix, prefix, KV_FORWARD, key);
}

bool kv_last(struct kv_view *v, struct bytes prefix, struct buf *key)
{
    struct buf end = { 0 };
    bool found;

    kv_prefix_end(prefix, &end);
    found = kv_seek(v, prefix, buf_bytes(&end), KV_BACKWARD, key);
    buf_fini(&end);
    return found;
}

bool kv_next(struct kv_view *v, struct bytes prefix, struct buf *key)
{
    struct bytes from = key->len == 0 ? prefix : buf_bytes(key);
    struct buf next = { 0 };
    bool found = kv_seek(v, prefix, from, KV_FORWARD, &next);

    buf_fini(key);
    *key = next;
    if (!found) buf_fini(key);
    return found;
}

void kv_prefix_end(struct bytes prefix, struct buf *out)
{
    buf_clear(out);
    while (prefix.len > 0 && prefix.ptr[prefix.len - 1] == 0xff) prefix.len--;
    buf_put_bytes_raw(out, prefix);
    if (prefix.len == 0) buf_put_u8(out, 0xff);
    else out->ptr[out->len - 1]++;
}

/* -- Entries -------------------------------------------------------------------------- */

static struct kv_entry *entry_of_stamp(struct list *l)
{
    return CONTAINER_OF(l, struct kv_entry, by_stamp);
}

static size_t entry_room(size_t key_len, size_t value_room)
{
    return offsetof(struct kv_entry, data) + key_len + value_room;
}

static inline struct kv_entry *entry_new(struct kv_overlay *o, struct bytes key, uint64_t hash,
                                         size_t value_len)
{
    size_t room = kv_pool_room(entry_room(key.len, value_len));
    struct kv_entry *e = kv_pool_alloc(&o->pool, room);

    CHECK(key.len <= UINT32_MAX);
    CHECK(room - entry_room(key.len, 0) <= UINT32_MAX);
    e->hash = hash;
    e->key_len = (uint32_t) key.len;
    e->value_len = (uint32_t) value_len;
    e->value_room = (uint32_t) (room - entry_room(key.len, 0));
    if (key.len > 0) memcpy(e->data, key.ptr, key.len);
    return e;
}

static void entry_free(struct kv_overlay *o, struct kv_entry *e)
{
    kv_pool_free(&o->pool, e, entry_room(e->key_len, e->value_room));
}

/* True when a value of `len` bytes may lie where the old one does: it fits, and a small
 * value does not keep the memory of a large one. */
static bool entry_fits(const struct kv_entry *e, size_t len)
{
    return len <= e->value_room && e->value_room - len <= ROOM_SPARE_MAX;
}

/* `tail` may lie in this very entry, so it is moved first. A null `tail` makes a deletion. */
static inline void entry_set(struct kv_entry *e, struct bytes head, struct bytes tail)
{
    uint8_t *value = e->data + e->key_len;

    CHECK(head.len + tail.len <= e->value_room);
    e->value_len = (uint32_t) (head.len + tail.len);
    e->deleted = tail.ptr == NULL;
    if (tail.len > 0 && tail.ptr != value + head.len) memmove(value + head.len, tail.ptr, tail.len);
    if (head.len > 0) memcpy(value, head.ptr, head.len);
}

static size_t entry_bytes(const struct kv_entry *e)
{
    return (size_t) e->key_len + e->value_len;
}

/* Makes `e`, which is in no list, the newest change. */
static inline void overlay_stamp(struct kv_overlay *o, struct kv_entry *e, uint64_t stamp)
{
    struct list *newest = o->by_stamp.prev;

    CHECK(list_empty(&o->by_stamp) || entry_of_stamp(newest)->stamp <= stamp);
    e->stamp = stamp;
    list_push(&o->by_stamp, &e->by_stamp);
}

static inline void overlay_loosen(struct kv_overlay *o, struct kv_entry *e)
{
    e->loose = true;
    list_push(&o->loose[loose_of(entry_key(e))], &e->by_loose);
}

static inline void overlay_insert(struct kv_overlay *o, struct kv_entry *e, uint64_t stamp)
{
    table_insert(&o->table, o->count, e);
    overlay_loosen(o, e);
    overlay_stamp(o, e, stamp);
    o->count++;
    o->bytes += entry_bytes(e);
}

/* Takes `e` out of the tree, or out of those that are not in it yet. */
static void overlay_unorder(struct kv_overlay *o, struct kv_entry *e)
{
    if (e->loose) list_remove(&e->by_loose);
    else order_remove(&o->root, e);
}

static void overlay_remove(struct kv_overlay *o, struct kv_entry *e)
{
    kv_table_remove(&o->table, e);
    overlay_unorder(o, e);
    list_remove(&e->by_stamp);
    o->count--;
    o->bytes -= entry_bytes(e);
    entry_free(o, e);
}

static void overlay_replace(struct kv_overlay *o, struct kv_entry *old, struct kv_entry *e,
                            uint64_t stamp)
{
    kv_table_replace(&o->table, old, e);
    e->is_new = old->is_new;
    overlay_unorder(o, old);
    overlay_loosen(o, e);
    list_remove(&old->by_stamp);
    overlay_stamp(o, e, stamp);
    o->bytes += entry_bytes(e);
    o->bytes -= entry_bytes(old);
    entry_free(o, old);
}

static inline void overlay_rewrite(struct kv_overlay *o, struct kv_entry *e, struct bytes head,
                                   struct bytes tail, uint64_t stamp)
{
    o->bytes += head.len + tail.len - e->value_len; /* wraps as it should for a shorter value */
    list_remove(&e->by_stamp);
    overlay_stamp(o, e, stamp);
    entry_set(e, head, tail);
}

/* -- Reading -------------------------------------------------------------------------- */

static bool entry_read(const struct kv_entry *e, struct bytes *value)
{
    if (!e->deleted) *value = entry_value(e);
    return !e->deleted; /* K2 */
}

static bool overlay_get(struct kv_view *v, struct bytes key, uint64_t hash, struct bytes *value)
{
    const uint64_t seed = v->seed;

    do {
        const struct kv_overlay *o = (const struct kv_overlay *) v;
        const struct kv_entry *e = o->count == 0 ? NULL : table_find(&o->table, key, hash);

        if (e != NULL) return entry_read(e, value);
        v = o->below;
    } while (v != NULL && v->get == overlay_get && v->seed == seed);
    if (v == NULL) return false;
    return v->seed == seed ? v->get(v, key, hash, value) : kv_get(v, key, value);
}

/* What the layers below the own one say. */
static bool below_get(const struct kv_overlay *o, struct bytes key, uint64_t hash,
                      struct bytes *value)
{
    if (o->below == NULL) return false;
    if (o->below->seed != o->view.seed) return kv_get(o->below, key, value);
    return o->below->get(o->below, key, hash, value);
}

static inline __attribute__((always_inline)) struct kv_place locate(const struct kv_overlay *o,
                                                                    struct bytes key)
{
    const uint64_t hash = kv_hash(key, o->view.seed);

    return (struct kv_place){ key, hash, table_find(&o->table, key, hash) };
}

void kv_locate(const struct kv_overlay *o, struct bytes key, struct kv_place *at)
{
    *at = locate(o, key);
}

bool kv_get_place(const struct kv_overlay *o, struct bytes key, struct kv_place *at,
                  struct bytes *value)
{
    *at = locate(o, key);
    return at->own != NULL ? entry_read(at->own, value) : below_get(o, key, at->hash, value);
}

/* -- Changes -------------------------------------------------------------------------- */

static inline void digest_change(struct kv_overlay *o, struct bytes key, struct bytes value)
{
    if (!o->digesting) return;
    o->digest = hash_bytes(key, o->digest);
    o->digest = value.ptr == NULL ? hash_u64(DIGEST_DELETED, o->digest)
                                  : hash_bytes(value, o->digest);
}

/* A deletion leaves a mark when there may be something below for it to hide. */
static bool needs_mark(const struct kv_overlay *o, const struct kv_entry *old)
{
    return o->below != NULL && !(o->settled && old != NULL && old->is_new); /* K4 */
}

/* A put, or with a null `tail` a deletion that needs a mark. Returns the entry. */
static inline __attribute__((always_inline)) struct kv_entry *
store(struct kv_overlay *o, const struct kv_place *at, struct bytes head, struct bytes tail,
      uint64_t stamp)
{
    struct kv_entry *old = at->own, *e;

    if (old == NULL || old->deleted != (tail.ptr == NULL)) seek_note(o, at->key, tail.ptr != NULL);
    if (old != NULL && entry_fits(old, head.len + tail.len)) {
        overlay_rewrite(o, old, head, tail, stamp);
        return old;
    }
    e = entry_new(o, at->key, at->hash, head.len + tail.len);
    entry_set(e, head, tail);
    e->is_new = false;
    if (old == NULL) overlay_insert(o, e, stamp);
    else overlay_replace(o, old, e, stamp);
    return e;
}

static struct kv_entry *put(struct kv_overlay *o, const struct kv_place *at, struct bytes head,
                            struct bytes tail, uint64_t stamp)
{
    if (tail.ptr == NULL) tail = BYTES_LIT(""); /* it is a value, even when null */
    struct kv_entry *e = store(o, at, head, tail, stamp);

    digest_change(o, entry_key(e), entry_value(e));
    return e;
}

void kv_delete_at(struct kv_overlay *o, const struct kv_place *at, uint64_t stamp)
{
    const struct bytes none = { 0 };

    digest_change(o, at->key, none);
    if (needs_mark(o, at->own)) {
        store(o, at, none, none, stamp);
    } else if (at->own != NULL) {
        seek_note(o, at->key, false);
        overlay_remove(o, at->own);
    }
}

void kv_put_at(struct kv_overlay *o, const struct kv_place *at, struct bytes head,
               struct bytes tail, uint64_t stamp)
{
    put(o, at, head, tail, stamp);
}

void kv_put_new_at(struct kv_overlay *o, const struct kv_place *at, struct bytes head,
                   struct bytes tail, uint64_t stamp)
{
    CHECK(at->own == NULL || at->own->deleted);
    struct kv_entry *e = put(o, at, head, tail, stamp);

    if (at->own == NULL) e->is_new = true; /* a mark may hide a key below: K4 */
}

void kv_put(struct kv_overlay *o, struct bytes key, struct bytes value, uint64_t stamp)
{
    const struct kv_place at = locate(o, key);

    put(o, &at, (struct bytes){ 0 }, value, stamp);
}

void kv_put_new(struct kv_overlay *o, struct bytes key, struct bytes value, uint64_t stamp)
{
    const struct kv_place at = locate(o, key);

    kv_put_new_at(o, &at, (struct bytes){ 0 }, value, stamp);
}

void kv_delete(struct kv_overlay *o, struct bytes key, uint64_t stamp)
{
    const struct kv_place at = locate(o, key);

    kv_delete_at(o, &at, stamp);
}

bool kv_take(struct kv_overlay *o, struct bytes key, uint64_t stamp)
{
    size_t len;

    return kv_take_sized(o, key, stamp, &len);
}

bool kv_take_sized(struct kv_overlay *o, struct bytes key, uint64_t stamp, size_t *len)
{
    struct kv_place at;
    struct bytes value;

    if (!kv_get_place(o, key, &at, &value)) return false;
    *len = value.len;
    kv_delete_at(o, &at, stamp);
    return true;
}

/* Of the entries no large one is left. */
static void overlay_empty(struct kv_overlay *o)
{
    kv_table_clear(&o->table, o->count);
    kv_pool_clear(&o->pool);
    list_init(&o->by_stamp);
    list_init(&o->loose[KV_LOOSE_NODES]);
    list_init(&o->loose[KV_LOOSE_OTHERS]);
    o->root = NULL;
    o->count = 0;
    o->bytes = 0;
}

static void overlay_remove_all(struct kv_overlay *o)
{
    if (o->pool.large > 0) {
        LIST_EACH_SAFE(at, after, &o->by_stamp) entry_free(o, entry_of_stamp(at));
    }
    overlay_empty(o);
}

void kv_overlay_clear(struct kv_overlay *o)
{
    if (o->count > 0 || o->pool.has_idle) overlay_remove_all(o); /* a move has emptied it */
    seek_forget(o);
}

void kv_overlay_forget(struct kv_overlay *o, uint64_t stamp)
{
    /* Clearing would shrink a sparse table, and the next batch would have to grow it again. */
    if (o->count > o->table.size / 8 && entry_of_stamp(o->by_stamp.prev)->stamp <= stamp) {
        overlay_remove_all(o);
        return;
    }
    while (!list_empty(&o->by_stamp)) {
        struct kv_entry *oldest = entry_of_stamp(o->by_stamp.next);

        if (oldest->stamp > stamp) return;
        overlay_remove(o, oldest);
    }
    kv_pool_clear(&o->pool); /* a burst's memory is not kept */
}

/* -- Moving --------------------------------------------------------------------------- */

struct move {
    struct kv_overlay *from, *to;
    uint64_t stamp;
    bool rehash;
};

/* Another overlay's entry as one of `to`: a small one is copied, a large one handed on. */
static struct kv_entry *entry_take(struct kv_overlay *from, struct kv_overlay *to,
                                   struct kv_entry *e)
{
    size_t room = entry_room(e->key_len, e->value_room);
    struct kv_entry *own;

    if (kv_pool_is_large(room)) {
        kv_pool_pass(&from->pool, &to->pool);
        return e;
    }
    own = kv_pool_alloc(&to->pool, room);
    memcpy(own, e, entry_room(e->key_len, e->value_len));
    return own;
}

static void move_entry(void *ctx, struct kv_entry *e)
{
    const struct move *m = ctx;
    struct kv_overlay *to = m->to;
    struct bytes value = e->deleted ? (struct bytes){ 0 } : entry_value(e);
    struct kv_entry *old;

    digest_change(to, entry_key(e), value);
    if (m->rehash) e->hash = kv_hash(entry_key(e), to->view.seed);
    old = table_find(&to->table, entry_key(e), e->hash);
    if (old == NULL || old->deleted != e->deleted) seek_note(to, entry_key(e), !e->deleted);
    if (e->deleted && !needs_mark(to, old)) {
        if (old != NULL) overlay_remove(to, old);
        entry_free(m->from, e);
    } else if (old != NULL && value.len <= COPY_BYTES_MAX && entry_fits(old, value.len)) {
        overlay_rewrite(to, old, (struct bytes){ 0 }, value, m->stamp);
        entry_free(m->from, e);
    } else if (old != NULL) {
        overlay_replace(to, old, entry_take(m->from, to, e), m->stamp);
    } else {
        e->is_new = false; /* it may be, but `to` was not told */
        overlay_insert(to, entry_take(m->from, to, e), m->stamp);
    }
}

void kv_overlay_move(struct kv_overlay *from, struct kv_overlay *to, uint64_t stamp)
{
    struct move m = { .from = from,
                      .to = to,
                      .stamp = stamp,
                      .rehash = from->view.seed != to->view.seed };

    CHECK(from != to);
    if (to->digesting) {
        overlay_order(from, (struct bytes){ 0 });
        order_walk(from->root, move_entry, &m);
    } else {
        LIST_EACH_SAFE(at, after, &from->by_stamp) move_entry(&m, entry_of_stamp(at));
    }
    overlay_empty(from);
    seek_forget(from);
}

void kv_overlay_hand(struct kv_overlay *from, struct kv_overlay *to)
{
    struct kv_overlay old = *to;

    CHECK(to->count == 0);
    CHECK(to->pool.large == 0);
    CHECK(to->view.seed == from->view.seed);
    seek_forget(to);
    to->count = from->count;
    to->bytes = from->bytes;
    to->root = from->root;
    to->table = from->table;
    to->pool = from->pool;
    list_splice(&to->by_stamp, &from->by_stamp);
    list_splice(&to->loose[KV_LOOSE_NODES], &from->loose[KV_LOOSE_NODES]);
    list_splice(&to->loose[KV_LOOSE_OTHERS], &from->loose[KV_LOOSE_OTHERS]);
    from->count = from->bytes = 0;
    from->root = NULL;
    from->table = old.table; /* empty, but of the right size already */
    from->pool = old.pool;
}

/* -- Walking -------------------------------------------------------------------------- */

bool kv_overlay_changes(const struct kv_overlay *o, struct bytes key, uint64_t hash)
{
    return o->count > 0 && table_find(&o->table, key, hash) != NULL;
}

void kv_overlay_order(struct kv_overlay *o)
{
    overlay_order(o, (struct bytes){ 0 });
}

struct visit {
    kv_each_fn each;
    void *ctx;
};

static void visit_entry(void *ctx, struct kv_entry *e)
{
    const struct visit *visit = ctx;
    struct bytes value = e->deleted ? (struct bytes){ 0 } : entry_value(e);

    visit->each(visit->ctx, entry_key(e), value, e->stamp);
}

void kv_overlay_each(struct kv_overlay *o, kv_each_fn each, void *ctx)
{
    struct visit visit = { .each = each, .ctx = ctx };

    overlay_order(o, (struct bytes){ 0 });
    order_walk(o->root, visit_entry, &visit);
}

bool kv_overlay_step(const struct kv_overlay *o, const struct list **at,
                     struct kv_change *change)
{
    const struct list *next = *at == NULL ? o->by_stamp.next : (*at)->next;
    const struct kv_entry *e;

    if (next == &o->by_stamp) return false;
    e = CONTAINER_OF(next, const struct kv_entry, by_stamp);
    *at = next;
    change->key = entry_key(e);
    change->value = e->deleted ? (struct bytes){ 0 } : entry_value(e);
    change->hash = e->hash;
    change->is_new = e->is_new;
    return true;
}

/* -- Life ----------------------------------------------------------------------------- */

void kv_overlay_init(struct kv_overlay *o, struct kv_view *below, uint64_t seed)
{
    *o = (struct kv_overlay){ .view = { .seed = seed,
                                        .get = overlay_get,
                                        .seek = overlay_seek,
                                        .far = below == NULL ? NULL : below->far },
                              .below = below };
    list_init(&o->by_stamp);
    list_init(&o->loose[KV_LOOSE_NODES]);
    list_init(&o->loose[KV_LOOSE_OTHERS]);
}

void kv_overlay_remember(struct kv_overlay *o)
{
    if (o->gaps != NULL) return;
    seek_forget(o); /* runs.h, R3 */
    o->gaps = gaps_new(o->view.seed);
    o->keeps_runs = true;
}

void kv_overlay_stop_remembering(struct kv_overlay *o)
{
    seek_forget(o);
    gaps_free(o->gaps);
    o->gaps = NULL;
    o->keeps_runs = false;
}

void kv_overlay_fini(struct kv_overlay *o)
{
    kv_overlay_clear(o);
    kv_table_fini(&o->table);
    kv_pool_fini(&o->pool);
    kv_overlay_stop_remembering(o);
}

static void check_stamps(const struct kv_overlay *o)
{
    uint64_t stamp = 0;

    LIST_EACH(at, &o->by_stamp) {
        CHECK(entry_of_stamp(at)->stamp >= stamp);
        stamp = entry_of_stamp(at)->stamp;
    }
}

static bool is_below(const struct kv_overlay *o, struct bytes key)
{
    struct bytes value;

    return o->below != NULL && kv_get(o->below, key, &value);
}

static size_t loose_count(const struct kv_overlay *o, enum kv_loose which)
{
    size_t count = 0;

    LIST_EACH(at, &o->loose[which])
    {
        CHECK(entry_of_loose(at)->loose);
        CHECK(loose_of(entry_key(entry_of_loose(at))) == which);
        count++;
    }
    return count;
}

static void check_entries(const struct kv_overlay *o)
{
    size_t count = 0, bytes = 0, large = 0;

    LIST_EACH(at, &o->by_stamp) {
        const struct kv_entry *e = entry_of_stamp(at);

        CHECK(e->hash == kv_hash(entry_key(e), o->view.seed));
        CHECK(IMPLIES(e->deleted, needs_mark(o, e)));
        CHECK(IMPLIES(o->settled && e->is_new, !is_below(o, entry_key(e)))); /* K4 */
        if (kv_pool_is_large(entry_room(e->key_len, e->value_room))) large++;
        count++;
        bytes += entry_bytes(e);
    }
    CHECK(count == o->count);
    CHECK(bytes == o->bytes);
    CHECK(large == o->pool.large);
}

void kv_overlay_check(struct kv_overlay *o)
{
    size_t loose = loose_count(o, KV_LOOSE_NODES) + loose_count(o, KV_LOOSE_OTHERS);

    CHECK(kv_table_check(&o->table) == o->count);
    CHECK(order_check(o->root) + loose == o->count);
    check_entries(o);
    check_stamps(o);
    seek_check(o);
}
