#include "core/tree/legacy_acls.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/tree/path.h"

enum { DIGITS_MAX = 20 }; /* of a sequence number */

struct legacy_acl {
    struct table_link by_node;
    struct list member;
    uint64_t czxid;                /* of the protected node */
    uint64_t number;               /* the name of the record */
    struct jute_stored_acl record; /* borrows from `bytes` */
    uint8_t bytes[];
};

static void entry_free(struct legacy_acls *l, struct legacy_acl *e)
{
    table_remove(&l->by_node, &e->by_node);
    list_remove(&e->member);
    free(e);
}

void legacy_acls_fini(struct legacy_acls *l)
{
    while (!list_empty(&l->all))
        entry_free(l, LIST_FIRST(&l->all, struct legacy_acl, member));
    table_fini(&l->by_node);
}

static uint64_t hash_of(const struct legacy_acls *l, uint64_t czxid, struct bytes path)
{
    return hash_keyed(path, hash_u64(czxid, l->seed));
}

static struct legacy_acl *entry_find(const struct legacy_acls *l, uint64_t czxid,
                                     struct bytes path, bool sequential)
{
    if (l->by_node.count == 0) return NULL;
    struct table_link *at = table_chain(&l->by_node, hash_of(l, czxid, path));

    for (; at != NULL; at = at->next) {
        struct legacy_acl *e = CONTAINER_OF(at, struct legacy_acl, by_node);

        if (e->czxid == czxid && e->record.sequential == sequential &&
            bytes_equal(e->record.path, path))
            return e;
    }
    return NULL;
}

/* Only the newest record of a node is kept, so that no records can make a lookup slow. */
static void add(struct legacy_acls *l, const struct node *n, uint64_t number)
{
    struct jute_stored_acl record;

    if (!jute_stored_acl_read(n->data, &record)) return;
    /* No release wrote such a record, and the upgrade would copy it into many nodes. */
    if (record.sequential && record.acl.len > ACL_BYTES_MAX) return;
    const uint64_t czxid = record.later ? record.czxid : n->czxid;
    struct legacy_acl *e = entry_find(l, czxid, record.path, record.sequential);

    if (e != NULL && e->number >= number) return;
    if (e != NULL) entry_free(l, e);
    e = mem_zalloc(sizeof *e + n->data.len);
    memcpy(e->bytes, n->data.ptr, n->data.len);
    CHECK(jute_stored_acl_read(bytes_of(e->bytes, n->data.len), &e->record));
    e->czxid = czxid;
    e->number = number;
    list_init(&e->member);
    list_push(&l->all, &e->member);
    table_add(&l->by_node, &e->by_node, hash_of(l, czxid, record.path));
}

/* Advances `name` to the next record. The migration empties a record that it cannot delete. */
static bool next_record(struct kv_view *v, struct buf *name, struct node *n,
                        uint64_t *number)
{
    const struct bytes root = BYTES_LIT(STORED_ACL_ROOT);
    struct buf path = { 0 };
    bool found = false;

    while (!found && node_child_next(v, root, buf_bytes(name), KV_FORWARD, name)) {
        path_join(&path, root, buf_bytes(name));
        found = path_sequence_number(buf_bytes(&path), number) &&
                node_find(v, buf_bytes(&path), n) && n->data.len > 0;
    }
    buf_fini(&path);
    return found;
}

bool legacy_acls_remain(struct kv_view *v)
{
    struct buf name = { 0 };
    struct node n;
    uint64_t number;
    const bool remain = node_find(v, BYTES_LIT(STORED_ACL_ROOT), &n) && n.children > 0 &&
                        next_record(v, &name, &n, &number);

    buf_fini(&name);
    return remain;
}

void legacy_acls_init(struct legacy_acls *l, struct kv_view *v)
{
    struct buf name = { 0 };
    struct node n;
    uint64_t number;

    *l = (struct legacy_acls){ .seed = v->seed };
    list_init(&l->all);
    while (next_record(v, &name, &n, &number)) add(l, &n, number);
    buf_fini(&name);
}

/* --- lookups --- */

static const struct legacy_acl *newest_record(const struct legacy_acls *l,
                                              struct bytes path, uint64_t czxid)
{
    if (l->by_node.count == 0) return NULL;
    const struct legacy_acl *newest = entry_find(l, czxid, path, false);
    size_t len = path.len;

    /* The record of a sequential node lacks its number, which may follow other digits. */
    while (len > 0 && path.len - len < DIGITS_MAX && path.ptr[len - 1] >= '0' &&
           path.ptr[len - 1] <= '9')
        len--;
    for (; len + JUTE_STORED_ACL_DIGITS <= path.len; len++) {
        const struct legacy_acl *e = entry_find(l, czxid, bytes_of(path.ptr, len), true);

        if (e != NULL && (newest == NULL || e->number > newest->number)) newest = e;
    }
    return newest;
}

struct node_acl legacy_acls_resolve(const struct legacy_acls *l, struct bytes path,
                                    const struct node *n)
{
    const struct legacy_acl *e = newest_record(l, path, n->czxid);
    const bool has_own = n->acl.len > 0 || n->aversion != 0;

    if (e == NULL || (has_own && n->aversion >= e->record.aversion)) {
        return (struct node_acl){ n->acl, n->aversion };
    }
    return (struct node_acl){ e->record.acl, e->record.aversion };
}
