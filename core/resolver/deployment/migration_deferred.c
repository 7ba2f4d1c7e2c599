/* migration_deferred.c -- runs the work that a migration has held up (../triggers/deferred.h). */
#include "core/base/check.h"
#include "core/resolver/calls/cleanups.h"
#include "core/resolver/deployment/migration_inside.h"
#include "core/resolver/triggers/deferred.h"
#include "core/tree/path.h"

/* A restored source has other triggers than the one that was held. They all run, once. */
static void run_trigger(struct resolver *r, const struct migration *m,
                        const struct deferred *d)
{
    const bool restored =
        m->s.failed && script_names_have(buf_bytes(&m->members), d->recipe);
    struct events e = { .r = r, .fuel = SCRIPT_FUEL_MAX };
    const struct binding *b = NULL, *first = NULL, *last = NULL;
    int code = 0;

    if (restored && !d->is_first) return;
    while (code == 0 && (b = trigger_next(r, b, d->recipe, d->event.path)) != NULL) {
        if (!restored && (first != NULL || !bytes_equal(b->b.function, d->function)))
            continue;
        if (first == NULL) first = b;
        code = event_run(&e, &r->tx, last = b, &d->event);
    }
    if (first == NULL) return;
    if (code == 0 && (code = events_hear(&e, &r->tx)) != 0)
        script_undone(r, d->recipe, d->function);
    if (code == 0 || is_put_off(r)) return;
    txn_begin(r, 0, 0);
    if (r->out.held) migration_defer_trigger(r, &r->tx, first, &d->event);
    else if (cleanup_lacks_room(code)) cleanup_retry_trigger(r, &r->tx, last, &d->event);
}

static void run_entry(struct resolver *r, const struct migration *m, struct bytes entry)
{
    struct deferred d;

    if (!deferred_decode(entry, &d)) return;
    if (d.kind == DEFERRED_TRIGGER) run_trigger(r, m, &d);
    else cleanup_deferred_call(r, &d.asker, d.request);
}

bool migration_run_deferred(struct resolver *r, const struct migration *m)
{
    const struct bytes prefix = BYTES_LIT(DEFERRED_PREFIX);
    struct buf path = { 0 }, name = { 0 }, data = { 0 };
    struct node n;

    migration_path(&path, m->s.lead, "");
    const bool found = node_child_next(&r->deployments->records.view, buf_bytes(&path),
                                       prefix, KV_FORWARD, &name) &&
                       bytes_begin_with(buf_bytes(&name), prefix);

    buf_put_u8(&path, '/');
    buf_put_bytes_raw(&path, buf_bytes(&name));
    const bool runs =
        found && node_read(&r->pending.view, buf_bytes(&path), &n) && n.children == 0;

    if (runs) {
        buf_put_bytes_raw(&data, n.data);
        try_begin(r, IO_BUDGET_LONG_TRIES + m->turn->pauses);
        txn_begin_try(r, 0, CALL_OPS_MAX);
        run_entry(r, m, buf_bytes(&data));
        if (try_end(r)) {
            r->deployments->is_paused = true;
            txn_begin(r, 0, 0);
        }
        tx_finish(&r->tx);
        if (!txn_fits(r, MIGRATION_RECORDS_BYTES)) txn_begin(r, 0, 0);
        bookkeeping_delete(&r->tx, buf_bytes(&path));
    }
    buf_fini(&path);
    buf_fini(&name);
    buf_fini(&data);
    return runs;
}
