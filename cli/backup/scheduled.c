#include "cli/backup/scheduled.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "cli/backup/catalog.h"
#include "cli/backup/lock.h"
#include "cli/backup/offsite.h"
#include "cli/backup/prune.h"
#include "cli/backup/rehearse.h"
#include "cli/backup/save.h"
#include "cli/common/clock.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "core/base/hash.h"

enum {
    PATH_ROOM = 4096,
    DEFAULT_EVERY_MS = 3600 * 1000,
    REHEARSE_EVERY_MS = 23 * 3600 * 1000 /* a daily job may be early */
};

struct scheduled {
    const struct options *o;
    struct backup_lock lock;
    struct backup_head head;
    char name[BACKUP_FILE_NAME_MAX], path[PATH_ROOM], note[PATH_ROOM];
};

/* NULL: there is none. */
static const char *upload_command(const struct options *o)
{
    const char *command = options_text(o, FLAG_BACKUP_UPLOAD, "");

    return command[0] == '\0' || strcmp(command, UPLOAD_OFF) == 0 ? NULL : command;
}

static bool is_same_backup(const struct scheduled *s, struct catalog_entry e)
{
    return e.state == CATALOG_BACKUP && e.founding == s->head.founding &&
           e.slot == s->head.slot;
}

/* Names the backup after `time`. If that name is taken, tries the following seconds. */
static void choose_name(struct scheduled *s, int64_t time)
{
    const char *folder = s->o->text[FLAG_BACKUP_DIR];
    char cluster[BACKUP_FILE_NAME_MAX];

    backup_cluster_of(&s->head, cluster);
    do {
        backup_name_write(s->name, cluster, time++);
        snprintf(s->path, PATH_ROOM, "%s/%s", folder, s->name);
    } while (access(s->path, F_OK) == 0 &&
             !is_same_backup(s, catalog_examine(folder, s->name)));
}

static int keep_named(struct scheduled *s, struct backup_output *target, struct bytes head,
                      int64_t time)
{
    const int code = backup_head_decode(head, &s->head);

    if (code != 0) {
        return report_error(s->o->command, code,
                            "cannot parse the backup header that the server sent");
    }
    choose_name(s, time);
    snprintf(s->note, PATH_ROOM,
             "\"time_ms\":%" PRId64 ",\"bytes\":%" PRIu64
             ",\"file\":\"%s\",\"slot\":%" PRIu64 ",\"cluster_id\":\"%016" PRIx64
             "\",\"uploaded\":%d",
             time * 1000, target->bytes, s->name, s->head.slot, s->head.founding,
             upload_command(s->o) != NULL);
    target->name = s->path;
    return backup_output_keep(target);
}

static int save_named(struct scheduled *s)
{
    const char *folder = s->o->text[FLAG_BACKUP_DIR];
    const int64_t now = (int64_t) time(NULL);
    struct backup_output target;
    struct buf head = { 0 };
    char part[PATH_ROOM];

    if (mkdir(folder, 0700) != 0 && errno != EEXIST)
        return backup_report_error(s->o, folder, "create it");
    snprintf(part, sizeof part, "%s/saving", folder);
    int status = backup_output_open(&target, s->o, part);
    if (status == 0) status = backup_save(s->o, &target, &head);
    if (status == 0) status = keep_named(s, &target, buf_bytes(&head), now);
    backup_output_drop(&target);
    buf_fini(&head);
    return status;
}

/* Runs daily, after a failure, and when a command has changed. The backup counts even if this fails. */
static void rehearse_if_due(struct scheduled *s, struct offsite *offsite,
                            const struct offsite_run *t, const char *command)
{
    const uint64_t now_ms = clock_utc_ms();
    const uint32_t commands = (uint32_t) hash_bytes(
        bytes_str(command), hash_bytes(bytes_str(offsite->download), 0));
    struct rehearsal last = backup_lock_rehearsal(&s->lock);
    const size_t len = strlen(s->note);

    if (last.commands != commands || now_ms - last.time_ms >= REHEARSE_EVERY_MS)
        last =
            (struct rehearsal){ backup_rehearse(offsite, t) == 0 ? now_ms : 0, commands };
    if (last.time_ms == 0)
        report_note(s->o->command, "warning: the off-site copy could not be restored");
    snprintf(s->note + len, PATH_ROOM - len,
             ",\"rehearsed_ms\":%" PRIu64 ",\"rehearsed_with\":%" PRIu64
             ",\"rehearsal_failed\":%d",
             last.time_ms, last.commands, last.time_ms == 0);
}

/* Finds out whether the newest upload is from another cluster that still runs, such as a drill's
 * copy of this one. Only an upload that this cluster has not recorded is downloaded. */
static bool find_rival(struct scheduled *s, struct offsite *offsite,
                       const struct offsite_run *t, struct catalog_entry *rival)
{
    const int64_t last_s = backup_lock_last_time_s(&s->lock, s->head.founding);
    const uint64_t every_s =
        options_number(s->o, FLAG_BACKUP_EVERY, DEFAULT_EVERY_MS) / 1000;
    char path[PATH_ROOM];

    if (last_s == 0 || offsite_list(offsite, t) != 0 || offsite_count(offsite) == 0)
        return false;
    const struct offsite_backup *newest = offsite_at(offsite, 0);

    if (newest->time_s <= last_s || newest->time_s + 2 * (int64_t) every_s < time(NULL))
        return false;
    snprintf(path, sizeof path, "%s/%s", offsite->backups, newest->name);
    const bool was_here = access(path, F_OK) == 0;

    (void) offsite_download_backup(offsite, t, newest->name);
    *rival = catalog_examine(offsite->backups, newest->name);
    if (!was_here) (void) unlink(path); /* a restore on this host must not find it */
    return rival->state == CATALOG_BACKUP && rival->founding != s->head.founding;
}

/* A restore takes the newest upload, which must be the original's. A restored copy has higher
 * zxids, and stops uploading. The job fails in both clusters, so that `doctor` reports it. */
static int upload_unless_copy(struct scheduled *s, struct offsite *offsite,
                              const struct offsite_run *t, const char *command)
{
    struct catalog_entry rival;

    if (!find_rival(s, offsite, t, &rival))
        return offsite_upload(offsite, t, command, s->name);
    const bool is_uploaded =
        s->head.zxid < rival.zxid && offsite_upload(offsite, t, command, s->name) == 0;

    report_note(s->o->command,
                "another cluster (ID %016" PRIx64 ") has uploaded %s to this cluster's "
                "location, so a restore could use the wrong data. Stop one cluster or give "
                "it its own location, and delete its uploads. %s was %s",
                rival.founding, rival.name, s->name,
                is_uploaded ? "uploaded" : "not uploaded");
    return CLI_CONFLICT;
}

static int upload(struct scheduled *s, const char *command)
{
    const struct offsite_run t =
        offsite_run_begin(s->o, s->lock.held ? &s->lock.remote : NULL);
    struct offsite offsite;

    offsite_init(&offsite, s->o->text[FLAG_BACKUP_DIR]);
    const int status = offsite_is_set(&offsite)
                           ? upload_unless_copy(s, &offsite, &t, command)
                           : offsite_run_upload(&t, command, s->path);

    if (status == 0 && offsite_is_set(&offsite)) rehearse_if_due(s, &offsite, &t, command);
    offsite_fini(&offsite);
    return status;
}

/* Once a cluster uploads its backups, one that stays on its host must not count as a success. That
 * is a failure of a job with a schedule, while any other backup is merely not recorded. */
static int upload_and_record(struct scheduled *s)
{
    const char *command = upload_command(s->o);
    const bool is_off = strcmp(options_text(s->o, FLAG_BACKUP_UPLOAD, ""), UPLOAD_OFF) == 0;
    const bool is_missing =
        command == NULL && !is_off && backup_lock_expects_upload(&s->lock);
    int status = command == NULL ? 0 : upload(s, command);

    if (is_missing) {
        report_note(s->o->command,
                    "%s does not count as the cluster's latest backup, because it was not "
                    "uploaded like the earlier ones. Set `upload` in cluster.conf, or pass "
                    "--upload; the value `" UPLOAD_OFF "` ends the uploads",
                    s->path);
        status = options_given(s->o, FLAG_BACKUP_EVERY) ? CLI_FAILED : 0;
    }
    if (is_missing && status == 0) remote_close(&s->lock.remote);
    else backup_lock_end(&s->lock, status == 0 ? s->note : NULL);
    return status;
}

/* `path` is NULL if another process has saved the backup. */
static int print_path(const struct options *o, const char *path)
{
    struct buf text = { 0 };

    if (o->json && path != NULL) json_put_after(&text, "{\"file\":", path);
    if (o->json) buf_put_text(&text, path != NULL ? "}\n" : "{\"file\":null}\n");
    else if (path != NULL) buf_printf(&text, "%s\n", path);
    return report_print(o->command, &text);
}

/* Old backups are deleted even if the upload fails, so that the server's disk does not fill up
 * during an outage of the remote storage. */
static int save_and_prune(struct scheduled *s, const struct retention_rules *rules)
{
    const int saved = save_named(s);
    int status = saved != 0 ? saved : upload_and_record(s);

    if (saved != 0) backup_lock_end(&s->lock, NULL);
    if (saved == 0) {
        const int pruned = backup_prune(s->o, rules, &s->head, s->name);

        if (status == 0) status = pruned;
    }
    return status != 0 ? status : print_path(s->o, s->path);
}

static int save_in_turn(const struct options *o, const struct retention_rules *rules)
{
    struct scheduled *s = mem_zalloc(sizeof *s);
    bool saved;
    int status = backup_lock_take(&s->lock, o, &saved);

    s->o = o;
    if (status == 0 && saved) {
        report_note(o->command, "backup skipped: another process has just saved one");
        status = print_path(o, NULL);
    } else if (status == 0) {
        status = save_and_prune(s, rules);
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
    if (strlen(folder) + sizeof "/saving" > PATH_ROOM - BACKUP_FILE_NAME_MAX)
        return report_usage(o->command, "the path given to --dir is too long");
    return save_in_turn(o, &rules);
}
