#include "core/resolver/acl_upgrade.h"

#include "core/base/check.h"
#include "core/resolver/inside.h"
#include "core/tree/path.h"
#include "core/tree/tx_acl.h"
#include "core/tree/tx_meter.h"

#define RECORDS BYTES_LIT(STORED_ACL_ROOT)

enum { STEP_BYTES_AIM = 256 << 10 };

static const struct asker nobody = { 0 };

void acl_upgrade_clear(struct acl_upgrade *u)
{
    buf_fini(&u->cursor);
    *u = (struct acl_upgrade){ 0 };
}

static void delete_if_empty(struct tx *t, struct bytes path)
{
    struct node n;

    if (node_find(&t->over.view, path, &n) && n.children == 0) {
        tx_append(t, &(struct op){ .kind = OP_DELETE, .path = path });
    }
}

/* Only servers of release 0.2.0 need the marker, and none of them is left. */
void acl_upgrade_begin(struct resolver *r)
{
    delete_if_empty(&r->tx, BYTES_LIT(STORED_ACL_MARKER));
}

static void enter(struct acl_upgrade *u, enum acl_upgrade_phase phase)
{
    u->phase = phase;
    buf_clear(&u->cursor);
}

static void visit_next(struct tx *t, struct acl_upgrade *u, struct buf *path)
{
    struct node n;

    if (!kv_next(&t->over.view, BYTES_LIT("n"), &u->cursor)) {
        enter(u, ACL_UPGRADE_DELETING);
        return;
    }
    node_key_path(path, buf_bytes(&u->cursor));
    CHECK(node_find(&t->over.view, buf_bytes(path), &n));
    tx_charge(t, cost_of_load(&n));
    const struct node_acl acl = tx_acl_of(t, buf_bytes(path), &n);

    if (acl.version == n.aversion && bytes_equal(acl.list, n.acl)) return;
    CHECK(tx_append_acl(t, buf_bytes(path), acl));
}

static void delete_next(struct tx *t, struct acl_upgrade *u, struct buf *path)
{
    struct node record;

    if (!node_child_next(&t->over.view, RECORDS, buf_bytes(&u->cursor), KV_FORWARD,
                         &u->cursor)) {
        delete_if_empty(t, RECORDS);
        enter(u, ACL_UPGRADE_IDLE);
        return;
    }
    path_join(path, RECORDS, buf_bytes(&u->cursor));
    CHECK(node_find(&t->over.view, buf_bytes(path), &record));
    if (record.czxid <= u->zxid) delete_if_empty(t, buf_bytes(path)); /* U1 */
}

/* The importer of release 0.2.0 adds records at any level. */
static bool start_pass(struct resolver *r, struct acl_upgrade *u)
{
    struct node root;

    if (!node_find(&r->pending.view, RECORDS, &root)) return false;
    if (root.czxid == u->root_czxid && root.created == u->root_created) return false;
    u->zxid = r->zxid;
    u->root_czxid = root.czxid;
    u->root_created = root.created;
    enter(u, ACL_UPGRADE_VISITING);
    return true;
}

static void step(struct resolver *r, struct acl_upgrade *u)
{
    const enum acl_upgrade_phase phase = u->phase;
    struct buf path = { 0 };

    txn_begin(r, 0, UINT32_MAX);
    for (unsigned i = 0; i < STEP_NODES_MAX && u->phase == phase; i++) {
        (phase == ACL_UPGRADE_VISITING ? visit_next : delete_next)(&r->tx, u, &path);
        r->work++;
        if (r->tx.ops.len >= STEP_BYTES_AIM || tx_step_is_full(&r->tx)) break;
    }
    buf_fini(&path);
    if (r->tx.ops.len > 0 && txn_commit(r, &nobody, TXN_FINAL, (struct bytes){ 0 }) != 0)
        acl_upgrade_clear(u); /* U1 */
}

void acl_upgrade_run(struct resolver *r)
{
    struct guarded_work work = background_work("acl_upgrade", RECORDS);
    struct acl_upgrade *u = r->acl_upgrade;

    if (r->level.number < LEVEL_0_3 || r->full || !resolver_room(r)) return;
    if (u->phase == ACL_UPGRADE_IDLE && !start_pass(r, u)) return;
    if (background_enter(r, &work) != 0) return;
    step(r, u);
    (void) background_leave(r, &work);
}
