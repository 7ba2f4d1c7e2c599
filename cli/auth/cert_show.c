/* cert_show.c -- `tidelock cert show`: lists the certificates in files, or those that the
 * running servers use. */
#include <stdio.h>

#include "cli/auth/text_file.h"
#include "cli/commands.h"
#include "cli/common/broadcast.h"
#include "cli/common/fields.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "core/base/escape.h"
#include "core/tls/cert_file.h"
#include "core/tls/cert_generate.h"

struct cert_listing {
    const struct options *o;
    struct buf text;
    const char *source; /* a file's name, or "server N" */
    unsigned lines;     /* printed for this source */
    uint64_t servers, members;
    int status;
};

static const char *const role_names[] = { [TLS_CERT_LEAF] = "certificate",
                                          [TLS_CERT_INTERMEDIATE] = "intermediate CA",
                                          [TLS_CERT_ROOT] = "root CA" };

static void put_plain(struct buf *out, const struct tls_cert_info *c)
{
    struct report_time expiry = { "never" };

    if (c->expiry_s != INT64_MAX) expiry = report_time((uint64_t) c->expiry_s * 1000);
    buf_printf(out, "  %-15s  %.8s  issuer %-8.8s  expires %-10.10s  %-9s  ",
               role_names[c->role], c->fingerprint,
               c->issuer[0] == '\0' ? "unknown" : c->issuer, expiry.text, c->key);
    escape_put(out, c->subject);
    for (struct reader r = reader_of(c->names); reader_left(&r) > 0;) {
        buf_put_text(out, "  ");
        escape_put(out, read_bytes(&r, c->names.len));
    }
    buf_put_u8(out, '\n');
}

static void put_json(struct buf *out, const char *source, const struct tls_cert_info *c)
{
    buf_put_text(out, "{\"source\":");
    json_put_bytes(out, bytes_str(source));
    buf_printf(out, ",\"role\":\"%s\",\"fingerprint\":\"%s\",\"key\":\"%s\",\"issuer\":",
               role_names[c->role], c->fingerprint, c->key);
    if (c->issuer[0] == '\0') buf_put_text(out, "null");
    else json_put_string(out, bytes_str(c->issuer));
    if (c->expiry_s == INT64_MAX) buf_put_text(out, ",\"expires_ms\":null");
    else buf_printf(out, ",\"expires_ms\":%lld", (long long) c->expiry_s * 1000);
    buf_put_text(out, ",\"subject\":");
    json_put_bytes(out, c->subject);
    buf_put_text(out, ",\"names\":[");
    for (struct reader r = reader_of(c->names); reader_left(&r) > 0;) {
        json_put_bytes(out, read_bytes(&r, c->names.len));
        if (reader_left(&r) > 0) buf_put_u8(out, ',');
    }
    buf_put_text(out, "]}\n");
}

static void put_certificate(void *ctx, const struct tls_cert_info *c)
{
    struct cert_listing *l = ctx;

    if (l->o->json) {
        put_json(&l->text, l->source, c);
        return;
    }
    if (l->lines++ == 0) {
        escape_put(&l->text, bytes_str(l->source));
        buf_put_u8(&l->text, '\n');
    }
    put_plain(&l->text, c);
}

static void put_source(struct cert_listing *l, const char *source, struct bytes content)
{
    char why[TLS_WHY_MAX];

    l->source = source;
    l->lines = 0;
    if (!tls_cert_each((struct tls_text){ source, content }, put_certificate, l, why)) {
        report_note(l->o->command, "%s", why);
        l->status = CLI_FAILED;
    }
    l->source = NULL;
}

static void put_file(struct cert_listing *l, const char *path)
{
    struct buf content = { 0 };
    const int status = text_file_read(l->o, path, &content);

    if (status == CLI_OK) put_source(l, path, buf_bytes(&content));
    else l->status = status;
    tls_wipe(&content);
}

static void put_server(void *ctx, const msgpack_object *result)
{
    struct cert_listing *l = ctx;
    const uint64_t members = field_uint(result, "members");
    struct buf pem = { 0 };
    char source[32];

    l->servers++;
    if (members > l->members) l->members = members;
    snprintf(source, sizeof source, "server %u", (unsigned) field_uint(result, "node"));
    buf_put_bytes_raw(&pem, field_bytes(result, "certificate"));
    buf_put_bytes_raw(&pem, field_bytes(result, "ca"));
    if (pem.len > 0) {
        put_source(l, source, buf_bytes(&pem));
    } else {
        report_note(l->o->command, "%s does not use TLS", source);
        l->status = CLI_FAILED;
    }
    buf_fini(&pem);
}

/* A server that is missing from the list may still trust an old CA. */
static void put_servers(struct cert_listing *l)
{
    const int status = broadcast_request(l->o, METHOD_CERTIFICATES, put_server, l);

    if (status != CLI_OK) {
        l->status = status;
    } else if (l->servers < l->members) {
        report_note(
            l->o->command,
            "only %u of %u servers are listed: run `tidelock status` to see why the "
            "others are missing",
            (unsigned) l->servers, (unsigned) l->members);
        l->status = CLI_FAILED;
    }
}

int command_cert_show(const struct options *o)
{
    struct cert_listing l = { .o = o };

    if (o->words_count == 0) put_servers(&l);
    for (size_t i = 0; i < o->words_count; i++) put_file(&l, o->words[i]);
    const int status = report_print(o->command, &l.text);

    return l.status != CLI_OK ? l.status : status;
}
