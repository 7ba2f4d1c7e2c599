/* digest.h -- hashes of secrets, so that stored data does not reveal them. */
#ifndef CORE_TLS_DIGEST_H
#define CORE_TLS_DIGEST_H

#include "core/base/bytes.h"

enum { TLS_DIGEST_BYTES = 32 };
/* Computes the SHA-256 of `s`. */
void tls_digest(struct bytes s, uint8_t out[TLS_DIGEST_BYTES]);

/* Turns "name:password" into the ID of ZooKeeper's digest scheme: the name, a colon, and the
 * SHA-1 of the whole text in Base64. Without a colon, the whole text is the name. */
void tls_zookeeper_digest(struct buf *out, struct bytes name_and_password);

#endif
