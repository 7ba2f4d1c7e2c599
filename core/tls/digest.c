#include "core/tls/digest.h"

#include <openssl/evp.h>

#include "core/base/check.h"

void seal_digest(struct bytes s, uint8_t out[SEAL_DIGEST_BYTES])
{
    unsigned len = 0;

    CHECK(EVP_Digest(s.ptr, s.len, out, &len, EVP_sha256(), NULL) == 1);
    CHECK(len == SEAL_DIGEST_BYTES);
}
