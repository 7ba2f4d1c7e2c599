/* migration_deferred.c -- work that a migration holds up, and that cannot be rejected.
 *
 * A session still ends and a call still times out during a migration, but their triggers and
 * `cancel` functions must not see half-migrated data. They are queued as children of the lead's
 * node, and run in their order when the data is final, before any call does.
 *
 *     later-<number> = 1 | recipe | function | is_first u8 | kind u8 | cause u8 | path | data
 *                        | before
 *                    | 2 | session | seq | by | began | request */
#include "core/base/check.h"
#include "core/machine/resolver/migration_inside.h"
#include "core/tree/path.h"

#define DEFERRED_PREFIX "later-"
#define HELD_CALLS      "/tidelock/held"

enum { DEFERRED_TRIGGER = 1, DEFERRED_CANCEL, DEFERRED_FUEL = 500 };

/* --- the marks of held calls --- */

static void mark_path(struct buf *out, const struct asker *a)
{
    buf_printf(out, HELD_CALLS "/%" PRIu64 "-%" PRIu64, a->session, a->seq);
}

bool held_call_is_marked(struct resolver *r, const struct asker *a)
{
    struct buf path = { 0 };
    struct node n;

    mark_path(&path, a);
    const bool marked = node_read(&r->pending.view, buf_bytes(&path), &n);

    buf_fini(&path);
    return marked;
}

/* The mark is ephemeral, so that a call that is never sent again leaves nothing behind. */
void held_call_mark(struct resolver *r, const struct asker *a)
{
    struct buf path = { 0 };

    mark_path(&path, a);
    if (a->seq != 0 && !held_call_is_marked(r, a) &&
        bookkeeping_make_parents(&r->tx, buf_bytes(&path), NODE_STAYS)) {
        tx_append(&r->tx, &(struct op){ .kind = OP_CREATE,
                                        .path = buf_bytes(&path),
                                        .owner = a->session });
    }
    buf_fini(&path);
}

void held_call_unmark(struct resolver *r, const struct asker *a)
{
    struct buf path = { 0 };

    mark_path(&path, a);
    bookkeeping_delete(&r->tx, buf_bytes(&path));
    buf_fini(&path);
}

/* --- queueing --- */

/* Appends to the queue of the migration that held the last run. */
static bool enqueue(struct resolver *r, struct tx *t, struct bytes entry)
{
    struct reader paths = reader_of(buf_bytes(&r->out.paths));
    const struct bytes member = path_name(read_bytes(&paths, PATH_BYTES_MAX));
    struct migration_state s;
    struct buf path = { 0 };
    struct node lead;

    if (entry.len > REQUEST_BYTES_MAX || !migration_state_read(&t->over.view, member, &s)) {
        return false;
    }
    migration_path(&path, s.lead, "");
    CHECK(node_read(&t->over.view, buf_bytes(&path), &lead));
    buf_printf(&path, "/" DEFERRED_PREFIX "%020" PRIu64, lead.created);
    const bool queued = bookkeeping_put(t, buf_bytes(&path), entry);

    buf_fini(&path);
    return queued;
}

static void report_lost(struct resolver *r, struct bytes recipe, struct bytes function)
{
    buf_clear(&r->out.message);
    buf_put_text(&r->out.message,
                 "the trigger was skipped: events are queued during a data migration, "
                 "but this event is too large to queue");
    script_undone(r, recipe, function);
}

/* The reacting trigger of the recipe after `b`, or the first. */
static const struct binding *trigger_next(struct resolver *r, const struct binding *b,
                                          struct bytes recipe, struct bytes path)
{
    do b = binding_next(r, b, path);
    while (b != NULL && (b->b.validates || !bytes_equal(b->recipe, recipe)));
    return b;
}

void migration_defer_trigger(struct resolver *r, struct tx *t, const struct binding *b,
                             const struct script_event *event)
{
    struct buf entry = { 0 };

    buf_put_u8(&entry, DEFERRED_TRIGGER);
    buf_put_bytes(&entry, b->recipe);
    buf_put_bytes(&entry, b->b.function);
    buf_put_u8(&entry, trigger_next(r, NULL, b->recipe, event->path) == b);
    buf_put_u8(&entry, (uint8_t) event->kind);
    buf_put_u8(&entry, (uint8_t) event->cause);
    buf_put_bytes(&entry, event->path);
    buf_put_bytes(&entry, event->data);
    buf_put_bytes(&entry, event->before);
    if (!enqueue(r, t, buf_bytes(&entry))) report_lost(r, b->recipe, b->b.function);
    buf_fini(&entry);
}

void migration_defer_cancel(struct resolver *r, const struct asker *a, struct bytes request)
{
    struct buf entry = { 0 };
    struct request q;

    CHECK(request_decode(request, &q) == 0);
    buf_put_u8(&entry, DEFERRED_CANCEL);
    buf_put_uint(&entry, a->session);
    buf_put_uint(&entry, a->seq);
    buf_put_uint(&entry, a->by);
    buf_put_uint(&entry, a->began);
    buf_put_bytes(&entry, request);
    if (!enqueue(r, &r->tx, buf_bytes(&entry))) report_lost(r, q.recipe, q.function);
    buf_fini(&entry);
}

/* --- running --- */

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
    if (code == 0) return;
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
    const bool found =
        node_child_next(&r->pending.view, buf_bytes(&path), prefix, KV_FORWARD, &name) &&
        bytes_begin_with(buf_bytes(&name), prefix);

    buf_put_u8(&path, '/');
    buf_put_bytes_raw(&path, buf_bytes(&name));
    const bool runs =
        found && node_read(&r->pending.view, buf_bytes(&path), &n) && n.children == 0;

    if (runs) {
        buf_put_bytes_raw(&data, n.data);
        struct reader entry = reader_of(buf_bytes(&data));

        txn_begin(r, 0, CALL_OPS_MAX);
        if (read_u8(&entry) == DEFERRED_TRIGGER) run_trigger(r, m, &entry);
        else run_cancel(r, &entry);
        tx_finish(&r->tx);
        if (!txn_fits(r, PATH_BYTES_MAX)) txn_begin(r, 0, 0);
        bookkeeping_delete(&r->tx, buf_bytes(&path));
        r->fuel += DEFERRED_FUEL;
    }
    buf_fini(&path);
    buf_fini(&name);
    buf_fini(&data);
    return runs;
}
