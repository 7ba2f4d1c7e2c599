/* t_audit_files.c -- audit lines are written whole and in order, and are found after a restart.
 *
 * Method: a scratch directory, whose files are read after each step. */
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/server/setup/audit_files.h"
#include "tests/lib/tap.h"

static char folder[64];

static void folder_make(void)
{
    snprintf(folder, sizeof folder, "/tmp/t_audit_files.XXXXXX");
    CHECK(mkdtemp(folder) != NULL);
}

static void folder_remove(void)
{
    char command[128];

    snprintf(command, sizeof command, "rm -rf '%s'", folder);
    CHECK(system(command) == 0);
}

static void file_path(char path[128], int number)
{
    snprintf(path, 128, "%s/audit/%d.log", folder, number);
}

static size_t read_file(int number, char *out, size_t size)
{
    char path[128];

    file_path(path, number);
    FILE *file = fopen(path, "r");
    const size_t got = file == NULL ? 0 : fread(out, 1, size - 1, file);

    if (file != NULL) fclose(file);
    out[got] = '\0';
    return got;
}

static void a_next_start_goes_on_behind_the_last_whole_line(void)
{
    char text[256], path[128];
    uint64_t zxid;

    folder_make();
    struct audit_files *f = audit_files_open(folder, &zxid);

    IS(zxid, 0);
    OK(audit_files_have_room(f));
    audit_files_put(f, BYTES_LIT("time=1 zxid=7 do=set\n"));
    audit_files_put(f, BYTES_LIT("time=1 zxid=8 do=set\n"));
    audit_files_close(f);
    read_file(1, text, sizeof text);
    STR(text, "time=1 zxid=7 do=set\ntime=1 zxid=8 do=set\n");

    file_path(path, 1);
    FILE *file = fopen(path, "a"); /* simulates a crash within a line */
    CHECK(file != NULL);
    fputs("time=1 zxid=9 do=s", file);
    fclose(file);
    f = audit_files_open(folder, &zxid);
    IS(zxid, 8);
    audit_files_put(f, BYTES_LIT("time=1 zxid=9 do=set\n"));
    audit_files_close(f);
    read_file(1, text, sizeof text);
    OK(strstr(text, "do=s\ntime=1 zxid=9 do=set\n") != NULL);
    folder_remove();
}

static void the_files_are_for_the_owner_alone(void)
{
    struct stat file;
    char path[128];
    uint64_t zxid;

    folder_make();
    struct audit_files *f = audit_files_open(folder, &zxid);

    audit_files_put(f, BYTES_LIT("zxid=1\n"));
    audit_files_close(f);
    file_path(path, 1);
    IS(stat(path, &file), 0);
    IS(file.st_mode & 0777, 0600);
    folder_remove();
}

static void where_no_file_can_be_nobody_waits(void)
{
    uint64_t zxid;
    char path[128];

    folder_make();
    struct audit_files *f = audit_files_open(folder, &zxid);

    file_path(path, 1);
    CHECK(mkdir(path, 0700) == 0); /* blocks the file's name */
    audit_files_put(f, BYTES_LIT("zxid=1\n"));
    for (int i = 0; i < 1000 && audit_files_have_room(f); i++) usleep(1000);
    OK(!audit_files_have_room(f));
    CHECK(rmdir(path) == 0);
    for (int i = 0; i < 3000 && !audit_files_have_room(f); i++) usleep(1000);
    audit_files_close(f);
    char text[64];

    read_file(1, text, sizeof text);
    STR(text, "zxid=1\n"); /* nothing is lost once writes succeed again */
    folder_remove();
}

static void a_full_disk_takes_only_a_few_lines_and_the_others_later(void)
{
    static char lines[AUDIT_SCARCE_BYTES_MAX], text[2 * sizeof lines];
    uint64_t zxid;

    folder_make();
    struct audit_files *f = audit_files_open(folder, &zxid);

    audit_files_note_disk(f, true);
    audit_files_put(f, BYTES_LIT("zxid=1\n"));
    for (int i = 0; i < 30000 && read_file(1, text, sizeof text) == 0; i++) usleep(1000);
    memset(lines, '\n', sizeof lines);
    audit_files_put(f, bytes_of(lines, sizeof lines));
    for (int i = 0; i < 30000 && audit_files_have_room(f); i++) usleep(1000);
    const size_t paused = read_file(1, text, sizeof text);

    OK(paused < 200 && strstr(text, " missing what=") != NULL);
    audit_files_note_disk(f, false);
    for (int i = 0; i < 30000 && !audit_files_have_room(f); i++) usleep(1000);
    audit_files_close(f);
    IS(read_file(1, text, sizeof text), paused + sizeof lines);
    folder_remove();
}

static void quoted_text_is_never_taken_for_a_zxid(void)
{
    uint64_t zxid;

    folder_make();
    struct audit_files *f = audit_files_open(folder, &zxid);

    audit_files_put(f, BYTES_LIT("time=1 missing from=3 to=6 zxid=6\n"));
    audit_files_put(f, BYTES_LIT("time=1 zxid=7 do=set path=\"/a zxid=900\"\n"));
    audit_files_put(f, BYTES_LIT("time=1 do=read path=\"/a zxid=901\"\n"));
    audit_files_close(f);
    audit_files_close(audit_files_open(folder, &zxid));
    IS(zxid, 7);
    folder_remove();
}

int main(void)
{
    TEST(a_next_start_goes_on_behind_the_last_whole_line);
    TEST(the_files_are_for_the_owner_alone);
    TEST(where_no_file_can_be_nobody_waits);
    TEST(a_full_disk_takes_only_a_few_lines_and_the_others_later);
    TEST(quoted_text_is_never_taken_for_a_zxid);
    return tap_done();
}
