/* revert.c -- `tidelock revert`: undoes recorded changes with conditional writes.
 *
 * It first reads the changes and checks every node, so that most refusals write nothing.
 *
 * A revert is itself the latest change, so repeating it without --at would undo it. Such a revert is
 * therefore one transaction, and deletes no node of a subtree. With --at, a repetition continues. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "cli/history/revert_plan.h"
#include "core/base/escape.h"
#include "core/base/limits.h"

enum {
    BATCH_OPS_MAX = MULTI_OPS_MAX - 16,      /* the rest is for the command's guards */
    BATCH_BYTES = REQUEST_BYTES_MAX * 3 / 4, /* or a single larger node */
};

/* --- writing --- */

static const char *action_of(const struct undo *u)
{
    return !u->existed ? "delete" : u->exists ? "set" : "create";
}

static void print_undo(struct plan *p, const struct undo *u)
{
    const char *action = action_of(u);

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
    begin_op(out, action_of(u), u, u->existed ? 2 : 1);
    if (u->existed && u->is_null) pack_nil(out);
    else if (u->existed)
        pack_bin(out, u->data.len > 0 ? buf_bytes(&u->data) : BYTES_LIT(""));
    if (u->exists) return pack_int(out, (int32_t) u->version);
    pack_map(out, (uint32_t) u->is_container + (u->ttl_ms != 0));
    if (u->is_container) {
        pack_cstr(out, "container");
        pack_bool(out, true);
    }
    if (u->ttl_ms != 0) {
        pack_cstr(out, "ttl_ms");
        pack_uint(out, u->ttl_ms);
    }
}

static bool raises_counter(const struct undo *u)
{
    return u->existed && u->sequence > 0;
}

/* A node that was created again can have the same version, but not the same czxid. The counter
 * keeps new sequential children from taking the numbers of restored ones. Returns the ops' count. */
static uint32_t pack_undo(struct buf *out, const struct undo *u)
{
    if (u->exists) pack_uint(begin_op(out, "guard", u, 1), u->czxid);
    if (!u->is_done) pack_change(out, u);
    if (raises_counter(u)) pack_uint(begin_op(out, "sequence", u, 1), u->sequence);
    return (uint32_t) u->exists + !u->is_done + raises_counter(u);
}

struct undo_batch {
    struct buf ops;
    uint32_t ops_count;
    size_t count; /* of nodes */
};

static struct undo_batch batch_of(struct undo *const *writes, size_t count_max)
{
    struct undo_batch b = { 0 };

    for (; b.count < count_max; b.count++) {
        const size_t len = b.ops.len;
        const uint32_t ops_count = b.ops_count + pack_undo(&b.ops, writes[b.count]);

        if (b.count > 0 && (ops_count > BATCH_OPS_MAX || b.ops.len > BATCH_BYTES)) {
            b.ops.len = len;
            break;
        }
        b.ops_count = ops_count;
    }
    return b;
}

static int batch_send(struct plan *p, const struct undo_batch *b)
{
    struct ask a;

    if (options_given(p->o, FLAG_DRY_RUN)) return 0;
    ask_init(&a, p->o, METHOD_MULTI, true);
    a.args_count++;
    pack_array(&a.params, b->ops_count);
    buf_put_bytes_raw(&a.params, buf_bytes(&b->ops));
    return ask_send_once(&a, &p->remote, NULL, NULL);
}

/* Precedes the first transaction that is not the whole revert. A signal leaves no time for it. */
static int allow_steps(struct plan *p)
{
    if (!options_given(p->o, FLAG_AT))
        return plan_require_moment(p, ERR_REFUSED,
                                   "needs several transactions: to undo its latest change",
                                   p->at.value);
    if (!p->has_steps && !options_given(p->o, FLAG_DRY_RUN))
        report_note(p->o->command,
                    "this takes several transactions: if it is interrupted, "
                    "it is partly applied, and the same command continues it");
    p->has_steps = true;
    return 0;
}

/* A held lock makes its directory `not_empty`, which must not keep the values from returning. */
static bool calls_for_smaller_batch(const struct plan *p, int code)
{
    return code == ERR_TOO_LARGE || code == ERR_OVER_BUDGET ||
           (options_given(p->o, FLAG_AT) &&
            (code == ERR_NOT_EMPTY || code == ERR_GUARD_FAILED));
}

/* A container that went with its last child, in an earlier batch, fails its guard too. */
static int explain_guard(struct plan *p, const struct undo *u)
{
    if (!u->existed && plan_is_missing(p, bytes_str(u->path))) return 0;
    return plan_refuse(p, ERR_GUARD_FAILED, u->path,
                       "was deleted and created again, or the command's guard has failed");
}

/* Writes the next batch of at most `*limit` nodes, or lowers that limit. */
static int write_batch(struct plan *p, struct undo *const *writes, size_t *limit)
{
    const size_t left = p->writes_count - p->written_count;
    struct undo_batch b = batch_of(writes, *limit < left ? *limit : left);
    int code = b.count < p->writes_count ? allow_steps(p) : 0;

    if (code == 0) code = batch_send(p, &b);
    buf_fini(&b.ops);
    if (b.count > 1 && calls_for_smaller_batch(p, code)) {
        *limit = b.count / 2;
        return 0;
    }
    if (code == ERR_GUARD_FAILED && b.count == 1 && writes[0]->exists)
        code = explain_guard(p, writes[0]);
    if (code != 0) return code;
    for (size_t i = 0; i < b.count; i++) {
        if (!writes[i]->is_done) print_undo(p, writes[i]);
    }
    p->written_count += b.count;
    if (*limit < left) *limit *= 2;
    return 0;
}

/* Parents are created before their children, and deleted after them. */
static struct undo **list_writes(struct plan *p)
{
    struct undo **writes = mem_alloc((p->count + 1) * sizeof writes[0]);

    for (size_t i = 0; i < p->count; i++) {
        struct undo *u = p->undos[i];

        if (undo_is_restored(u) && (!u->is_done || raises_counter(u)))
            writes[p->writes_count++] = u;
    }
    for (size_t i = p->count; i-- > 0;) {
        struct undo *u = p->undos[i];

        if (!u->existed && !u->is_skipped && !u->is_done) writes[p->writes_count++] = u;
    }
    return writes;
}

static int check_writes(struct plan *p, struct undo *const *writes)
{
    if (p->writes_count == 0)
        return plan_is_erased(p, bytes_str(p->o->words[0])) ? plan_refuse_erased(p) : 0;
    if (options_given(p->o, FLAG_AT) || !p->is_recursive ||
        writes[p->writes_count - 1]->existed)
        return 0;
    return plan_require_moment(
        p, ERR_REFUSED,
        "would lose the nodes that its latest change has created, which "
        "may have been a revert: if you want to delete them",
        p->at.value);
}

static int write_all(struct plan *p)
{
    struct undo **writes = list_writes(p);
    size_t limit = p->writes_count;
    int code = check_writes(p, writes);

    while (code == 0 && p->written_count < p->writes_count)
        code = write_batch(p, writes + p->written_count, &limit);
    free(writes);
    return code;
}

/* --- notes --- */

static void report_erased(const struct plan *p)
{
    size_t orphans = 0;
    char zxid[24];

    for (struct reader all = reader_of(buf_bytes(&p->erased)); reader_left(&all) > 0;)
        report_note(p->o->command, "%s is not reverted, because its history was erased",
                    escape_text(read_bytes(&all, SIZE_MAX)).text);
    for (size_t i = 0; i < p->count; i++) orphans += p->undos[i]->is_orphan;
    if (orphans == 0) return;
    snprintf(zxid, sizeof zxid, "%" PRIu64, p->at.value);
    report_note(
        p->o->command,
        "to restore the nodes below an erased parent (%zu), create that parent, and "
        "run `tidelock revert %s --recursive --at %s`",
        orphans, escape_text(bytes_str(p->o->words[0])).text,
        options_text(p->o, FLAG_AT, zxid));
}

static void report_outcome(const struct plan *p, int code)
{
    const char *command = p->o->command;

    if (code == 0 && p->text.len == 0) report_note(command, "there is nothing to undo");
    if (code == 0 && p->has_skipped_gap)
        report_note(command, "the history has a gap after the change that was undone");
    if (code != 0 && p->written_count > 0)
        report_note(
            command,
            "the revert is partly applied, to %zu of %zu nodes: remove the cause of "
            "the error, and repeat the command",
            p->written_count, p->writes_count);
    if (code == ERR_PENDING && p->writes_count > 0 && !options_given(p->o, FLAG_AT))
        report_note(command, "to retry safely, add --at %" PRIu64, p->at.value);
}

static int revert(struct plan *p)
{
    int code = plan_read(p);

    if (code == 0) code = plan_check(p);
    if (code != 0) return code;
    code = write_all(p);
    report_erased(p);
    report_outcome(p, code);
    return code;
}

int command_revert(const struct options *o)
{
    struct plan p = { .o = o, .is_recursive = options_given(o, FLAG_RECURSIVE) };
    int code = options_given(o, FLAG_AT) ? moment_parse(o, &p.at) : 0;

    if (code != 0) return code;
    code = remote_open(&p.remote, o, SESSION_TIMEOUT_DEFAULT_MS);
    if (code != 0) return ask_fail(o, code, p.remote.message);
    remote_hold(&p.remote);
    code = revert(&p);
    if (code != 0) (void) report_write(o->command, buf_bytes(&p.text));
    plan_fini(&p);
    return history_conclude(o, &p.remote, code, &p.text);
}
