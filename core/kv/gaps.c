#include "core/kv/gaps.h"

#include <stdlib.h>

#include "core/base/check.h"

enum { FAMILIES_MAX = 4096 };
enum { FRONT = 0, BACK, RECENT, GAPS_COUNT };

struct family {
    struct buf name, end;
    struct kv_gap gaps[GAPS_COUNT];
};

struct kv_gaps {
    uint64_t seed;
    struct family *families[FAMILIES_MAX]; /* allocated on first use */
    /* Which places are somebody's. Each change of a key asks, mostly for one that is not:
     * these few bytes are at hand, where the places are far away in memory. */
    uint64_t settled[FAMILIES_MAX / 64];
    size_t count; /* of them; while it is 0 nothing is looked up */
    uint64_t slow[FAMILIES_MAX / 64]; /* the places that gaps_mark_slow() has marked */
    bool has_slow;
};

struct kv_gaps *gaps_new(uint64_t seed)
{
    struct kv_gaps *g = mem_zalloc(sizeof *g);

    g->seed = seed;
    return g;
}

static void gap_fini(struct kv_gap *gap)
{
    buf_fini(&gap->low.key);
    buf_fini(&gap->high.key);
}

static void family_free(struct family *f)
{
    buf_fini(&f->name);
    buf_fini(&f->end);
    for (size_t i = 0; i < GAPS_COUNT; i++) gap_fini(&f->gaps[i]);
    free(f);
}

void gaps_free(struct kv_gaps *g)
{
    if (g == NULL) return;
    for (size_t i = 0; i < FAMILIES_MAX; i++) {
        if (g->families[i] != NULL) family_free(g->families[i]);
    }
    free(g);
}

void gaps_clear(struct kv_gaps *g)
{
    if (g->count > 0) memset(g->settled, 0, sizeof g->settled);
    if (g->has_slow) memset(g->slow, 0, sizeof g->slow);
    g->count = 0;
    g->has_slow = false;
}

size_t gaps_family(struct bytes key)
{
    const uint8_t *end;

    if (key.len == 0 || key.ptr[0] != 'n') return key.len == 0 ? 0 : 1;
    end = memchr(key.ptr, 0, key.len);
    return end == NULL ? 0 : (size_t)(end - key.ptr) + 1;
}

static bool is_settled(const struct kv_gaps *g, size_t place)
{
    return (g->settled[place / 64] >> place % 64 & 1) != 0;
}

/* Where the family with this name has its place, whoever is there now. Clients choose only
 * the names of nodes, so the other kinds need no hash. */
static size_t place_of(const struct kv_gaps *g, struct bytes name)
{
    return name.len == 1 ? name.ptr[0] : hash_keyed(name, g->seed) % FAMILIES_MAX;
}

static struct bytes name_of(struct bytes key)
{
    return bytes_of(key.ptr, gaps_family(key));
}

bool gaps_were_slow(const struct kv_gaps *g, struct bytes key)
{
    const size_t place = place_of(g, name_of(key));

    return (g->slow[place / 64] >> place % 64 & 1) != 0;
}

void gaps_mark_slow(struct kv_gaps *g, struct bytes prefix)
{
    const size_t place = place_of(g, name_of(prefix));

    g->slow[place / 64] |= UINT64_C(1) << place % 64;
    g->has_slow = true;
}

/* What is known where the family of this key has its place, or NULL. It may be of another
 * family, which does no harm: its gaps are true, and the key does not lie in them. */
static inline struct family *family_of(const struct kv_gaps *g, struct bytes key)
{
    const struct bytes name = g->count == 0 ? (struct bytes){ 0 } : name_of(key);
    const size_t place = name.len == 0 ? 0 : place_of(g, name);

    return name.len > 0 && is_settled(g, place) ? g->families[place] : NULL;
}

/* Both directions begin strictly beyond `from`, so that may be the end that they leave. */
static bool begins_in(const struct kv_gap *gap, struct bytes from,
                      enum kv_direction direction)
{
    if (!gap->known) return false;
    int low = bytes_cmp(buf_bytes(&gap->low.key), from);
    int high = bytes_cmp(from, buf_bytes(&gap->high.key));
    return direction == KV_FORWARD ? low <= 0 && high < 0 : low < 0 && high <= 0;
}

struct kv_gap *gaps_find(struct kv_gaps *g, struct bytes prefix, struct bytes from,
                         enum kv_direction direction)
{
    struct family *f = family_of(g, prefix);

    for (size_t i = 0; f != NULL && i < GAPS_COUNT; i++) {
        if (begins_in(&f->gaps[i], from, direction)) return &f->gaps[i];
    }
    return NULL;
}

static void end_set(struct kv_end *end, struct bytes key, enum kv_end_kind kind)
{
    end->kind = kind;
    if (bytes_equal(buf_bytes(&end->key), key)) return;
    buf_clear(&end->key);
    buf_put_bytes_raw(&end->key, key);
}

/* The place of the family, displacing who is there. */
static struct family *settle(struct kv_gaps *g, struct bytes name)
{
    const size_t place = place_of(g, name);

    if (g->families[place] == NULL) g->families[place] = mem_zalloc(sizeof(struct family));
    struct family *f = g->families[place];

    CHECK(name.len > 0);
    if (!is_settled(g, place))
        g->count++;
    else if (bytes_equal(buf_bytes(&f->name), name))
        return f;
    g->settled[place / 64] |= UINT64_C(1) << place % 64;
    buf_clear(&f->name);
    buf_put_bytes_raw(&f->name, name);
    for (size_t i = 0; i < GAPS_COUNT; i++)
        f->gaps[i].known = false;
    kv_prefix_end(name, &f->end);
    return f;
}

static void gap_set(struct kv_gap *gap, const struct kv_gap_range *range)
{
    end_set(&gap->low, range->low, range->low_kind);
    end_set(&gap->high, range->high, range->high_kind);
    gap->known = true;
}

void gaps_learn(struct kv_gaps *g, struct bytes prefix, const struct kv_gap_range *range)
{
    if (range->low.len > GAP_KEY_BYTES_MAX || range->high.len > GAP_KEY_BYTES_MAX) return;
    struct family *f = settle(g, name_of(prefix));
    struct kv_gap *gap = &f->gaps[RECENT];

    CHECK(bytes_cmp(range->low, range->high) < 0);
    if (bytes_equal(range->high, buf_bytes(&f->end))) gap = &f->gaps[BACK];
    if (bytes_equal(range->low, buf_bytes(&f->name))) gap = &f->gaps[FRONT];
    gap_set(gap, range);
}

/* At the back the gap behind the key is left, elsewhere the one before it. */
static void gap_put(struct kv_gap *gap, bool back, struct bytes key)
{
    int low = bytes_cmp(key, buf_bytes(&gap->low.key));
    int high = low <= 0 ? -1 : bytes_cmp(key, buf_bytes(&gap->high.key));

    if (low == 0) gap->low.kind = KV_END_KEY;
    if (high == 0) gap->high.kind = KV_END_KEY;
    if (low <= 0 || high >= 0) return;
    if (key.len > GAP_KEY_BYTES_MAX) gap->known = false;
    else end_set(back ? &gap->low : &gap->high, key, KV_END_KEY); /* G1 */
}

void gaps_put(struct kv_gaps *g, struct bytes key)
{
    struct family *f = family_of(g, key);

    for (size_t i = 0; f != NULL && i < GAPS_COUNT; i++) {
        if (f->gaps[i].known) gap_put(&f->gaps[i], i == BACK, key);
    }
}

static void gap_deleted(struct kv_gap *gap, struct bytes key) /* G2 */
{
    if (bytes_equal(buf_bytes(&gap->low.key), key)) gap->low.kind = KV_END_FREE;
    if (bytes_equal(buf_bytes(&gap->high.key), key)) gap->high.kind = KV_END_FREE;
}

void gaps_deleted(struct kv_gaps *g, struct bytes key)
{
    struct family *f = family_of(g, key);

    for (size_t i = 0; f != NULL && i < GAPS_COUNT; i++) {
        if (f->gaps[i].known) gap_deleted(&f->gaps[i], key);
    }
}

void gaps_each(const struct kv_gaps *g, gaps_each_fn each, void *ctx)
{
    for (size_t i = 0; i < FAMILIES_MAX; i++) {
        const struct family *f = g->families[i];

        for (size_t k = 0; is_settled(g, i) && k < GAPS_COUNT; k++) {
            if (f->gaps[k].known) each(ctx, &f->gaps[k]);
        }
    }
}
