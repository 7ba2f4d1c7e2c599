#include "cli/backup/scheduled.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "cli/backup/retention.h"
#include "cli/backup/file_name.h"
#include "cli/backup/save.h"
#include "cli/backup/lock.h"
#include "cli/common/report.h"
#include "core/backup/archived.h"
#include "core/base/errors.h"
#include "core/base/os_file.h"

enum { PATH_ROOM = 4096, FILES_MAX = 100000 };

/* --- what is kept --- */

struct saved {
    char name[BACKUP_FILE_NAME_MAX];
    int64_t time;
    uint64_t founding, slot;
    bool empty, kept;
};

static long read_descriptor(void *ctx, uint8_t *to, size_t len)
{
    return os_read(*(const int *) ctx, to, len);
}

/* Returns false if the file `s->name` has no valid header. */
static bool read_header(const char *folder, struct saved *s)
{
    struct backup_in *in = mem_zalloc(sizeof *in);
    char path[PATH_ROOM];

    snprintf(path, sizeof path, "%s/%s", folder, s->name);
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    const bool valid = fd >= 0 && backup_open(in, read_descriptor, &fd) == 0;
    s->founding = in->head.founding;
    s->slot = in->head.slot;
    backup_close(in);
    if (fd >= 0) close(fd);
    free(in);
    return valid;
}

static int by_age(const void *a, const void *b)
{
    const struct saved *x = a, *y = b;

    return (x->time < y->time) - (x->time > y->time);
}

/* Lists this cluster's backups, newest first. Names are not enough, because two clusters
 * can have the same name, and a restored cluster keeps the name of the original. */
static size_t list_saved(const char *folder, const struct backup_head *head,
                         struct saved **all)
{
    char cluster[BACKUP_FILE_NAME_MAX];
    DIR *dir = opendir(folder);
    size_t count = 0, room = 0;

    *all = NULL;
    if (dir == NULL) return 0;
    backup_cluster_of(head, cluster);
    for (const struct dirent *e; count < FILES_MAX && (e = readdir(dir)) != NULL;) {
        struct saved s = { 0 };
        struct stat file;

        snprintf(s.name, sizeof s.name, "%s", e->d_name);
        if (!backup_name_read(s.name, cluster, &s.time)) continue;
        s.empty = fstatat(dirfd(dir), s.name, &file, 0) == 0 && S_ISREG(file.st_mode) &&
                  file.st_size == 0;
        if (!s.empty && (!read_header(folder, &s) || s.founding != head->founding))
            continue;
        if (count == room) {
            room = 2 * room + 64;
            *all = mem_grow(*all, room * sizeof **all);
        }
        (*all)[count++] = s;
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
            status = backup_report_error(o, folder,
                                         "remove an old file from the archive directory");
    }
    if (dir != NULL) closedir(dir);
    return status;
}

/* Sets `kept` of the empty files, or else of the backups. An empty file expires like a
 * backup of its name, but never displaces a backup. */
static void choose_kept(const struct retention_rules *rules, struct saved *all,
                        size_t count, bool empty)
{
    int64_t *times = mem_alloc((count + 1) * sizeof *times);
    bool *kept = mem_zalloc((count + 1) * sizeof *kept);
    size_t used = 0;

    for (size_t i = 0; i < count; i++) {
        if (empty || !all[i].empty) times[used++] = all[i].time;
    }
    retention_choose(rules, times, used, kept);
    for (size_t i = 0, at = 0; i < count; i++) {
        if (all[i].empty == empty) all[i].kept = kept[at];
        at += empty || !all[i].empty;
    }
    free(times);
    free(kept);
}

/* The new backup is always kept. Its name need not be the newest, because another machine's
 * clock may be ahead. Archive files are deleted only if no remaining backup needs them. */
static int remove_old(const struct options *o, const struct retention_rules *rules,
                      const struct backup_head *head, const char *new_path)
{
    const char *folder = o->text[FLAG_BACKUP_DIR], *archive = o->text[FLAG_BACKUP_ARCHIVE];
    struct saved *all;
    const size_t count = list_saved(folder, head, &all);
    uint64_t oldest_slot = head->slot;
    char path[PATH_ROOM];
    int status = 0;

    choose_kept(rules, all, count, false);
    choose_kept(rules, all, count, true);
    for (size_t i = 0; i < count && status == 0; i++) {
        snprintf(path, sizeof path, "%s/%s", folder, all[i].name);
        if (all[i].kept || strcmp(path, new_path) == 0) {
            if (!all[i].empty && all[i].slot < oldest_slot) oldest_slot = all[i].slot;
        } else if (unlink(path) != 0 && errno != ENOENT) {
            status = backup_report_error(o, path, "remove it");
        }
    }
    free(all);
    if (status != 0 || archive == NULL) return status;
    return remove_archived(o, archive, head->founding, oldest_slot);
}

/* --- saving --- */

struct scheduled {
    const struct options *o;
    struct backup_lock lock;
    struct backup_head head;
    char path[PATH_ROOM], note[PATH_ROOM];
};

/* Another cluster of the same name may have saved a backup in the same second. */
static void choose_name(struct scheduled *s, int64_t time, char name[BACKUP_FILE_NAME_MAX])
{
    const char *folder = s->o->text[FLAG_BACKUP_DIR];
    char cluster[BACKUP_FILE_NAME_MAX];
    struct saved other;

    backup_cluster_of(&s->head, cluster);
    do {
        backup_name_write(other.name, cluster, time++);
        snprintf(s->path, PATH_ROOM, "%s/%s", folder, other.name);
    } while (access(s->path, F_OK) == 0 &&
             !(read_header(folder, &other) && other.founding == s->head.founding));
    memcpy(name, other.name, BACKUP_FILE_NAME_MAX);
}

static int keep_named(struct scheduled *s, struct backup_output *target, struct bytes head,
                      int64_t time)
{
    char name[BACKUP_FILE_NAME_MAX];
    const int code = backup_head_decode(head, &s->head);

    if (code != 0) {
        return report_error(s->o->command, code,
                            "cannot parse the backup header that the server sent");
    }
    choose_name(s, time, name);
    snprintf(s->note, PATH_ROOM,
             "{\"time_ms\":%" PRId64 ",\"bytes\":%" PRIu64
             ",\"file\":\"%s\",\"slot\":%" PRIu64 ",\"cluster_id\":\"%016" PRIx64 "\"}",
             time * 1000, target->bytes, name, s->head.slot, s->head.founding);
    target->name = s->path;
    return backup_output_keep(target);
}

static int save_named(struct scheduled *s)
{
    struct backup_output target;
    struct buf head = { 0 };
    char part[PATH_ROOM];
    const int64_t now = (int64_t) time(NULL);

    if (snprintf(part, sizeof part, "%s/saving", s->o->text[FLAG_BACKUP_DIR]) >=
        PATH_ROOM - BACKUP_FILE_NAME_MAX) {
        return report_usage(s->o->command, "the path given to --dir is too long");
    }
    int status = backup_output_open(&target, s->o, part);
    if (status == 0) status = backup_save(s->o, &target, &head);
    if (status == 0) status = keep_named(s, &target, buf_bytes(&head), now);
    backup_output_drop(&target);
    buf_fini(&head);
    return status;
}

static int save_in_turn(const struct options *o, const struct retention_rules *rules)
{
    struct scheduled *s = mem_zalloc(sizeof *s);
    bool saved;
    int status = backup_lock_take(&s->lock, o, &saved);

    s->o = o;
    if (status == 0 && saved) {
        report_note(o->command, "backup skipped: another process has just saved one");
    } else if (status == 0) {
        status = save_named(s);
        backup_lock_end(&s->lock, status == 0 ? s->note : NULL);
        if (status == 0 && rules->count > 0)
            status = remove_old(o, rules, &s->head, s->path);
        if (status == 0)
            status = report_write(o->command, bytes_str(strcat(s->path, "\n")));
    }
    free(s);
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
