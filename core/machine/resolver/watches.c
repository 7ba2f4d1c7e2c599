#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/machine/resolver/inside.h"
#include "core/machine/resolver/shares.h"
#include "core/tree/node.h"
#include "core/tree/op.h"
#include "core/tree/path.h"

/* A path that somebody waits for; it goes with its last waiter. */
struct call_watch_path {
    struct table_link link;
    struct list waiters; /* in the order in which they came */
    struct bytes path;   /* the bytes that follow this struct */
};

struct call_watch {
    struct list by_path, by_call;
    struct call_watch_path *at;
    struct parked_call *call;
};

static struct call_watch *watch_of_path(struct list *l)
{
    return CONTAINER_OF(l, struct call_watch, by_path);
}

static struct call_watch_path *path_find(const struct resolver *r, struct bytes path)
{
    uint64_t hash = hash_bytes(path, r->seed);

    for (struct table_link *l = table_chain(&r->watch_paths, hash); l != NULL;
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
    list_init(&at->waiters);
    table_add(&r->watch_paths, &at->link, hash_bytes(path, r->seed));
    return at;
}

static void watch_add(struct resolver *r, struct parked_call *c, struct bytes path)
{
    struct call_watch_path *at = path_make(r, path);
    struct call_watch *w;

    /* A call's watches are made in one go, so a path named twice is found at the end. */
    if (!list_empty(&at->waiters) && watch_of_path(at->waiters.prev)->call == c) return;
    w = mem_alloc(sizeof *w);
    w->at = at;
    w->call = c;
    list_push(&at->waiters, &w->by_path);
    list_push(&c->watches, &w->by_call);
}

/* Of the paths that the call wants gone, the first that is there; null: all are gone. */
static struct bytes first_there(struct resolver *r, const struct parked_call *c)
{
    struct reader reader = reader_of(buf_bytes(&c->until_gone));
    struct node n;

    while (reader_left(&reader) > 0) {
        struct bytes path = read_bytes(&reader, PATH_BYTES_MAX);

        if (node_read(&r->pending.view, path, &n)) return path;
    }
    return (struct bytes){ 0 };
}

/* The next in a queue has moved up, and what it waits for now nobody else does: so it needs
 * no run. Otherwise it is to look for its place: were all to wait for the same, one change
 * would wake them all. */
static bool sleeps_on(struct resolver *r, struct parked_call *c)
{
    struct bytes path = first_there(r, c);

    if (path.ptr == NULL || path_find(r, path) != NULL) return false;
    watch_add(r, c, path);
    return true;
}

void watches_set(struct resolver *r, struct parked_call *c, struct bytes paths, bool until_gone)
{
    struct reader reader = reader_of(paths);

    CHECK(list_empty(&c->watches));
    buf_clear(&c->until_gone);
    if (until_gone) buf_put_bytes_raw(&c->until_gone, paths);
    if (until_gone && first_there(r, c).ptr != NULL) {
        watch_add(r, c, first_there(r, c));
        return;
    }
    while (reader_left(&reader) > 0) {
        struct bytes path = read_bytes(&reader, paths.len);

        CHECK(!reader.bad);
        watch_add(r, c, path);
    }
}

void watches_drop(struct resolver *r, struct parked_call *c)
{
    while (!list_empty(&c->watches)) {
        struct call_watch *w = LIST_FIRST(&c->watches, struct call_watch, by_call);

        list_remove(&w->by_call);
        list_remove(&w->by_path);
        if (list_empty(&w->at->waiters)) {
            table_remove(&r->watch_paths, &w->at->link);
            free(w->at);
        }
        free(w);
    }
}

static void woken_push(struct resolver *r, struct parked_call *c)
{
    if (c->woken) return;
    c->woken = true;
    if (r->woken_count == r->woken_cap) {
        r->woken_cap = r->woken_cap == 0 ? 64 : 2 * r->woken_cap;
        r->woken = mem_grow(r->woken, r->woken_cap * sizeof *r->woken);
    }
    r->woken[r->woken_count++] = c;
}

static void path_wake(struct resolver *r, struct bytes path)
{
    struct call_watch_path *at = path_find(r, path);

    if (at == NULL) return;
    LIST_EACH(l, &at->waiters) woken_push(r, watch_of_path(l)->call);
}

static void deletion_wake(struct resolver *r, struct bytes path)
{
    uint8_t entry[PATH_BYTES_MAX + 1];

    if (path.len > PATH_BYTES_MAX) return;
    memcpy(entry, path.ptr, path.len);
    entry[path.len] = '/'; /* see script_wait_put_deletion() */
    path_wake(r, bytes_of(entry, path.len + 1));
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
        path_wake(r, op->path);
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
    ready_push(r, c);
    if (c->again_ms == 0) return;
    c->again_ms = 0;
    call_due_changed(r, c);
}

/* One that waits until all of its paths are gone may sleep on. */
static void woken_to_ready(struct resolver *r)
{
    if (r->woken_count == 0) return;
    r->fuel += r->woken_count * WAKE_FUEL;
    qsort(r->woken, r->woken_count, sizeof *r->woken, compare_order);
    for (size_t i = 0; i < r->woken_count; i++) {
        struct parked_call *c = r->woken[i];

        c->woken = false;
        watches_drop(r, c);
        if (!sleeps_on(r, c)) call_ready(r, c);
    }
    r->woken_count = 0;
}

static void ops_wake(struct resolver *r, struct bytes ops)
{
    struct reader reader = reader_of(ops);
    struct op op;

    while (r->watch_paths.count > 0 && reader_left(&reader) > 0) {
        CHECK(op_decode(&reader, &op) == 0); /* the tx has just written it */
        op_wake(r, &op);
    }
}

void watches_wake(struct resolver *r, struct bytes ops)
{
    ops_wake(r, ops);
    woken_to_ready(r);
}

/* --- for people --- */

void watches_list(const struct parked_call *c, struct buf *paths)
{
    LIST_EACH(at, &c->watches)
    {
        buf_put_bytes(paths, script_wait_path(CONTAINER_OF(at, struct call_watch, by_call)->at->path));
    }
}

void watches_save(const struct parked_call *c, struct buf *paths)
{
    LIST_EACH(at, &c->watches)
    {
        buf_put_bytes(paths, CONTAINER_OF(at, struct call_watch, by_call)->at->path);
    }
}

void watches_would_wake(struct resolver *r, struct bytes ops, struct buf *names)
{
    struct buf name = { 0 };
    struct request q;

    ops_wake(r, ops);
    for (size_t i = 0; i < r->woken_count; i++) {
        r->woken[i]->woken = false;
        CHECK(request_decode(r->woken[i]->request, &q) == 0);
        buf_clear(&name);
        buf_put_bytes_raw(&name, q.recipe);
        buf_put_u8(&name, '.');
        buf_put_bytes_raw(&name, q.function);
        buf_put_bytes(names, buf_bytes(&name));
    }
    r->woken_count = 0;
    buf_fini(&name);
}
