/* t_state_files.c -- Debian 12's RocksDB can read the state's files, whichever version wrote
 * them.
 *
 * Method: each table file ends with its format version (four bytes) and a magic number (eight
 * bytes). */
#include <dirent.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "core/base/bytes.h"
#include "tests/lib/storage/state_rig.h"

enum { TABLE_FORMAT = 5, FOOTER_END = 12 };

static bool is_table(const char *name)
{
    const size_t len = strlen(name);

    return len > 4 && strcmp(name + len - 4, ".sst") == 0;
}

static uint32_t format_of(const char *name)
{
    uint8_t end[FOOTER_END] = { 0 };
    char path[700];

    snprintf(path, sizeof path, "%s/%s", dir, name);
    FILE *file = fopen(path, "rb");
    OK(file != NULL && fseek(file, -FOOTER_END, SEEK_END) == 0);
    IS(fread(end, 1, sizeof end, file), sizeof end);
    fclose(file);
    return get_u32(end);
}

static void every_table_is_of_the_format_that_debian_12_reads(void)
{
    int tables = 0;

    fresh();
    for (int round = 0; round < 3; round++) {
        char key[32];

        slot++;
        snprintf(key, sizeof key, "nkey%d", round);
        put(key, "value");
        flush();
    }
    state_close(s);
    DIR *files = opendir(dir);
    for (const struct dirent *e; (e = readdir(files)) != NULL;) {
        if (!is_table(e->d_name)) continue;
        IS(format_of(e->d_name), TABLE_FORMAT);
        tables++;
    }
    closedir(files);
    OK(tables > 0);
}

/* From version 9 on, RocksDB does not open a database whose options it cannot write. */
static void rocksdb_can_write_its_options_file(void)
{
    char pattern[400];
    glob_t found;

    fresh();
    state_close(s);
    snprintf(pattern, sizeof pattern, "%s/OPTIONS-*[0-9]", dir);
    IS(glob(pattern, 0, NULL, &found), 0);
    globfree(&found);
}

/* The state ignores an error about this option, because later versions of RocksDB lack it.
 */
static void no_compaction_may_ignore_its_size_limit(void)
{
    char command[500];

    fresh();
    state_close(s);
    snprintf(command, sizeof command,
             "grep -q ignore_max_compaction_bytes_for_input=true %s/OPTIONS-*", dir);
    IS(WEXITSTATUS(system(command)), 1);
}

/* Debian's RocksDB 7.8 aborts after a write to its LOG file fails on a full disk. */
static void rocksdb_writes_nothing_to_its_log_file(void)
{
    char path[400];
    struct stat file;

    fresh();
    slot++;
    put("nkey", "value");
    flush();
    state_close(s);
    snprintf(path, sizeof path, "%s/LOG", dir);
    IS(stat(path, &file), 0);
    IS(file.st_size, 0);
}

int main(void)
{
    if (!rig_begin("t_state_files")) return 1;
    TEST(every_table_is_of_the_format_that_debian_12_reads);
    TEST(rocksdb_can_write_its_options_file);
    TEST(no_compaction_may_ignore_its_size_limit);
    TEST(rocksdb_writes_nothing_to_its_log_file);
    rig_end();
    return tap_done();
}
