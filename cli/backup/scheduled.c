#include "cli/backup/scheduled.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "cli/backup/reader.h"
#include "cli/backup/retention.h"
#include "cli/backup/file_name.h"
#include "cli/backup/save.h"
#include "cli/backup/lock.h"
#include "cli/common/report.h"
#include "core/backup/archived.h"
#include "core/base/errors.h"

enum { PATH_ROOM = 4096, FILES_MAX = 100000 };

/* --- what is kept --- */

struct saved {
    char name[BACKUP_FILE_NAME_MAX];
    int64_t time;
};

static int by_age(const void *a, const void *b)
{
    const struct saved *x = a, *y = b;

    return (x->time < y->time) - (x->time > y->time);
}

/* Those of this cluster only, by their names; whatever else lies there is nobody's
 * business. */
static size_t list_saved(const char *folder, const char *cluster, struct saved **all)
{
    DIR *dir = opendir(folder);
    size_t count = 0, room = 0;

    *all = NULL;
    if (dir == NULL) return 0;
    for (const struct dirent *e; count < FILES_MAX && (e = readdir(dir)) != NULL;) {
        int64_t time;

        if (!backup_name_read(e->d_name, cluster, &time)) continue;
        if (count == room) {
            room = 2 * room + 64;
            *all = mem_grow(*all, room * sizeof **all);
        }
        snprintf((*all)[count].name, BACKUP_FILE_NAME_MAX, "%s", e->d_name);
        (*all)[count++].time = time;
    }
    closedir(dir);
    if (count > 0) qsort(*all, count, sizeof **all, by_age);
    return count;
}

static int remove_archived(const struct options *o, const char *folder, uint64_t founding,
                           uint64_t slot)
{
    DIR *dir = opendir(folder);
    uint64_t first, last;
    int status = dir == NULL ? backup_report_error(o, folder, "read it") : 0;

    for (const struct dirent *e; status == 0 && (e = readdir(dir)) != NULL;) {
        if (!archived_read(e->d_name, founding, &first, &last) || last > slot) continue;
        if (unlinkat(dirfd(dir), e->d_name, 0) != 0 && errno != ENOENT)
            status = backup_report_error(o, folder, "remove an old file from it");
    }
    if (dir != NULL) closedir(dir);
    return status;
}

/* What the archive has from before the oldest backup can be put upon none. */
static int prune_archive(const struct options *o, const char *oldest)
{
    const char *archive = options_text(o, FLAG_BACKUP_ARCHIVE, NULL);
    struct backup_file f = { 0 };

    if (archive == NULL || oldest[0] == '\0') return 0;
    int status = backup_file_open(&f, o, oldest);
    if (status == 0)
        status = remove_archived(o, archive, f.in.head.founding, f.in.head.slot);
    backup_file_close(&f);
    return status;
}

static int remove_old(const struct options *o, const struct retention_rules *rules,
                      const char *cluster)
{
    const char *folder = o->text[FLAG_BACKUP_DIR];
    struct saved *all;
    const size_t count = list_saved(folder, cluster, &all);
    int64_t *times = mem_alloc((count + 1) * sizeof *times);
    bool *kept = mem_zalloc((count + 1) * sizeof *kept);
    char path[PATH_ROOM], oldest[PATH_ROOM] = "";
    int status = 0;

    for (size_t i = 0; i < count; i++) times[i] = all[i].time;
    retention_choose(rules, times, count, kept);
    for (size_t i = 0; i < count && status == 0; i++) {
        snprintf(kept[i] ? oldest : path, PATH_ROOM, "%s/%s", folder, all[i].name);
        if (kept[i]) continue;
        if (unlink(path) != 0 && errno != ENOENT)
            status = backup_report_error(o, path, "remove it");
    }
    free(all);
    free(times);
    free(kept);
    return status != 0 ? status : prune_archive(o, oldest);
}

/* --- saving --- */

static int save_named(const struct options *o, char path[PATH_ROOM], char *cluster,
                      char *note)
{
    const char *folder = o->text[FLAG_BACKUP_DIR];
    struct backup_output target;
    struct buf head = { 0 };
    char name[BACKUP_FILE_NAME_MAX], part[PATH_ROOM];
    const int64_t now = (int64_t) time(NULL);

    if (snprintf(part, sizeof part, "%s/saving", folder) >=
        PATH_ROOM - BACKUP_FILE_NAME_MAX) {
        return report_usage(o->command, "the path given to --dir is too long");
    }
    int status = backup_output_open(&target, o, part);
    if (status == 0) status = backup_save(o, &target, &head);
    if (status == 0) {
        backup_cluster_of(buf_bytes(&head), cluster);
        backup_name_write(name, cluster, now);
        snprintf(path, PATH_ROOM, "%s/%s", folder, name);
        target.name = path;
        status = backup_output_keep(&target);
        snprintf(note, PATH_ROOM,
                 "{\"time_ms\":%" PRId64 ",\"bytes\":%" PRIu64 ",\"file\":\"%s\"}",
                 now * 1000, target.bytes, name);
    }
    backup_output_drop(&target);
    buf_fini(&head);
    return status;
}

static int save_in_turn(const struct options *o, const struct retention_rules *rules)
{
    char path[PATH_ROOM] = "", cluster[BACKUP_FILE_NAME_MAX] = "", note[PATH_ROOM] = "";
    struct backup_lock *turn = mem_zalloc(sizeof *turn);
    bool taken;
    int status = backup_lock_take(turn, o, &taken);

    if (status == 0 && taken) {
        report_note(o->command, "skipped: another machine is saving a backup right now");
    } else if (status == 0) {
        status = save_named(o, path, cluster, note);
        backup_lock_end(turn, status == 0 ? note : NULL);
        if (status == 0 && rules->count > 0) status = remove_old(o, rules, cluster);
        if (status == 0) status = report_write(o->command, bytes_str(strcat(path, "\n")));
    }
    free(turn);
    return status;
}

int backup_save_in_folder(const struct options *o)
{
    const char *folder = o->text[FLAG_BACKUP_DIR], *keep = o->text[FLAG_BACKUP_KEEP];
    struct retention_rules rules = { 0 };

    if (keep != NULL && !retention_parse(keep, &rules)) {
        return report_usage(o->command,
                            "--keep must list how many hourly, daily and weekly backups to "
                            "keep, such as 24h,14d,8w, not '%s'",
                            keep);
    }
    if (mkdir(folder, 0700) != 0 && errno != EEXIST)
        return backup_report_error(o, folder, "create it");
    return save_in_turn(o, &rules);
}
