/* timer_queue.c -- runs the one-shot timers of `tx:later` (core/machine/later.h).
 *
 * A run deletes the timer's node. If the function fails, the node moves to the recipe's retry
 * directory instead, so the timer is not lost and does not delay the timers after it. */
#include <inttypes.h>

#include "core/base/errors.h"
#include "core/machine/later.h"
#include "core/machine/resolver/triggers/triggers.h"
#include "core/tree/path.h"

enum { RETRY_MS_MIN = 1000, RETRY_MS_MAX = 300000 };

/* The next timer of a directory. `later` borrows from `data`. */
struct queued_timer {
    struct buf path, data;
    struct later later;
    int64_t time_ms;
};

/* Nodes that are not timers are skipped and left alone. */
static bool entry_read_first(struct resolver *r, const struct timer *t,
                             struct queued_timer *e)
{
    struct buf directory = { 0 }, after = { 0 }, name = { 0 };
    bool found = false;
    struct node n;

    later_directory(&directory, bytes_str(t->recipe), t->kind == TIMER_RETRY_QUEUE);
    while (!found && node_child_next(&r->pending.view, buf_bytes(&directory),
                                     buf_bytes(&after), KV_FORWARD, &name)) {
        buf_clear(&after);
        buf_put_bytes_raw(&after, buf_bytes(&name));
        path_join(&e->path, buf_bytes(&directory), buf_bytes(&name));
        if (!node_read(&r->pending.view, buf_bytes(&e->path), &n)) continue;
        buf_clear(&e->data);
        buf_put_bytes_raw(&e->data, n.data);
        n.data = buf_bytes(&e->data);
        found = later_decode(buf_bytes(&name), &n, &e->later, &e->time_ms);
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
    return l->recipe_czxid != 0 &&
           l->recipe_czxid != later_recipe_czxid(&r->pending.view, bytes_str(t->recipe));
}

static int64_t retry_delay_ms(uint64_t failures)
{
    int64_t delay_ms = RETRY_MS_MIN;

    while (--failures > 0 && delay_ms < RETRY_MS_MAX) delay_ms *= 2;
    return delay_ms < RETRY_MS_MAX ? delay_ms : RETRY_MS_MAX;
}

static bool store_retry(struct resolver *r, const struct timer *t, struct later *l,
                        int code)
{
    struct buf path = { 0 }, data = { 0 };

    l->failures++;
    l->code = code;
    later_prefix(&path, bytes_str(t->recipe), true,
                 r->time_ms + retry_delay_ms(l->failures));
    buf_printf(&path, "%020" PRIu64, r->tx.zxid);
    later_encode(&data, l);
    const bool stored = timer_store(r, buf_bytes(&path), buf_bytes(&data), NODE_CONTAINER);

    buf_fini(&path);
    buf_fini(&data);
    return stored;
}

/* The node is deleted first, so that a recipe at its limit can replace the timer. */
static void entry_run(struct resolver *r, struct timer *t, struct queued_timer *e)
{
    const struct script_event event = { .cause = SCRIPT_LATER,
                                        .due_ms = e->later.due_ms,
                                        .data = e->later.args };

    timer_begin(r);
    tx_append_delete(&r->tx, buf_bytes(&e->path));
    const int code = timer_call(r, t, &event, NULL);

    if (code == ERR_PENDING) return;
    if (code != 0) tx_append_delete(&r->tx, buf_bytes(&e->path));
    timer_commit(r, t, code == 0 || store_retry(r, t, &e->later, code));
}

static void entry_step(struct resolver *r, struct timer *t, struct queued_timer *e)
{
    if (recipe_was_removed(r, t, &e->later)) {
        txn_begin(r, 0, CALL_OPS_MAX);
        tx_append_delete(&r->tx, buf_bytes(&e->path));
        timer_commit(r, t, true);
        return;
    }
    timer_name_function(t, e->later.function);
    timer_set_failures(r, t, e->later.failures, e->later.code);
    if (e->time_ms > r->time_ms) timer_wake_at(r, t, (uint64_t) e->time_ms);
    else entry_run(r, t, e);
}

void timer_queue_step(struct resolver *r, struct timer *t)
{
    struct queued_timer e = { 0 };

    if (entry_read_first(r, t, &e)) entry_step(r, t, &e);
    else timer_free(r, t);
    buf_fini(&e.path);
    buf_fini(&e.data);
}

/* A queue that is due keeps its position, or a stream of new timers would starve it. */
static void wake(struct resolver *r, struct timer *t)
{
    if (t != NULL && t->due.ms > (uint64_t) r->time_ms) timer_wake_at(r, t, 0);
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
