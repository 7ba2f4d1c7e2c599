#include "cli/backup/past_state.h"

#include <inttypes.h>
#include <poll.h>

#include "cli/backup/reader.h"
#include "cli/common/clock.h"
#include "cli/common/report.h"
#include "core/archive/later.h"
#include "core/base/errors.h"
#include "core/tree/id_sequence.h"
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
    if (key.ptr[0] != 'n' && key.ptr[0] != 'o') return false;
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

/* Marks what happened to a node after the target, in fields that a restore does not use:
 *     pzxid  it was deleted, so later children belong to a different node
 *     mzxid  it was deleted, or its ID sequence was overwritten
 *     czxid  it was deleted, and not created again */
#define LOST_LATER UINT64_MAX

/* Whether a ZooKeeper container has an expiry depends on its counter. A restore creates it as an
 * ordinary container anyway, which has none. */
static void store(struct past_state *s, struct bytes path, struct node *n)
{
    struct buf key = { 0 }, cell = { 0 };

    if (n->life == NODE_GRACE_CONTAINER) {
        n->life = NODE_CONTAINER;
        n->expires = 0;
    }
    node_key(&key, path);
    node_encode(&cell, n);
    kv_put(&s->file.changes, buf_bytes(&key), buf_bytes(&cell), UINT64_MAX);
    buf_fini(&key);
    buf_fini(&cell);
}

static bool find(struct past_state *s, struct bytes path, struct node *n)
{
    return path_is_within(path, s->top) && node_find(&s->file.changes.view, path, n);
}

static void note_counter(struct past_state *s, const struct op *op)
{
    const struct bytes path = op->kind == OP_CREATE ? path_parent(op->path) : op->path;
    const uint64_t sequence = op->restores ? op->history.created : op->sequence;
    struct node n;

    if (!find(s, path, &n) || n.pzxid == LOST_LATER) return;
    if (op->kind != OP_CREATE && sequence <= n.created) return;
    n.created = op->kind == OP_CREATE ? n.created + 1 : sequence;
    store(s, path, &n);
}

/* An ID sequence counts the numbers of all nodes that have had its path. */
static void note_node(struct past_state *s, const struct op *op)
{
    struct node n;
    uint64_t last;

    if (!find(s, op->path, &n)) return;
    if (op->kind != OP_DELETE && !id_sequence_last(n.data, &last)) return;
    if (id_sequence_rises(n.data, op->data)) n.data = op->data;
    else n.mzxid = LOST_LATER;
    n.czxid = op->kind == OP_DELETE ? LOST_LATER : 0;
    if (op->kind == OP_DELETE) n.pzxid = LOST_LATER;
    store(s, op->path, &n);
}

static void on_later_op(void *s, const struct op *op)
{
    if (op->kind == OP_CREATE || op->kind == OP_TOUCH) note_counter(s, op);
    if (op->kind != OP_TOUCH && op->kind != OP_QUOTA) note_node(s, op);
}

static int on_later_slot(void *ctx)
{
    struct past_state *s = ctx;

    return state_file_trim(&s->file, s->o->command);
}

static int raise_later_numbers(struct past_state *s)
{
    struct later_scan scan = { .archive = s->target.archive,
                               .head = &s->head,
                               .machine = &s->machine,
                               .on_op = on_later_op,
                               .on_slot = on_later_slot,
                               .ctx = s };
    const int status = later_scan_run(&scan);

    s->has_later_changes = scan.missing[0] == '\0';
    if (!s->has_later_changes)
        report_note(s->o->command, "warning: sequence counters may be too low: %s",
                    scan.missing);
    return status;
}

bool past_state_knows_last_id(struct past_state *s, struct bytes path, bool exists)
{
    struct node n;

    return s->has_later_changes && find(s, path, &n) &&
           (exists ? n.mzxid : n.czxid) == LOST_LATER;
}

void past_state_skip_ids(struct past_state *s, struct bytes path, uint64_t count)
{
    struct buf data = { 0 };
    struct node n;
    uint64_t last;

    if (!find(s, path, &n) || !id_sequence_last(n.data, &last)) return;
    buf_printf(&data, ID_SEQUENCE_PREFIX "%" PRIu64,
               last + count < INT64_MAX ? last + count : INT64_MAX);
    n.data = buf_bytes(&data);
    store(s, path, &n);
    buf_fini(&data);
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
