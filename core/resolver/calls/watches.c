#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/resolver/calls/account.h"
#include "core/resolver/calls/calls.h"
#include "core/resolver/expiring.h"
#include "core/tree/node.h"
#include "core/tree/op.h"
#include "core/tree/path.h"

enum {
    MALLOC_BYTES = 16,      /* what an allocation takes beside its content */
    READ_BYTES = 4096, /* of a node's data count as one more read */
    NAMES_MAX = 1000, /* of watches_would_wake() */
    SLEEP_READS_MAX = 4096, /* of one wake-up, to find the calls that need no run */
    SLEEP_READS_US = 10000, /* those reads cannot yield, unlike a run */
    /* Waking a call frees all its watches. One wake-up does that for any number of calls with few
     * paths, but for only so many bytes of the others. Its paths then wake their remaining calls later. */
    FEW_PATHS = 4,
    WAKE_BYTES_MAX = 2 << 20,
};

/* A path that somebody waits for; it goes with its last waiter, and its first one pays for it. */
struct call_watch_path {
    struct table_link link;
    /* The first one, then calls with few paths, then the others in the order in which they came. */
    struct list waiters;
    struct list by_waking; /* linked while calls from before `wake` remain */
    uint64_t wake;       /* the latest of r->calls->wakes that has visited them */
    uint64_t compared;   /* likewise the latest that has compared a number with their bounds */
    struct script_bounds bounds; /* within those of each waiter */
    bool has_bounds;             /* some waiter has had any */
    struct bytes path;   /* the bytes that follow this struct */
};

struct call_watch {
    struct list by_path, by_call;
    struct call_watch_path *at;
    struct parked_call *call;
    struct script_bounds bounds;
};

static const struct script_bounds ALL_NUMBERS = { INT64_MIN, INT64_MAX };

enum { WATCH_BYTES = sizeof(struct call_watch) + MALLOC_BYTES };

static size_t path_bytes(struct bytes path)
{
    return sizeof(struct call_watch_path) + MALLOC_BYTES + path.len;
}

static struct call_watch *watch_of_path(struct list *l)
{
    return CONTAINER_OF(l, struct call_watch, by_path);
}

static struct call_watch_path *path_find(const struct resolver *r, struct bytes path)
{
    uint64_t hash = hash_keyed(path, r->seed);

    for (struct table_link *l = table_chain(&r->calls->watch_paths, hash); l != NULL;
         l = l->next) {
        struct call_watch_path *at = CONTAINER_OF(l, struct call_watch_path, link);

        if (l->hash == hash && bytes_equal(at->path, path)) return at;
    }
    return NULL;
}

static struct call_watch_path *path_make(struct resolver *r, struct bytes path)
{
    struct call_watch_path *at = path_find(r, path);

    if (at != NULL) return at;
    at = mem_alloc(sizeof *at + path.len);
    memcpy(at + 1, path.ptr, path.len);
    at->path = bytes_of(at + 1, path.len);
    at->wake = at->compared = 0;
    at->bounds = ALL_NUMBERS;
    at->has_bounds = false;
    list_init(&at->waiters);
    list_init(&at->by_waking);
    table_add(&r->calls->watch_paths, &at->link, hash_keyed(path, r->seed));
    return at;
}

static bool bounds_include(struct script_bounds b, int64_t number)
{
    return b.below <= number && number < b.at_least;
}

static void bounds_narrow(struct script_bounds *b, struct script_bounds to)
{
    if (to.below > b->below) b->below = to.below;
    if (to.at_least < b->at_least) b->at_least = to.at_least;
}

static void watch_add(struct resolver *r, struct parked_call *c, struct bytes path)
{
    const struct script_bounds bounds = script_wait_take_bounds(&path);
    struct call_watch_path *at = path_make(r, path);
    struct call_watch *w;

    bounds_narrow(&at->bounds, bounds);
    at->has_bounds |= bounds.below < bounds.at_least;
    /* A call's watches are made in one go, so a path named twice is found at the end. */
    if (!list_empty(&at->waiters) && watch_of_path(at->waiters.prev)->call == c) {
        bounds_narrow(&watch_of_path(at->waiters.prev)->bounds, bounds);
        return;
    }
    w = mem_alloc(sizeof *w);
    w->bounds = bounds;
    w->at = at;
    w->call = c;
    c->wakes_seen = r->calls->wakes;
    c->watch_bytes += WATCH_BYTES + (list_empty(&at->waiters) ? path_bytes(path) : 0);
    list_push(&at->waiters, &w->by_path);
    list_push(&c->watches, &w->by_call);
}

/* A call that keeps waking keeps its position, so it is searched too. */
void call_note_wait(struct resolver *r, struct parked_call *c)
{
    if (c->is_unsearched) return;
    c->is_unsearched = true;
    c->wait_ms = r->now_ms;
    list_remove(&c->by_search);
    list_push(&r->calls->unsearched, &c->by_search);
}

/* Anyone can wait for any node. Other users' calls with many paths must not
 * delay the hand-over of a lock. */
static void watches_finish(struct resolver *r, struct parked_call *c)
{
    size_t count = 0;

    LIST_EACH(l, &c->watches)
    {
        const struct bytes path = CONTAINER_OF(l, struct call_watch, by_call)->at->path;

        if (count++ < EXPIRY_AWAITED_MAX) expiring_note_awaited(r, script_wait_path(path));
    }
    c->has_few_paths = count <= FEW_PATHS;
    call_note_wait(r, c);
    call_recharge(r, c);
    if (!c->has_few_paths) return;
    LIST_EACH(l, &c->watches)
    {
        struct call_watch *w = CONTAINER_OF(l, struct call_watch, by_call);
        struct list *first = w->at->waiters.next;

        if (first == &w->by_path) continue;
        list_remove(&w->by_path);
        list_push(first->next, &w->by_path);
    }
}

/* Of the paths that the call wants gone, the first that is there; null: all are gone. */
static struct bytes first_there(struct resolver *r, const struct parked_call *c, size_t *reads)
{
    struct reader reader = reader_of(buf_bytes(&c->until_gone));
    struct node n;

    while (reader_left(&reader) > 0) {
        struct bytes path = read_bytes(&reader, SIZE_MAX);

        *reads += 1;
        if (!node_read_head(&r->pending.view, path, &n)) continue;
        *reads += node_bytes(&n) / READ_BYTES;
        return path;
    }
    return (struct bytes){ 0 };
}

/* The next in a queue has moved up, and what it waits for now nobody else does: so it needs
 * no run. Otherwise it is to look for its place: were all to wait for the same, one change
 * would wake them all. */
static bool sleeps_on(struct resolver *r, struct parked_call *c, size_t *reads)
{
    if (*reads >= SLEEP_READS_MAX) return false;
    struct bytes path = first_there(r, c, reads);

    if (path.ptr == NULL || path_find(r, path) != NULL) return false;
    watch_add(r, c, path);
    watches_finish(r, c);
    return true;
}

size_t watches_bytes(const struct resolver *r, struct bytes paths, bool until_gone)
{
    size_t bytes = until_gone ? paths.len : 0;

    for (struct reader reader = reader_of(paths); reader_left(&reader) > 0;) {
        const struct bytes path = read_bytes(&reader, paths.len);
        /* While the call pays nothing anyway, it needs no lookup. */
        const bool shared = bytes + path_bytes(path) > CALL_FREE_BYTES / 2 && path_find(r, path) != NULL;

        bytes += WATCH_BYTES + (shared ? 0 : path_bytes(path));
    }
    return bytes;
}

void watches_set(struct resolver *r, struct parked_call *c, struct bytes paths, bool until_gone)
{
    struct reader reader = reader_of(paths);
    size_t reads = 0;

    CHECK(list_empty(&c->watches));
    buf_clear(&c->until_gone);
    if (until_gone) buf_put_bytes_raw(&c->until_gone, paths);
    const struct bytes first = first_there(r, c, &reads);

    if (first.ptr != NULL) watch_add(r, c, first);
    while (first.ptr == NULL && reader_left(&reader) > 0) {
        struct bytes path = read_bytes(&reader, paths.len);

        CHECK(!reader.bad);
        watch_add(r, c, path);
    }
    watches_finish(r, c);
}

static void watch_free(struct resolver *r, struct call_watch *w)
{
    struct call_watch_path *at = w->at;
    const bool has_paid = at->waiters.next == &w->by_path;

    list_remove(&w->by_call);
    list_remove(&w->by_path);
    free(w);
    if (list_empty(&at->waiters)) {
        table_remove(&r->calls->watch_paths, &at->link);
        list_remove(&at->by_waking);
        free(at);
    } else if (has_paid) {
        struct parked_call *next = watch_of_path(at->waiters.next)->call;

        next->watch_bytes += path_bytes(at->path);
        call_recharge(r, next);
    }
}

void watches_drop(struct resolver *r, struct parked_call *c)
{
    while (!list_empty(&c->watches)) {
        watch_free(r, LIST_FIRST(&c->watches, struct call_watch, by_call));
    }
    c->watch_bytes = 0;
    call_recharge(r, c);
}

bool watches_fit_wake(const struct parked_call *c, size_t *woken_bytes)
{
    if (c->has_few_paths || list_empty(&c->watches)) return true;
    if (*woken_bytes >= WAKE_BYTES_MAX) return false;
    *woken_bytes += c->watch_bytes;
    return true;
}

static bool woken_push(struct resolver *r, struct parked_call *c)
{
    if (c->woken) return true;
    if (r->calls->woken_count == 0) r->calls->woken_bytes = 0;
    if (!watches_fit_wake(c, &r->calls->woken_bytes)) return false;
    c->woken = true;
    if (r->calls->woken_count == r->calls->woken_cap) {
        r->calls->woken_cap = r->calls->woken_cap == 0 ? 64 : 2 * r->calls->woken_cap;
        r->calls->woken = mem_grow(r->calls->woken, r->calls->woken_cap * sizeof *r->calls->woken);
    }
    r->calls->woken[r->calls->woken_count++] = c;
    return true;
}

/* False: some calls that have not seen the path's change remain. */
static bool waiters_wake(struct resolver *r, struct call_watch_path *at)
{
    bool is_done = true;

    LIST_EACH(l, &at->waiters)
    {
        struct parked_call *c = watch_of_path(l)->call;

        if (c->wakes_seen < at->wake) {
            if (woken_push(r, c)) continue;
            is_done = false;
        }
        if (l != at->waiters.next && !c->has_few_paths) break;
    }
    return is_done;
}

static void all_wake(struct resolver *r, struct call_watch_path *at)
{
    if (at == NULL || at->wake == r->calls->wakes) return;
    at->wake = r->calls->wakes;
    if (waiters_wake(r, at) || r->calls->is_explaining || !list_empty(&at->by_waking)) return;
    list_push(&r->calls->waking, &at->by_waking);
    work_add(r, &r->calls->late_wakes, NULL, WORK_SYSTEM);
}

static void path_wake(struct resolver *r, struct bytes path)
{
    all_wake(r, path_find(r, path));
}

/* The first word of the data, if it is an integer of at most 18 digits. */
static bool number_read(struct bytes data, int64_t *number)
{
    const size_t first = data.len > 0 && data.ptr[0] == '-';
    size_t at = first;

    for (*number = 0; at < data.len && data.ptr[at] != ' '; at++) {
        if (data.ptr[at] < '0' || data.ptr[at] > '9' || at - first == 18) return false;
        *number = 10 * *number + (data.ptr[at] - '0');
    }
    if (first > 0) *number = -*number;
    return at > first;
}

/* Wakes the calls whose bounds exclude the number. False: all must wake instead. A transaction
 * compares only once for each path, because it can have thousands of writes. */
static bool some_wake(struct resolver *r, struct call_watch_path *at, int64_t number)
{
    struct script_bounds rest = ALL_NUMBERS;

    if (bounds_include(at->bounds, number)) return true;
    if (at->compared == r->calls->wakes) return false;
    at->compared = r->calls->wakes;
    LIST_EACH(l, &at->waiters)
    {
        const struct call_watch *w = watch_of_path(l);

        if (bounds_include(w->bounds, number)) bounds_narrow(&rest, w->bounds);
        else if (!woken_push(r, w->call)) return false;
    }
    if (!r->calls->is_explaining) at->bounds = rest;
    return true;
}

static void set_wake(struct resolver *r, const struct op *op)
{
    struct call_watch_path *at = path_find(r, op->path);
    int64_t number;

    if (at != NULL && at->has_bounds && number_read(op->data, &number) && some_wake(r, at, number))
        return;
    all_wake(r, at);
}

/* What a call waits for that wants only the deletion: see script_wait_put_deletion(). */
static struct bytes deletion_of(uint8_t room[LONG_PATH_BYTES_MAX + 1], struct bytes path)
{
    memcpy(room, path.ptr, path.len);
    room[path.len] = '/';
    return bytes_of(room, path.len + 1);
}

static void deletion_wake(struct resolver *r, struct bytes path)
{
    uint8_t room[LONG_PATH_BYTES_MAX + 1];

    path_wake(r, deletion_of(room, path));
}

bool watches_await_deletion(const struct resolver *r, struct bytes path)
{
    uint8_t room[LONG_PATH_BYTES_MAX + 1];

    return r->calls->watch_paths.count > 0 &&
           (path_find(r, path) != NULL || path_find(r, deletion_of(room, path)) != NULL);
}

static void op_wake(struct resolver *r, const struct op *op)
{
    switch (op->kind) {
    case OP_CREATE:
    case OP_DELETE:
        path_wake(r, op->path);
        path_wake(r, path_parent(op->path));
        if (op->kind == OP_DELETE) deletion_wake(r, op->path);
        break;
    case OP_SET:
        set_wake(r, op);
        break;
    case OP_SESSION_OPEN:
    case OP_SESSION_CLOSE:
    case OP_SESSION_ACK:
    case OP_SESSION_END:
    case OP_MEMBERS:
    case OP_LEVEL:
    case OP_TOUCH:
    case OP_QUOTA:
        break;
    }
}

static int compare_order(const void *a, const void *b)
{
    const struct parked_call *first = *(struct parked_call *const *)a;
    const struct parked_call *second = *(struct parked_call *const *)b;

    return (first->order > second->order) - (first->order < second->order);
}

/* It watches nothing until it has run: what changes in between, the run sees. */
void call_ready(struct resolver *r, struct parked_call *c)
{
    watches_drop(r, c);
    work_add(r, &c->work, c->account, WORK_WOKEN_CALLS);
    if (c->again_ms == 0) return;
    c->again_ms = 0;
    call_due_changed(r, c);
}

/* One that waits until all of its paths are gone may sleep on. */
static void woken_to_ready(struct resolver *r)
{
    size_t reads = 0;

    if (r->calls->woken_count == 0) return;
    const struct kv_view *v = &r->pending.view;
    const uint64_t began_us = kv_took_us(v);

    work_estimate(r, 0, r->calls->woken_bytes);
    qsort(r->calls->woken, r->calls->woken_count, sizeof *r->calls->woken, compare_order);
    for (size_t i = 0; i < r->calls->woken_count; i++) {
        struct parked_call *c = r->calls->woken[i];

        c->woken = false;
        watches_drop(r, c);
        if (kv_took_us(v) - began_us >= SLEEP_READS_US || !sleeps_on(r, c, &reads))
            call_ready(r, c);
    }
    r->calls->woken_count = 0;
}

static void ops_wake(struct resolver *r, struct bytes ops)
{
    struct reader reader = reader_of(ops);
    struct op op;

    r->calls->wakes++;
    while (r->calls->watch_paths.count > 0 && reader_left(&reader) > 0) {
        CHECK(op_decode_valid(&reader, &op) == 0); /* the tx has just written it */
        op_wake(r, &op);
    }
}

void watches_wake(struct resolver *r, struct bytes ops)
{
    ops_wake(r, ops);
    woken_to_ready(r);
}

void watches_wake_more(struct resolver *r, struct work_item *w)
{
    if (list_empty(&r->calls->waking)) return;
    struct call_watch_path *at = LIST_FIRST(&r->calls->waking, struct call_watch_path, by_waking);

    list_remove(&at->by_waking);
    if (!waiters_wake(r, at)) list_push(&r->calls->waking, &at->by_waking);
    woken_to_ready(r);
    if (!list_empty(&r->calls->waking)) work_continue(r, w);
}

/* --- for people --- */

void watches_list(const struct parked_call *c, struct buf *paths)
{
    watches_list_first(c, SIZE_MAX, paths);
}

void watches_list_first(const struct parked_call *c, size_t max, struct buf *paths)
{
    LIST_EACH(at, &c->watches)
    {
        if (max-- == 0) break;
        buf_put_bytes(paths, script_wait_path(CONTAINER_OF(at, struct call_watch, by_call)->at->path));
    }
}

void watches_save(const struct parked_call *c, struct buf *paths)
{
    LIST_EACH(at, &c->watches)
    {
        const struct call_watch *w = CONTAINER_OF(at, struct call_watch, by_call);

        script_wait_put_number(paths, w->at->path, w->bounds);
    }
}

void watches_would_wake(struct resolver *r, struct bytes ops, struct buf *names)
{
    struct buf name = { 0 };
    struct request q;

    r->calls->is_explaining = true;
    ops_wake(r, ops);
    r->calls->is_explaining = false;
    if (r->calls->woken_count > 0)
        qsort(r->calls->woken, r->calls->woken_count, sizeof *r->calls->woken, compare_order);
    for (size_t i = 0; i < r->calls->woken_count; i++) {
        r->calls->woken[i]->woken = false;
        if (i >= NAMES_MAX) continue;
        CHECK(request_decode(r->calls->woken[i]->request, &q) == 0);
        buf_clear(&name);
        buf_put_bytes_raw(&name, q.recipe);
        buf_put_u8(&name, '.');
        buf_put_bytes_raw(&name, q.function);
        buf_put_bytes(names, buf_bytes(&name));
    }
    r->calls->woken_count = 0;
    buf_fini(&name);
}
