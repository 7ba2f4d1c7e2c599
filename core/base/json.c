#include "core/base/json.h"

#include <stdio.h>

#include "core/base/utf8.h"

void json_put_string(struct buf *out, struct bytes utf8)
{
    char code[8];

    buf_put_u8(out, '"');
    for (size_t i = 0; i < utf8.len; i++) {
        const uint8_t c = utf8.ptr[i];
        if (c == '"' || c == '\\') {
            buf_put_u8(out, '\\');
            buf_put_u8(out, c);
        } else if (c == '\n') {
            buf_put(out, "\\n", 2);
        } else if (c == '\t') {
            buf_put(out, "\\t", 2);
        } else if (c < 0x20 || c == 0x7f) {
            snprintf(code, sizeof code, "\\u%04x", c);
            buf_put_bytes_raw(out, bytes_str(code));
        } else {
            buf_put_u8(out, c);
        }
    }
    buf_put_u8(out, '"');
}

void json_put_base64(struct buf *out, struct bytes s)
{
    static const char digits[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

    buf_put_u8(out, '"');
    for (size_t i = 0; i < s.len; i += 3) {
        const size_t left = s.len - i;
        const uint32_t b1 = left > 1 ? s.ptr[i + 1] : 0, b2 = left > 2 ? s.ptr[i + 2] : 0;
        const uint32_t bits = ((uint32_t) s.ptr[i] << 16) | (b1 << 8) | b2;
        buf_put_u8(out, (uint8_t) digits[bits >> 18]);
        buf_put_u8(out, (uint8_t) digits[(bits >> 12) & 63]);
        buf_put_u8(out, (uint8_t) (left > 1 ? digits[(bits >> 6) & 63] : '='));
        buf_put_u8(out, (uint8_t) (left > 2 ? digits[bits & 63] : '='));
    }
    buf_put_u8(out, '"');
}

void json_put_bytes(struct buf *out, struct bytes s)
{
    if (utf8_is_text(s)) {
        json_put_string(out, s);
        return;
    }
    buf_put_bytes_raw(out, BYTES_LIT("{\"base64\":"));
    json_put_base64(out, s);
    buf_put_u8(out, '}');
}
