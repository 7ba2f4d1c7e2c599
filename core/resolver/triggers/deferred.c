#include "core/resolver/triggers/deferred.h"

#include <inttypes.h>

#include "core/base/check.h"
#include "core/machine/migration_state.h"
#include "core/resolver/txn/bookkeeping.h"
#include "core/tree/path.h"

enum { SMALL_ENTRY_BYTES_MAX = 4096 };
enum { OVERDRAFT_BYTES = 16 << 20, OVERDRAFT_BYTES_MIN = 128, RECORD_PATH_BYTES = 64 };

/* Each trigger gets its own copy of an event. Small entries often clean up, so they may exceed the
 * tree's limit while the queue is short. A full disk has one budget for all queues. */
static bool tree_has_room(struct tx *t, const struct node *lead, struct bytes entry)
{
    const size_t bytes = entry.len > OVERDRAFT_BYTES_MIN ? entry.len : OVERDRAFT_BYTES_MIN;

    if (entry.len <= SMALL_ENTRY_BYTES_MAX && lead->children < OVERDRAFT_BYTES / bytes)
        return !t->full ||
               tx_take_reserve(t, entry.len + tree_overhead_bytes(RECORD_PATH_BYTES));
    return !t->full &&
           (t->limits.bytes == 0 || t->tally.bytes + entry.len <= t->limits.bytes);
}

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
    const bool fits =
        node_read(&t->over.view, buf_bytes(&path), &lead) && tree_has_room(t, &lead, entry);

    if (fits) buf_printf(&path, "/" DEFERRED_PREFIX "%020" PRIu64, lead.created);
    const bool queued = fits && bookkeeping_put(t, buf_bytes(&path), entry);

    buf_fini(&path);
    return queued;
}

static void report_lost(struct resolver *r, struct bytes recipe, struct bytes function)
{
    buf_clear(&r->out.message);
    buf_put_text(&r->out.message,
                 "the trigger was skipped: events are queued during a data migration, "
                 "but this event is too large to queue, or the tree or the disk is full");
    script_undone(r, recipe, function);
}

const struct binding *trigger_next(struct resolver *r, const struct binding *b,
                                   struct bytes recipe, struct bytes path)
{
    do b = binding_next(r, b, path, HEARS_FOLLOWERS);
    while (b != NULL && (!bytes_equal(b->recipe, recipe) || !binding_has_source(r, b)));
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

bool migration_defer_cancel(struct resolver *r, const struct asker *a, struct bytes request)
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
    buf_put_u8(&entry, 0); /* makes release 0.4.0 check the caller's permissions too */
    const bool queued = enqueue(r, &r->tx, buf_bytes(&entry));

    if (!queued) report_lost(r, q.recipe, q.function);
    buf_fini(&entry);
    return queued;
}
