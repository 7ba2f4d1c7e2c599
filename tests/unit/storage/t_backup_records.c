/* Backups and archive files whose checksums are valid, but whose records are not. */
#include <errno.h>

#include "core/backup/backup.h"
#include "core/backup/slots.h"
#include "core/backup/writer.h"
#include "core/base/errors.h"
#include "core/archive/directory.h"
#include "tests/lib/expect.h"

enum { ARCHIVE_HEAD = 1, ARCHIVE_SLOT };

/* Cluster "c" with ID 0, from slot 1. */
#define HEAD       "\2c\0\0\0\0\0\0\0\0\1"
#define EMPTY_SLOT "\0\0\0\0\0\0\0"

static long read_rest(void *ctx, uint8_t *to, size_t len)
{
    struct bytes *left = ctx;
    const size_t n = len < left->len ? len : left->len;

    if (n > 0) memcpy(to, left->ptr, n);
    *left = bytes_of(left->ptr + n, left->len - n);
    return (long) n;
}

static int read_archive(uint8_t head_kind, struct bytes head, uint8_t slot_kind,
                        struct bytes slot)
{
    struct records_out out;
    struct buf file = { 0 };
    struct slots_in in;
    struct proposal p;
    uint64_t number;

    records_begin(&out, &file, "archive", SLOTS_VERSION);
    records_put(&out, &file, head_kind, head);
    records_put(&out, &file, slot_kind, slot);
    records_end(&out, &file);
    struct bytes rest = buf_bytes(&file);
    int code = slots_open(&in, read_rest, &rest);

    if (code == 0) code = slots_next(&in, &number, &p);
    slots_close(&in);
    buf_fini(&file);
    return code;
}

static void an_archive_record_must_have_the_right_kind_and_length(void)
{
    const struct bytes head = BYTES_LIT(HEAD), slot = BYTES_LIT(EMPTY_SLOT);

    IS(read_archive(ARCHIVE_HEAD, head, ARCHIVE_SLOT, slot), 0);
    IS(read_archive(ARCHIVE_SLOT, head, ARCHIVE_SLOT, slot), ERR_DAMAGED);
    IS(read_archive(ARCHIVE_HEAD, head, ARCHIVE_HEAD, slot), ERR_DAMAGED);
    IS(read_archive(ARCHIVE_HEAD, BYTES_LIT(HEAD "x"), ARCHIVE_SLOT, slot), ERR_DAMAGED);
    IS(read_archive(ARCHIVE_HEAD, head, ARCHIVE_SLOT, BYTES_LIT(EMPTY_SLOT "x")),
       ERR_DAMAGED);
    for (size_t len = 1; len < head.len; len++)
        IS(read_archive(ARCHIVE_HEAD, bytes_of(head.ptr, len), ARCHIVE_SLOT, slot),
           ERR_DAMAGED);
    for (size_t len = 1; len < slot.len; len++)
        IS(read_archive(ARCHIVE_HEAD, head, ARCHIVE_SLOT, bytes_of(slot.ptr, len)),
           ERR_DAMAGED);
}

static void an_archive_of_a_later_version_is_not_reported_as_damaged(void)
{
    struct bytes file = bytes_str(formatted("tidelock archive %d\n", SLOTS_VERSION + 1));
    struct slots_in in;

    IS(slots_open(&in, read_rest, &file), ERR_OTHER_VERSION);
    HAS(in.records.why, "use the Tidelock version that wrote it");
    slots_close(&in);
}

static void a_backup_must_begin_with_a_valid_header(void)
{
    static const uint8_t kinds[] = { BACKUP_HEAD, BACKUP_CELLS, BACKUP_COUNTS };
    static struct backup_in in;

    for (size_t i = 0; i < COUNT_OF(kinds); i++) {
        struct records_out out;
        struct buf file = { 0 };

        records_begin(&out, &file, "backup", BACKUP_VERSION);
        records_put(&out, &file, kinds[i], BYTES_LIT("x"));
        struct bytes rest = buf_bytes(&file);

        IS(backup_open(&in, read_rest, &rest), ERR_DAMAGED);
        HAS(in.records.why, "the backup header is missing or invalid");
        backup_close(&in);
        buf_fini(&file);
    }
}

static void a_chunk_that_a_reader_would_reject_is_not_written(void)
{
    struct buf value = { 0 }, cells = { 0 }, file = { 0 };
    struct backup_out out;

    while (value.len < RECORD_BYTES_MAX) buf_put_text(&value, repeated("x", 60000));
    backup_begin(&out, &file, BYTES_LIT("head"));
    for (size_t len = RECORD_BYTES_MAX - 8; len <= RECORD_BYTES_MAX - 4; len++) {
        const size_t before = file.len;

        buf_clear(&cells);
        buf_put_bytes(&cells, BYTES_LIT("k"));
        buf_put_bytes(&cells, bytes_of(value.ptr, len));
        const bool fits = cells.len <= RECORD_BYTES_MAX;

        IS(backup_put(&out, &file, buf_bytes(&cells)), fits ? 0 : ERR_BAD_MESSAGE);
        IS(file.len > before, fits);
    }
    OK(cells.len > RECORD_BYTES_MAX);
    buf_fini(&value);
    buf_fini(&cells);
    buf_fini(&file);
}

static void a_failure_to_create_an_archive_file_reports_its_cause(void)
{
    IS(archived_write("/dev/null", "file", BYTES_LIT("x")), ENOTDIR);
    IS(archived_probe("/dev/null"), ENOTDIR);
}

int main(void)
{
    TEST(an_archive_record_must_have_the_right_kind_and_length);
    TEST(a_chunk_that_a_reader_would_reject_is_not_written);
    TEST(a_failure_to_create_an_archive_file_reports_its_cause);
    TEST(an_archive_of_a_later_version_is_not_reported_as_damaged);
    TEST(a_backup_must_begin_with_a_valid_header);
    return tap_done();
}
