#include "core/jute/jute.h"

/* --- decoding --- */

int32_t jute_int(struct reader *r)
{
    return (int32_t) __builtin_bswap32(read_u32(r));
}

int64_t jute_long(struct reader *r)
{
    return (int64_t) __builtin_bswap64(read_u64(r));
}

bool jute_bool(struct reader *r)
{
    return read_u8(r) != 0;
}

struct bytes jute_bytes(struct reader *r)
{
    const int32_t len = jute_int(r);

    if (len < -1) r->bad = true;
    if (len < 0 || r->bad) return (struct bytes){ 0 };
    return read_raw(r, (size_t) len);
}

static struct jute_acl acl_read(struct reader *r)
{
    struct jute_acl a = { .permissions = jute_int(r) };

    a.scheme = jute_bytes(r);
    a.id = jute_bytes(r);
    return a;
}

/* Each item takes at least four bytes of input, so a forged count cannot make the loop run
 * long. */
static struct jute_list list_read(struct reader *r, bool acls)
{
    struct jute_list l = { .count = jute_int(r) };

    l.items = *r;
    for (int32_t i = 0; i < l.count && !r->bad; i++) {
        if (acls) {
            (void) acl_read(r);
        } else if (jute_bytes(r).ptr == NULL) {
            r->bad = true;
        }
    }
    if (r->bad || l.count < 0) l.count = -1;
    return l;
}

struct jute_list jute_strings(struct reader *r)
{
    return list_read(r, false);
}

struct jute_list jute_acls(struct reader *r)
{
    return list_read(r, true);
}

bool jute_string_next(struct jute_list *l, struct bytes *s)
{
    if (l->count <= 0) return false;
    l->count--;
    *s = jute_bytes(&l->items);
    return true;
}

bool jute_acl_next(struct jute_list *l, struct jute_acl *a)
{
    if (l->count <= 0) return false;
    l->count--;
    *a = acl_read(&l->items);
    return true;
}

/* --- encoding --- */

void jute_put_int(struct buf *out, int32_t v)
{
    buf_put_u32(out, __builtin_bswap32((uint32_t) v));
}

void jute_put_long(struct buf *out, int64_t v)
{
    buf_put_u64(out, __builtin_bswap64((uint64_t) v));
}

void jute_put_bool(struct buf *out, bool v)
{
    buf_put_u8(out, v);
}

void jute_put_bytes(struct buf *out, struct bytes s)
{
    jute_put_int(out, s.ptr == NULL ? -1 : (int32_t) s.len);
    buf_put_bytes_raw(out, s);
}

void jute_set_int(struct buf *out, size_t at, int32_t v)
{
    buf_set_u32(out, at, __builtin_bswap32((uint32_t) v));
}
