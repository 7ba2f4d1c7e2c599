/* Many ops as one, and what spans many nodes. */
#include "core/client/listing.h"
#include "core/client/creation.h"

static struct bytes data_of(const void *data, size_t len)
{
    return bytes_of(data, data == NULL ? 0 : len);
}

/* --- multi --- */

static struct buf *op_begin(struct client_call *call, uint32_t parts, const char *kind,
                            const char *path)
{
    struct buf *b = &call->params;

    pack_array(b, parts);
    pack_cstr(b, kind);
    call_put_path(call, b, path);
    return b;
}

static void pack_create(struct client_call *call, const tl_op *op)
{
    const tl_creation how = { op->flags, op->ttl_ms, op->linger_ms };
    struct buf *b = op_begin(call, 4, op->kind == TL_OP_PUT ? "put" : "create", op->path);

    if (creation_flags_unknown(op->flags) != 0) {
        call_fail(call, ERR_BAD_OPTION, "an operation in the transaction has an unknown flag");
    }
    call->creates_ephemeral |= (op->flags & TL_EPHEMERAL) != 0;
    pack_bin(b, data_of(op->data, op->len));
    pack_map(b, creation_count(&how));
    creation_pack(b, &how);
}

static void pack_op(struct client_call *call, const tl_op *op)
{
    struct buf *b;

    switch (op->kind) {
    case TL_OP_CREATE:
    case TL_OP_PUT:
        pack_create(call, op);
        return;
    case TL_OP_SET:
        b = op_begin(call, 4, "set", op->path);
        pack_bin(b, data_of(op->data, op->len));
        pack_int(b, op->version);
        return;
    case TL_OP_DELETE:
        b = op_begin(call, 3, "delete", op->path);
        pack_int(b, op->version);
        return;
    case TL_OP_CHECK:
        b = op_begin(call, 3, "check", op->path);
        pack_int(b, op->version);
        return;
    case TL_OP_ABSENT:
        op_begin(call, 2, "absent", op->path);
        return;
    case TL_OP_GUARD:
        pack_array(&call->params, 3);
        pack_cstr(&call->params, "guard");
        call_put_guard(call, &call->params, &(tl_guard){ op->path, op->token });
        return;
    case TL_OP_ALIVE:
        pack_array(&call->params, 2);
        pack_cstr(&call->params, "alive");
        pack_uint(&call->params, op->token);
        return;
    case TL_OP_GET:
        op_begin(call, 2, "get", op->path);
        return;
    case TL_OP_STAT:
        op_begin(call, 2, "stat", op->path);
        return;
    case TL_OP_TOUCH:
        op_begin(call, 2, "touch", op->path);
        return;
    case TL_OP_DELETE_TREE:
        op_begin(call, 2, "delete_tree", op->path);
        return;
    case TL_OP_COPY:
        call_put_path(call, op_begin(call, 3, "copy", op->path), op->to);
        return;
    }
    call_fail(call, ERR_BAD_PARAMS, "an operation in the transaction has an unknown type");
}

/* True: an earlier operation has the same token, or the transaction guards each lock itself. */
static bool is_covered(const tl_op *ops, size_t count, size_t at, uint32_t siblings)
{
    size_t others = 0;

    for (size_t i = 0; i < count; i++) {
        if (i == at || ops[i].kind != TL_OP_GUARD || ops[i].token != ops[at].token) continue;
        if (i < at) return true;
        others++;
    }
    return others >= siblings;
}

/* The other locks of a guard go into an option, so that the operations keep their indexes. So does
 * the grant that is being released. */
static void guard_siblings(struct client_call *call, const tl_op *ops, size_t count)
{
    struct guard_pairs list = { 0 };
    const tl_lock *last = call->release;

    guard_list_add_given(&list, call, call->guard);
    if (last != NULL) guard_list_add(&list, call, &(tl_guard){ last->path, last->token });
    for (size_t i = 0; i < count; i++) {
        const uint32_t before = list.entries.count;
        const size_t len = list.entries.packed.len;

        if (ops[i].kind != TL_OP_GUARD) continue;
        guard_list_add_siblings(&list, call->client, &(tl_guard){ ops[i].path, ops[i].token });
        if (list.entries.count == before || !is_covered(ops, count, i, list.entries.count - before)) continue;
        list.entries.count = before;
        list.entries.packed.len = len;
    }
    guard_list_end(&list, call);
}

static void build_multi(struct client_call *call, tl_client *c, const tl_op *ops, size_t count,
                        const tl_call_options *options)
{
    call_begin(call, c, METHOD_MULTI);
    call_options(call, options, USES_RELEASE);
    call->ops_count = count > MULTI_OPS_MAX ? (int) MULTI_OPS_MAX : (int) count;
    if (count > MULTI_OPS_MAX) {
        call_fail(call, ERR_TOO_LARGE, "a transaction can have at most 1024 operations");
        return;
    }
    pack_array(call_arg(call), (uint32_t) count);
    bool has_guard = call->release != NULL;

    for (size_t i = 0; i < count; i++) {
        pack_op(call, &ops[i]);
        has_guard |= ops[i].kind == TL_OP_GUARD || ops[i].kind == TL_OP_ALIVE;
    }
    guard_siblings(call, ops, count);
    if (has_guard && call->fence == FENCE_CLIENT) call->fence = FENCE_CONTEXT;
}

int tl_multi(tl_client *c, const tl_op *ops, size_t count, char **paths, uint64_t *zxid,
             int *failed)
{
    struct client_call call;

    build_multi(&call, c, ops, count, NULL);
    return call_wait(&call,
                     &(struct call_out){ .names = paths, .zxid = zxid, .failed = failed });
}

int tl_multi_nodes(tl_client *c, const tl_op *ops, size_t count, tl_nodes **nodes,
                   uint64_t *zxid, int *failed)
{
    struct client_call call;

    build_multi(&call, c, ops, count, NULL);
    return call_wait(&call,
                     &(struct call_out){ .nodes = nodes, .zxid = zxid, .failed = failed });
}

int tl_multi_as(tl_client *c, const tl_op *ops, size_t count,
                const tl_call_options *options, tl_nodes **nodes, uint64_t *zxid,
                int *failed)
{
    struct client_call call;

    build_multi(&call, c, ops, count, options);
    return call_wait(&call,
                     &(struct call_out){ .nodes = nodes, .zxid = zxid, .failed = failed });
}

uint64_t tl_multi_as_async(tl_client *c, const tl_op *ops, size_t count,
                           const tl_call_options *options, tl_done_fn done, void *ctx)
{
    struct client_call call;

    build_multi(&call, c, ops, count, options);
    return call_ask(&call, done, ctx);
}

uint64_t tl_multi_async(tl_client *c, const tl_op *ops, size_t count, tl_done_fn done,
                        void *ctx)
{
    struct client_call call;

    build_multi(&call, c, ops, count, NULL);
    return call_ask(&call, done, ctx);
}

/* --- touch --- */

static void build_touch(struct client_call *call, tl_client *c, const char *path,
                        const tl_guard *guard)
{
    call_begin(call, c, METHOD_TOUCH);
    call_path(call, path);
    call_guard(call, guard);
}

int tl_touch(tl_client *c, const char *path, const tl_guard *guard, tl_stat *stat)
{
    struct client_call call;

    build_touch(&call, c, path, guard);
    return call_wait(&call, &(struct call_out){ .stat = stat });
}

uint64_t tl_touch_async(tl_client *c, const char *path, const tl_guard *guard,
                        tl_done_fn done, void *ctx)
{
    struct client_call call;

    build_touch(&call, c, path, guard);
    return call_ask(&call, done, ctx);
}

/* --- whole subtrees --- */

static void build_delete_tree(struct client_call *call, tl_client *c, const char *path, bool partly,
                              const tl_guard *guard)
{
    call_begin(call, c, METHOD_DELETE_TREE);
    call_path(call, path);
    if (partly) pack_bool(call_option(call, "partly"), true);
    call_guard(call, guard);
}

static int delete_tree_step(tl_client *c, const char *path, bool partly,
                            const tl_guard *guard, size_t *count, bool *more)
{
    struct client_call call;

    build_delete_tree(&call, c, path, partly, guard);
    return call_wait(&call, &(struct call_out){ .count = count, .more = more });
}

int tl_delete_tree(tl_client *c, const char *path, const tl_guard *guard, uint64_t *deleted)
{
    CLIENT_RETAINED(c);
    uint64_t sum = 0;
    size_t count = 0;
    bool more = false;
    int code = delete_tree_step(c, path, false, guard, &count, &more);

    if (code == ERR_TOO_LARGE || code == ERR_OVER_BUDGET) { /* the budget of its triggers */
        do {
            more = false;
            code = delete_tree_step(c, path, true, guard, &count, &more);
            if (code == 0) sum += count;
        } while (code == 0 && more);
    } else if (code == 0) {
        sum = count;
    }
    if (deleted != NULL) *deleted = sum;
    return code;
}

uint64_t tl_delete_tree_async(tl_client *c, const char *path, bool partly,
                              const tl_guard *guard, tl_done_fn done, void *ctx)
{
    struct client_call call;

    build_delete_tree(&call, c, path, partly, guard);
    return call_ask(&call, done, ctx);
}

static void build_copy(struct client_call *call, tl_client *c, const char *from, const char *to,
                       const tl_guard *guard)
{
    call_begin(call, c, METHOD_COPY);
    call_path(call, from);
    call_path(call, to);
    call_guard(call, guard);
}

int tl_copy(tl_client *c, const char *from, const char *to, const tl_guard *guard,
            uint64_t *copied)
{
    struct client_call call;
    size_t count = 0;

    build_copy(&call, c, from, to, guard);
    const int code = call_wait(&call, &(struct call_out){ .count = &count });

    if (copied != NULL) *copied = count;
    return code;
}

uint64_t tl_copy_async(tl_client *c, const char *from, const char *to,
                       const tl_guard *guard, tl_done_fn done, void *ctx)
{
    struct client_call call;

    build_copy(&call, c, from, to, guard);
    return call_ask(&call, done, ctx);
}

static void build_tree(struct client_call *call, tl_client *c, const char *path, const char *after,
                       unsigned limit, bool data, const tl_call_options *options)
{
    call_begin(call, c, METHOD_TREE);
    call_path(call, path);
    call_options(call, options, USES_READS | USES_DEPTH);
    call_reads(call);
    if (limit == 0) {
        call_list_all(call, BYTES_LIT(""));
        if (after != NULL) call_full_path(call, &call->listing->pages.start, after);
    } else {
        if (after != NULL) call_put_path(call, call_option(call, "after"), after);
        pack_uint(call_option(call, "limit"), limit);
    }
    if (call->depth != 0) pack_uint(call_option(call, "depth"), call->depth);
    if (data) pack_bool(call_option(call, "data"), true);
}

int tl_tree_as(tl_client *c, const char *path, const char *after, unsigned limit, bool data,
               const tl_call_options *options, tl_nodes **page, bool *more)
{
    struct client_call call;

    build_tree(&call, c, path, after, limit, data, options);
    return call_wait(&call, &(struct call_out){ .nodes = page, .more = more });
}

int tl_tree(tl_client *c, const char *path, const char *after, unsigned limit, bool data,
            tl_nodes **page, bool *more)
{
    return tl_tree_as(c, path, after, limit, data, NULL, page, more);
}

uint64_t tl_tree_as_async(tl_client *c, const char *path, const char *after, unsigned limit,
                          bool data, const tl_call_options *options, tl_done_fn done,
                          void *ctx)
{
    struct client_call call;

    build_tree(&call, c, path, after, limit, data, options);
    return call_ask(&call, done, ctx);
}

uint64_t tl_tree_async(tl_client *c, const char *path, const char *after, unsigned limit,
                       bool data, tl_done_fn done, void *ctx)
{
    return tl_tree_as_async(c, path, after, limit, data, NULL, done, ctx);
}

int tl_quota_set(tl_client *c, const char *path, uint64_t nodes, uint64_t bytes)
{
    struct client_call call;

    call_begin(&call, c, METHOD_QUOTA_SET);
    call_path(&call, path);
    pack_uint(call_option(&call, "nodes"), nodes);
    pack_uint(call_option(&call, "bytes"), bytes);
    call_guard(&call, NULL);
    return call_wait(&call, &(struct call_out){ 0 });
}
