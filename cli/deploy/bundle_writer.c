#include "cli/deploy/bundle_writer.h"

#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/auth/cert.h"
#include "cli/auth/text_file.h"
#include "cli/common/clock.h"
#include "cli/common/report.h"
#include "cli/deploy/bundle.h"
#include "cli/deploy/pem_summary.h"
#include "cli/deploy/settings.h"
#include "core/base/errors.h"
#include "core/base/text.h"
#include "core/health/revisions.h"
#include "core/tls/base64.h"
#include "core/tls/cert_generate.h"
#include "core/tls/names.h"

enum { JOIN_BYTES_MAX = 500 }; /* what the server accepts */

/* --- settings --- */

static int read_settings(const struct deploy_dir *d, const char *name, const char *suffix,
                         struct buf *text)
{
    const struct file_path path = path_of(d->path, name, suffix);
    const int status = text_file_read(d->o, path.text, text);
    struct settings each = settings_of(buf_bytes(text));

    while (settings_next(&each)) continue;
    if (status != CLI_OK || each.mistake == NULL) return status;
    return report_usage(d->o->command, "%s, line %u: %s %s", path.text, each.reader.line,
                        each.at.key, each.mistake);
}

/* A replaced host that has been added again stays a member. */
static void put_replaced(struct buf *replaced, const struct deploy_dir *d, const char *host)
{
    struct buf all = { 0 }, listed = { 0 };

    (void) directory_put_setting(&all, d, host, "replaces");
    directory_put_peers(&listed, d);
    for (struct bytes rest = buf_bytes(&all); rest.len > 0;) {
        const struct bytes peer = text_trim(bytes_cut(&rest, ','));

        if (!item_is_among(peer, buf_bytes(&listed)))
            buf_printf(replaced, "%s%.*s", replaced->len > 0 ? ", " : "", PRINTED(peer));
    }
    buf_fini(&all);
    buf_fini(&listed);
}

static void put_if_it_fits(struct buf *join, const char *address)
{
    if (join->len + strlen(address) + 2 <= JOIN_BYTES_MAX)
        buf_printf(join, "%s%s", join->len > 0 ? ", " : "", address);
}

/* The hosts that a server replaces may be the only members yet. A server that is alone names itself,
 * which is never a way to create a cluster. */
static void put_join(struct buf *text, const struct deploy_dir *d, const char *host,
                     struct bytes replaced)
{
    char address[SERVER_TEXT_MAX];
    struct buf join = { 0 };
    struct server s;

    for (size_t i = 0; i < d->count; i++) {
        directory_client_of(d, d->hosts[i], address);
        if (strcmp(d->hosts[i], host) != 0) put_if_it_fits(&join, address);
    }
    while (replaced.len > 0 && server_parse(text_trim(bytes_cut(&replaced, ',')), &s)) {
        strcpy(s.port, SERVER_PORT_DEFAULT);
        put_if_it_fits(&join, server_text(&s, address));
    }
    directory_client_of(d, host, address);
    if (join.len == 0) put_if_it_fits(&join, address);
    buf_printf(text, "join = %.*s\n", PRINTED(buf_bytes(&join)));
    buf_fini(&join);
}

/* A wildcard address does not tell the cluster, or an erasing bundle, which server is meant. */
static void put_advertised_peer(struct buf *text, const struct deploy_dir *d,
                                const char *host)
{
    char known[SERVER_TEXT_MAX], set[SERVER_TEXT_MAX];

    directory_peer_of(d, host, known);
    settings_peer(buf_bytes(text), set);
    if (strcmp(known, set) != 0 &&
        settings_find(buf_bytes(text), "advertise-peer").len == 0)
        buf_printf(text, "advertise-peer = %s\n", known);
}

/* Later layers override earlier ones, and an empty value removes a setting. */
static void put_layers(struct buf *text, const struct buf *layers, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        for (struct settings each = settings_of(buf_bytes(&layers[i]));
             settings_next(&each);) {
            bool counts = each.at.value.len > 0;

            for (size_t later = i + 1; later < count; later++)
                counts &= settings_find(buf_bytes(&layers[later]), each.at.key).ptr == NULL;
            if (counts) buf_printf(text, "%.*s\n", PRINTED(each.line));
        }
    }
}

static int put_settings(struct buf *text, const struct deploy_dir *d, const char *host,
                        bool joins)
{
    enum { DEFAULTS, COMMON, OWN, DERIVED, LAYERS };
    struct buf layers[LAYERS] = { 0 }, replaced = { 0 };
    int status = read_settings(d, DIRECTORY_COMMON, "", &layers[COMMON]);

    if (status == CLI_OK) status = read_settings(d, host, ".conf", &layers[OWN]);
    host_put_defaults(&layers[DEFAULTS], host);
    put_replaced(&replaced, d, host);
    buf_printf(&layers[DERIVED], "replaces = %.*s\n", PRINTED(buf_bytes(&replaced)));
    if (joins || settings_find(buf_bytes(&layers[OWN]), "members").len == 0)
        put_join(&layers[DEFAULTS], d, host, buf_bytes(&replaced));
    put_layers(text, layers, LAYERS);
    put_advertised_peer(text, d, host);
    buf_fini(&replaced);
    for (size_t i = 0; i < LAYERS; i++) buf_fini(&layers[i]);
    return status;
}

/* --- files --- */

static int put_file(struct buf *text, const struct deploy_dir *d, const char *folder,
                    const char *name)
{
    struct buf content = { 0 };

    if (!host_bundle_is_file_name(bytes_str(name))) {
        return report_usage(
            d->o->command, "%s/%s: a file's name must consist of letters, digits and . _ -",
            folder, name);
    }
    const int status = text_file_read(d->o, path_of(folder, name, "").text, &content);

    buf_printf(text, "file = %s:", name);
    base64_put(text, buf_bytes(&content));
    buf_put_u8(text, '\n');
    tls_wipe(&content);
    return status;
}

static int put_files(struct buf *text, const struct deploy_dir *d)
{
    const struct file_path folder = path_of(d->path, "files", "");
    struct dirent **files;

    if (!file_exists(folder.text)) return CLI_OK;
    const int count = scandir(folder.text, &files, NULL, alphasort);
    int status = count < 0 ? file_fail(d->o, "read", folder.text) : CLI_OK;

    for (int i = 0; i < count; i++) {
        if (status == CLI_OK && files[i]->d_name[0] != '.')
            status = put_file(text, d, folder.text, files[i]->d_name);
        free(files[i]);
    }
    if (count >= 0) free(files);
    return status;
}

/* --- the certificate --- */

static int summarize(const struct deploy_dir *d, const char *name, struct pem_summary *s)
{
    struct buf text = { 0 };
    const int status = file_read_if_exists(d->o, path_of(d->path, name, "").text, &text);

    *s = pem_summarize(buf_bytes(&text));
    tls_wipe(&text);
    return status;
}

/* If the CA was replaced by hand, the directory may still have the old key. */
static int read_ca(const struct deploy_dir *d, struct pem_summary *ca)
{
    struct pem_summary trusted;
    int status = summarize(d, CERT_CA_KEY, ca);

    if (status == CLI_OK) status = summarize(d, DEPLOY_ACCESS_FILE, &trusted);
    if (status != CLI_OK || trusted.roots[0] == '\0' ||
        first_word_missing(ca->roots, trusted.roots, "").len == 0)
        return status;
    report_note(
        d->o->command,
        "%s/" DEPLOY_ACCESS_FILE " does not trust the CA in %s/" CERT_CA_KEY
        ". Put the cluster's current ca.key and ca.pem into the directory, or, if "
        "that CA is right, run `tidelock cert trust %s/ca.pem %s/" DEPLOY_ACCESS_FILE "`",
        d->path, d->path, d->path, d->path);
    return CLI_CONFLICT;
}

static int issue(struct buf *text, const struct deploy_dir *d, const char *host,
                 struct bytes names)
{
    char why[TLS_WHY_MAX];
    struct buf all = { 0 };
    int status = CLI_OK;

    buf_put_text(&all, host);
    for (struct bytes rest = names; rest.len > 0 && status == CLI_OK;) {
        const struct bytes name = text_trim(bytes_cut(&rest, ','));
        const enum tls_name_kind kind = tls_name_kind_of(name);

        buf_printf(&all, ",%.*s", PRINTED(name));
        if (kind == TLS_NAME_DNS || kind == TLS_NAME_IP) continue;
        status =
            report_usage(d->o->command, "names: '%.*s' is not a DNS name or an IP address",
                         PRINTED(name));
    }
    buf_put_u8(&all, '\0');
    if (status == CLI_OK && !tls_issue_server(path_of(d->path, CERT_CA_KEY, "").text,
                                              (const char *) all.ptr, text, why))
        status = report_error(d->o->command, ERR_CONFIG, why);
    buf_fini(&all);
    return status;
}

static int put_certificate(struct buf *text, const struct deploy_dir *d, const char *host,
                           const struct pem_summary *ca)
{
    struct buf old = { 0 }, pem = { 0 };
    struct pem_part part;
    int status = file_read_if_exists(d->o, path_of(d->path, host, ".bundle").text, &old);
    const struct bytes names = settings_find(buf_bytes(text), "names");
    const struct pem_summary had = pem_summarize(buf_bytes(&old));

    if (had.issuer[0] != '\0' &&
        (ca->roots[0] == '\0' || word_is_among(had.issuer, ca->roots)) &&
        bytes_equal(names, settings_find(buf_bytes(&old), "names"))) {
        for (struct pem_reader r = { .rest = buf_bytes(&old) }; pem_next(&r, &part);) {
            if (part.label.ptr != NULL) buf_put_bytes_raw(&pem, part.source);
        }
    } else if (status == CLI_OK) {
        status = issue(&pem, d, host, names);
    }
    buf_put_u8(text, '\n');
    buf_put_bytes_raw(text, buf_bytes(&pem));
    tls_wipe(&old);
    tls_wipe(&pem);
    return status;
}

/* --- bundles --- */

/* Without these settings, host_bundle_parse() would take the text for a damaged bundle. */
static int check_required(const struct deploy_dir *d, const char *host, struct bytes text)
{
    const bool has_tls = bytes_equal(settings_find(text, "tls"), BYTES_LIT(HOST_PEM));

    if (has_tls && settings_find(text, "backups").len > 0) return CLI_OK;
    return report_usage(
        d->o->command,
        "`deploy` needs the setting `%s`; correct %s/" DIRECTORY_COMMON " or %s/%s.conf",
        has_tls ? "backups = DIR" : "tls = " HOST_PEM, d->path, d->path, host);
}

static int check_bundle(const struct deploy_dir *d, const char *host, struct bytes text)
{
    struct host_bundle *b = mem_zalloc(sizeof *b);
    const int status =
        host_bundle_parse(d->o, path_of(d->path, host, ".bundle").text, text, b);

    host_bundle_fini(b);
    free(b);
    return status;
}

static int put_bundle(struct buf *text, const struct deploy_dir *d, const char *host,
                      const struct bundle_extras *extras)
{
    struct pem_summary ca, retired;
    int status = read_ca(d, &ca);

    if (status == CLI_OK) status = put_settings(text, d, host, false);
    if (status == CLI_OK) status = check_required(d, host, buf_bytes(text));
    if (extras != NULL) {
        buf_put_bytes_raw(text, strcmp(host, extras->first_host) == 0 ? extras->of_first
                                                                      : extras->of_others);
    }
    if (status == CLI_OK) status = summarize(d, DIRECTORY_RETIRED, &retired);
    if (status == CLI_OK && retired.roots[0] != '\0')
        buf_printf(text, "retired-cas = %s\n", retired.roots);
    if (status == CLI_OK) status = put_files(text, d);
    if (status == CLI_OK) status = put_certificate(text, d, host, &ca);
    return status == CLI_OK ? check_bundle(d, host, buf_bytes(text)) : status;
}

/* Omits what matters only until the server is a member, so adding a host outdates no other. */
static void put_description(struct buf *text, struct bytes bundle)
{
    struct pem_part part;

    for (struct settings each = settings_of(bundle); settings_next(&each);) {
        if (!word_is_among(each.at.key,
                           MEMBERSHIP_KEYS " administrator replaces revision revisions") &&
            strncmp(each.at.key, "rebuild", strlen("rebuild")) != 0)
            buf_printf(text, "%.*s\n", PRINTED(each.line));
    }
    for (struct pem_reader r = { .rest = bundle }; pem_next(&r, &part);) {
        if (part.label.ptr != NULL) buf_put_bytes_raw(text, part.source);
    }
}

/* Revisions follow the clock, so that they also rise if the earlier bundles were deleted. */
static uint64_t revision_for(const struct deploy_dir *d, const char *host,
                             struct bytes bundle)
{
    struct buf old = { 0 }, before = { 0 }, after = { 0 };

    (void) file_read_if_exists(d->o, path_of(d->path, host, ".bundle").text, &old);
    put_description(&before, buf_bytes(&old));
    put_description(&after, bundle);
    const struct bytes all = settings_find(buf_bytes(&old), "revisions");
    const uint64_t next = revisions_newest(all, BYTES_LIT("")) + 1, now_ms = clock_utc_ms();
    uint64_t revision = revisions_newest(all, bytes_str(host));

    if (revision == 0 || !bytes_equal(buf_bytes(&before), buf_bytes(&after)))
        revision = next > now_ms ? next : now_ms;
    tls_wipe(&old);
    tls_wipe(&before);
    tls_wipe(&after);
    return revision;
}

static int store_bundle(const struct deploy_dir *d, const char *host,
                        struct bytes revisions, struct bytes bundle)
{
    struct buf text = { 0 };

    buf_printf(
        &text,
        "# Tidelock bundle. Keep it secret: it gives full access to the cluster.\n"
        "# `tidelock deploy` overwrites it. Change cluster.conf or HOST.conf instead.\n"
        "revision = %s=%" PRIu64 "\nrevisions = %.*s\n",
        host, revisions_newest(revisions, bytes_str(host)), PRINTED(revisions));
    buf_put_bytes_raw(&text, bundle);
    const int status =
        file_store(d->o, path_of(d->path, host, ".bundle").text, buf_bytes(&text));

    tls_wipe(&text);
    return status;
}

int bundle_write_all(const struct deploy_dir *d, const struct bundle_extras *extras)
{
    struct buf texts[DIRECTORY_HOSTS_MAX] = { 0 }, revisions = { 0 };
    int status = CLI_OK;

    for (size_t i = 0; i < d->count && status == CLI_OK; i++) {
        status = put_bundle(&texts[i], d, d->hosts[i], extras);
        buf_printf(&revisions, "%s%s=%" PRIu64, i > 0 ? " " : "", d->hosts[i],
                   revision_for(d, d->hosts[i], buf_bytes(&texts[i])));
    }
    for (size_t i = 0; i < d->count; i++) {
        if (status == CLI_OK)
            status =
                store_bundle(d, d->hosts[i], buf_bytes(&revisions), buf_bytes(&texts[i]));
        tls_wipe(&texts[i]);
    }
    buf_fini(&revisions);
    return status;
}

/* It has no secret, because the host may no longer be trusted. */
int bundle_write_eraser(const struct deploy_dir *d, const char *host)
{
    struct buf all = { 0 }, text = { 0 };
    int status = put_settings(&all, d, host, true);

    buf_put_text(&text,
                 "# Tidelock bundle. Installing it erases a removed host.\nerase = yes\n");
    for (struct settings each = settings_of(buf_bytes(&all)); settings_next(&each);) {
        if (word_is_among(each.at.key,
                          "host peer advertise-peer join data backups archive"))
            buf_printf(&text, "%.*s\n", PRINTED(each.line));
    }
    if (status == CLI_OK)
        status = file_store(d->o, path_of(d->path, host, ".bundle").text, buf_bytes(&text));
    tls_wipe(&all);
    buf_fini(&text);
    return status;
}

int bundle_update_eraser(const struct deploy_dir *d, const char *host)
{
    const struct file_path path = path_of(d->path, host, ".bundle");
    struct buf old = { 0 }, text = { 0 };
    int status = text_file_read(d->o, path.text, &old);

    for (struct bytes rest = buf_bytes(&old); rest.len > 0;) {
        const struct bytes line = text_line(&rest);

        if (bytes_begin_with(line, BYTES_LIT("join =")))
            put_join(&text, d, host, BYTES_LIT(""));
        else buf_printf(&text, "%.*s\n", PRINTED(line));
    }
    if (status == CLI_OK && settings_find(buf_bytes(&old), "erase").len > 0)
        status = file_store(d->o, path.text, buf_bytes(&text));
    tls_wipe(&old);
    tls_wipe(&text);
    return status;
}
