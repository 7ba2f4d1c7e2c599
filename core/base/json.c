#include "core/base/json.h"

#include <stdio.h>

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
