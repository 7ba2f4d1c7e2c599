/* How much of the Paxos log the audit log reads in one iteration when it catches up.
 *
 * Method: fake_service.h. This file also replaces the Paxos log and the audit files. */
#include "core/machine/batch.h"
#include "core/server/clients/audit_log.h"
#include "tests/lib/server/fake_service.h"

/* Two slots fill an iteration. */
enum { SLOTS = 10, DATA_BYTES = 600000, ROUNDS = 4 };

static int slots_read;

/* Each slot has one transaction, which gets no line. Its zxid is the slot's number plus 1. */
int driver_read_log(struct driver *d, uint64_t slot, struct proposal *p)
{
    static const uint8_t data[DATA_BYTES];
    struct buf ops = { 0 }, batch = { 0 };

    op_encode(&ops, &(struct op){ .kind = OP_SET,
                                  .path = BYTES_LIT("/a"),
                                  .data = bytes_of(data, sizeof data) });
    batch_begin(&batch, &(struct batch){ .zxid_first = slot + 1 });
    buf_put_uint(&batch, 1);
    txn_encode(&batch, &(struct txn){ .ops = buf_bytes(&ops) });
    *p = (struct proposal){ .batch = blob_new(buf_bytes(&batch)) };
    buf_fini(&ops);
    buf_fini(&batch);
    slots_read++;
    return 0;
}
struct audit_files *audit_files_open(const char *data, uint64_t *zxid)
{
    *zxid = 1;
    return (struct audit_files *) &slots_read; /* never dereferenced */
}
bool audit_files_have_room(struct audit_files *f)
{
    return true;
}
void audit_files_put(struct audit_files *f, struct bytes lines)
{
    buf_put_bytes_raw(&trace, lines);
}
void audit_files_close(struct audit_files *f)
{
}

/* The server has crashed, and its audit log ends before the first slot. */
static void begin(void)
{
    service_begin();
    config.access = ACCESS_CLOSED;
    history_init(&service.feed.history, 2 * SLOTS);
    for (uint64_t slot = 1; slot <= SLOTS; slot++)
        history_add(&service.feed.history, slot, slot + 1, slot + 1);
    fake.status.zxid = SLOTS + 1;
    audit_log_open(&service, "");
}

static void end(void)
{
    audit_log_close(&service);
    history_fini(&service.feed.history);
    service_end();
}

static int slots_read_in_an_iteration(void)
{
    slots_read = 0;
    shares_next_turn(&service.shares);
    for (int i = 0; i < ROUNDS; i++) audit_log_turn(&service);
    return slots_read;
}

static void large_transactions_without_lines_are_read_over_several_iterations(void)
{
    begin();
    for (int i = 0; i < SLOTS / 2; i++) {
        OK(audit_log_again(&service));
        IS(slots_read_in_an_iteration(), 2);
    }
    IS(slots_read_in_an_iteration(), 0);
    OK(!audit_log_again(&service));
    STR(calls(), "");
    end();
}

int main(void)
{
    TEST(large_transactions_without_lines_are_read_over_several_iterations);
    return tap_done();
}
