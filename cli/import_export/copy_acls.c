#include "cli/import_export/copy_acls.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/jute/stored_acl.h"

struct copy_list {
    struct table_link by_czxid;
    struct list member;
    uint64_t czxid, number;
    struct jute_stored_acl is; /* borrows from bytes */
    uint8_t bytes[];
};

/* --- those that there are --- */

void copy_acls_init(struct copy_acls *l)
{
    *l = (struct copy_acls){ 0 };
    list_init(&l->all);
}

void copy_acls_fini(struct copy_acls *l)
{
    while (!list_empty(&l->all)) {
        struct copy_list *e = LIST_FIRST(&l->all, struct copy_list, member);

        table_remove(&l->by_czxid, &e->by_czxid);
        list_remove(&e->member);
        free(e);
    }
    table_fini(&l->by_czxid);
    free(l->last);
}

static void add(struct copy_acls *l, const tl_node *n)
{
    struct copy_list *e = mem_alloc(sizeof *e + n->len + 1);

    *e = (struct copy_list){ .czxid = n->stat.czxid };
    if (n->len > 0) memcpy(e->bytes, n->data, n->len);
    if (!jute_stored_acl_read(bytes_of(e->bytes, n->len), &e->is)) {
        free(e); /* the node above them; or made by hand */
        return;
    }
    if (e->is.later) e->czxid = e->is.czxid;
    e->number = strtoull(strrchr(n->path, '/') + 1, NULL, 10);
    list_init(&e->member);
    list_push(&l->all, &e->member);
    table_add(&l->by_czxid, &e->by_czxid, hash_u64(e->czxid, 0));
}

int copy_acls_read(struct copy_acls *l, tl_client *client)
{
    tl_stat stat;
    bool more = true;
    int code = tl_get_stat(client, STORED_ACL_ROOT, &stat);

    if (code == TL_NO_NODE) return 0;
    const uint64_t made = ((uint64_t) (uint32_t) stat.cversion + stat.num_children) / 2;
    if (code != 0 || made == l->made) return code;
    while (code == 0 && more) {
        tl_nodes *page = NULL;

        code = tl_tree(client, STORED_ACL_ROOT, l->last, 0, true, &page, &more);
        for (size_t i = 0; code == 0 && i < page->count; i++) add(l, tl_nodes_at(page, i));
        if (code == 0 && page->count > 0) {
            free(l->last);
            l->last = strdup(tl_nodes_at(page, page->count - 1)->path);
        }
        tl_nodes_free(page);
    }
    if (code == 0) l->made = made;
    return code;
}

static const struct copy_list *find(const struct copy_acls *l, const struct copy_node *n)
{
    const struct table_link *at = table_chain(&l->by_czxid, hash_u64(n->czxid, 0));
    const struct copy_list *newest = NULL;

    for (; at != NULL; at = at->next) {
        const struct copy_list *e = CONTAINER_OF(at, struct copy_list, by_czxid);
        if (e->czxid != n->czxid || !jute_stored_acl_is_of(&e->is, bytes_str(n->path)))
            continue;
        if (newest == NULL || e->number > newest->number) newest = e;
    }
    return newest;
}

void copy_acls_look_up(const struct copy_acls *l, struct copy_node *n)
{
    const struct copy_list *e = find(l, n);

    if (e == NULL) return;
    buf_put_bytes_raw(&n->acl, e->is.acl);
    n->aversion = e->is.aversion;
}

/* --- a transaction --- */

struct copy_text {
    struct list member;
    char bytes[];
};

void copy_ops_init(struct copy_ops *ops)
{
    *ops = (struct copy_ops){ 0 };
    list_init(&ops->texts);
}

void copy_ops_fini(struct copy_ops *ops)
{
    while (!list_empty(&ops->texts)) {
        struct copy_text *t = LIST_FIRST(&ops->texts, struct copy_text, member);

        list_remove(&t->member);
        free(t);
    }
    free(ops->at);
}

void copy_ops_add(struct copy_ops *ops, const tl_op *op)
{
    if (ops->count == ops->size) {
        ops->size = 2 * ops->size + 16;
        ops->at = mem_grow(ops->at, ops->size * sizeof *ops->at);
    }
    ops->at[ops->count++] = *op;
}

static const char *keep(struct copy_ops *ops, struct bytes s)
{
    struct copy_text *t = mem_alloc(sizeof *t + s.len + 1);

    if (s.len > 0) memcpy(t->bytes, s.ptr, s.len);
    t->bytes[s.len] = '\0';
    list_init(&t->member);
    list_push(&ops->texts, &t->member);
    return t->bytes;
}

/* --- lists in it --- */

static void drop(struct copy_ops *ops, const char *path)
{
    copy_ops_add(ops, &(tl_op){ .kind = TL_OP_DELETE, .path = path, .version = -1 });
}

/* A server that judged by the old list finds out. */
static void renew_mark(struct copy_ops *ops)
{
    if (ops->marks) return;
    ops->marks = true;
    drop(ops, STORED_ACL_MARKER);
    copy_ops_add(ops, &(tl_op){ .kind = TL_OP_CREATE, .path = STORED_ACL_MARKER });
}

void copy_acls_write(const struct copy_acls *l, const struct copy_change *change,
                     struct copy_ops *ops)
{
    const struct copy_node *to = change->to;
    const struct copy_list *old = to->exists ? find(l, to) : NULL;
    const struct jute_stored_acl list = { .later = to->exists,
                                          .czxid = to->exists ? to->czxid : 0,
                                          .aversion = to->exists ? to->aversion + 1 : 0,
                                          .path = bytes_str(to->path),
                                          .acl = buf_bytes(&change->from->acl) };
    struct buf data = { 0 };
    char path[64];

    jute_stored_acl_encode(&data, &list);
    copy_ops_add(ops, &(tl_op){ .kind = TL_OP_CREATE,
                                .path = STORED_ACL_ROOT "/",
                                .data = keep(ops, buf_bytes(&data)),
                                .len = data.len,
                                .flags = TL_SEQUENTIAL | TL_PARENTS });
    buf_fini(&data);
    if (to->exists || l->made == 0) renew_mark(ops);
    if (old == NULL) return;
    snprintf(path, sizeof path, STORED_ACL_ROOT "/%010" PRIu64, old->number);
    drop(ops, keep(ops, bytes_str(path)));
}
