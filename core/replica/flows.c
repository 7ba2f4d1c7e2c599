#include "core/replica/flows.h"

#include <stdlib.h>

#include "core/base/check.h"

void flows_init(struct flows *all, struct scheduler *scheduler,
                enum step_result (*step)(struct work_source *source))
{
    *all = (struct flows){ .scheduler = scheduler, .step = step };
    list_init(&all->ring);
    list_init(&all->put_off);
    list_init(&all->spare);
}

void flows_fini(struct flows *all)
{
    CHECK(all->count == 0);
    LIST_EACH_SAFE(at, after, &all->spare) free(CONTAINER_OF(at, struct flow, by_ring));
    table_fini(&all->by_number);
}

static struct flow *flow_alloc(struct flows *all)
{
    if (list_empty(&all->spare)) return mem_alloc(sizeof(struct flow));
    struct flow *flow = LIST_FIRST(&all->spare, struct flow, by_ring);

    list_remove(&flow->by_ring);
    return flow;
}

static struct flow *flow_new(struct flows *all, uint32_t origin, uint64_t number,
                             uint64_t hash)
{
    struct flow *flow = flow_alloc(all);

    *flow = (struct flow){ .source = { .step = all->step,
                                       .stage = STAGE_LEADER,
                                       .account_id = account_of_flow(origin, number) },
                           .all = all,
                           .origin = origin,
                           .number = number };
    list_init(&flow->items);
    list_init(&flow->by_put_off);
    list_push(&all->ring, &flow->by_ring);
    table_add(&all->by_number, &flow->link, hash);
    return flow;
}

static struct flow *flow_find_or_new(struct flows *all, uint32_t origin, uint64_t number)
{
    const uint64_t hash = hash_u64(number, origin);
    struct table_link *at =
        all->by_number.count == 0 ? NULL : table_chain(&all->by_number, hash);

    for (; at != NULL; at = at->next) {
        struct flow *flow = CONTAINER_OF(at, struct flow, link);

        if (flow->origin == origin && flow->number == number) return flow;
    }
    return flow_new(all, origin, number, hash);
}

void flows_push(struct flows *all, uint32_t origin, uint64_t number, struct flow_item *item,
                bool wakes)
{
    CHECK(!flow_item_is_queued(item));
    struct flow *flow = flow_find_or_new(all, origin, number);

    item->flow = flow;
    list_push(&flow->items, &item->link);
    all->count++;
    if (wakes && list_empty(&flow->by_put_off))
        scheduler_wake(all->scheduler, &flow->source);
}

void flows_remove(struct flows *all, struct flow_item *item)
{
    struct flow *flow = item->flow;

    list_remove(&item->link);
    item->flow = NULL;
    all->count--;
    if (!list_empty(&flow->items)) return;
    scheduler_cancel(all->scheduler, &flow->source);
    table_remove(&all->by_number, &flow->link);
    list_remove(&flow->by_put_off);
    list_remove(&flow->by_ring);
    list_push(&all->spare, &flow->by_ring);
}

struct flow_item *flows_next(struct flows *all)
{
    struct flow *flow = LIST_FIRST(&all->ring, struct flow, by_ring);

    list_remove(&flow->by_ring);
    list_push(&all->ring, &flow->by_ring);
    return flow_first(flow);
}

void flows_wake(struct flows *all, struct flow *flow)
{
    list_remove(&flow->by_put_off);
    scheduler_wake(all->scheduler, &flow->source);
}

void flows_put_off(struct flows *all, struct flow *flow)
{
    scheduler_cancel(all->scheduler, &flow->source);
    list_push(&all->put_off, &flow->by_put_off);
}

void flows_resume(struct flows *all)
{
    while (!list_empty(&all->put_off))
        flows_wake(all, LIST_FIRST(&all->put_off, struct flow, by_put_off));
}
