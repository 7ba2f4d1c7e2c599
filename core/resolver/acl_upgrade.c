#include "core/resolver/acl_upgrade.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/resolver/inside.h"
#include "core/tree/legacy_acls.h"
#include "core/tree/path.h"
#include "core/tree/tx_acl.h"

#define RECORDS BYTES_LIT(STORED_ACL_ROOT)

enum { STEP_NODES = 500, STEP_BYTES_AIM = 256 << 10 };

static const struct asker nobody = { 0 };

enum acl_upgrade_phase { ACL_UPGRADE_IDLE = 0, ACL_UPGRADE_VISITING, ACL_UPGRADE_DELETING };

struct acl_upgrade {
    enum acl_upgrade_phase phase;
    struct buf cursor; /* the key of the last node visited, or the last record's name */
    struct legacy_acls records; /* unless the phase is idle */
};

struct acl_upgrade *acl_upgrade_new(void)
{
    return mem_zalloc(sizeof(struct acl_upgrade));
}

void acl_upgrade_free(struct acl_upgrade *u)
{
    free(u);
}

void acl_upgrade_clear(struct acl_upgrade *u)
{
    buf_fini(&u->cursor);
    if (u->phase != ACL_UPGRADE_IDLE) legacy_acls_fini(&u->records);
    *u = (struct acl_upgrade){ 0 };
}

static void delete_if_empty(struct tx *t, struct bytes path)
{
    struct node n;

    if (node_find(&t->over.view, path, &n) && n.children == 0) {
        tx_append(t, &(struct op){ .kind = OP_DELETE, .path = path });
    }
}

/* Only servers of release 0.2.0 needed the marker. */
void acl_upgrade_begin(struct resolver *r)
{
    delete_if_empty(&r->tx, BYTES_LIT(STORED_ACL_MARKER));
}

static void enter(struct acl_upgrade *u, enum acl_upgrade_phase phase)
{
    u->phase = phase;
    buf_clear(&u->cursor);
}

/* Returns the size of the node. */
static size_t visit_next(struct tx *t, struct acl_upgrade *u, struct buf *path)
{
    struct node n;

    if (!kv_next(&t->over.view, BYTES_LIT("n"), &u->cursor)) {
        enter(u, ACL_UPGRADE_DELETING);
        return 0;
    }
    node_key_path(path, buf_bytes(&u->cursor));
    CHECK(node_find(&t->over.view, buf_bytes(path), &n));
    const struct node_acl acl = legacy_acls_resolve(&u->records, buf_bytes(path), &n);

    if (acl.version != n.aversion || !bytes_equal(acl.list, n.acl))
        tx_append_acl(t, buf_bytes(path), acl);
    return n.data.len + acl.list.len + path->len;
}

/* A user's nodes below a record stay, and so does the emptied record. Returns its size. */
static size_t delete_next(struct tx *t, struct acl_upgrade *u, struct buf *path)
{
    struct node record;

    if (!node_child_next(&t->over.view, RECORDS, buf_bytes(&u->cursor), KV_FORWARD,
                         &u->cursor)) {
        delete_if_empty(t, RECORDS);
        acl_upgrade_clear(u);
        return 0;
    }
    path_join(path, RECORDS, buf_bytes(&u->cursor));
    CHECK(node_find(&t->over.view, buf_bytes(path), &record));
    tx_append(t, &(struct op){ .kind = record.children == 0 ? OP_DELETE : OP_SET,
                               .path = buf_bytes(path),
                               .data = BYTES_LIT("") });
    return record.data.len + path->len;
}

static void step(struct resolver *r, struct acl_upgrade *u)
{
    const enum acl_upgrade_phase phase = u->phase;
    struct buf path = { 0 };
    size_t bytes = 0;

    txn_begin(r, 0, UINT32_MAX);
    for (int i = 0; i < STEP_NODES && bytes < STEP_BYTES_AIM && u->phase == phase; i++)
        bytes +=
            (phase == ACL_UPGRADE_VISITING ? visit_next : delete_next)(&r->tx, u, &path);
    buf_fini(&path);
    if (r->tx.ops.len > 0 && txn_commit(r, &nobody, TXN_FINAL, (struct bytes){ 0 }) != 0)
        acl_upgrade_clear(u); /* U1 */
}

bool resolver_migrate(struct resolver *r, struct resolver_time time)
{
    struct acl_upgrade *u = r->acl_upgrade;

    if (u->phase == ACL_UPGRADE_IDLE) {
        if (!legacy_acls_remain(&r->pending.view)) return false;
        legacy_acls_init(&u->records, &r->pending.view);
        enter(u, ACL_UPGRADE_VISITING);
    }
    set_time(r, time);
    /* Nobody calls again once the last record is gone, so the pass ends with it. */
    do step(r, u);
    while (u->phase == ACL_UPGRADE_DELETING && !legacy_acls_remain(&r->pending.view));
    return true;
}
