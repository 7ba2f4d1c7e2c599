/* out_queue.h -- the order in which many connections are flushed, within a time budget.
 *
 * Users take turns with one connection each, and a user's connections go oldest first. The wait
 * of one user therefore does not depend on how many connections another user has.
 *
 * Small outputs go first, so that a renewal never waits behind gigabytes. Large ones then get
 * half a budget of their own, so that they do not starve. */
#ifndef CORE_SERVER_NET_OUT_QUEUE_H
#define CORE_SERVER_NET_OUT_QUEUE_H

#include "core/server/net/out.h"
#include "core/server/net/time_budget.h"

enum out_kind { OUT_DIRTY, OUT_DEFERRED, OUT_KINDS };

struct out_lane {
    struct list outs;
    struct list turn; /* member of a queue's `small` or `large` */
};

/* One user's outs that wait. It must exist for as long as the queues are flushed. */
struct out_lanes {
    struct out_lane small[OUT_KINDS], large[OUT_KINDS];
};

struct out_queue {
    enum out_kind kind;
    struct list arrived;       /* the list for out_init() or out_defer() */
    struct list small, large;  /* of lanes, which may have become empty */
    struct out_lanes userless; /* outs without lanes count as one user's */
};

void out_lanes_init(struct out_lanes *lanes);
void out_queue_init(struct out_queue *q, enum out_kind kind);
/* Like out_flush_all(), until the budget is exhausted. */
void out_queue_flush(struct out_queue *q, struct time_budget *budget,
                     void (*each)(struct out *o, int code));

static inline bool out_queue_is_empty(const struct out_queue *q)
{
    return list_empty(&q->arrived) && list_empty(&q->small) && list_empty(&q->large);
}

#endif
