/* cert_generate.h -- generates a CA, and server certificates that it signs.
 *
 * Keys use the curve P-256. Certificates do not expire unless that is requested, and
 * they are valid even on a machine whose clock has been reset. */
#ifndef CORE_TLS_CERT_GENERATE_H
#define CORE_TLS_CERT_GENERATE_H

#include <stdint.h>

#include "core/base/bytes.h"

struct tls_cert_request {
    const char *cluster;     /* for the role; NULL: no role, as from other issuers */
    const char *host;        /* a DNS name; NULL: none */
    int64_t from_s, until_s; /* UTC; 0: no limit */
};

/* The output is PEM. The caller must wipe buffers that hold a key with tls_wipe().
 * `cluster` is used in the CA's name. */
void tls_make_ca(const char *cluster, struct buf *key, struct buf *certificate);
/* Generates a key and a certificate signed by the given CA. Returns false if the CA's
 * key or certificate is invalid. */
bool tls_make_server(const struct tls_cert_request *order, struct bytes ca_key,
                     struct bytes ca_certificate, struct buf *out);
void tls_wipe(struct buf *b); /* overwrites and frees */

#endif
