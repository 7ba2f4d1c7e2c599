/* restore.c -- `tidelock backup restore`: restores a subtree into the running cluster.
 *
 * It loads the past state, plans an import from it, prints the plan, and applies the plan once it
 * is confirmed. The cluster is the only record of its progress, so it can be repeated at any time. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/backup/online_restore.h"
#include "cli/backup/past_nodes.h"
#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/report.h"
#include "cli/import_export/import_apply.h"
#include "core/base/errors.h"
#include "core/tree/id_sequence.h"
#include "core/tree/path.h"

enum { SESSION_MS = 30000, CHANGES_SHOWN_MAX = 50 };

struct subtree_restore {
    const struct options *o;
    struct online_restore source;
    struct import_plan plan;
    struct import_apply apply;
};

/* --- the arguments --- */

static int check_path(const struct options *o, struct bytes top)
{
    if (path_check_long(top) != 0)
        return report_error(o->command, ERR_BAD_PATH, path_mistake(top));
    if (!path_is_reserved(top)) return 0;
    return report_error(
        o->command, ERR_RESERVED,
        "recipes and users cannot be restored as a subtree: use `tidelock recipe "
        "rollback` or `tidelock user restore`");
}

/* --- the backup --- */

/* The path must exist in the backup. Otherwise --mirror with a mistyped path would delete a
 * subtree. */
static int expect_top(struct subtree_restore *r)
{
    const struct machine *m = &r->source.past.machine;
    char why[300];
    struct node n;

    if (node_find(&r->source.past.file.changes.view, r->source.past.top, &n)) return 0;
    snprintf(why, sizeof why,
             "%.100s did not exist at %s (zxid %" PRIu64 "): check the path, or choose an "
             "earlier backup or time",
             r->o->words[1], report_time((uint64_t) m->time_ms).text, m->zxid);
    return report_error(r->o->command, ERR_NO_NODE, why);
}

/* --- the plan --- */

static int make_plan(struct subtree_restore *r)
{
    struct past_nodes nodes;
    struct remote remote;
    int code = remote_open(&remote, r->o, 0);

    if (code != 0) return ask_fail(r->o, code, remote.message);
    past_nodes_init(&nodes, &r->source.past);
    r->plan = (struct import_plan){ .o = r->o,
                                    .top = r->o->words[1],
                                    .restores = true,
                                    .next = past_nodes_next,
                                    .ctx = &nodes };
    code = import_plan_make(&r->plan, &remote);
    r->apply.detail = IMPORT_HISTORY;
    past_nodes_fini(&nodes);
    remote_close(&remote);
    if (code != 0) return ask_fail(r->o, code, remote.message);
    if (!r->plan.partial) return 0;
    return report_error(
        r->o->command, ERR_NOT_PERMITTED,
        "the differences are unknown, because this user may not read all nodes of "
        "the subtree: restore a smaller subtree, or use another user");
}

/* --- ID sequences that were deleted --- */

/* A plan writes an ID sequence only if the cluster has lost it. */
static bool may_reuse_ids(struct subtree_restore *r, const struct import_change *c)
{
    uint64_t last;

    return id_sequence_last(c->node.data, &last) &&
           !past_state_knows_last_id(&r->source.past, c->node.path,
                                     c->kind != IMPORT_CREATE);
}

static int refuse_reuse(const struct subtree_restore *r, struct bytes path)
{
    report_note(
        r->o->command,
        "nothing was changed, because the ID sequence %.*s could issue numbers again. "
        "Pass --archive DIR once the archive has its deletion, which takes up to 70 s. "
        "Or pass --skip-ids N, where N is at least the count of numbers that any one "
        "sequence has issued since the restore point",
        PRINTED(path));
    return CLI_CONFLICT;
}

/* Sets `has_skipped` if the past state has changed, so that the plan is outdated. */
static int protect_ids(struct subtree_restore *r, bool *has_skipped)
{
    struct spool *writes = &r->plan.writes;
    struct import_change c;
    struct bytes rest;
    const int status = spool_read(writes, r->o->command, &rest);

    while (status == 0 && import_change_next(writes, &rest, &c)) {
        if (!may_reuse_ids(r, &c)) continue;
        if (!options_given(r->o, FLAG_SKIP_IDS)) return refuse_reuse(r, c.node.path);
        past_state_skip_ids(&r->source.past, c.node.path,
                            options_number(r->o, FLAG_SKIP_IDS, 0));
        *has_skipped = true;
    }
    return status;
}

static int make_safe_plan(struct subtree_restore *r)
{
    bool has_skipped = false;
    int status = make_plan(r);

    if (status == 0) status = protect_ids(r, &has_skipped);
    if (status != 0 || !has_skipped) return status;
    import_plan_fini(&r->plan);
    return make_plan(r);
}

/* --- showing the plan --- */

static uint64_t deletes_of(const struct subtree_restore *r)
{
    return options_given(r->o, FLAG_MIRROR) ? r->plan.counts.deleted : 0;
}

static void note_count(const struct subtree_restore *r, uint64_t count, const char *text)
{
    if (count > 0) report_note(r->o->command, "%s: %" PRIu64, text, count);
}

static void note_exceptions(const struct subtree_restore *r)
{
    const struct import_counts *n = &r->plan.counts;
    const char *cluster = r->source.past.head.cluster;

    if (r->source.live_cluster[0] != '\0' && strcmp(cluster, r->source.live_cluster) != 0) {
        report_note(r->o->command,
                    "warning: the backup is from the cluster '%s', and not from '%s'",
                    cluster, r->source.live_cluster);
    }
    if (options_given(r->o, FLAG_MIRROR))
        note_count(r, n->kept,
                   "newer nodes that are kept, because their subtree is in use");
    else note_count(r, n->deleted, "newer nodes that are kept, unless you pass --mirror");
    note_count(r, n->ids, "ID sequences that keep their higher value");
    note_count(r, n->capped,
               "sequence counters that stay too low, because none can be raised above "
               "9999999999");
    note_count(r, n->unread_acls,
               "nodes whose ZooKeeper ACL may differ, but cannot be read without the "
               "`admin` permission");
    note_count(r, n->expired, "nodes that are not restored, because their TTL has run out");
    note_count(r, n->occupied,
               "nodes that cannot be restored while an ephemeral node is in their place");
    note_count(r, n->endangered, "nodes that may disappear as containers or after a TTL");
}

static int show_plan(struct subtree_restore *r)
{
    const bool is_dry = options_given(r->o, FLAG_DRY_RUN);
    const struct import_counts *n = &r->plan.counts;
    const struct machine *m = &r->source.past.machine;
    struct buf text = { 0 };
    int status = 0;

    if (r->o->json && is_dry)
        status = report_write(r->o->command, BYTES_LIT("{\"changes\":["));
    if (status == 0 && (is_dry || !r->o->json))
        status = import_plan_print(&r->plan, is_dry ? UINT64_MAX : CHANGES_SHOWN_MAX);
    if (status == 0 && !r->o->json) {
        buf_printf(&text,
                   "%s as of %s (zxid %" PRIu64 "): %" PRIu64 " to create, %" PRIu64
                   " to change, %" PRIu64 " to delete, %" PRIu64 " unchanged\n",
                   r->plan.top, report_time((uint64_t) m->time_ms).text, m->zxid,
                   n->created, n->changed, deletes_of(r), n->same);
        status = report_print(r->o->command, &text);
    }
    if (status == 0) note_exceptions(r);
    return status;
}

/* --- applying it --- */

static int apply_plan(struct subtree_restore *r)
{
    struct import_apply *a = &r->apply;
    struct remote remote;
    const int code = remote_open(&remote, r->o, SESSION_MS);

    if (code != 0) return ask_fail(r->o, code, remote.message);
    a->plan = &r->plan;
    a->remote = &remote;
    int status = import_apply_spool(a, &r->plan.writes);
    if (status == 0) status = import_apply_flush(a);
    if (status == 0 && deletes_of(r) > 0) status = import_apply_spool(a, &r->plan.deletes);
    if (status == 0) status = import_apply_flush(a);
    remote_close(&remote);
    if (status != 0)
        report_note(r->o->command,
                    "the restore is incomplete: run the command again to finish it");
    return status;
}

static int print_result(const struct subtree_restore *r)
{
    const bool is_dry = options_given(r->o, FLAG_DRY_RUN);
    const struct import_counts *n = &r->plan.counts, *done = &r->apply.done;
    const uint64_t skipped = r->apply.skipped + n->occupied + n->endangered;
    struct buf text = { 0 };

    if (r->o->json) {
        buf_printf(&text,
                   "%s\"zxid\":%" PRIu64 ",\"time_ms\":%" PRId64 ",\"created\":%" PRIu64
                   ",\"changed\":%" PRIu64 ",\"same\":%" PRIu64 ",\"deleted\":%" PRIu64
                   ",\"skipped\":%" PRIu64 ",\"dry_run\":%s}\n",
                   is_dry ? "]," : "{", r->source.past.machine.zxid,
                   r->source.past.machine.time_ms, is_dry ? n->created : done->created,
                   is_dry ? n->changed : done->changed, n->same,
                   is_dry ? deletes_of(r) : done->deleted, skipped,
                   is_dry ? "true" : "false");
    } else if (!is_dry) {
        buf_printf(&text,
                   "%" PRIu64 " created, %" PRIu64 " changed, %" PRIu64 " deleted, %" PRIu64
                   " skipped\n",
                   done->created, done->changed, done->deleted, skipped);
    }
    return report_print(r->o->command, &text);
}

/* Returns the exit status. A sequence counter that is too low counts as a failure only if nodes
 * with sequence numbers were restored. */
static int judge_result(const struct subtree_restore *r)
{
    const struct import_apply *a = &r->apply;

    if (a->detail != IMPORT_HISTORY && a->done.created > 0) {
        report_note(
            r->o->command,
            "the created nodes have version 0 and new timestamps, because restoring those "
            "needs the `admin` permission on the subtree");
    }
    if (a->skipped > 0) {
        report_note(
            r->o->command,
            "some changes were skipped: run the command again to see what still differs");
        return a->first_rejection == ERR_NO_NODE ? CLI_CONFLICT
                                                 : (int) report_exit_of(a->first_rejection);
    }
    if (r->plan.counts.occupied + r->plan.counts.endangered > 0) return CLI_CONFLICT;
    const uint64_t too_low = r->plan.counts.capped;

    return too_low > 0 && a->has_numbered_names ? CLI_FAILED : CLI_OK;
}

static int run_plan(struct subtree_restore *r)
{
    const bool has_changes = spool_size(&r->plan.writes) > 0 || deletes_of(r) > 0;
    int status = show_plan(r);

    if (status != 0) return status;
    if (options_given(r->o, FLAG_DRY_RUN)) return print_result(r);
    if (has_changes) status = online_restore_confirm(r->o, r->o->words[0]);
    if (has_changes && status == 0) status = apply_plan(r);
    if (status == 0) status = print_result(r);
    return status != 0 ? status : judge_result(r);
}

static int restore(struct subtree_restore *r)
{
    int status = expect_top(r);

    if (status == 0) status = make_safe_plan(r);
    past_state_fini(&r->source.past); /* its zxid and time stay valid */
    if (status == 0) status = run_plan(r);
    import_plan_fini(&r->plan);
    return status;
}

int command_backup_restore(const struct options *o)
{
    struct subtree_restore *r = mem_zalloc(sizeof *r);
    const struct bytes top = bytes_str(o->words[1]);
    int status = check_path(o, top);

    r->o = o;
    if (status == 0) status = online_restore_load(&r->source, o, o->words[0], top);
    if (status == 0) status = restore(r);
    free(r);
    return status;
}
