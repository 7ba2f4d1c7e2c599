/* tx_permissions.c -- checks the permissions that a transaction needs. See permission.h. */
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/level.h"
#include "core/jute/stored_acl.h"
#include "core/tree/lock_delay.h"
#include "core/tree/path.h"
#include "core/tree/tx_inside.h"

/* A change there overrides the ACLs of other nodes. Below LEVEL_0_3, servers of release 0.2.0
 * write the records in the name of their clients. */
static bool controls_acls(const struct tx *t, struct bytes path)
{
    return path_is_within(path, BYTES_LIT(ACL_SUPERUSER_NODE)) ||
           (t->level >= LEVEL_0_3 && path_is_within(path, BYTES_LIT(STORED_ACL_ROOT)));
}

int tx_ask(struct tx *t, enum permission right, struct bytes path)
{
    if (t->who != NULL && right != PERMISSION_READ && controls_acls(t, path) &&
        !permission_check(t->who, PERMISSION_ADMIN, path)) {
        return ERR_NOT_PERMITTED;
    }
    return permission_check(t->who, right, path) ? 0 : ERR_NOT_PERMITTED;
}

/* Tokens are no secret, and a recipe may write anything at its paths, so permissions alone
 * do not protect a grant. The 'w' cell of a session holds its user, if it was opened by
 * one. */
int tx_ask_owner(struct tx *t, struct bytes path, const struct node *n)
{
    uint8_t room[KV_ID_KEY_BYTES];
    struct bytes user;

    if (t->who == NULL || n->owner == 0 || n->owner == t->session) return 0;
    if (!kv_get(&t->over.view, kv_id_key(room, 'w', n->owner), &user)) return 0;
    if (bytes_equal(bytes_cut(&user, 0), bytes_str(t->who->name))) return 0;
    return permission_check(t->who, PERMISSION_ADMIN | PERMISSION_ALONE, path)
               ? 0
               : ERR_NOT_PERMITTED;
}

struct tx_unasked tx_unasked_begin(struct tx *t)
{
    const struct tx_unasked u = { t->who, t->ops.len };

    t->who = NULL;
    return u;
}

void tx_unasked_end(struct tx *t, struct tx_unasked u)
{
    t->who = u.who;
    if (t->who == NULL || t->ops.len == u.from) return;
    buf_put_uint(&t->unasked, u.from);
    buf_put_uint(&t->unasked, t->ops.len);
}

/* 0: none is needed. */
static enum permission right_of_op(const struct op *op)
{
    switch (op->kind) {
    case OP_CREATE:
        return PERMISSION_CREATE;
    case OP_SET:
    case OP_TOUCH:
        return PERMISSION_WRITE;
    case OP_DELETE:
        return PERMISSION_DELETE;
    case OP_QUOTA:
        return PERMISSION_ADMIN;
    case OP_SESSION_OPEN:
    case OP_SESSION_CLOSE:
    case OP_SESSION_ACK:
    case OP_SESSION_END:
        return 0;
    case OP_MEMBERS:
    case OP_LEVEL:
        return PERMISSION_ADMIN; /* their path is empty, which no rule allows */
    }
    return PERMISSION_ADMIN;
}

/* Missing parents come right before what is created below them. */
static bool is_parent(const struct op *op, struct reader next)
{
    struct op below;

    return op->kind == OP_CREATE && op->data.ptr == NULL && op->owner == 0 &&
           (op->life == NODE_STAYS || op->life == NODE_TRANSIENT) &&
           reader_left(&next) > 0 && op_decode(&next, &below) == 0 &&
           below.kind == OP_CREATE && bytes_equal(path_parent(below.path), op->path);
}

/* The server adds these ops as the consequence of another op, which needs a permission. */
static bool is_consequence(const struct op *op)
{
    return op->keeps || path_is_within(op->path, BYTES_LIT(TREE_LOCK_DELAYS));
}

bool tx_is_covered(struct tx *t)
{
    struct reader ops = reader_of(buf_bytes(&t->ops)),
                  unasked = reader_of(buf_bytes(&t->unasked));
    size_t from = SIZE_MAX, to = 0;
    struct op op;

    while (t->who != NULL && reader_left(&ops) > 0) {
        const size_t at = (size_t) (ops.at - t->ops.ptr);

        if (at >= to && reader_left(&unasked) > 0) {
            from = read_uint(&unasked);
            to = read_uint(&unasked);
        }
        CHECK(op_decode(&ops, &op) == 0);
        if (at >= from && at < to) continue;
        const enum permission right = right_of_op(&op);
        if (right == 0 || is_parent(&op, ops) || is_consequence(&op)) continue;
        if (!permission_check(t->who, right, op.path)) return false;
    }
    return true;
}
