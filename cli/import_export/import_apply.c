#include "cli/import_export/import_apply.h"

#include <stdio.h>

#include "cli/common/ask.h"
#include "cli/common/clock.h"
#include "cli/common/nodes_walk.h"
#include "cli/common/report.h"
#include "cli/import_export/import_requests.h"
#include "core/base/errors.h"
#include "core/tree/path.h"
#include "core/tree/sequence.h"

enum {
    OPS_MAX = 500,
    OPS_BYTES = 256 << 10, /* of one transaction, or a single larger change */
    REJECTIONS_PRINTED_MAX = 20,
    REJECTIONS_MAX = 1000, /* each costs several requests */
    /* The op that replaces an ACL also overwrites the sequence counter, and nothing can guard that
     * counter. It is read just before, and raised by more than other clients can use meanwhile. */
    COUNTER_MARGIN = 10000,
};

/* --- one transaction --- */

struct ops {
    struct buf packed;
    uint32_t count;
};

static struct buf *begin_op(struct ops *ops, const char *kind, struct bytes path,
                            uint32_t more)
{
    ops->count++;
    pack_array(&ops->packed, 2 + more);
    pack_cstr(&ops->packed, kind);
    pack_str(&ops->packed, path);
    return &ops->packed;
}

static void put_history(struct ops *ops, const struct import_node *n)
{
    struct buf *out = begin_op(ops, "restore", n->path, 1);
    const int64_t now_ms = (int64_t) clock_utc_ms();

    pack_map(out, 6);
    pack_named_int(out, "version", n->version);
    pack_named_int(out, "aversion", n->aversion);
    pack_named_int(out, "ctime", n->ctime != 0 ? n->ctime : now_ms);
    pack_named_int(out, "mtime", n->mtime != 0 ? n->mtime : now_ms);
    pack_named_int(out, "sequence", (int64_t) n->sequence);
    pack_cstr(out, "acl");
    pack_bin(out, n->acl);
}

static void put_counter(struct ops *ops, const struct import_node *n,
                        enum import_detail detail)
{
    if (n->sequence > 0 && detail != IMPORT_DATA)
        pack_uint(begin_op(ops, "sequence", n->path, 1), n->sequence);
}

/* Only a transaction with a `restore` may create a long path (core/tree/path.h). A node and its
 * ACL are written together, so the node is never open. */
static bool needs_history(const struct import_node *n)
{
    return n->path.len > PATH_BYTES_MAX || n->acl.len > 0 || n->aversion != 0;
}

/* The counter is raised before the children exist, so that the sequential nodes of other clients
 * neither collide with them nor sort before them. */
static void put_create(const struct import_apply *a, struct ops *ops,
                       const struct import_node *n, enum import_detail detail)
{
    struct buf *out = begin_op(ops, "create", n->path, 2);

    pack_bin(out, n->data);
    pack_map(out, 2u + (n->ttl_ms != 0));
    pack_cstr(out, "parents");
    pack_bool(out, !a->plan->restores || bytes_equal(n->path, bytes_str(a->plan->top)));
    pack_cstr(out, "container");
    pack_bool(out, n->container);
    if (n->ttl_ms != 0) pack_named_int(out, "ttl_ms", (int64_t) n->ttl_ms);
    if (needs_history(n) || (a->plan->restores && detail == IMPORT_HISTORY))
        put_history(ops, n);
    else put_counter(ops, n, detail);
}

/* The guard on czxid detects a node that was deleted and created again, which its version
 * cannot show. */
static bool is_guarded(const struct import_apply *a, const struct import_change *c)
{
    return a->plan->restores && c->czxid != 0 && c->kind != IMPORT_COUNTER;
}

static void put_change(const struct import_apply *a, struct ops *ops,
                       const struct import_change *c, enum import_detail detail)
{
    const struct import_node *n = &c->node;

    if (c->is_implied) return;
    if (is_guarded(a, c)) pack_uint(begin_op(ops, "guard", n->path, 1), c->czxid);
    switch (c->kind) {
    case IMPORT_CREATE:
        put_create(a, ops, n, detail);
        break;
    case IMPORT_SET:
        pack_bin(begin_op(ops, "set", n->path, 2), n->data);
        pack_int(&ops->packed, c->version);
        break;
    case IMPORT_DELETE:
        pack_int(begin_op(ops, "delete", n->path, 1), c->version);
        break;
    case IMPORT_ACL:
        pack_int(begin_op(ops, "check", n->path, 1), c->version);
        put_history(ops, n);
        break;
    case IMPORT_COUNTER:
        put_counter(ops, n, detail);
        break;
    }
}

static int send_changes(struct import_apply *a, const struct import_change *changes,
                        size_t count, enum import_detail detail)
{
    struct ops ops = { 0 };
    struct ask ask;

    for (size_t i = 0; i < count; i++) put_change(a, &ops, &changes[i], detail);
    ask_init(&ask, a->plan->o, METHOD_MULTI, true);
    pack_array(&ask.params, ops.count);
    buf_put_bytes_raw(&ask.params, buf_bytes(&ops.packed));
    ask.args_count = 1;
    const int code = ops.count == 0 ? 0 : ask_send(&ask, a->remote, NULL, NULL);

    ask_fini(&ask);
    buf_fini(&ops.packed);
    return code;
}

/* --- working around rejections --- */

static int send_with_most_detail(struct import_apply *a,
                                 const struct import_change *changes, size_t count)
{
    int code = send_changes(a, changes, count, a->detail);

    if (code != ERR_NOT_PERMITTED || a->detail != IMPORT_HISTORY) return code;
    code = send_changes(a, changes, count, IMPORT_COUNTERS);
    if (code == 0) a->detail = IMPORT_COUNTERS;
    return code;
}

static int raise_counter(struct import_apply *a, const struct import_change *create)
{
    struct import_change c = *create;

    c.kind = IMPORT_COUNTER;
    return send_with_most_detail(a, &c, 1);
}

/* Creates a node whose data alone fills a request. A node with an ACL is first created without
 * data. */
static int create_in_steps(struct import_apply *a, struct import_change c)
{
    if (needs_history(&c.node)) {
        struct import_change empty = c;

        empty.node.data = (struct bytes){ 0 };
        const int code = send_changes(a, &empty, 1, IMPORT_HISTORY);

        if (code != 0) return code;
        c.kind = IMPORT_SET;
        c.version = c.node.version;
    }
    const int code = send_changes(a, &c, 1, IMPORT_DATA);

    return code == 0 && c.kind == IMPORT_CREATE ? raise_counter(a, &c) : code;
}

static void on_stat(void *ctx, const struct walked_node *node)
{
    struct walked_node *live = ctx;

    *live = *node;
    live->path = live->data = (struct bytes){ 0 };
}

/* Reads the node of a change without its data. ERR_NO_NODE if it is gone. */
static int read_live(struct import_apply *a, const struct import_change *c,
                     struct walked_node *live)
{
    char path[LONG_PATH_BYTES_MAX + 1];
    struct nodes_walk walk = {
        .o = a->plan->o, .path = path, .fn = on_stat, .ctx = live, .limit = 1
    };

    *live = (struct walked_node){ 0 };
    snprintf(path, sizeof path, "%.*s", PRINTED(c->node.path));
    const int code = nodes_walk_page(&walk, a->remote);

    nodes_walk_fini(&walk);
    return import_is_absent(code, path) ? ERR_NO_NODE : code;
}

static int reject_as_changed(struct import_apply *a)
{
    snprintf(a->remote->message, sizeof a->remote->message,
             "another client has changed the node since the comparison");
    return ERR_BAD_VERSION;
}

/* Above its limit, the server accepts only a counter that the node has reached. */
static uint64_t counter_with_margin(uint64_t wanted, uint64_t live)
{
    const uint64_t counter = wanted > live ? wanted : live;

    if (counter >= SEQUENCE_RAISE_MAX) return counter;
    return counter < SEQUENCE_RAISE_MAX - COUNTER_MARGIN ? counter + COUNTER_MARGIN
                                                         : SEQUENCE_RAISE_MAX;
}

/* The ACL's version increases, so that a ZooKeeper `setACL` with an old version fails. */
static int send_acl(struct import_apply *a, struct import_change c)
{
    struct walked_node live;
    const int code = read_live(a, &c, &live);

    if (code != 0) return code;
    if (live.aversion != c.aversion) return reject_as_changed(a);
    c.node.aversion = node_version_after(live.aversion);
    c.node.version = live.version;
    c.node.mtime = live.mtime;
    c.node.sequence = counter_with_margin(c.node.sequence, live.sequence);
    return send_changes(a, &c, 1, IMPORT_HISTORY);
}

static int send_batch(struct import_apply *a, const struct import_change *changes,
                      size_t count)
{
    return changes->kind == IMPORT_ACL ? send_acl(a, *changes)
                                       : send_with_most_detail(a, changes, count);
}

/* A guard can fail although the node is the same: on the directory of a lock, beside the largest
 * value, and on a long path in release 0.3.0. The czxid is then compared just before the write. */
static int send_without_guard(struct import_apply *a, struct import_change c)
{
    struct walked_node live;
    const int code = read_live(a, &c, &live);

    if (code != 0) return code == ERR_NO_NODE && c.kind == IMPORT_DELETE ? 0 : code;
    if (live.czxid != c.czxid) return reject_as_changed(a);
    c.czxid = 0;
    return send_batch(a, &c, 1);
}

/* A lock or a trigger may have created a plain directory meanwhile. */
static int retry_alone(struct import_apply *a, const struct import_change *c, int code)
{
    const struct import_node *n = &c->node;
    const bool is_plain = n->data.ptr == NULL && n->acl.len == 0 && n->ttl_ms == 0;

    if (is_guarded(a, c) && (code == ERR_GUARD_FAILED || code == ERR_TOO_LARGE))
        return send_without_guard(a, *c);
    if (c->kind != IMPORT_CREATE) return code;
    if (code == ERR_TOO_LARGE && n->data.len > 0) return create_in_steps(a, *c);
    return code == ERR_NODE_EXISTS && is_plain ? raise_counter(a, c) : code;
}

static bool ends_the_command(const struct import_apply *a, int code)
{
    const enum cli_exit status = report_exit_of(code);

    if (!a->plan->restores) return !import_is_too_expensive(code);
    return status == CLI_UNREACHABLE || status == CLI_NO_QUORUM ||
           code == ERR_SESSION_EXPIRED || code == ERR_TIMEOUT || code == ERR_DISK_FULL ||
           code == ERR_BAD_KEY || code == ERR_STOPPING || code == ERR_CLOSED;
}

static void count_done(struct import_apply *a, const struct import_change *changes,
                       size_t count)
{
    for (const struct import_change *c = changes; c < changes + count; c++) {
        const bool creates = c->kind == IMPORT_CREATE;
        uint64_t number;

        a->done.created += creates;
        if (!creates && c->kind != IMPORT_DELETE &&
            !bytes_equal(c->node.path, a->changed)) {
            a->changed = c->node.path;
            a->done.changed++;
        }
        a->done.deleted += c->kind == IMPORT_DELETE;
        a->has_numbered_names |= creates && path_sequence_number(c->node.path, &number);
    }
}

/* A failed create also skips the node's descendants, unless the node already exists and has no
 * ACL to restore. A failed ACL change always skips them, because they may rely on that ACL. */
static int skip(struct import_apply *a, const struct import_change *c, int code)
{
    const struct import_node *n = &c->node;

    if (c->kind == IMPORT_ACL ||
        (c->kind == IMPORT_CREATE && (code != ERR_NODE_EXISTS || n->acl.len > 0))) {
        a->failed = n->path;
    }
    if (a->rejected == 0) a->first_rejection = code;
    if (a->rejected < REJECTIONS_PRINTED_MAX) {
        const char *detail = report_without_name(a->remote->message, code);

        progress_end(&a->progress);
        report_note(a->plan->o->command, "skipped %.*s: %s: %s", PRINTED(n->path),
                    error_name(code), detail[0] != '\0' ? detail : error_text(code));
    }
    a->skipped++;
    return ++a->rejected < REJECTIONS_MAX ? 0 : code;
}

static bool depends_on_failed(const struct import_apply *a, const struct import_change *c)
{
    return a->failed.len > 0 && nodes_walk_is_below(c->node.path, a->failed);
}

/* Halves a rejected batch until it fits, or until the node at fault is known. */
static int write_changes(struct import_apply *a, const struct import_change *changes,
                         size_t count)
{
    for (; count > 0 && depends_on_failed(a, changes); changes++, count--) a->skipped++;
    if (count == 0) return 0;
    int code = send_batch(a, changes, count);

    if (code != 0 && count == 1 && !ends_the_command(a, code))
        code = retry_alone(a, changes, code);
    if (code == 0) count_done(a, changes, count);
    if (code == 0 || ends_the_command(a, code)) return code;
    if (count == 1) return a->plan->restores ? skip(a, changes, code) : code;
    code = write_changes(a, changes, count / 2);
    return code != 0 ? code : write_changes(a, changes + count / 2, count - count / 2);
}

/* --- batches --- */

int import_apply_flush(struct import_apply *a)
{
    const struct import_plan *p = a->plan;
    const int code = write_changes(a, a->batch, a->count);

    a->count = a->ops = a->bytes = 0;
    if (code != 0) progress_end(&a->progress);
    return code == 0 ? 0 : ask_fail(p->o, code, a->remote->message);
}

/* The replacement of an ACL is a transaction of its own. */
static int add_to_batch(struct import_apply *a, const struct import_change *c)
{
    const struct import_node *n = &c->node;
    const size_t ops = a->plan->restores || needs_history(n) ? 2 : 1;
    const size_t bytes = ops * n->path.len + n->data.len + n->acl.len;
    const bool is_alone = c->kind == IMPORT_ACL;

    if (a->count > 0 &&
        (is_alone || a->ops + ops > OPS_MAX || a->bytes + bytes > OPS_BYTES)) {
        const int status = import_apply_flush(a);

        if (status != 0) return status;
    }
    a->batch[a->count++] = *c;
    a->ops += ops;
    a->bytes += bytes;
    a->done_bytes += n->data.len;
    return is_alone ? import_apply_flush(a) : 0;
}

int import_apply_spool(struct import_apply *a, struct spool *spool)
{
    const struct import_plan *p = a->plan;
    struct import_change c;
    struct bytes rest;
    int status = spool_read(spool, p->o->command, &rest);
    const size_t size = rest.len;

    progress_begin(&a->progress, p->o->command,
                   spool == &p->deletes ? "deleted" : "restored");
    while (status == 0 && import_change_next(spool, &rest, &c)) {
        status = add_to_batch(a, &c);
        if (p->restores && a->count <= 1)
            progress_tell(&a->progress, size - rest.len, size, a->done_bytes);
    }
    progress_end(&a->progress);
    return status;
}
