/* bundle.h -- the private key and the certificates of one or more PEM files, and how they
 * relate to each other. Internal to core/tls. */
#ifndef CORE_TLS_BUNDLE_H
#define CORE_TLS_BUNDLE_H

#include <openssl/x509.h>

#include "core/base/pem.h"
#include "core/tls/keys.h"

struct tls_bundle {
    char *why; /* borrowed, TLS_WHY_MAX bytes; set whenever a function returns false */
    STACK_OF(X509) * certificates;
    EVP_PKEY *key; /* NULL: there is none */
    bool has_crl;
};

void bundle_init(struct tls_bundle *b, char why[TLS_WHY_MAX]);
void bundle_fini(struct tls_bundle *b);
/* Writes "FILE: TEXT" to `why`, and returns false. */
bool bundle_fail(const struct tls_bundle *b, const char *file, const char *text);

/* Both add to the bundle. `name` is used in messages. */
bool bundle_read_text(struct tls_bundle *b, const char *name, struct bytes text);
bool bundle_read_file(struct tls_bundle *b, const char *file);

/* The certificate of the private key, borrowed. Of several, as after a renewal, it is the
 * one that stays valid longest. NULL: there is no key, or it matches no certificate. */
X509 *bundle_own(const struct tls_bundle *b);
/* `leaf`, its issuer, that issuer's issuer and so on, as far as the bundle has them. Free it
 * with sk_X509_free(). */
STACK_OF(X509) * bundle_chain(const struct tls_bundle *b, X509 *leaf);

/* Decodes a CERTIFICATE block. NULL: it is damaged. */
X509 *certificate_decode(const struct pem_part *block);
void certificate_put_pem(const X509 *x, struct buf *out);
bool certificate_is_in(const STACK_OF(X509) * all, const X509 *x);
bool certificate_is_root(X509 *x); /* it is its own issuer */
bool certificate_is_ca(X509 *x);   /* a root, or allowed to issue certificates */
/* A Unix timestamp, or INT64_MAX if it practically never expires. */
int64_t certificate_expiry_s(const X509 *x);

#endif
