#include "core/tree/op.h"

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/limits.h"
#include "core/tree/node_lease.h"
#include "core/tree/path.h"

/* On the wire only: a create that says more, and the special kinds of touch. */
enum { CODE_CREATE_WITH_LIFE = 32, CODE_KEEP = 33, CODE_SEQUENCE = 34, CODE_ACL, CODE_RESTORE };
static_assert((int) OP_SESSION_ACK < (int) CODE_CREATE_WITH_LIFE, "unknown operation code");

bool op_is_of_tree(enum op_kind kind)
{
    return kind <= OP_DELETE || kind == OP_TOUCH || kind == OP_QUOTA;
}

static void put_create(struct buf *out, const struct op *op)
{
    buf_put_bytes(out, op->path);
    buf_put_bytes(out, op->data);
    buf_put_uint(out, op->owner);
    if (op->life == NODE_STAYS) return;
    buf_put_u8(out, (uint8_t) op->life);
    buf_put_uint(out, op->life_ms);
}

static void put_quota(struct buf *out, const struct op *op)
{
    buf_put_bytes(out, op->path);
    buf_put_uint(out, op->nodes_max);
    buf_put_uint(out, op->bytes_max);
    buf_put_uint(out, op->nodes);
    buf_put_uint(out, op->bytes);
}

void node_history_encode(struct buf *out, const struct node_history *h)
{
    buf_put_u32(out, (uint32_t) h->version);
    buf_put_uint(out, (uint64_t) h->ctime);
    buf_put_uint(out, (uint64_t) h->mtime);
    buf_put_uint(out, h->created);
}

struct node_history node_history_read(struct reader *r)
{
    struct node_history h = { .version = (int32_t) read_u32(r) };

    h.ctime = (int64_t) read_uint(r);
    h.mtime = (int64_t) read_uint(r);
    h.created = read_uint(r);
    return h;
}

static void put_acl(struct buf *out, const struct op *op)
{
    buf_put_u32(out, (uint32_t) op->acl.version);
    buf_put_bytes(out, op->acl.list);
}

static uint8_t code_of(const struct op *op)
{
    if (op->kind == OP_CREATE && op->life != NODE_STAYS) return CODE_CREATE_WITH_LIFE;
    if (op->sequence != 0) return CODE_SEQUENCE;
    if (op->sets_acl) return CODE_ACL;
    if (op->restores) return CODE_RESTORE;
    return op->keeps ? CODE_KEEP : (uint8_t) op->kind;
}

void op_encode(struct buf *out, const struct op *op)
{
    CHECK(op->kind >= OP_CREATE);
    CHECK(op->kind <= OP_SESSION_ACK);
    buf_put_u8(out, code_of(op));
    switch (op->kind) {
    case OP_CREATE:
        put_create(out, op);
        return;
    case OP_SET:
        buf_put_bytes(out, op->path);
        buf_put_bytes(out, op->data);
        return;
    case OP_DELETE:
    case OP_TOUCH:
        buf_put_bytes(out, op->path);
        if (op->sequence != 0) buf_put_uint(out, op->sequence);
        if (op->sets_acl) put_acl(out, op);
        if (op->restores) node_history_encode(out, &op->history);
        return;
    case OP_SESSION_OPEN:
        buf_put_uint(out, op->owner);
        buf_put_uint(out, op->timeout_ms);
        buf_put_bytes(out, op->data);
        return;
    case OP_SESSION_CLOSE:
    case OP_SESSION_END:
        buf_put_uint(out, op->owner);
        return;
    case OP_MEMBERS:
    case OP_LEVEL:
        buf_put_bytes(out, op->data);
        return;
    case OP_SESSION_ACK:
        buf_put_uint(out, op->owner);
        buf_put_uint(out, op->seq);
        buf_put_bytes(out, op->data);
        return;
    case OP_QUOTA:
        put_quota(out, op);
        return;
    }
}

static void read_life(struct reader *r, struct op *op)
{
    uint8_t life = read_u8(r);

    op->life_ms = read_uint(r);
    if (life == NODE_STAYS || life > NODE_LEASED) r->bad = true;
    if ((life == NODE_LINGERS || life == NODE_LEASED) != (op->owner != 0)) r->bad = true;
    if ((life == NODE_TTL || op->owner != 0) != (op->life_ms > 0)) r->bad = true;
    if (life == NODE_LEASED && node_lease_ms(NODE_LEASED, op->life_ms) == 0) r->bad = true;
    op->life = (enum node_life) life;
}

static void read_fields(struct reader *r, struct op *op, bool with_life)
{
    switch (op->kind) {
    case OP_CREATE:
        op->data = read_bytes(r, REQUEST_BYTES_MAX);
        op->owner = read_uint(r);
        if (with_life) read_life(r, op);
        return;
    case OP_SET:
    case OP_MEMBERS:
    case OP_LEVEL:
        op->data = read_bytes(r, REQUEST_BYTES_MAX);
        return;
    case OP_SESSION_OPEN:
        op->owner = read_uint(r);
        op->timeout_ms = read_uint(r);
        op->data = read_bytes(r, SESSION_SECRET_BYTES);
        if (op->data.len != SESSION_SECRET_BYTES) r->bad = true;
        return;
    case OP_SESSION_CLOSE:
    case OP_SESSION_END:
        op->owner = read_uint(r);
        return;
    case OP_SESSION_ACK:
        op->owner = read_uint(r);
        op->seq = read_uint(r);
        op->data = read_bytes(r, REQUEST_BYTES_MAX);
        return;
    case OP_QUOTA:
        op->nodes_max = read_uint(r);
        op->bytes_max = read_uint(r);
        op->nodes = read_uint(r);
        op->bytes = read_uint(r);
        return;
    case OP_TOUCH:
        if (op->sets_acl) op->acl.version = (int32_t) read_u32(r);
        if (op->sets_acl) op->acl.list = read_bytes(r, REQUEST_BYTES_MAX);
        if (op->restores) op->history = node_history_read(r);
        return;
    case OP_DELETE:
        return;
    }
}

int op_decode_valid(struct reader *r, struct op *op)
{
    uint8_t code = read_u8(r);
    const bool with_life = code == CODE_CREATE_WITH_LIFE;
    const bool raises = code == CODE_SEQUENCE;

    *op = (struct op){ .keeps = code == CODE_KEEP,
                       .sets_acl = code == CODE_ACL,
                       .restores = code == CODE_RESTORE };
    if (with_life) code = OP_CREATE;
    if (code >= CODE_KEEP && code <= CODE_RESTORE) code = OP_TOUCH;
    if (code < OP_CREATE || code > OP_SESSION_ACK) return ERR_BAD_MESSAGE;
    op->kind = (enum op_kind) code;
    if (op_is_of_tree(op->kind)) op->path = read_bytes(r, LONG_PATH_BYTES_MAX);
    read_fields(r, op, with_life);
    if (raises && (op->sequence = read_uint(r)) == 0) r->bad = true;
    return r->bad ? ERR_BAD_MESSAGE : 0;
}

int op_decode(struct reader *r, struct op *op)
{
    if (op_decode_valid(r, op) != 0) return ERR_BAD_MESSAGE;
    if (op_is_of_tree(op->kind) && path_check_long(op->path) != 0) r->bad = true;
    return r->bad ? ERR_BAD_MESSAGE : 0;
}

const char *op_name(enum op_kind kind)
{
    switch (kind) {
    case OP_CREATE:
        return "create";
    case OP_SET:
        return "set";
    case OP_DELETE:
        return "delete";
    case OP_SESSION_OPEN:
        return "session_open";
    case OP_SESSION_CLOSE:
        return "session_close";
    case OP_MEMBERS:
        return "members";
    case OP_TOUCH:
        return "touch";
    case OP_QUOTA:
        return "quota";
    case OP_SESSION_END:
        return "session_end";
    case OP_LEVEL:
        return "level";
    case OP_SESSION_ACK:
        return "session_ack";
    }
    return "unknown";
}
