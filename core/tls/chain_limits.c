/* chain_limits.c -- rejects certificate chains that would occupy OpenSSL for a long time before it
 * checks whether they are trusted. */
#include <openssl/x509v3.h>
#include <stdio.h>

#include "core/tls/inside.h"

enum { CERTIFICATES_MAX = 32 }; /* decoding one can take 3 ms */

/* Only explicit curve parameters contain the object identifier of a field type. */
static bool defines_curve(const void *chain, size_t len)
{
    static const uint8_t prime_field[] = { 0x2a, 0x86, 0x48, 0xce, 0x3d, 1, 1 },
                         binary_field[] = { 0x2a, 0x86, 0x48, 0xce, 0x3d, 1, 2 };

    return memmem(chain, len, prime_field, sizeof prime_field) != NULL ||
           memmem(chain, len, binary_field, sizeof binary_field) != NULL;
}

/* Reads a field that begins with its length, in `length_bytes` bytes. */
static struct bytes read_vector(struct reader *r, int length_bytes)
{
    size_t len = 0;

    for (int i = 0; i < length_bytes; i++) len = len << 8 | read_u8(r);
    return read_raw(r, len);
}

size_t chain_count(struct bytes message, bool is_version_1_3)
{
    enum { HEADER_BYTES = 4, LIST_LENGTH_BYTES = 3 };
    struct reader r = reader_of(message);
    size_t count = 0;

    (void) read_raw(&r, HEADER_BYTES);
    if (is_version_1_3) (void) read_vector(&r, 1); /* the context */
    (void) read_raw(&r, LIST_LENGTH_BYTES);
    for (; reader_left(&r) > 0; count++) {
        (void) read_vector(&r, 3);
        if (is_version_1_3) (void) read_vector(&r, 2); /* the extensions */
    }
    return count;
}

/* OpenSSL decodes each key before any check, which takes almost a second on a chosen curve. Only
 * the message callback runs earlier, and it cannot return an error. So the message is erased. */
void chain_screen(struct tls_conn *s, void *message, size_t len)
{
    const bool is_version_1_3 = SSL_version(s->ssl) >= TLS1_3_VERSION;

    if (defines_curve(message, len)) {
        snprintf(s->why, sizeof s->why,
                 "a certificate of %s has explicit curve parameters: reissue it with a "
                 "named curve",
                 words_of_other(s->kind));
    } else if (chain_count(bytes_of(message, len), is_version_1_3) > CERTIFICATES_MAX) {
        snprintf(s->why, sizeof s->why,
                 "%s sent more than %d certificates: send only its own chain",
                 words_of_other(s->kind), CERTIFICATES_MAX);
    } else {
        return;
    }
    memset(message, 0, len);
}

static size_t count_relative_points(const X509 *x)
{
    enum { RELATIVE_NAME = 1 };
    CRL_DIST_POINTS *points = X509_get_ext_d2i(x, NID_crl_distribution_points, NULL, NULL);
    size_t count = 0;

    for (int i = 0; i < sk_DIST_POINT_num(points); i++) {
        const DIST_POINT_NAME *name = sk_DIST_POINT_value(points, i)->distpoint;

        count += name != NULL && name->type == RELATIVE_NAME;
    }
    CRL_DIST_POINTS_free(points);
    return count;
}

/* Before OpenSSL checks trust, it copies the issuer's name for each CRL distribution point with a
 * relative name. For a certificate of 32 KiB, that can take 500 MiB and many seconds. */
bool chain_expands_too_much(X509_STORE_CTX *store)
{
    enum { COPIED_BYTES_MAX = 8 << 10 };
    STACK_OF(X509) *sent = X509_STORE_CTX_get0_untrusted(store); /* includes the leaf */
    size_t bytes = 0;

    for (int i = 0; i < sk_X509_num(sent); i++) {
        const X509 *x = sk_X509_value(sent, i);
        size_t name_bytes = 0;

        if (X509_NAME_get0_der(X509_get_issuer_name(x), NULL, &name_bytes) != 1)
            return true;
        bytes += count_relative_points(x) * name_bytes;
    }
    return bytes > COPIED_BYTES_MAX;
}
