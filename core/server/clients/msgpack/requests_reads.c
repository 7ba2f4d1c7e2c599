/* requests_reads.c -- builds the jobs for reads. */
#include "core/server/clients/msgpack/requests_inside.h"

#include "core/server/clients/conn.h"

int requests_consistency(struct rpc_values *v, const struct rpc_value *level, struct job *j)
{
    j->class = JOB_READ;
    if (!level->given) return 0;
    bool any = bytes_equal(level->bytes, BYTES_LIT("any"));
    if (!any && !bytes_equal(level->bytes, BYTES_LIT("strong"))) {
        return requests_refuse(v, ERR_BAD_OPTION,
                               "consistency must be \"strong\", \"session\", \"bounded\" "
                               "or \"any\". A watch accepts only \"strong\" or \"any\"");
    }
    /* Data in old formats is not served, so the read then waits like a strong one. */
    if (any && !driver_queries(j->conn->service->driver)->machine->needs_migration)
        j->class = JOB_LOCAL;
    return 0;
}

int requests_level(struct rpc_values *v, const struct rpc_read_options *o, struct job *j)
{
    const struct rpc_value *at_least = &o->at_least, *lag = &o->max_lag_ms;
    const struct bytes level = o->consistency.bytes;
    const bool session = bytes_equal(level, BYTES_LIT("session"));
    const bool bounded = bytes_equal(level, BYTES_LIT("bounded"));

    if (at_least->given != session || lag->given != bounded ||
        (bounded && lag->number == 0)) {
        return requests_refuse(
            v, ERR_BAD_OPTION,
            "consistency \"session\" requires the option `at_least`, and \"bounded\" "
            "requires `max_lag_ms` (1 or more). Neither option is allowed with another "
            "consistency level");
    }
    if (!session && !bounded) return requests_consistency(v, &o->consistency, j);
    j->class = JOB_READ;
    j->level = session ? JOB_LEVEL_SESSION : JOB_LEVEL_BOUNDED;
    j->at_least = at_least->number;
    j->lag_ms_max = lag->number;
    return 0;
}

int requests_get(struct rpc_values *v, struct job *j)
{
    buf_put_bytes(&j->body, v->GET.path.bytes);
    return requests_level(v, &v->GET.read, j);
}

int requests_children(struct rpc_values *v, struct job *j)
{
    buf_put_bytes(&j->body, v->CHILDREN.path.bytes);
    buf_put_bytes(&j->body, v->CHILDREN.after.bytes);
    buf_put_uint(&j->body, v->CHILDREN.limit.number);
    j->snapshot = v->CHILDREN.snapshot.number;
    j->wants_snapshot = v->CHILDREN.limit.number == 0 || v->CHILDREN.snapshot.given;
    return requests_level(v, &v->CHILDREN.read, j);
}

int requests_tree(struct rpc_values *v, struct job *j)
{
    const struct rpc_value *depth = &v->TREE.depth;

    j->kind = JOB_WALKS;
    buf_put_bytes(&j->body, v->TREE.path.bytes);
    buf_put_bytes(&j->body, v->TREE.after.bytes);
    buf_put_uint(&j->body, v->TREE.limit.number);
    buf_put_uint(&j->body, depth->given ? depth->number : UINT64_MAX);
    buf_put_u8(&j->body, v->TREE.data.number != 0);
    j->snapshot = v->TREE.snapshot.number;
    j->wants_snapshot = v->TREE.limit.number == 0 || v->TREE.snapshot.given;
    return requests_level(v, &v->TREE.read, j);
}

struct read_args read_args_of(const struct job *j)
{
    struct reader r = reader_of(buf_bytes(&j->body));
    struct read_args args = { .path = read_bytes(&r, RPC_BYTES_MAX) };

    if (j->method != METHOD_CHILDREN && j->method != METHOD_TREE) return args;
    args.after = read_bytes(&r, RPC_BYTES_MAX);
    args.limit = read_uint(&r);
    if (j->method == METHOD_CHILDREN) return args;
    args.depth = read_uint(&r);
    args.data = read_u8(&r) != 0;
    return args;
}

struct will_read requests_will_read(const struct job *j)
{
    const bool lists = j->method == METHOD_CHILDREN;

    if (!lists && j->method != METHOD_GET && j->method != METHOD_STAT) {
        return (struct will_read){ 0 };
    }
    const struct read_args args = read_args_of(j);
    return (struct will_read){
        .path = args.path, .children = lists, .after = args.after, .limit = args.limit
    };
}
