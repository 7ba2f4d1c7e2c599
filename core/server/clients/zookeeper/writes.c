#include "core/server/clients/zookeeper/writes.h"

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/server/clients/job_builders.h"
#include "core/server/clients/zookeeper/acl_store.h"
#include "core/server/clients/zookeeper/connect.h"
#include "core/server/clients/zookeeper/reply_context.h"
#include "core/server/clients/zookeeper/reads.h"
#include "core/server/clients/zookeeper/reserved.h"
#include "core/tree/path.h"
#include "core/tree/tx.h"

static const int64_t TTL_MAX = (INT64_C(1) << 40) - 1;

/* --- one operation --- */

static bool is_sequential(int32_t flags)
{
    return flags == JUTE_SEQUENTIAL || flags == JUTE_EPHEMERAL_SEQUENTIAL ||
           flags == JUTE_TTL_SEQUENTIAL;
}

static bool flags_fit(const struct jute_ask *ask)
{
    const bool ttl = ask->number == JUTE_TTL || ask->number == JUTE_TTL_SEQUENTIAL;

    if (ask->number < JUTE_PERSISTENT || ask->number > JUTE_TTL_SEQUENTIAL) return false;
    if (ask->type != JUTE_CREATE_TTL) return !ttl;
    return ttl && ask->long_number > 0 && ask->long_number <= TTL_MAX;
}

static unsigned tx_flags_of(const struct jute_ask *ask)
{
    unsigned flags = is_sequential(ask->number) ? TX_SEQUENTIAL : 0;

    if (ask->number == JUTE_EPHEMERAL || ask->number == JUTE_EPHEMERAL_SEQUENTIAL) {
        flags |= TX_EPHEMERAL;
    }
    if (ask->number == JUTE_CONTAINER || ask->type == JUTE_CREATE_CONTAINER) {
        flags |= TX_CONTAINER;
    }
    /* /zookeeper is made when somebody needs it. */
    if (zk_path_is_special(zk_path_parent(ask->path))) flags |= TX_PARENTS;
    return flags;
}

/* Nobody may change it by this port. */
static bool is_closed(struct bytes path)
{
    return zk_path_is_hidden(path) || zk_path_is_config(path);
}

/* `acl`: the list that the node is to have. */
static int create_of(const struct conn *c, const struct jute_ask *ask, struct want *w,
                     struct buf *acl)
{
    struct buf *scratch = &((struct zk_all *) c->all)->scratch;
    const bool sequential = is_sequential(ask->number);

    if (!flags_fit(ask) || zk_path_is_malformed(ask->path)) return JUTE_BAD_ARGUMENTS;
    if (!zk_acl_take(c, &ask->acl, acl)) return JUTE_INVALID_ACL;
    if (!zk_path_is_valid(ask->path, sequential, scratch)) return ZK_WRONG_PATH;
    if (zk_path_is_hidden(ask->path) || zk_path_is_config(zk_path_parent(ask->path)))
        return JUTE_NO_AUTH;
    if (!sequential && zk_path_is_special(ask->path)) return JUTE_NODE_EXISTS;
    *w = (struct want){
        .kind = WANT_CREATE, .path = ask->path, .data = ask->data, .flags = tx_flags_of(ask)
    };
    if ((w->flags & TX_CONTAINER) != 0) w->kind = WANT_CREATE_AS;
    if (ask->type != JUTE_CREATE_TTL) return 0;
    w->kind = WANT_CREATE_AS;
    w->ttl_ms = (uint64_t) ask->long_number;
    return 0;
}

static int delete_of(const struct jute_ask *ask, struct want *w, struct buf *scratch)
{
    const struct bytes path = ask->path;

    if (zk_path_is_malformed(path) || path.len == 1 || zk_path_is_special(path)) {
        return JUTE_BAD_ARGUMENTS;
    }
    if (!zk_path_is_valid(path, false, scratch)) return JUTE_NO_NODE;
    *w = (struct want){ .kind = WANT_DELETE, .path = path, .version = ask->number };
    return 0;
}

static int change_of(const struct jute_ask *ask, struct want *w, struct buf *scratch)
{
    if (zk_path_is_malformed(ask->path) || !zk_path_is_valid(ask->path, false, scratch)) {
        return JUTE_BAD_ARGUMENTS;
    }
    *w = (struct want){ .kind = ask->type == JUTE_CHECK ? WANT_CHECK : WANT_SET,
                        .path = ask->path,
                        .data = ask->data,
                        .version = ask->number };
    return 0;
}

static int take_create(struct conn *c, const struct jute_ask *ask,
                       struct zk_write_ops *wants)
{
    struct buf acl = { 0 };
    struct want w;
    int error = create_of(c, ask, &w, &acl);

    if (error == 0) error = zk_build_create(c, wants, &w, buf_bytes(&acl));
    if (error == 0) {
        wants->ephemeral |= (w.flags & TX_EPHEMERAL) != 0;
        zk_part_add(&wants->ops, &w);
    }
    buf_fini(&acl);
    return error;
}

static int take_acl(struct conn *c, const struct jute_ask *ask, struct zk_write_ops *wants)
{
    struct buf *scratch = &((struct zk_all *) c->all)->scratch, acl = { 0 };
    int error = JUTE_INVALID_ACL;

    if (zk_path_is_malformed(ask->path) || !zk_path_is_valid(ask->path, false, scratch)) {
        return JUTE_BAD_ARGUMENTS;
    }
    if (is_closed(ask->path)) {
        error = JUTE_NO_AUTH;
    } else if (zk_acl_take(c, &ask->acl, &acl)) {
        error = zk_build_acl(c, wants, ask, buf_bytes(&acl));
    }
    buf_fini(&acl);
    return error;
}

int zk_want_take(struct conn *c, const struct jute_ask *ask, struct zk_write_ops *wants)
{
    struct buf *scratch = &((struct zk_all *) c->all)->scratch;
    const bool deletes = ask->type == JUTE_DELETE;
    struct want w;

    if (ask->type == JUTE_SET_ACL) return take_acl(c, ask, wants);
    if (!deletes && ask->type != JUTE_SET_DATA && ask->type != JUTE_CHECK) {
        return take_create(c, ask, wants);
    }
    int error = deletes ? delete_of(ask, &w, scratch) : change_of(ask, &w, scratch);
    if (error != 0) return error;
    if (is_closed(ask->path)) return JUTE_NO_AUTH;
    if (deletes) {
        error = zk_build_delete(c, wants, ask->path);
    } else {
        error = zk_build_node(c, wants, ask->path,
                              ask->type == JUTE_CHECK ? ZK_READ : ZK_WRITE);
    }
    if (error == 0) zk_part_add(&wants->ops, &w);
    return error;
}

/* --- requests --- */

/* No list was made or replaced since this server looked. */
static struct want lists_guard(struct conn *c)
{
    const struct zk_acl_store *lists = &((struct zk_all *) c->all)->lists;

    (void) zk_acl_store_now(c);
    if (lists->mark == 0) {
        return (struct want){ .kind = WANT_CHECK_ABSENT,
                              .path = BYTES_LIT(ACL_MARKER_NODE) };
    }
    return (struct want){ .kind = WANT_GUARD,
                          .path = BYTES_LIT(ACL_MARKER_NODE),
                          .token = lists->mark };
}

/* One operation and nothing but guards: its result has no more than it needs. */
static bool is_single(const struct job *j, const struct zk_write_ops *wants,
                      const struct want *mark)
{
    return j->method != JUTE_MULTI && !wants->loose && wants->behind.count == 0 &&
           mark->kind == WANT_GUARD;
}

void zk_wants_send(struct job *j, struct zk_write_ops *wants)
{
    struct zk_conn *own = zk_conn_of(j->conn);
    const struct want alive = { .kind = WANT_ALIVE, .token = own->session };
    const struct want unchanged = lists_guard(j->conn);
    struct request r = { .kind = REQUEST_WRITE, .single = is_single(j, wants, &unchanged) };
    struct buf all = { 0 };

    want_encode(&all, &alive);
    want_encode(&all, &unchanged);
    buf_put_bytes_raw(&all, buf_bytes(&wants->guards.wants));
    buf_put_bytes_raw(&all, buf_bytes(&wants->ops.wants));
    buf_put_bytes_raw(&all, buf_bytes(&wants->behind.wants));
    j->guards = ZK_GUARDS + wants->guards.count;
    r.wants_count = j->guards + wants->ops.count + wants->behind.count;
    r.wants = buf_bytes(&all);
    zk_fence_request(j->conn, &r, wants->ephemeral);
    job_build_write(j, &r);
    j->session = own->session; /* on this connection still */
    if (wants->alone) j->conn->one_by_one = true;
    buf_fini(&all);
    zk_write_ops_fini(wants);
}

static void note_path(struct job *j, const struct jute_ask *ask)
{
    struct buf items = { 0 };

    zk_reply_context_put_item(&items, ask->type, ask->path);
    zk_reply_context_put(j->conn,
                         &(struct zk_reply_context){ .number = j->number, .count = 1 },
                         buf_bytes(&items));
    buf_fini(&items);
}

void zk_write_ask(struct job *j, int32_t type, struct bytes body)
{
    struct reader r = reader_of(body);
    struct zk_write_ops wants = { 0 };
    struct jute_ask ask;

    if (!jute_ask_read(&r, type, &ask)) {
        zk_refuse_ask(j, JUTE_BAD_BYTES);
        return;
    }
    const int error = zk_want_take(j->conn, &ask, &wants);
    if (error == 0) {
        j->method = (uint32_t) type;
        if (wants.ephemeral || zk_acl_store_now(j->conn) != NULL) note_path(j, &ask);
        zk_wants_send(j, &wants);
        return;
    }
    zk_write_ops_fini(&wants);
    if (error == ZK_WRONG_PATH) {
        zk_read_ask(j, ZK_WRONG_PATH, ask.path);
    } else {
        zk_refuse_ask(j, error);
    }
}

/* --- answers --- */

bool zk_is_created(const struct result_part *part, struct bytes path)
{
    return part->kind == WANT_CREATE && part->path.len >= path.len &&
           (path.len == 0 || memcmp(part->path.ptr, path.ptr, path.len) == 0);
}

void zk_stat_complete(struct conn *c, uint64_t zxid, struct bytes path,
                      struct stat_view *stat)
{
    struct zk_acl_store *lists = &((struct zk_all *) c->all)->lists;
    const bool are_some =
        zk_acl_store_refresh(lists, driver_view(c->service->driver), zxid);
    const struct zk_stored_acl *list =
        are_some ? zk_stored_acl_of(lists, path, stat->czxid) : NULL;

    if (list != NULL) stat->aversion = list->is.aversion;
}

void zk_written(struct buf *out, struct job *j, const struct result *r)
{
    const uint32_t skipped = r->parts_count == 1 ? 0 : j->guards; /* is_single() */
    struct result_parts parts = result_parts_of(r);
    struct result_part part = { 0 };
    struct zk_reply_context_item item = { 0 };
    struct zk_reply_context note;
    struct reader items;

    if (zk_reply_context_take(j->conn, j->number, &note, &items))
        item = zk_reply_context_item_next(&items);
    if (r->code != 0) {
        zk_reply(out, j, r->zxid, zk_error_of(r->code));
        return;
    }
    for (uint32_t i = 0; i <= skipped && i < r->parts_count; i++) {
        CHECK(result_part_next(&parts, &part) == 0);
    }
    const bool creates = part.kind == WANT_CREATE;
    if (creates && !zk_is_created(&part, item.path)) {
        j->ends = true; /* it is the result of another request, see the header */
        return;
    }
    const size_t begun = zk_reply_begin(out, j, r->zxid, JUTE_OK);
    if (creates) jute_put_bytes(out, part.path);
    if (j->method != JUTE_CREATE && j->method != JUTE_DELETE) {
        const struct bytes path = creates ? part.path : item.path;
        if (path.len > 0) zk_stat_complete(j->conn, r->zxid, path, &part.stat);
        zk_put_stat(out, &part.stat);
    }
    zk_reply_end(out, begun);
}
