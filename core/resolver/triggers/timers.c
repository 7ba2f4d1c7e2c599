#include "core/resolver/triggers/timers.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/hash.h"
#include "core/machine/later.h"
#include "core/machine/migration_state.h"
#include "core/resolver/txn/background.h"
#include "core/resolver/triggers/triggers.h"
#include "core/resolver/txn/shares.h"
#include "core/tree/path.h"

enum {
    POSTPONE_MS = 50, /* while a migration is in progress */
    STORE_RETRY_MS = 1000,
    SOON_MS = 100,                /* the longest time between an idle server's ticks */
    RECORDS_BYTES_MAX = 16 << 10, /* what a step writes after its function */
};

static void dispatch_first(struct resolver *r, struct work_item *w);
static void step_or_skip(struct resolver *r, struct work_item *w);

/* --- the schedule --- */

void timers_init(struct timers *all)
{
    *all = (struct timers){ 0 };
    work_init(&all->dispatch, dispatch_first);
    list_init(&all->all);
    list_init(&all->failing);
    list_init(&all->unlogged);
}

void timers_clear(struct resolver *r)
{
    LIST_EACH_SAFE(at, after, &r->triggers->timers.all)
    timer_free(r, CONTAINER_OF(at, struct timer, by_all));
    work_remove(&r->triggers->timers.dispatch);
    table_fini(&r->triggers->timers.by_recipe);
    deadlines_fini(&r->triggers->timers.due);
    timers_init(&r->triggers->timers);
}

struct timer *timer_new(struct resolver *r, enum timer_kind kind, struct bytes recipe)
{
    if (recipe.len == 0 || recipe.len > SCRIPT_NAME_BYTES_MAX) return NULL;
    struct timer *t = mem_zalloc(sizeof *t);

    t->kind = kind;
    memcpy(t->recipe, recipe.ptr, recipe.len);
    work_init(&t->work, step_or_skip);
    list_init(&t->by_failing);
    list_init(&t->by_unlogged);
    list_push(&r->triggers->timers.all, &t->by_all);
    table_add(&r->triggers->timers.by_recipe, &t->link, hash_keyed(recipe, r->seed));
    timer_wake_at(r, t, 0);
    return t;
}

void timer_free(struct resolver *r, struct timer *t)
{
    timer_set_failures(r, t, 0, 0);
    work_remove(&t->work);
    list_remove(&t->by_all);
    table_remove(&r->triggers->timers.by_recipe, &t->link);
    deadlines_remove(&r->triggers->timers.due, &t->due);
    free(t);
}

struct timer *timer_find(const struct resolver *r, enum timer_kind kind,
                         struct bytes recipe)
{
    if (r->triggers->timers.by_recipe.count == 0) return NULL;
    struct table_link *at =
        table_chain(&r->triggers->timers.by_recipe, hash_keyed(recipe, r->seed));

    for (; at != NULL; at = at->next) {
        struct timer *t = CONTAINER_OF(at, struct timer, link);

        if (t->kind == kind && bytes_equal(bytes_str(t->recipe), recipe)) return t;
    }
    return NULL;
}

void timer_name_function(struct timer *t, struct bytes function)
{
    snprintf(t->function, sizeof t->function, "%.*s", (int) function.len,
             (const char *) function.ptr);
}

void timer_wake_at(struct resolver *r, struct timer *t, uint64_t time_ms)
{
    const uint64_t now_ms = (uint64_t) r->batch.time_ms;

    deadlines_remove(&r->triggers->timers.due, &t->due);
    work_remove(&t->work);
    t->due.order = ++r->triggers->timers.order;
    deadlines_set(&r->triggers->timers.due, &t->due, time_ms > now_ms ? time_ms : now_ms);
}

void timers_resume(struct resolver *r)
{
    if (!r->triggers->timers.await_recall) return;
    r->triggers->timers.await_recall = false;
    LIST_EACH(at, &r->triggers->timers.all)
    {
        struct timer *t = CONTAINER_OF(at, struct timer, by_all);

        if (t->awaits_recall) timer_wake_at(r, t, 0);
        t->awaits_recall = false;
    }
    timers_poll(r);
}

bool timers_are_due_soon(const struct resolver *r)
{
    return deadlines_due(&r->triggers->timers.due, (uint64_t) r->batch.time_ms + SOON_MS) !=
           NULL;
}

static struct timer *first_due(const struct resolver *r)
{
    struct deadline *due =
        deadlines_due(&r->triggers->timers.due, (uint64_t) r->batch.time_ms);

    return due == NULL ? NULL : CONTAINER_OF(due, struct timer, due);
}

void timers_poll(struct resolver *r)
{
    if (first_due(r) != NULL) work_add(r, &r->triggers->timers.dispatch, NULL, WORK_SYSTEM);
}

static void dispatch_first(struct resolver *r, struct work_item *w)
{
    struct timer *t = first_due(r);

    if (t == NULL || resolver_is_suspended(r)) return;
    deadlines_remove(&r->triggers->timers.due, &t->due);
    work_add(r, &t->work, owner_usage(r, bytes_str(t->recipe)), WORK_TIMERS);
    work_continue(r, w);
}

static void step(struct resolver *r, struct timer *t)
{
    if (r->batch.txns_count == 0) batch_times_set(r);
    if (migration_is_on(&r->pending.view, bytes_str(t->recipe))) {
        timer_wake_at(r, t, (uint64_t) r->batch.time_ms + POSTPONE_MS);
    } else if (t->kind == TIMER_SCHEDULED) {
        schedule_step(r, t);
    } else {
        timer_queue_step(r, t);
    }
}

static void step_or_skip(struct resolver *r, struct work_item *w)
{
    struct timer *t = CONTAINER_OF(w, struct timer, work);
    char name[2 * SCRIPT_NAME_BYTES_MAX + 2]; /* the step may free `t` */

    snprintf(name, sizeof name, "%s.%s", t->recipe,
             t->kind == TIMER_SCHEDULED ? t->function : "later");
    struct guarded_work work = background_work("timer", bytes_str(name));

    timer_wake_at(r, t, 0);
    if (resolver_is_suspended(r)) return;
    if (background_enter(r, &work) == 0) {
        step(r, t);
        (void) background_leave(r, &work); /* after a failure, the next step is skipped */
    } else {
        timer_wake_at(r, t, (uint64_t) r->batch.time_ms + BACKGROUND_RETRY_MS);
    }
    timers_poll(r);
}

/* --- one step --- */

void timer_begin(struct resolver *r, const struct timer *t)
{
    try_begin(r, t->tries);
    txn_begin_try(r, 0, CALL_OPS_MAX);
}

int timer_reject(struct resolver *r, const struct timer *t, int code, const char *why)
{
    buf_clear(&r->out.message);
    buf_put_text(&r->out.message, why);
    script_undone(r, bytes_str(t->recipe), bytes_str(t->function));
    txn_begin(r, 0, CALL_OPS_MAX);
    return code;
}

static int run(struct resolver *r, const struct timer *t, const struct script_event *event,
               struct buf *cursor)
{
    const struct binding b = { .b = { .function = bytes_str(t->function) },
                               .recipe = bytes_str(t->recipe) };
    struct events e = { .r = r, .fuel = SCRIPT_FUEL_MAX };
    int code = event_run(&e, &r->tx, &b, event);

    if (code != 0) return code;
    if (cursor != NULL && r->out.continues)
        buf_put_bytes_raw(cursor, buf_bytes(&r->out.value));
    code = events_hear(&e, &r->tx);
    if (code != 0) script_undone(r, b.recipe, b.b.function);
    return code;
}

static bool is_shared(struct resolver *r, const struct timer *t)
{
    return t->kind != TIMER_SCHEDULED &&
           later_recipe_czxid(&r->pending.view, bytes_str(t->recipe)) == 0;
}

int timer_call(struct resolver *r, struct timer *t, const struct script_event *event,
               struct buf *cursor)
{
    const int code = run(r, t, event, cursor);
    const bool put_off = try_end(r);

    t->tries = put_off ? t->tries + 1 : 0;
    /* ERR_BUSY means that it needs a recipe that is being migrated. All users share the queue of a
     * built-in recipe, so there it counts as a failure, which lets the later timers pass. */
    if (put_off || (code == ERR_BUSY && !is_shared(r, t))) {
        timer_wake_at(r, t, (uint64_t) r->batch.time_ms + (put_off ? 1 : POSTPONE_MS));
        return ERR_PENDING;
    }
    if (code != 0) txn_begin(r, 0, CALL_OPS_MAX);
    if (txn_awaits_recall(r)) {
        t->awaits_recall = r->triggers->timers.await_recall = true;
        timer_wake_at(r, t, (uint64_t) r->batch.time_ms + MIRROR_LEASE_MS_MAX);
        return ERR_PENDING;
    }
    if (txn_fits(r, RECORDS_BYTES_MAX)) return code;
    return timer_reject(r, t, ERR_TOO_LARGE,
                        "the writes exceed the transaction size limit");
}

static bool create(struct tx *t, const struct op *op, enum node_life parent_life)
{
    const struct op parent = { .kind = OP_CREATE,
                               .path = path_parent(op->path),
                               .life = parent_life };
    struct node n;

    if (node_read(&t->over.view, parent.path, &n) ? n.owner != 0
                                                  : !create(t, &parent, NODE_STAYS)) {
        return false;
    }
    tx_append(t, op);
    return true;
}

bool timer_store(struct resolver *r, struct bytes path, struct bytes data,
                 enum node_life parent_life)
{
    struct op op = { .kind = OP_CREATE, .path = path, .data = data };
    struct node n;

    if (path_check(path) != 0) return false;
    if (!node_read(&r->tx.over.view, path, &n)) return create(&r->tx, &op, parent_life);
    op.kind = OP_SET;
    tx_append(&r->tx, &op);
    return true;
}

void timer_commit(struct resolver *r, struct timer *t, bool stored)
{
    if (!stored) {
        timer_set_failures(r, t, t->failures + 1, ERR_RESERVED);
        timer_wake_at(r, t, (uint64_t) r->batch.time_ms + STORE_RETRY_MS);
        return;
    }
    tx_finish(&r->tx);
    txn_commit(r, &(struct asker){ 0 }, TXN_FINAL, (struct bytes){ 0 });
    timer_wake_at(r, t, 0);
}
