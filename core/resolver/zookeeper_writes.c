#include "core/resolver/zookeeper_writes.h"

#include <stdlib.h>

#include "core/base/errors.h"
#include "core/resolver/inside.h"
#include "core/resolver/txn/bookkeeping.h"
#include "core/tree/path.h"
#include "core/tree/acl.h"
#include "core/tree/zookeeper_locks.h"

/* The ACL checks of one request may take about 90 ms. */
enum { FUEL_OF_ACL_STEP = 3, ACL_FUEL_MAX = 90000 * FUEL_OF_A_US };

struct zookeeper_write *zookeeper_write_new(void)
{
    return mem_zalloc(sizeof(struct zookeeper_write));
}

void zookeeper_write_free(struct zookeeper_write *z)
{
    buf_fini(&z->starts);
    free(z);
}

void zookeeper_write_begin(struct zookeeper_write *z, const struct request *q)
{
    struct reader wants = reader_of(q->wants);
    const uint8_t first = q->wants.len > 0 ? q->wants.ptr[0] : 0;
    struct want w;

    buf_clear(&z->starts);
    *z = (struct zookeeper_write){ .starts = z->starts };
    if (first != WANT_ZOOKEEPER) return;
    if (want_next(&wants, &w) != 0) return;
    z->identities = w.data;
    z->active = true;
}

int64_t zookeeper_want_at(const struct zookeeper_write *z, size_t offset)
{
    const size_t *starts = (const void *) z->starts.ptr;
    size_t count = z->starts.len / sizeof *starts;

    while (count > 0 && starts[count - 1] > offset) count--;
    return (int64_t) count - 1;
}

/* --- ACLs --- */

static int check_acl(struct resolver *r, struct bytes path, enum acl_permission permission)
{
    struct zookeeper_write *z = r->zookeeper;
    struct node n;

    if (!node_read_head(&r->tx.over.view, path, &n))
        return 0; /* the want itself will fail */
    const struct bytes acl = n.acl;
    uint64_t steps = 0;
    const bool allowed = acl_allows(acl, z->identities, permission, &steps);
    const uint64_t fuel = steps * FUEL_OF_ACL_STEP;

    z->fuel += fuel;
    if (z->fuel > ACL_FUEL_MAX) return ERR_TOO_LARGE;
    return allowed ? 0 : ERR_REFUSED; /* Z1 */
}

/* The path of a create can be invalid, or lack its sequence number. */
static struct bytes parent_of(struct bytes path)
{
    while (path.len > 0 && path.ptr[path.len - 1] != '/') path.len--;
    if (path.len > 1) path.len--;
    return path;
}

/* ZooKeeper reports a missing parent before it validates the path. */
static int admit_create(struct resolver *r, struct want *w)
{
    const struct bytes parent = parent_of(w->path);
    struct node n;

    if ((w->flags & TX_CONTAINER) != 0) w->flags |= TX_GRACE;
    if ((w->flags & TX_SEQUENTIAL) == 0 && path_check_long(w->path) != 0) {
        if (path_check_long(parent) != 0) return ERR_NO_NODE;
        if (tx_ask(&r->tx, PERMISSION_CREATE, parent) != 0) return ERR_NOT_PERMITTED;
        if (!node_read_head(&r->tx.over.view, parent, &n)) return ERR_NO_NODE;
    }
    if ((w->flags & TX_SEQUENTIAL) != 0 && (w->flags & TX_EPHEMERAL) != 0 &&
        zookeeper_lock_meets_native(&r->tx.over.view, w->path))
        return ERR_REFUSED;
    return check_acl(r, parent, ACL_CREATE);
}

/* Clients see these nodes from the start. They are stored when a write first needs them. */
static void store_builtin(struct tx *t, struct bytes path)
{
    struct node n;

    if (!bytes_equal(path, BYTES_LIT("/zookeeper")) &&
        !bytes_equal(path, BYTES_LIT("/zookeeper/config")) &&
        !bytes_equal(path, BYTES_LIT("/zookeeper/quota"))) {
        return;
    }
    if (node_find(&t->over.view, path, &n)) return;
    const struct tx_unasked unasked = tx_unasked_begin(t);

    if (bookkeeping_make_parents(t, path, NODE_STAYS)) {
        tx_append(t, &(struct op){ .kind = OP_CREATE, .path = path });
    }
    tx_unasked_end(t, unasked);
}

static int admit_change(struct resolver *r, const struct want *w,
                        enum acl_permission permission)
{
    store_builtin(&r->tx, w->path);
    return check_acl(r, w->path, permission);
}

int zookeeper_want_admit(struct resolver *r, struct want *w)
{
    struct zookeeper_write *z = r->zookeeper;

    if (!z->active) return 0;
    r->tx.acls.are_checked = true;
    buf_put(&z->starts, &r->tx.ops.len, sizeof r->tx.ops.len);
    if (w->kind == WANT_CREATE || w->kind == WANT_CREATE_AS) return admit_create(r, w);
    if (w->kind == WANT_DELETE) return check_acl(r, parent_of(w->path), ACL_DELETE);
    if (w->kind == WANT_SET) return admit_change(r, w, ACL_WRITE);
    if (w->kind == WANT_CHECK) return admit_change(r, w, ACL_READ);
    if (w->kind == WANT_SET_ACL) return admit_change(r, w, ACL_ADMIN);
    return 0;
}
