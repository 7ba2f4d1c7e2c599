#include "cli/coordination/version.h"

#include "cli/common/json.h"
#include "cli/common/report.h"
#include "core/base/utf8.h"

/* 0: not known. */
static void put_number(struct buf *out, const char *name, uint64_t number)
{
    if (number == 0) {
        buf_printf(out, ",\"%s\":null", name);
    } else {
        buf_printf(out, ",\"%s\":%llu", name, (unsigned long long) number);
    }
}

void version_put_data(struct buf *out, struct bytes data)
{
    if (utf8_is_text(data)) {
        json_put_string(out, data);
    } else {
        json_put_base64(out, data);
    }
}

void version_put_json(struct buf *out, struct bytes path, const tl_version *v)
{
    const struct bytes data = bytes_of(v->data, v->len);

    buf_put_bytes_raw(out, BYTES_LIT("{\"path\":"));
    json_put_string(out, path);
    put_number(out, "version", v->number);
    buf_printf(out, ",\"%s\":", utf8_is_text(data) ? "data" : "data_base64");
    version_put_data(out, data);
    put_number(out, "zxid", v->zxid);
    put_number(out, "time", (uint64_t) v->time);
    buf_printf(out, ",\"size\":%zu", v->len);
    put_number(out, "session", v->session);
    buf_put_bytes_raw(out, BYTES_LIT("}\n"));
}
