/* offsite.h -- keeps copies of the backups and the archive at another site.
 *
 * The operator provides three shell commands, which upload, download and list files by name. The
 * other site is the only record of what was uploaded, so any host can continue another's work.
 * Downloads go to the host's own directories, where every command that restores finds them.
 *
 * The functions that return an int print any error, and return the exit status. */
#ifndef CLI_BACKUP_OFFSITE_H
#define CLI_BACKUP_OFFSITE_H

#include "cli/backup/catalog.h"
#include "cli/backup/upload.h"
#include "core/archive/replay.h"

#define UPLOAD_OFF "off"

enum { OFFSITE_VALUE_MAX = 2048 };

struct offsite_backup {
    char name[BACKUP_FILE_NAME_MAX];
    int64_t time_s; /* from the name */
};

struct offsite {
    /* From HOST_BACKUP_CONFIG; "" if absent. */
    char cluster[OFFSITE_VALUE_MAX], backups[OFFSITE_VALUE_MAX], archive[OFFSITE_VALUE_MAX];
    char upload[OFFSITE_VALUE_MAX], download[OFFSITE_VALUE_MAX], list[OFFSITE_VALUE_MAX];
    /* From offsite_list(): */
    struct buf found;    /* struct offsite_backup, newest first */
    struct buf archived; /* struct archived_file, sorted */
};

/* Reads the settings of this host. If `folder` is neither NULL nor its backup directory, all stay empty. */
void offsite_init(struct offsite *s, const char *folder);
void offsite_fini(struct offsite *s);

static inline bool offsite_is_set(const struct offsite *s)
{
    return s->list[0] != '\0';
}

static inline size_t offsite_count(const struct offsite *s)
{
    return s->found.len / sizeof(struct offsite_backup);
}

static inline const struct offsite_backup *offsite_at(const struct offsite *s, size_t i)
{
    return (const struct offsite_backup *) (const void *) s->found.ptr + i;
}

int offsite_list(struct offsite *s, const struct offsite_run *t);

/* Uploads the new backup `name`, checks that it arrived, and uploads the archive files whose slots
 * the other site lacks. Then tries to replace what failed uploads have left there. */
int offsite_upload(struct offsite *s, const struct offsite_run *t, const char *command,
                   const char *name);

/* Uploads only those archive files. Even after a success, the copy is not complete if the other site
 * has no backup, or a truncated file that its newest backup needs. */
int offsite_upload_archive(struct offsite *s, const struct offsite_run *t,
                           bool *is_complete);
/* Renews or deletes ARCHIVED_UPLOAD_MARK, from which the servers report the uploads. The two functions
 * above call it. */
void offsite_mark_archive(const struct offsite *s, bool is_complete);

/* After offsite_list(). They skip what this host already has. */
int offsite_download_backup(const struct offsite *s, const struct offsite_run *t,
                            const char *name);
/* Downloads what a restore of this backup reads: the archive from its slot on. It continues after a
 * failure, which counts only if no other file has the same slots. */
int offsite_download_archive(const struct offsite *s, const struct offsite_run *t,
                             const struct catalog_entry *backup);

#endif
