#include "core/replica/fair.h"

#include <stdlib.h>

#include "core/base/bytes.h"
#include "core/base/check.h"
#include "core/base/hash.h"

static uint64_t hash_of(uint32_t origin, uint64_t number)
{
    return hash_u64(number, origin);
}

void fair_init(struct fair *f)
{
    *f = (struct fair){ 0 };
    list_init(&f->ring);
    list_init(&f->fail_fast);
    list_init(&f->admins);
    list_init(&f->spare);
    list_init(&f->resting);
    list_init(&f->paused);
}

void fair_fini(struct fair *f)
{
    CHECK(f->count == 0 && list_empty(&f->ring) && list_empty(&f->resting));
    while (!list_empty(&f->spare)) {
        struct fair_flow *flow = LIST_FIRST(&f->spare, struct fair_flow, in_ring);
        list_remove(&flow->in_ring);
        free(flow);
    }
    table_fini(&f->flows);
    table_fini(&f->crowds);
}

static struct fair_flow *find(const struct fair *f, uint32_t origin, uint64_t number)
{
    if (f->flows.count == 0) return NULL;
    struct table_link *at = table_chain(&f->flows, hash_of(origin, number));

    for (; at != NULL; at = at->next) {
        struct fair_flow *flow = CONTAINER_OF(at, struct fair_flow, link);
        if (flow->origin == origin && flow->number == number) return flow;
    }
    return NULL;
}

/* --- crowds --- */

static bool is_admin(const struct fair_crowd *crowd)
{
    return (crowd->user & FAIR_ORDINARY_USER) == 0;
}

static struct fair_crowd *crowd_of(struct fair *f, struct fair_flow *flow)
{
    const uint64_t user = flow->number >> FAIR_USER_SHIFT;
    const uint64_t hash = hash_u64(user, 0);

    if (user == 0) return &flow->own;
    struct table_link *at = f->crowds.count == 0 ? NULL : table_chain(&f->crowds, hash);

    for (; at != NULL; at = at->next) {
        struct fair_crowd *crowd = CONTAINER_OF(at, struct fair_crowd, link);
        if (crowd->user == user) return crowd;
    }
    struct fair_crowd *crowd = mem_zalloc(sizeof *crowd);
    list_init(&crowd->in_ring);
    list_init(&crowd->in_hurry);
    list_init(&crowd->flows);
    crowd->user = user;
    table_add(&f->crowds, &crowd->link, hash);
    return crowd;
}

/* Behind all others of its crowd, and that behind all others if it had no turn to come. */
static void queue_up(struct fair *f, struct fair_flow *flow)
{
    struct fair_crowd *crowd = flow->crowd;

    if (list_empty(&crowd->flows)) list_push(&f->ring, &crowd->in_ring);
    list_push(&crowd->flows, &flow->in_ring);
}

static struct fair_crowd *first_crowd(const struct fair *f)
{
    return LIST_FIRST(&f->ring, struct fair_crowd, in_ring);
}

static struct fair_flow *first_flow(const struct fair *f)
{
    return LIST_FIRST(&first_crowd(f)->flows, struct fair_flow, in_ring);
}

/* It has no turn to come: nor has its crowd, if it was the last. */
static void step_out(struct fair *f, struct fair_flow *flow)
{
    struct fair_crowd *crowd = flow->crowd;
    const bool first = !list_empty(&f->ring) && first_flow(f) == flow;

    list_remove(&flow->in_ring);
    if (first) f->spent = 0;
    if (!list_empty(&crowd->flows)) return;
    if (first) f->crowd_spent = 0;
    list_remove(&crowd->in_ring);
    list_remove(&crowd->in_hurry);
    crowd->is_ahead = false;
}

/* --- flows --- */

static struct fair_flow *begin_flow(struct fair *f, uint32_t origin, uint64_t number)
{
    struct fair_flow *flow;

    if (list_empty(&f->spare)) {
        flow = mem_zalloc(sizeof *flow);
        list_init(&flow->in_ring);
        list_init(&flow->items);
        list_init(&flow->own.in_ring);
        list_init(&flow->own.in_hurry);
        list_init(&flow->own.flows);
    } else {
        flow = LIST_FIRST(&f->spare, struct fair_flow, in_ring);
        list_remove(&flow->in_ring);
    }
    flow->origin = origin;
    flow->number = number;
    flow->crowd = crowd_of(f, flow);
    flow->crowd->count++;
    table_add(&f->flows, &flow->link, hash_of(origin, number));
    queue_up(f, flow);
    return flow;
}

static void end_flow(struct fair *f, struct fair_flow *flow)
{
    struct fair_crowd *crowd = flow->crowd;

    step_out(f, flow);
    table_remove(&f->flows, &flow->link);
    list_push(&f->spare, &flow->in_ring);
    if (--crowd->count > 0 || crowd == &flow->own) return;
    table_remove(&f->crowds, &crowd->link);
    free(crowd);
}

void fair_push(struct fair *f, uint32_t origin, uint64_t number, struct fair_item *item)
{
    CHECK(!fair_holds(item));
    struct fair_flow *flow = find(f, origin, number);
    if (flow == NULL) flow = begin_flow(f, origin, number);
    item->flow = flow;
    list_push(&flow->items, &item->link);
    f->count++;
}

void fair_hurry(struct fair *f, struct fair_item *item)
{
    struct fair_flow *flow = item->flow;

    if (flow->items.next != &item->link || flow->crowd->count > 1) return;
    list_push(is_admin(flow->crowd) ? &f->admins : &f->fail_fast, &flow->crowd->in_hurry);
}

struct fair_item *fair_first(const struct fair *f)
{
    if (list_empty(&f->ring)) return NULL;
    return LIST_FIRST(&first_flow(f)->items, struct fair_item, link);
}

void fair_remove(struct fair *f, struct fair_item *item)
{
    struct fair_flow *flow = item->flow;

    CHECK(fair_holds(item) && f->count > 0);
    list_remove(&item->link);
    item->flow = NULL;
    f->count--;
    if (list_empty(&flow->items)) end_flow(f, flow);
}

/* The next in this ring comes first. */
static void turn_round(struct list *ring)
{
    struct list *first = ring->next;

    list_remove(first);
    list_push(ring, first);
}

/* Between two turns. They keep their order. */
static void let_ahead(struct fair *f, struct list *hurried)
{
    while (!list_empty(hurried)) {
        struct fair_crowd *last = CONTAINER_OF(hurried->prev, struct fair_crowd, in_hurry);

        list_remove(&last->in_hurry);
        list_remove(&last->in_ring);
        list_push(f->ring.next, &last->in_ring); /* a ring: before that link */
        last->is_ahead = true;
    }
}

void fair_end(struct fair *f, uint64_t cost)
{
    CHECK(f->count > 0);
    struct fair_crowd *crowd = first_crowd(f);
    const bool lets_ahead = cost >= FAIR_TURN && !crowd->is_ahead;
    const bool ends_users_turn = cost >= FAIR_TURN && !is_admin(crowd);

    list_remove(&crowd->in_hurry);
    if (cost >= FAIR_TURN) crowd->is_ahead = false;
    f->spent += cost;
    f->crowd_spent += cost;
    fair_remove(f, fair_first(f));
    /* What has left has set its part to 0. */
    if (f->spent >= FAIR_TURN) {
        f->spent = 0;
        turn_round(&first_crowd(f)->flows);
    }
    if (f->crowd_spent >= FAIR_TURN) {
        f->spent = f->crowd_spent = 0;
        turn_round(&f->ring);
    }
    if (lets_ahead) let_ahead(f, &f->fail_fast);
    if (lets_ahead || ends_users_turn) let_ahead(f, &f->admins);
}

void fair_rest(struct fair *f, uint64_t cost)
{
    struct fair_flow *flow = first_flow(f);

    step_out(f, flow);
    list_push(&f->resting, &flow->in_ring);
    if (list_empty(&flow->crowd->flows)) return; /* it will start again behind all others */
    f->crowd_spent += cost;
    if (f->crowd_spent < FAIR_TURN) return;
    f->crowd_spent = 0;
    flow->crowd->is_ahead = false;
    turn_round(&f->ring);
}

void fair_pause(struct fair *f)
{
    struct fair_crowd *crowd = first_crowd(f);

    f->crowd_spent = 0;
    if (f->spent > 0) turn_round(&crowd->flows); /* or its turn would begin again, for ever */
    f->spent = 0;
    crowd->is_ahead = false;
    list_remove(&crowd->in_hurry);
    list_remove(&crowd->in_ring);
    list_push(&f->paused, &crowd->in_ring);
}

void fair_resume(struct fair *f)
{
    list_splice(&f->ring, &f->paused);
}

void fair_wake(struct fair *f)
{
    while (!list_empty(&f->resting)) {
        struct fair_flow *flow = LIST_FIRST(&f->resting, struct fair_flow, in_ring);

        list_remove(&flow->in_ring);
        queue_up(f, flow);
    }
}
