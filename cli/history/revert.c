/* revert.c -- `tidelock revert`: reads the operator's choice, and reports what was left as it is. */
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/confirm.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "cli/history/revert_plan.h"
#include "core/base/escape.h"
#include "core/base/limits.h"
#include "core/tree/path.h"

/* --- the outcome --- */

struct outcome {
    size_t undone, in_use, failed, orphans, lost;
};

static void report_skip(struct plan *p, struct bytes path, const char *why,
                        const char *noun)
{
    report_note(p->o->command, "%s is not reverted, because %s%s", escape_text(path).text,
                why, noun);
    if (!p->o->json) return;
    buf_put_text(&p->text, "{\"kind\":\"skipped\",\"path\":");
    json_put_string(&p->text, path);
    buf_put_text(&p->text, "}\n");
}

static void report_undo(struct plan *p, const struct undo *u, struct outcome *sum)
{
    const enum skip_reason why = u->state.skip != SKIP_NONE ? u->state.skip : u->skip;
    static const char *const causes[] = {
        [SKIP_IN_USE] = "clients have used it since: it is ",
        [SKIP_NOT_EMPTY] = "it has other children, such as a lock that is in use",
        [SKIP_PART] = "the command's path is only a part of it: it is ",
        [SKIP_CHANGED] = "it has changed again: see `tidelock history`",
        [SKIP_PRIVATE] =
            "it would return without its ZooKeeper ACL: read it with `get --at`, and "
            "create it with a ZooKeeper client",
    };

    sum->undone += undo_applies(u);
    sum->orphans += why == SKIP_ORPHAN;
    if (causes[why] == NULL) return;
    if ((why == SKIP_IN_USE || why == SKIP_NOT_EMPTY) && !u->state.has_deleted_items)
        sum->in_use++;
    else sum->failed++;
    report_skip(p, bytes_str(u->path), causes[why],
                why == SKIP_IN_USE || why == SKIP_PART ? state_noun(u->kind) : "");
    if (u->state.has_deleted_items)
        report_note(
            p->o->command,
            "its deleted items stay deleted: `tidelock history --recursive` shows them");
}

static void report_losses(struct plan *p, struct outcome *sum)
{
    for (struct reader all = reader_of(buf_bytes(&p->erased)); reader_left(&all) > 0;)
        report_skip(p, read_bytes(&all, SIZE_MAX), "its history was erased", "");
    for (struct reader all = reader_of(buf_bytes(&p->thinned)); reader_left(&all) > 0;) {
        const struct undo *u = plan_find(p, read_bytes(&all, SIZE_MAX));

        if (u->root != NULL && u->root->state.skip == SKIP_IN_USE) continue;
        sum->lost++;
        report_note(
            p->o->command,
            "%s may be reverted only in part, because changes were discarded to save space",
            escape_text(bytes_str(u->path)).text);
    }
    if (sum->orphans > 0)
        report_note(p->o->command,
                    "%zu more nodes lack their parent: create it, and repeat the command",
                    sum->orphans);
}

/* Skipping what is in use is part of the job, unless nothing else was asked for. */
static int report_outcome(struct plan *p)
{
    struct outcome sum = { 0 };
    const char *top = p->o->words[0];

    for (size_t i = 0; i < p->count; i++) report_undo(p, p->undos[i], &sum);
    report_losses(p, &sum);
    if (p->is_preview && p->written_count > 0) return 0;
    if (p->written_count == 0 && paths_have(&p->erased, bytes_str(top)))
        return plan_refuse(p, ERR_LAGGED, top,
                           "has an incomplete history: an administrator has erased it");
    if (sum.failed > 0 || (sum.in_use > 0 && sum.undone == 0))
        return plan_refuse(p, ERR_REFUSED, top,
                           p->written_count > 0 ? "is reverted only in part"
                                                : "is unchanged");
    if (sum.lost > 0) return plan_refuse(p, ERR_LAGGED, top, "has an incomplete history");
    if (p->written_count == 0) report_note(p->o->command, "there is nothing to undo");
    return 0;
}

/* --- the command --- */

static bool deletes(const struct undo *u)
{
    return undo_applies(u) && !u->is_done && !u->target.exists;
}

static bool deletes_subtree(const struct plan *p)
{
    bool found = deletes(plan_find(p, bytes_str(p->o->words[0])));

    for (size_t i = 0; !found && i < p->count; i++)
        found = deletes(p->undos[i]) &&
                deletes(plan_find(p, path_parent(bytes_str(p->undos[i]->path))));
    return found;
}

/* Some clusters have small zxids. A script has its number from the server, but a person may mean an age. */
static void doubt_moment(struct plan *p)
{
    p->needs_consent = p->scope.at.may_be_age && !p->is_preview &&
                       (isatty(STDIN_FILENO) == 1 || deletes_subtree(p));
    p->is_preview |= p->needs_consent;
}

static int revert(struct plan *p)
{
    int code = plan_read(p);

    if (code == 0) code = plan_check(p);
    if (code == 0) doubt_moment(p);
    if (code == 0) code = plan_write(p);
    if (code == 0) return report_outcome(p);
    if (p->written_count > 0)
        report_note(
            p->o->command,
            "the revert is partly applied, to %zu of %zu nodes: remove the cause of "
            "the error, and repeat the command",
            p->written_count, p->writes_count);
    return code;
}

/* Returns the exit status. The plan keeps its scope and its counts. */
static int run(struct plan *p)
{
    int code = remote_open(&p->remote, p->o, SESSION_TIMEOUT_DEFAULT_MS);

    if (code != 0) return ask_fail(p->o, code, p->remote.message);
    remote_hold(&p->remote);
    p->is_recursive = options_given(p->o, FLAG_RECURSIVE);
    code = revert(p);
    if (code != 0) (void) report_write(p->o->command, buf_bytes(&p->text));
    plan_fini(p);
    return history_conclude(p->o, &p->remote, code, &p->text);
}

/* Shows what undoing the latest change would do. Returns -1 if the operator agrees. */
static int propose(const struct options *o, struct revert_scope *scope)
{
    struct plan p = { .o = o, .is_preview = true };
    char change[48];
    int status = run(&p);

    if (status != 0 || p.written_count == 0) return status;
    *scope = p.scope;
    snprintf(change, sizeof change, scope->is_range ? "%" PRIu64 "..%" PRIu64 : "%" PRIu64,
             scope->first, scope->last);
    if (p.change.may_have_more)
        report_note(
            o->command,
            "the history is incomplete, so the deletion may have had earlier steps");
    status = confirm_undo(o, change);
    return options_given(o, FLAG_DRY_RUN) ? CLI_OK : status == 0 ? -1 : status;
}

static int run_to_moment(struct plan *p)
{
    struct plan agreed = { .o = p->o, .scope.at = { "zxid", p->scope.at.value, false } };
    const uint64_t number = p->scope.at.value;
    char flag[48];
    int status = run(p);

    if (status != 0 || !p->needs_consent || p->written_count == 0) return status;
    report_note(p->o->command,
                "--at %" PRIu64 " names a zxid; for an age, write %" PRIu64 "s or %" PRIu64
                "m",
                number, number, number);
    snprintf(flag, sizeof flag, "--at zxid:%" PRIu64, number);
    status = confirm_undo(p->o, flag);
    return status != 0 ? status : run(&agreed);
}

static int parse_change(const struct options *o, struct revert_scope *scope)
{
    const char *text = o->words[1], *dots = strstr(text, "..");
    char first[24];

    if (options_given(o, FLAG_AT))
        return report_usage(o->command, "pass either a ZXID or --at, not both");
    snprintf(first, sizeof first, "%.*s",
             (int) (dots != NULL ? (size_t) (dots - text) : strlen(text)), text);
    scope->is_range = dots != NULL;
    if (options_read_number(first, 1, INT64_MAX, &scope->first) &&
        options_read_number(dots != NULL ? dots + 2 : text, scope->first, INT64_MAX,
                            &scope->last))
        return 0;
    return report_usage(
        o->command,
        "a change must be a zxid from `tidelock history`, not '%s'; for a time, "
        "pass --at",
        text);
}

int command_revert(const struct options *o)
{
    struct plan p = { .o = o, .is_preview = options_given(o, FLAG_DRY_RUN) };
    int status;

    if (o->words_count > 1)
        return (status = parse_change(o, &p.scope)) != 0 ? status : run(&p);
    if (options_given(o, FLAG_AT))
        return (status = moment_parse(o, &p.scope.at)) != 0 ? status : run_to_moment(&p);
    return (status = propose(o, &p.scope)) >= 0 ? status : run(&p);
}
