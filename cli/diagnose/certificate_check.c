#include "cli/diagnose/certificate_check.h"

#include <stdlib.h>

#include "core/client/access_file.h"
#include "core/health/checks.h"
#include "core/tls/keys.h"

/* An unusable file has already made the connections fail, with a message of its own. */
static void check_source(struct findings *f, const struct tls_source *source)
{
    char why[TLS_WHY_MAX];
    struct tls_keys *keys = tls_keys_read(source, why);
    const int32_t days = keys == NULL ? TLS_DAYS_NEVER : tls_keys_days(keys);

    tls_keys_drop(keys);
    if (days > CHECK_CERT_WARN_DAYS) return;
    findings_add(f, days <= CHECK_CERT_BAD_DAYS ? FINDING_BAD : FINDING_WARN, "certificate",
                 "renew the certificate; clients load the new certificate on their next "
                 "connection, without a restart",
                 "this client's certificate in %s expires %s %d day%s", source->files,
                 days > 0 ? "in" : "within", days > 0 ? (int) days : 1,
                 days > 1 ? "s" : "");
}

static bool check_access_file(struct findings *f, const char *path)
{
    char why[ACCESS_FILE_WHY_MAX];
    struct access_file file;
    const bool has_pem = access_file_read(&file, path, why) && file.access.pem.len > 0;

    if (has_pem) {
        check_source(f, &(struct tls_source){
                            .files = path, .is_client = true, .text = file.access.pem });
    }
    access_file_wipe(&file);
    return has_pem;
}

void certificate_check(struct findings *f, const struct options *o)
{
    const char *path = access_file_path(NULL), *files = getenv("TIDELOCK_TLS");

    if (path != NULL && check_access_file(f, path)) return;
    /* On a server's socket, these files are the server's own, which it reports itself. */
    if (files == NULL || files[0] == '\0' || strncmp(o->servers, "unix:", 5) == 0) return;
    check_source(f, &(struct tls_source){ .files = files, .is_client = true });
}
