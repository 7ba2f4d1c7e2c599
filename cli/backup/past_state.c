#include "cli/backup/past_state.h"

#include <poll.h>

#include "cli/backup/reader.h"
#include "cli/common/clock.h"
#include "cli/common/report.h"
#include "cli/import_export/import_plan.h"
#include "core/base/blob.h"
#include "core/base/errors.h"
#include "core/tree/legacy_acls.h"
#include "core/tree/op.h"
#include "core/tree/path.h"

enum {
    WAIT_MS = 90000, /* servers archive within 70 s (core/server/archive.h) */
    RETRY_MS = 500,
    RECENT_MS = 3600000, /* for an older target, waiting is unlikely to help */
};

/* --- the backup --- */

static bool is_needed(const struct past_state *s, struct bytes key, struct buf *path)
{
    if (s->target.archive != NULL || key.ptr[0] == 'm') return true;
    if (key.ptr[0] != 'n') return false;
    node_key_path(path, key);
    return path_is_within(buf_bytes(path), s->top) ||
           path_is_within(buf_bytes(path), BYTES_LIT(STORED_ACL_ROOT));
}

static int add_cells(struct past_state *s, struct backup_file *f, struct bytes cells)
{
    struct reader r = reader_of(cells);
    struct bytes key, value;
    struct buf path = { 0 };
    struct node n;
    int code = 0;

    while (code == 0 && backup_cell_next(&r, &key, &value)) {
        if (key.ptr[0] == 'n') code = node_decode(value, &n);
        if (code == 0 && is_needed(s, key, &path)) state_file_add(&s->file, key, value);
    }
    buf_fini(&path);
    return code == 0 ? 0 : backup_file_fail_node(f, code);
}

static int read_backup(struct past_state *s, const char *name)
{
    struct backup_file f;
    struct bytes cells;
    int status = backup_file_open(&f, s->o, name);

    if (status != 0) return status;
    s->head = f.in.head;
    while (status == 0 && (status = backup_file_next(&f, &cells)) == 0 && cells.len > 0)
        status = add_cells(s, &f, cells);
    backup_file_close(&f);
    return status != 0 ? status : state_file_seal(&s->file, s->o->command);
}

/* --- up to the target --- */

struct replaying {
    struct past_state *state;
    struct progress progress;
    int status; /* of an error that was printed */
};

static int on_applied(void *ctx, uint64_t slot)
{
    struct replaying *r = ctx;
    struct past_state *s = r->state;

    (void) slot;
    progress_tell(&r->progress, 0, 0, s->machine.tally.bytes);
    r->status = state_file_trim(&s->file, s->o->command);
    return r->status == 0 ? 0 : ERR_IO;
}

/* The running cluster has changes that are not archived yet, and the target may be among them. */
static bool may_arrive(const struct past_state *s)
{
    const struct replay_ask *t = &s->target;
    const struct format_version *level = &s->machine.level;

    if (s->live.lineage != level->founding || s->live.recoveries != level->recoveries)
        return false;
    if (s->live.zxid <= s->machine.zxid) return false;
    if (t->to_zxid != 0) return t->to_zxid <= s->live.zxid;
    return t->to_time_ms + RECENT_MS > (int64_t) clock_utc_ms();
}

static int replay_to_target(struct past_state *s)
{
    struct replaying replaying = { .state = s };
    struct archive_replay r = { .ask = &s->target,
                                .head = &s->head,
                                .machine = &s->machine,
                                .applied = on_applied,
                                .ctx = &replaying };

    progress_begin(&replaying.progress, s->o->command,
                   "replaying the archive; the state has");
    int code = replay_advance(&r);
    const uint64_t until_ms = clock_now_ms() + WAIT_MS;

    progress_end(&replaying.progress);
    if (r.ends_early && may_arrive(s)) {
        report_note(s->o->command,
                    "waiting up to %d s for the servers to write the latest changes to %s",
                    WAIT_MS / 1000, s->target.archive);
    }
    while (r.ends_early && may_arrive(s) && clock_now_ms() < until_ms) {
        (void) poll(NULL, 0, RETRY_MS);
        code = replay_advance(&r);
    }
    progress_end(&replaying.progress);
    if (code == 0 || replaying.status != 0) return replaying.status;
    report_note(s->o->command, "%s", r.why);
    return CLI_FAILED;
}

/* --- the numbers that were issued after the target --- */

/* Stored in `pzxid` to mark a node that was deleted after the target. Later operations on its
 * path belong to a different node. */
#define DELETED_LATER UINT64_MAX

struct scanning {
    struct past_state *state;
    struct run run;
    struct buf key, cell;
    int status;
};

static bool find_original(struct scanning *c, struct bytes path, struct node *n)
{
    return path_is_within(path, c->state->top) &&
           node_find(&c->state->file.changes.view, path, n) && n->pzxid != DELETED_LATER;
}

/* Whether a ZooKeeper container has an expiry depends on its counter. A restore creates it as an
 * ordinary container anyway, which has none. */
static void store(struct scanning *c, struct bytes path, struct node *n)
{
    if (n->life == NODE_GRACE_CONTAINER) {
        n->life = NODE_CONTAINER;
        n->expires = 0;
    }
    node_key(&c->key, path);
    node_encode(&c->cell, n);
    kv_put(&c->state->file.changes, buf_bytes(&c->key), buf_bytes(&c->cell), UINT64_MAX);
}

static bool raises_id(const struct node *n, struct bytes data)
{
    uint64_t before, after;

    return import_last_id(n->data, &before) && import_last_id(data, &after) &&
           after > before;
}

static void note_op(struct scanning *c, const struct op *op)
{
    const struct bytes path = op->kind == OP_CREATE ? path_parent(op->path) : op->path;
    const uint64_t sequence = op->restores ? op->history.created : op->sequence;
    struct node n;

    if (!find_original(c, path, &n)) return;
    if (op->kind == OP_CREATE) n.created++;
    else if (op->kind == OP_DELETE) n.pzxid = DELETED_LATER;
    else if (op->kind == OP_SET && raises_id(&n, op->data)) n.data = op->data;
    else if (op->kind == OP_TOUCH && sequence > n.created) n.created = sequence;
    else return;
    store(c, path, &n);
}

static void note_batch(struct scanning *c, struct batch b)
{
    struct txn t;
    struct op op;

    for (uint32_t i = 0; i < b.count && txn_next(&b, &t) == 0; i++) {
        if (b.zxid_first + i <= c->state->machine.zxid) continue;
        for (struct reader r = reader_of(t.ops);
             reader_left(&r) > 0 && op_decode(&r, &op) == 0;) {
            if (op_is_of_tree(op.kind)) note_op(c, &op);
        }
    }
}

/* The last applied slot is scanned again, because the replay may have stopped inside its batch.
 * After a gap in the archive, it is unknown which batches were applied, so all count: a counter
 * that is too high is harmless. */
static bool on_later_slot(void *ctx, uint64_t slot, struct proposal *p)
{
    struct scanning *c = ctx;
    const bool is_last_applied = slot == machine_slot(&c->state->machine);
    struct batch b;

    if (slot > c->run.slot + 1) c->run = (struct run){ slot - 1, p->reign, true };
    const bool counts = slot > c->run.slot ? run_step(&c->run, p)
                                           : is_last_applied && c->state->machine.run.valid;

    if (counts && p->batch != NULL && batch_decode(blob_bytes(p->batch), &b) == 0)
        note_batch(c, b);
    c->status = state_file_trim(&c->state->file, c->state->o->command);
    return c->status == 0;
}

static int raise_later_numbers(struct past_state *s)
{
    struct scanning c = { .state = s, .run = s->machine.run };
    char name[ARCHIVED_NAME_MAX], why[ARCHIVE_WHY_MAX];
    uint64_t slot = machine_slot(&s->machine);
    struct buf files = { 0 };

    /* The replay has just listed this directory without an error. */
    (void) archived_list(s->target.archive, &s->head.founding, &files);
    const struct archived_file *all = (const void *) files.ptr;

    for (size_t i = 0; i < files.len / sizeof *all && c.status == 0; i++) {
        if (all[i].last < slot) continue;
        slot = all[i].last + 1;
        archived_name(name, all[i].founding, all[i].first, all[i].last);
        if (archive_read(s->target.archive, name, all[i].founding, on_later_slot, &c,
                         why) != 0)
            report_note(s->o->command, "warning: sequence counters may be too low: %s",
                        why);
    }
    buf_fini(&files);
    buf_fini(&c.key);
    buf_fini(&c.cell);
    return c.status;
}

/* --- loading --- */

int past_state_load(struct past_state *s, const char *backup)
{
    state_file_init(&s->file);
    int status = read_backup(s, backup);

    if (status != 0) return status;
    const int code = machine_init(&s->machine, &s->file.changes);

    if (code != 0)
        return report_error(s->o->command, code, "the data in the backup cannot be read");
    status = replay_to_target(s);
    return status == 0 && s->target.archive != NULL ? raise_later_numbers(s) : status;
}

void past_state_fini(struct past_state *s)
{
    if (s->machine.applied != NULL) machine_fini(&s->machine);
    state_file_fini(&s->file);
}
