#include "core/server/admin/api_fields.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/base/json.h"
#include "core/tls/base64.h"

void json_key(struct buf *out, const char *name)
{
    const uint8_t last = out->len == 0 ? '{' : out->ptr[out->len - 1];

    if (last != '{' && last != '[') buf_put_u8(out, ',');
    json_put_string(out, bytes_str(name));
    buf_put_u8(out, ':');
}

void json_number(struct buf *out, const char *name, int64_t value)
{
    char text[24];

    json_key(out, name);
    snprintf(text, sizeof text, "%" PRId64, value);
    buf_put_text(out, text);
}

void json_id(struct buf *out, const char *name, uint64_t value)
{
    char text[24];

    json_key(out, name);
    snprintf(text, sizeof text, "\"%" PRIu64 "\"", value);
    buf_put_text(out, text);
}

void json_bool(struct buf *out, const char *name, bool value)
{
    json_key(out, name);
    buf_put_text(out, value ? "true" : "false");
}

void json_text(struct buf *out, const char *name, struct bytes value)
{
    json_key(out, name);
    json_put_bytes(out, value);
}

void json_item(struct buf *out)
{
    if (out->ptr[out->len - 1] != '[') buf_put_u8(out, ',');
    buf_put_u8(out, '{');
}

void api_cursor_put(struct buf *out, struct bytes at)
{
    json_key(out, "next");
    buf_put_u8(out, '"');
    for (size_t i = 0; i < at.len; i++) {
        char digits[3];
        snprintf(digits, sizeof digits, "%02x", at.ptr[i]);
        buf_put_text(out, digits);
    }
    buf_put_u8(out, '"');
}

void api_cursor_read(struct bytes text, struct buf *at)
{
    for (size_t i = 0; i + 1 < text.len; i += 2) {
        const int high = hex_digit(text.ptr[i]), low = hex_digit(text.ptr[i + 1]);
        if (high < 0 || low < 0) break;
        buf_put_u8(at, (uint8_t) (high * 16 + low));
    }
}
