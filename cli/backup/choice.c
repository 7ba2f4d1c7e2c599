#include "cli/backup/choice.h"

#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/backup/diff.h"
#include "cli/backup/writer.h"
#include "cli/common/clock.h"
#include "cli/common/interrupt.h"
#include "cli/common/report.h"
#include "core/base/host_paths.h"

int backup_target_read(const struct options *o, struct replay_ask *target)
{
    const char *time = o->text[FLAG_TO_TIME];

    target->archive = o->text[FLAG_REPLAY_ARCHIVE];
    target->to_zxid = options_number(o, FLAG_TO_ZXID, 0);
    if (time == NULL) return 0;
    if (target->to_zxid != 0)
        return report_usage(o->command, "pass either --to-time or --to-zxid, not both");
    if (!replay_parse_time(time, &target->to_time_ms))
        return report_usage(o->command, "--to-time needs %s",
                            replay_time_advice(time).text);
    if (target->to_time_ms <= (int64_t) clock_utc_ms()) return 0;
    return report_usage(o->command, "--to-time is in the future: it is now %s",
                        report_time(clock_utc_ms()).text);
}

static bool fits(const struct backup_choice *c, const struct catalog_entry *e)
{
    const struct replay_ask *t = &c->target;

    if (e->state != CATALOG_BACKUP || (t->to_zxid != 0 && e->zxid > t->to_zxid) ||
        (t->to_time_ms != 0 && e->time_ms > t->to_time_ms))
        return false;
    if (c->recoveries_below != 0 && e->recoveries >= c->recoveries_below) return false;
    if (e->lineage != 0 && c->lineage != 0) return e->lineage == c->lineage;
    return strcmp(e->cluster, c->cluster) == 0;
}

/* --- the other site --- */

static void suggest_older(const struct backup_choice *c, size_t failed)
{
    const struct offsite *s = &c->offsite;

    if (!c->needs_offsite || failed + 1 == offsite_count(s)) return;
    report_note(c->o->command, "to use the previous backup, pass `--from %s/%s`",
                s->backups, offsite_at(s, failed + 1)->name);
}

/* Skips the backups that were taken after `until_ms`, unless that is 0. */
static int download_newest(const struct backup_choice *c, const struct offsite_run *t,
                           int64_t until_ms)
{
    const struct offsite *s = &c->offsite;
    int status = 0;

    for (size_t i = 0; i < offsite_count(s) && status == 0; i++) {
        const struct offsite_backup *b = offsite_at(s, i);

        if (until_ms != 0 && b->time_s * 1000 > until_ms) continue;
        status = offsite_download_backup(s, t, b->name);
        if (status != 0) suggest_older(c, i);
        const struct catalog_entry e = catalog_examine(s->backups, b->name);

        if (fits(c, &e)) break;
    }
    return status;
}

static int tolerate(const struct backup_choice *c, int status)
{
    if (status == 0 || c->needs_offsite) return status;
    report_note(c->o->command, "warning: continuing with the files on this host");
    return 0;
}

static int download_archive(const struct backup_choice *c, const struct offsite_run *t)
{
    if (c->entry.state != CATALOG_BACKUP || !offsite_is_set(&c->offsite)) return 0;
    const int status = tolerate(c, offsite_download_archive(&c->offsite, t, &c->entry));

    if (status == 0 || interrupt_came() != 0) return status;
    if (c->target.accepts_loss) return 0;
    report_note(c->o->command, "a part of the archive could not be downloaded. To restore "
                               "without the later writes, pass --accept-loss");
    return status;
}

/* --- a directory --- */

static int find_newest(const struct backup_choice *c, const char *folder,
                       struct catalog_entry *newest)
{
    struct catalog all;

    if (!catalog_read(&all, folder)) return backup_report_error(c->o, folder, "read it");
    for (size_t i = 0; i < all.count; i++) {
        if (fits(c, &all.at[i])) *newest = all.at[i];
    }
    free(all.at);
    return 0;
}

/* A copy that was restored by hand inherits the node, but has more recoveries than it records. */
static bool is_own_rebuild(const struct backup_choice *c)
{
    struct buf text = { 0 };
    char id[24];
    uint32_t recoveries;

    (void) backup_read_node(c->o, c->path, HOST_REBUILT_NODE, &text);
    buf_put_u8(&text, '\0');
    const bool is_requested =
        sscanf((const char *) text.ptr, "%23s %*s %" SCNu32, id, &recoveries) == 2 &&
        recoveries == c->entry.recoveries;

    buf_fini(&text);
    for (struct bytes rest = bytes_str(c->rebuilds); is_requested && rest.len > 0;) {
        if (bytes_equal(bytes_cut(&rest, ' '), bytes_str(id))) return true;
    }
    return false;
}

static int expect_one_history(struct backup_choice *c, const struct offsite_run *t,
                              const char *folder)
{
    struct catalog_entry other = { .state = CATALOG_OTHER };
    const int64_t rebuilt_ms = RECOVER_EPOCH_MS + (int64_t) c->entry.recoveries * 1000;

    if (c->rebuilds == NULL || c->entry.recoveries == 0 || is_own_rebuild(c)) return 0;
    c->recoveries_below = c->entry.recoveries;
    int status = download_newest(c, t, rebuilt_ms);

    if (status == 0) status = find_newest(c, folder, &other);
    if (status != 0 || other.state != CATALOG_BACKUP) return status;
    report_note(c->o->command,
                "the backups have two histories. The newest may be a drill's, because your "
                "directory did not request its rebuild at %s. Choose one of these, or "
                "another backup from `tidelock backup list %s`:",
                report_time((uint64_t) rebuilt_ms).text, folder);
    report_note(c->o->command, "  the earlier cluster (ID %016" PRIx64 "): `--from %s/%s`",
                other.founding, folder, other.name);
    report_note(c->o->command, "  the rebuilt cluster (ID %016" PRIx64 "): `--from %s`",
                c->entry.founding, c->path);
    return CLI_CONFLICT;
}

static int choose_local(struct backup_choice *c, const struct offsite_run *t,
                        const char *folder)
{
    int status = find_newest(c, folder, &c->entry);

    if (status != 0) return status;
    if (c->entry.state != CATALOG_BACKUP) {
        report_note(c->o->command,
                    "%s has no readable backup of this cluster from before the target: see "
                    "`tidelock backup list %s`%s",
                    folder, folder,
                    offsite_is_set(&c->offsite) ? "" : ", here and on the other hosts");
        return CLI_NOT_FOUND;
    }
    snprintf(c->path, sizeof c->path, "%.3000s/%s", folder, c->entry.name);
    status = expect_one_history(c, t, folder);
    if (status == 0) report_note(c->o->command, "using the backup %s", c->path);
    return status;
}

static int choose_in_directory(struct backup_choice *c, const struct offsite_run *t,
                               const char *folder)
{
    int status = 0;

    offsite_init(&c->offsite, folder);
    if (offsite_is_set(&c->offsite)) status = offsite_list(&c->offsite, t);
    if (status == 0) status = download_newest(c, t, c->target.to_time_ms);
    status = tolerate(c, status);
    return status == 0 ? choose_local(c, t, folder) : status;
}

/* --- a file --- */

static int choose_file(struct backup_choice *c, const struct offsite_run *t,
                       const char *given)
{
    const char *slash = strrchr(given, '/'), *name = slash == NULL ? given : slash + 1;
    char folder[PATH_MAX];
    int status = 0;

    snprintf(c->path, sizeof c->path, "%s", given);
    snprintf(folder, sizeof folder, "%s", given);
    if (strcmp(given, "-") == 0) return 0;
    offsite_init(&c->offsite, dirname(folder));
    if (!offsite_is_set(&c->offsite)) return 0;
    if (access(given, F_OK) != 0) status = offsite_download_backup(&c->offsite, t, name);
    c->entry = catalog_examine(c->offsite.backups, name);
    return status == 0 ? tolerate(c, offsite_list(&c->offsite, t)) : status;
}

int backup_choose(struct backup_choice *c, const char *given)
{
    const struct offsite_run t = offsite_run_begin(c->o, NULL);
    struct stat s;

    c->entry.state = CATALOG_OTHER;
    if (strcmp(given, "-") == 0 && isatty(STDIN_FILENO) == 1)
        return report_usage(c->o->command,
                            "cannot read a backup from a terminal; specify a file");
    const int status = stat(given, &s) == 0 && S_ISDIR(s.st_mode)
                           ? choose_in_directory(c, &t, given)
                           : choose_file(c, &t, given);

    return status == 0 ? download_archive(c, &t) : status;
}
