/* requests_writes.c -- builds the jobs for single-operation writes, and the parts that
 * all writes share. */
#include <stdlib.h>

#include "core/resolver/txn/rejected_request.h"
#include "core/server/clients/conn.h"
#include "core/server/clients/msgpack/requests_inside.h"
#include "core/server/setup/lineage.h"
#include "core/tree/tx.h"

/* In `fence` and `holding`. The leader checks them in one step. */
enum { GRANTS_MAX = 15000 };

/* --- options of all writes --- */

static int read_session(struct rpc_values *v, const struct rpc_write_options *o,
                        struct request *r)
{
    const struct rpc_value *session = &o->session, *seq = &o->seq, *ack = &o->ack;

    if (session->given != seq->given || (ack->given && !session->given)) {
        return requests_refuse(v, ERR_BAD_OPTION,
                               "the options `session` and `seq` must be given together. "
                               "The option `ack` is allowed only with them");
    }
    if (session->given && (session->number == 0 || seq->number == 0)) {
        return requests_refuse(v, ERR_BAD_OPTION,
                               "`session` and `seq` must be 1 or higher");
    }
    r->session = session->number;
    r->seq = seq->number;
    r->ack = ack->number;
    return 0;
}

static bool read_version(const struct rpc_value *value, int64_t *version)
{
    *version = value->given ? value->integer : -1;
    return *version >= INT32_MIN && *version <= INT32_MAX;
}

void write_put_want(struct requests *q, struct request *r, const struct want *w)
{
    want_encode(&q->wants, w);
    r->wants_count++;
}

static bool read_cluster_id(struct bytes hex, uint64_t *id)
{
    char text[2 * sizeof *id + 1] = "";

    if (hex.len == 0 || hex.len >= sizeof text) return false;
    memcpy(text, hex.ptr, hex.len);
    *id = strtoull(text, NULL, 16);
    return strspn(text, "0123456789abcdefABCDEF") == hex.len;
}

/* In doubt, the guard applies. A restore gives the cluster a new ID, and both name it. */
static bool is_other_cluster(const struct job *j, uint64_t id)
{
    const uint64_t own = driver_queries(j->conn->service->driver)->machine->level.founding;

    return id != 0 && own != 0 && id != own && !lineage_has_successor(own, id);
}

/* Only a call has sections. For any other write, every guard is a condition. */
static void begin_section(struct requests *q, struct request *r, enum guard_role role)
{
    const struct want separator = { .kind = WANT_GUARD, .path = BYTES_LIT("/") };

    for (; r->kind == REQUEST_CALL && q->role < role; q->role++)
        write_put_want(q, r, &separator);
}

static int put_guards(struct requests *q, struct rpc_values *v,
                      const struct rpc_value *list, enum guard_role role, struct request *r,
                      const struct job *j)
{
    for (uint32_t i = 0; list->given && i < list->any->via.array.size; i++) {
        const msgpack_object_array *entry = &list->any->via.array.ptr[i].via.array;
        const struct want w = { .kind = WANT_GUARD,
                                .path = rpc_bytes(&entry->ptr[0]),
                                .token = entry->ptr[1].via.u64 };
        uint64_t cluster = 0;

        if (entry->size > 2 && !read_cluster_id(rpc_bytes(&entry->ptr[2]), &cluster)) {
            return requests_refuse(v, ERR_BAD_OPTION,
                                   "the third element of a guard must be a cluster ID in "
                                   "hexadecimal");
        }
        if (want_is_separator(&w)) {
            begin_section(q, r, GUARD_HELD_CONDITION);
        } else if (cluster == 0 || !is_other_cluster(j, cluster)) {
            begin_section(q, r, role);
            write_put_want(q, r, &w);
        }
    }
    return 0;
}

int write_begin(struct requests *q, struct rpc_values *v, const struct rpc_write_options *o,
                struct request *r, struct job *j)
{
    int code = read_session(v, o, r);

    buf_clear(&q->wants);
    q->role = GUARD_CONDITION;
    j->abandons = o->abandon.number != 0;
    if (o->alive.given)
        write_put_want(q, r,
                       &(struct want){ .kind = WANT_ALIVE, .token = o->alive.number });
    if (code == 0) code = put_guards(q, v, &o->guard, GUARD_CONDITION, r, j);
    const uint32_t conditions = r->wants_count;

    if (code == 0 && r->kind == REQUEST_CALL)
        code = put_guards(q, v, &v->CALL.holding, GUARD_HOLDING, r, j);
    if (code == 0) code = put_guards(q, v, &o->fence, GUARD_FENCE, r, j);
    q->grants_count = r->wants_count - conditions;
    if (r->kind == REQUEST_CALL && v->CALL.grant.number != 0)
        begin_section(q, r, GUARD_EXPECTS_GRANT);
    j->guards = r->wants_count;
    return code;
}

/* Replaces the request's operations with a guard that always fails, so that the request can
 * never take effect (see ABANDON_SESSION). A recipe call keeps its function and arguments,
 * which the recipe needs for cleanup. */
static void abandon(struct requests *q, struct request *r, struct job *j)
{
    buf_clear(&q->wants);
    r->wants_count = q->grants_count = 0;
    r->single = false;
    write_put_want(q, r, &(struct want){ .kind = WANT_ALIVE, .token = ABANDON_SESSION });
    j->guards = r->wants_count;
}

int write_end(struct requests *q, struct rpc_values *v, struct request *r, struct job *j)
{
    if (j->abandons) abandon(q, r, j);
    static_assert(MULTI_OPS_MAX == 1024, "the message says so");
    static_assert(GRANTS_MAX == 15000 && GRANTS_MAX + MULTI_OPS_MAX <= REQUEST_WANTS_MAX,
                  "likewise");
    if (q->grants_count > GRANTS_MAX + (r->kind == REQUEST_CALL ? GUARD_FENCE : 0))
        return requests_refuse(v, ERR_TOO_LARGE,
                               "a write can depend on at most 15000 grants, and this "
                               "client holds more: give the write its own guard");
    if (r->wants_count - q->grants_count > MULTI_OPS_MAX)
        return requests_refuse(
            v, ERR_TOO_LARGE,
            "a request is limited to 1024 operations, including its guards: split it");
    r->wants = buf_bytes(&q->wants);
    job_build_write(j, r);
    if (j->body.len <= RPC_BYTES_MAX) return 0;
    /* Encoding can enlarge a request: a float of 5 bytes may become an integer of 9. */
    return requests_refuse(v, ERR_TOO_LARGE,
                           "the request is too large in the server's encoding: send less "
                           "data in one request");
}

/* --- writes with one op --- */

void write_create_want(struct want *w, const struct create_options *o)
{
    const bool more = o->container || o->ttl_ms > 0 || o->linger_ms > 0;

    w->kind = more ? WANT_CREATE_AS : WANT_CREATE;
    w->flags = (o->ephemeral ? TX_EPHEMERAL : 0u) | (o->sequential ? TX_SEQUENTIAL : 0u) |
               (o->parents ? TX_PARENTS : 0u) | (o->container ? TX_CONTAINER : 0u);
    w->ttl_ms = o->ttl_ms;
    w->linger_ms = o->linger_ms;
}

static int write_single(struct requests *q, struct rpc_values *v, struct job *j,
                        const struct rpc_write_options *o, struct want *w)
{
    struct request r = { .kind = REQUEST_WRITE, .single = true };

    int code = write_begin(q, v, o, &r, j);
    if (code != 0) return code;
    if ((w->flags & TX_EPHEMERAL) != 0 && r.session == 0) {
        return requests_refuse(v, ERR_BAD_OPTION, "an ephemeral node needs a session");
    }
    write_put_want(q, &r, w);
    return write_end(q, v, &r, j);
}

int requests_create(struct requests *q, struct rpc_values *v, struct job *j)
{
    const struct create_options o = { .ephemeral = v->CREATE.ephemeral.number,
                                      .sequential = v->CREATE.sequential.number,
                                      .parents = v->CREATE.parents.number,
                                      .container = v->CREATE.container.number,
                                      .ttl_ms = v->CREATE.ttl_ms.number,
                                      .linger_ms = v->CREATE.linger_ms.number };
    struct want w = { .path = v->CREATE.path.bytes, .data = v->CREATE.data.bytes };

    write_create_want(&w, &o);
    return write_single(q, v, j, &v->CREATE.write, &w);
}

static int version_refuse(struct rpc_values *v)
{
    return requests_refuse(v, ERR_BAD_OPTION,
                           "version must be a 32-bit integer, or -1 for any version");
}

int requests_set(struct requests *q, struct rpc_values *v, struct job *j)
{
    struct want w = { .kind = WANT_SET,
                      .path = v->SET.path.bytes,
                      .data = v->SET.data.bytes };

    if (!read_version(&v->SET.version, &w.version)) return version_refuse(v);
    return write_single(q, v, j, &v->SET.write, &w);
}

int requests_put(struct requests *q, struct rpc_values *v, struct job *j)
{
    struct want w = { .kind = WANT_PUT,
                      .path = v->PUT.path.bytes,
                      .data = v->PUT.data.bytes,
                      .flags = TX_PARENTS,
                      .ttl_ms = v->PUT.ttl_ms.number };

    return write_single(q, v, j, &v->PUT.write, &w);
}

int requests_delete(struct requests *q, struct rpc_values *v, struct job *j)
{
    struct want w = { .kind = WANT_DELETE, .path = v->DELETE.path.bytes };

    if (!read_version(&v->DELETE.version, &w.version)) return version_refuse(v);
    return write_single(q, v, j, &v->DELETE.write, &w);
}

int requests_touch(struct requests *q, struct rpc_values *v, struct job *j)
{
    struct want w = { .kind = WANT_TOUCH, .path = v->TOUCH.path.bytes };

    return write_single(q, v, j, &v->TOUCH.write, &w);
}

int requests_delete_tree(struct requests *q, struct rpc_values *v, struct job *j)
{
    struct want w = { .kind = WANT_DELETE_TREE,
                      .path = v->DELETE_TREE.path.bytes,
                      .partly = v->DELETE_TREE.partly.number };

    return write_single(q, v, j, &v->DELETE_TREE.write, &w);
}

int requests_copy(struct requests *q, struct rpc_values *v, struct job *j)
{
    struct want w = { .kind = WANT_COPY,
                      .path = v->COPY.path.bytes,
                      .to = v->COPY.to.bytes };

    return write_single(q, v, j, &v->COPY.write, &w);
}

int requests_quota_set(struct requests *q, struct rpc_values *v, struct job *j)
{
    struct want w = { .kind = WANT_QUOTA,
                      .path = v->QUOTA_SET.path.bytes,
                      .nodes_max = v->QUOTA_SET.nodes.number,
                      .bytes_max = v->QUOTA_SET.bytes.number };

    if (v->QUOTA_SET.bytes.given && !v->QUOTA_SET.nodes.given)
        w.nodes_max = WANT_LIMIT_KEPT;
    if (v->QUOTA_SET.nodes.given && !v->QUOTA_SET.bytes.given)
        w.bytes_max = WANT_LIMIT_KEPT;
    return write_single(q, v, j, &v->QUOTA_SET.write, &w);
}
