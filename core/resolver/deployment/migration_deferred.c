/* migration_deferred.c -- runs the work that a migration has held up (../triggers/deferred.h). */
#include "core/base/check.h"
#include "core/resolver/deployment/migration_inside.h"
#include "core/resolver/triggers/deferred.h"
#include "core/tree/path.h"

enum { DEFERRED_FUEL = 500 };

static bool event_decode(struct reader *entry, struct script_event *event)
{
    event->kind = (enum op_kind) read_u8(entry);
    event->cause = (enum script_cause) read_u8(entry);
    event->path = read_bytes(entry, LONG_PATH_BYTES_MAX);
    event->data = read_bytes(entry, SIZE_MAX);
    event->before = read_bytes(entry, SIZE_MAX);
    return !entry->bad && event->kind >= OP_CREATE && event->kind <= OP_DELETE &&
           event->cause <= SCRIPT_EMPTIED && path_check_long(event->path) == 0;
}

/* A restored source has other triggers than the one that was held. They all run, once. */
static void run_trigger(struct resolver *r, const struct migration *m, struct reader *entry)
{
    const struct bytes recipe = read_bytes(entry, SCRIPT_NAME_BYTES_MAX);
    const struct bytes function = read_bytes(entry, SCRIPT_NAME_BYTES_MAX);
    const bool is_first = read_u8(entry) != 0;
    const bool restored = m->s.failed && script_names_have(buf_bytes(&m->members), recipe);
    struct events e = { .r = r, .fuel = SCRIPT_FUEL_MAX };
    struct script_event event = { 0 };
    const struct binding *b = NULL, *first = NULL;
    int code = 0;

    if (!event_decode(entry, &event) || (restored && !is_first)) return;
    while (code == 0 && (b = trigger_next(r, b, recipe, event.path)) != NULL) {
        if (!restored && (first != NULL || !bytes_equal(b->b.function, function))) continue;
        if (first == NULL) first = b;
        code = event_run(&e, &r->tx, b, &event);
    }
    if (first == NULL) return;
    if (code == 0 && (code = events_hear(&e, &r->tx)) != 0)
        script_undone(r, recipe, function);
    if (code == 0 || is_put_off(r)) return;
    txn_begin(r, 0, 0);
    if (r->out.held) migration_defer_trigger(r, &r->tx, first, &event);
}

static void run_cancel(struct resolver *r, struct reader *entry)
{
    struct asker a = { .session = read_uint(entry) };
    struct request q;

    a.seq = read_uint(entry);
    a.by = read_uint(entry);
    a.began = read_uint(entry);
    const struct bytes request = read_bytes(entry, SIZE_MAX);

    if (entry->bad || request_decode(request, &q) != 0 || q.kind != REQUEST_CALL) return;
    call_run_deferred_cancel(r, &a, request);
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
        struct reader entry = reader_of(buf_bytes(&data));

        try_begin(r, IO_BUDGET_LONG_TRIES + m->turn->pauses);
        txn_begin_try(r, 0, CALL_OPS_MAX);
        if (read_u8(&entry) == DEFERRED_TRIGGER) run_trigger(r, m, &entry);
        else run_cancel(r, &entry);
        if (try_end(r)) {
            r->deployments->is_paused = true;
            txn_begin(r, 0, 0);
        }
        tx_finish(&r->tx);
        if (!txn_fits(r, MIGRATION_RECORDS_BYTES)) txn_begin(r, 0, 0);
        bookkeeping_delete(&r->tx, buf_bytes(&path));
        r->fuel += DEFERRED_FUEL;
    }
    buf_fini(&path);
    buf_fini(&name);
    buf_fini(&data);
    return runs;
}
