#include "core/tls/digest.h"

#include <openssl/evp.h>

#include "core/base/check.h"
#include "core/tls/base64.h"

void tls_digest(struct bytes s, uint8_t out[TLS_DIGEST_BYTES])
{
    unsigned len = 0;

    CHECK(EVP_Digest(s.ptr, s.len, out, &len, EVP_sha256(), NULL) == 1);
    CHECK(len == TLS_DIGEST_BYTES);
}

void tls_zookeeper_digest(struct buf *out, struct bytes name_and_password)
{
    uint8_t hash[EVP_MAX_MD_SIZE];
    unsigned len = 0;

    CHECK(EVP_Digest(name_and_password.ptr, name_and_password.len, hash, &len, EVP_sha1(),
                     NULL) == 1);
    buf_put_bytes_raw(out, bytes_cut(&name_and_password, ':'));
    buf_put_u8(out, ':');
    base64_put(out, bytes_of(hash, len));
}
