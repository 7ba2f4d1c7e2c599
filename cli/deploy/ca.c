#include "cli/deploy/ca.h"

#include <stdio.h>

#include "cli/auth/cert.h"
#include "cli/auth/text_file.h"
#include "cli/common/report.h"
#include "cli/deploy/bundle.h"
#include "cli/deploy/pem_summary.h"
#include "cli/deploy/settings.h"
#include "core/base/os_file.h"
#include "core/tls/cert_generate.h"

#define NEXT_KEY "ca.key.next" /* exists until the other files are ready for the new CA */

static int read_file(const struct deploy_dir *d, const char *name, struct buf *text)
{
    return file_read_if_exists(d->o, path_of(d->path, name, "").text, text);
}

static void put_certificates(struct buf *out, struct bytes file)
{
    struct pem_part part;

    for (struct pem_reader r = { .rest = file }; pem_next(&r, &part);) {
        if (pem_is(&part, "CERTIFICATE")) buf_put_bytes_raw(out, part.source);
    }
}

/* Adds the CAs of the file `from` to the file `to`. */
static int trust(const struct deploy_dir *d, const char *from, const char *to)
{
    struct tls_trust_change change = { 0 };
    struct buf cas = { 0 }, old = { 0 };
    char why[TLS_WHY_MAX];
    int status = text_file_read(d->o, path_of(d->path, from, "").text, &cas);

    if (status == CLI_OK) status = read_file(d, to, &old);
    if (old.len == 0) {
        put_certificates(&change.content, buf_bytes(&cas));
    } else if (status == CLI_OK &&
               !tls_cert_trust((struct tls_text){ to, buf_bytes(&old) },
                               (struct tls_text){ from, buf_bytes(&cas) }, false, &change,
                               why)) {
        report_note(d->o->command, "%s", why);
        status = CLI_FAILED;
    }
    if (status == CLI_OK)
        status =
            file_store(d->o, path_of(d->path, to, "").text, buf_bytes(&change.content));
    tls_wipe(&change.content);
    tls_wipe(&cas);
    tls_wipe(&old);
    return status;
}

int ca_find_replacement(const struct deploy_dir *d, bool *is_under_way)
{
    struct buf access = { 0 }, retired = { 0 };
    int status =
        text_file_read(d->o, path_of(d->path, DEPLOY_ACCESS_FILE, "").text, &access);

    if (status == CLI_OK) status = read_file(d, DIRECTORY_RETIRED, &retired);
    const struct pem_summary trusted = pem_summarize(buf_bytes(&access));
    const struct pem_summary old = pem_summarize(buf_bytes(&retired));
    char one[TLS_FINGERPRINT_SIZE];

    for (struct bytes rest = bytes_str(old.roots); rest.len > 0;) {
        const struct bytes word = bytes_cut(&rest, ' ');

        snprintf(one, sizeof one, "%.*s", PRINTED(word));
        *is_under_way |= word_is_among(one, trusted.roots);
    }
    tls_wipe(&access);
    buf_fini(&retired);
    return status;
}

static int create_next(const struct deploy_dir *d)
{
    char cluster[TLS_CLUSTER_MAX + 1];
    struct buf common = { 0 }, key = { 0 }, certificate = { 0 };
    int status = read_file(d, DIRECTORY_COMMON, &common);
    const struct bytes name = settings_find(buf_bytes(&common), "cluster");

    if (status == CLI_OK && name.len == 0)
        status =
            report_usage(d->o->command, DIRECTORY_COMMON " lacks the setting `cluster`");
    if (status == CLI_OK) {
        snprintf(cluster, sizeof cluster, "%.*s", PRINTED(name));
        tls_make_ca(cluster, &key, &certificate);
        buf_put_bytes_raw(&key, buf_bytes(&certificate));
        status = file_store(d->o, path_of(d->path, NEXT_KEY, "").text, buf_bytes(&key));
    }
    tls_wipe(&key);
    buf_fini(&certificate);
    buf_fini(&common);
    return status;
}

static int switch_to_next(const struct deploy_dir *d)
{
    const struct file_path next = path_of(d->path, NEXT_KEY, "");
    int status = trust(d, NEXT_KEY, DEPLOY_ACCESS_FILE);

    if (status == CLI_OK &&
        (rename(next.text, path_of(d->path, CERT_CA_KEY, "").text) != 0 ||
         !os_sync_folder(d->path)))
        status = file_fail(d->o, "rename", next.text);
    return status;
}

static int publish_certificate(const struct deploy_dir *d)
{
    struct buf key = { 0 }, certificate = { 0 };
    int status = text_file_read(d->o, path_of(d->path, CERT_CA_KEY, "").text, &key);

    put_certificates(&certificate, buf_bytes(&key));
    if (status == CLI_OK)
        status =
            file_store(d->o, path_of(d->path, CERT_CA, "").text, buf_bytes(&certificate));
    tls_wipe(&key);
    buf_fini(&certificate);
    return status;
}

int ca_replace(const struct deploy_dir *d)
{
    const bool has_next = file_exists(path_of(d->path, NEXT_KEY, "").text);
    bool is_under_way = false;
    int status = ca_find_replacement(d, &is_under_way);

    if (status != CLI_OK) return status;
    if (is_under_way && !has_next) {
        report_note(
            d->o->command,
            "no further CA was created, because %s/" DEPLOY_ACCESS_FILE
            " still trusts the previous one. Finish that replacement, whose last step is "
            "`tidelock cert trust --only %s/ca.pem %s/" DEPLOY_ACCESS_FILE "`. If a key "
            "has leaked since it began, then run this command again",
            d->path, d->path, d->path);
        status = publish_certificate(d);
        return status == CLI_OK ? CLI_CONFLICT : status;
    }
    if (!has_next) status = create_next(d);
    /* It is the access file that shows the CAs in use, and the old key may be lost. */
    if (status == CLI_OK && !is_under_way)
        status = trust(d, DEPLOY_ACCESS_FILE, DIRECTORY_RETIRED);
    if (status == CLI_OK) status = switch_to_next(d);
    return status == CLI_OK ? publish_certificate(d) : status;
}
