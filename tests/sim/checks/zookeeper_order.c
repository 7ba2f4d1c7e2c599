#include "tests/sim/checks/zookeeper_order.h"

#include "core/base/check.h"
#include "core/machine/batch.h"
#include "core/tree/op.h"
#include "tests/sim/checks/tenure.h"

enum { DATA_BYTES = 8 }; /* the client and the number */

struct sent_write {
    uint64_t session;
    uint32_t after; /* the write before it on its connection that cannot fail; or 0 */
    bool ephemeral, applied, failed;
};

static uint32_t count_of(const struct zookeeper_order *o)
{
    return (uint32_t) (o->writes.len / sizeof(struct sent_write));
}

static struct sent_write *write_at(const struct zookeeper_order *o, uint32_t number)
{
    CHECK(number >= 1 && number <= count_of(o));
    return (struct sent_write *) (void *) o->writes.ptr + (number - 1);
}

static _Noreturn void violated(struct world *w, const struct zookeeper_order *o,
                               uint32_t number, const char *what)
{
    broken(w, "write %u of ZooKeeper client %u %s", number, o->client, what);
}

void zookeeper_order_fini(struct zookeeper_order *o)
{
    buf_fini(&o->writes);
}

uint32_t zookeeper_order_sent(struct zookeeper_order *o, uint64_t session, bool ephemeral,
                              struct buf *data)
{
    const struct sent_write sent = { .session = session,
                                     .after = o->required,
                                     .ephemeral = ephemeral };

    buf_put(&o->writes, &sent, sizeof sent);
    buf_put_u32(data, o->client);
    buf_put_u32(data, count_of(o));
    return count_of(o);
}

void zookeeper_order_connected(struct zookeeper_order *o)
{
    o->resumed_after = count_of(o);
    o->required = 0;
}

void zookeeper_order_answered(struct world *w, struct zookeeper_order *o, uint32_t number,
                              bool succeeded)
{
    struct sent_write *sent = write_at(o, number);

    if (succeeded && !sent->applied) violated(w, o, number, "was acknowledged and lost");
    if (!succeeded && sent->applied) violated(w, o, number, "failed and was applied");
    sent->failed = !succeeded;
}

uint32_t zookeeper_order_number(struct bytes data)
{
    return data.len == DATA_BYTES ? get_u32(data.ptr + 4) : 0;
}

static void check_applied(struct world *w, struct zookeeper_order *o, const struct op *op,
                          uint64_t fenced_from)
{
    const uint32_t number = zookeeper_order_number(op->data);
    struct sent_write *sent = write_at(o, number);
    const bool fenced = sent->session >= fenced_from;

    if (sent->applied) violated(w, o, number, "is applied twice");
    if (!tenure_lives(w, sent->session)) violated(w, o, number, "outlives its session");
    if (fenced && number < o->newest)
        violated(w, o, number, "is applied after a newer one");
    if (fenced && number <= o->resumed_after)
        violated(w, o, number, "is applied after its session was resumed");
    if (fenced && sent->after != 0 && !write_at(o, sent->after)->applied)
        violated(w, o, number, "is applied although the write before it was dropped");
    if (sent->failed) violated(w, o, number, "failed and is applied");
    if (sent->ephemeral && op->owner != sent->session)
        violated(w, o, number, "creates a node for another session");
    sent->applied = true;
    if (number > o->newest) o->newest = number;
}

void zookeeper_order_txn(struct world *w, struct zookeeper_order *o, const struct txn *t,
                         uint64_t fenced_from)
{
    struct reader ops = reader_of(t->ops);
    struct op op;

    while (reader_left(&ops) > 0) {
        CHECK(op_decode(&ops, &op) == 0);
        if (op.data.len != DATA_BYTES || get_u32(op.data.ptr) != o->client) continue;
        if (bytes_begin_with(op.path, BYTES_LIT(ZOOKEEPER_ORDER_PREFIX)))
            check_applied(w, o, &op, fenced_from);
    }
}
