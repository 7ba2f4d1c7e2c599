#include "core/server/admin/system.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "core/base/os_time.h"

/* The fields of /proc/self/stat, numbered from 1 as in proc(5). */
enum { STAT_START_FIELD = 22, STAT_RESIDENT_FIELD = 24 };

/* Returns a numeric field of /proc/self/stat. Counts fields from the last ')', because the
 * process name before it may contain any character. */
static uint64_t stat_number(const char *text, int field)
{
    const char *at = strrchr(text, ')');
    uint64_t number = 0;

    for (int i = 2; at != NULL && i < field; i++) at = strchr(at + 1, ' ');
    if (at != NULL) (void) sscanf(at + 1, "%" SCNu64, &number);
    return number;
}

static uint64_t boot_s(void)
{
    return (os_ms(CLOCK_REALTIME) - os_ms(CLOCK_BOOTTIME)) / 1000;
}

static void look_at_process(struct system_facts *f)
{
    struct rusage use;
    struct rlimit limit;
    char text[1024] = "";
    FILE *file = fopen("/proc/self/stat", "re");

    if (file != NULL) {
        text[fread(text, 1, sizeof text - 1, file)] = '\0';
        fclose(file);
    }
    const uint64_t ticks = (uint64_t) sysconf(_SC_CLK_TCK);
    f->started_s =
        boot_s() + stat_number(text, STAT_START_FIELD) / (ticks == 0 ? 100 : ticks);
    f->resident_bytes =
        stat_number(text, STAT_RESIDENT_FIELD) * (uint64_t) sysconf(_SC_PAGESIZE);
    if (getrusage(RUSAGE_SELF, &use) == 0) {
        f->cpu_s = (double) (use.ru_utime.tv_sec + use.ru_stime.tv_sec) +
                   (double) (use.ru_utime.tv_usec + use.ru_stime.tv_usec) / 1e6;
    }
    f->files_max = getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : 0;
}

/* Adds up the sizes of a directory's files, and returns their number. */
static uint64_t look_at_folder(const char *path, uint64_t *bytes)
{
    DIR *folder = opendir(path);
    uint64_t count = 0;
    struct stat file;

    if (folder == NULL) return 0;
    for (const struct dirent *e; (e = readdir(folder)) != NULL;) {
        if (e->d_name[0] == '.') continue;
        count++;
        if (bytes != NULL &&
            fstatat(dirfd(folder), e->d_name, &file, AT_SYMLINK_NOFOLLOW) == 0)
            *bytes += (uint64_t) file.st_blocks * 512;
    }
    closedir(folder);
    return count;
}

static void on_work(uv_work_t *work)
{
    struct system_look *look = work->data;
    struct system_facts f = { 0 };
    struct statvfs disk;

    look_at_process(&f);
    /* The count excludes the descriptor that this scan opens. */
    f.files = look_at_folder("/proc/self/fd", NULL) - 1;
    (void) look_at_folder(look->state, &f.state_bytes);
    if (statvfs(look->data, &disk) == 0)
        f.disk_free_bytes = (uint64_t) disk.f_bavail * disk.f_frsize;
    look->facts = f;
}

static void on_done(uv_work_t *work, int status)
{
    struct system_look *look = work->data;

    look->busy = false;
    look->known = look->known || status == 0;
    look->done(look);
}

bool system_look(uv_loop_t *loop, struct system_look *look)
{
    if (look->busy) return true;
    look->work.data = look;
    look->busy = uv_queue_work(loop, &look->work, on_work, on_done) == 0;
    return look->busy;
}
