#include "core/session/expiry.h"

#include <stdlib.h>

#include "core/base/bytes.h"
#include "core/base/check.h"
#include "core/base/deadlines.h"
#include "core/base/hash.h"
#include "core/base/table.h"

/* A lease is found by its id in a table, and by its turn in a heap. A renewal moves
 * only the deadline: `turn`, by which the heap is ordered, stays at or below it, and is put
 * right when the lease comes to the top. So a renewal costs one look into the table. */
struct session_lease {
    struct table_link link;
    struct deadline turn; /* its order is the session's id */
    uint64_t deadline;    /* as are `turn`s: without expiry.shift_ms */
    uint32_t timeout_ms;  /* at most SESSION_TIMEOUT_MAX_MS */
    enum lease_mark mark;
};

struct expiry {
    struct table table;
    struct deadlines turns;
    uint64_t shift_ms; /* what all deadlines have moved by: E2 */
};

/* Ids are zxids, which nobody chooses, so no seed is needed. */
static struct session_lease *find(const struct expiry *e, uint64_t id)
{
    for (struct table_link *at = table_chain(&e->table, hash_u64(id, 0)); at != NULL;
         at = at->next) {
        struct session_lease *l = CONTAINER_OF(at, struct session_lease, link);

        if (l->turn.order == id) return l;
    }
    return NULL;
}

/* -- Leases --------------------------------------------------------------------------- */

/* E1: a clock that went back, or a shift larger than the deadline, changes nothing. */
static void extend(const struct expiry *e, struct session_lease *l, uint64_t deadline)
{
    deadline = deadline > e->shift_ms ? deadline - e->shift_ms : 0;
    if (deadline > l->deadline) l->deadline = deadline;
}

static void take_out(struct expiry *e, struct session_lease *l)
{
    table_remove(&e->table, &l->link);
    deadlines_remove(&e->turns, &l->turn);
    free(l);
}

static struct session_lease *put_in(struct expiry *e, uint64_t id, uint64_t deadline)
{
    struct session_lease *l = mem_zalloc(sizeof *l);

    CHECK(id != 0);
    l->turn.order = id;
    extend(e, l, deadline);
    table_add(&e->table, &l->link, hash_u64(id, 0));
    deadlines_set(&e->turns, &l->turn, l->deadline);
    return l;
}

void expiry_add(struct expiry *e, uint64_t id, uint64_t timeout_ms, uint64_t now_ms)
{
    struct session_lease *l = find(e, id);

    if (l == NULL) l = put_in(e, id, now_ms + timeout_ms);
    l->timeout_ms = (uint32_t) timeout_ms;
    extend(e, l, now_ms + timeout_ms);
}

void expiry_inherit(struct expiry *e, uint64_t id, uint64_t timeout_ms, uint64_t deadline_ms)
{
    CHECK(find(e, id) == NULL);
    struct session_lease *l = put_in(e, id, deadline_ms);

    l->timeout_ms = (uint32_t) timeout_ms;
    l->mark = LEASE_UNHEARD;
}

void expiry_remove(struct expiry *e, uint64_t id)
{
    struct session_lease *l = find(e, id);

    if (l != NULL) take_out(e, l);
}

enum lease_mark *expiry_mark(struct expiry *e, uint64_t id)
{
    struct session_lease *l = find(e, id);

    return l == NULL ? NULL : &l->mark;
}

enum lease_mark *expiry_renew(struct expiry *e, uint64_t id, uint64_t now_ms)
{
    struct session_lease *l = find(e, id);

    if (l == NULL) return NULL;
    extend(e, l, now_ms + l->timeout_ms);
    return &l->mark;
}

void expiry_reset(struct expiry *e, uint64_t id, uint64_t deadline_ms)
{
    struct session_lease *l = find(e, id);

    if (l == NULL) return;
    l->deadline = 0;
    extend(e, l, deadline_ms);
    deadlines_set(&e->turns, &l->turn, l->deadline);
}

void expiry_stalled(struct expiry *e, uint64_t lost_ms)
{
    e->shift_ms += lost_ms;
}

uint64_t expiry_first_due(struct expiry *e, uint64_t now_ms)
{
    struct deadline *first;

    if (now_ms < e->shift_ms) return 0;
    while ((first = deadlines_due(&e->turns, now_ms - e->shift_ms)) != NULL) {
        struct session_lease *l = CONTAINER_OF(first, struct session_lease, turn);

        if (l->turn.ms == l->deadline) return l->turn.order;
        deadlines_set(&e->turns, &l->turn, l->deadline);
    }
    return 0;
}

/* It stays in the heap, where expiry_clear() finds it. */
void expiry_set_aside(struct expiry *e, uint64_t id)
{
    deadlines_set(&e->turns, &find(e, id)->turn, UINT64_MAX);
}

bool expiry_confirm(struct expiry *e, uint64_t id, uint64_t now_ms)
{
    struct session_lease *l = find(e, id);

    if (l == NULL) return false;
    deadlines_set(&e->turns, &l->turn, l->deadline);
    return l->deadline + e->shift_ms <= now_ms;
}

uint64_t expiry_count(const struct expiry *e)
{
    return e->table.count;
}

/* -- Life ----------------------------------------------------------------------------- */

struct expiry *expiry_new(void)
{
    return mem_zalloc(sizeof(struct expiry));
}

void expiry_clear(struct expiry *e)
{
    while (e->turns.count > 0) { /* from the end, where nothing has to move */
        take_out(e, CONTAINER_OF(e->turns.heap[e->turns.count - 1], struct session_lease, turn));
    }
    deadlines_fini(&e->turns);
    table_fini(&e->table);
    *e = (struct expiry){ 0 };
}

void expiry_free(struct expiry *e)
{
    if (e == NULL) return;
    expiry_clear(e);
    free(e);
}
