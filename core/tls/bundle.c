#include "core/tls/bundle.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/os_file.h"
#include "core/base/os_input.h"
#include "core/base/text.h"
#include "core/tls/base64.h"
#include "core/tls/cert_generate.h"

enum { PATH_SHOWN_MAX = 200 };
enum { PEM_BYTES_MAX = 16 << 20 }; /* a system's bundle of authorities has about 200 kB */
static const int64_t never_s = INT64_C(200) * 365 * 86400; /* from now */

void bundle_init(struct tls_bundle *b, char why[TLS_WHY_MAX])
{
    *b = (struct tls_bundle){ .why = why, .certificates = sk_X509_new_null() };
    CHECK(b->certificates != NULL);
}

void bundle_fini(struct tls_bundle *b)
{
    EVP_PKEY_free(b->key);
    sk_X509_pop_free(b->certificates, X509_free);
    ERR_clear_error();
}

bool bundle_fail(const struct tls_bundle *b, const char *file, const char *text)
{
    snprintf(b->why, TLS_WHY_MAX, "%.*s%s%.300s", PATH_SHOWN_MAX, file,
             file[0] == '\0' ? "" : ": ", text);
    return false;
}

/* --- certificates --- */

/* `der` may hold a key, so wipe it afterwards. */
static bool decode(struct bytes text, struct buf *der)
{
    struct buf digits = { 0 };

    buf_reserve(&digits, text.len); /* growing would leave copies behind */
    buf_reserve(der, text.len);
    for (size_t at = 0; at < text.len;) {
        const size_t blank = text_blank_len(bytes_of(text.ptr + at, text.len - at));

        if (blank == 0) buf_put_u8(&digits, text.ptr[at]);
        at += blank == 0 ? 1 : blank;
    }
    const bool valid = base64_read(buf_bytes(&digits), der->ptr, &der->len);

    tls_wipe(&digits);
    return valid && der->len > 0;
}

X509 *certificate_decode(const struct pem_part *block)
{
    struct buf der = { 0 };
    X509 *x = NULL;

    if (decode(block->text, &der)) {
        const uint8_t *at = der.ptr;

        x = d2i_X509(NULL, &at, (long) der.len);
    }
    buf_fini(&der);
    return x;
}

void certificate_put_pem(const X509 *x, struct buf *out)
{
    BIO *bio = BIO_new(BIO_s_mem());
    char *text;

    CHECK(bio != NULL && PEM_write_bio_X509(bio, x) == 1);
    const long len = BIO_get_mem_data(bio, &text);

    buf_put(out, text, (size_t) len);
    BIO_free(bio);
}

bool certificate_is_in(const STACK_OF(X509) * all, const X509 *x)
{
    for (int i = 0; i < sk_X509_num(all); i++) {
        if (X509_cmp(sk_X509_value(all, i), x) == 0) return true;
    }
    return false;
}

bool certificate_is_root(X509 *x)
{
    return X509_self_signed(x, 0) == 1;
}

bool certificate_is_ca(X509 *x)
{
    return certificate_is_root(x) || X509_check_ca(x) != 0;
}

int64_t certificate_expiry_s(const X509 *x)
{
    struct tm utc;

    if (ASN1_TIME_to_tm(X509_get0_notAfter(x), &utc) != 1) return 0;
    const int64_t expiry_s = timegm(&utc);

    return expiry_s - time(NULL) > never_s ? INT64_MAX : expiry_s;
}

/* --- reading; the functions for blocks return NULL or the mistake --- */

static EVP_PKEY *key_decode(const struct pem_part *block)
{
    struct buf der = { 0 };
    EVP_PKEY *key = NULL;

    if (decode(block->text, &der)) {
        const uint8_t *at = der.ptr;

        key = d2i_AutoPrivateKey(NULL, &at, (long) der.len);
    }
    tls_wipe(&der);
    return key;
}

static bool can_sign_tls13(const EVP_PKEY *key)
{
    char curve[64] = "";

    if (EVP_PKEY_is_a(key, "DSA") || EVP_PKEY_is_a(key, "SM2")) return false;
    if (!EVP_PKEY_is_a(key, "EC")) return EVP_PKEY_can_sign(key) == 1;
    (void) EVP_PKEY_get_group_name(key, curve, sizeof curve, NULL);
    if (OpenSSL_version_num() >= 0x30200000 && strncmp(curve, "brainpoolP", 10) == 0) {
        return strstr("256r1 384r1 512r1", curve + 10) != NULL;
    }
    return strcmp(curve, "prime256v1") == 0 || strcmp(curve, "secp384r1") == 0 ||
           strcmp(curve, "secp521r1") == 0;
}

static const char *take_key(struct tls_bundle *b, const struct pem_part *block)
{
    if (pem_is(block, "ENCRYPTED PRIVATE KEY") ||
        memmem(block->text.ptr, block->text.len, ",ENCRYPTED", 10) != NULL) {
        return "the private key is protected by a passphrase: remove the passphrase with "
               "`openssl pkey`";
    }
    if (pem_is(block, "OPENSSH PRIVATE KEY")) {
        return "the private key is an SSH key: use the private key that belongs to the TLS "
               "certificate";
    }
    EVP_PKEY *key = key_decode(block);

    if (key == NULL) return "the private key is damaged";
    if (!can_sign_tls13(key)) {
        EVP_PKEY_free(key);
        return "TLS 1.3 cannot sign with this type of private key: use RSA, Ed25519, or "
               "ECDSA "
               "with P-256, P-384 or P-521";
    }
    if (b->key == NULL) {
        b->key = key;
        return NULL;
    }
    const bool is_same = EVP_PKEY_eq(key, b->key) == 1;

    EVP_PKEY_free(key);
    return is_same ? NULL : "more than one private key found: keep only one";
}

/* Other blocks, such as the parameters of a curve or a signing request, are not needed. */
static const char *take_block(struct tls_bundle *b, const struct pem_part *block)
{
    if (pem_is(block, "PRIVATE KEY")) return take_key(b, block);
    if (pem_is(block, "CRL")) b->has_crl = true;
    if (!pem_is(block, "CERTIFICATE")) return NULL;
    X509 *x = certificate_decode(block);

    if (x == NULL) return "a certificate is damaged";
    CHECK(sk_X509_push(b->certificates, x) > 0);
    return NULL;
}

/* An access file is passed on from its first block only, so its line numbers would be wrong
 * here. Blocks are counted instead. */
static bool fail_at(const struct tls_bundle *b, const char *name, const char *mistake,
                    const char *unit, unsigned number)
{
    char text[256];

    snprintf(text, sizeof text, "%s (%s %u)", mistake, unit, number);
    return bundle_fail(b, name, text);
}

bool bundle_read_text(struct tls_bundle *b, const char *name, struct bytes text)
{
    struct pem_reader r = { .rest = text };
    struct pem_part part;
    const char *mistake = pem_wrong_format(text);
    unsigned blocks = 0;

    if (mistake != NULL) return bundle_fail(b, name, mistake);
    while (mistake == NULL && pem_next(&r, &part)) {
        if (part.label.ptr == NULL) continue;
        blocks++;
        mistake = take_block(b, &part);
    }
    ERR_clear_error();
    if (mistake != NULL) return fail_at(b, name, mistake, "PEM block", blocks);
    if (r.mistake != NULL) return fail_at(b, name, r.mistake, "line", r.line);
    return blocks > 0 ||
           bundle_fail(b, name, "the file contains no PEM key or certificate");
}

/* A server reloads these files while it runs, so a FIFO without a writer must not block it.
 */
bool bundle_read_file(struct tls_bundle *b, const char *file)
{
    const int fd = os_input_open(file);
    struct buf text = { 0 };
    bool valid;

    if (fd < 0) return bundle_fail(b, file, strerror(errno));
    if (!os_read_all(fd, &text, PEM_BYTES_MAX)) {
        valid = bundle_fail(b, file, strerror(errno));
    } else if (text.len > PEM_BYTES_MAX) {
        valid = bundle_fail(
            b, file,
            "the file is larger than 16 MiB: specify a PEM file of keys and certificates");
    } else {
        valid = bundle_read_text(b, file, buf_bytes(&text));
    }
    close(fd);
    tls_wipe(&text);
    return valid;
}

/* --- relations --- */

static bool has_begun(const X509 *x)
{
    return X509_cmp_current_time(X509_get0_notBefore(x)) < 0;
}

static bool is_preferable(const X509 *x, const X509 *other)
{
    if (other == NULL) return true;
    if (has_begun(x) != has_begun(other)) return has_begun(x);
    return certificate_expiry_s(x) > certificate_expiry_s(other);
}

X509 *bundle_own(const struct tls_bundle *b)
{
    X509 *own = NULL;

    for (int i = 0; b->key != NULL && i < sk_X509_num(b->certificates); i++) {
        X509 *x = sk_X509_value(b->certificates, i);

        if (X509_check_private_key(x, b->key) == 1 && is_preferable(x, own)) own = x;
    }
    ERR_clear_error();
    return own;
}

/* The signature is checked because an old and a new CA often have the same name. */
static X509 *find_issuer(const struct tls_bundle *b, X509 *x, const STACK_OF(X509) * except)
{
    X509 *issuer = NULL;

    for (int i = 0; !certificate_is_root(x) && i < sk_X509_num(b->certificates); i++) {
        X509 *ca = sk_X509_value(b->certificates, i);

        if (X509_check_issued(ca, x) != X509_V_OK || certificate_is_in(except, ca))
            continue;
        if (X509_verify(x, X509_get0_pubkey(ca)) != 1) continue;
        if (is_preferable(ca, issuer)) issuer = ca;
    }
    ERR_clear_error();
    return issuer;
}

/* X509_verify_cert() would stop at the first intermediate, as all of them are trusted. */
STACK_OF(X509) * bundle_chain(const struct tls_bundle *b, X509 *leaf)
{
    STACK_OF(X509) *chain = sk_X509_new_null();

    CHECK(chain != NULL);
    for (X509 *x = leaf; x != NULL; x = find_issuer(b, x, chain)) {
        CHECK(sk_X509_push(chain, x) > 0);
    }
    return chain;
}
