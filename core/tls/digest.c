#include "core/tls/digest.h"

#include <openssl/evp.h>

#include "core/base/check.h"

void tls_digest(struct bytes s, uint8_t out[TLS_DIGEST_BYTES])
{
    unsigned len = 0;

    CHECK(EVP_Digest(s.ptr, s.len, out, &len, EVP_sha256(), NULL) == 1);
    CHECK(len == TLS_DIGEST_BYTES);
}
