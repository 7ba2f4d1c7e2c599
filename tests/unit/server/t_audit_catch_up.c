/* How much the audit log reads from the Paxos log, and formats, in one iteration.
 *
 * Method: fake_service.h. This file also replaces the Paxos log and the audit files. */
#include "core/machine/batch.h"
#include "core/server/clients/audit_log.h"
#include "core/server/setup/audit_files.h"
#include "tests/lib/server/fake_service.h"

/* Two slots fill an iteration. */
enum { SLOTS = 10, DATA_BYTES = 600000, ROUNDS = 4 };

enum {
    LONG_OPS = 3300,
    LONG_PATH_BYTES = 1000
}; /* their lines fill over three iterations */

static int slots_read;
static bool has_long_txns, is_writer_full, has_no_files;

static void put_ops(struct buf *ops)
{
    static const uint8_t data[DATA_BYTES];
    char path[LONG_PATH_BYTES];

    memset(path, 'p', sizeof path);
    path[0] = '/';
    for (int i = 0; has_long_txns && i < LONG_OPS; i++)
        op_encode(ops,
                  &(struct op){ .kind = OP_DELETE, .path = bytes_of(path, sizeof path) });
    op_encode(ops, &(struct op){ .kind = OP_SET,
                                 .path = BYTES_LIT("/a"),
                                 .data = bytes_of(data, sizeof data) });
}

/* Each slot has one transaction, which gets lines only with `audit = writes`. Its zxid is the
 * slot's number plus 1. */
int driver_read_log(struct driver *d, uint64_t slot, struct proposal *p)
{
    struct buf ops = { 0 }, batch = { 0 };

    put_ops(&ops);
    batch_begin(&batch, &(struct batch){ .zxid_first = slot + 1 });
    buf_put_uint(&batch, 1);
    txn_encode(&batch, &(struct txn){ .ops = buf_bytes(&ops) });
    *p = (struct proposal){ .batch = blob_new(buf_bytes(&batch)) };
    buf_fini(&ops);
    buf_fini(&batch);
    slots_read++;
    return 0;
}
bool driver_disk_full(struct driver *d)
{
    return false;
}
struct audit_files *audit_files_open(const char *data, uint64_t *zxid)
{
    *zxid = 1;
    if (has_no_files) return NULL;
    return (struct audit_files *) &slots_read; /* never dereferenced */
}
void audit_files_note_disk(struct audit_files *f, bool is_full)
{
}
bool audit_files_have_room(struct audit_files *f)
{
    OK(f != NULL);
    return !is_writer_full;
}
void audit_files_put(struct audit_files *f, struct bytes lines)
{
    buf_put_bytes_raw(&trace, lines);
}
void audit_files_close(struct audit_files *f)
{
}

/* The server has crashed, and its audit log ends before the first slot. */
static void begin(bool long_txns)
{
    service_begin();
    config.audit_writes = has_long_txns = long_txns;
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
    service.iteration++;
    for (int i = 0; i < ROUNDS; i++) audit_log_turn(&service);
    return slots_read;
}

static void large_transactions_without_lines_are_read_over_several_iterations(void)
{
    begin(false);
    for (int i = 0; i < SLOTS / 2; i++) {
        OK(audit_log_again(&service));
        IS(slots_read_in_an_iteration(), 2);
    }
    IS(slots_read_in_an_iteration(), 0);
    OK(!audit_log_again(&service));
    STR(calls(), "");
    end();
}

/* Counts the lines of each transaction. A restart resumes after the last zxid in the files, so none
 * may appear before all its lines are there. Returns the newest. */
static uint64_t take_lines(int counts[SLOTS + 3])
{
    uint64_t newest = 0;

    for (struct bytes rest = buf_bytes(&trace); rest.len > 0;) {
        const struct bytes line = bytes_cut(&rest, '\n');
        const char *at = memmem(line.ptr, line.len, " zxid=", 6);

        if (at == NULL) continue;
        newest = strtoull(at + 6, NULL, 10);
        counts[newest] += memmem(line.ptr, line.len, " path=", 6) != NULL;
    }
    if (newest > 1) IS(counts[newest], LONG_OPS + 1);
    buf_clear(&trace);
    return newest;
}

/* Returns the number of iterations until the audit log is idle. */
static int finish(int counts[SLOTS + 3])
{
    int iterations = 0;

    for (; audit_log_again(&service); iterations++) {
        service.audit_log.unmarked_bytes = AUDIT_MARK_BYTES; /* forces a mark */
        (void) slots_read_in_an_iteration();
        (void) take_lines(counts);
    }
    return iterations;
}

static void the_lines_of_a_large_transaction_take_several_iterations(void)
{
    int counts[SLOTS + 3] = { 0 };
    struct buf ops = { 0 };

    begin(true);
    OK(finish(counts) >= 4 * SLOTS);
    put_ops(&ops);
    audit_log_txn(&service, &(struct txn){ .ops = buf_bytes(&ops) }, ++fake.status.zxid);
    OK(finish(counts) >= 4);
    for (int zxid = 2; zxid <= SLOTS + 2; zxid++) IS(counts[zxid], LONG_OPS + 1);
    buf_fini(&ops);
    end();
}

static void a_transaction_that_a_full_writer_interrupts_gets_each_line_once(void)
{
    int counts[SLOTS + 3] = { 0 };

    begin(true);
    for (int i = 0; i < 8; i++) {
        is_writer_full = i == 7;
        service.audit_log.unmarked_bytes = AUDIT_MARK_BYTES;
        (void) slots_read_in_an_iteration();
        (void) take_lines(counts);
    }
    is_writer_full = false;
    OK(counts[2] > 0 && counts[3] == 0);
    (void) finish(counts);
    for (int zxid = 2; zxid <= SLOTS + 1; zxid++) IS(counts[zxid], LONG_OPS + 1);
    end();
}

static void escaping_error_messages_takes_several_iterations(void)
{
    enum { FAILURES = 200, MESSAGE_BYTES = 4000 };
    uint8_t message[MESSAGE_BYTES];
    struct buf result = { 0 };
    int iterations = 0;

    begin(false);
    while (audit_log_again(&service)) (void) slots_read_in_an_iteration();
    memset(message, 0x7f, sizeof message);
    result_encode(&result,
                  &(struct result){ .code = ERR_NOT_PERMITTED,
                                    .message = bytes_of(message, sizeof message) });
    service.audit_log.writes = true;
    for (int i = 0; i < FAILURES; i++)
        audit_log_txn(&service, &(struct txn){ .result = buf_bytes(&result) },
                      ++fake.status.zxid);
    for (; audit_log_again(&service); iterations++) (void) slots_read_in_an_iteration();
    OK(iterations >= 12);
    OK(trace.len > 4 * FAILURES * MESSAGE_BYTES);
    buf_clear(&trace);
    buf_fini(&result);
    end();
}

static void a_server_runs_without_audit_files_that_it_cannot_open(void)
{
    has_no_files = true;
    begin(false);
    OK(!audit_log_again(&service));
    IS(slots_read_in_an_iteration(), 0);
    end();
    has_no_files = false;
}

static bool read_slowly(struct kv_view *v, struct bytes key, uint64_t hash,
                        struct bytes *value)
{
    v->far->waited_us += 1000;
    return false;
}

static void denials_of_uncached_keys_take_several_iterations(void)
{
    enum { KEYS = 300 };
    struct kv_far disk = { 0 };
    int lines = 0;

    begin(false);
    const struct kv_view cached = tree.view;

    tree.view.get = read_slowly;
    tree.view.far = &disk;
    for (uint64_t i = 0; i < KEYS; i++)
        denials_add(&service.denials, PRINCIPAL_KEYS_FIRST + i, "read", BYTES_LIT("/a"));
    fake.now_ms += 1000;
    for (int i = 0; i < KEYS; i++) {
        disk.waited_us = 0;
        (void) slots_read_in_an_iteration();
        OK(disk.waited_us <= 70000);
    }
    for (struct bytes rest = buf_bytes(&trace); rest.len > 0;) {
        const struct bytes line = bytes_cut(&rest, '\n');

        lines += memmem(line.ptr, line.len, "not_permitted", 13) != NULL;
    }
    IS(lines, KEYS);
    tree.view = cached;
    buf_clear(&trace);
    end();
}

int main(void)
{
    TEST(large_transactions_without_lines_are_read_over_several_iterations);
    TEST(the_lines_of_a_large_transaction_take_several_iterations);
    TEST(a_transaction_that_a_full_writer_interrupts_gets_each_line_once);
    TEST(escaping_error_messages_takes_several_iterations);
    TEST(denials_of_uncached_keys_take_several_iterations);
    TEST(a_server_runs_without_audit_files_that_it_cannot_open);
    return tap_done();
}
