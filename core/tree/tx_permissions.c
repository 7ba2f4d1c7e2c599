/* tx_permissions.c -- checks the permissions that a transaction needs. See permission.h. */
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/level.h"
#include "core/jute/stored_acl.h"
#include "core/tree/acl_access.h"
#include "core/tree/creators.h"
#include "core/tree/lock_delay.h"
#include "core/tree/path.h"
#include "core/tree/tx_inside.h"
#include "core/tree/tx_meter.h"

/* Some nodes override the ACLs of all others: the leader moves any record below STORED_ACL_ROOT
 * into the node that it names. */
static bool may_override_acls(const struct tx *t, struct bytes path)
{
    if (path_is_within(path, BYTES_LIT(STORED_ACL_ROOT)))
        return permission_check(t->who, PERMISSION_ADMIN, BYTES_LIT("/"));
    return !path_is_within(path, BYTES_LIT(ACL_SUPERUSER_NODE)) ||
           permission_check(t->who, PERMISSION_ADMIN, path);
}

static bool overrides_acls(struct bytes path)
{
    return path_is_within(path, BYTES_LIT(ACL_SUPERUSER_NODE)) ||
           path_is_within(path, BYTES_LIT(STORED_ACL_ROOT));
}

/* Where no rule is enforced, anybody could otherwise become the superuser. */
static bool is_unchecked_stranger(const struct tx *t, struct bytes path)
{
    return t->acls.is_anonymous || (t->who != NULL && t->who->only_notes &&
                                    !t->who->may(t->who, PERMISSION_ADMIN, path));
}

int tx_ask(struct tx *t, enum permission right, struct bytes path)
{
    if (t->who != NULL && right != PERMISSION_READ && !may_override_acls(t, path))
        return ERR_NOT_PERMITTED;
    if (right != PERMISSION_READ && bytes_begin_with(path, BYTES_LIT("/zookeeper/.")) &&
        overrides_acls(path) && is_unchecked_stranger(t, path)) {
        tx_why(
            t,
            "this node overrides ZooKeeper ACLs: connect as an administrator, such as with "
            "`--servers unix:DATA/admin.sock`");
        return ERR_NOT_PERMITTED;
    }
    return permission_check(t->who, right, path) ? 0 : ERR_NOT_PERMITTED;
}

int tx_check_acl(struct tx *t, enum acl_permission permission, struct bytes path,
                 struct bytes acl)
{
    enum { COST_OF_ACL_STEP = 512 };
    const struct acl_subject subject = { t->who, t->acls.is_anonymous };
    uint64_t steps = 0;

    if (t->acls.are_checked) return 0;
    const bool admits = acl_admits(subject, path, acl, permission, &steps);

    tx_charge(t, steps * COST_OF_ACL_STEP);
    if (admits) return 0;
    buf_clear(&t->why);
    /* A recursive delete or a copy can reach a node whose name a rule hides. */
    if (!permission_holds(t->who, PERMISSION_READ, path)) path = BYTES_LIT("a node");
    buf_printf(&t->why, "%.*s ", (int) path.len, (const char *) path.ptr);
    acl_denial_put(&t->why, permission);
    if (t->acl_denial.len == 0) buf_put_bytes_raw(&t->acl_denial, buf_bytes(&t->why));
    return ERR_NOT_PERMITTED;
}

int tx_ask_parent_acl(struct tx *t, struct bytes path)
{
    struct node parent;

    if (t->acls.are_checked || (t->who == NULL && !t->acls.is_anonymous)) return 0;
    if (path_is_reserved(path) ||
        !node_read_head(&t->over.view, path_parent(path), &parent))
        return 0;
    return tx_ask_acl(t, ACL_DELETE, path_parent(path), &parent);
}

/* True if `who` may change the ephemeral node `n` without the `admin` permission. `user` is
 * the user who opened the session that owns `n`. */
static bool is_entitled(struct tx *t, const struct permission_request *who,
                        const struct node *n, struct bytes user)
{
    const bool is_callers =
        n->owner == t->session || bytes_equal(user, bytes_str(who->name));

    if (who->owner == NULL) return is_callers;
    return bytes_equal(user, bytes_str(who->owner)) ||
           (is_callers && creators_include(t, n, who));
}

/* Checks that the caller may change this ephemeral node, and that the owner of each running
 * recipe may too. Permission on the path is not enough: all users of a lock have that
 * permission, so one user could release a lock that another user holds.
 *
 * The entry with the key 'w' + session ID names the user who opened the session. It is
 * absent if the session has no user. */
int tx_ask_owner(struct tx *t, struct bytes path, const struct node *n)
{
    uint8_t room[KV_ID_KEY_BYTES];
    struct bytes cell;

    if (t->who == NULL || n->owner == 0) return 0;
    if (n->owner == t->session && t->who->owner == NULL) return 0;
    if (!kv_get(&t->over.view, kv_id_key(room, 'w', n->owner), &cell)) return 0;
    const struct bytes user = bytes_cut(&cell, 0);

    for (struct permission_request *who = t->who; who != NULL; who = who->around) {
        if (!is_entitled(t, who, n, user) &&
            !permission_check_one(who, PERMISSION_ADMIN | PERMISSION_ALONE, path)) {
            return ERR_NOT_PERMITTED;
        }
    }
    return 0;
}

struct tx_unasked tx_unasked_begin(struct tx *t)
{
    const struct tx_unasked u = { t->who, t->ops.len, t->acls };

    t->who = NULL;
    t->acls.is_anonymous = false;
    return u;
}

void tx_unasked_end(struct tx *t, struct tx_unasked u)
{
    t->who = u.who;
    t->acls = u.acls;
    if (t->who == NULL || t->ops.len == u.from) return;
    buf_put_uint(&t->unasked, u.from);
    buf_put_uint(&t->unasked, t->ops.len);
}

/* Returns the permission that the op needs, or 0 if it needs none. */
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
        return PERMISSION_ADMIN; /* these ops have an empty path, which no rule matches */
    }
    return PERMISSION_ADMIN;
}

/* Returns true if the op creates a missing parent for the node that the next op creates. */
static bool is_parent(const struct op *op, struct reader next)
{
    struct op below;

    return op->kind == OP_CREATE && op->data.ptr == NULL && op->owner == 0 &&
           (op->life == NODE_STAYS || op->life == NODE_TRANSIENT) &&
           reader_left(&next) > 0 && op_decode_valid(&next, &below) == 0 &&
           below.kind == OP_CREATE && bytes_equal(path_parent(below.path), op->path);
}

/* Returns true if the server added this op as a side effect of another op. Such an op needs no
 * permission of its own. */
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
        CHECK(op_decode_valid(&ops, &op) == 0);
        if (at >= from && at < to) continue;
        const enum permission right = right_of_op(&op);
        if (right == 0 || is_parent(&op, ops) || is_consequence(&op)) continue;
        if (!permission_check(t->who, right, op.path)) return false;
    }
    return true;
}
