/* t_backup.c -- an intact backup reads back as written, and a damaged backup is rejected with
 * the offset.
 *
 * Method: a small tree is written in chunks of a few entries. The file is then truncated after
 * each byte, and each byte is changed. */
#include <stdlib.h>

#include <errno.h>

#include "core/backup/backup.h"
#include "core/backup/census.h"
#include "core/base/errors.h"
#include "tests/lib/expect.h"
#include "tests/lib/tap.h"

enum { NODES = 40, CHUNK_CELLS = 7 };

static struct kv_overlay state;
static struct machine machine;
static struct backup_in in;
static struct buf file;

/* --- a state, and its backup --- */

static void create(const char *path, const char *data)
{
    const struct tree_context context = { .time_ms = 1000, .tally = &machine.tally };

    tree_apply(&state, &context,
               &(struct op){
                   .kind = OP_CREATE, .path = bytes_str(path), .data = bytes_str(data) });
}

static void put_quota(const char *path)
{
    const struct tree_context context = { .time_ms = 1000, .tally = &machine.tally };

    tree_apply(&state, &context,
               &(struct op){ .kind = OP_QUOTA,
                             .path = bytes_str(path),
                             .nodes_max = 100,
                             .nodes = 1,
                             .bytes = 5 });
}

static void fill(void)
{
    const struct proposal nothing = { 0 };
    char path[32];
    bool counted;

    kv_overlay_init(&state, NULL, 7);
    IS(machine_init(&machine, &state), 0);
    create("/a", "first");
    put_quota("/a");
    for (int i = 0; i < NODES; i++) {
        snprintf(path, sizeof path, "/a/n%d", i);
        create(path, "some data");
    }
    IS(machine_apply(&machine, &nothing, NULL, NULL, &counted), 0);
}

static bool get_cell(void *ctx, struct bytes key, struct buf *value)
{
    struct bytes found;

    (void) ctx;
    buf_clear(value);
    if (!kv_get(&state.view, key, &found)) return false;
    buf_put_bytes_raw(value, found);
    return true;
}

struct chunk {
    struct backup_out *out;
    struct buf cells;
    int count;
};

static void add_cell(void *ctx, struct bytes key, struct bytes value, uint64_t stamp)
{
    struct chunk *c = ctx;

    (void) stamp;
    buf_put_bytes(&c->cells, key);
    buf_put_bytes(&c->cells, value);
    if (++c->count % CHUNK_CELLS != 0) return;
    IS(backup_put(c->out, &file, buf_bytes(&c->cells)), 0);
    buf_clear(&c->cells);
}

static void save(void)
{
    struct backup_head head = {
        .cluster = "here", .build = "1.2.3", .founding = 77, .node = 2
    };
    struct buf bytes = { 0 };
    struct backup_out out;
    struct chunk chunk = { .out = &out };

    buf_clear(&file);
    IS(backup_describe(&head, get_cell, NULL), 0);
    backup_head_encode(&bytes, &head);
    backup_begin(&out, &file, buf_bytes(&bytes));
    kv_overlay_each(&state, add_cell, &chunk);
    IS(backup_put(&out, &file, buf_bytes(&chunk.cells)), 0);
    backup_end(&out, &file);
    buf_fini(&chunk.cells);
    buf_fini(&bytes);
}

/* --- reading it --- */

struct source {
    struct bytes left;
};

/* Returns pieces of odd sizes, as a pipe does. */
static long read_source(void *ctx, uint8_t *to, size_t len)
{
    struct source *s = ctx;
    size_t n = len < 61 ? len : 61;

    if (n > s->left.len) n = s->left.len;
    if (n > 0) memcpy(to, s->left.ptr, n);
    s->left.ptr += n;
    s->left.len -= n;
    return (long) n;
}

/* Reads the whole backup and returns the error code. With a census, it counts all entries. */
static int read_all(struct bytes bytes, struct census *census)
{
    struct source source = { bytes };
    struct bytes cells, key, value;
    int code = backup_open(&in, read_source, &source);

    while (code == 0 && (code = backup_next(&in, &cells)) == 0 && cells.len > 0) {
        struct reader r = reader_of(cells);

        while (census != NULL && backup_cell_next(&r, &key, &value)) {
            IS(census_add(census, key, value), 0);
        }
    }
    backup_close(&in);
    return code;
}

/* --- rules --- */

static void a_backup_is_read_as_it_was_written(void)
{
    struct census census;

    census_init(&census);
    IS(read_all(buf_bytes(&file), &census), 0);
    STR(in.head.cluster, "here");
    STR(in.head.build, "1.2.3");
    IS(in.head.founding, 77);
    IS(in.head.slot, 1);
    IS(in.head.digest, state.digest);
    IS(in.head.tally.nodes, NODES + 2);
    IS(census.tally.nodes, NODES + 2);
    IS(census.tally.bytes, in.head.tally.bytes);
    IS(in.cells, state.count);
    census_fini(&census);
}

static void one_that_was_cut_anywhere_is_refused(void)
{
    for (size_t len = 0; len < file.len; len++) {
        if (read_all(bytes_of(file.ptr, len), NULL) == ERR_DAMAGED) continue;
        IS(len, -1);
    }
    OK(strstr(in.records.why, "truncated") != NULL);
    OK(strstr(in.records.why, "at byte") != NULL);
}

static void one_with_a_changed_byte_is_refused(void)
{
    for (size_t at = 0; at < file.len; at++) {
        file.ptr[at] ^= 0x15;
        const int code = read_all(buf_bytes(&file), NULL);
        if (code != ERR_DAMAGED && code != ERR_OTHER_VERSION) IS(at, -1);
        file.ptr[at] ^= 0x15;
    }
    IS(read_all(buf_bytes(&file), NULL), 0);
}

static void bytes_behind_its_end_are_refused(void)
{
    buf_put_u8(&file, 0);
    IS(read_all(buf_bytes(&file), NULL), ERR_DAMAGED);
    OK(strstr(in.records.why, "after its end record") != NULL);
    file.len--;
}

static void one_of_a_later_version_is_told_from_a_damaged_one(void)
{
    const size_t digit = strlen("tidelock backup ");

    file.ptr[digit]++;
    IS(read_all(buf_bytes(&file), NULL), ERR_OTHER_VERSION);
    file.ptr[digit]--;
}

/* The hashes are valid, as if a buggy writer had produced the file. */
static void cells_that_are_missing_or_not_in_order_are_refused(void)
{
    struct buf bytes = { 0 }, cells = { 0 };
    struct backup_head head = { .slot = 1 };
    struct backup_out out;

    for (int twice = 0; twice < 2; twice++) {
        buf_clear(&bytes);
        buf_clear(&cells);
        backup_head_encode(&bytes, &head);
        buf_clear(&file);
        backup_begin(&out, &file, buf_bytes(&bytes));
        buf_put_bytes(&cells, BYTES_LIT("x"));
        buf_put_bytes(&cells, BYTES_LIT("1"));
        for (int i = 0; i <= twice; i++) IS(backup_put(&out, &file, buf_bytes(&cells)), 0);
        backup_end(&out, &file);
        IS(read_all(buf_bytes(&file), NULL), ERR_DAMAGED);
        OK(strstr(in.records.why,
                  twice ? "not sorted by key" : "do not add up to the count") != NULL);
    }
    buf_fini(&cells);
    buf_fini(&bytes);
}

static void a_quota_with_wrong_counts_is_found(void)
{
    struct census census;
    struct buf path = { 0 };

    census_init(&census);
    IS(read_all(buf_bytes(&file), &census), 0);
    OK(census_again(&census));
    IS(read_all(buf_bytes(&file), &census), 0);
    OK(census_quotas_are_right(&census, &path));
    census_fini(&census);

    put_quota("/a"); /* says that there is one node */
    save();
    census_init(&census);
    IS(read_all(buf_bytes(&file), &census), 0);
    OK(census_again(&census));
    IS(read_all(buf_bytes(&file), &census), 0);
    OK(!census_quotas_are_right(&census, &path));
    OK(bytes_equal(buf_bytes(&path), BYTES_LIT("/a")));
    census_fini(&census);
    buf_fini(&path);
}

static void each_field_of_the_header_survives_and_a_cut_header_is_rejected(void)
{
    const struct backup_head head = { .cluster = "c",
                                      .build = "b",
                                      .founding = 1,
                                      .node = 2,
                                      .slot = 3,
                                      .zxid = 4,
                                      .time_ms = 5,
                                      .clock_ms = 6,
                                      .digest = 7,
                                      .tally = { .nodes = 8, .bytes = 9, .quotas = 10 },
                                      .level = {
                                          .number = 2, .founding = 11, .recoveries = 12 } };
    struct backup_head read, invalid = head;
    struct buf bytes = { 0 }, again = { 0 };

    backup_head_encode(&bytes, &head);
    IS(backup_head_decode(buf_bytes(&bytes), &read), 0);
    backup_head_encode(&again, &read);
    OK(bytes_equal(buf_bytes(&bytes), buf_bytes(&again)));
    for (size_t len = 0; len < bytes.len; len++)
        IS(backup_head_decode(bytes_of(bytes.ptr, len), &read), ERR_BAD_MESSAGE);
    for (int field = 0; field < 2; field++) {
        invalid.slot = field == 0 ? 0 : head.slot;
        invalid.time_ms = field == 0 ? head.time_ms : -1;
        buf_clear(&bytes);
        backup_head_encode(&bytes, &invalid);
        IS(backup_head_decode(buf_bytes(&bytes), &read), ERR_BAD_MESSAGE);
    }
    buf_fini(&bytes);
    buf_fini(&again);
}

static const char *error_of(struct bytes bytes, int code)
{
    IS(read_all(bytes, NULL), code);
    return in.records.why;
}

static void only_a_known_first_line_is_accepted(void)
{
    const char *const lines[] = { "tidelock archiv 1\n",  "tidelock backup \n",
                                  "tidelock backup 1x\n", "tidelock backup 0\n",
                                  "tidelock backup 1",    repeated("x", 100) };

    for (size_t i = 0; i < COUNT_OF(lines); i++)
        STR(error_of(bytes_str(lines[i]), ERR_DAMAGED), "not a Tidelock backup");
    HAS(error_of(BYTES_LIT("tidelock backup 7\n"), ERR_OTHER_VERSION),
        "format version 7, but this binary reads only up to version 1");
}

/* Writes a valid record for each letter: the head, one for the wrong slot, the applied position,
 * a valid cell, malformed and no cells, totals, wrong totals, an unknown kind, and the end. */
static void write_records(const char *letters)
{
    struct records_out out;
    struct buf body = { 0 };
    struct bytes place;

    OK(kv_get(&state.view, machine_place_key(), &place));
    buf_clear(&file);
    records_begin(&out, &file, "backup", BACKUP_VERSION);
    for (const char *c = letters; *c != '\0'; c++) {
        buf_clear(&body);
        if (strchr("hH", *c))
            backup_head_encode(&body, &(struct backup_head){ .slot = *c == 'h' ? 1 : 2 });
        if (strchr("pcm", *c))
            buf_put_bytes(&body, *c == 'p' ? machine_place_key() : BYTES_LIT("x"));
        if (strchr("pc", *c)) buf_put_bytes(&body, place);
        if (strchr("t123", *c)) {
            buf_put_uint(&body, 1 + (*c == '1'));
            buf_put_uint(&body, machine_place_key().len + place.len + (*c == '2'));
            if (*c == '3') buf_put_u8(&body, 0);
        }
        records_put(&out, &file,
                    strchr("hH", *c)     ? BACKUP_HEAD
                    : strchr("pcmn", *c) ? BACKUP_CELLS
                    : *c == 'e'          ? RECORD_END
                    : *c == 'u'          ? 9
                                         : BACKUP_COUNTS,
                    buf_bytes(&body));
    }
    buf_fini(&body);
}

static void valid_records_in_a_wrong_sequence_are_rejected(void)
{
    static const char *const cases[][2] = {
        { "pte", "the backup header is missing" },
        { "Hpte", "log position in its header does not match" },
        { "hm", "malformed" },
        { "hn", "malformed" },
        { "hpcc", "not sorted by key" },
        { "hp1e", "do not add up to the count" },
        { "hp2e", "do not add up to the count" },
        { "hp3e", "do not add up to the count" },
        { "hptu", "after its final record" },
        { "hpt", "is truncated" },
        { "hpu", "unknown record type" },
    };

    write_records("hpte");
    IS(read_all(buf_bytes(&file), NULL), 0);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        write_records(cases[i][0]);
        HAS(error_of(buf_bytes(&file), ERR_DAMAGED), cases[i][1]);
    }
}

static long read_until_error(void *ctx, uint8_t *to, size_t len)
{
    const long got = read_source(ctx, to, len);

    errno = EIO;
    return got > 0 ? got : -1;
}

static void an_error_names_the_record_and_the_byte(void)
{
    write_records("h");
    const size_t second = file.len;

    write_records("hpte");
    for (size_t len = second; len < second + 20; len++) {
        STR(error_of(bytes_of(file.ptr, len), ERR_DAMAGED),
            formatted("at byte %zu: the backup is truncated: it ends at byte %zu, "
                      "in the middle of this record",
                      second, len));
    }
    for (size_t len = 0; len <= file.len; len++) {
        struct source source = { bytes_of(file.ptr, len) };
        struct bytes cells;
        int code = backup_open(&in, read_until_error, &source);

        for (int i = 0; i < 2 && code == 0; i++) code = backup_next(&in, &cells);
        IS(code, ERR_IO);
        STR(in.records.why,
            formatted("at byte %zu: cannot read the file: %s", len, strerror(EIO)));
        backup_close(&in);
    }
    file.ptr[second + 6] ^= 1;
    STR(error_of(buf_bytes(&file), ERR_DAMAGED),
        formatted("at byte %zu: the record is corrupt", second));
    for (uint32_t more = 0; more <= 1; more++) {
        put_u32(file.ptr + second + 1, RECORD_BYTES_MAX + more);
        HAS(error_of(buf_bytes(&file), ERR_DAMAGED), more ? "corrupt" : "truncated");
    }
}

static void only_well_formed_cells_are_written_or_counted(void)
{
    struct backup_out out;
    struct census census;

    backup_begin(&out, &file, BYTES_LIT(""));
    buf_clear(&file);
    IS(backup_put(&out, &file, BYTES_LIT("")), 0);
    IS(backup_put(&out, &file, BYTES_LIT("\1\2v")), ERR_BAD_MESSAGE);
    IS(backup_put(&out, &file, BYTES_LIT("\2k\0")), ERR_BAD_MESSAGE);
    IS(file.len, 0);
    census_init(&census);
    OK(census_add(&census, BYTES_LIT("n"), BYTES_LIT("")) != 0);
    for (const char *kind = "sx"; *kind != '\0'; kind++)
        IS(census_add(&census, bytes_of(kind, 1), BYTES_LIT("")), 0);
    OK(census.tally.nodes == 0 && census.tally.quotas == 0);
    OK(!census_again(&census));
    census_fini(&census);
}

static void a_header_has_the_time_of_the_newest_change(void)
{
    struct proposal p = { .reign = { .round = 1, .node = 1 },
                          .reign_first = machine_slot(&machine) + 1 };
    struct backup_head head;
    struct buf batch = { 0 };
    bool counted;

    batch_begin(&batch, &(struct batch){ .level = 1,
                                         .zxid_first = machine.zxid + 1,
                                         .time_ms = 5000,
                                         .clock_ms = 70 });
    buf_put_uint(&batch, 1);
    txn_encode(&batch, &(struct txn){ .flags = TXN_FINAL });
    p.batch = blob_new(buf_bytes(&batch));
    IS(machine_apply(&machine, &p, NULL, NULL, &counted), 0);
    IS(backup_describe(&head, get_cell, NULL), 0);
    OK(head.time_ms == 5000 && head.clock_ms == 70);
    blob_unref(p.batch);
    buf_fini(&batch);
}

int main(void)
{
    fill();
    save();
    TEST(a_backup_is_read_as_it_was_written);
    TEST(one_that_was_cut_anywhere_is_refused);
    TEST(one_with_a_changed_byte_is_refused);
    TEST(bytes_behind_its_end_are_refused);
    TEST(one_of_a_later_version_is_told_from_a_damaged_one);
    TEST(a_quota_with_wrong_counts_is_found);
    TEST(cells_that_are_missing_or_not_in_order_are_refused);
    TEST(each_field_of_the_header_survives_and_a_cut_header_is_rejected);
    TEST(only_a_known_first_line_is_accepted);
    TEST(valid_records_in_a_wrong_sequence_are_rejected);
    TEST(an_error_names_the_record_and_the_byte);
    TEST(only_well_formed_cells_are_written_or_counted);
    TEST(a_header_has_the_time_of_the_newest_change);
    buf_fini(&file);
    machine_fini(&machine);
    kv_overlay_fini(&state);
    return tap_done();
}
