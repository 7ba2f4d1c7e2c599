/* A million watches stand here, so a watch is 64 bytes, and its links are numbers of places
 * rather than pointers; a path is kept once for all its watches. */
#include "core/watch/watch.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/watch/watch_inside.h"

enum { IDS_FIRST = 64 };

void watch_table_init(struct watch_table *t, uint64_t seed)
{
    *t = (struct watch_table){ .seed = seed };
    list_init(&t->dropped);
}

/* --- places --- */

static void places_grow(struct watch_table *t)
{
    const uint32_t chunks = t->places / WATCH_CHUNK;

    t->chunks = mem_grow(t->chunks, (chunks + 1) * sizeof t->chunks[0]);
    t->chunks[chunks] = mem_zalloc(WATCH_CHUNK * sizeof(struct watch));
    t->vacant = mem_grow(t->vacant, (t->places + WATCH_CHUNK) / 8);
    t->vacant_at = t->places / 64;
    memset(&t->vacant[t->vacant_at], 0xff, WATCH_CHUNK / 8);
    t->places += WATCH_CHUNK;
    t->free += WATCH_CHUNK;
}

/* Places are taken in ascending order, whatever the order of their release, because a list of
 * scattered watches is several times slower. Some stay free, which keeps the search short. */
static uint32_t place_take(struct watch_table *t)
{
    if (t->free <= t->places / 64) places_grow(t);
    while (t->vacant[t->vacant_at] == 0) t->vacant_at = (t->vacant_at + 1) % (t->places / 64);
    uint64_t *word = &t->vacant[t->vacant_at];
    const uint32_t place = 64 * t->vacant_at + (uint32_t) __builtin_ctzll(*word) + 1;

    *word &= *word - 1;
    t->free--;
    return place;
}

static void place_give(struct watch_table *t, uint32_t place)
{
    *watch_at(t, place) = (struct watch){ 0 };
    t->vacant[(place - 1) / 64] |= UINT64_C(1) << (place - 1) % 64;
    t->free++;
}

/* --- ids --- */

/* Clients number their watches consecutively. Such IDs get adjacent chains, which avoids a cache
 * miss for each watch when many of them end together. */
static uint32_t *id_chain(const struct watch_table *t, uint64_t owner_hash, uint64_t id)
{
    const uint64_t hash = hash_u64(id / IDS_FIRST, owner_hash) + id % IDS_FIRST;

    return &t->ids[hash & (t->ids_size - 1)];
}

static uint32_t watch_find(const struct watch_table *t, uint64_t owner, uint64_t id)
{
    uint32_t place = t->count == 0 ? 0 : *id_chain(t, hash_u64(owner, t->seed), id);

    while (place != 0) {
        const struct watch *w = watch_at(t, place);

        if (w->id == id && w->owner->handle == owner && !watch_has_ended(w)) break;
        place = w->chain;
    }
    return place;
}

static void id_add(struct watch_table *t, uint32_t place)
{
    struct watch *w = watch_at(t, place);
    uint32_t *chain = id_chain(t, w->owner->link.hash, w->id);

    w->chain = *chain;
    *chain = place;
}

static void ids_grow(struct watch_table *t)
{
    const size_t size = t->ids_size == 0 ? IDS_FIRST : 2 * t->ids_size;

    free(t->ids);
    t->ids = mem_zalloc(size * sizeof *t->ids);
    t->ids_size = size;
    for (uint32_t place = 1; place <= t->places; place++) {
        if (watch_at(t, place)->path != NULL) id_add(t, place);
    }
}

static void id_take(struct watch_table *t, uint32_t place)
{
    const struct watch *w = watch_at(t, place);
    uint32_t *at = id_chain(t, w->owner->link.hash, w->id);

    while (*at != place) {
        CHECK(*at != 0);
        at = &watch_at(t, *at)->chain;
    }
    *at = w->chain;
}

/* --- paths --- */

uint64_t watch_hash_part(struct bytes path, size_t *at, uint64_t hash)
{
    const size_t from = *at;

    while (*at < path.len && path.ptr[*at] != '/') ++*at;
    return hash_keyed(bytes_of(path.ptr + from, *at - from), hash);
}

uint64_t watch_hash_path(const struct watch_table *t, struct bytes path, bool tree)
{
    uint64_t hash = t->seed;

    if (!tree) return hash_keyed(path, hash);
    for (size_t at = 1; at < path.len; at++) hash = watch_hash_part(path, &at, hash);
    return hash;
}

struct watch_path *watch_path_find(const struct watch_table *t, struct bytes path,
                                   uint64_t hash, bool tree)
{
    for (struct table_link *at = table_chain(&t->paths, hash); at != NULL; at = at->next) {
        struct watch_path *p = CONTAINER_OF(at, struct watch_path, link);

        if (at->hash != hash || p->tree != tree) continue;
        if (bytes_equal(bytes_of(p->bytes, p->len), path)) return p;
    }
    return NULL;
}

static struct watch_path *path_take(struct watch_table *t, struct bytes path, bool tree)
{
    const uint64_t hash = watch_hash_path(t, path, tree);
    struct watch_path *p = watch_path_find(t, path, hash, tree);

    if (p != NULL) return p;
    CHECK(path.len <= UINT16_MAX);
    p = mem_alloc(sizeof *p + path.len);
    *p = (struct watch_path){ .len = (uint16_t) path.len, .tree = tree };
    memcpy(p->bytes, path.ptr, path.len);
    table_add(&t->paths, &p->link, hash);
    t->trees += tree;
    if (tree && path.len > t->tree_len_max) t->tree_len_max = path.len;
    t->path_bytes += path.len;
    return p;
}

/* --- owners --- */

struct watch_owner *watch_owner_find(const struct watch_table *t, uint64_t handle)
{
    const uint64_t hash = hash_u64(handle, t->seed);

    for (struct table_link *at = table_chain(&t->owners, hash); at != NULL; at = at->next) {
        struct watch_owner *o = CONTAINER_OF(at, struct watch_owner, link);

        if (o->handle == handle) return o;
    }
    return NULL;
}

static struct watch_owner *owner_take(struct watch_table *t, uint64_t handle)
{
    struct watch_owner *o = watch_owner_find(t, handle);

    if (o != NULL) return o;
    o = mem_zalloc(sizeof *o);
    o->handle = handle;
    list_init(&o->dropped);
    table_add(&t->owners, &o->link, hash_u64(handle, t->seed));
    return o;
}

/* --- arming --- */

static bool what_is_legal(unsigned what)
{
    return what == WATCH_TREE || (what != 0 && what <= (WATCH_DATA | WATCH_CHILDREN));
}

bool watch_add(struct watch_table *t, const struct watch_spec *spec)
{
    CHECK(what_is_legal(spec->what));
    if (watch_armed(t, spec->owner, spec->id)) return false; /* W1 */
    watch_reclaim(t, watch_weight(spec->path.len));
    if (t->count >= t->ids_size) ids_grow(t);

    const uint32_t place = place_take(t);
    struct watch *w = watch_at(t, place);

    *w = (struct watch){ .path = path_take(t, spec->path, spec->what == WATCH_TREE),
                         .owner = owner_take(t, spec->owner),
                         .run = spec->run,
                         .id = spec->id,
                         .since = spec->since,
                         .what = spec->what & 7u,
                         .once = spec->once,
                         .queued = spec->queued,
                         .filtered = spec->filtered,
                         .value = spec->value };
    w->path->what |= (uint8_t) spec->what;
    if (w->run != NULL) w->run->watches++;
    if (w->owner->count++ == 0) w->owner->account = spec->account;
    if (w->owner->account != NULL) *w->owner->account += watch_weight(w->path->len);
    w->owner->weight += watch_weight(w->path->len);
    if (w->queued && w->owner->queue == 0) w->owner->queue = place;
    t->count++;
    watch_list_add(t, &w->path->watches, place, OF_PATH);
    watch_list_add(t, &w->owner->watches, place, OF_OWNER);
    id_add(t, place);
    if (w->queued || watch_is_resuming(w)) watch_park(t, place);
    return true;
}

bool watch_armed(const struct watch_table *t, uint64_t owner, uint64_t id)
{
    return watch_find(t, owner, id) != 0;
}

static struct watch_spec spec_of(const struct watch *w)
{
    return (struct watch_spec){ .id = w->id,
                                .path = bytes_of(w->path->bytes, w->path->len),
                                .what = w->what,
                                .once = w->once,
                                .value = w->value,
                                .is_behind = watch_is_behind(w),
                                .since = w->since,
                                .run = w->run };
}

bool watch_describe(const struct watch_table *t, uint64_t owner, uint64_t id,
                    struct watch_spec *spec)
{
    const uint32_t place = watch_find(t, owner, id);

    if (place == 0) return false;
    *spec = spec_of(watch_at(t, place));
    return true;
}

bool watch_dequeue(struct watch_table *t, uint64_t owner, struct watch_spec *spec)
{
    struct watch_owner *o = watch_owner_find(t, owner);

    while (o != NULL && o->queue != 0) {
        const uint32_t place = o->queue;
        struct watch *w = watch_at(t, place);

        o->queue = w->next[OF_OWNER];
        if (!w->queued) continue;
        w->queued = false;
        watch_make_live(t, place);
        w->run = watch_run_new();
        w->run->live = true;
        w->run->watches = 1;
        *spec = spec_of(w);
        return true;
    }
    return false;
}

size_t watch_count(const struct watch_table *t)
{
    return t->count;
}

size_t watch_count_of(const struct watch_table *t, uint64_t owner)
{
    const struct watch_owner *o = watch_owner_find(t, owner);

    return o == NULL ? 0 : o->count;
}

void watch_each(const struct watch_table *t, watch_each_fn each, void *ctx)
{
    for (uint32_t place = 1; place <= t->places; place++) {
        const struct watch *w = watch_at(t, place);

        if (!watch_has_ended(w)) each(ctx, w->owner->handle, bytes_of(w->path->bytes, w->path->len));
    }
}

/* --- the end of a watch --- */

static void path_release(struct watch_table *t, struct watch_path *p)
{
    if (p->watches.first != 0 || p->backlog != NULL) return;
    t->trees -= p->tree;
    if (t->trees == 0) t->tree_len_max = 0;
    t->path_bytes -= p->len;
    table_remove(&t->paths, &p->link);
    free(p);
}

static void owner_release(struct watch_table *t, struct watch_owner *o)
{
    if (--o->count != 0) return;
    if (list_empty(&o->dropped)) table_remove(&t->owners, &o->link);
    else list_remove(&o->dropped);
    free(o);
}

static inline void leave_owner_and_run(struct watch_table *t, uint32_t place)
{
    struct watch *w = watch_at(t, place);
    struct watch_owner *o = w->owner;

    watch_list_take(t, &o->watches, w, OF_OWNER);
    t->count -= !watch_has_ended(w);
    o->parked -= w->parked;
    if (o->queue == place) o->queue = w->next[OF_OWNER];
    o->weight -= watch_weight(w->path->len);
    if (o->account != NULL) *o->account -= watch_weight(w->path->len);
    owner_release(t, o);
    if (w->run != NULL && --w->run->watches == 0 && !w->run->held) free(w->run);
    w->run = NULL;
}

void watch_release(struct watch_table *t, uint32_t place)
{
    struct watch *w = watch_at(t, place);

    id_take(t, place);
    watch_leave_path(t, w);
    leave_owner_and_run(t, place);
    path_release(t, w->path);
    place_give(t, place);
}

void watch_set_aside(struct watch_table *t, uint32_t place)
{
    struct watch *w = watch_at(t, place);

    watch_leave_path(t, w);
    path_release(t, w->path);
    w->path = path_take(t, BYTES_LIT(""), false); /* no event has this path */
    watch_list_add(t, &w->path->watches, place, OF_PATH);
}

void watch_remove(struct watch_table *t, uint64_t owner, uint64_t id)
{
    const uint32_t place = watch_find(t, owner, id);

    if (place != 0) watch_release(t, place);
}

void watch_drop(struct watch_table *t, uint64_t owner)
{
    struct watch_owner *o = watch_owner_find(t, owner);

    if (o == NULL) return;
    table_remove(&t->owners, &o->link);
    list_push(&t->dropped, &o->dropped);
    t->count -= o->count;
    if (o->account != NULL) *o->account -= o->weight;
    o->account = NULL;
}

void watch_reclaim(struct watch_table *t, size_t watches_max)
{
    for (; watches_max > 0 && !list_empty(&t->dropped); watches_max--)
        watch_release(t, LIST_FIRST(&t->dropped, struct watch_owner, dropped)->watches.first);
}

/* It has the hash of `o`, so watches that move to it stay in their chains of IDs. */
static struct watch_owner *dropped_owner_new(struct watch_table *t, const struct watch_owner *o)
{
    struct watch_owner *dropped = mem_zalloc(sizeof *dropped);

    dropped->link.hash = o->link.hash;
    list_push(&t->dropped, &dropped->dropped);
    return dropped;
}

void watch_drop_if(struct watch_table *t, uint64_t owner,
                   bool (*ends)(void *ctx, const struct watch_spec *spec), void *ctx)
{
    const struct watch_owner *o = watch_owner_find(t, owner); /* freed with its last watch */
    struct watch_owner *dropped = NULL;

    for (uint32_t place = o == NULL ? 0 : o->watches.first, next; place != 0; place = next) {
        struct watch *w = watch_at(t, place);
        const struct watch_spec spec = spec_of(w);

        next = w->next[OF_OWNER];
        if (!ends(ctx, &spec)) continue;
        if (dropped == NULL) dropped = dropped_owner_new(t, o);
        leave_owner_and_run(t, place);
        w->owner = dropped;
        dropped->parked += w->parked;
        dropped->count++;
        watch_list_add(t, &dropped->watches, place, OF_OWNER);
    }
}

void watch_table_fini(struct watch_table *t)
{
    for (size_t i = 0; i < t->owners.size; i++) {
        while (t->owners.chains[i] != NULL) {
            watch_drop(t, CONTAINER_OF(t->owners.chains[i], struct watch_owner, link)->handle);
        }
    }
    watch_reclaim(t, SIZE_MAX);
    table_fini(&t->owners);
    table_fini(&t->paths);
    for (uint32_t i = 0; i < t->places / WATCH_CHUNK; i++) free(t->chunks[i]);
    free(t->chunks);
    free(t->vacant);
    free(t->ids);
    buf_fini(&t->hits);
    buf_fini(&t->hit_paths);
    buf_fini(&t->members);
    buf_fini(&t->cursors);
    buf_fini(&t->found);
    buf_fini(&t->groups);
    buf_fini(&t->firings);
}

/* --- runs --- */

struct watch_run *watch_run_new(void)
{
    struct watch_run *run = mem_zalloc(sizeof *run);

    run->held = true;
    return run;
}

void watch_run_let_go(struct watch_run *run)
{
    CHECK(run->held);
    run->held = run->now = false;
    run->live = true;
    run->walk = NULL;
    if (run->watches == 0) free(run);
}

static bool has_failed(void *ctx, const struct watch_spec *spec)
{
    (void) ctx;
    return spec->run != NULL && spec->run->failed;
}

void watch_run_drop(struct watch_table *t, uint64_t owner, struct watch_run *run)
{
    CHECK(run->held);
    run->failed = true;
    if (run->watches > 0) watch_drop_if(t, owner, has_failed, NULL);
    CHECK(run->watches == 0);
}

/* --- judging --- */

static size_t list_count(const struct watch_table *t, const struct watch_place *list,
                         enum list_of which)
{
    size_t count = 0;

    for (uint32_t place = list->first; place != 0; count++) {
        place = watch_at(t, place)->next[which];
    }
    return count;
}

void watch_table_check(const struct watch_table *t)
{
    size_t of_owners = 0, of_paths = 0, trees = 0;

    for (size_t i = 0; i < t->owners.size; i++) {
        for (struct table_link *at = t->owners.chains[i]; at != NULL; at = at->next) {
            const struct watch_owner *o = CONTAINER_OF(at, struct watch_owner, link);

            of_owners += o->count;
            CHECK(list_count(t, &o->watches, OF_OWNER) == o->count);
        }
    }
    for (size_t i = 0; i < t->paths.size; i++) {
        for (struct table_link *at = t->paths.chains[i]; at != NULL; at = at->next) {
            const struct watch_path *p = CONTAINER_OF(at, struct watch_path, link);

            of_paths += list_count(t, &p->watches, OF_PATH);
            trees += p->tree;
            CHECK(p->watches.first != 0 || p->backlog != NULL);
            if (p->backlog == NULL) continue;
            CHECK(list_count(t, &p->backlog->watches, OF_PATH) == p->backlog->count);
            of_paths += p->backlog->count;
        }
    }
    LIST_EACH(at, &t->dropped) of_paths -= CONTAINER_OF(at, struct watch_owner, dropped)->count;
    CHECK(of_owners == t->count);
    CHECK(of_paths == t->count);
    CHECK(trees == t->trees);
}
