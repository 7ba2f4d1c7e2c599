/* revert_check.c -- plan_check(). The reads of the nodes are pipelined. */
#include <inttypes.h>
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
    uint64_t version, czxid, mzxid, owner;
};

/* U2 in revert_recipes.c: the sequence gets the highest number that it has had. */
static void check_sequence(struct undo *u, const struct node_read *now)
{
    uint64_t last = 0, before;
    const bool is_sequence = id_sequence_last(buf_bytes(&now->data), &last);

    if (!is_sequence && !id_sequence_last(buf_bytes(&u->target.data), &before)) return;
    if (is_sequence && last >= u->state.last_id) return undo_skip(u, SKIP_IN_USE);
    buf_clear(&u->target.data);
    buf_printf(&u->target.data, ID_SEQUENCE_PREFIX "%" PRIu64, u->state.last_id);
    u->target.exists = true;
    u->target.is_null = false;
}

/* A client that goes on working after a deletion creates the parents of its nodes again. */
static bool is_implied_parent(const struct undo *u, const struct node_read *now)
{
    return u->target.exists && u->now.exists && (u->root == NULL || u->root == u) &&
           now->czxid > u->first_zxid && now->mzxid == now->czxid && !now->has_data &&
           now->owner == 0;
}

static void check_against(struct undo *u, const struct node_read *now)
{
    u->now.exists = now->czxid != 0 || now->mzxid != 0;
    u->now.version = now->version;
    u->now.czxid = now->czxid;
    u->now.is_implied = is_implied_parent(u, now);
    const bool is_unchanged = !u->has_later && u->now.exists == u->latest.exists &&
                              (!u->now.exists || now->mzxid == u->latest.zxid);

    /* A temporary directory has no history. Setting it makes it persistent. */
    u->is_done = u->now.exists == u->target.exists &&
                 !(u->now.is_implied && !u->latest.exists) &&
                 (!u->now.exists ||
                  (u->target.is_null != now->has_data &&
                   bytes_equal(buf_bytes(&now->data), buf_bytes(&u->target.data))));
    if (u->is_done) return;
    if (u->kind == STATE_SEQUENCE) check_sequence(u, now);
    if (!is_unchanged && !u->now.is_implied &&
        (u->kind != STATE_SEQUENCE || !u->now.exists))
        undo_skip(u, u->root != NULL && u->root->kind != STATE_CONFIG ? SKIP_IN_USE
                                                                      : SKIP_CHANGED);
    if (u->is_private && u->target.exists && (!u->now.exists || u->now.is_implied))
        undo_skip(u, SKIP_PRIVATE);
}

/* Any other error is left to the write, because the user may not be allowed to read the node. */
static bool is_missing(struct plan *p, struct bytes path)
{
    return !undo_is_restored(plan_find(p, path)) &&
           ask_about(p->o, &p->remote, METHOD_GET, path, NULL, NULL) == ERR_NO_NODE;
}

/* Only its own history has a parent's data, type and ACL. */
static int check_parents(struct plan *p, struct undo *u)
{
    struct bytes top = bytes_str(u->path);
    const struct bytes parent = path_parent(top);

    if (undo_is_restored(plan_find(p, parent))) return 0;
    if (!bytes_equal(parent, buf_bytes(&p->parent))) {
        while (!path_is_root(top) && is_missing(p, path_parent(top)))
            top = path_parent(top);
        p->is_parent_lost = top.len < strlen(u->path);
        buf_clear(&p->parent);
        buf_put_bytes_raw(&p->parent, parent);
        if (top.len < strlen(p->o->words[0]) && !paths_cover(&p->erased, top))
            return plan_refuse(
                p, ERR_NO_NODE, u->path,
                "has no parent: run `tidelock revert %s --recursive`, or create it",
                escape_text(top).text);
    }
    if (p->is_parent_lost) undo_skip(u, SKIP_ORPHAN);
    return 0;
}

/* A marker does not show which nodes below its path have lost changes, but `history.get` does. */
static int check_losses(struct plan *p, struct undo *u)
{
    const struct bytes path = bytes_str(u->path);

    if (p->scope.at.field == NULL ||
        (!paths_cover(&p->thinned, path) &&
         (u->first_zxid < p->erased_zxid || !paths_cover(&p->erased, path))))
        return 0;
    const int code = moment_probe(p->o, &p->remote, p->scope.at, u->path);

    if (code == ERR_LAGGED) undo_skip(u, SKIP_QUIETLY);
    return code == ERR_LAGGED || code == ERR_NO_NODE ? 0 : code;
}

static int check(struct plan *p, struct undo *u, const struct node_read *now)
{
    const int code = check_losses(p, u);

    if (code != 0 || !undo_applies(u)) return code;
    check_against(u, now);
    return undo_is_restored(u) && !u->now.exists ? check_parents(p, u) : 0;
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
    n->owner = field_uint(stat, "ephemeralOwner");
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
static int check_some(struct plan *p, struct undo *const *undos, size_t count)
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

int plan_check_some(struct plan *p, struct undo *const *undos, size_t count)
{
    struct undo *chosen[READS_MAX];
    size_t chosen_count = 0;
    int code = 0;

    for (size_t i = 0; code == 0 && i < count; i++) {
        if (undo_applies(undos[i])) chosen[chosen_count++] = undos[i];
        if (chosen_count < READS_MAX && i + 1 < count) continue;
        code = check_some(p, chosen, chosen_count);
        chosen_count = 0;
    }
    return code;
}

int plan_check(struct plan *p)
{
    const int code = plan_check_some(p, p->undos, p->count);

    for (size_t i = p->count; code == 0 && i-- > 0;) {
        const struct undo *u = p->undos[i];
        const bool stays =
            undo_applies(u) ? u->target.exists : u->is_chosen && u->latest.exists;
        struct undo *parent = stays ? plan_find(p, path_parent(bytes_str(u->path))) : NULL;

        if (undo_applies(parent) && !parent->target.exists && !parent->is_done)
            undo_skip(parent, parent->root != NULL ? SKIP_NOT_EMPTY : SKIP_QUIETLY);
    }
    return code;
}
