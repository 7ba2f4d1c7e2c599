/* held_marks.c -- marks the calls that wait for a migration, and whose function has not run. */
#include <inttypes.h>

#include "core/resolver/calls/calls.h"
#include "core/resolver/txn/bookkeeping.h"

#define HELD_CALLS "/tidelock/held"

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
