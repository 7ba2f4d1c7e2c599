#include "cli/deploy/bundle.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/backup/offsite.h"
#include "cli/backup/retention.h"
#include "cli/common/report.h"
#include "cli/deploy/settings.h"
#include "core/tls/base64.h"
#include "core/tls/cert_generate.h"

enum { DIRECTORY_BYTES_MAX = 200 };

/* Skips the components that name no directory. */
static struct bytes next_component(struct bytes *path)
{
    while (path->len > 0) {
        const struct bytes name = bytes_cut(path, '/');

        if (name.len > 0 && !bytes_equal(name, BYTES_LIT("."))) return name;
    }
    return BYTES_LIT("");
}

static bool is_below(const char *path, const char *top)
{
    struct bytes rest = bytes_str(path), above = bytes_str(top);

    for (struct bytes name; (name = next_component(&above)).len > 0;) {
        if (!bytes_equal(name, next_component(&rest))) return false;
    }
    return true;
}

static bool is_plain_path(const char *path)
{
    for (const char *at = path; *at != '\0'; at++) {
        if (!isalnum((unsigned char) *at) && strchr("/._-", *at) == NULL) return false;
    }
    return path[0] == '/' && path[1] != '\0' && strstr(path, "..") == NULL &&
           strlen(path) <= DIRECTORY_BYTES_MAX;
}

int host_bundle_check_directory(const struct options *o, const char *name, const char *path)
{
    static const char *const hidden[] = { "/home", "/root", "/tmp", "/var/tmp",
                                          "/usr",  "/boot", "/etc" };

    if (!is_plain_path(path)) {
        return report_usage(o->command,
                            "%s must be the full path of a directory, in letters, digits "
                            "and / . _ -, not '%s'",
                            name, path);
    }
    for (size_t i = 0; i < sizeof hidden / sizeof hidden[0]; i++) {
        if (!is_below(path, hidden[i])) continue;
        return report_usage(o->command,
                            "%s: the systemd units cannot write below %s; choose another "
                            "directory",
                            name, hidden[i]);
    }
    return CLI_OK;
}

/* Losing or erasing the data must not take the backups along. */
static int check_beside_data(const struct options *o, const struct host_bundle *b,
                             const char *name, const char *path)
{
    const int status = host_bundle_check_directory(o, name, path);

    if (status != CLI_OK || (!is_below(path, b->data) && !is_below(b->data, path)))
        return status;
    return report_usage(o->command,
                        "%s (%s) and data (%s) must not contain each other; choose "
                        "separate directories",
                        name, path, b->data);
}

/* A calendar can only repeat a period that divides an hour or a day. */
unsigned host_bundle_backup_minutes(const struct host_bundle *b)
{
    char *unit;
    const unsigned long count = strtoul(b->every, &unit, 10);

    if (b->every[0] == '\0') return 60;
    if (count == 0 || !isdigit((unsigned char) b->every[0])) return 0;
    if (strcmp(unit, "m") == 0 && 60 % count == 0) return (unsigned) count;
    return strcmp(unit, "h") == 0 && 24 % count == 0 ? 60 * (unsigned) count : 0;
}

bool host_bundle_uploads(const struct host_bundle *b)
{
    return b->upload[0] != '\0' && strcmp(b->upload, UPLOAD_OFF) != 0;
}

bool host_bundle_is_file_name(struct bytes name)
{
    for (size_t i = 0; i < name.len; i++) {
        if (!isalnum(name.ptr[i]) && memchr("._-", name.ptr[i], 3) == NULL) return false;
    }
    return name.len > 0 && name.len <= DIRECTORY_BYTES_MAX && name.ptr[0] != '.';
}

static bool take_file(struct host_bundle *b, struct bytes value)
{
    const struct bytes name = bytes_cut(&value, ':');
    struct buf content = { 0 };

    buf_reserve(&content, value.len + 1);
    const bool is_valid =
        host_bundle_is_file_name(name) && base64_read(value, content.ptr, &content.len);

    buf_put_bytes(&b->files, name);
    buf_put_bytes(&b->files, buf_bytes(&content));
    tls_wipe(&content);
    return is_valid;
}

/* Returns NULL, or a description of the mistake. */
static const char *take_setting(struct host_bundle *b, const struct setting *s,
                                struct bytes line)
{
    const struct {
        const char *key;
        char *value;
        bool is_for_server;
    } known[] = {
#define X(member, key, is_for_server) { key, b->member, is_for_server },
        HOST_BUNDLE_KEYS(X)
#undef X
    };
    bool is_for_server = true;

    if (strcmp(s->key, "file") == 0) return take_file(b, s->value) ? NULL : "is damaged";
    if (s->value.len >= HOST_BUNDLE_VALUE_MAX) return "is too long";
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) {
        if (strcmp(known[i].key, s->key) != 0) continue;
        snprintf(known[i].value, HOST_BUNDLE_VALUE_MAX, "%.*s", PRINTED(s->value));
        is_for_server = known[i].is_for_server;
    }
    if (is_for_server) buf_printf(&b->config, "%.*s\n", PRINTED(line));
    return NULL;
}

static int parse(const struct options *o, const char *name, struct bytes text,
                 struct host_bundle *b)
{
    struct settings each = settings_of(text);
    struct pem_part part;

    while (each.mistake == NULL && settings_next(&each))
        each.mistake = take_setting(b, &each.at, each.line);
    if (each.mistake != NULL) {
        return report_usage(o->command, "%s is not a valid bundle: line %u: %s %s", name,
                            each.reader.line, each.at.key, each.mistake);
    }
    for (struct pem_reader r = { .rest = text }; pem_next(&r, &part);) {
        if (part.label.ptr != NULL) buf_put_bytes_raw(&b->pem, part.source);
    }
    settings_peer(text, b->peer);
    if (b->backups[0] != '\0' &&
        (b->erase[0] != '\0' || (b->pem.len > 0 && strcmp(b->tls, HOST_PEM) == 0)))
        return CLI_OK;
    return report_usage(o->command,
                        "%s is not a complete bundle; pass the file HOST.bundle that "
                        "`tidelock deploy` wrote for this host",
                        name);
}

static int check_backup_settings(const struct options *o, const struct host_bundle *b)
{
    struct retention_rules rules = { 0 };

    if (b->keep[0] != '\0' && !retention_parse(b->keep, &rules))
        return report_usage(o->command, "backup-keep must be like 24h,14d,8w, not '%s'",
                            b->keep);
    if (host_bundle_backup_minutes(b) == 0) {
        return report_usage(
            o->command,
            "backup-every must divide an hour or a day, like 15m or 6h, not '%s'",
            b->every);
    }
    if (strlen(b->upload) >= OFFSITE_VALUE_MAX ||
        strlen(b->download) >= OFFSITE_VALUE_MAX || strlen(b->list) >= OFFSITE_VALUE_MAX)
        return report_usage(o->command,
                            "`upload`, `download` or `list` is too long: use a script");
    if (strcmp(b->upload, UPLOAD_OFF) == 0 ||
        ((b->upload[0] == '\0') == (b->download[0] == '\0') &&
         (b->upload[0] == '\0') == (b->list[0] == '\0')))
        return CLI_OK;
    return report_usage(o->command, "set all of `upload`, `download` and `list`, because a "
                                    "restore must find the uploaded backups");
}

int host_bundle_parse(const struct options *o, const char *name, struct bytes text,
                      struct host_bundle *b)
{
    int status = parse(o, name, text, b);

    if (status == CLI_OK) status = host_bundle_check_directory(o, "data", b->data);
    if (status == CLI_OK) status = check_beside_data(o, b, "backups", b->backups);
    if (status == CLI_OK && b->archive[0] != '\0')
        status = check_beside_data(o, b, "archive", b->archive);
    return status == CLI_OK ? check_backup_settings(o, b) : status;
}

void host_bundle_fini(struct host_bundle *b)
{
    buf_fini(&b->config);
    tls_wipe(&b->pem);
    tls_wipe(&b->files);
}
