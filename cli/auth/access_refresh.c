/* access_refresh.c -- `tidelock access refresh`: writes the cluster's current addresses and
 * CAs into access files.
 *
 * Each file is refreshed over a connection that uses its own credentials, so a file never
 * receives the CA of another cluster. */
#include <stdlib.h>

#include "cli/auth/access_file.h"
#include "cli/auth/text_file.h"
#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/credentials.h"
#include "cli/common/fields.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "core/base/errors.h"
#include "core/base/escape.h"
#include "core/base/pem.h"
#include "core/base/setting.h"
#include "core/client/access_file.h"
#include "core/tls/cert_file.h"
#include "core/tls/cert_generate.h"

struct refresh {
    const char *path;
    struct access_file old;
    struct servers servers;
    struct buf ca;
    struct tls_trust_change trust;
    struct buf content;
};

/* --- the request --- */

static void on_certificates(void *ctx, const msgpack_object *result)
{
    struct refresh *r = ctx;

    buf_put_bytes_raw(&r->ca, field_bytes(result, "ca"));
}

static int ask_cluster(const struct options *given, struct refresh *r)
{
    struct options o = *given;
    struct client_request request = { .method = METHOD_CERTIFICATES };
    struct remote remote;

    o.given |= FLAG_BIT(ACCESS);
    o.text[FLAG_ACCESS] = r->path;
    credentials_take(&o);
    int code = remote_open(&remote, &o, 0);

    if (code != 0) return ask_fail(&o, code, remote.message);
    code = remote_ask(&remote, &request, o.timeout_ms, on_certificates, r);
    const int status = code == 0 ? CLI_OK : ask_fail(&o, code, remote.message);

    servers_add_learnt(&r->servers, &remote.connection.dial.learnt);
    remote_close(&remote);
    if (r->servers.count == 0) r->servers = r->old.access.servers;
    return status;
}

/* --- the new content --- */

static bool is_servers_line(const struct pem_part *part)
{
    struct setting s;

    return part->label.ptr == NULL && setting_read(part->text, &s) == NULL &&
           strcmp(s.key, "servers") == 0;
}

/* The new line replaces the old one, or else precedes the first block. */
static void put_content(struct refresh *r)
{
    struct pem_reader reader = { .rest = buf_bytes(&r->trust.content) };
    struct pem_part part;
    bool written = false;

    while (pem_next(&reader, &part)) {
        if (!written && (is_servers_line(&part) || part.label.ptr != NULL)) {
            user_access_put_servers(&r->content, &r->servers);
            written = true;
        }
        if (!is_servers_line(&part)) buf_put_bytes_raw(&r->content, part.source);
    }
}

static int rewrite(const struct options *o, struct refresh *r)
{
    const struct tls_text file = { r->path, buf_bytes(&r->old.text) };
    const struct tls_text cas = { "the server's response", buf_bytes(&r->ca) };
    char why[TLS_WHY_MAX] = "the server does not use TLS; configure the `tls` setting on "
                            "the servers first";

    if (r->ca.len == 0 || !tls_cert_trust(file, cas, true, &r->trust, why)) {
        report_note(o->command, "%s", why);
        return CLI_FAILED;
    }
    put_content(r);
    if (r->content.len > ACCESS_BYTES_MAX) {
        report_note(o->command,
                    "%s would exceed the size limit of an access file: remove unused CA "
                    "certificates from the servers' `tls` files",
                    r->path);
        return CLI_FAILED;
    }
    if (bytes_equal(buf_bytes(&r->content), file.content)) return CLI_OK;
    return text_file_replace(o, r->path, buf_bytes(&r->content));
}

/* --- the command --- */

static void put_result(struct buf *out, const struct refresh *r, bool json)
{
    char text[SERVER_TEXT_MAX];

    if (json) buf_put_text(out, "{\"file\":");
    (json ? json_put_bytes : escape_put)(out, bytes_str(r->path));
    buf_put_text(out, json ? ",\"servers\":[" : ": servers ");
    for (size_t i = 0; i < r->servers.count; i++) {
        if (i > 0) buf_put_u8(out, ',');
        server_text(&r->servers.at[i], text);
        (json ? json_put_bytes : escape_put)(out, bytes_str(text));
    }
    if (json) {
        buf_printf(out, "],\"added\":%u,\"removed\":%u}\n", r->trust.added,
                   r->trust.removed);
    } else {
        buf_printf(out, "; %u CA%s added, %u removed\n", r->trust.added,
                   r->trust.added == 1 ? "" : "s", r->trust.removed);
    }
}

static int refresh(const struct options *o, const char *path, struct buf *out)
{
    struct refresh *r = mem_zalloc(sizeof *r);
    char why[ACCESS_FILE_WHY_MAX];
    int status = access_file_read(&r->old, path, why)
                     ? CLI_OK
                     : report_error(o->command, ERR_CONFIG, why);

    r->path = path;
    if (status == CLI_OK) status = ask_cluster(o, r);
    if (status == CLI_OK) status = rewrite(o, r);
    if (status == CLI_OK) put_result(out, r, o->json);
    access_file_wipe(&r->old);
    tls_wipe(&r->trust.content);
    tls_wipe(&r->content);
    buf_fini(&r->ca);
    free(r);
    return status;
}

/* A file whose key was revoked does not keep the other files from being refreshed. */
int command_access_refresh(const struct options *o)
{
    struct buf text = { 0 };
    int status = CLI_OK;

    for (size_t i = 0; i < o->words_count; i++) {
        const int result = refresh(o, o->words[i], &text);

        if (result == CLI_OK) continue;
        report_note(o->command, "the access file %s was not updated", o->words[i]);
        status = result;
    }
    const int written = report_write(o->command, buf_bytes(&text));

    buf_fini(&text);
    return status != CLI_OK ? status : written;
}
