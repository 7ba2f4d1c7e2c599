/* t_archive_format.c -- archive files return the slots that were written, and the right
 * file is found for each slot.
 *
 * Method: files in memory, and empty files with archive names in a scratch directory. */
#include <errno.h>
#include <stdio.h>

#include "core/backup/slots.h"
#include "core/base/blob.h"
#include "core/base/errors.h"
#include "core/archive/directory.h"
#include "tests/lib/scratch.h"
#include "tests/lib/tap.h"

enum { CLUSTER_ID = 77 };

static long read_bytes_left(void *ctx, uint8_t *to, size_t len)
{
    struct bytes *left = ctx;
    const size_t n = len < left->len ? len : left->len;

    if (n > 0) memcpy(to, left->ptr, n);
    *left = bytes_of(left->ptr + n, left->len - n);
    return (long) n;
}

/* The file has an empty slot, and then `p`. */
static struct buf file_of(uint64_t first, const struct proposal *p)
{
    struct records_out out;
    struct buf file = { 0 };

    slots_begin(&out, &file, &(struct slots_head){ "prod", CLUSTER_ID, first });
    slots_put(&out, &file, &(struct proposal){ 0 });
    slots_put(&out, &file, p);
    records_end(&out, &file);
    return file;
}

/* Reads the whole file and writes it again. */
static int copy(struct bytes file, struct buf *to, uint64_t *last)
{
    struct slots_in in;
    struct records_out out;
    struct proposal p;
    uint64_t slot;
    int code = slots_open(&in, read_bytes_left, &file);

    buf_clear(to);
    if (code == 0) slots_begin(&out, to, &in.head);
    while (code == 0 && (code = slots_next(&in, &slot, &p)) == 0 && slot != 0) {
        slots_put(&out, to, &p);
        blob_unref(p.batch);
        *last = slot;
    }
    if (code == 0) records_end(&out, to);
    slots_close(&in);
    return code;
}

static void a_file_is_read_as_it_was_written_or_rejected(void)
{
    struct proposal p = { .reign = { .round = 1, .node = 2 },
                          .reign_first = 3,
                          .members = { .number = 4, .voters = 5, .learners = 8 },
                          .batch = blob_new(BYTES_LIT("batch")) };
    struct buf file = file_of(40, &p), from_zero = file_of(0, &p), again = { 0 };
    uint64_t last = 0;

    IS(copy(buf_bytes(&file), &again, &last), 0);
    OK(bytes_equal(buf_bytes(&again), buf_bytes(&file)));
    IS(last, 41);
    for (size_t len = 0; len < file.len; len++)
        IS(copy(bytes_of(file.ptr, len), &again, &last), ERR_DAMAGED);
    IS(copy(buf_bytes(&from_zero), &again, &last), ERR_DAMAGED);
    buf_fini(&file);

    p.reign.round = 0; /* a batch without a leader term */
    file = file_of(40, &p);
    IS(copy(buf_bytes(&file), &again, &last), ERR_DAMAGED);
    blob_unref(p.batch);
    buf_fini(&file);
    buf_fini(&from_zero);
    buf_fini(&again);
}

static void touch(const char *directory, uint64_t cluster, const uint64_t slots[2],
                  const char *suffix)
{
    char name[ARCHIVED_NAME_MAX], path[400];

    archived_name(name, cluster, slots[0], slots[1]);
    snprintf(path, sizeof path, "%s/%s%s", directory, name, suffix);
    FILE *file = fopen(path, "w");

    OK(file != NULL && fclose(file) == 0);
}

static void the_file_that_reaches_furthest_is_chosen_among_this_clusters_files(void)
{
    static const uint64_t files[][2] = { { 2, 5 },   { 4, 9 },   { 4, 7 },
                                         { 30, 39 }, { 20, 20 }, { 25, 26 } };
    static const struct {
        uint64_t slot, last, next;
    } cases[] = { { 1, 0, 2 },   { 2, 5, 4 },    { 4, 9, 20 },  { 9, 9, 20 },
                  { 10, 0, 20 }, { 20, 20, 25 }, { 39, 39, 0 }, { 40, 0, 0 } };
    char directory[200];
    struct buf list = { 0 };
    uint64_t next;
    struct archived_survey s;

    OK(scratch_make(directory, sizeof directory, "archive"));
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++)
        touch(directory, CLUSTER_ID, files[i], "");
    touch(directory, CLUSTER_ID + 1, (uint64_t[]){ 1, 99 }, "");
    touch(directory, CLUSTER_ID, (uint64_t[]){ 1, 99 }, ".123.part");
    IS(archived_list(directory, &(uint64_t){ CLUSTER_ID }, &list), 0);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct archived_file *file =
            archived_find(&list, &(size_t){ 0 }, cases[i].slot, &next);

        IS(file == NULL ? 0 : file->last, cases[i].last);
        IS(next, cases[i].next);
    }
    size_t at = 0;

    IS(archived_find(&list, &at, 2, &next)->last, 5);
    IS(archived_find(&list, &at, 6, &next)->last, 9);
    OK(archived_find(&list, &at, 10, &next) == NULL && next == 20);
    buf_fini(&list);
    IS(archived_survey(directory, CLUSTER_ID, 1, &s), 0);
    OK(s.first == 2 && s.last == 39 && s.gap_last == 29 && s.missing == 1 &&
       s.resume == 10);
    IS(archived_survey(directory, CLUSTER_ID, 25, &s), 0);
    OK(s.missing == 27 && s.resume == 27);
    scratch_wipe(directory);
    IS(archived_survey(directory, CLUSTER_ID, 7, &s), ENOENT);
    OK(s.last == 0 && s.missing == 7 && s.resume == 7);
    IS(archived_list(directory, NULL, &list), ENOENT);
}

int main(void)
{
    TEST(a_file_is_read_as_it_was_written_or_rejected);
    TEST(the_file_that_reaches_furthest_is_chosen_among_this_clusters_files);
    return tap_done();
}
