/* revert_write.c -- plan_write(): conditional writes, in as few transactions as possible.
 *
 * A transaction that meets another client's change is halved until the node is found. That node is
 * checked again, and skipped if necessary. A recipe's state is split only if it is too large. */
#include <stdlib.h>

#include "cli/common/ask.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "cli/history/revert_plan.h"
#include "core/base/escape.h"
#include "core/base/limits.h"

enum {
    BATCH_OPS_MAX = MULTI_OPS_MAX - 16,      /* the rest is for the command's guards */
    BATCH_BYTES = REQUEST_BYTES_MAX * 3 / 4, /* or a single larger node */
    ATTEMPTS_MAX = 4,                        /* for one node that keeps changing */
};

static const char *action_of(const struct undo *u)
{
    return !u->target.exists ? "delete" : u->now.exists ? "set" : "create";
}

/* A recipe's state prints as its root. */
static void print_undo(struct plan *p, struct undo *u)
{
    const char *action = action_of(u);

    if (u->root != NULL && u != u->root) {
        if (u->root->state.is_printed || (undo_applies(u->root) && !u->root->is_done))
            return;
        u = u->root;
        u->state.is_printed = true;
        action = "set";
    }
    if (p->o->json) {
        json_put_after(&p->text, "{\"kind\":", action);
        json_put_after(&p->text, ",\"path\":", u->path);
        buf_put_text(&p->text, "}\n");
        return;
    }
    buf_printf(&p->text, "%s ", action);
    escape_put(&p->text, bytes_str(u->path));
    buf_put_u8(&p->text, '\n');
}

static struct buf *begin_op(struct buf *out, const char *name, const struct undo *u,
                            uint32_t args_count)
{
    pack_array(out, 2 + args_count);
    pack_cstr(out, name);
    pack_cstr(out, u->path);
    return out;
}

static void pack_change(struct buf *out, const struct undo *u)
{
    begin_op(out, action_of(u), u, u->target.exists ? 2 : 1);
    if (u->target.exists && u->target.is_null) pack_nil(out);
    else if (u->target.exists)
        pack_bin(out, u->target.data.len > 0 ? buf_bytes(&u->target.data) : BYTES_LIT(""));
    if (u->now.exists) return pack_int(out, (int32_t) u->now.version);
    pack_map(out, (uint32_t) u->target.is_container + (u->target.ttl_ms != 0));
    if (u->target.is_container) {
        pack_cstr(out, "container");
        pack_bool(out, true);
    }
    if (u->target.ttl_ms != 0) {
        pack_cstr(out, "ttl_ms");
        pack_uint(out, u->target.ttl_ms);
    }
}

static bool raises_counter(const struct undo *u)
{
    return u->target.exists && u->sequence > 0;
}

/* A node that was created again can have the same version, but not the same czxid. The counter
 * keeps new sequential children from taking the numbers of restored ones. Returns the ops' count. */
static uint32_t pack_undo(struct buf *out, const struct undo *u)
{
    /* No guard accepts a lock's directory. */
    const bool is_guarded = u->now.exists && !u->now.is_implied;

    if (is_guarded) pack_uint(begin_op(out, "guard", u, 1), u->now.czxid);
    if (!u->is_done) pack_change(out, u);
    if (raises_counter(u)) pack_uint(begin_op(out, "sequence", u, 1), u->sequence);
    return (uint32_t) is_guarded + !u->is_done + raises_counter(u);
}

struct writing {
    struct plan *plan;
    struct undo **next, **end;
    size_t aim, limit; /* of nodes in a batch. Only the limit splits a recipe's state */
    unsigned attempts;
    bool has_steps;
};

struct undo_batch {
    struct buf ops;
    uint32_t ops_count;
    size_t count;   /* of nodes */
    bool is_single; /* one node, or one recipe's state */
};

static bool needs_write(const struct undo *u)
{
    return undo_applies(u) && (!u->is_done || raises_counter(u));
}

static bool continues_state(const struct writing *w, size_t index)
{
    return w->next[index]->root != NULL && w->next[index]->root == w->next[index - 1]->root;
}

static struct undo_batch batch_of(const struct writing *w)
{
    struct undo_batch b = { .is_single = true }, whole = { 0 };

    for (; w->next + b.count < w->end; b.count++) {
        const size_t len = b.ops.len;
        const bool is_between = b.count > 0 && !continues_state(w, b.count);

        if (is_between && b.count >= w->aim) break;
        if (is_between) whole = b;
        const uint32_t ops_count =
            b.ops_count +
            (needs_write(w->next[b.count]) ? pack_undo(&b.ops, w->next[b.count]) : 0);

        if (b.count > 0 &&
            (b.count >= w->limit || ops_count > BATCH_OPS_MAX || b.ops.len > BATCH_BYTES)) {
            b.ops.len = whole.count > 0 ? whole.ops.len : len;
            whole.ops = b.ops;
            return whole.count > 0 ? whole : b;
        }
        b.ops_count = ops_count;
        b.is_single &= !is_between;
    }
    return b;
}

static int batch_send(struct writing *w, const struct undo_batch *b)
{
    struct plan *p = w->plan;
    struct ask a;

    if (p->is_preview || b->ops_count == 0) return 0;
    if (!w->has_steps && b->count < w->aim && w->next + b->count < w->end) {
        w->has_steps = true; /* now, because a signal leaves no time for the note */
        report_note(p->o->command,
                    "this takes several transactions: if it is interrupted, "
                    "it is partly applied, and the same command continues it");
    }
    ask_init(&a, p->o, METHOD_MULTI, true);
    a.args_count++;
    pack_array(&a.params, b->ops_count);
    buf_put_bytes_raw(&a.params, buf_bytes(&b->ops));
    return ask_send_once(&a, &p->remote, NULL, NULL);
}

static bool is_conflict(int code)
{
    return code == ERR_BAD_VERSION || code == ERR_NODE_EXISTS || code == ERR_NO_NODE ||
           code == ERR_NOT_EMPTY || code == ERR_GUARD_FAILED;
}

/* A failure that no change of the nodes explains, such as that of the command's guard, is returned. */
static int handle_conflict(struct writing *w, size_t count, int code)
{
    if (code == ERR_NOT_EMPTY) undo_skip(w->next[0], SKIP_NOT_EMPTY);
    else if (++w->attempts < ATTEMPTS_MAX) return plan_check_some(w->plan, w->next, count);
    else if (code == ERR_GUARD_FAILED) return code;
    else undo_skip(w->next[0], SKIP_CHANGED);
    return 0;
}

static void advance(struct writing *w, size_t count)
{
    for (; count > 0; count--, w->next++) {
        if (!undo_applies(*w->next) || (*w->next)->is_done) continue;
        print_undo(w->plan, *w->next);
        w->plan->written_count++;
    }
    if (w->aim < w->plan->writes_count) w->aim *= 2;
    if (w->limit < w->plan->writes_count) w->limit *= 2;
    w->attempts = 0;
}

static int write_batch(struct writing *w)
{
    struct undo_batch b = batch_of(w);
    const int code = batch_send(w, &b);

    buf_fini(&b.ops);
    if (code == 0) advance(w, b.count);
    else if (b.count > 1 && (code == ERR_TOO_LARGE || code == ERR_OVER_BUDGET))
        w->limit = b.count / 2;
    else if (!is_conflict(code)) return code;
    else if (b.is_single) return handle_conflict(w, b.count, code);
    else w->aim = (b.count < w->aim ? b.count : w->aim + 1) / 2;
    return 0;
}

/* Parents are created before their children, and deleted after them. */
int plan_write(struct plan *p)
{
    struct undo **writes = mem_alloc((p->count + 1) * sizeof writes[0]);
    int code = 0;

    for (size_t i = 0; i < p->count; i++) {
        if (p->undos[i]->target.exists && needs_write(p->undos[i]))
            writes[p->writes_count++] = p->undos[i];
    }
    for (size_t i = p->count; i-- > 0;) {
        if (!p->undos[i]->target.exists && needs_write(p->undos[i]))
            writes[p->writes_count++] = p->undos[i];
    }
    struct writing w = { .plan = p,
                         .next = writes,
                         .end = writes + p->writes_count,
                         .aim = p->writes_count,
                         .limit = p->writes_count };

    while (code == 0 && w.next < w.end) code = write_batch(&w);
    free(writes);
    return code;
}
