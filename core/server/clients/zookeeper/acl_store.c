#include "core/server/clients/zookeeper/acl_store.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/hash.h"

enum { DIGITS = 10, STALE_MIN = 1000 };

void zk_acl_store_init(struct zk_acl_store *l, uint64_t seed)
{
    *l = (struct zk_acl_store){ .seed = seed };
    list_init(&l->all);
}

static void forget_all(struct zk_acl_store *l)
{
    while (!list_empty(&l->all)) {
        struct zk_stored_acl *e = LIST_FIRST(&l->all, struct zk_stored_acl, member);
        table_remove(&l->by_czxid, &e->by_czxid);
        table_remove(&l->by_path, &e->by_path);
        list_remove(&e->member);
        free(e);
    }
    l->count = l->read = l->number = 0;
}

void zk_acl_store_fini(struct zk_acl_store *l)
{
    forget_all(l);
    table_fini(&l->by_czxid);
    table_fini(&l->by_path);
}

/* --- the index --- */

/* A name without the number at its end, which a list of a numbered node does not know. */
static struct bytes stem_of(struct bytes path)
{
    size_t len = path.len;

    while (len > 0 && path.ptr[len - 1] >= '0' && path.ptr[len - 1] <= '9') len--;
    return path.len - len >= DIGITS ? bytes_of(path.ptr, len) : path;
}

static uint64_t hash_of_path(const struct zk_acl_store *l, struct bytes path,
                             bool sequential)
{
    while (sequential && path.len > 0 && path.ptr[path.len - 1] >= '0' &&
           path.ptr[path.len - 1] <= '9')
        path.len--;
    return hash_bytes(sequential ? path : stem_of(path), l->seed);
}

static void add(struct zk_acl_store *l, const struct jute_stored_acl *r, uint64_t czxid,
                uint64_t number)
{
    struct zk_stored_acl *e = mem_alloc(sizeof *e + r->path.len + r->acl.len);

    *e = (struct zk_stored_acl){ .czxid = r->later ? r->czxid : czxid,
                                 .number = number,
                                 .is = *r };
    if (r->path.len > 0) memcpy(e->bytes, r->path.ptr, r->path.len);
    if (r->acl.len > 0) memcpy(e->bytes + r->path.len, r->acl.ptr, r->acl.len);
    e->is.path = bytes_of(e->bytes, r->path.len);
    e->is.acl = bytes_of(e->bytes + r->path.len, r->acl.len);
    list_init(&e->member);
    list_push(&l->all, &e->member);
    table_add(&l->by_czxid, &e->by_czxid, hash_u64(e->czxid, l->seed));
    table_add(&l->by_path, &e->by_path, hash_of_path(l, e->is.path, e->is.sequential));
    l->count++;
}

static void read_new(struct zk_acl_store *l, struct kv_view *v)
{
    struct buf name = { 0 }, next = { 0 }, path = { 0 };
    struct jute_stored_acl record;
    char last[24];
    struct node n;

    if (l->number > 0) {
        snprintf(last, sizeof last, "%010" PRIu64, l->number - 1);
        buf_put_bytes_raw(&name, bytes_str(last));
    }
    while (node_child_next(v, BYTES_LIT(ACL_STORE_NODE), buf_bytes(&name), KV_FORWARD,
                           &next)) {
        const struct buf swap = name;
        name = next;
        next = swap;
        buf_clear(&path);
        buf_put_bytes_raw(&path, BYTES_LIT(ACL_STORE_NODE "/"));
        buf_put_bytes_raw(&path, buf_bytes(&name));
        buf_put_u8(&name, '\0');
        l->number = strtoull((const char *) name.ptr, NULL, 10) + 1;
        name.len--;
        if (!node_read(v, buf_bytes(&path), &n) || !jute_stored_acl_read(n.data, &record))
            continue;
        add(l, &record, n.czxid, l->number - 1);
    }
    buf_fini(&name);
    buf_fini(&next);
    buf_fini(&path);
}

/* Whether a first list was made: the mark is another one then. */
static bool has_changed(struct zk_acl_store *l, struct kv_view *v)
{
    struct node n;
    const uint64_t mark = node_read(v, BYTES_LIT(ACL_MARKER_NODE), &n) ? n.czxid : 0;
    const bool changed = mark != l->mark;

    l->mark = mark;
    return changed;
}

bool zk_acl_store_refresh(struct zk_acl_store *l, struct kv_view *v, uint64_t zxid)
{
    struct node n;

    if (zxid == l->looked_zxid && zxid != 0) return l->are_some; /* it is the same state */
    l->looked_zxid = zxid;
    if (!has_changed(l, v) && !l->are_some) return false;
    l->are_some = node_read(v, BYTES_LIT(ACL_STORE_NODE), &n);
    if (!l->are_some) return false;
    /* The state is another one; or most are of nodes that have gone. */
    if (n.created < l->read || l->count > 2 * n.children + STALE_MIN) forget_all(l);
    if (n.created > l->read) read_new(l, v);
    l->read = n.created;
    return true;
}

const struct zk_stored_acl *zk_stored_acl_of(const struct zk_acl_store *l,
                                             struct bytes path, uint64_t czxid)
{
    const struct zk_stored_acl *newest = NULL;

    if (l->count == 0) return NULL;
    const struct table_link *at = table_chain(&l->by_czxid, hash_u64(czxid, l->seed));
    for (; at != NULL; at = at->next) {
        const struct zk_stored_acl *e = CONTAINER_OF(at, struct zk_stored_acl, by_czxid);
        if (e->czxid != czxid || !jute_stored_acl_is_of(&e->is, path)) continue;
        if (newest == NULL || e->number > newest->number) newest = e;
    }
    return newest;
}

const struct zk_stored_acl *zk_stored_acl_at(const struct zk_acl_store *l,
                                             struct bytes path)
{
    const struct zk_stored_acl *newest = NULL;

    if (l->count == 0) return NULL;
    const struct table_link *at = table_chain(&l->by_path, hash_of_path(l, path, false));
    for (; at != NULL; at = at->next) {
        const struct zk_stored_acl *e = CONTAINER_OF(at, struct zk_stored_acl, by_path);
        if (!jute_stored_acl_is_of(&e->is, path)) continue;
        if (newest == NULL || e->number > newest->number) newest = e;
    }
    return newest;
}
