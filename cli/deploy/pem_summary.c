#include "cli/deploy/pem_summary.h"

#include <stdio.h>

#include "cli/common/report.h"
#include "cli/deploy/settings.h"

static void append(char list[PEM_SUMMARY_TEXT_MAX], struct bytes word)
{
    const size_t len = strlen(list);

    snprintf(list + len, PEM_SUMMARY_TEXT_MAX - len, "%s%.*s", len > 0 ? " " : "",
             PRINTED(word));
}

static void take_certificate(void *ctx, const struct tls_cert_info *info)
{
    struct pem_summary *s = ctx;

    if (info->role == TLS_CERT_ROOT) append(s->roots, bytes_str(info->fingerprint));
    if (info->role != TLS_CERT_LEAF) return;
    memcpy(s->issuer, info->issuer, sizeof s->issuer);
    for (struct reader r = reader_of(info->names); reader_left(&r) > 0 && !r.bad;)
        append(s->names, read_bytes(&r, SIZE_MAX));
}

struct pem_summary pem_summarize(struct bytes file)
{
    struct pem_summary s = { 0 };
    char why[TLS_WHY_MAX];

    if (file.len > 0 &&
        tls_cert_each((struct tls_text){ "", file }, take_certificate, &s, why))
        return s;
    return (struct pem_summary){ 0 };
}

struct bytes first_word_missing(const char *words, const char *list, const char *other_list)
{
    char text[PEM_SUMMARY_TEXT_MAX];

    for (struct bytes rest = bytes_str(words); rest.len > 0;) {
        const struct bytes word = bytes_cut(&rest, ' ');

        snprintf(text, sizeof text, "%.*s", PRINTED(word));
        if (!word_is_among(text, list) && !word_is_among(text, other_list)) return word;
    }
    return (struct bytes){ 0 };
}
