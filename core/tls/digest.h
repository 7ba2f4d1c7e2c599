/* digest.h -- SHA-256, for what must not be guessed from what is stored. */
#ifndef CORE_TLS_DIGEST_H
#define CORE_TLS_DIGEST_H

#include "core/base/bytes.h"

enum { TLS_DIGEST_BYTES = 32 };
void tls_digest(struct bytes s, uint8_t out[TLS_DIGEST_BYTES]);

#endif
