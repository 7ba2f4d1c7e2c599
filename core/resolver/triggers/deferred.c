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
static bool tree_has_room(struct tx *t, const struct node *queue, struct bytes entry)
{
    const size_t bytes = entry.len > OVERDRAFT_BYTES_MIN ? entry.len : OVERDRAFT_BYTES_MIN;

    if (entry.len <= SMALL_ENTRY_BYTES_MAX && queue->children < OVERDRAFT_BYTES / bytes)
        return !t->full ||
               tx_take_reserve(t, entry.len + tree_overhead_bytes(RECORD_PATH_BYTES));
    return !t->full &&
           (t->limits.bytes == 0 || t->tally.bytes + entry.len <= t->limits.bytes);
}

/* `path` is that of the queue, and is changed. */
static bool append(struct tx *t, struct buf *path, const struct node *queue,
                   struct bytes entry)
{
    if (entry.len > REQUEST_BYTES_MAX || !tree_has_room(t, queue, entry)) return false;
    buf_printf(path, "/" DEFERRED_PREFIX "%020" PRIu64, queue->created);
    return bookkeeping_put(t, buf_bytes(path), entry);
}

static bool enqueue_retry(struct resolver *r, struct tx *t, struct bytes entry)
{
    struct buf path = { 0 };
    struct node queue = { 0 };

    buf_put_text(&path, CLEANUP_RETRIES);
    (void) node_find(&t->over.view, buf_bytes(&path), &queue);
    const bool queued = append(t, &path, &queue, entry);

    buf_fini(&path);
    if (r->triggers->retry_ms == 0) r->triggers->retry_ms = r->now_ms + BACKGROUND_RETRY_MS;
    return queued;
}

/* Appends to the queue of the migration that held the last run. */
static bool enqueue(struct resolver *r, struct tx *t, struct bytes entry)
{
    struct reader paths = reader_of(buf_bytes(&r->out.paths));
    const struct bytes member = path_name(read_bytes(&paths, PATH_BYTES_MAX));
    struct migration_state s;
    struct buf path = { 0 };
    struct node lead;

    if (!migration_state_read(&t->over.view, member, &s)) return false;
    migration_path(&path, s.lead, "");
    const bool queued =
        node_read(&t->over.view, buf_bytes(&path), &lead) && append(t, &path, &lead, entry);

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

static void encode_trigger(struct resolver *r, struct buf *entry, const struct binding *b,
                           const struct script_event *event)
{
    buf_put_u8(entry, DEFERRED_TRIGGER);
    buf_put_bytes(entry, b->recipe);
    buf_put_bytes(entry, b->b.function);
    buf_put_u8(entry, trigger_next(r, NULL, b->recipe, event->path) == b);
    buf_put_u8(entry, (uint8_t) event->kind);
    buf_put_u8(entry, (uint8_t) event->cause);
    buf_put_bytes(entry, event->path);
    buf_put_bytes(entry, event->data);
    buf_put_bytes(entry, event->before);
}

/* A `cancel` has no guards, and a call may have more of them than release 0.5.0 decodes. */
static void put_without_guards(struct buf *entry, struct bytes request)
{
    struct buf bare = { 0 };
    struct request q;

    CHECK(request_decode(request, &q) == 0);
    q.wants_count = 0;
    q.wants.len = 0;
    request_encode(&bare, &q);
    buf_put_bytes(entry, buf_bytes(&bare));
    buf_fini(&bare);
}

void deferred_encode_cancel(struct buf *entry, const struct asker *a, struct bytes request)
{
    buf_put_u8(entry, DEFERRED_CANCEL);
    buf_put_uint(entry, a->session);
    buf_put_uint(entry, a->seq);
    buf_put_uint(entry, a->by);
    buf_put_uint(entry, a->began);
    put_without_guards(entry, request);
    buf_put_u8(entry, 0); /* makes release 0.4.0 check the caller's permissions too */
}

static bool decode_trigger(struct reader *entry, struct deferred *d)
{
    struct script_event *event = &d->event;

    d->recipe = read_bytes(entry, SCRIPT_NAME_BYTES_MAX);
    d->function = read_bytes(entry, SCRIPT_NAME_BYTES_MAX);
    d->is_first = read_u8(entry) != 0;
    event->kind = (enum op_kind) read_u8(entry);
    event->cause = (enum script_cause) read_u8(entry);
    event->path = read_bytes(entry, LONG_PATH_BYTES_MAX);
    event->data = read_bytes(entry, SIZE_MAX);
    event->before = read_bytes(entry, SIZE_MAX);
    return !entry->bad && event->kind >= OP_CREATE && event->kind <= OP_DELETE &&
           event->cause <= SCRIPT_EMPTIED && path_check_long(event->path) == 0;
}

static bool decode_cancel(struct reader *entry, struct deferred *d)
{
    struct request q;

    d->asker.session = read_uint(entry);
    d->asker.seq = read_uint(entry);
    d->asker.by = read_uint(entry);
    d->asker.began = read_uint(entry);
    d->request = read_bytes(entry, SIZE_MAX);
    if (reader_left(entry) > 1)
        d->released = bytes_of(entry->at + 1, reader_left(entry) - 1);
    return !entry->bad && request_decode(d->request, &q) == 0 && q.kind == REQUEST_CALL;
}

bool deferred_decode(struct bytes entry, struct deferred *d)
{
    struct reader reader = reader_of(entry);

    *d = (struct deferred){ .kind = read_u8(&reader) };
    return d->kind == DEFERRED_TRIGGER ? decode_trigger(&reader, d)
                                       : decode_cancel(&reader, d);
}

void migration_defer_trigger(struct resolver *r, struct tx *t, const struct binding *b,
                             const struct script_event *event)
{
    struct buf entry = { 0 };

    encode_trigger(r, &entry, b, event);
    if (!enqueue(r, t, buf_bytes(&entry))) report_lost(r, b->recipe, b->b.function);
    buf_fini(&entry);
}

bool migration_defer_cancel(struct resolver *r, const struct asker *a, struct bytes request)
{
    struct buf entry = { 0 };
    struct request q;

    CHECK(request_decode(request, &q) == 0);
    deferred_encode_cancel(&entry, a, request);
    const bool queued = enqueue(r, &r->tx, buf_bytes(&entry));

    if (!queued) report_lost(r, q.recipe, q.function);
    buf_fini(&entry);
    return queued;
}

void cleanup_retry_trigger(struct resolver *r, struct tx *t, const struct binding *b,
                           const struct script_event *event)
{
    struct buf entry = { 0 };

    encode_trigger(r, &entry, b, event);
    (void) enqueue_retry(r, t, buf_bytes(&entry)); /* the failure is logged already */
    buf_fini(&entry);
}

void cleanup_retry_cancel(struct resolver *r, const struct asker *a, struct bytes request)
{
    struct buf entry = { 0 };

    deferred_encode_cancel(&entry, a, request);
    (void) enqueue_retry(r, &r->tx, buf_bytes(&entry));
    buf_fini(&entry);
}
