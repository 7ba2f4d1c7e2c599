#include "core/machine/resolver/undo.h"

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/limits.h"
#include "core/machine/resolver/inside.h"

static int refuse(struct resolver *r, int code, const char *why)
{
    buf_clear(&r->tx.why);
    buf_put_bytes_raw(&r->tx.why, bytes_str(why));
    return code;
}

/* Of a node that goes what it was, so that it can come back; and that it can. */
static int keep_deleted(struct resolver *r, const struct op *op, struct buf *kept)
{
    struct node n = { 0 };

    if (op->kind == OP_DELETE) (void) node_read(&r->pending.view, op->path, &n);
    buf_put_u8(kept, n.life == NODE_CONTAINER);
    return n.owner == 0 && n.life != NODE_TTL ? 0 : ERR_REFUSED;
}

int changes_keep(struct resolver *r, struct buf *kept)
{
    const size_t len = r->tx.ops.len;
    struct before before;
    int code = 0;

    before_begin(&before, &r->tx);
    for (size_t at = 0; at < len && code == 0;) {
        const size_t here = at;
        const struct op op = event_op_at(&r->tx.ops, &at);

        if (!event_is_told(&op)) continue;
        buf_put_u8(kept, (uint8_t) op.kind);
        buf_put_bytes(kept, op.path);
        buf_put_bytes(kept, before_write(&before, here, op.path));
        code = keep_deleted(r, &op, kept);
    }
    before_end(&before);
    if (code != 0) {
        return refuse(r, code,
                      "a migration cannot delete ephemeral or TTL nodes, because a "
                      "rollback could not restore them");
    }
    return kept->len <= REQUEST_BYTES_MAX - 1024
               ? 0
               : refuse(r, ERR_TOO_LARGE,
                        "one migration step overwrites more than 1 MiB: process fewer "
                        "nodes per step");
}

static void undo(struct resolver *r, enum op_kind kind, struct bytes path,
                 struct bytes before, bool container)
{
    int code = 0;

    if (kind == OP_CREATE) {
        code = tx_delete(&r->tx, path, -1);
    } else {
        if (kind == OP_SET) code = tx_set(&r->tx, path, before, -1);
        if (kind == OP_DELETE || code == ERR_NO_NODE) {
            code = tx_create(&r->tx, path, before,
                             TX_PARENTS | (container ? TX_CONTAINER : 0), &r->created);
        }
    }
    MAYBE(code != 0); /* others may have written there since */
}

void changes_undo(struct resolver *r, struct bytes kept)
{
    struct reader reader = reader_of(kept);
    struct buf places = { 0 };

    while (reader_left(&reader) > 0) {
        const size_t at = (size_t) (reader.at - kept.ptr);

        buf_put(&places, &at, sizeof at);
        (void) read_u8(&reader);
        (void) read_bytes(&reader, SIZE_MAX);
        (void) read_bytes(&reader, SIZE_MAX);
        (void) read_u8(&reader);
        if (reader.bad) break;
    }
    for (size_t i = places.len / sizeof(size_t); i > 0; i--) {
        size_t at;

        memcpy(&at, places.ptr + (i - 1) * sizeof at, sizeof at);
        reader = reader_of(bytes_of(kept.ptr + at, kept.len - at));
        const enum op_kind kind = (enum op_kind) read_u8(&reader);
        const struct bytes path = read_bytes(&reader, SIZE_MAX),
                           before = read_bytes(&reader, SIZE_MAX);

        undo(r, kind, path, before, read_u8(&reader) != 0);
    }
    buf_fini(&places);
}
