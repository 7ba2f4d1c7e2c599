/* Backups, archive files and files with keys are replaced completely or not at all.
 *
 * Method: each operation is repeated with each of its system calls failing in turn. */
#include "tests/lib/process/failing_calls.h"

#include <dirent.h>
#include <sys/stat.h>

#include "cli/auth/cert.h"
#include "cli/auth/text_file.h"
#include "cli/backup/file_name.h"
#include "cli/backup/reader.h"
#include "cli/backup/writer.h"
#include "core/base/os_file.h"
#include "core/archive/directory.h"
#include "tests/lib/process/captured.h"
#include "tests/lib/scratch.h"

static const struct options o = { .command = "test" };
static char folder[200], path[300];

static int count_files(void)
{
    DIR *dir = opendir(folder);
    int count = -2;

    while (readdir(dir) != NULL) count++;
    closedir(dir);
    return count;
}

static const char *content(void)
{
    struct buf text = { 0 };

    IS(text_file_read(&o, path, &text), 0);
    const char *copy = as_text(buf_bytes(&text));

    buf_fini(&text);
    return copy;
}

static int save_backup(void)
{
    struct backup_output out;
    int status = backup_output_open(&out, &o, path);

    if (status == 0) status = backup_output_write(&out, BYTES_LIT("new"));
    if (status == 0) status = backup_output_keep(&out);
    backup_output_drop(&out);
    backup_output_drop(&out);
    return status;
}

static int write_archive(void)
{
    const int error = archived_write(folder, "file", BYTES_LIT("new"));

    if (error != 0) fprintf(stderr, "%s\n", strerror(error));
    return error;
}

static int replace_text(void)
{
    return text_file_replace(&o, path, BYTES_LIT("new"));
}

static int make_certificates(void)
{
    return cert_make(&o, folder, "prod", NULL);
}

/* Returns whether the call with this number was made, and failed. */
static bool try_failing(int (*operation)(void), enum call_kind kind, long number)
{
    const int unused = dup(1);

    close(unused);
    scratch_wipe(folder);
    IS(archived_write(folder, "file", BYTES_LIT("old")), 0);
    capture_begin();
    failing.calls[kind] = 0;
    failing.first = number;
    failing.count = 1;
    failing.error = EIO;
    failing.kind = (int) kind;
    const int status = operation();

    failing.kind = CALL_NONE;
    const bool failed = failing.calls[kind] >= number;
    const char *errors = capture_end();

    IS(status != 0, failed);
    if (failed) HAS(errors, strerror(EIO));
    else STR(errors, "");
    IS(fcntl(unused, F_GETFD), -1);
    return failed;
}

static void a_failed_replacement_is_reported_and_leaves_one_whole_file(void)
{
    int (*const operations[])(void) = { save_backup, write_archive, replace_text };

    for (size_t i = 0; i < COUNT_OF(operations); i++) {
        for (enum call_kind kind = CALL_WRITE; kind <= CALL_SPACE; kind++) {
            long number = 1;

            for (; try_failing(operations[i], kind, number); number++) {
                /* Only opening and syncing the directory follow the rename. */
                const bool renamed = kind == CALL_OPEN ? number == (i == 0 ? 2 : 1)
                                                       : kind == CALL_SYNC && number == 2;

                STR(content(), renamed ? "new" : "old");
                IS(count_files(), 1);
            }
            STR(content(), "new");
            IS(count_files(), 1);
            if (kind == CALL_SYNC) IS(number - 1, 2);
        }
    }
}

static void a_failure_leaves_no_file_of_a_new_ca(void)
{
    IS(try_failing(make_certificates, CALL_UNLINK, 1),
       false); /* OpenSSL reads its own files now */
    for (enum call_kind kind = CALL_WRITE; kind <= CALL_OPEN; kind++) {
        long number = 1;

        for (; try_failing(make_certificates, kind, number); number++) IS(count_files(), 1);
        IS(number - 1, 3);
        IS(count_files(), 4);
    }
}

static int probe_archive(void)
{
    return archived_probe(folder);
}

static void a_probe_works_without_unnamed_files_and_leaves_nothing(void)
{
    failing.calls[CALL_OPEN] = 0;
    failing.first = failing.count = 1;
    failing.kind = CALL_OPEN;
    const int before = count_files();

    IS(probe_archive(), 0);
    failing.calls[CALL_WRITE] = 0;
    failing.kind = CALL_WRITE;
    IS(probe_archive(), EIO);
    failing.kind = CALL_NONE;
    IS(count_files(), before);
}

static void a_backup_restarts_in_a_file_but_not_in_a_device(void)
{
    struct backup_output out;

    IS(backup_output_open(&out, &o, path), 0);
    for (int i = 0; i < 10; i++) {
        IS(backup_output_write(&out, bytes_str(repeated("x", 1 << 16))), 0);
        IS(backup_output_write(&out, bytes_str(repeated("x", 1 << 16))), 0);
    }
    IS(out.synced, 1 << 20);
    OK(backup_output_restart(&out) && out.bytes == 0 && out.synced == 0);
    IS(backup_output_write(&out, BYTES_LIT("again")), 0);
    IS(backup_output_keep(&out), 0);
    STR(out.part, "");
    backup_output_drop(&out);
    STR(content(), "again");

    IS(backup_output_open(&out, &o, "/dev/null"), 0);
    OK(backup_output_restart(&out));
    IS(backup_output_write(&out, BYTES_LIT("x")), 0);
    OK(!backup_output_restart(&out));
    IS(backup_output_keep(&out), 0);
    backup_output_drop(&out);
}

static void a_name_that_cannot_be_used_is_reported(void)
{
    struct backup_output out;
    struct backup_file in;
    const int unused = dup(1);

    close(unused);
    capture_begin();
    OK(backup_output_open(&out, &o, repeated("x", sizeof out.part - 5)) != 0 &&
       out.part[0] == '\0');
    HAS(capture_end(), "xxx");
    capture_begin();
    OK(backup_file_open(&in, &o, path) != 0 && in.o == NULL);
    OK(text_file_replace(&o, folder, BYTES_LIT("")) != 0);
    OK(text_file_replace(&o, formatted("%s/missing", folder), BYTES_LIT("")) != 0);
    const char *errors = capture_end();

    HAS(errors, "file: not a Tidelock backup");
    HAS(errors, "is not a regular file");
    HAS(errors, "cannot replace");
    IS(fcntl(unused, F_GETFD), -1);
}

static void a_backups_name_has_its_cluster_and_its_time(void)
{
    static const char *const others[] = { "a-b.c_-19700102T000001Z.backup~",
                                          "a-b.c_+19700102T000001Z.backup",
                                          "a-b.d_-19700102T000001Z.backup",
                                          "a-b.c_-1970.backup" };
    char cluster[BACKUP_FILE_NAME_MAX], name[BACKUP_FILE_NAME_MAX];
    int64_t time = 0;

    backup_cluster_of(&(struct backup_head){ .cluster = "a-b.c/" }, cluster);
    backup_name_write(name, cluster, 86401);
    STR(name, "a-b.c_-19700102T000001Z.backup");
    OK(backup_name_read(name, cluster, &time) && time == 86401);
    for (size_t i = 0; i < COUNT_OF(others); i++)
        OK(!backup_name_read(others[i], cluster, &time));
}

int main(void)
{
    if (!scratch_make(folder, sizeof folder, "faults")) return 1;
    snprintf(path, sizeof path, "%s/file", folder);
    TEST(a_failed_replacement_is_reported_and_leaves_one_whole_file);
    TEST(a_failure_leaves_no_file_of_a_new_ca);
    TEST(a_probe_works_without_unnamed_files_and_leaves_nothing);
    TEST(a_backup_restarts_in_a_file_but_not_in_a_device);
    TEST(a_name_that_cannot_be_used_is_reported);
    TEST(a_backups_name_has_its_cluster_and_its_time);
    scratch_wipe(folder);
    return tap_done();
}
