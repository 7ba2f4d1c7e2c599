#include "core/server/clients/open_queue.h"

void open_queue_init(struct open_queue *q)
{
    *q = (struct open_queue){ 0 };
    list_init(&q->waiting);
}

void open_queue_note_attach(struct open_queue *q)
{
    q->attaches++;
}

static bool has_room(const struct open_queue *q)
{
    const uint32_t attaches = q->attaches + q->attaches_before;

    if (q->started >= OPENS_PER_ITERATION) return false;
    return attaches == 0 ||
           q->started < OPENS_DURING_ATTACHES + attaches / ATTACHES_PER_OPEN;
}

bool open_queue_admit(struct open_queue *q, struct open_waiter *waiter,
                      struct user_turns *turns)
{
    if (has_room(q) && (list_empty(&q->waiting) || waiter == q->released)) {
        q->started++;
        return true;
    }
    if (!list_empty(&waiter->link)) return false;
    waiter->turns = turns;
    user_turns_push(turns, &q->waiting, &waiter->link);
    return false;
}

void open_queue_withdraw(struct open_queue *q, struct open_waiter *waiter)
{
    user_turns_remove(waiter->turns, &q->waiting, &waiter->link);
}

struct open_waiter *open_queue_release(struct open_queue *q)
{
    struct open_waiter *first = has_room(q) && !list_empty(&q->waiting)
                                    ? LIST_FIRST(&q->waiting, struct open_waiter, link)
                                    : NULL;

    if (first != NULL) open_queue_withdraw(q, first);
    q->released = first;
    return first;
}

void open_queue_next_iteration(struct open_queue *q)
{
    q->attaches_before = q->attaches;
    q->attaches = 0;
    q->started = 0;
}
