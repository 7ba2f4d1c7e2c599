#include "core/resolver/locks/delays.h"

#include "core/resolver/calls/runs.h"
#include "core/resolver/locks/waits.h"
#include "core/tree/lock_delay.h"
#include "core/tree/path.h"

enum {
    DELAY_HOLDERS_MAX = 4096,
    DELAY_DISK_US_MAX = 2000, /* for one directory */
    DELAY_CALLS_MAX = 8,      /* the head of a queue is among the oldest calls */
    DELAY_WATCHES_MAX = 8,
};

/* An expiry replaces the holder's node with an empty one that has a TTL. */
static bool is_placeholder(struct resolver *r, struct bytes path)
{
    struct node n;

    return node_read_head(&r->pending.view, path, &n) && n.life == NODE_TTL &&
           n.data.len == 0;
}

static bool has_placeholder(struct delay_search *s, struct bytes directory, size_t held)
{
    struct kv_view *v = &s->r->pending.view;
    const uint64_t until_us = kv_took_us(v) + DELAY_DISK_US_MAX;
    struct buf name = { 0 }, child = { 0 };
    struct bytes after = BYTES_LIT("");
    struct node n;
    bool found = false;

    if (!node_read_head(v, directory, &n) || n.children <= held) return false;
    while (!found && s->holders_visited < DELAY_HOLDERS_MAX && kv_took_us(v) < until_us &&
           node_child_next(v, directory, after, KV_FORWARD, &name)) {
        path_join(&child, directory, buf_bytes(&name));
        after = path_name(buf_bytes(&child));
        found = is_placeholder(s->r, buf_bytes(&child));
        s->holders_visited++;
    }
    buf_fini(&name);
    buf_fini(&child);
    return found;
}

/* A deletion by another session leaves a record instead of a placeholder. */
static bool has_record(struct resolver *r, struct bytes path, bool is_directory)
{
    char record[LOCK_DELAY_PATH_BYTES];
    uint64_t weight;
    struct tx t;

    tx_init(&t, &r->pending.view, r->pending.view.seed);
    t.clock_ms = service_clock_ms(&r->machine->clock, r->machine->clock_ms);
    const uint64_t left_ms = is_directory
                                 ? lock_delay_directory_left_ms(&t, path, record, &weight)
                                 : lock_delay_left_ms(&t, path, record);

    tx_fini(&t);
    return left_ms > 0;
}

static bool layout_has_delay(struct delay_search *s, const struct holder_layout *l,
                             struct bytes lock, size_t held)
{
    struct buf text = { 0 };

    if (!l->is_lock || (!l->is_directory && held > 0)) return false;
    const struct bytes path = layout_path(l, lock, &text);
    const bool found =
        path_check(path) == 0 &&
        (has_record(s->r, path, l->is_directory) ||
         (l->is_directory ? has_placeholder(s, path, held) : is_placeholder(s->r, path)));

    buf_fini(&text);
    return found;
}

const struct holder_layout *delay_find(struct delay_search *s, struct bytes lock)
{
    const struct known_lock *known = lock_find(s->r, lock);

    for (const struct holder_layout *l = LAYOUTS; l < LAYOUTS + LAYOUTS_COUNT; l++) {
        if (layout_has_delay(s, l, lock, known == NULL ? 0 : known->grant_count)) return l;
    }
    return NULL;
}

static bool call_awaits_delay(struct resolver *r, struct bytes lock,
                              const struct parked_call *c)
{
    struct buf watched = { 0 };
    bool found = false;

    watches_list_first(c, DELAY_WATCHES_MAX, &watched);
    for (struct reader each = reader_of(buf_bytes(&watched));
         !found && reader_left(&each) > 0;) {
        const struct bytes path = read_bytes(&each, SIZE_MAX);

        found = path_is_within(path, BYTES_LIT(TREE_LOCK_DELAYS)) ||
                (path_is_within(path, lock) && is_placeholder(r, path));
    }
    buf_fini(&watched);
    return found;
}

bool delay_is_awaited(struct resolver *r, struct bytes lock,
                      const struct parked_call **calls, size_t count)
{
    for (size_t i = 0; i < count && i < DELAY_CALLS_MAX; i++) {
        const struct request q = wait_request(calls[i]);

        /* `lock.acquire_all` may wait for the delay of another lock. */
        if (!call_is_built_in(r, &q) && call_awaits_delay(r, lock, calls[i])) return true;
    }
    return false;
}
