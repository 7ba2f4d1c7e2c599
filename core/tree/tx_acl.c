#include "core/tree/tx_acl.h"

#include "core/base/errors.h"
#include "core/tree/path.h"
#include "core/tree/sequence.h"
#include "core/tree/tx_inside.h"

void tx_append_acl(struct tx *t, struct bytes path, struct node_acl acl)
{
    const struct tx_unasked unasked = tx_unasked_begin(t);

    tx_append_uncounted(
        t, &(struct op){ .kind = OP_TOUCH, .path = path, .sets_acl = true, .acl = acl });
    tx_unasked_end(t, unasked);
}

static int store_acl(struct tx *t, struct bytes path, struct node_acl acl)
{
    if (!acl_is_valid(acl.list)) {
        tx_why(t,
               "the ACL must be a list in ZooKeeper's Jute encoding, with a size of "
               "at most %d bytes",
               ACL_BYTES_MAX);
        return ERR_BAD_OPTION;
    }
    const int err = tx_check_room(t, 1, path.len + acl.list.len);

    if (err != 0) return err;
    acl.list = acl_stored_form(acl.list);
    tx_append_acl(t, path, acl);
    return 0;
}

int tx_init_acl(struct tx *t, struct bytes path, struct bytes acl)
{
    if (acl.len == 0) return 0;
    if (t->full && !tx_take_reserve(t, acl.len)) return ERR_DISK_FULL;
    return store_acl(t, path, (struct node_acl){ .list = acl });
}

/* Reads the node whose ACL is to be replaced by one of `len` bytes. */
static int read_for_change(struct tx *t, enum permission right, struct bytes path,
                           size_t len, struct node *n)
{
    const int err = tx_check_writable(t, right, path);

    if (err != 0) return err;
    if (!tx_find_head(t, path, n)) return ERR_NO_NODE;
    if (tx_ask_acl(t, ACL_ADMIN, path, n) != 0) return ERR_NOT_PERMITTED;
    if (t->full && (len > n->acl.len || !tx_take_reserve(t, 0))) return ERR_DISK_FULL;
    return tx_ask_owner(t, path, n);
}

int tx_set_acl(struct tx *t, struct bytes path, struct bytes acl, int64_t aversion)
{
    struct node n;
    const int err = read_for_change(t, PERMISSION_WRITE, path, acl.len, &n);

    if (err != 0) return err;
    const int32_t current = n.aversion;

    if (aversion != -1 && aversion != current) return ERR_BAD_VERSION;
    tx_keep(t, path, &n);
    return store_acl(t, path, (struct node_acl){ acl, node_version_after(current) });
}

static int check_history(struct tx *t, const struct node *n,
                         const struct node_history *history, int32_t aversion)
{
    if (history->version == -1 || aversion == -1) {
        tx_why(t, "cannot restore the node: -1 is not a valid data version or ACL version");
        return ERR_BAD_OPTION;
    }
    if (history->created > SEQUENCE_RAISE_MAX && history->created > n->created) {
        tx_why(t, "cannot restore the node: its sequence counter has more than ten digits");
        return ERR_BAD_OPTION;
    }
    return 0;
}

int tx_restore(struct tx *t, struct bytes path, const struct node_history *history,
               struct node_acl acl)
{
    struct node n;
    int err = read_for_change(t, PERMISSION_ADMIN, path, acl.list.len, &n);

    if (err == 0) err = check_history(t, &n, history, acl.version);
    if (err == 0) err = tx_check_room(t, 2, 2 * path.len + acl.list.len);
    if (err != 0) return err;
    const bool changes_acl = acl.version != n.aversion || !bytes_equal(acl.list, n.acl);
    const struct tx_unasked unasked = tx_unasked_begin(t);
    struct op op = {
        .kind = OP_TOUCH, .path = path, .restores = true, .history = *history
    };

    /* At the limit, a client cannot add a margin for the children that are created meanwhile. */
    if (history->created >= SEQUENCE_RAISE_MAX && n.created > history->created)
        op.history.created = n.created;
    tx_keep(t, path, &n);
    tx_append(t, &op);
    tx_unasked_end(t, unasked);
    return changes_acl ? store_acl(t, path, acl) : 0;
}
