#include "core/resolver/calls/cleanup_retries.h"

#include "core/resolver/calls/call_records.h"
#include "core/resolver/calls/cleanups.h"
#include "core/resolver/txn/bookkeeping.h"
#include "core/resolver/txn/pending_names.h"
#include "core/tree/path.h"

static bool has_entries(struct resolver *r)
{
    struct node n;

    return node_find(&r->pending.view, BYTES_LIT(CLEANUP_RETRIES), &n) && n.children > 0;
}

/* False: the entry stays. */
static bool retry_trigger(struct resolver *r, const struct deferred *d)
{
    struct events e = { .r = r, .fuel = SCRIPT_FUEL_MAX };
    const struct binding *b = NULL;

    do b = trigger_next(r, b, d->recipe, d->event.path);
    while (b != NULL && !bytes_equal(b->b.function, d->function));
    if (b == NULL) return true;
    int code = event_run(&e, &r->tx, b, &d->event);

    if (code == 0 && (code = events_hear(&e, &r->tx)) != 0)
        script_undone(r, d->recipe, d->function);
    if (code == 0 || is_put_off(r)) return true;
    txn_begin(r, 0, 0);
    return !r->out.held && !cleanup_lacks_room(code);
}

/* Begins a transaction with the writes of the entry's function. False: the entry stays. */
static bool retry(struct resolver *r, struct bytes path)
{
    struct buf entry = { 0 };
    struct deferred d;
    struct node n;
    bool is_over = true;

    txn_begin_try(r, 0, CALL_OPS_MAX);
    if (node_find(&r->pending.view, path, &n)) buf_put_bytes_raw(&entry, n.data);
    if (deferred_decode(buf_bytes(&entry), &d)) {
        is_over = d.kind == DEFERRED_TRIGGER ? retry_trigger(r, &d)
                                             : cleanup_rerun_cancel(r, &d.asker, d.request);
    }
    buf_fini(&entry);
    return is_over;
}

/* False: it was put off. */
static bool try_entry(struct resolver *r, struct cleanup_retries *all, struct bytes path)
{
    try_begin(r, all->tries);
    const bool is_over = retry(r, path);

    if (try_end(r)) {
        work_put_off(r, &all->work, false);
        return false;
    }
    if (!is_over) return true;
    tx_finish(&r->tx);
    if (!txn_fits(r, CALL_RECORD_PATH_BYTES + TXN_SMALL_BYTES_MAX)) txn_begin(r, 0, 0);
    if (txn_awaits_recall(r)) {
        work_put_off(r, &all->work, true);
        return false;
    }
    bookkeeping_delete(&r->tx, path);
    (void) txn_commit(r, &(struct asker){ 0 }, TXN_FINAL, (struct bytes){ 0 });
    return true;
}

static bool try_or_skip(struct resolver *r, struct cleanup_retries *all, struct bytes name)
{
    struct buf path = { 0 };
    bool is_tried = true;

    path_join(&path, BYTES_LIT(CLEANUP_RETRIES), name);
    struct guarded_work work = background_work("cleanup", buf_bytes(&path));

    if (background_enter(r, &work) == 0) {
        is_tried = try_entry(r, all, buf_bytes(&path));
        (void) background_leave(r, &work);
    }
    buf_fini(&path);
    return is_tried;
}

static void end_pass(struct resolver *r, struct cleanup_retries *all)
{
    const uint64_t rest_ms = BACKGROUND_RETRY_MS + 10 * (r->now_ms - all->began_ms);

    buf_fini(&all->name);
    r->triggers->retry_ms = has_entries(r) ? r->now_ms + rest_ms : 0;
}

static void retry_next(struct resolver *r, struct work_item *w)
{
    struct cleanup_retries *all = CONTAINER_OF(w, struct cleanup_retries, work);
    struct buf name = { 0 };

    if (resolver_is_suspended(r)) return;
    buf_put_bytes_raw(&name, buf_bytes(&all->name));
    const enum kv_step step = pending_next_name(r, BYTES_LIT(CLEANUP_RETRIES), &name);

    if (step == KV_NONE) {
        end_pass(r, all);
    } else if (step == KV_PAUSED) {
        work_continue(r, w);
    } else if (try_or_skip(r, all, buf_bytes(&name))) {
        buf_clear(&all->name);
        buf_put_bytes_raw(&all->name, buf_bytes(&name));
        all->tries = 0;
        work_continue(r, w);
    } else {
        all->tries++;
    }
    buf_fini(&name);
}

void cleanup_retries_init(struct cleanup_retries *all)
{
    *all = (struct cleanup_retries){ 0 };
    work_init(&all->work, retry_next);
}

void cleanup_retries_start(struct resolver *r)
{
    r->triggers->retry_ms = has_entries(r) ? r->now_ms + 1 : 0;
}

void cleanup_retries_stop(struct resolver *r)
{
    struct cleanup_retries *all = &r->calls->retries;

    work_remove(&all->work);
    buf_fini(&all->name);
    all->tries = 0;
    r->triggers->retry_ms = 0;
}

void cleanup_retries_poll(struct resolver *r)
{
    struct cleanup_retries *all = &r->calls->retries;
    const uint64_t due_ms = r->triggers->retry_ms;

    if (due_ms == 0 || r->now_ms < due_ms || work_is_pending(&all->work)) return;
    all->began_ms = r->now_ms;
    work_add(r, &all->work, NULL, WORK_CLEANUP_RETRIES);
}
