#include "core/client/protocol/pages.h"

#include "core/base/errors.h"

void pages_fini(struct pages *p)
{
    buf_fini(&p->start);
    buf_fini(&p->last);
}

static const msgpack_object *last_item(const msgpack_object *array)
{
    if (array == NULL || array->type != MSGPACK_OBJECT_ARRAY || array->via.array.size == 0)
        return NULL;
    return &array->via.array.ptr[array->via.array.size - 1];
}

/* Empty on the last page. */
static struct bytes cursor_of(enum method method, const msgpack_object *result)
{
    const msgpack_object *page =
        method == METHOD_QUERY ? rpc_member(result, "value") : result;

    if (!rpc_is_true(rpc_member(page, "more"))) return BYTES_LIT("");
    if (method == METHOD_QUERY) return rpc_bytes(rpc_member(page, "after"));
    if (method == METHOD_CHILDREN)
        return rpc_bytes(last_item(rpc_member(page, "children")));
    return rpc_bytes(rpc_member(last_item(rpc_member(page, "nodes")), "path"));
}

static enum pages_step restart(struct pages *p)
{
    buf_clear(&p->last);
    p->snapshot = 0;
    return ++p->restarts < PAGES_ATTEMPTS_MAX ? PAGES_RESTART : PAGES_UNSTABLE;
}

enum pages_step pages_take(struct pages *p, int code, const msgpack_object *result)
{
    if (code == ERR_BAD_OPTION && p->snapshot != 0) return restart(p);
    if (code != 0) return PAGES_END;
    if (p->last.len == 0) p->snapshot = rpc_uint(rpc_member(result, "snapshot"), 0);
    buf_clear(&p->last);
    buf_put_bytes_raw(&p->last, cursor_of(p->method, result));
    return p->last.len > 0 ? PAGES_NEXT : PAGES_END;
}

struct bytes pages_after(const struct pages *p)
{
    return buf_bytes(p->last.len > 0 ? &p->last : &p->start);
}

uint32_t pages_put_options(const struct pages *p, struct buf *options)
{
    const bool has_after = p->method != METHOD_QUERY && pages_after(p).len > 0;

    if (has_after) {
        pack_cstr(options, "after");
        pack_str(options, pages_after(p));
    }
    if (p->snapshot != 0) {
        pack_cstr(options, "snapshot");
        pack_uint(options, p->snapshot);
    }
    return (uint32_t) has_after + (p->snapshot != 0);
}
