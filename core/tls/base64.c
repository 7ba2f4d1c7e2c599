#include "core/tls/base64.h"

#include <ctype.h>
#include <limits.h>
#include <openssl/evp.h>

#include "core/base/check.h"
#include "core/base/json.h"
#include "core/base/utf8.h"

void base64_put(struct buf *out, struct bytes data)
{
    CHECK(data.len < INT_MAX / 2);
    buf_reserve(out, (data.len + 2) / 3 * 4 + 1);
    out->len += (size_t) EVP_EncodeBlock(out->ptr + out->len, data.ptr, (int) data.len);
}

bool base64_read(struct bytes text, uint8_t *out, size_t *len)
{
    size_t padding = 0;

    *len = 0;
    if (text.len == 0) return true;
    if (text.len % 4 != 0 || text.len > INT_MAX) return false;
    while (padding < 2 && text.ptr[text.len - 1 - padding] == '=') padding++;
    /* OpenSSL accepts = anywhere, and trims white space. */
    for (size_t i = 0; i < text.len - padding; i++) {
        if (!isalnum(text.ptr[i]) && text.ptr[i] != '+' && text.ptr[i] != '/') return false;
    }
    const int decoded = EVP_DecodeBlock(out, text.ptr, (int) text.len);

    if (decoded < 0) return false;
    *len = text.len / 4 * 3 - padding;
    return true;
}

void json_put_base64(struct buf *out, struct bytes data)
{
    buf_put_u8(out, '"');
    base64_put(out, data);
    buf_put_u8(out, '"');
}

void json_put_bytes(struct buf *out, struct bytes data)
{
    if (utf8_is_text(data)) {
        json_put_string(out, data);
        return;
    }
    buf_put_bytes_raw(out, BYTES_LIT("{\"base64\":"));
    json_put_base64(out, data);
    buf_put_u8(out, '}');
}
