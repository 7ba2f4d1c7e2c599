/* cert_generate.h -- generates a CA, and server certificates that it signs.
 *
 * Keys use the curve P-256. Certificates do not expire unless that is requested, and
 * they are valid even on a machine whose clock has been reset. */
#ifndef CORE_TLS_CERT_GENERATE_H
#define CORE_TLS_CERT_GENERATE_H

#include <stdint.h>

#include "core/base/bytes.h"

struct tls_cert_request {
    const char *cluster;     /* the role; NULL: none, as other issuers make them */
    const char *host;        /* a DNS name; NULL: none */
    int64_t from_s, until_s; /* of UTC; 0: from ever, for ever */
};

/* PEM; what holds a key is to be wiped by its owner: tls_wipe(). `cluster`: of its name.
 */
void tls_make_ca(const char *cluster, struct buf *key, struct buf *certificate);
/* Key and certificate, by the CA whose key and certificate these are. False: they are none.
 */
bool tls_make_server(const struct tls_cert_request *order, struct bytes ca_key,
                     struct bytes ca_certificate, struct buf *out);
void tls_wipe(struct buf *b); /* overwrites and frees */

#endif
