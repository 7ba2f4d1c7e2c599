#include "cli/backup/rehearse.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "cli/backup/writer.h"
#include "cli/commands.h"
#include "cli/common/json.h"
#include "cli/common/program.h"
#include "cli/common/report.h"
#include "core/archive/directory.h"
#include "core/base/host_paths.h"
#include "core/base/os_file.h"
#include "core/health/checks.h"

/* It runs like the operator's commands, which keeps the job's session and its time limit. */
#define RESTORE                                                                            \
    "cd \"${TIDELOCK_BACKUP%/*}\" && \"$TIDELOCK_PROGRAM\" restore --data data "           \
    "--from \"$TIDELOCK_BACKUP\" --skip-ids 0"

/* A cluster uploads its first backup before it has written an archive file. */
static bool has_archive(const struct offsite *s, const struct catalog_entry *backup)
{
    struct buf files = { 0 };

    (void) archived_list(s->archive, &backup->founding, &files);
    const bool found = files.len > 0;

    buf_fini(&files);
    return found;
}

/* The scratch directory may share the server's disk, which must not get nearly full. It takes the
 * download, the archive and the restored state. The backup in `folder` gives their size, if it is there. */
static int expect_room(const struct offsite *scratch, const struct offsite_run *t,
                       const char *folder)
{
    enum { COPIES = 4 };
    struct stat backup = { 0 };
    struct statvfs disk;
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%s/%s", folder, offsite_at(scratch, 0)->name);
    (void) stat(path, &backup);
    if (statvfs(scratch->backups, &disk) != 0) return 0;
    const uint64_t share = (uint64_t) disk.f_blocks * disk.f_frsize / CHECK_DISK_LOW_SHARE;
    const uint64_t most = (uint64_t) CHECK_DISK_LOW_GIB << 30;
    const uint64_t needed =
        (share < most ? share : most) + COPIES * (uint64_t) backup.st_size;

    if ((uint64_t) disk.f_bavail * disk.f_frsize >= needed) return 0;
    report_note(t->o->command,
                "the rehearsal needs %" PRIu64 " MiB in %s: free some space, or set TMPDIR",
                (needed >> 20) + 1, scratch->backups);
    return CLI_FAILED;
}

static int restore_newest(const struct offsite *scratch, const struct offsite_run *t)
{
    const char *name = offsite_at(scratch, 0)->name;
    char path[PATH_MAX];
    int status = offsite_download_backup(scratch, t, name);
    const struct catalog_entry backup = catalog_examine(scratch->backups, name);

    if (status == 0) status = expect_room(scratch, t, scratch->backups);
    if (status == 0) status = offsite_download_archive(scratch, t, &backup);
    if (status != 0) return status;
    snprintf(path, sizeof path, "%s/%s", scratch->backups, name);
    report_note(t->o->command, "rehearsing in %s; the next lines concern only that copy",
                scratch->backups);
    setenv("TIDELOCK_PROGRAM", program_of_server(), 1);
    setenv(HOST_INSTALLING, "0", 1); /* omits the advice about starting the server */
    return offsite_run_to_file(t, "tidelockd restore",
                               has_archive(scratch, &backup) ? RESTORE " --archive ."
                                                             : RESTORE,
                               path, STDERR_FILENO);
}

static int restore_in_scratch(const struct offsite *host, const struct offsite_run *t)
{
    const char *top = getenv("TMPDIR");
    struct offsite scratch = *host;

    snprintf(scratch.backups, sizeof scratch.backups, "%s/tidelock-rehearsal-XXXXXX",
             top != NULL && top[0] == '/' ? top : "/var/tmp");
    if (mkdtemp(scratch.backups) == NULL)
        return backup_report_error(t->o, scratch.backups, "create it");
    memcpy(scratch.archive, scratch.backups, sizeof scratch.archive);
    int status = expect_room(&scratch, t, host->backups);

    if (status == 0) status = restore_newest(&scratch, t);
    os_remove_tree(scratch.backups);
    return status;
}

int backup_rehearse(struct offsite *host, const struct offsite_run *t)
{
    const int status = offsite_list(host, t);

    if (status != 0) return status;
    if (offsite_count(host) > 0) return restore_in_scratch(host, t);
    report_note(t->o->command, "the `list` command shows no backup of the cluster %s",
                host->cluster);
    return CLI_NOT_FOUND;
}

static int print_result(const struct options *o, const char *name)
{
    struct buf text = { 0 };

    if (o->json) json_put_after(&text, "{\"file\":", name);
    else buf_printf(&text, "the off-site copy of %s and its archive can be restored", name);
    buf_put_text(&text, o->json ? "}\n" : "\n");
    return report_print(o->command, &text);
}

int command_backup_rehearse(const struct options *o)
{
    const struct offsite_run t = offsite_run_begin(o, NULL);
    struct offsite host;

    offsite_init(&host, NULL);
    if (!offsite_is_set(&host)) {
        return report_usage(
            o->command, "cannot read `list` and `download` in " HOST_BACKUP_CONFIG
                        ": run this command as root, on a host that uploads its backups");
    }
    int status = backup_rehearse(&host, &t);

    if (status == 0) status = print_result(o, offsite_at(&host, 0)->name);
    offsite_fini(&host);
    return status;
}
