/* revert_check.c -- plan_check(). The reads of the nodes are pipelined. */
#include <poll.h>

#include "cli/common/ask.h"
#include "cli/common/clock.h"
#include "cli/common/fields.h"
#include "cli/history/revert_plan.h"
#include "core/base/escape.h"
#include "core/tree/id_sequence.h"
#include "core/tree/path.h"

enum { READS_MAX = 64 }; /* in flight */

struct node_read {
    struct remote_question question;
    struct buf request, data;
    bool has_data;
    uint64_t version, czxid, mzxid;
};

static int check_against(struct plan *p, struct undo *u, const struct node_read *now)
{
    const struct bytes data = buf_bytes(&now->data);
    uint64_t last;

    if (u->exists != (now->czxid != 0 || now->mzxid != 0) ||
        (u->exists && now->mzxid != u->zxid))
        return plan_refuse(p, ERR_BAD_VERSION, u->path,
                           "has changed since its last recorded change");
    u->version = now->version;
    u->czxid = now->czxid;
    u->is_done = u->exists == u->existed && u->is_null != now->has_data &&
                 bytes_equal(data, buf_bytes(&u->data));
    if (!u->exists && !u->existed) u->is_done = true;
    if (u->is_done) return 0;
    if (id_sequence_last(data, &last) || id_sequence_last(buf_bytes(&u->data), &last))
        return plan_refuse(p, ERR_REFUSED, u->path,
                           "is an ID sequence, which must not go back");
    if (!u->exists && u->is_private) {
        return plan_refuse(
            p, ERR_REFUSED, u->path,
            "had a ZooKeeper ACL, and would return without it: read it with `get --at`, "
            "and create it with a ZooKeeper client");
    }
    return 0;
}

/* Any other error is left to the write, because the user may not be allowed to read the node. */
bool plan_is_missing(struct plan *p, struct bytes path)
{
    return ask_about(p->o, &p->remote, METHOD_GET, path, NULL, NULL) == ERR_NO_NODE;
}

/* Only its own history has a parent's data, type and ACL. */
static int check_parents(struct plan *p, struct undo *u)
{
    struct bytes top = bytes_str(u->path);
    const struct bytes parent = path_parent(top);

    if (undo_is_restored(plan_find(p, parent))) return 0;
    if (bytes_equal(parent, buf_bytes(&p->parent))) {
        u->is_skipped = u->is_orphan = p->is_parent_erased;
        return 0;
    }
    while (!path_is_root(top) && !undo_is_restored(plan_find(p, path_parent(top))) &&
           plan_is_missing(p, path_parent(top)))
        top = path_parent(top);
    const bool has_parent = top.len == strlen(u->path);

    buf_clear(&p->parent);
    buf_put_bytes_raw(&p->parent, parent);
    u->is_skipped = u->is_orphan = p->is_parent_erased =
        !has_parent && plan_is_below_erasure(p, top);
    if (has_parent || u->is_orphan) return 0;
    return plan_refuse(p, ERR_NO_NODE, u->path,
                       "has no parent: run `tidelock revert %s --recursive`, or create it",
                       escape_text(top).text);
}

/* An entry does not show which nodes below its path an erasure covers, but `history.get` does. */
static int check_erasure(struct plan *p, struct undo *u)
{
    if (u->first_zxid < p->erased_zxid || !plan_is_below_erasure(p, bytes_str(u->path)))
        return 0;
    const int code = moment_probe(p->o, &p->remote, p->at, u->path);

    u->is_skipped = code == ERR_LAGGED;
    return u->is_skipped || code == ERR_NO_NODE ? 0 : code;
}

static int check(struct plan *p, struct undo *u, const struct node_read *now)
{
    int code = check_erasure(p, u);

    if (code != 0 || u->is_skipped) return code;
    code = check_against(p, u, now);
    return code == 0 && u->existed && !u->exists ? check_parents(p, u) : code;
}

static void take_node(void *ctx, const msgpack_object *result)
{
    const msgpack_object *stat = rpc_member(result, "stat");
    struct node_read *n = ctx;

    buf_put_bytes_raw(&n->data, field_bytes(result, "data"));
    n->has_data = field_bytes(result, "data").ptr != NULL;
    n->version = field_uint(stat, "version");
    n->czxid = field_uint(stat, "czxid");
    n->mzxid = field_uint(stat, "mzxid");
}

static void read_begin(struct plan *p, struct node_read *n, const char *path)
{
    *n = (struct node_read){ .question = { .fn = take_node, .ctx = n } };
    pack_cstr(&n->request, path);
    struct client_request request = { .method = METHOD_GET,
                                      .params = buf_bytes(&n->request),
                                      .args_count = 1 };

    remote_begin(&p->remote, &n->question, &request, p->o->timeout_ms);
}

static int read_wait(struct plan *p, struct node_read *n)
{
    struct remote_question *q = &n->question;
    struct pollfd fd;

    while (!remote_done(q))
        remote_poll(&p->remote, &fd, 1,
                    q->ready_by_ms > clock_now_ms() ? q->ready_by_ms : q->until_ms);
    return q->code == ERR_NO_NODE ? 0 : q->code;
}

/* All reads end before the first check, because their errors overwrite the remote's message. */
static int check_some(struct plan *p, struct undo **undos, size_t count)
{
    struct node_read now[READS_MAX];
    size_t ended = 0;
    int code = 0;

    for (size_t i = 0; i < count; i++) read_begin(p, &now[i], undos[i]->path);
    while (code == 0 && ended < count) code = read_wait(p, &now[ended++]);
    while (ended < count) remote_withdraw(&now[ended++].question);
    for (size_t i = 0; i < count; i++) {
        if (code == 0) code = check(p, undos[i], &now[i]);
        buf_fini(&now[i].request);
        buf_fini(&now[i].data);
    }
    return code;
}

int plan_check(struct plan *p)
{
    int code = 0;

    for (size_t i = 0; code == 0 && i < p->count; i += READS_MAX)
        code = check_some(p, p->undos + i,
                          p->count - i < READS_MAX ? p->count - i : READS_MAX);
    return code;
}
