/* backup.c -- `tidelock backup save`, `verify` and `show`. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/backup/choice.h"
#include "cli/backup/reader.h"
#include "cli/backup/scheduled.h"
#include "cli/backup/save.h"
#include "cli/commands.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "core/backup/census.h"

/* --- a backup's metadata --- */

static void put_json(struct buf *text, const struct backup_head *h)
{
    json_put_after(text, "{\"cluster\":", h->cluster);
    buf_printf(text,
               ",\"founding\":\"%016" PRIx64 "\",\"node\":%" PRIu32 ",\"slot\":%" PRIu64
               ",\"zxid\":%" PRIu64 ",\"time_ms\":%" PRId64 ",\"digest\":\"%016" PRIx64
               "\",\"nodes\":%" PRIu64 ",\"bytes\":%" PRIu64 ",\"quotas\":%" PRIu64
               ",\"level\":%" PRIu32 ",\"recoveries\":%" PRIu32 ",",
               h->founding, h->node, h->slot, h->zxid, h->time_ms, h->digest,
               h->tally.nodes, h->tally.bytes, h->tally.quotas, h->level.number,
               h->level.recoveries);
    json_put_after(text, "\"version\":", h->build);
    buf_put_text(text, ",\"members\":[");
    for (uint32_t i = 0; i < h->roster.count; i++) {
        const struct member *m = &h->roster.at[i];

        buf_printf(text, "%s{\"id\":%" PRIu32 ",", i > 0 ? "," : "", m->id);
        json_put_after(text, "\"kind\":", member_kind_name(m->kind));
        json_put_after(text, ",\"peer\":", m->peer);
        json_put_after(text, ",\"client\":", m->client);
        buf_put_u8(text, '}');
    }
    buf_put_text(text, "]}\n");
}

static void put_plain(struct buf *text, const struct backup_head *h)
{
    buf_printf(text, "cluster   %s, ID %016" PRIx64 "\n", h->cluster, h->founding);
    buf_printf(text, "time      %s (last change in the backup)\n",
               report_time((uint64_t) h->time_ms).text);
    buf_printf(text, "zxid      %" PRIu64 "\nslot      %" PRIu64 "\n", h->zxid, h->slot);
    buf_printf(text, "digest    %016" PRIx64 "\n", h->digest);
    buf_printf(text, "tree      %" PRIu64 " nodes, %" PRIu64 " bytes, %" PRIu64 " quotas\n",
               h->tally.nodes, h->tally.bytes, h->tally.quotas);
    buf_printf(text, "written   by server %" PRIu32 ", version %s, level %" PRIu32 "\n",
               h->node, h->build, h->level.number);
    for (uint32_t i = 0; i < h->roster.count; i++) {
        const struct member *m = &h->roster.at[i];
        buf_printf(text, "server %-2" PRIu32 " %-7s peer %s, client %s\n", m->id,
                   member_kind_name(m->kind), m->peer[0] != '\0' ? m->peer : "none",
                   m->client[0] != '\0' ? m->client : "unknown");
    }
}

static int tell(const struct options *o, const struct backup_head *h)
{
    struct buf text = { 0 };

    (o->json ? put_json : put_plain)(&text, h);
    return report_print(o->command, &text);
}

/* --- save --- */

static int tell_saved(const struct options *o, const struct buf *bytes)
{
    struct backup_head *head = mem_zalloc(sizeof *head);
    const int code = backup_head_decode(buf_bytes(bytes), head);
    const int status =
        code != 0 ? report_error(o->command, code,
                                 "cannot parse the backup header that the server sent")
                  : tell(o, head);

    free(head);
    return status;
}

static int save_to(const struct options *o, const char *name)
{
    struct backup_output target;
    struct buf head = { 0 };
    int status = backup_output_open(&target, o, name);

    if (status == 0) status = backup_save(o, &target, &head);
    if (status == 0) status = backup_output_keep(&target);
    backup_output_drop(&target);
    if (status == 0 && o->json && strcmp(name, "-") != 0) status = tell_saved(o, &head);
    buf_fini(&head);
    return status;
}

int command_backup_save(const struct options *o)
{
    const bool folder = options_given(o, FLAG_BACKUP_DIR);

    if (folder != (o->words_count == 0)) {
        return report_usage(
            o->command,
            "specify exactly one destination: a file, - for standard output, or --dir D");
    }
    if (!folder && options_given(o, FLAG_BACKUP_KEEP)) {
        return report_usage(o->command, "--keep requires --dir");
    }
    if (!folder &&
        (options_given(o, FLAG_BACKUP_UPLOAD) || options_given(o, FLAG_BACKUP_EVERY))) {
        return report_usage(o->command, "--upload and --every require --dir");
    }
    if (options_given(o, FLAG_BACKUP_ARCHIVE) && !options_given(o, FLAG_BACKUP_KEEP)) {
        return report_usage(o->command, "--archive requires --dir and --keep");
    }
    return folder ? backup_save_in_folder(o) : save_to(o, o->words[0]);
}

/* --- show --- */

int command_backup_show(const struct options *o)
{
    struct backup_file f;
    int status = backup_file_open(&f, o, o->words[0]);

    if (status != 0) return status;
    status = tell(o, &f.in.head);
    backup_file_close(&f);
    return status;
}

/* --- verify --- */

static int read_all(struct backup_file *f, struct census *c)
{
    struct bytes cells, key, value;
    int status;

    while ((status = backup_file_next(f, &cells)) == 0 && cells.len > 0) {
        struct reader r = reader_of(cells);

        while (backup_cell_next(&r, &key, &value)) {
            const int code = census_add(c, key, value);
            if (code != 0) return backup_file_fail_node(f, code);
        }
    }
    return status;
}

static int judge_tally(struct backup_file *f, const struct census *c)
{
    const struct tree_tally *said = &f->in.head.tally, *found = &c->tally;
    char why[256];

    if (said->nodes == found->nodes && said->bytes == found->bytes &&
        said->quotas == found->quotas) {
        return 0;
    }
    snprintf(why, sizeof why,
             "the backup does not match its header. Expected nodes: %" PRIu64 ", bytes: "
             "%" PRIu64 ", quotas: %" PRIu64 ". Found nodes: %" PRIu64 ", bytes: "
             "%" PRIu64 ", quotas: %" PRIu64,
             said->nodes, said->bytes, said->quotas, found->nodes, found->bytes,
             found->quotas);
    return backup_file_fail(f, records_refuse(&f->in.records, why));
}

/* Verifies the recorded usage of each quota. This reads the file a second time. */
static int judge_quotas(const struct options *o, struct census *c)
{
    struct backup_file f;
    struct buf path = { 0 };
    char why[PATH_BYTES_MAX + 100];

    if (strcmp(o->words[0], "-") == 0 || !census_again(c)) return 0;
    int status = backup_file_open(&f, o, o->words[0]);
    if (status != 0) return status;
    status = read_all(&f, c);
    if (status == 0 && !census_quotas_are_right(c, &path)) {
        snprintf(why, sizeof why,
                 "the recorded usage of the quota on %.*s does not match the nodes in the "
                 "backup",
                 PRINTED(path));
        status = backup_file_fail(&f, records_refuse(&f.in.records, why));
    }
    buf_fini(&path);
    backup_file_close(&f);
    return status;
}

static int download_if_missing(const struct options *o)
{
    static struct backup_choice c;

    if (strcmp(o->words[0], "-") == 0 || access(o->words[0], F_OK) == 0) return 0;
    c = (struct backup_choice){ .o = o, .needs_offsite = true };
    c.target.accepts_loss = options_given(o, FLAG_ACCEPT_LOSS);
    const int status = backup_choose(&c, o->words[0]);

    /* Otherwise a repetition would not download the rest of the archive. */
    if (status != 0 && c.entry.state == CATALOG_BACKUP) (void) unlink(c.path);
    offsite_fini(&c.offsite);
    return status;
}

int command_backup_verify(const struct options *o)
{
    struct backup_file f;
    struct census census;
    int status = download_if_missing(o);

    if (status == 0) status = backup_file_open(&f, o, o->words[0]);
    if (status != 0) return status;
    census_init(&census);
    status = read_all(&f, &census);
    if (status == 0) status = judge_tally(&f, &census);
    if (status == 0) status = judge_quotas(o, &census);
    if (status == 0) status = tell(o, &f.in.head);
    census_fini(&census);
    backup_file_close(&f);
    return status;
}
