#include "core/jute/stored_acl.h"

#include "core/base/limits.h"

enum { VERSION = 1 };

void jute_stored_acl_encode(struct buf *out, const struct jute_stored_acl *k)
{
    buf_put_u8(out, VERSION);
    buf_put_u8(out, k->later);
    buf_put_uint(out, k->czxid);
    buf_put_uint(out, (uint32_t) k->aversion);
    buf_put_u8(out, k->sequential);
    buf_put_bytes(out, k->path);
    buf_put_bytes(out, k->acl);
}

bool jute_stored_acl_read(struct bytes data, struct jute_stored_acl *k)
{
    struct reader r = reader_of(data);
    const uint8_t version = read_u8(&r);

    k->later = read_u8(&r) != 0;
    k->czxid = read_uint(&r);
    k->aversion = (int32_t) read_uint(&r);
    k->sequential = read_u8(&r) != 0;
    k->path = read_bytes(&r, PATH_BYTES_MAX);
    k->acl = read_bytes(&r, SIZE_MAX);
    return version == VERSION && reader_done(&r);
}

bool jute_stored_acl_is_of(const struct jute_stored_acl *k, struct bytes path)
{
    if (!k->sequential) return bytes_equal(k->path, path);
    if (path.len < k->path.len + JUTE_STORED_ACL_DIGITS ||
        memcmp(path.ptr, k->path.ptr, k->path.len) != 0) {
        return false;
    }
    for (size_t i = k->path.len; i < path.len; i++) {
        if (path.ptr[i] < '0' || path.ptr[i] > '9') return false;
    }
    return true;
}
