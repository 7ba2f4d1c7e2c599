#include "core/tls/cert_file.h"

#include <openssl/x509v3.h>
#include <stdio.h>

#include "core/base/check.h"
#include "core/tls/bundle.h"
#include "core/tls/inside.h"

/* --- listing --- */

static void take_fingerprint(const X509 *x, char text[TLS_FINGERPRINT_SIZE])
{
    uint8_t digest[EVP_MAX_MD_SIZE];
    unsigned len = 0;

    CHECK(X509_digest(x, EVP_sha256(), digest, &len) == 1 &&
          2 * len < TLS_FINGERPRINT_SIZE);
    for (unsigned i = 0; i < len; i++) snprintf(text + 2 * i, 3, "%02x", digest[i]);
}

static void take_key_type(const X509 *x, char *text, size_t size)
{
    const EVP_PKEY *key = X509_get0_pubkey(x);
    const char *type = key == NULL ? NULL : EVP_PKEY_get0_type_name(key);

    if (type == NULL) {
        snprintf(text, size, "unknown");
    } else if (EVP_PKEY_is_a(key, "EC")) {
        snprintf(text, size, "ECDSA-%d", EVP_PKEY_get_bits(key));
    } else if (EVP_PKEY_is_a(key, "RSA")) {
        snprintf(text, size, "RSA-%d", EVP_PKEY_get_bits(key));
    } else {
        snprintf(text, size, "%s", type);
    }
}

static bool put_name(void *ctx, enum tls_name_kind kind, struct bytes name)
{
    (void) kind;
    buf_put_bytes(ctx, name);
    return false;
}

static void take_issuer(const struct tls_bundle *b, X509 *x, struct tls_cert_info *info)
{
    STACK_OF(X509) *chain = bundle_chain(b, x);

    if (sk_X509_num(chain) > 1) take_fingerprint(sk_X509_value(chain, 1), info->issuer);
    if (certificate_is_root(x)) take_fingerprint(x, info->issuer);
    sk_X509_free(chain);
}

static void describe(const struct tls_bundle *b, X509 *x, tls_cert_fn fn, void *ctx)
{
    struct tls_cert_info info = { .role = certificate_is_root(x) ? TLS_CERT_ROOT
                                          : certificate_is_ca(x) ? TLS_CERT_INTERMEDIATE
                                                                 : TLS_CERT_LEAF,
                                  .expiry_s = certificate_expiry_s(x) };
    BIO *subject = BIO_new(BIO_s_mem());
    struct buf names = { 0 };
    char *text = NULL;

    CHECK(subject != NULL);
    (void) X509_NAME_print_ex(subject, X509_get_subject_name(x), 0,
                              XN_FLAG_RFC2253 & ~(unsigned long) ASN1_STRFLGS_ESC_MSB);
    const long len = BIO_get_mem_data(subject, &text);

    info.subject = len > 0 ? bytes_of(text, (size_t) len) : BYTES_LIT("");
    (void) certificate_any_name(x, put_name, &names);
    info.names = buf_bytes(&names);
    take_fingerprint(x, info.fingerprint);
    take_issuer(b, x, &info);
    take_key_type(x, info.key, sizeof info.key);
    fn(ctx, &info);
    buf_fini(&names);
    BIO_free(subject);
}

bool tls_cert_each(struct tls_text file, tls_cert_fn fn, void *ctx, char why[TLS_WHY_MAX])
{
    struct tls_bundle b;

    bundle_init(&b, why);
    const bool valid = bundle_read_text(&b, file.name, file.content) &&
                       (sk_X509_num(b.certificates) > 0 ||
                        bundle_fail(&b, file.name, "the file contains no certificate"));

    for (int i = 0; valid && i < sk_X509_num(b.certificates); i++) {
        describe(&b, sk_X509_value(b.certificates, i), fn, ctx);
    }
    bundle_fini(&b);
    return valid;
}

/* --- changing the trusted CAs --- */

struct edit {
    struct tls_text text;
    struct tls_bundle file, cas;
    STACK_OF(X509) * kept; /* borrowed from `file`; NULL: all are kept */
    struct tls_trust_change *change;
};

static bool read_cas(struct tls_bundle *b, struct tls_text cas)
{
    if (!bundle_read_text(b, cas.name, cas.content)) return false;
    for (int i = sk_X509_num(b->certificates) - 1; i >= 0; i--) {
        if (certificate_is_ca(sk_X509_value(b->certificates, i))) continue;
        X509_free(sk_X509_delete(b->certificates, i));
    }
    return sk_X509_num(b->certificates) > 0 ||
           bundle_fail(b, cas.name, "the file contains no CA certificate");
}

/* Whether `x` is one of the CAs, or was issued directly by one of them. */
static bool is_covered(const struct tls_bundle *cas, X509 *x)
{
    STACK_OF(X509) *chain = bundle_chain(cas, x);
    const bool has_issuer = sk_X509_num(chain) > 1;

    sk_X509_free(chain);
    return has_issuer || certificate_is_in(cas->certificates, x);
}

static bool keep_own_chain(struct edit *e, X509 *own)
{
    e->kept = bundle_chain(&e->file, own);
    for (int i = 0; i < sk_X509_num(e->kept); i++) {
        if (!is_covered(&e->cas, sk_X509_value(e->kept, i))) continue;
        while (sk_X509_num(e->kept) > i + 1) (void) sk_X509_pop(e->kept);
        return true;
    }
    return bundle_fail(&e->file, e->text.name,
                       "cannot remove the old CA, because it issued the certificate that "
                       "this file still uses: first replace that certificate with one from "
                       "the new CA");
}

/* Without its key, a certificate may be this side's own or a trusted one. */
static bool choose_kept(struct edit *e)
{
    X509 *own = bundle_own(&e->file);

    if (own != NULL) return keep_own_chain(e, own);
    for (int i = 0; i < sk_X509_num(e->file.certificates); i++) {
        if (certificate_is_ca(sk_X509_value(e->file.certificates, i))) continue;
        return bundle_fail(
            &e->file, e->text.name,
            "the file has no private key, so it must contain only CA certificates: remove "
            "the other certificates");
    }
    e->kept = sk_X509_new_null();
    CHECK(e->kept != NULL);
    return true;
}

static bool is_kept(const struct edit *e, const struct pem_part *part)
{
    if (e->kept == NULL || !pem_is(part, "CERTIFICATE")) return true;
    X509 *x = certificate_decode(part);

    CHECK(x != NULL); /* bundle_read_text() has decoded it before */
    const bool kept =
        certificate_is_in(e->kept, x) || certificate_is_in(e->cas.certificates, x);

    X509_free(x);
    return kept;
}

static void end_line(struct buf *out)
{
    if (out->len > 0 && out->ptr[out->len - 1] != '\n' && out->ptr[out->len - 1] != '\r') {
        buf_put_u8(out, '\n');
    }
}

static void put_content(struct edit *e)
{
    struct pem_reader r = { .rest = e->text.content };
    struct buf *out = &e->change->content;
    struct pem_part part;

    while (pem_next(&r, &part)) {
        if (is_kept(e, &part)) buf_put_bytes_raw(out, part.source);
        else e->change->removed++;
    }
    for (int i = 0; i < sk_X509_num(e->cas.certificates); i++) {
        X509 *ca = sk_X509_value(e->cas.certificates, i);

        if (certificate_is_in(e->file.certificates, ca)) continue;
        CHECK(X509_up_ref(ca) == 1 && sk_X509_push(e->file.certificates, ca) > 0);
        end_line(out);
        certificate_put_pem(ca, out);
        e->change->added++;
    }
}

/* An access file of a cluster without TLS has settings but no block yet. */
static bool has_only_text(struct bytes content)
{
    struct pem_reader r = { .rest = content };
    struct pem_part part;

    while (pem_next(&r, &part)) {
        if (part.label.ptr != NULL) return false;
    }
    return r.mistake == NULL && pem_wrong_format(content) == NULL;
}

bool tls_cert_trust(struct tls_text file, struct tls_text cas, bool only,
                    struct tls_trust_change *change, char why[TLS_WHY_MAX])
{
    struct edit e = { .text = file, .change = change };

    *change = (struct tls_trust_change){ 0 };
    bundle_init(&e.file, why);
    bundle_init(&e.cas, why);
    const bool valid = read_cas(&e.cas, cas) &&
                       (has_only_text(file.content) ||
                        bundle_read_text(&e.file, file.name, file.content)) &&
                       (!only || choose_kept(&e));

    if (valid) put_content(&e);
    sk_X509_free(e.kept);
    bundle_fini(&e.file);
    bundle_fini(&e.cas);
    return valid;
}
