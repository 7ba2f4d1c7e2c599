#include "core/server/clients/zookeeper/write_builder.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/server/clients/job_builders.h"
#include "core/server/clients/dispatch.h"
#include "core/server/clients/zookeeper/acl_store.h"
#include "core/server/clients/zookeeper/reserved.h"
#include "core/tree/path.h"
#include "core/tree/tx.h"

void zk_part_add(struct zk_part *p, const struct want *w)
{
    want_encode(&p->wants, w);
    p->count++;
}

void zk_write_ops_fini(struct zk_write_ops *wants)
{
    buf_fini(&wants->guards.wants);
    buf_fini(&wants->ops.wants);
    buf_fini(&wants->behind.wants);
    buf_fini(&wants->made);
    *wants = (struct zk_write_ops){ 0 };
}

static struct zk_acl_store *lists_of(struct conn *c)
{
    return &((struct zk_all *) c->all)->lists;
}

static struct kv_view *view_of(struct conn *c)
{
    return driver_view(c->service->driver);
}

/* --- judging --- */

/* A node that this very request makes. */
static bool made_here(const struct zk_write_ops *wants, struct bytes path,
                      struct bytes *acl)
{
    struct reader r = reader_of(buf_bytes(&wants->made));

    while (reader_left(&r) > 0) {
        const struct bytes made = read_bytes(&r, SIZE_MAX);
        *acl = read_bytes(&r, SIZE_MAX);
        if (bytes_equal(made, path)) return true;
    }
    return false;
}

static void guard_node(struct zk_write_ops *wants, struct bytes path, const struct node *n)
{
    struct want w = { .kind = WANT_CHECK_ABSENT, .path = path };

    if (path_is_root(path) || zk_path_is_special(path)) return;
    if (n != NULL) w = (struct want){ .kind = WANT_GUARD, .path = path, .token = n->czxid };
    wants->loose |= n == NULL;
    zk_part_add(&wants->guards, &w);
}

int zk_build_node(struct conn *c, struct zk_write_ops *wants, struct bytes path,
                  unsigned permissions)
{
    const struct zk_acl_store *lists = zk_acl_store_now(c);
    struct bytes acl = { 0 };
    struct node n;

    if (made_here(wants, path, &acl)) {
        return zk_acl_allows(c, acl, permissions) ? 0 : JUTE_NO_AUTH;
    }
    if (lists == NULL) return 0;
    const bool there = node_read(view_of(c), path, &n);
    guard_node(wants, path, there ? &n : NULL);
    if (!there) return 0; /* which the tree will say */
    const struct zk_stored_acl *list = zk_stored_acl_of(lists, path, n.czxid);
    return list == NULL || zk_acl_allows(c, list->is.acl, permissions) ? 0 : JUTE_NO_AUTH;
}

/* --- lists --- */

static void put_list(struct zk_write_ops *wants, const struct jute_stored_acl *r,
                     unsigned flags)
{
    struct buf data = { 0 };

    jute_stored_acl_encode(&data, r);
    zk_part_add(&wants->behind,
                &(struct want){ .kind = WANT_CREATE,
                                .path = BYTES_LIT(ACL_STORE_NODE "/"),
                                .data = buf_bytes(&data),
                                .flags = flags | TX_SEQUENTIAL | TX_PARENTS });
    buf_fini(&data);
}

static void drop_list(struct zk_write_ops *wants, const struct zk_stored_acl *list)
{
    char path[64];

    snprintf(path, sizeof path, ACL_STORE_NODE "/%010" PRIu64, list->number);
    zk_part_add(
        &wants->behind,
        &(struct want){ .kind = WANT_DELETE, .path = bytes_str(path), .version = -1 });
}

/* Whoever judged before this is told that it counts no more. */
static void renew_mark(struct zk_write_ops *wants, const struct zk_acl_store *lists)
{
    const struct want old = { .kind = WANT_DELETE,
                              .path = BYTES_LIT(ACL_MARKER_NODE),
                              .version = -1 };
    const struct want new = { .kind = WANT_CREATE,
                              .path = BYTES_LIT(ACL_MARKER_NODE),
                              .flags = TX_PARENTS };

    if (wants->alone) return;
    if (lists->mark != 0) zk_part_add(&wants->behind, &old);
    zk_part_add(&wants->behind, &new);
    wants->alone = true;
}

int zk_build_create(struct conn *c, struct zk_write_ops *wants, const struct want *w,
                    struct bytes acl)
{
    const int error = zk_build_node(c, wants, zk_path_parent(w->path), ZK_CREATE);

    if (error != 0) return error;
    buf_put_bytes(&wants->made, w->path);
    buf_put_bytes(&wants->made, acl);
    if (acl.len == 0) return 0;
    put_list(wants,
             &(struct jute_stored_acl){ .sequential = (w->flags & TX_SEQUENTIAL) != 0,
                                        .path = w->path,
                                        .acl = acl },
             w->flags & TX_EPHEMERAL);
    if (!lists_of(c)->are_some) renew_mark(wants, lists_of(c));
    return 0;
}

int zk_build_delete(struct conn *c, struct zk_write_ops *wants, struct bytes path)
{
    const int error = zk_build_node(c, wants, zk_path_parent(path), ZK_DELETE);
    struct node n;

    if (error != 0 || !lists_of(c)->are_some || !node_read(view_of(c), path, &n))
        return error;
    const struct zk_stored_acl *list = zk_stored_acl_of(lists_of(c), path, n.czxid);
    if (list == NULL) return 0;
    guard_node(wants, path, &n);
    drop_list(wants, list);
    return 0;
}

int zk_build_acl(struct conn *c, struct zk_write_ops *wants, const struct jute_ask *ask,
                 struct bytes acl)
{
    const struct want stat = { .kind = WANT_STAT, .path = ask->path };
    struct zk_node n;

    if (!zk_node_read(c, ask->path, &n)) return JUTE_NO_NODE;
    const int error = zk_build_node(c, wants, ask->path, ZK_ADMIN);
    if (error != 0) return error;
    if (ask->number != -1 && ask->number != n.stat.aversion) return JUTE_BAD_VERSION;
    zk_part_add(&wants->ops, &stat);
    renew_mark(wants, lists_of(c));
    put_list(wants,
             &(struct jute_stored_acl){ .later = true,
                                        .czxid = n.stat.czxid,
                                        .aversion = n.stat.aversion + 1,
                                        .path = ask->path,
                                        .acl = acl },
             0);
    if (n.list != NULL) drop_list(wants, n.list);
    return 0;
}

/* --- order --- */

static bool is_there(struct conn *c, struct bytes path)
{
    struct node n;

    return node_read(view_of(c), path, &n);
}

static bool is_write(int32_t type)
{
    return type == JUTE_CREATE || type == JUTE_CREATE2 || type == JUTE_CREATE_CONTAINER ||
           type == JUTE_CREATE_TTL || type == JUTE_DELETE || type == JUTE_SET_DATA ||
           type == JUTE_CHECK || type == JUTE_MULTI || type == JUTE_SET_ACL;
}

static bool needs_more(struct conn *c, int32_t type, struct reader *r)
{
    const bool on_node = type == JUTE_SET_DATA || type == JUTE_CHECK;
    struct jute_ask ask;

    if (type == JUTE_MULTI || type == JUTE_SET_ACL) return true;
    if (!jute_ask_read(r, type, &ask) || zk_path_is_malformed(ask.path)) return false;
    if ((on_node || type == JUTE_DELETE) && !is_there(c, ask.path)) return true;
    return !on_node && !is_there(c, zk_path_parent(ask.path));
}

void zk_create_acl_marker(struct conn *c)
{
    const struct want mark = { .kind = WANT_CREATE,
                               .path = BYTES_LIT(ACL_MARKER_NODE),
                               .flags = TX_PARENTS };
    struct buf wants = { 0 };

    (void) zk_acl_store_now(c);
    if (lists_of(c)->mark != 0) return;
    struct job *j = dispatch_job(c);
    if (j == NULL) return;
    want_encode(&wants, &mark);
    j->method = ZK_FOUNDING;
    job_build_write(j, &(struct request){ .kind = REQUEST_WRITE,
                                          .single = true,
                                          .wants_count = 1,
                                          .wants = buf_bytes(&wants) });
    buf_fini(&wants);
    dispatch_request(j, 0, NULL);
}

bool zk_write_waits(struct conn *c, struct bytes message)
{
    struct reader r = reader_of(message);

    if (c->jobs == 0 || !lists_of(c)->are_some) return false;
    (void) jute_int(&r);
    const int32_t type = jute_int(&r);
    if (!is_write(type) || !needs_more(c, type, &r)) return false;
    c->one_by_one = true; /* looked at again when all is answered */
    return true;
}
