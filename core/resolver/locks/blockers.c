#include "core/resolver/locks/blockers.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/machine/later.h"
#include "core/resolver/calls/runs.h"
#include "core/resolver/locks/deadlocks.h"
#include "core/resolver/locks/fields.h"
#include "core/resolver/locks/waits.h"
#include "core/tree/path.h"

enum { READ_STEPS = 10, STEP_BYTES = 256, DISK_US_MAX = 20000 };

/* The holders that exclude a call of a built-in recipe, whichever node it watches now. */
static const struct conflict {
    const char *recipe, *function, *suffix; /* with a final slash: all children */
} CONFLICTS[] = {
    { "lock", "acquire", "/holder" },        { "lock", "acquire_all", "/holder" },
    { "election", "campaign", "/leader" },   { "rwlock", "read", "/writer" },
    { "rwlock", "write", "/writer" },        { "rwlock", "write", "/readers/" },
    { "semaphore", "acquire", "/holders/" },
};

/* Reads the number at the end of a node's data; 0 if there is none. */
static uint64_t number_in(struct bytes data)
{
    enum { DIGITS_MAX = 18 };
    uint64_t number = 0, unit = 1;

    for (size_t i = 1; i <= data.len; i++, unit *= 10) {
        const uint8_t digit = data.ptr[data.len - i];

        if (digit < '0' || digit > '9') break;
        if (i > DIGITS_MAX) return 0;
        number += unit * (uint64_t) (digit - '0');
    }
    return number;
}

static bool read_node(struct graph *g, struct bytes path, struct node *n)
{
    const bool found = node_read(&g->r->pending.view, path, n);

    g->steps += READ_STEPS + (found ? node_bytes(n) / STEP_BYTES : 0);
    return found;
}

/* --- calls and their pins --- */

static void add_pin(struct graph *g, struct pinned p)
{
    p.offset = g->text.len;
    p.by = g->call_count;
    buf_put_bytes_raw(&g->text, p.path);
    buf_put(&g->pin_room, &p, sizeof p);
}

static bool is_marker(const struct want *w)
{
    return w->kind == WANT_GUARD && path_is_root(w->path);
}

/* False if the call's thread is not known to be blocked, or the loss of a grant will interrupt it. */
static bool pin_grants(struct graph *g, struct parked_call *c, const struct request *q)
{
    struct reader wants = reader_of(q->wants);
    bool is_marked = false;
    struct want w;
    struct node n;

    for (uint32_t i = 0; i < q->wants_count; i++) {
        CHECK(want_next(&wants, &w) == 0);
        g->steps++;
        if (is_marker(&w)) {
            is_marked = true;
        } else if (is_marked && w.kind == WANT_GUARD) {
            if (!read_node(g, w.path, &n) || n.czxid != w.token) {
                call_ready(
                    g->r, c); /* its next run fails anyway, and others may wait behind it */
                return false;
            }
            if (n.owner != c->asker.session || n.life == NODE_LEASED) return false;
            add_pin(g, (struct pinned){ .path = w.path, .weight = number_in(n.data) });
        }
    }
    return is_marked;
}

static void pin_places(struct graph *g, const struct parked_call *c,
                       const struct request *q)
{
    struct buf locks = { 0 };
    struct node note;

    wait_put_locks(g->r, c, q, &locks);
    for (struct reader each = reader_of(buf_bytes(&locks)); reader_left(&each) > 0;) {
        const struct bytes lock = read_bytes(&each, SIZE_MAX);

        g->steps += READ_STEPS;
        if (!wait_find_note(g->r, c, lock, &note) || note.data.len == 0 ||
            path_check(note.data) != 0)
            continue;
        struct buf place = { 0 };

        buf_put_bytes_raw(&place, note.data);
        if (read_node(g, buf_bytes(&place), &note) && note.owner == c->asker.session)
            add_pin(g, (struct pinned){ .path = buf_bytes(&place), .is_place = true });
        buf_fini(&place);
    }
    buf_fini(&locks);
}

/* A trigger or a timer of a user's recipe may revoke a grant or wake the call. */
static bool acts_by_itself(struct graph *g, const struct request *q)
{
    struct kv_view *v = &g->r->pending.view;
    struct node timers;

    if (call_is_built_in(g->r, q)) return false;
    g->steps += 2 * READ_STEPS;
    return script_node_data(v, SCRIPT_EVENTS, q->recipe).len > 0 ||
           (script_node_read(v, LATER_DIRECTORY, q->recipe, &timers) &&
            timers.children > 0);
}

static bool waits_forever(const struct resolver *r, const struct parked_call *c)
{
    return c->has_guards && c->deadline_ms == 0 && c->again_ms == 0 && c->withdrawn == 0 &&
           !work_is_pending(&c->work) && wait_age_ms(r, c) >= DEADLOCK_AGE_MS;
}

static void add_call(struct graph *g, struct parked_call *c)
{
    const struct request q = wait_request(c);
    const size_t pins_before = g->pin_room.len;

    if (!pin_grants(g, c, &q) || acts_by_itself(g, &q)) {
        g->pin_room.len = pins_before;
        return;
    }
    pin_places(g, c, &q);
    buf_put(&g->call_room, &(struct blocked){ .call = c, .is_stuck = true },
            sizeof(struct blocked));
    g->call_count++;
}

static void add_calls(struct graph *g)
{
    const uint64_t until_us = kv_took_us(&g->r->pending.view) + DISK_US_MAX;

    LIST_EACH(at, &g->r->calls->lanes_all)
    {
        LIST_EACH(link, &CONTAINER_OF(at, struct lane, by_all)->calls)
        {
            struct parked_call *c = CONTAINER_OF(link, struct parked_call, by_lane);

            if (!waits_forever(g->r, c)) continue;
            if (g->steps > DEADLOCK_SEARCH_STEPS_MAX / 2 ||
                kv_took_us(&g->r->pending.view) > until_us)
                return;
            add_call(g, c);
        }
    }
}

static int by_path(const void *a, const void *b)
{
    const struct pinned *x = a, *y = b;
    const int order = bytes_cmp(x->path, y->path);

    return order != 0 ? order : (x->by > y->by) - (x->by < y->by);
}

/* --- edges --- */

static size_t first_pin_from(const struct graph *g, struct bytes path)
{
    size_t low = 0, high = g->pin_count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (bytes_cmp(g->pins[middle].path, path) < 0) low = middle + 1;
        else high = middle;
    }
    return low;
}

/* Adds the edge to the node of pin `at`, and returns the first pin of the next node. */
static size_t add_edge(struct graph *g, size_t at, uint64_t weight)
{
    struct edge e = { .first_pin = at, .weight = weight };

    while (at < g->pin_count && bytes_equal(g->pins[at].path, g->pins[e.first_pin].path))
        at++;
    e.pin_count = at - e.first_pin;
    g->steps += e.pin_count;
    buf_put(&g->edge_room, &e, sizeof e);
    g->edge_count++;
    return at;
}

static void add_node(struct graph *g, struct bytes path, uint64_t weight)
{
    const size_t at = first_pin_from(g, path);

    g->steps++;
    if (at < g->pin_count && bytes_equal(g->pins[at].path, path))
        (void) add_edge(g, at, weight);
}

/* `directory` ends with a slash. */
static void add_children(struct graph *g, struct bytes directory, bool weighs)
{
    size_t at = first_pin_from(g, directory);

    while (at < g->pin_count && bytes_begin_with(g->pins[at].path, directory)) {
        const struct pinned *p = &g->pins[at];

        g->steps++;
        if (path_parent(p->path).len + 1 != directory.len) at++; /* of a nested lock */
        else at = add_edge(g, at, weighs ? p->weight : 1);
    }
}

/* The permits that must stay taken to keep the call from getting its own. */
static uint64_t semaphore_need(struct graph *g, const struct request *q, struct bytes lock)
{
    struct reader field = packed_field(q->args, BYTES_LIT("weight"));
    const uint64_t weight = packed_uint(&field, 1);
    struct node n;
    const uint64_t limit = read_node(g, lock, &n) ? number_in(n.data) : 0;

    return weight > limit ? UINT64_MAX : limit - weight + 1;
}

static void add_conflict(struct graph *g, struct blocked *b, const struct request *q,
                         struct bytes lock, struct bytes suffix)
{
    const bool weighs = request_calls(q, "semaphore", "acquire");
    struct buf path = { 0 };

    buf_put_bytes_raw(&path, lock);
    buf_put_bytes_raw(&path, suffix);
    if (weighs) b->need = semaphore_need(g, q, lock);
    if (suffix.ptr[suffix.len - 1] == '/') add_children(g, buf_bytes(&path), weighs);
    else add_node(g, buf_bytes(&path), 1);
    buf_fini(&path);
}

/* False for a function that is not in the table. */
static bool add_conflicts(struct graph *g, struct blocked *b, const struct request *q)
{
    struct buf locks = { 0 };
    bool is_known = false;

    if (call_is_built_in(g->r, q)) wait_put_locks(g->r, b->call, q, &locks);
    for (struct reader each = reader_of(buf_bytes(&locks)); reader_left(&each) > 0;) {
        const struct bytes lock = read_bytes(&each, SIZE_MAX);

        for (size_t i = 0; i < sizeof CONFLICTS / sizeof *CONFLICTS; i++) {
            if (!request_calls(q, CONFLICTS[i].recipe, CONFLICTS[i].function)) continue;
            add_conflict(g, b, q, lock, bytes_str(CONFLICTS[i].suffix));
            is_known = true;
        }
    }
    buf_fini(&locks);
    return is_known;
}

static bool is_own_place(const struct graph *g, const struct blocked *b, struct bytes path)
{
    const size_t at = first_pin_from(g, path);

    return at < g->pin_count && g->pins[at].is_place && g->calls + g->pins[at].by == b &&
           bytes_equal(g->pins[at].path, path);
}

/* Returns the number of paths. A call that waits for its own place expects another to admit it. */
static uint64_t add_nodes(struct graph *g, const struct blocked *b, struct bytes paths,
                          uint64_t weight)
{
    uint64_t count = 0;

    for (struct reader each = reader_of(paths); reader_left(&each) > 0; count++) {
        const struct bytes path = read_bytes(&each, SIZE_MAX);

        if (!is_own_place(g, b, path)) add_node(g, path, weight);
    }
    return count;
}

static void add_edges(struct graph *g, struct blocked *b)
{
    const struct request q = wait_request(b->call);
    struct buf watched = { 0 };

    const bool is_known = add_conflicts(g, b, &q);

    watches_list(b->call, &watched);
    if (b->call->until_gone.len > 0) {
        (void) add_nodes(g, b, buf_bytes(&b->call->until_gone), b->need);
    } else if (watched.len > 0 && request_calls(&q, "semaphore", "acquire")) {
        struct reader first = reader_of(buf_bytes(&watched));

        add_node(g, read_bytes(&first, SIZE_MAX),
                 b->need); /* the place ahead, if it has one */
    } else if (watched.len > 0 && !is_known && !b->call->has_read_data) {
        b->need = add_nodes(g, b, buf_bytes(&watched), 1); /* any one wakes the call */
    }
    buf_fini(&watched);
}

void graph_build(struct graph *g, struct resolver *r)
{
    *g = (struct graph){ .r = r };
    add_calls(g);
    g->calls = (void *) g->call_room.ptr;
    g->pins = (void *) g->pin_room.ptr;
    g->pin_count = g->pin_room.len / sizeof *g->pins;
    for (size_t i = 0; i < g->pin_count; i++)
        g->pins[i].path.ptr = g->text.ptr + g->pins[i].offset;
    if (g->pin_count > 0) qsort(g->pins, g->pin_count, sizeof *g->pins, by_path);
    for (size_t i = 0; i < g->call_count; i++) {
        struct blocked *b = &g->calls[i];

        b->first_edge = g->edge_count;
        b->need = 1;
        if (g->steps < DEADLOCK_SEARCH_STEPS_MAX) add_edges(g, b);
        b->edge_count = g->edge_count - b->first_edge;
    }
    g->edges = (void *) g->edge_room.ptr;
}

void graph_fini(struct graph *g)
{
    buf_fini(&g->call_room);
    buf_fini(&g->pin_room);
    buf_fini(&g->edge_room);
    buf_fini(&g->text);
}
