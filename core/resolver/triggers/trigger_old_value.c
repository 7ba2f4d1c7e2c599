/* trigger_old_value.c -- finds the value that a path had before each write of a
 * transaction, for triggers.
 *
 * That value comes from the latest earlier operation on the path, or else from the state
 * before the transaction. Most transactions have one operation, and need no extra work. */
#include "core/base/check.h"
#include "core/resolver/triggers/triggers.h"

void before_begin(struct before *b, const struct tx *t)
{
    *b = (struct before){ .tx = t };
}

void before_end(struct before *b)
{
    if (b->told > 0) kv_overlay_fini(&b->writes);
    b->told = 0;
}

static struct op op_from(const struct tx *t, size_t at, size_t *next)
{
    struct reader reader = reader_of(bytes_of(t->ops.ptr + at, t->ops.len - at));
    struct op op;

    CHECK(op_decode_valid(&reader, &op) == 0); /* this transaction encoded the op itself */
    *next = (size_t) (reader.at - t->ops.ptr);
    return op;
}

static bool changes_data(enum op_kind kind)
{
    return kind == OP_CREATE || kind == OP_SET || kind == OP_DELETE;
}

/* Indexes the latest write of each path among the ops before `at`. */
static void tell_until(struct before *b, size_t at)
{
    if (b->told == 0 && at > 0) {
        kv_overlay_init(&b->writes, NULL, b->tx->over.view.seed);
    }
    while (b->told < at) {
        const size_t here = b->told;
        const struct op op = op_from(b->tx, here, &b->told);

        if (changes_data(op.kind)) {
            kv_put(&b->writes, op.path, bytes_of(&here, sizeof here), 0);
        }
    }
}

struct bytes before_write(struct before *b, size_t at, struct bytes path)
{
    struct bytes place;
    struct node n;
    size_t write, next;

    CHECK(at >= b->told);
    tell_until(b, at);
    if (at > 0 && kv_get(&b->writes.view, path, &place)) {
        memcpy(&write, place.ptr, sizeof write);
        return op_from(b->tx, write, &next).data; /* the data of a delete op is null */
    }
    return node_read(b->tx->over.below, path, &n) ? n.data : (struct bytes){ 0 };
}
