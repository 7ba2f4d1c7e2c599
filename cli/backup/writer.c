#include "cli/backup/writer.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/common/report.h"
#include "core/base/errors.h"
#include "core/base/os_file.h"

enum { SYNC_BYTES = 1 << 20 };

int backup_report_error(const struct options *o, const char *name, const char *what)
{
    char detail[4600];
    const int code = os_fail(detail, sizeof detail, name, what);

    return report_error(o->command, code, detail);
}

static bool is_ordinary(const char *name)
{
    struct stat s;

    return stat(name, &s) != 0 || S_ISREG(s.st_mode);
}

static int open_part(struct backup_output *t)
{
    if (snprintf(t->part, sizeof t->part, "%s.part", t->name) >= (int) sizeof t->part) {
        t->part[0] = '\0';
        errno = ENAMETOOLONG;
        return backup_report_error(t->o, t->name, "create it");
    }
    t->fd = open(t->part, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (t->fd >= 0 && flock(t->fd, LOCK_EX | LOCK_NB) != 0) {
        close(t->fd);
        t->fd = -1;
        return report_error(t->o->command, ERR_IN_USE, t->part);
    }
    if (t->fd >= 0 && ftruncate(t->fd, 0) == 0) return 0;
    return backup_report_error(t->o, t->part, "create it");
}

int backup_output_open(struct backup_output *t, const struct options *o, const char *name)
{
    *t = (struct backup_output){ .o = o, .name = name, .fd = -1 };
    if (strcmp(name, "-") == 0) {
        t->name = "standard output";
        if (isatty(STDOUT_FILENO) == 1) {
            return report_usage(
                o->command,
                "cannot write a binary backup to a terminal; specify a file, or "
                "redirect standard output");
        }
        t->fd = STDOUT_FILENO;
        return 0;
    }
    if (is_ordinary(name)) return open_part(t);
    t->fd = open(name, O_WRONLY | O_CLOEXEC);
    return t->fd < 0 ? backup_report_error(o, name, "open it") : 0;
}

/* What was written goes to the disk little by little: all at once, at the end, it would
 * make the logs of servers wait that have the same disk. Where it cannot be done nothing is
 * lost. */
static void sync_some(struct backup_output *t)
{
    if (t->part[0] == '\0' || t->bytes - t->synced < SYNC_BYTES) return;
    (void) sync_file_range(t->fd, (off_t) t->synced, (off_t) (t->bytes - t->synced),
                           SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE |
                               SYNC_FILE_RANGE_WAIT_AFTER);
    t->synced = t->bytes;
}

int backup_output_write(struct backup_output *t, struct bytes bytes)
{
    sync_some(t);
    t->bytes += bytes.len;
    return os_write_all(t->fd, bytes) ? 0 : backup_report_error(t->o, t->name, "write it");
}

bool backup_output_restart(struct backup_output *t)
{
    if (t->bytes == 0) return true;
    if (t->part[0] == '\0') return false;
    t->bytes = t->synced = 0;
    return ftruncate(t->fd, 0) == 0 && lseek(t->fd, 0, SEEK_SET) == 0;
}

int backup_output_keep(struct backup_output *t)
{
    if (t->part[0] == '\0') return 0;
    if (fsync(t->fd) != 0) return backup_report_error(t->o, t->part, "sync it");
    if (rename(t->part, t->name) != 0)
        return backup_report_error(t->o, t->name,
                                   "rename the temporary backup file to its final name");
    const int status =
        os_sync_folder_of(t->part)
            ? 0
            : backup_report_error(t->o, t->name, "sync the backup's directory to disk");
    t->part[0] = '\0';
    return status;
}

void backup_output_drop(struct backup_output *t)
{
    if (t->part[0] != '\0' && t->fd >= 0) (void) unlink(t->part);
    if (t->fd > STDERR_FILENO) close(t->fd);
    t->fd = -1;
}
