/* cert_generate.h -- generates a CA, and server certificates that it signs.
 *
 * Keys use the curve P-256. Certificates do not expire unless that is requested, and
 * they are valid even on a machine whose clock has been reset. */
#ifndef CORE_TLS_CERT_GENERATE_H
#define CORE_TLS_CERT_GENERATE_H

#include <stdint.h>

#include "core/tls/keys.h"

struct tls_cert_request {
    /* The cluster name for the certificate's role URI. If it is NULL, the certificate has no
     * role URI, like certificates from other issuers. */
    const char *cluster;
    const char *host; /* DNS names and IP addresses, comma-separated; or NULL */
    /* The validity period in Unix time. A value of 0 means no limit. */
    int64_t from_s, until_s;
};

/* The output is PEM. The caller must wipe buffers that hold a key with tls_wipe().
 * `cluster` is used in the CA's name. */
void tls_make_ca(const char *cluster, struct buf *key, struct buf *certificate);
/* Generates a key and a certificate signed by the given CA. Returns false if the CA's
 * key or certificate is invalid. */
bool tls_make_server(const struct tls_cert_request *order, struct bytes ca_key,
                     struct bytes ca_certificate, struct buf *out);
/* Generates a complete file for one server: its key, a certificate for `hosts`, and the CA.
 * `ca_file` holds the key and the certificate from tls_make_ca(). */
bool tls_issue_server(const char *ca_file, const char *hosts, struct buf *out,
                      char why[TLS_WHY_MAX]);
void tls_wipe(struct buf *b); /* overwrites the buffer and frees it */

#endif
