#include "core/base/check.h"
#include "core/rpc/rpc.h"
#include "core/rpc/small.h"
#include "core/rpc/spec.h"

static bool is_uint(const msgpack_object *o, uint64_t max)
{
    return o->type == MSGPACK_OBJECT_POSITIVE_INTEGER && o->via.u64 <= max;
}

bool rpc_is_text(const msgpack_object *o)
{
    return is_text(o);
}

/* Some libraries send nil where there are no params. */
static const msgpack_object *params_of(const msgpack_object *part)
{
    static const msgpack_object none = { .type = MSGPACK_OBJECT_ARRAY };

    return part->type == MSGPACK_OBJECT_NIL ? &none : part;
}

static int request_decode(const msgpack_object *part, struct rpc_message *m)
{
    if (!is_uint(&part[1], UINT32_MAX) || !rpc_is_text(&part[2])) return ERR_BAD_MESSAGE;
    m->params = params_of(&part[3]);
    if (m->params->type != MSGPACK_OBJECT_ARRAY) return ERR_BAD_MESSAGE;
    m->msgid = (uint32_t) part[1].via.u64;
    m->method_name = rpc_bytes(&part[2]);
    m->method = spec_find(m->method_name);
    return 0;
}

static int response_decode(const msgpack_object *part, struct rpc_message *m)
{
    if (!is_uint(&part[1], UINT32_MAX)) return ERR_BAD_MESSAGE;
    m->msgid = (uint32_t) part[1].via.u64;
    m->error = &part[2];
    m->result = &part[3];
    return 0;
}

static int notification_decode(const msgpack_object *part, struct rpc_message *m)
{
    m->params = params_of(&part[2]);
    m->method_name = rpc_bytes(&part[1]);
    return rpc_is_text(&part[1]) && m->params->type == MSGPACK_OBJECT_ARRAY
               ? 0
               : ERR_BAD_MESSAGE;
}

int rpc_message_of(const msgpack_object *root, struct rpc_message *m)
{
    *m = (struct rpc_message){ 0 };
    if (root->type != MSGPACK_OBJECT_ARRAY) return ERR_BAD_MESSAGE;

    const msgpack_object *part = root->via.array.ptr;
    const uint32_t count = root->via.array.size;

    if (count < 3 || !is_uint(&part[0], 2)) return ERR_BAD_MESSAGE;
    m->type = (unsigned) part[0].via.u64;
    if (count != (m->type == 2 ? 3 : 4)) return ERR_BAD_MESSAGE;
    if (m->type == 0) return request_decode(part, m);
    return m->type == 1 ? response_decode(part, m) : notification_decode(part, m);
}

int rpc_decode(struct bytes bytes, msgpack_zone *zone, struct rpc_message *m)
{
    msgpack_object root;
    size_t end = 0;

    *m = (struct rpc_message){ 0 };
    if (msgpack_unpack((const char *) bytes.ptr, bytes.len, &end, zone, &root) !=
        MSGPACK_UNPACK_SUCCESS) {
        return ERR_BAD_MESSAGE;
    }
    CHECK(end == bytes.len); /* the scan found this end */
    return rpc_message_of(&root, m);
}

const msgpack_object *rpc_member(const msgpack_object *map, const char *name)
{
    if (map == NULL || map->type != MSGPACK_OBJECT_MAP) return NULL;
    const struct bytes wanted = bytes_str(name);

    for (uint32_t i = 0; i < map->via.map.size; i++) {
        const msgpack_object_kv *member = &map->via.map.ptr[i];

        if (rpc_is_text(&member->key) && bytes_equal(rpc_bytes(&member->key), wanted)) {
            return &member->val;
        }
    }
    return NULL;
}

uint64_t rpc_uint(const msgpack_object *o, uint64_t otherwise)
{
    return o != NULL && is_uint(o, UINT64_MAX) ? o->via.u64 : otherwise;
}

int64_t rpc_int(const msgpack_object *o, int64_t otherwise)
{
    if (o == NULL) return otherwise;
    if (is_uint(o, INT64_MAX)) return (int64_t) o->via.u64;
    return o->type == MSGPACK_OBJECT_NEGATIVE_INTEGER ? o->via.i64 : otherwise;
}

bool rpc_is_true(const msgpack_object *o)
{
    return o != NULL && o->type == MSGPACK_OBJECT_BOOLEAN && o->via.boolean;
}

struct bytes rpc_bytes(const msgpack_object *o)
{
    return o == NULL ? (struct bytes){ 0 } : text_of(o);
}
