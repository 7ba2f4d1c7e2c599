/* Which files an archive deletes at its limit, and when its disk is short of space (trim.h).
 *
 * Method: real files, on a disk whose size and free space this program's statvfs() reports. */
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "core/archive/directory.h"
#include "core/archive/trim.h"
#include "tests/lib/expect.h"
#include "tests/lib/scratch.h"

enum { FILE_BYTES = 256 << 10, HALF = FILE_BYTES / 2 };

static char folder[200];
static uint64_t disk_bytes, free_bytes;
static struct archive_limits limits;

int statvfs(const char *path, struct statvfs *disk)
{
    (void) path;
    *disk =
        (struct statvfs){ .f_frsize = 1, .f_blocks = disk_bytes, .f_bavail = free_bytes };
    return 0;
}

static void add_named(const char *name, time_t written)
{
    static uint32_t
        noise[FILE_BYTES / sizeof(uint32_t)]; /* which no file system can compress */
    const struct timespec times[2] = { { .tv_sec = written }, { .tv_sec = written } };
    const char *path = formatted("%s/%s", folder, name);

    for (size_t i = 1; i < COUNT_OF(noise); i++)
        noise[i] = noise[i - 1] * 1664525 + 1013904223;
    IS(archived_write(folder, name, bytes_of(noise, sizeof noise)), 0);
    IS(utimensat(AT_FDCWD, path, times, 0), 0);
}

static void add(uint64_t founding, uint64_t slot, time_t written)
{
    char name[ARCHIVED_NAME_MAX];

    archived_name(name, founding, slot, slot);
    add_named(name, written);
}

/* Cluster 9 came before cluster 2. The file of its slot 1 was copied here later than that of 2. */
static void start(void)
{
    scratch_wipe(folder);
    disk_bytes = UINT64_C(100) << 30;
    free_bytes = disk_bytes / 4;
    limits = (struct archive_limits){ .segment_bytes = HALF / 2 };
    add(9, 1, 200);
    add(9, 2, 100);
    add(2, 3, 300);
    add(2, 4, 400);
}

static const char *slots(void)
{
    struct buf files = { 0 };
    const char *text = "";

    IS(archived_list(folder, NULL, &files), 0);
    const struct archived_file *all = (const void *) files.ptr;

    for (size_t i = 0; i < files.len / sizeof *all; i++)
        text = formatted("%s%d", text, (int) all[i].first);
    buf_fini(&files);
    return text;
}

static void at_the_limit_the_oldest_files_go_and_leave_no_gap(void)
{
    start();
    IS(archive_trim(folder, &limits, FILE_BYTES, 0).files, 0);
    limits.bytes_max = 4 * FILE_BYTES + HALF;
    IS(archive_trim(folder, &limits, 0, 0).files, 0);
    IS(archive_trim(folder, &limits, FILE_BYTES, 0).files, 1);
    STR(slots(), "342");
    limits.bytes_max = FILE_BYTES + HALF;
    OK(archive_trim(folder, &limits, 0, 0).has_room);
    STR(slots(), "4");
}

static void the_default_limit_is_half_of_the_disk(void)
{
    start();
    disk_bytes = 7 * FILE_BYTES;
    free_bytes = 3 * FILE_BYTES;
    (void) archive_trim(folder, &limits, 0, 0);
    STR(slots(), "342");
}

static void the_archive_yields_while_the_log_still_has_room(void)
{
    start();
    const uint64_t wanted = archive_space_of(folder, &limits).wanted;

    OK(wanted > 2 * limits.segment_bytes && wanted < 1u << 30);
    free_bytes = wanted - HALF;
    OK(archive_trim(folder, &limits, FILE_BYTES, 0).has_room);
    STR(slots(), "34");
    free_bytes = wanted;
    IS(archive_trim(folder, &limits, 0, 1).files, 1);
}

static void
a_disk_that_others_have_filled_costs_no_useless_deletion_and_not_the_newest_files(void)
{
    start();
    free_bytes = 0;
    OK(!archive_trim(folder, &limits, 0, 0).has_room);
    STR(slots(), "3412");
    (void) archive_trim(folder, &limits, 0, UINT32_MAX);
    STR(slots(), "4");
}

static void only_archive_files_and_the_leftovers_of_a_crash_are_deleted(void)
{
    start();
    add_named("notes", 1);
    add_named("1.archive.stale0.part", 1);
    add_named("1.archive.in-use.part", time(NULL));
    (void) archive_trim(folder, &limits, 0, UINT32_MAX);
    IS(access(formatted("%s/notes", folder), F_OK), 0);
    IS(access(formatted("%s/1.archive.in-use.part", folder), F_OK), 0);
    IS(access(formatted("%s/1.archive.stale0.part", folder), F_OK), -1);
}

int main(void)
{
    if (!scratch_make(folder, sizeof folder, "trim")) return 1;
    TEST(at_the_limit_the_oldest_files_go_and_leave_no_gap);
    TEST(the_default_limit_is_half_of_the_disk);
    TEST(the_archive_yields_while_the_log_still_has_room);
    TEST(a_disk_that_others_have_filled_costs_no_useless_deletion_and_not_the_newest_files);
    TEST(only_archive_files_and_the_leftovers_of_a_crash_are_deleted);
    scratch_wipe(folder);
    return tap_done();
}
