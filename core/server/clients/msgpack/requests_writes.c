/* requests_writes.c -- builds the jobs for single-operation writes, and the parts that
 * all writes share. */
#include "core/resolver/txn/rejected_request.h"
#include "core/server/clients/msgpack/requests_inside.h"
#include "core/tree/tx.h"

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

static bool put_guard(struct requests *q, struct request *r, const msgpack_object *pair)
{
    if (pair->type != MSGPACK_OBJECT_ARRAY || pair->via.array.size != 2) return false;
    const msgpack_object *path = &pair->via.array.ptr[0], *token = &pair->via.array.ptr[1];
    if (!rpc_is_text(path)) return false;
    if (token->type != MSGPACK_OBJECT_POSITIVE_INTEGER) return false;
    write_put_want(q, r,
                   &(struct want){ .kind = WANT_GUARD,
                                   .path = rpc_bytes(path),
                                   .token = token->via.u64 });
    return true;
}

/* A guard is one pair, or a list of pairs. */
static int read_guards(struct requests *q, struct rpc_values *v,
                       const struct rpc_write_options *o, struct request *r, struct job *j)
{
    const struct rpc_value *guard = &o->guard, *alive = &o->alive;
    bool sound = true;

    if (alive->given) {
        write_put_want(q, r, &(struct want){ .kind = WANT_ALIVE, .token = alive->number });
        j->guards = r->wants_count;
    }
    if (!guard->given) return 0;
    if (guard->any->type == MSGPACK_OBJECT_ARRAY) {
        const msgpack_object_array *list = &guard->any->via.array;
        bool one = list->size == 2 && rpc_is_text(&list->ptr[0]);
        for (uint32_t i = 0; !one && sound && i < list->size; i++) {
            sound = put_guard(q, r, &list->ptr[i]);
        }
        if (one) sound = put_guard(q, r, guard->any);
    } else {
        sound = false;
    }
    j->guards = r->wants_count;
    return sound ? 0
                 : requests_refuse(
                       v, ERR_BAD_OPTION,
                       "`guard` must be a [path, token] pair or a list of such pairs");
}

int write_begin(struct requests *q, struct rpc_values *v, const struct rpc_write_options *o,
                struct request *r, struct job *j)
{
    buf_clear(&q->wants);
    j->abandons = o->abandon.number != 0;
    int code = read_session(v, o, r);
    return code != 0 ? code : read_guards(q, v, o, r, j);
}

/* Replaces the request's operations with a guard that always fails, so that the request can
 * never take effect (see ABANDON_SESSION). A recipe call keeps its function and arguments,
 * which the recipe needs for cleanup. */
static void abandon(struct requests *q, struct request *r, struct job *j)
{
    buf_clear(&q->wants);
    r->wants_count = 0;
    r->single = false;
    write_put_want(q, r, &(struct want){ .kind = WANT_ALIVE, .token = ABANDON_SESSION });
    j->guards = r->wants_count;
}

int write_end(struct requests *q, struct rpc_values *v, struct request *r, struct job *j)
{
    if (j->abandons) abandon(q, r, j);
    static_assert(MULTI_OPS_MAX == 1024, "the message says so");
    if (r->wants_count > MULTI_OPS_MAX)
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
