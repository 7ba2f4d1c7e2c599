#include "cli/import_export/copy_cluster.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/common/ask.h"
#include "cli/common/clock.h"
#include "cli/common/fields.h"
#include "cli/common/report.h"
#include "cli/import_export/import_requests.h"
#include "core/base/errors.h"
#include "core/base/escape.h"
#include "core/tree/acl.h"

/* A long session timeout, because the session is not renewed during ZooKeeper requests. */
enum { SESSION_MS = 60000 };

static struct copy_cluster *self_of(struct copy_side *s)
{
    return (struct copy_cluster *) (void *) s;
}

static bool check(struct copy_cluster *s, int code)
{
    if (code != 0) s->side.status = ask_fail(s->o, code, s->remote.message);
    return code == 0;
}

static void begin_multi(struct copy_cluster *s, struct ask *a, size_t ops)
{
    ask_init(a, s->o, METHOD_MULTI, true);
    a->args_count = 1;
    pack_array(&a->params, (uint32_t) ops);
}

static void begin_op(struct buf *out, const char *kind, const char *path, uint32_t more)
{
    pack_array(out, 2 + more);
    pack_cstr(out, kind);
    pack_cstr(out, path);
}

/* --- reading --- */

struct copy_read {
    struct remote_question question;
    struct copy_node *node;
    struct buf after; /* The child name after which the next page of the listing starts. */
};

static void take_node(void *ctx, const msgpack_object *result)
{
    struct copy_node *n = ((struct copy_read *) ctx)->node;
    const msgpack_object *stat = rpc_member(result, "stat");
    const struct bytes data = field_bytes(result, "data");

    n->exists = true;
    n->null = data.ptr == NULL;
    buf_put_bytes_raw(&n->data, data);
    n->ephemeral = field_uint(stat, "ephemeralOwner") != 0;
    n->ttl_ms = field_uint(stat, "ttl");
    n->has_ttl = n->ttl_ms != 0;
    n->container = field_uint(stat, "container") != 0;
    n->version = (int32_t) rpc_int(rpc_member(stat, "version"), 0);
    n->ctime = rpc_int(rpc_member(stat, "ctime"), 0);
    n->mtime = rpc_int(rpc_member(stat, "mtime"), 0);
    n->children = (uint32_t) field_uint(stat, "numChildren");
    n->sequence =
        copy_sequence_of((int32_t) rpc_int(rpc_member(stat, "cversion"), 0), n->children);
}

static void take_names(void *ctx, const msgpack_object *result)
{
    struct copy_read *r = ctx;
    struct bytes name = { 0 };

    buf_clear(&r->after);
    for (struct items each = field_items(result, "children"); items_next(&each);) {
        name = rpc_bytes(each.item);
        buf_put_bytes_raw(&r->node->names, name);
        buf_put_u8(&r->node->names, '\0');
    }
    if (field_is_true(result, "more")) buf_put_bytes_raw(&r->after, name);
}

static void begin_read(struct copy_cluster *s, struct copy_read *r, enum method method)
{
    struct buf path = { 0 }, options = { 0 };

    pack_cstr(&path, r->node->path);
    if (r->after.len > 0) {
        pack_cstr(&options, "after");
        pack_str(&options, buf_bytes(&r->after));
    }
    struct client_request request = { .method = method,
                                      .params = buf_bytes(&path),
                                      .options = buf_bytes(&options),
                                      .args_count = 1,
                                      .options_count = r->after.len > 0 };

    r->question.fn = method == METHOD_GET ? take_node : take_names;
    r->question.ctx = r;
    remote_begin(&s->remote, &r->question, &request, s->o->timeout_ms);
    buf_fini(&path);
    buf_fini(&options);
}

static int await_read(struct copy_cluster *s, struct copy_read *r, enum method method)
{
    struct remote_question *q = &r->question;
    struct pollfd fd;

    for (;;) {
        while (!remote_done(q)) {
            remote_poll(&s->remote, &fd, 1,
                        q->ready_by_ms > clock_now_ms() ? q->ready_by_ms : q->until_ms);
        }
        if (q->code != 0) return import_is_absent(q->code, r->node->path) ? 0 : q->code;
        if (r->after.len == 0) return 0;
        begin_read(s, r, method);
    }
}

/* Sends all requests before it waits for the first response. */
static int read_all(struct copy_cluster *s, struct copy_node *nodes, size_t count,
                    enum method method)
{
    struct copy_read *all = mem_zalloc((count + 1) * sizeof *all);
    size_t sent = 0;
    int code = 0;

    for (size_t i = 0; i < count; i++) {
        if (method == METHOD_CHILDREN && !nodes[i].wants_names) continue;
        all[sent].node = &nodes[i];
        begin_read(s, &all[sent++], method);
    }
    for (size_t i = 0; i < sent; i++) {
        if (code == 0) code = await_read(s, &all[i], method);
        else remote_withdraw(&all[i].question);
        buf_fini(&all[i].after);
    }
    free(all);
    return code;
}

struct acl_reading {
    struct copy_node **nodes;
    size_t count;
};

static void take_acls(void *ctx, const msgpack_object *result)
{
    const struct acl_reading *r = ctx;
    const msgpack_object *parts = rpc_member(result, "results");

    for (size_t i = 0; i < r->count; i++) {
        const msgpack_object *part = array_item(parts, (uint32_t) i);
        const msgpack_object *aversion = rpc_member(rpc_member(part, "stat"), "aversion");
        struct copy_node *n = r->nodes[i];

        /* Marks the node as missing if it was deleted after its data was read. Otherwise it
         * would be copied with an empty ACL, which allows everything. */
        n->exists = aversion != NULL;
        n->aversion = (int32_t) rpc_int(aversion, 0);
        buf_put_bytes_raw(&n->acl, field_bytes(part, "data"));
    }
}

static int read_acls(struct copy_cluster *s, struct copy_node **nodes, size_t count)
{
    struct acl_reading reading = { nodes, count };
    struct ask a;

    begin_multi(s, &a, count);
    for (size_t i = 0; i < count; i++) begin_op(&a.params, "acl", nodes[i]->path, 0);
    int code = ask_send_once(&a, &s->remote, take_acls, &reading);

    if (code != ERR_TOO_LARGE || count == 1) return code;
    code = read_acls(s, nodes, count / 2);
    return code != 0 ? code : read_acls(s, nodes + count / 2, count - count / 2);
}

static int read_with_acls(struct copy_cluster *s, struct copy_node *nodes, size_t count)
{
    struct copy_node *existing[COPY_BATCH_NODES];
    size_t found = 0;
    const int code = read_all(s, nodes, count, METHOD_GET);

    if (code != 0) return code;
    for (size_t i = 0; i < count; i++) {
        if (nodes[i].exists) existing[found++] = &nodes[i];
    }
    return found == 0 ? 0 : read_acls(s, existing, found);
}

static bool read_nodes(struct copy_side *side, struct copy_node *nodes, size_t count)
{
    struct copy_cluster *s = self_of(side);
    const int code = read_with_acls(s, nodes, count);

    if (code != ERR_NOT_PERMITTED || !s->reads_ancestors) return check(s, code);
    nodes->unreadable = true;
    return true;
}

static bool list_nodes(struct copy_side *side, struct copy_node *nodes, size_t count)
{
    return check(self_of(side), read_all(self_of(side), nodes, count, METHOD_CHILDREN));
}

static void take_zxid(void *ctx, const msgpack_object *result)
{
    *(uint64_t *) ctx = field_uint(result, "zxid");
}

/* Unlike a read, this also has a result if the node is missing. */
static bool read_zxid(struct copy_side *side, const char *top, uint64_t *zxid)
{
    struct copy_cluster *s = self_of(side);
    struct ask a;

    begin_multi(s, &a, 1);
    begin_op(&a.params, "stat", top, 0);
    return check(s, ask_send_once(&a, &s->remote, take_zxid, zxid));
}

/* --- writing --- */

static void put_data(struct buf *out, const struct copy_node *n, bool exists)
{
    const bool has_lifetime = !exists && (n->container || n->ttl_ms != 0);

    begin_op(out, exists ? "set" : "create", n->path, has_lifetime ? 2 : 1);
    pack_bin(out, copy_node_data(n));
    if (!has_lifetime) return;
    pack_map(out, 1);
    pack_cstr(out, n->container ? "container" : "ttl_ms");
    if (n->container) pack_bool(out, true);
    else pack_int(out, (int64_t) n->ttl_ms);
}

static void put_change(struct buf *out, const struct copy_change *change)
{
    const struct copy_node *n = change->from;

    if (change->data) put_data(out, n, change->to->exists);
    if (change->placeholder) return;
    begin_op(out, "restore", n->path, 1);
    pack_map(out, 6);
    pack_named_int(out, "version", n->version);
    pack_named_int(out, "aversion", n->aversion);
    pack_named_int(out, "ctime", n->ctime);
    pack_named_int(out, "mtime", n->mtime);
    pack_named_int(out, "sequence", change->sequence);
    pack_cstr(out, "acl");
    pack_bin(out, buf_bytes(&n->acl));
}

/* Writes the nodes and their ACLs in one transaction, so no node exists without its ACL. */
static int send_changes(struct copy_cluster *s, const struct copy_change *changes,
                        size_t count)
{
    size_t ops = 0;
    struct ask a;

    for (size_t i = 0; i < count; i++)
        ops += (size_t) changes[i].data + !changes[i].placeholder;
    begin_multi(s, &a, ops);
    for (size_t i = 0; i < count; i++) put_change(&a.params, &changes[i]);
    return ask_send_once(&a, &s->remote, NULL, NULL);
}

/* Writes a node whose data is so large that nothing else fits in the same request. Three
 * requests write the ACL, the data and the versions, in that order. */
static int send_in_steps(struct copy_cluster *s, const struct copy_change *change)
{
    struct copy_node empty = *change->from, existing = { .exists = true };
    struct copy_change steps[] = { *change, *change, *change };
    int code = 0;

    empty.null = true;
    steps[0].from = &empty;
    steps[0].data = !change->to->exists;
    steps[1].to = steps[2].to = &existing;
    steps[1].placeholder = true;
    steps[2].data = false;
    for (size_t i = 0; i < 3 && code == 0; i++) code = send_changes(s, &steps[i], 1);
    return code;
}

/* Writes a batch of changes. If the batch is rejected, each half is retried separately. This
 * handles a batch that is too large, and identifies the node that causes an error. */
static bool write_changes(struct copy_side *side, const struct copy_change *changes,
                          size_t count)
{
    struct copy_cluster *s = self_of(side);
    int code = send_changes(s, changes, count);
    const int status = code == 0 ? CLI_OK : (int) report_exit_of(code);

    if (code == 0 || code == ERR_PENDING || status == CLI_UNREACHABLE ||
        status == CLI_NO_QUORUM) {
        return check(s, code);
    }
    if (count > 1) {
        return write_changes(side, changes, count / 2) &&
               write_changes(side, changes + count / 2, count - count / 2);
    }
    if (code == ERR_TOO_LARGE && changes->data) code = send_in_steps(s, changes);
    if (code == 0 || (code == ERR_NO_NODE && side->skips_orphans)) return true;
    if (changes->from->acl.len > ACL_BYTES_MAX) {
        code = ERR_TOO_LARGE;
        snprintf(
            s->remote.message, sizeof s->remote.message,
            "the node's ACL has %zu bytes, and the limit is %d: shorten it in ZooKeeper",
            changes->from->acl.len, ACL_BYTES_MAX);
    }
    report_note(s->o->command, "cannot write %s",
                escape_text(bytes_str(changes->from->path)).text);
    return check(s, code);
}

struct deletion {
    uint64_t count;
    bool more;
};

static void take_deletion(void *ctx, const msgpack_object *result)
{
    struct deletion *d = ctx;

    d->count += field_uint(result, "deleted");
    d->more = field_is_true(result, "more");
}

static bool drop_tree(struct copy_cluster *s, const char *path, uint64_t *deleted)
{
    struct deletion d = { .more = true };
    int code = 0;

    while (code == 0 && d.more) {
        struct ask a;

        ask_init(&a, s->o, METHOD_DELETE_TREE, true);
        a.args_count = 1;
        pack_cstr(&a.params, path);
        ask_option_true(&a, "partly");
        code = ask_send_once(&a, &s->remote, take_deletion, &d);
    }
    *deleted += d.count;
    return import_is_absent(code, path) || check(s, code);
}

/* First tries to delete all nodes in one transaction, because they are usually leaves. */
static bool drop(struct copy_side *side, const char *const *paths, size_t count,
                 uint64_t *deleted)
{
    struct copy_cluster *s = self_of(side);
    struct ask a;

    begin_multi(s, &a, count);
    for (size_t i = count; i-- > 0;) begin_op(&a.params, "delete", paths[i], 0);
    const int code = ask_send_once(&a, &s->remote, NULL, NULL);

    if (code == 0) *deleted += count;
    if (code != ERR_NOT_EMPTY && code != ERR_NO_NODE && !import_is_too_expensive(code))
        return check(s, code);
    if (count == 1) return drop_tree(s, paths[0], deleted);
    return drop(side, paths + count / 2, count - count / 2, deleted) &&
           drop(side, paths, count / 2, deleted);
}

/* --- opening and closing --- */

bool copy_cluster_open(struct copy_cluster *s, const struct options *o)
{
    *s = (struct copy_cluster){ .side = { .read = read_nodes,
                                          .list = list_nodes,
                                          .write = write_changes,
                                          .drop = drop,
                                          .read_zxid = read_zxid,
                                          .path_max = LONG_PATH_BYTES_MAX,
                                          .restores = true },
                                .o = o };
    return check(s, remote_open(&s->remote, o, SESSION_MS));
}

void copy_cluster_close(struct copy_cluster *s)
{
    remote_close(&s->remote);
}

void copy_cluster_wait(struct copy_cluster *s, uint64_t duration_ms)
{
    const uint64_t until_ms = clock_now_ms() + duration_ms;
    struct pollfd fd;

    while (clock_now_ms() < until_ms) remote_poll(&s->remote, &fd, 1, until_ms);
}
