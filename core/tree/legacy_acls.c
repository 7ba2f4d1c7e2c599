#include "core/tree/legacy_acls.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/tree/path.h"

/* So many entries without a record are tolerated before the index is rebuilt. */
enum { STALE_MIN = 1000 };

void legacy_acls_init(struct legacy_acls *l, uint64_t seed)
{
    *l = (struct legacy_acls){ .seed = seed };
    list_init(&l->all);
}

void legacy_acls_clear(struct legacy_acls *l)
{
    while (!list_empty(&l->all)) {
        struct legacy_acl *e = LIST_FIRST(&l->all, struct legacy_acl, member);

        table_remove(&l->by_czxid, &e->by_czxid);
        list_remove(&e->member);
        free(e);
    }
    table_fini(&l->by_czxid);
    legacy_acls_init(l, l->seed);
}

struct bytes legacy_acl_path(char room[LEGACY_ACL_PATH_BYTES], uint64_t number)
{
    snprintf(room, LEGACY_ACL_PATH_BYTES, STORED_ACL_ROOT "/%010" PRIu64, number);
    return bytes_str(room);
}

/* --- the index --- */

/* A record whose name is not a plain sequence number can be found again by each refresh. */
static bool is_known(const struct legacy_acls *l, const struct legacy_acl *e)
{
    if (l->by_czxid.count == 0) return false;
    const struct table_link *at = table_chain(&l->by_czxid, hash_u64(e->czxid, l->seed));

    for (; at != NULL; at = at->next) {
        const struct legacy_acl *other = CONTAINER_OF(at, struct legacy_acl, by_czxid);

        if (other->czxid == e->czxid && other->number == e->number &&
            other->len == e->len && memcmp(other->bytes, e->bytes, e->len) == 0)
            return true;
    }
    return false;
}

static void add(struct legacy_acls *l, const struct node *n, uint64_t number)
{
    struct legacy_acl *e = mem_zalloc(sizeof *e + n->data.len);

    if (n->data.len > 0) memcpy(e->bytes, n->data.ptr, n->data.len);
    if (!jute_stored_acl_read(bytes_of(e->bytes, n->data.len), &e->record)) {
        free(e);
        return;
    }
    e->czxid = e->record.later ? e->record.czxid : n->czxid;
    e->number = number;
    e->len = n->data.len;
    if (l->root_created > 0 && is_known(l, e)) {
        free(e);
        return;
    }
    list_init(&e->member);
    list_push(&l->all, &e->member);
    table_add(&l->by_czxid, &e->by_czxid, hash_u64(e->czxid, l->seed));
}

static void add_new(struct legacy_acls *l, struct kv_view *v)
{
    const struct bytes root = BYTES_LIT(STORED_ACL_ROOT);
    struct buf name = { 0 }, path = { 0 };
    struct node n;

    if (l->root_created > 0) buf_printf(&name, "%010" PRIu64, l->root_created - 1);
    while (node_child_next(v, root, buf_bytes(&name), KV_FORWARD, &name)) {
        uint64_t number;

        path_join(&path, root, buf_bytes(&name));
        if (!path_sequence_number(buf_bytes(&path), &number)) continue;
        if (node_find(v, buf_bytes(&path), &n)) add(l, &n, number);
    }
    buf_fini(&name);
    buf_fini(&path);
}

void legacy_acls_refresh(struct legacy_acls *l, struct kv_view *v, uint64_t zxid)
{
    struct node root = { 0 };

    if (zxid == l->zxid) return;
    MAYBE(node_find(v, BYTES_LIT(STORED_ACL_ROOT), &root));
    if (root.czxid != l->root_czxid || root.created < l->root_created ||
        l->by_czxid.count > 2 * root.children + STALE_MIN) {
        legacy_acls_clear(l);
    }
    if (root.created > l->root_created) add_new(l, v);
    l->root_czxid = root.czxid;
    l->root_created = root.created;
    l->zxid = zxid;
}

/* --- lookups --- */

const struct legacy_acl *legacy_acls_find(const struct legacy_acls *l, struct bytes path,
                                          uint64_t czxid)
{
    const struct legacy_acl *newest = NULL;

    if (l->by_czxid.count == 0) return NULL;
    const struct table_link *at = table_chain(&l->by_czxid, hash_u64(czxid, l->seed));
    for (; at != NULL; at = at->next) {
        const struct legacy_acl *e = CONTAINER_OF(at, struct legacy_acl, by_czxid);

        if (e->czxid != czxid || !jute_stored_acl_is_of(&e->record, path)) continue;
        if (newest == NULL || e->number > newest->number) newest = e;
    }
    return newest;
}

struct node_acl legacy_acls_resolve(const struct legacy_acls *l, struct bytes path,
                                    const struct node *n)
{
    const struct legacy_acl *e = legacy_acls_find(l, path, n->czxid);
    const bool has_own = n->acl.len > 0 || n->aversion != 0;

    if (e == NULL || (has_own && n->aversion >= e->record.aversion)) {
        return (struct node_acl){ n->acl, n->aversion };
    }
    return (struct node_acl){ e->record.acl, e->record.aversion };
}
