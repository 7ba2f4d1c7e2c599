#include "cli/common/json.h"

#include "core/base/utf8.h"

void json_put_line(struct buf *out, const msgpack_object *value)
{
    json_from_msgpack(out, value);
    buf_put_u8(out, '\n');
}

void json_put_data(struct buf *out, struct bytes data)
{
    if (data.ptr == NULL) buf_put_text(out, "null");
    else (utf8_is_text(data) ? json_put_string : json_put_base64)(out, data);
}

void json_put_data_member(struct buf *out, struct bytes data)
{
    buf_put_text(out, utf8_is_text(data) ? ",\"data\":" : ",\"data_base64\":");
    json_put_data(out, data);
}

void json_put_after(struct buf *out, const char *before, const char *text)
{
    buf_put_text(out, before);
    json_put_string(out, bytes_str(text));
}
