/* timer_queue.c -- runs the one-shot timers of `tx:later` (core/machine/later.h).
 *
 * A run deletes the timer's node. If the function fails, the node moves to the recipe's retry
 * directory instead, so the timer is not lost and does not delay the timers after it. */
#include <inttypes.h>

#include "core/base/errors.h"
#include "core/machine/later.h"
#include "core/machine/later_share.h"
#include "core/resolver/txn/background.h"
#include "core/resolver/triggers/triggers.h"
#include "core/tree/path.h"

enum {
    RETRY_MS_MIN = 1000,
    RETRY_MS_MAX = 300000,
    RECALL_RETRY_MS = MIRROR_QUIET_MS / 2, /* before new leases are granted */
};

/* The next timer of a directory. `later` borrows from `path` and `data`. */
struct queued_timer {
    struct buf path, data;
    struct later later;
    int64_t time_ms;
    struct user_usage *payer; /* may be NULL */
};

/* Nodes that are not timers are skipped and left alone. */
static bool entry_read_first(struct resolver *r, const struct timer *t,
                             struct queued_timer *e, bool *is_paused)
{
    struct buf directory = { 0 }, after = { 0 }, name = { 0 };
    struct kv_pausable pausable;
    struct kv_view *v = kv_pausable_init(&pausable, &r->pending.view, 0, is_paused);
    bool found = false;
    struct node n;

    later_directory(&directory, bytes_str(t->recipe), t->kind == TIMER_RETRY_QUEUE);
    while (!found && node_child_next(v, buf_bytes(&directory), buf_bytes(&after),
                                     KV_FORWARD, &name)) {
        buf_clear(&after);
        buf_put_bytes_raw(&after, buf_bytes(&name));
        path_join(&e->path, buf_bytes(&directory), buf_bytes(&name));
        if (!node_read(&r->pending.view, buf_bytes(&e->path), &n)) continue;
        buf_clear(&e->data);
        buf_put_bytes_raw(&e->data, n.data);
        n.data = buf_bytes(&e->data);
        found = later_decode(path_name(buf_bytes(&e->path)), &n, &e->later, &e->time_ms);
    }
    buf_fini(&directory);
    buf_fini(&after);
    buf_fini(&name);
    return found;
}

/* A recipe that is put after a removal may have another author, so it inherits no timers. */
static bool recipe_was_removed(struct resolver *r, const struct timer *t,
                               const struct later *l)
{
    const struct bytes recipe = bytes_str(t->recipe);
    struct scripts *s = r->scripts;

    if (l->recipe_czxid != 0)
        return l->recipe_czxid != later_recipe_czxid(&r->pending.view, recipe);
    if (s->has == NULL || (s->is_built_in != NULL && s->is_built_in(recipe))) return false;
    /* Either a test provides the recipe, or release 0.3.0 stored the timer after the removal. */
    txn_begin(r, 0, CALL_OPS_MAX);
    return !s->has(s, &r->tx, r->tx.level, recipe);
}

static int64_t retry_delay_ms(uint64_t failures)
{
    int64_t delay_ms = RETRY_MS_MIN;

    while (--failures > 0 && delay_ms < RETRY_MS_MAX) delay_ms *= 2;
    return delay_ms < RETRY_MS_MAX ? delay_ms : RETRY_MS_MAX;
}

static bool store_again(struct resolver *r, const struct timer *t,
                        const struct queued_timer *e, enum timer_kind queue,
                        int64_t delay_ms)
{
    struct buf path = { 0 }, data = { 0 };

    later_prefix(&path, bytes_str(t->recipe), queue == TIMER_RETRY_QUEUE,
                 r->batch.time_ms + delay_ms, e->later.payer);
    buf_printf(&path, "%020" PRIu64, r->tx.zxid);
    buf_put_bytes_raw(&path, e->later.rights);
    later_encode(&data, &e->later);
    const bool stored = timer_store(r, buf_bytes(&path), buf_bytes(&data), NODE_CONTAINER);

    if (stored && e->payer != NULL) {
        const struct later_charge charge = { .user = e->payer->name,
                                             .by_caller = true,
                                             .args_len = e->later.args.len,
                                             .delay_ms = (uint64_t) delay_ms };

        later_share_record(&r->tx, &charge, buf_bytes(&path));
    }
    buf_fini(&path);
    buf_fini(&data);
    return stored;
}

static void entry_delete(struct resolver *r, const struct queued_timer *e)
{
    tx_append_delete(&r->tx, buf_bytes(&e->path));
    later_share_release(&r->tx, e->later.payer, buf_bytes(&e->path));
}

/* A stall or crash in a shared queue is blamed on the timers of one user. */
static int entry_call(struct resolver *r, struct timer *t, const struct queued_timer *e)
{
    const struct script_event event = { .cause = SCRIPT_LATER,
                                        .due_ms = e->later.due_ms,
                                        .data = e->later.args,
                                        .rights = e->later.rights,
                                        .payer = e->payer == NULL ? NULL : e->payer->name };
    struct guarded_work work = background_work("user_timer", e->later.payer);

    if (e->payer == NULL) return timer_call(r, t, &event, NULL);
    if (!quarantine_enter(r->quarantine, &work)) {
        (void) try_end(r);
        return timer_reject(r, t, ERR_QUARANTINED, QUARANTINE_WHY);
    }
    const int code = timer_call(r, t, &event, NULL);

    quarantine_leave(r->quarantine, &work);
    return code;
}

/* A user's timer must not wait for a recall at the head of a shared queue. Nor may it go to the retry
 * queue, which can be so far behind that the timer would always meet a new lease. */
static void entry_postpone(struct resolver *r, struct timer *t,
                           const struct queued_timer *e)
{
    t->awaits_recall = false;
    txn_begin(r, 0, CALL_OPS_MAX);
    entry_delete(r, e);
    timer_commit(r, t, store_again(r, t, e, TIMER_QUEUE, RECALL_RETRY_MS));
}

/* The node is deleted first, so that a recipe at its limit can replace the timer. */
static void entry_run(struct resolver *r, struct timer *t, struct queued_timer *e)
{
    timer_begin(r, t);
    entry_delete(r, e);
    const int code = entry_call(r, t, e);

    if (code == ERR_PENDING && e->payer != NULL && t->awaits_recall)
        entry_postpone(r, t, e);
    if (code == ERR_PENDING) return;
    if (code != 0) entry_delete(r, e);
    e->later.code = code;
    e->later.failures++;
    const bool is_stored = code == 0 || store_again(r, t, e, TIMER_RETRY_QUEUE,
                                                    retry_delay_ms(e->later.failures));

    timer_commit(r, t, is_stored);
}

static void entry_step(struct resolver *r, struct timer *t, struct queued_timer *e)
{
    if (recipe_was_removed(r, t, &e->later)) {
        txn_begin(r, 0, CALL_OPS_MAX);
        entry_delete(r, e);
        timer_commit(r, t, true);
        return;
    }
    timer_name_function(t, e->later.function);
    timer_set_failures(r, t, e->later.failures, e->later.code);
    e->payer = user_ledger_entry(&r->ledgers.usage, e->later.payer);
    if (e->time_ms > r->batch.time_ms) timer_wake_at(r, t, (uint64_t) e->time_ms);
    else entry_run(r, t, e);
}

void timer_queue_step(struct resolver *r, struct timer *t)
{
    struct queued_timer e = { 0 };
    bool is_paused = false;

    if (entry_read_first(r, t, &e, &is_paused)) entry_step(r, t, &e);
    else if (is_paused) timer_wake_at(r, t, (uint64_t) r->batch.time_ms + 1);
    else timer_free(r, t);
    buf_fini(&e.path);
    buf_fini(&e.data);
}

/* A queue that is due keeps its position, or a stream of new timers would starve it. */
static void wake(struct resolver *r, struct timer *t)
{
    if (t != NULL && t->due.ms > (uint64_t) r->batch.time_ms) timer_wake_at(r, t, 0);
}

void timer_queue_changed(struct resolver *r, struct bytes directory)
{
    const struct bytes recipe = bytes_cut(&directory, '.');
    const enum timer_kind kind = directory.len > 0 ? TIMER_RETRY_QUEUE : TIMER_QUEUE;
    struct timer *t = timer_find(r, kind, recipe);

    wake(r, t != NULL ? t : timer_new(r, kind, recipe));
}

void timer_queues_recipe_changed(struct resolver *r, struct bytes recipe)
{
    wake(r, timer_find(r, TIMER_QUEUE, recipe));
    wake(r, timer_find(r, TIMER_RETRY_QUEUE, recipe));
}
