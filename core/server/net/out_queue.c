#include "core/server/net/out_queue.h"

static void lane_init(struct out_lane *lane)
{
    list_init(&lane->outs);
    list_init(&lane->turn);
}

void out_lanes_init(struct out_lanes *lanes)
{
    for (int kind = 0; kind < OUT_KINDS; kind++) {
        lane_init(&lanes->small[kind]);
        lane_init(&lanes->large[kind]);
    }
}

void out_queue_init(struct out_queue *q, enum out_kind kind)
{
    q->kind = kind;
    list_init(&q->arrived);
    list_init(&q->small);
    list_init(&q->large);
    out_lanes_init(&q->userless);
}

static struct out *first_out(const struct out_queue *q, const struct list *outs)
{
    return q->kind == OUT_DIRTY ? LIST_FIRST(outs, struct out, dirty)
                                : LIST_FIRST(outs, struct out, deferred);
}

static void move_first_to_lane(struct out_queue *q, struct list *outs, bool is_large)
{
    const struct out *o = first_out(q, outs);
    struct out_lanes *lanes = o->lanes != NULL ? o->lanes : &q->userless;
    struct out_lane *lane = is_large ? &lanes->large[q->kind] : &lanes->small[q->kind];
    struct list *link = outs->next;

    list_remove(link);
    list_push(&lane->outs, link);
    if (list_empty(&lane->turn)) list_push(is_large ? &q->large : &q->small, &lane->turn);
}

/* NULL if no lane has an out. */
static struct out_lane *next_lane(struct list *turns)
{
    while (!list_empty(turns)) {
        struct out_lane *lane = LIST_FIRST(turns, struct out_lane, turn);

        if (!list_empty(&lane->outs)) return lane;
        list_remove(&lane->turn);
    }
    return NULL;
}

static void end_turn(struct list *turns, struct out_lane *lane)
{
    list_remove(&lane->turn);
    list_push(turns, &lane->turn);
}

/* The size is checked last, because an output can grow while it waits. */
static void flush_small(struct out_queue *q, struct time_budget *budget,
                        void (*each)(struct out *o, int code))
{
    for (;;) {
        while (!list_empty(&q->arrived)) move_first_to_lane(q, &q->arrived, false);
        struct out_lane *lane = next_lane(&q->small);

        if (lane == NULL) return;
        struct out *o = first_out(q, &lane->outs);

        if (out_unflushed(o) > OUT_SMALL_BYTES) {
            move_first_to_lane(q, &lane->outs, true);
            continue;
        }
        if (!time_budget_take(budget)) return;
        end_turn(&q->small, lane);
        each(o, out_flush(o));
    }
}

void out_queue_flush(struct out_queue *q, struct time_budget *budget,
                     void (*each)(struct out *o, int code))
{
    struct time_budget of_large = { .now_us = budget->now_us,
                                    .limit_us = budget->limit_us / 2 };
    struct out_lane *lane;

    flush_small(q, budget, each);
    while ((lane = next_lane(&q->large)) != NULL && time_budget_take(&of_large)) {
        struct out *o = first_out(q, &lane->outs);

        if (out_unflushed(o) > OUT_LARGE_BYTES) time_budget_end_batch(&of_large);
        end_turn(&q->large, lane);
        each(o, out_flush_piece(o));
    }
}
