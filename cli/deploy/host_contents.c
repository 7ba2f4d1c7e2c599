#include "cli/deploy/host_contents.h"

#include <inttypes.h>

#include "core/base/hash.h"
#include "core/base/text.h"

void host_put_pem(struct buf *text, const struct host_bundle *b)
{
    buf_put_bytes_raw(text, buf_bytes(&b->pem));
}

static void put_with_checksum(struct buf *text, struct bytes settings)
{
    buf_printf(
        text,
        "# Written by `tidelock deploy install`: change cluster.conf instead. %016" PRIx64
        "\n",
        hash_bytes(settings, 0));
    buf_put_bytes_raw(text, settings);
}

void host_put_config(struct buf *text, const struct host_bundle *b)
{
    put_with_checksum(text, buf_bytes(&b->config));
}

bool host_config_is_unedited(struct bytes text)
{
    struct bytes settings = text;
    struct buf expected = { 0 };

    (void) text_line(&settings);
    put_with_checksum(&expected, settings);
    const bool is_equal = bytes_equal(buf_bytes(&expected), text);

    buf_fini(&expected);
    return is_equal;
}

/* The value came from a setting, so it needs no quotes if it has both kinds. */
static void put_setting(struct buf *text, const char *key, const char *value)
{
    const char *quote = strchr(value, '"') == NULL    ? "\""
                        : strchr(value, '\'') == NULL ? "'"
                                                      : "";

    buf_printf(text, "%s = %s%s%s\n", key, quote, value, quote);
}

void host_put_backup_config(struct buf *text, const struct host_bundle *b)
{
    put_setting(text, "cluster", b->cluster);
    put_setting(text, "backups", b->backups);
    put_setting(text, "archive", b->archive);
    if (!host_bundle_uploads(b)) return;
    put_setting(text, "upload", b->upload);
    put_setting(text, "download", b->download);
    put_setting(text, "list", b->list);
}

static void put_variable(struct buf *text, const char *name, const char *value)
{
    if (value[0] == '\0') return;
    buf_printf(text, "%s=\"", name);
    for (const char *at = value; *at != '\0'; at++)
        buf_printf(text, strchr("\"\\$`", *at) != NULL ? "\\%c" : "%c", *at);
    buf_put_text(text, "\"\n");
}

void host_put_job_env(struct buf *text, const struct host_bundle *b)
{
    buf_printf(text, "TIDELOCK_SERVERS=unix:%s/admin.sock\nDIR=%s\nMORE=%s%s\n", b->data,
               b->backups, b->archive[0] != '\0' ? "--archive " : "", b->archive);
    put_variable(text, "KEEP", b->keep);
    put_variable(text, "EVERY", b->every);
    put_variable(text, "UPLOAD", b->upload);
}

void host_put_server_dropin(struct buf *text, const struct host_bundle *b)
{
    buf_printf(text,
               "[Unit]\nRequiresMountsFor=%s\nAfter=remote-fs.target\n\n"
               "[Service]\nReadWritePaths=%s\n",
               b->data, b->data);
    /* The minus sign lets the server start while the archive is not mounted. */
    if (b->archive[0] != '\0') buf_printf(text, "ReadWritePaths=-%s\n", b->archive);
}

/* This file is read after backup.env, so the cluster's settings win. */
void host_put_job_dropin(struct buf *text, const struct host_bundle *b)
{
    buf_printf(text,
               "[Unit]\nRequiresMountsFor=%s\n\n[Service]\nEnvironmentFile=" HOST_JOB_ENV
               "\n",
               b->backups);
}

void host_put_timer_dropin(struct buf *text, const struct host_bundle *b)
{
    const unsigned minutes = host_bundle_backup_minutes(b);

    buf_put_text(text, "[Timer]\n");
    if (b->every[0] != '\0' && minutes < 60)
        buf_printf(text, "OnCalendar=\nOnCalendar=*:0/%u\n", minutes);
    else if (b->every[0] != '\0' && minutes < 24 * 60)
        buf_printf(text, "OnCalendar=\nOnCalendar=0/%u:00\n", minutes / 60);
    else if (b->every[0] != '\0') buf_put_text(text, "OnCalendar=\nOnCalendar=daily\n");
    if (strcmp(b->shared, "yes") == 0) return;
    buf_printf(
        text,
        "# Of jobs that overlap, only one saves a backup. With this delay, each host\n"
        "# saves its own backups, and so prunes its own archive.\n"
        "RandomizedDelaySec=%u\n",
        10 * (minutes < 60 ? minutes : 60));
}
