#include "core/session/expiry.h"

#include <stdlib.h>

#include "core/base/bytes.h"
#include "core/base/check.h"
#include "core/base/deadlines.h"
#include "core/base/hash.h"
#include "core/base/table.h"

/* The sessions of one user. Only administrators add users, so an empty queue is kept. */
struct queue {
    struct table_link link; /* its hash is the user */
    struct deadlines turns;
    struct deadline turn; /* in expiry.turns: the first of its own, unless it yields */
    uint64_t yields_until, owed_turns;
};

/* A lease is found by its id in a table, and by its turn in a heap. A renewal moves
 * only the deadline: `turn`, by which the heap is ordered, stays at or below it, and is put
 * right when the lease comes to the top. So a renewal costs one look into the table. */
struct session_lease {
    struct table_link link;
    struct queue *queue;
    struct deadline turn; /* its order is the session's id */
    uint64_t deadline;    /* as are `turn`s: without expiry.shift_ms */
    uint32_t timeout_ms;  /* at most SESSION_TIMEOUT_MAX_MS */
    enum lease_mark mark;
};

struct expiry {
    struct table table, queues;
    struct deadlines turns; /* of all queues */
    struct queue *due;      /* of the last session that expiry_first_due() returned */
    uint64_t order;         /* of the queue that was added or has yielded last */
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

/* -- Queues --------------------------------------------------------------------------- */

static void queue_place(struct expiry *e, struct queue *q)
{
    const uint64_t first = q->turns.count == 0 ? UINT64_MAX : q->turns.heap[0]->ms;

    deadlines_set(&e->turns, &q->turn, first > q->yields_until ? first : q->yields_until);
}

static struct queue *queue_of(struct expiry *e, uint64_t user)
{
    for (struct table_link *at = table_chain(&e->queues, user); at != NULL; at = at->next) {
        if (at->hash == user) return CONTAINER_OF(at, struct queue, link);
    }
    struct queue *q = mem_zalloc(sizeof *q);

    q->turn.order = ++e->order;
    table_add(&e->queues, &q->link, user);
    return q;
}

static void enqueue(struct expiry *e, struct session_lease *l, struct queue *q)
{
    l->queue = q;
    deadlines_set(&q->turns, &l->turn, l->deadline);
    queue_place(e, q);
}

static void dequeue(struct expiry *e, struct session_lease *l)
{
    deadlines_remove(&l->queue->turns, &l->turn);
    queue_place(e, l->queue);
}

void expiry_assign(struct expiry *e, uint64_t id, uint64_t user)
{
    struct session_lease *l = find(e, id);

    dequeue(e, l);
    enqueue(e, l, queue_of(e, user));
}

void expiry_yield(struct expiry *e, uint64_t until_ms, uint64_t turns)
{
    struct queue *q = e->due;

    deadlines_remove(&e->turns, &q->turn);
    q->turn.order = ++e->order;
    q->yields_until = until_ms - e->shift_ms;
    q->owed_turns = turns;
    queue_place(e, q);
}

bool expiry_skips_turn(struct expiry *e, uint64_t now_ms)
{
    if (e->due->owed_turns == 0) return false;
    expiry_yield(e, now_ms, e->due->owed_turns - 1);
    return true;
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
    dequeue(e, l);
    free(l);
}

static struct session_lease *put_in(struct expiry *e, uint64_t id, uint64_t deadline)
{
    struct session_lease *l = mem_zalloc(sizeof *l);

    CHECK(id != 0);
    l->turn.order = id;
    extend(e, l, deadline);
    table_add(&e->table, &l->link, hash_u64(id, 0));
    enqueue(e, l, queue_of(e, 0));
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

void expiry_stalled(struct expiry *e, uint64_t lost_ms)
{
    e->shift_ms += lost_ms;
}

uint64_t expiry_first_due(struct expiry *e, uint64_t now_ms)
{
    struct deadline *first;

    if (now_ms < e->shift_ms) return 0;
    while ((first = deadlines_due(&e->turns, now_ms - e->shift_ms)) != NULL) {
        struct queue *q = CONTAINER_OF(first, struct queue, turn);

        if (q->turns.count == 0) break;
        struct session_lease *l = CONTAINER_OF(q->turns.heap[0], struct session_lease, turn);

        if (l->turn.ms == l->deadline) {
            e->due = q;
            return l->turn.order;
        }
        enqueue(e, l, q);
    }
    return 0;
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
    while (e->turns.count > 0) {
        struct queue *q = CONTAINER_OF(e->turns.heap[0], struct queue, turn);

        while (q->turns.count > 0) { /* from the end, where nothing has to move */
            take_out(
                e, CONTAINER_OF(q->turns.heap[q->turns.count - 1], struct session_lease, turn));
        }
        deadlines_remove(&e->turns, &q->turn);
        table_remove(&e->queues, &q->link);
        deadlines_fini(&q->turns);
        free(q);
    }
    table_fini(&e->queues);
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
