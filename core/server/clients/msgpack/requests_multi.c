/* requests_multi.c -- the ops of a multi. */
#include <stdio.h>

#include "core/server/clients/msgpack/requests_inside.h"
#include "core/tree/tx.h"

struct op_reader { /* walks one op's array; `bad` stays set */
    const msgpack_object *at;
    uint32_t left;
    bool bad;
};

static const msgpack_object *op_part(struct op_reader *o)
{
    if (o->left == 0) return NULL;
    o->left--;
    return o->at++;
}

static struct bytes op_path(struct op_reader *o)
{
    const msgpack_object *part = op_part(o);

    if (part == NULL || !rpc_is_text(part)) {
        o->bad = true;
        return BYTES_LIT("");
    }
    return rpc_bytes(part);
}

static struct bytes op_data(struct op_reader *o)
{
    const msgpack_object *part = op_part(o);
    struct bytes data = part != NULL ? rpc_bytes(part) : (struct bytes){ 0 };

    if (part != NULL && data.ptr == NULL && part->type != MSGPACK_OBJECT_NIL) o->bad = true;
    return data;
}

static int64_t op_version(struct op_reader *o)
{
    const msgpack_object *part = op_part(o);

    if (part == NULL) return -1;
    if (part->type == MSGPACK_OBJECT_NEGATIVE_INTEGER && part->via.i64 >= INT32_MIN) return part->via.i64;
    if (part->type != MSGPACK_OBJECT_POSITIVE_INTEGER || part->via.u64 > INT32_MAX) {
        o->bad = true;
        return -1;
    }
    return (int64_t) part->via.u64;
}

static uint64_t op_number(struct op_reader *o, const msgpack_object *map, const char *name,
                          uint32_t *known)
{
    const msgpack_object *number = rpc_member(map, name);

    if (number == NULL) return 0;
    if (number->type != MSGPACK_OBJECT_POSITIVE_INTEGER) o->bad = true;
    *known += 1;
    return rpc_uint(number, 0);
}

static uint64_t op_token(struct op_reader *o)
{
    const msgpack_object *part = op_part(o);

    if (part != NULL && part->type == MSGPACK_OBJECT_POSITIVE_INTEGER) return part->via.u64;
    o->bad = true;
    return 0;
}

static bool op_flag(struct op_reader *o, const msgpack_object *map, const char *name,
                    uint32_t *known)
{
    const msgpack_object *flag = rpc_member(map, name);

    if (flag == NULL) return false;
    if (flag->type != MSGPACK_OBJECT_BOOLEAN) o->bad = true;
    *known += 1;
    return flag->via.boolean;
}

static void op_create(struct op_reader *o, struct want *w)
{
    const msgpack_object *map = op_part(o);
    struct create_options options = { 0 };
    uint32_t known = 0;

    if (map != NULL && map->type == MSGPACK_OBJECT_MAP) {
        options.ephemeral = op_flag(o, map, "ephemeral", &known);
        options.sequential = op_flag(o, map, "sequential", &known);
        options.parents = op_flag(o, map, "parents", &known);
        options.container = op_flag(o, map, "container", &known);
        options.ttl_ms = op_number(o, map, "ttl_ms", &known);
        options.linger_ms = op_number(o, map, "linger_ms", &known);
        if (known != map->via.map.size) o->bad = true;
    } else if (map != NULL) {
        o->bad = true;
    }
    write_create_want(w, &options);
}

static void op_put(struct op_reader *o, struct want *w)
{
    op_create(o, w);
    if (w->flags != 0 || w->linger_ms != 0) o->bad = true;
    w->kind = WANT_PUT;
    w->flags = TX_PARENTS;
}

/* Versions wrap around to negative numbers. */
static int64_t op_signed(struct op_reader *o, const msgpack_object *map, const char *name,
                         int64_t max, uint32_t *known)
{
    const msgpack_object *number = rpc_member(map, name);

    if (number == NULL || number->type != MSGPACK_OBJECT_NEGATIVE_INTEGER) {
        const uint64_t value = op_number(o, map, name, known);

        if (value > (uint64_t) max) o->bad = true;
        return (int64_t) value;
    }
    if (number->via.i64 < -max - 1) o->bad = true;
    *known += 1;
    return number->via.i64;
}

static void op_restore(struct op_reader *o, struct want *w)
{
    const msgpack_object *map = op_part(o);

    if (map == NULL || map->type != MSGPACK_OBJECT_MAP) {
        o->bad = true;
        return;
    }
    const msgpack_object *acl = rpc_member(map, "acl");
    uint32_t known = acl != NULL;

    if (acl != NULL) w->acl = rpc_bytes(acl);
    if (acl != NULL && w->acl.ptr == NULL && acl->type != MSGPACK_OBJECT_NIL) o->bad = true;
    w->version = op_signed(o, map, "aversion", INT32_MAX, &known);
    w->history.version = (int32_t) op_signed(o, map, "version", INT32_MAX, &known);
    w->history.ctime = op_signed(o, map, "ctime", INT64_MAX, &known);
    w->history.mtime = op_signed(o, map, "mtime", INT64_MAX, &known);
    w->history.created = op_number(o, map, "sequence", &known);
    if (known != map->via.map.size) o->bad = true;
}

static bool op_kind(struct bytes name, enum want_kind *kind)
{
    static const struct {
        const char *name;
        enum want_kind kind;
    } kinds[] = {
        { "create", WANT_CREATE },       { "set", WANT_SET },
        { "delete", WANT_DELETE },       { "check", WANT_CHECK },
        { "absent", WANT_CHECK_ABSENT }, { "guard", WANT_GUARD },
        { "alive", WANT_ALIVE },         { "get", WANT_GET },
        { "stat", WANT_STAT },           { "touch", WANT_TOUCH },
        { "copy", WANT_COPY },           { "delete_tree", WANT_DELETE_TREE },
        { "sequence", WANT_SEQUENCE },   { "acl", WANT_GET_ACL },
        { "restore", WANT_RESTORE },     { "put", WANT_PUT },
    };

    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        *kind = kinds[i].kind;
        if (bytes_equal(name, bytes_str(kinds[i].name))) return true;
    }
    return false;
}

static bool op_read(const msgpack_object *op, struct want *w)
{
    struct op_reader o = { op->via.array.ptr, op->via.array.size, false };

    *w = (struct want){ .version = -1 };
    if (!op_kind(op_path(&o), &w->kind)) return false;
    if (w->kind != WANT_ALIVE) w->path = op_path(&o);
    switch (w->kind) {
    case WANT_CREATE:
        w->data = op_data(&o);
        op_create(&o, w);
        break;
    case WANT_PUT:
        w->data = op_data(&o);
        op_put(&o, w);
        break;
    case WANT_SET:
        w->data = op_data(&o);
        w->version = op_version(&o);
        break;
    case WANT_DELETE:
    case WANT_CHECK:
        w->version = op_version(&o);
        break;
    case WANT_GUARD:
    case WANT_ALIVE:
    case WANT_SEQUENCE:
        w->token = op_token(&o);
        break;
    case WANT_COPY:
        w->to = op_path(&o);
        break;
    case WANT_RESTORE:
        op_restore(&o, w);
        break;
    case WANT_CHECK_ABSENT:
    case WANT_GET:
    case WANT_GET_ACL:
    case WANT_STAT:
    case WANT_TOUCH:
    case WANT_DELETE_TREE:
        break;
    case WANT_CREATE_AS:
    case WANT_QUOTA:
    case WANT_ZOOKEEPER:
    case WANT_SET_ACL:
        return false; /* no op has these names */
    }
    return !o.bad && o.left == 0;
}

int requests_multi(struct requests *q, struct rpc_values *v, struct job *j)
{
    struct request r = { .kind = REQUEST_WRITE };
    const msgpack_object *ops = v->MULTI.ops.any;
    struct want w;

    int code = write_begin(q, v, &v->MULTI.write, &r, j);
    if (code != 0) return code;
    for (uint32_t i = 0; i < ops->via.array.size; i++) {
        const msgpack_object *op = &ops->via.array.ptr[i];
        if (op->type != MSGPACK_OBJECT_ARRAY || !op_read(op, &w)) {
            snprintf(v->why, sizeof v->why,
                     "op %u is malformed: see `multi` in the protocol reference",
                     (unsigned) i);
            return ERR_BAD_PARAMS;
        }
        if ((w.flags & TX_EPHEMERAL) != 0 && r.session == 0) {
            snprintf(v->why, sizeof v->why,
                     "op %u creates an ephemeral node, which needs a session",
                     (unsigned) i);
            return ERR_BAD_PARAMS;
        }
        write_put_want(q, &r, &w);
    }
    return write_end(q, v, &r, j);
}
