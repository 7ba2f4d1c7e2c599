#include "cli/backup/offsite.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/backup/writer.h"
#include "cli/common/interrupt.h"
#include "cli/common/report.h"
#include "core/archive/directory.h"
#include "core/base/host_paths.h"
#include "core/base/os_file.h"
#include "core/base/setting.h"
#include "core/base/text.h"

/* Has a line with the path of each file whose upload began and did not succeed. The other site may
 * have a truncated copy, which a listing does not reveal. */
#define UPLOADING "uploading.part"
/* Locked from a listing until the archive is uploaded, so that no two processes write one file. */
#define UPLOAD_LOCK "upload-lock.part"

enum {
    TEXT_BYTES_MAX = 256 << 20,
    LOCK_POLL_US = 50000,
    /* The archive file with a backup's slot can be written this long before the backup. */
    ARCHIVE_LEAD_S = 120,
};

struct offsite_path {
    char text[PATH_MAX];
};

static struct offsite_path path_of(const char *folder, const char *name)
{
    struct offsite_path p;

    snprintf(p.text, sizeof p.text, "%.3000s/%.1000s", folder, name);
    return p;
}

static struct offsite_path archived_path(const struct offsite *s,
                                         const struct archived_file *f)
{
    char name[ARCHIVED_NAME_MAX];

    archived_name(name, f->founding, f->first, f->last);
    return path_of(s->archive, name);
}

static void read_file(const char *path, struct buf *text)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0) return;
    (void) os_read_all(fd, text, TEXT_BYTES_MAX);
    close(fd);
}

/* --- the settings --- */

static void take_setting(struct offsite *s, const struct setting *line)
{
    const struct {
        const char *key;
        char *value;
    } known[] = { { "cluster", s->cluster },   { "backups", s->backups },
                  { "archive", s->archive },   { "upload", s->upload },
                  { "download", s->download }, { "list", s->list } };

    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) {
        if (strcmp(known[i].key, line->key) == 0)
            snprintf(known[i].value, OFFSITE_VALUE_MAX, "%.*s", PRINTED(line->value));
    }
}

void offsite_init(struct offsite *s, const char *folder)
{
    struct buf text = { 0 };
    struct setting line;
    struct stat own, given;

    *s = (struct offsite){ 0 };
    read_file(HOST_BACKUP_CONFIG, &text);
    for (struct bytes rest = buf_bytes(&text); rest.len > 0;) {
        if (setting_read(text_line(&rest), &line) == NULL && line.value.len > 0)
            take_setting(s, &line);
    }
    buf_fini(&text);
    if (folder == NULL) return;
    if (stat(s->backups, &own) != 0 || stat(folder, &given) != 0 ||
        own.st_dev != given.st_dev || own.st_ino != given.st_ino)
        *s = (struct offsite){ 0 };
}

void offsite_fini(struct offsite *s)
{
    buf_fini(&s->found);
    buf_fini(&s->archived);
}

/* --- the listing --- */

/* A line may have a directory or other columns before the name, and a suffix such as .age. */
static bool find_name(struct bytes line, const char *ending,
                      char name[BACKUP_FILE_NAME_MAX])
{
    size_t start = line.len;

    while (start > 0 && strchr("/ \t", line.ptr[start - 1]) == NULL) start--;
    snprintf(name, BACKUP_FILE_NAME_MAX, "%.*s", (int) (line.len - start),
             (const char *) line.ptr + start);
    char *end = strstr(name, ending);

    if (end != NULL) end[strlen(ending)] = '\0';
    return end != NULL;
}

static void take_line(struct offsite *s, struct bytes line)
{
    struct offsite_backup b = { 0 };
    struct archived_file f;

    if (find_name(line, ".backup", b.name) &&
        backup_name_read(b.name, s->cluster, &b.time_s))
        buf_put(&s->found, &b, sizeof b);
    else if (find_name(line, ".archive", b.name) && archived_parse(b.name, &f))
        buf_put(&s->archived, &f, sizeof f);
}

static int newest_first(const void *a, const void *b)
{
    const struct offsite_backup *x = a, *y = b;

    return (x->time_s < y->time_s) - (x->time_s > y->time_s);
}

static int by_cluster_and_slot(const void *a, const void *b)
{
    const struct archived_file *x = a, *y = b;

    if (x->founding != y->founding) return x->founding > y->founding ? 1 : -1;
    return (x->first > y->first) - (x->first < y->first);
}

static void sort(struct buf *items, size_t size, int (*compare)(const void *, const void *))
{
    if (items->len > 0) qsort(items->ptr, items->len / size, size, compare);
}

int offsite_list(struct offsite *s, const struct offsite_run *t)
{
    const int fd = memfd_create("listing", MFD_CLOEXEC);
    struct buf text = { 0 };

    if (fd < 0) return backup_report_error(t->o, "the listing", "store it");
    int status = offsite_run_to_file(t, "list", s->list, path_of(s->backups, "").text, fd);

    if (status == 0 &&
        (lseek(fd, 0, SEEK_SET) != 0 || !os_read_all(fd, &text, SIZE_MAX / 2)))
        status = backup_report_error(t->o, "the listing", "read it");
    close(fd);
    offsite_fini(s);
    for (struct bytes rest = buf_bytes(&text); rest.len > 0;)
        take_line(s, text_trim(text_line(&rest)));
    buf_fini(&text);
    sort(&s->found, sizeof(struct offsite_backup), newest_first);
    sort(&s->archived, sizeof(struct archived_file), by_cluster_and_slot);
    return status;
}

/* --- slots: hosts archive the same slots in files with different bounds --- */

#define EACH_FILE(f, files)                                                                \
    for (const struct archived_file *f = (const void *) (files)->ptr;                      \
         f != NULL && (const uint8_t *) f < (files)->ptr + (files)->len; f++)

/* Joins the sorted files that overlap or touch. */
static struct buf ranges_of(const struct buf *files)
{
    struct buf ranges = { 0 };
    struct archived_file *last = NULL;

    EACH_FILE(f, files)
    {
        if (last == NULL || last->founding != f->founding || f->first > last->last + 1) {
            buf_put(&ranges, f, sizeof *f);
            last = (void *) (ranges.ptr + ranges.len - sizeof *f);
        }
        if (f->last > last->last) last->last = f->last;
    }
    return ranges;
}

static bool is_covered(const struct buf *ranges, const struct archived_file *f)
{
    EACH_FILE(r, ranges)
    {
        if (r->founding == f->founding && r->first <= f->first && f->last <= r->last)
            return true;
    }
    return false;
}

static int list_local(const struct offsite *s, const struct options *o, struct buf *files)
{
    errno = archived_list(s->archive, NULL, files);
    return errno == 0 ? 0 : backup_report_error(o, s->archive, "read it");
}

/* --- uploads --- */

static bool next_path(struct bytes *lines, struct offsite_path *path)
{
    if (lines->len == 0) return false;
    const struct bytes line = text_line(lines);

    snprintf(path->text, sizeof path->text, "%.*s", PRINTED(line));
    return true;
}

/* Also forgets the files that no longer exist, which limits the length of the list. */
static int note_upload(const struct offsite *s, const struct options *o, const char *path,
                       bool is_unfinished)
{
    const struct offsite_path list = path_of(s->backups, UPLOADING);
    struct buf old = { 0 }, text = { 0 };
    struct offsite_path other;

    read_file(list.text, &old);
    for (struct bytes rest = buf_bytes(&old); next_path(&rest, &other);) {
        if (strcmp(other.text, path) != 0 && access(other.text, F_OK) == 0)
            buf_printf(&text, "%s\n", other.text);
    }
    if (is_unfinished) buf_printf(&text, "%s\n", path);
    if (text.len == 0) (void) unlink(list.text);
    const int error =
        text.len == 0 ? 0 : archived_write(s->backups, UPLOADING, buf_bytes(&text));

    buf_fini(&old);
    buf_fini(&text);
    errno = error;
    return error == 0 ? 0 : backup_report_error(o, s->backups, "write to it");
}

static int upload_file(const struct offsite *s, const struct offsite_run *t,
                       const char *command, const char *path)
{
    int status = note_upload(s, t->o, path, true);

    if (status == 0) status = offsite_run_upload(t, command, path);
    return status == 0 ? note_upload(s, t->o, path, false) : status;
}

static bool is_listed(const struct offsite *s, const char *name)
{
    for (size_t i = 0; i < offsite_count(s); i++) {
        if (strcmp(offsite_at(s, i)->name, name) == 0) return true;
    }
    EACH_FILE(f, &s->archived)
    {
        if (strcmp(strrchr(archived_path(s, f).text, '/') + 1, name) == 0) return true;
    }
    return false;
}

/* Storage that refuses overwrites rejects every repetition, so a failure is only a warning. */
static int repeat_upload(const struct offsite *s, const struct offsite_run *t,
                         const char *command, const char *path)
{
    const char *name = strrchr(path, '/');

    if (name == NULL || !is_listed(s, name + 1) ||
        offsite_run_overwrite(t, command, path) == 0)
        return note_upload(s, t->o, path, false);
    if (interrupt_came() != 0) return CLI_FAILED;
    report_note(
        t->o->command,
        "warning: the uploaded copy of %s may be truncated, and could not be replaced",
        path);
    return 0;
}

static bool has_ending(const char *text, const char *ending)
{
    const size_t len = strlen(text);

    return len >= strlen(ending) && strcmp(text + len - strlen(ending), ending) == 0;
}

/* Repeats the unfinished uploads whose names have this ending. */
static int repeat_uploads(const struct offsite *s, const struct offsite_run *t,
                          const char *command, const char *ending)
{
    struct buf list = { 0 };
    struct offsite_path path;
    int status = 0;

    read_file(path_of(s->backups, UPLOADING).text, &list);
    for (struct bytes rest = buf_bytes(&list); status == 0 && next_path(&rest, &path);) {
        if (has_ending(path.text, ending)) status = repeat_upload(s, t, command, path.text);
    }
    buf_fini(&list);
    return status;
}

static int expect_listed(const struct offsite *s, const struct options *o, const char *name)
{
    if (is_listed(s, name)) return 0;
    report_note(o->command,
                "the backup failed: the `list` command does not show %s after its upload; "
                "`upload` and `list` must use the same place",
                name);
    return CLI_FAILED;
}

/* A file that precedes every uploaded backup is useless there, or has expired there. */
static int upload_archive(const struct offsite *s, const struct offsite_run *t,
                          const char *command)
{
    const int64_t oldest_s = offsite_at(s, offsite_count(s) - 1)->time_s - ARCHIVE_LEAD_S;
    struct buf local = { 0 }, there = ranges_of(&s->archived);
    int status = list_local(s, t->o, &local);
    struct stat file;

    EACH_FILE(f, &local)
    {
        if (status != 0 || is_covered(&there, f)) continue;
        const struct offsite_path path = archived_path(s, f);

        if (stat(path.text, &file) == 0 && file.st_mtime >= oldest_s)
            status = upload_file(s, t, command, path.text);
    }
    buf_fini(&local);
    buf_fini(&there);
    return status;
}

static bool has_truncated_archive(const struct offsite *s)
{
    struct buf list = { 0 };
    struct offsite_path path;
    struct stat file;
    bool found = false;

    read_file(path_of(s->backups, UPLOADING).text, &list);
    for (struct bytes rest = buf_bytes(&list); next_path(&rest, &path);) {
        found |= has_ending(path.text, ".archive") && stat(path.text, &file) == 0 &&
                 file.st_mtime >= offsite_at(s, 0)->time_s;
    }
    buf_fini(&list);
    return found;
}

/* A mark that cannot be written is missing or old, so the servers report that too. */
void offsite_mark_archive(const struct offsite *s, bool is_complete)
{
    const struct offsite_path mark = path_of(s->archive, ARCHIVED_UPLOAD_MARK);

    if (s->archive[0] == '\0') return;
    if (is_complete && utimensat(AT_FDCWD, mark.text, NULL, AT_SYMLINK_NOFOLLOW) == 0)
        return;
    (void) unlink(mark.text);
    if (is_complete) (void) archived_write(s->archive, ARCHIVED_UPLOAD_MARK, BYTES_LIT(""));
}

/* Returns a descriptor to close. After an interruption, no command runs anyway. Some network file systems have no locks. */
static int lock_uploads(const struct offsite *s)
{
    const int fd =
        open(path_of(s->backups, UPLOAD_LOCK).text, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

    while (flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK &&
           interrupt_came() == 0)
        usleep(LOCK_POLL_US);
    return fd;
}

int offsite_upload(struct offsite *s, const struct offsite_run *t, const char *command,
                   const char *name)
{
    int status = upload_file(s, t, command, path_of(s->backups, name).text);
    const int lock = lock_uploads(s);

    if (status == 0) status = offsite_list(s, t);
    if (status == 0) status = expect_listed(s, t->o, name);
    if (status == 0 && s->archive[0] != '\0') status = upload_archive(s, t, command);
    if (status == 0) status = repeat_uploads(s, t, command, "");
    if (status == 0) offsite_mark_archive(s, true);
    if (lock >= 0) close(lock);
    return status;
}

int offsite_upload_archive(struct offsite *s, const struct offsite_run *t,
                           bool *is_complete)
{
    const int lock = lock_uploads(s);
    int status = offsite_list(s, t);

    if (status == 0 && offsite_count(s) > 0) status = upload_archive(s, t, s->upload);
    /* The backup job may be uploading its backup, for which it needs no lock. */
    if (status == 0) status = repeat_uploads(s, t, s->upload, ".archive");
    *is_complete = status == 0 && offsite_count(s) > 0 && !has_truncated_archive(s);
    if (interrupt_came() == 0) offsite_mark_archive(s, *is_complete);
    if (lock >= 0) close(lock);
    return status;
}

/* --- downloads --- */

/* The file gets the owner of its directory, because the server and the backup job must read it. */
static int download(const struct offsite *s, const struct offsite_run *t,
                    const char *folder, const char *path)
{
    struct offsite_path part = path_of(folder, "download-XXXXXX.part");
    struct stat owner;

    const int fd = mkostemps(part.text, (int) strlen(".part"), O_CLOEXEC);
    if (fd < 0) return backup_report_error(t->o, folder, "write to it");
    int status = offsite_run_to_file(t, "download", s->download, path, fd);

    if (status == 0 &&
        (stat(folder, &owner) != 0 ||
         (owner.st_uid != geteuid() && fchown(fd, owner.st_uid, owner.st_gid) != 0) ||
         fsync(fd) != 0 || rename(part.text, path) != 0))
        status = backup_report_error(t->o, path, "write it");
    close(fd);
    if (status != 0) (void) unlink(part.text);
    return status;
}

int offsite_download_backup(const struct offsite *s, const struct offsite_run *t,
                            const char *name)
{
    const struct offsite_path path = path_of(s->backups, name);

    if (catalog_examine(s->backups, name).state == CATALOG_BACKUP) return 0;
    report_note(t->o->command, "downloading %s", name);
    const int status = download(s, t, s->backups, path.text);

    if (status != 0 || catalog_examine(s->backups, name).state == CATALOG_BACKUP)
        return status;
    (void) unlink(path.text);
    report_note(t->o->command,
                "the download of %s is not a complete backup; check that `download` undoes "
                "what `upload` does, or choose an earlier backup",
                name);
    return CLI_FAILED;
}

/* Lists the files that this host lacks. Later slots count whichever cluster ID they have, because a
 * successor's revocations do. The last file of the backup's own cluster shows a restore that the
 * archive ends there, and is not missing. */
static int list_lacking(const struct offsite *s, const struct options *o,
                        const struct catalog_entry *backup, struct buf *lacking)
{
    struct buf local = { 0 };
    const int status = list_local(s, o, &local);
    struct buf here = ranges_of(&local);
    const struct archived_file *last_own = NULL;

    buf_clear(lacking);
    EACH_FILE(f, &s->archived)
    {
        if (f->founding == backup->founding) last_own = f;
    }
    EACH_FILE(f, &s->archived)
    {
        if (status == 0 && (f->last >= backup->slot || f == last_own) &&
            !is_covered(&here, f))
            buf_put(lacking, f, sizeof *f);
    }
    buf_fini(&local);
    buf_fini(&here);
    return status;
}

int offsite_download_archive(const struct offsite *s, const struct offsite_run *t,
                             const struct catalog_entry *backup)
{
    if (s->archive[0] == '\0') return 0;
    struct buf lacking = { 0 };
    int status = list_lacking(s, t->o, backup, &lacking);

    EACH_FILE(f, &lacking)
    {
        if (interrupt_came() == 0)
            (void) download(s, t, s->archive, archived_path(s, f).text);
    }
    if (status == 0) status = list_lacking(s, t->o, backup, &lacking);
    if (lacking.len > 0) status = CLI_FAILED;
    buf_fini(&lacking);
    return status;
}
