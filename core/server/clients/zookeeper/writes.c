#include "core/server/clients/zookeeper/writes.h"

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/server/clients/job_builders.h"
#include "core/server/clients/zookeeper/connect.h"
#include "core/server/clients/zookeeper/reply_context.h"
#include "core/server/clients/zookeeper/reads.h"
#include "core/server/clients/zookeeper/reserved.h"
#include "core/tree/path.h"
#include "core/tree/tx.h"

static const int64_t TTL_MAX = (INT64_C(1) << 40) - 1;

enum {
    ENVELOPE_BYTES_MAX = 128, /* the maximum size of a request without its operations */
};

/* --- one operation --- */

void zk_want_add(struct zk_write_ops *ops, const struct want *w)
{
    want_encode(&ops->wants, w);
    ops->count++;
    ops->ephemeral |= (w->flags & TX_EPHEMERAL) != 0;
}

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
    /* /zookeeper is created on demand. */
    if (zk_path_is_special(zk_path_parent(ask->path))) flags |= TX_PARENTS;
    return flags;
}

/* Returns true if the client may not write this path. As in ZooKeeper, the superuser may
 * replace the data of /zookeeper/config. */
static bool is_closed(const struct conn *c, const struct jute_ask *ask)
{
    if (!zk_path_is_config(ask->path)) return zk_path_is_hidden(ask->path);
    return ask->type != JUTE_SET_DATA || !zk_is_superuser(c);
}

/* `acl` receives the new node's ACL. */
static int create_of(struct conn *c, const struct jute_ask *ask, struct want *w,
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
    w->acl = buf_bytes(acl);
    if ((w->flags & TX_CONTAINER) != 0 || acl->len > 0) w->kind = WANT_CREATE_AS;
    if (ask->type != JUTE_CREATE_TTL) return 0;
    w->kind = WANT_CREATE_AS;
    w->ttl_ms = (uint64_t) ask->long_number;
    return 0;
}

static int delete_of(const struct jute_ask *ask, struct want *w)
{
    const struct bytes path = ask->path;

    if (zk_path_is_malformed(path) || path.len == 1 || zk_path_is_special(path)) {
        return JUTE_BAD_ARGUMENTS;
    }
    /* Only Tidelock's path rules are checked, because a native client can create names that
     * are invalid in ZooKeeper. */
    if (path_check_long(path) != 0) return JUTE_NO_NODE;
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

static int set_acl_of(struct conn *c, const struct jute_ask *ask, struct want *w,
                      struct buf *acl)
{
    struct buf *scratch = &((struct zk_all *) c->all)->scratch;

    if (zk_path_is_malformed(ask->path) || !zk_path_is_valid(ask->path, false, scratch)) {
        return JUTE_BAD_ARGUMENTS;
    }
    if (!zk_acl_take(c, &ask->acl, acl)) return JUTE_INVALID_ACL;
    *w = (struct want){ .kind = WANT_SET_ACL,
                        .path = ask->path,
                        .acl = buf_bytes(acl),
                        .version = ask->number };
    return 0;
}

static int want_of(struct conn *c, const struct jute_ask *ask, struct want *w,
                   struct buf *acl)
{
    struct buf *scratch = &((struct zk_all *) c->all)->scratch;
    int error;

    if (ask->type == JUTE_SET_ACL) {
        error = set_acl_of(c, ask, w, acl);
    } else if (ask->type == JUTE_DELETE) {
        error = delete_of(ask, w);
    } else if (ask->type == JUTE_SET_DATA || ask->type == JUTE_CHECK) {
        error = change_of(ask, w, scratch);
    } else {
        return create_of(c, ask, w, acl);
    }
    return error == 0 && is_closed(c, ask) ? JUTE_NO_AUTH : error;
}

int zk_want_take(struct conn *c, const struct jute_ask *ask, struct zk_write_ops *ops)
{
    struct buf acl = { 0 };
    struct want w = { 0 };
    /* Checks the size before each operation, because the ACL scheme "auth" can expand a small
     * request enormously. */
    const int error =
        ops->wants.len > RPC_BYTES_MAX ? JUTE_BAD_ARGUMENTS : want_of(c, ask, &w, &acl);

    if (error == 0) zk_want_add(ops, &w);
    buf_fini(&acl);
    return error;
}

/* --- requests --- */

bool zk_wants_send(struct job *j, const struct zk_write_ops *ops)
{
    struct buf all = { 0 };

    /* Reserve enough space that the buffer usually does not have to grow. */
    buf_reserve(&all, ENVELOPE_BYTES_MAX + ops->wants.len);
    want_encode(&all, &(struct want){ .kind = WANT_ZOOKEEPER,
                                      .token = zk_conn_of(j->conn)->session,
                                      .data = zk_identities(j->conn) });
    j->guards = 1;
    buf_put_bytes_raw(&all, buf_bytes(&ops->wants));
    struct request r = { .kind = REQUEST_WRITE,
                         .single = j->method != JUTE_MULTI,
                         .wants_count = j->guards + ops->count,
                         .wants = buf_bytes(&all) };
    const bool fits =
        r.wants_count <= REQUEST_WANTS_MAX && all.len <= RPC_BYTES_MAX - ENVELOPE_BYTES_MAX;

    if (fits) {
        zk_fence_request(j->conn, &r);
        job_build_write(j, &r);
        /* Setting j->session makes dispatch.c reject the job if the session is no longer
         * attached to this connection. */
        j->session = zk_conn_of(j->conn)->session;
    }
    buf_fini(&all);
    return fits;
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
    struct zk_write_ops ops = { 0 };
    struct jute_ask ask;

    if (!jute_ask_read(&r, type, &ask)) {
        zk_refuse_ask(j, JUTE_BAD_BYTES);
        return;
    }
    /* Reserve enough space that the buffer usually does not have to grow. */
    buf_reserve(&ops.wants, body.len + UINT_BYTES_MAX);
    int error = zk_want_take(j->conn, &ask, &ops);

    j->method = (uint32_t) type;
    if (error == 0 && !zk_wants_send(j, &ops)) error = JUTE_BAD_ARGUMENTS;
    buf_fini(&ops.wants);
    if (error == ZK_WRONG_PATH) {
        zk_read_ask(j, ZK_WRONG_PATH, ask.path);
    } else if (error != 0) {
        zk_refuse_ask(j, error);
    } else if (ops.ephemeral) {
        note_path(j, &ask);
    }
}

/* --- responses --- */

bool zk_is_created(const struct result_part *part, struct bytes path)
{
    return part->kind == WANT_CREATE && part->path.len >= path.len &&
           (path.len == 0 || memcmp(part->path.ptr, path.ptr, path.len) == 0);
}

bool zk_write_has_no_reply(const struct result *r)
{
    return r->code != 0 && zk_error_of(r->code) == 0;
}

void zk_written(struct buf *out, struct job *j, const struct result *r)
{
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
    for (uint32_t i = 0; i < r->parts_count;
         i++) { /* the last part is the operation's result */
        CHECK(result_part_next(&parts, &part) == 0);
    }
    const bool creates = part.kind == WANT_CREATE;
    if (item.path.len > 0 && !zk_is_created(&part, item.path)) {
        /* The result belongs to a write of the session's previous connection (writes.h). */
        j->ends = true;
        return;
    }
    const size_t begun = zk_reply_begin(out, j, r->zxid, JUTE_OK);
    if (creates) jute_put_bytes(out, part.path);
    if (j->method != JUTE_CREATE && j->method != JUTE_DELETE) zk_put_stat(out, &part.stat);
    zk_reply_end(out, begun);
}
