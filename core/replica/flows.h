/* flows.h -- the requests that wait at this server, in one queue for each client connection.
 *
 * On a leader, each flow is a source of the scheduler, and one step resolves its first request. A
 * follower forwards one request of each flow in turn.
 *
 * The queue owns none of the requests. A flow exists only while it has some. Pure. */
#ifndef CORE_REPLICA_FLOWS_H
#define CORE_REPLICA_FLOWS_H

#include "core/base/table.h"
#include "core/scheduler/scheduler.h"

struct flow {
    struct work_source source;
    struct flows *all;
    struct table_link link;
    struct list by_ring;    /* or among the spare ones */
    struct list by_put_off; /* linked while its first request must wait */
    struct list items;
    uint32_t origin;
    uint64_t number; /* core/scheduler/account_id.h */
};

struct flow_item { /* zeroed: in no flow */
    struct list link;
    struct flow *flow;
};

struct flows {
    struct scheduler *scheduler;
    enum step_result (*step)(struct work_source *source);
    struct table by_number;
    struct list ring, put_off, spare;
    size_t count; /* of items */
};

void flows_init(struct flows *all, struct scheduler *scheduler,
                enum step_result (*step)(struct work_source *source));
void flows_fini(struct flows *all); /* it is empty (CHECK) */

/* `wakes`: the scheduler is to run the flow, unless it is put off. */
void flows_push(struct flows *all, uint32_t origin, uint64_t number, struct flow_item *item,
                bool wakes);
void flows_remove(struct flows *all, struct flow_item *item);
/* The first item of the flow whose turn it is. That flow then goes last. There must be one. */
struct flow_item *flows_next(struct flows *all);

void flows_wake(struct flows *all, struct flow *flow);
/* The flow waits until flows_resume(). */
void flows_put_off(struct flows *all, struct flow *flow);
void flows_resume(struct flows *all);

static inline struct flow_item *flow_first(const struct flow *flow)
{
    return LIST_FIRST(&flow->items, struct flow_item, link);
}

static inline bool flow_item_is_queued(const struct flow_item *item)
{
    return item->flow != NULL;
}

#endif
