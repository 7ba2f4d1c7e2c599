/* list.c -- `tidelock backup list`: the backups in a directory, and the time ranges to which
 * they and an archive can restore. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/backup/offsite.h"
#include "cli/backup/writer.h"
#include "cli/commands.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "core/archive/reader.h"
#include "core/base/blob.h"
#include "core/base/escape.h"

struct point {
    int64_t time_ms;
    uint64_t zxid;
};

/* Consecutive slots in intact archive files. */
struct stretch {
    struct archived_file slots;
    struct point first, last; /* of its transactions; zero if it has none */
};

struct backup_list {
    const struct options *o;
    struct catalog backups;
    struct buf stretches, text;
    size_t rows; /* of the current table */
    int status;
};

/* --- the backups --- */

static void put_name(struct backup_list *l, const char *name)
{
    if (l->o->json) json_put_string(&l->text, bytes_str(name));
    else escape_put(&l->text, bytes_str(name));
}

static void put_backup(struct backup_list *l, const struct catalog_entry *e)
{
    if (l->o->json) {
        buf_printf(&l->text,
                   "%s{\"time_ms\":%" PRId64 ",\"zxid\":%" PRIu64 ",\"nodes\":%" PRIu64
                   ",\"size\":%" PRIu64 ",\"founding\":\"%016" PRIx64 "\",\"file\":",
                   l->rows > 0 ? "," : "", e->time_ms, e->zxid, e->nodes, e->size,
                   e->founding);
    } else {
        if (l->rows == 0) {
            buf_printf(&l->text, "%-20s  %-16s  %14s  %9s  %11s  FILE\n", "LAST CHANGE",
                       "CLUSTER ID", "ZXID", "NODES", "BYTES");
        }
        buf_printf(&l->text,
                   "%-20s  %016" PRIx64 "  %14" PRIu64 "  %9" PRIu64 "  %11" PRIu64 "  ",
                   report_time((uint64_t) e->time_ms).text, e->founding, e->zxid, e->nodes,
                   e->size);
    }
    put_name(l, e->name);
    buf_put_u8(&l->text, l->o->json ? '}' : '\n');
    l->rows++;
}

static void put_backups(struct backup_list *l)
{
    for (size_t i = 0; i < l->backups.count; i++) {
        const struct catalog_entry *e = &l->backups.at[i];

        if (e->state == CATALOG_BACKUP) put_backup(l, e);
        if (e->state != CATALOG_TRUNCATED && e->state != CATALOG_UNREADABLE) continue;
        report_note(l->o->command, "%s/%s cannot be restored: %s", l->o->words[0], e->name,
                    e->state == CATALOG_TRUNCATED ? "it is truncated" : e->why);
        l->status = CLI_FAILED;
    }
    if (l->rows == 0 && !l->o->json) buf_put_text(&l->text, "no backups\n");
}

/* --- reading the archive --- */

static bool on_slot(void *ctx, uint64_t slot, struct proposal *p)
{
    struct stretch *s = ctx;
    struct batch b;

    s->slots.last = slot;
    if (p->batch == NULL || batch_decode(blob_bytes(p->batch), &b) != 0) return true;
    s->last = (struct point){ b.time_ms, b.zxid_first + b.count - 1 };
    if (s->first.time_ms == 0) s->first = (struct point){ b.time_ms, b.zxid_first };
    return true;
}

static void add_stretch(struct backup_list *l, const struct stretch *s)
{
    struct stretch *all = (void *) l->stretches.ptr;
    struct stretch *before = all == NULL ? NULL : &all[l->stretches.len / sizeof *s - 1];

    if (before == NULL || before->slots.founding != s->slots.founding ||
        before->slots.last + 1 < s->slots.first) {
        buf_put(&l->stretches, s, sizeof *s);
    } else if (s->slots.last > before->slots.last) {
        before->slots.last = s->slots.last;
        if (s->last.time_ms != 0) before->last = s->last;
        if (before->first.time_ms == 0) before->first = s->first;
    }
}

/* A damaged file counts as missing. */
static void read_file(struct backup_list *l, const char *folder,
                      const struct archived_file *f)
{
    char name[ARCHIVED_NAME_MAX], why[ARCHIVE_WHY_MAX];
    struct stretch s = { .slots = *f };

    archived_name(name, f->founding, f->first, f->last);
    if (archive_read(folder, name, f->founding, on_slot, &s, why) == 0) {
        add_stretch(l, &s);
    } else {
        report_note(l->o->command, "%s", why);
        l->status = CLI_FAILED;
    }
}

static int read_archive(struct backup_list *l, const char *folder)
{
    struct buf files = { 0 };

    errno = archived_list(folder, NULL, &files);
    if (errno != 0) return backup_report_error(l->o, folder, "read it");
    const struct archived_file *all = (const void *) files.ptr;

    for (size_t i = 0; i < files.len / sizeof *all; i++) read_file(l, folder, &all[i]);
    buf_fini(&files);
    return 0;
}

/* --- the ranges --- */

/* A restorable range is narrowed to times that --to-time accepts: whole seconds that are not
 * before the backup, and are before the last archived transaction. */
static void put_range(struct backup_list *l, const char *state, uint64_t founding,
                      struct point from, struct point to)
{
    if (strcmp(state, "restorable") == 0 && from.time_ms < to.time_ms) {
        const int64_t first_ms = (from.time_ms + 999) / 1000 * 1000;

        if (first_ms < to.time_ms) from.time_ms = first_ms;
        to.time_ms--;
    }
    if (l->o->json) {
        buf_printf(&l->text,
                   "%s{\"state\":\"%s\",\"founding\":\"%016" PRIx64
                   "\",\"from_ms\":%" PRId64 ",\"to_ms\":%" PRId64 ",\"from_zxid\":%" PRIu64
                   ",\"to_zxid\":%" PRIu64 "}",
                   l->rows++ > 0 ? "," : "", state, founding, from.time_ms, to.time_ms,
                   from.zxid, to.zxid);
        return;
    }
    if (l->rows++ == 0) {
        buf_printf(&l->text, "\n%-10s  %-16s  %-20s  %-20s  ZXIDS\n", "ARCHIVE",
                   "CLUSTER ID", "FROM", "TO");
    }
    buf_printf(&l->text,
               "%-10s  %016" PRIx64 "  %-20s  %-20s  %" PRIu64 " to %" PRIu64 "\n", state,
               founding, report_time((uint64_t) from.time_ms).text,
               report_time((uint64_t) to.time_ms).text, from.zxid, to.zxid);
}

/* The oldest backup of the cluster with a slot in the given range, or NULL. */
static const struct catalog_entry *
find_backup(const struct backup_list *l, uint64_t founding, uint64_t first, uint64_t last)
{
    for (size_t i = 0; i < l->backups.count; i++) {
        const struct catalog_entry *e = &l->backups.at[i];

        if (e->state == CATALOG_BACKUP && e->founding == founding && e->slot >= first &&
            e->slot <= last)
            return e;
    }
    return NULL;
}

static struct point point_of(const struct catalog_entry *e)
{
    return (struct point){ e->time_ms, e->zxid };
}

/* `before` is the previous stretch of the same cluster, or NULL. Slots before the oldest backup
 * are not a gap, because retention deletes them. */
static void put_stretch(struct backup_list *l, const struct stretch *before,
                        const struct stretch *s)
{
    const uint64_t founding = s->slots.founding, first = s->slots.first;
    const struct catalog_entry *base = find_backup(l, founding, first - 1, s->slots.last);
    const struct catalog_entry *older =
        first < 2 ? NULL : find_backup(l, founding, 0, first - 2);

    if (older != NULL || before != NULL) {
        const struct point end = before != NULL ? before->last : point_of(older);

        put_range(l, "gap", founding, (struct point){ end.time_ms, end.zxid + 1 },
                  (struct point){ s->first.time_ms, s->first.zxid - 1 });
    }
    if (base == NULL) {
        put_range(l, "no backup", founding, s->first, s->last);
        return;
    }
    if (older != NULL && s->first.zxid < base->zxid) {
        put_range(l, "no backup", founding, s->first,
                  (struct point){ base->time_ms, base->zxid - 1 });
    }
    put_range(l, "restorable", founding, point_of(base), s->last);
}

static void put_ranges(struct backup_list *l)
{
    const struct stretch *all = (const void *) l->stretches.ptr, *before = NULL;

    l->rows = 0;
    for (size_t i = 0; i < l->stretches.len / sizeof *all; i++) {
        if (all[i].first.time_ms == 0) continue;
        if (before != NULL && before->slots.founding != all[i].slots.founding)
            before = NULL;
        put_stretch(l, before, &all[i]);
        before = &all[i];
    }
    if (l->rows == 0 && !l->o->json && options_given(l->o, FLAG_REPLAY_ARCHIVE))
        buf_put_text(&l->text, "\nthe archive is empty\n");
}

/* Lists the uploaded backups that the directory lacks, oldest first. */
static void put_offsite(struct backup_list *l)
{
    const struct offsite_run t = offsite_run_begin(l->o, NULL);
    struct offsite s;
    size_t rows = 0;

    offsite_init(&s, l->o->words[0]);
    if (!offsite_is_set(&s)) return;
    if (offsite_list(&s, &t) != 0) l->status = CLI_FAILED;
    if (l->o->json) buf_put_text(&l->text, "],\"offsite\":[");
    for (size_t i = offsite_count(&s); i-- > 0;) {
        const char *name = offsite_at(&s, i)->name;

        if (catalog_examine(s.backups, name).state == CATALOG_BACKUP) continue;
        if (l->o->json) json_put_after(&l->text, rows > 0 ? "," : "", name);
        else buf_printf(&l->text, "%s%s\n", rows > 0 ? "" : "\noff site only:\n", name);
        rows++;
    }
    offsite_fini(&s);
}

static int print(struct backup_list *l)
{
    if (l->o->json) buf_put_text(&l->text, "{\"backups\":[");
    put_backups(l);
    if (l->o->json) buf_put_text(&l->text, "],\"archive\":[");
    put_ranges(l);
    put_offsite(l);
    if (l->o->json) buf_put_text(&l->text, "]}\n");
    return report_write(l->o->command, buf_bytes(&l->text));
}

int command_backup_list(const struct options *o)
{
    const char *folder = o->words[0], *archive = o->text[FLAG_REPLAY_ARCHIVE];
    struct backup_list l = { .o = o };
    int status =
        catalog_read(&l.backups, folder) ? 0 : backup_report_error(o, folder, "read it");

    if (status == 0 && archive != NULL) status = read_archive(&l, archive);
    if (status == 0) status = print(&l);
    free(l.backups.at);
    buf_fini(&l.stretches);
    buf_fini(&l.text);
    return status != 0 ? status : l.status;
}
