/* cert_file.h -- lists the certificates in a PEM file or an access file, and changes which
 * CAs the file trusts.
 *
 * The functions return false with one line in `why` that names the file. */
#ifndef CORE_TLS_CERT_FILE_H
#define CORE_TLS_CERT_FILE_H

#include "core/tls/keys.h"

struct tls_text {
    const char *name; /* for messages */
    struct bytes content;
};

enum { TLS_FINGERPRINT_SIZE = 65 };

struct tls_cert_info {
    enum tls_cert_role { TLS_CERT_LEAF, TLS_CERT_INTERMEDIATE, TLS_CERT_ROOT } role;
    char fingerprint[TLS_FINGERPRINT_SIZE]; /* SHA-256, in hexadecimal */
    char issuer[TLS_FINGERPRINT_SIZE];      /* "": the issuer is not in the file */
    char key[32];                           /* such as RSA-2048, ECDSA-256 or ED25519 */
    int64_t expiry_s;                       /* INT64_MAX: never */
    struct bytes subject;                   /* borrowed for the call, as is `names` */
    struct bytes names; /* the subject alternative names, each from buf_put_bytes() */
};

typedef void (*tls_cert_fn)(void *ctx, const struct tls_cert_info *info);
bool tls_cert_each(struct tls_text file, tls_cert_fn fn, void *ctx, char why[TLS_WHY_MAX]);

struct tls_trust_change {
    struct buf content; /* the new file; may hold a key, so free it with tls_wipe() */
    unsigned added, removed;
};

/* Adds the CA certificates of `cas` that `file` lacks, and copies nothing else from `cas`.
 * With `only`, it removes all other CAs, except the intermediates between the file's own
 * certificate and `cas`, and fails if that certificate is from another CA. Everything else
 * in the file stays as it is. */
bool tls_cert_trust(struct tls_text file, struct tls_text cas, bool only,
                    struct tls_trust_change *change, char why[TLS_WHY_MAX]);

#endif
