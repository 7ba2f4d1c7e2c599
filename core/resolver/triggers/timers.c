#include "core/resolver/triggers/timers.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/hash.h"
#include "core/machine/later.h"
#include "core/machine/migration_state.h"
#include "core/resolver/background.h"
#include "core/resolver/triggers/triggers.h"
#include "core/resolver/txn/pacing.h"
#include "core/tree/path.h"

enum {
    STEP_FUEL = 1000, /* for reading and writing a timer's records */
    VISIT_FUEL = 100, /* for finding the owner of a timer that must wait */
    POSTPONE_MS = 50, /* while a migration is in progress */
    PAUSE_MS = 10,    /* while the recipe's owner has used up its share of the time */
    STORE_RETRY_MS = 1000,
    SOON_MS = 100,                /* the longest time between an idle server's ticks */
    RECORDS_BYTES_MAX = 16 << 10, /* what a step writes after its function */
};

/* --- the schedule --- */

void timers_init(struct timers *all)
{
    *all = (struct timers){ 0 };
    list_init(&all->all);
    list_init(&all->failing);
    list_init(&all->unlogged);
}

void timers_clear(struct resolver *r)
{
    LIST_EACH_SAFE(at, after, &r->triggers->timers.all)
    timer_free(r, CONTAINER_OF(at, struct timer, by_all));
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
    const uint64_t now_ms = (uint64_t) r->time_ms;

    deadlines_remove(&r->triggers->timers.due, &t->due);
    t->has_kept_place = false;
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
}

bool timers_are_due_soon(const struct resolver *r)
{
    return deadlines_due(&r->triggers->timers.due, (uint64_t) r->time_ms + SOON_MS) != NULL;
}

static struct timer *first_due(const struct resolver *r)
{
    struct deadline *due = deadlines_due(&r->triggers->timers.due, (uint64_t) r->time_ms);

    return due == NULL ? NULL : CONTAINER_OF(due, struct timer, due);
}

/* Returns the owner who has paid for a step, or NULL. A queue that has kept its place pauses longer,
 * or a chain of timers would always pass its owner's other timers. */
static struct user_usage *step(struct resolver *r, struct timer *t)
{
    const uint64_t took_us = kv_took_us(&r->pending.view);
    const struct paced_work work =
        pacing_of_timer(r, bytes_str(t->recipe), t->kind == TIMER_RETRY_QUEUE);
    const bool yields = work.user != NULL && t->due.order <= work.user->yielding_timers;

    if (yields || pacing_pauses(r, &work)) {
        r->fuel += VISIT_FUEL;
        timer_wake_at(r, t,
                      yields ? 0 : (uint64_t) r->time_ms + PAUSE_MS + t->has_kept_place);
        return NULL;
    }
    if (migration_is_on(&r->pending.view, bytes_str(t->recipe))) {
        timer_wake_at(r, t, (uint64_t) r->time_ms + POSTPONE_MS);
    } else if (t->kind == TIMER_SCHEDULED) {
        schedule_step(r, t);
    } else {
        timer_queue_step(r, t);
    }
    r->fuel += STEP_FUEL + (kv_took_us(&r->pending.view) - took_us) * FUEL_OF_A_US;
    pacing_charge(r, &work, 0);
    return work.user;
}

/* When a step ends the turn, all timers of its owner go behind the other due timers once, the one
 * that has run last of all. An owner with many timers thus gets no more turns than an owner with one. */
static void yield(struct resolver *r, struct user_usage *owner)
{
    struct timer *first = first_due(r);

    if (first != NULL && first->has_kept_place) timer_wake_at(r, first, 0);
    if (owner != NULL) owner->yielding_timers = r->triggers->timers.order;
}

static void step_or_skip(struct resolver *r, struct timer *t)
{
    char name[2 * SCRIPT_NAME_BYTES_MAX + 2]; /* the step may free `t` */

    snprintf(name, sizeof name, "%s.%s", t->recipe,
             t->kind == TIMER_SCHEDULED ? t->function : "later");
    struct guarded_work work = background_work("timer", bytes_str(name));

    if (background_enter(r, &work) != 0) {
        timer_wake_at(r, t, (uint64_t) r->time_ms + BACKGROUND_RETRY_MS);
        return;
    }
    struct user_usage *owner = step(r, t);

    (void) background_leave(r, &work); /* after a failure, the next step is skipped */
    if (!resolver_room(r)) yield(r, owner);
}

void timers_run_due(struct resolver *r)
{
    if (r->scripts == NULL) return;
    if (r->txns_count == 0) batch_times_set(r);
    for (struct timer *t = first_due(r); t != NULL && resolver_room(r); t = first_due(r))
        step_or_skip(r, t);
    r->has_timers_backlog = first_due(r) != NULL;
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
    const bool put_off = try_end_due(r);

    t->tries = put_off ? t->tries + 1 : 0;
    /* ERR_BUSY means that it needs a recipe that is being migrated. All users share the queue of a
     * built-in recipe, so there it counts as a failure, which lets the later timers pass. */
    if (put_off || (code == ERR_BUSY && !is_shared(r, t))) {
        timer_wake_at(r, t, (uint64_t) r->time_ms + (put_off ? 1 : POSTPONE_MS));
        return ERR_PENDING;
    }
    if (code != 0) txn_begin(r, 0, CALL_OPS_MAX);
    if (txn_awaits_recall(r)) {
        t->awaits_recall = r->triggers->timers.await_recall = true;
        timer_wake_at(r, t, (uint64_t) r->time_ms + MIRROR_LEASE_MS_MAX);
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
        timer_wake_at(r, t, (uint64_t) r->time_ms + STORE_RETRY_MS);
        return;
    }
    tx_finish(&r->tx);
    txn_commit(r, &(struct asker){ 0 }, TXN_FINAL, (struct bytes){ 0 });
    timer_wake_at(r, t, 0);
}
