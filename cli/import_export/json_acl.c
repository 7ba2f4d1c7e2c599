#include "cli/import_export/json_acl.h"

#include "cli/common/fields.h"
#include "core/base/json.h"
#include "core/jute/jute.h"
#include "core/rpc/rpc.h"
#include "core/tree/acl.h"

void json_acl_put(struct buf *out, struct bytes acl)
{
    struct reader r = reader_of(acl);
    struct jute_list entries = jute_acls(&r);
    const char *before = "[";

    for (struct jute_acl a; jute_acl_next(&entries, &a); before = ",") {
        buf_printf(out, "%s{\"scheme\":", before);
        json_put_string(out, a.scheme);
        buf_put_text(out, ",\"id\":");
        json_put_string(out, a.id);
        buf_printf(out, ",\"permissions\":%d}", (int) a.permissions);
    }
    buf_put_u8(out, ']');
}

int64_t json_integer(const msgpack_object *value, int64_t otherwise)
{
    if (value == NULL || value->type != MSGPACK_OBJECT_FLOAT64)
        return rpc_int(value, otherwise);
    const double n = value->via.f64, exact_max = (double) (INT64_C(1) << 53);

    if (!(n >= -exact_max && n <= exact_max)) return otherwise;
    return n == (double) (int64_t) n ? (int64_t) n : otherwise;
}

static bool read_entry(const msgpack_object *entry, struct buf *out)
{
    const int64_t permissions = json_integer(rpc_member(entry, "permissions"), INT64_MAX);
    const struct bytes scheme = field_bytes(entry, "scheme"), id = field_bytes(entry, "id");

    if (permissions < INT32_MIN || permissions > INT32_MAX || scheme.len == 0 ||
        id.len == 0)
        return false;
    /* The scheme `world` matches every client, whatever the id is. */
    if (bytes_equal(scheme, BYTES_LIT("world")) && !bytes_equal(id, BYTES_LIT("anyone")))
        return false;
    jute_put_int(out, (int32_t) permissions);
    jute_put_bytes(out, scheme);
    jute_put_bytes(out, id);
    return true;
}

bool json_acl_read(const msgpack_object *value, struct buf *out)
{
    const uint32_t count = array_length(value);

    jute_put_int(out, (int32_t) count);
    for (uint32_t i = 0; i < count; i++) {
        if (!read_entry(array_item(value, i), out)) return false;
    }
    return acl_is_valid(buf_bytes(out));
}
