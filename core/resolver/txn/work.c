#include "core/resolver/txn/work.h"

#include "core/base/check.h"
#include "core/resolver/txn/state.h"

/* Session ends have their own account, or a mass expiry would put the woken calls into debt. */
static uint64_t account_without_user(enum work_kind kind)
{
    if (kind == WORK_SYSTEM || kind == WORK_LOCK_EXPIRY) return ACCOUNT_SYSTEM;
    if (kind == WORK_WOKEN_CALLS || kind == WORK_HELD_REQUESTS) return ACCOUNT_CALLS;
    if (kind == WORK_SESSION_EXPIRY || kind == WORK_SESSION_ENDS) return ACCOUNT_SESSIONS;
    return ACCOUNT_BACKGROUND;
}

static enum step_result run_first(struct work_source *source)
{
    struct work_queue *q = CONTAINER_OF(source, struct work_queue, source);
    struct resolver *r = q->r;

    if (r->stage.holds_background && q->kind >= WORK_SESSION_EXPIRY)
        list_splice(&r->stage.put_off, &q->items);
    if (list_empty(&q->items)) return STEP_DONE;
    struct work_item *w = LIST_FIRST(&q->items, struct work_item, link);

    work_remove(w);
    resolver_begin_step(r, source->user);
    w->step(r, w);
    return list_empty(&q->items) ? STEP_DONE : STEP_MORE;
}

static struct work_queue *queue_of(struct resolver *r, struct user_usage *user,
                                   enum work_kind kind)
{
    struct work_queue *q =
        user == NULL ? &r->stage.queues[kind]
                     : &CONTAINER_OF(user, struct leader_user, usage)->queues[kind];

    if (q->r != NULL) return q;
    q->r = r;
    q->kind = kind;
    list_init(&q->items);
    q->source =
        (struct work_source){ .step = run_first,
                              .stage = STAGE_LEADER,
                              .account_id = user == NULL
                                                ? account_without_user(kind)
                                                : account_of_user(bytes_str(user->name)),
                              .user = user };
    return q;
}

void work_init(struct work_item *w, void (*step)(struct resolver *r, struct work_item *w))
{
    *w = (struct work_item){ .step = step };
    list_init(&w->link);
}

void work_continue(struct resolver *r, struct work_item *w)
{
    work_remove(w);
    list_push(&w->queue->items, &w->link);
    scheduler_wake(r->scheduler, &w->queue->source);
}

void work_add(struct resolver *r, struct work_item *w, struct user_usage *user,
              enum work_kind kind)
{
    if (work_is_pending(w)) return;
    w->queue = queue_of(r, user, kind);
    work_continue(r, w);
}

void work_put_off(struct resolver *r, struct work_item *w, bool awaits_recall)
{
    work_remove(w);
    list_push(awaits_recall ? &r->stage.recalling : &r->stage.put_off, &w->link);
}

void work_resume(struct resolver *r, struct list *put_off)
{
    while (!list_empty(put_off))
        work_continue(r, LIST_FIRST(put_off, struct work_item, link));
}

static uint64_t estimated_clock(void *ctx)
{
    const struct resolver *r = ctx;

    return r->now_ms * 1000 + resolver_estimated_us(r);
}

static void own_scheduler_reset(struct resolver *r)
{
    if (!r->stage.owns_scheduler) return;
    scheduler_free(r->scheduler);
    r->scheduler =
        scheduler_new(&(struct scheduler_config){ .ctx = r, .now_us = estimated_clock });
}

void leader_stage_init(struct resolver *r, struct scheduler *scheduler)
{
    r->stage = (struct leader_stage){ .owns_scheduler = scheduler == NULL };
    list_init(&r->stage.put_off);
    list_init(&r->stage.recalling);
    r->scheduler = scheduler;
    own_scheduler_reset(r);
}

void leader_stage_fini(struct resolver *r)
{
    if (r->stage.owns_scheduler) scheduler_free(r->scheduler);
}

static void queues_cancel(struct resolver *r, struct work_queue queues[WORK_KINDS])
{
    for (struct work_queue *q = queues; q < queues + WORK_KINDS; q++) {
        CHECK(q->r == NULL || list_empty(&q->items));
        scheduler_cancel(r->scheduler, &q->source);
    }
}

static void ledger_cancel(struct resolver *r, struct user_ledger *ledger)
{
    LIST_EACH(at, &ledger->all)
    {
        queues_cancel(r, CONTAINER_OF(at, struct leader_user, usage.member)->queues);
    }
}

void leader_stage_clear(struct resolver *r)
{
    CHECK(list_empty(&r->stage.put_off) && list_empty(&r->stage.recalling));
    queues_cancel(r, r->stage.queues);
    ledger_cancel(r, &r->ledgers.usage);
    ledger_cancel(r, &r->ledgers.foreign_usage);
    scheduler_set_gate(r->scheduler, 0, 1); /* only a refill lets new accounts settle */
    scheduler_begin(r->scheduler,
                    STAGE_LEADER); /* or the stage could seem to wait for ever */
    own_scheduler_reset(r);
}

/* Rough prices are enough, because only the order of simulated work depends on them. */
void work_estimate(struct resolver *r, uint64_t cells, uint64_t bytes)
{
    r->stage.estimated_us += 5 * cells + bytes / 1024;
}

uint64_t resolver_estimated_us(const struct resolver *r)
{
    return r->fuel / FUEL_OF_A_US + r->stage.estimated_us + kv_took_us(&r->pending.view);
}
