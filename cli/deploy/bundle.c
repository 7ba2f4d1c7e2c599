#include "cli/deploy/bundle.h"

#include <ctype.h>
#include <stdio.h>

#include "cli/auth/text_file.h"
#include "cli/common/report.h"
#include "core/base/pem.h"
#include "core/base/setting.h"
#include "core/tls/cert_generate.h"

enum { DIRECTORY_BYTES_MAX = 200 };

static bool is_below(const char *path, const char *top)
{
    const size_t len = strlen(top);

    return strncmp(path, top, len) == 0 && (path[len] == '/' || path[len] == '\0');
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

/* Copies the setting if the installer needs it. Returns true if the server needs it. */
static bool take_setting(struct host_bundle *b, const struct setting *s)
{
    const struct {
        const char *key;
        char *value;
        bool is_for_server;
    } known[] = {
        { "host", b->host, false },      { "backups", b->backups, false },
        { "shared", b->shared, false },  { "administrator", b->administrator, false },
        { "data", b->data, true },       { "archive", b->archive, true },
        { "members", b->members, true }, { "tls", b->tls, true },
    };

    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) {
        if (strcmp(known[i].key, s->key) != 0) continue;
        snprintf(known[i].value, HOST_BUNDLE_VALUE_MAX, "%.*s", PRINTED(s->value));
        return known[i].is_for_server;
    }
    return true;
}

/* Returns NULL, or a description of the mistake. */
static const char *take_part(struct host_bundle *b, const struct pem_part *part)
{
    struct setting s;

    if (part->label.ptr != NULL) {
        buf_put_bytes_raw(&b->pem, part->source);
        return NULL;
    }
    if (setting_read(part->text, &s) != NULL) return "expected `key = value`";
    if (s.value.ptr != NULL && take_setting(b, &s))
        buf_printf(&b->config, "%.*s\n", PRINTED(part->text));
    return NULL;
}

static int parse(const struct options *o, const char *path, struct bytes text,
                 struct host_bundle *b)
{
    struct pem_reader reader = { .rest = text };
    struct pem_part part;
    const char *mistake = NULL;

    buf_put_text(&b->config, "# Written by `tidelock deploy install`. `tidelockd --help` "
                             "lists all keys.\n");
    while (mistake == NULL && pem_next(&reader, &part)) mistake = take_part(b, &part);
    if (mistake == NULL) mistake = reader.mistake;
    if (mistake != NULL) {
        return report_usage(o->command, "%s is not a valid bundle: line %u: %s", path,
                            reader.line, mistake);
    }
    if (b->pem.len > 0 && b->backups[0] != '\0' && strcmp(b->tls, DEPLOY_PEM) == 0)
        return CLI_OK;
    return report_usage(o->command,
                        "%s is not a complete bundle; pass the file HOST.bundle that "
                        "`tidelock deploy new` wrote for this host",
                        path);
}

int host_bundle_read(const struct options *o, const char *path, struct host_bundle *b)
{
    struct buf text = { 0 };
    int status = text_file_read(o, path, &text);

    if (status == CLI_OK) status = parse(o, path, buf_bytes(&text), b);
    if (status == CLI_OK) status = host_bundle_check_directory(o, "data", b->data);
    if (status == CLI_OK) status = host_bundle_check_directory(o, "backups", b->backups);
    if (status == CLI_OK && b->archive[0] != '\0')
        status = host_bundle_check_directory(o, "archive", b->archive);
    tls_wipe(&text);
    return status;
}

void host_bundle_fini(struct host_bundle *b)
{
    buf_fini(&b->config);
    tls_wipe(&b->pem);
}
