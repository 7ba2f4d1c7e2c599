#include "core/resolver/deployment/recipe_migrations.h"

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/machine/recipe_owner.h"
#include "core/resolver/deployment/migration_inside.h"
#include "core/resolver/deployment/undo.h"
#include "core/tree/path.h"
#include "core/tree/tx_meter.h"
#include "core/tree/walk.h"

enum {
    /* After this many consecutive writes without visible progress, a migration is assumed
     * to loop forever. A step shows no progress if it returns its starting position and
     * only sets nodes that the migration has already written. One such step is not an
     * error, because a migration function may keep its cursor in a node. */
    REPEATS_MAX = 10000,
};

/* Commits the transaction. Returns false if the transaction is too large, must wait for a
 * lease recall, or follows a paused seek. In that case, the leader builds it again later. */
static bool commit(struct resolver *r)
{
    static const struct asker nobody = { 0 };

    if (r->deployments->is_paused) return false;
    r->deployments->awaits_recall = txn_awaits_recall(r);
    if (r->deployments->awaits_recall) return false;
    return txn_commit(r, &nobody, TXN_FINAL, (struct bytes){ 0 }) == 0;
}

/* --- running --- */

static int reject(struct resolver *r, int code, const char *why)
{
    buf_clear(&r->tx.why);
    buf_put_text(&r->tx.why, why);
    return code;
}

/* Rejects a step that makes no progress. An unchanged position (`at`) alone is not an
 * error, because a function that moves or deletes nodes needs no cursor. */
static int check_progress(struct resolver *r, struct migration_state *s, bool same_at,
                          const struct undo_summary *summary)
{
    s->repeats = same_at && !summary->reaches_nodes ? s->repeats + summary->writes : 0;
    if (!same_at || (summary->changes_data && s->repeats <= REPEATS_MAX)) return 0;
    return reject(r, ERR_REFUSED,
                  "the migration would never finish, because a step returned the "
                  "cursor at which it started (`event.at`). Each step must advance: "
                  "iterate with tx:each(path, event.at), and return the last name "
                  "processed");
}

/* A position is part of its migration's record, and one request can read all records. So the
 * running migrations of an owner share the room for positions. */
static bool position_fits(struct resolver *r, const struct lead *lead, size_t len)
{
    enum { BYTES_FREE = 16 << 10, BYTES_SHARED = 8 << 20 };
    size_t count = 0;

    if (len <= BYTES_FREE) return true;
    LIST_EACH(at, &r->deployments->leads.by_age)
    {
        count += CONTAINER_OF(at, struct lead, by_age)->owner == lead->owner;
    }
    return len * count <= BYTES_SHARED;
}

/* Stores a step's progress. `at` is the position that the migration
 * function returned. `member` is the state of the recipe that ran the step, and may be the
 * same pointer as `lead`. */
static int step_record(struct resolver *r, const struct lead *turn,
                       struct migration_state *lead, struct migration_state *member,
                       struct bytes at, const struct undo_summary *summary)
{
    const bool reached = at.len == 0 || at.ptr[0] == 0xc0; /* 0xc0 is nil in MessagePack */
    const int code =
        check_progress(r, lead, !reached && bytes_equal(at, member->at), summary);

    if (code != 0) return code;
    if (at.len > MIGRATION_AT_BYTES_MAX || !txn_fits(r, at.len + MIGRATION_RECORDS_BYTES)) {
        return reject(r, ERR_TOO_LARGE,
                      "one migration step writes too much: process fewer nodes per step");
    }
    if (!position_fits(r, turn, at.len)) {
        return reject(
            r, ERR_TOO_LARGE,
            "a step returned too large a cursor while many migrations run: return "
            "at most 16 KiB, and keep other state in nodes");
    }
    lead->steps++;
    lead->writes += summary->writes;
    member->at = !reached ? at : (struct bytes){ 0 };
    if (reached) data_version_put(&r->tx, lead->recipe, lead->version);
    if (member != lead) migration_store(&r->tx, lead->recipe, member);
    migration_store(&r->tx, lead->lead, lead);
    return 0;
}

/* Runs the migration function and the triggers that its writes fire. On failure, the error
 * message is in r->out.message. */
static int step_run(struct resolver *r, const struct migration_step *step, struct bytes at,
                    struct buf *returned)
{
    const struct script_event event = { .cause = SCRIPT_MIGRATES,
                                        .due_ms = (int64_t) step->version,
                                        .data = at };
    const struct binding binding = { .b = { .function = buf_bytes(&step->function) },
                                     .recipe = step->recipe };
    struct events e = { .r = r, .fuel = SCRIPT_FUEL_MAX };
    struct recipe_owner owner;

    txn_begin_try(r, 0, CALL_OPS_MAX);
    r->permissions.step_used_function_rule = false;
    if (r->permissions.mode == ACCESS_CLOSED && owner_find(&r->tx, step->recipe, &owner))
        r->permissions.migrating_owner = owner.name;
    int code = event_run(&e, &r->tx, &binding, &event);

    buf_put_bytes_raw(returned, buf_bytes(&r->out.value));
    if (code == 0) code = events_hear(&e, &r->tx);
    r->permissions.migrating_owner = NULL;
    return code;
}

/* Returns true if `m` is blocked by a migration that began later. When two migrations need each
 * other's recipes, the older one waits and the newer one fails (invariant M4). */
static bool waits_for_newer(struct resolver *r, const struct migration *m)
{
    struct reader paths = reader_of(buf_bytes(&r->out.paths));
    struct migration_state other;

    return r->out.held &&
           migration_state_read(&r->pending.view, path_name(read_bytes(&paths, SIZE_MAX)),
                                &other) &&
           other.began > m->s.began;
}

static void step_fail(struct resolver *r, struct migration *m)
{
    struct buf why = { 0 };

    buf_printf(&why, "version %" PRIu64 ": ", m->s.version);
    buf_put_bytes_raw(&why, buf_bytes(&r->out.message));
    txn_begin(r, 0, 0);
    migration_fail(r, m, buf_bytes(&why));
    buf_fini(&why);
}

/* Returns false if the step must be tried again later. */
static bool step_forward(struct resolver *r, struct migration *m,
                         const struct migration_step *step)
{
    const bool is_lead = bytes_equal(step->recipe, m->s.lead);
    struct migration member;
    struct buf at = { 0 };

    m->s.recipe = step->recipe;
    m->s.version = step->version;
    if (!migration_load(r, step->recipe, &member)) {
        migration_fini(&member);
        txn_begin(r, 0, 0);
        migration_fail(r, m, BYTES_LIT("the record of a recipe's migration was deleted"));
        return commit(r);
    }
    struct migration_state next = m->s;
    struct undo_summary summary;

    try_begin(r, m->turn->tries);
    int code = step_run(r, step, member.s.at, &at);
    const bool has_run = code == 0 && !is_put_off(r);

    if (has_run) {
        buf_clear(&r->tx.why);
        code = undo_record_step(r, &next, &m->turn->steps, &summary);
    }
    const bool put_off = try_end(r);
    const bool later = put_off || (!has_run && code == ERR_BUSY && waits_for_newer(r, m));

    m->turn->tries = put_off ? m->turn->tries + 1 : 0;
    if (has_run && !later) {
        if (code == 0)
            code = step_record(r, m->turn, &next, is_lead ? &next : &member.s,
                               buf_bytes(&at), &summary);
        buf_clear(&r->out.message);
        buf_put_bytes_raw(&r->out.message, r->tx.why.len > 0 ? buf_bytes(&r->tx.why)
                                                             : bytes_str(error_text(code)));
        if (code != 0) script_undone(r, step->recipe, buf_bytes(&step->function));
    }
    if (code != 0 && !later) step_fail(r, m);
    const bool committed = !later && commit(r);

    migration_fini(&member);
    buf_fini(&at);
    return committed;
}

static void finishing_begin(struct resolver *r, struct migration *m)
{
    m->s.phase = MIGRATION_FINISHING;
    m->s.slices = 0;
    migration_store(&r->tx, m->s.lead, &m->s);
}

static bool run_forward(struct resolver *r, struct migration *m)
{
    struct migration_step step;
    bool done = true;

    if (migration_next_step(r, m, &step)) {
        done = step_forward(r, m, &step);
    } else {
        txn_begin(r, 0, 0);
        migration_stamp_success(r, m);
        migration_placeholders_remove(r, m);
        finishing_begin(r, m);
        done = commit(r);
    }
    buf_fini(&step.function);
    return done;
}

/* --- undoing --- */

/* Runs one transaction of the undo. It must not call tx_finish(), which deletes empty
 * containers: the undo has to keep the containers that were empty before the migration. */
static bool run_undo(struct resolver *r, struct migration *m)
{
    txn_begin(r, 0, CALL_OPS_MAX);
    r->tx.reserved_allowed = true;
    if (m->s.slices > 0) {
        undo_some(r, &m->s, &m->turn->steps);
        migration_store(&r->tx, m->s.lead, &m->s);
    } else {
        migration_restore_sources(r, m);
        finishing_begin(r, m);
    }
    return commit(r);
}

/* --- finishing --- */

/* Deletes one batch of the records below /tidelock/migrations/<name>, but keeps the plan.
 * Returns false if there was nothing to delete. */
static bool delete_records(struct resolver *r, struct bytes name)
{
    struct buf top = { 0 }, plan = { 0 };
    struct tree_walk w;
    uint32_t count = 0;

    migration_path(&top, name, "");
    migration_path(&plan, name, MIGRATION_PLAN);
    tree_walk_init(&w, &r->deployments->records.view, buf_bytes(&top), BYTES_LIT(""));
    while (count < STEP_NODES_MAX && tree_walk_up(&w) && w.path.len > top.len) {
        if (bytes_equal(buf_bytes(&w.path), buf_bytes(&plan))) continue;
        count++;
        bookkeeping_delete(&r->tx, buf_bytes(&w.path));
        if (tx_step_is_full(&r->tx)) break;
    }
    tree_walk_fini(&w);
    buf_fini(&top);
    buf_fini(&plan);
    return count > 0;
}

/* Deletes the migration's nodes in /tidelock/migrations, which unblocks calls to the
 * migrated recipes. Deletes one batch per call, and returns true when nothing is left. */
static bool release_members(struct resolver *r, const struct migration *m)
{
    struct reader members = reader_of(buf_bytes(&m->members));
    struct buf path = { 0 };

    while (reader_left(&members) > 0) {
        if (delete_records(r, read_bytes(&members, SIZE_MAX))) return false;
    }
    for (members = reader_of(buf_bytes(&m->members)); reader_left(&members) > 0;) {
        migration_path(&path, read_bytes(&members, SIZE_MAX), MIGRATION_PLAN);
        bookkeeping_delete(&r->tx, buf_bytes(&path));
        bookkeeping_delete(&r->tx, path_parent(buf_bytes(&path)));
    }
    buf_fini(&path);
    return true;
}

static bool uses_one_of(struct kv_view *names, const struct parked_call *c)
{
    struct reader sources = reader_of(buf_bytes(&c->sources));
    struct bytes name = c->recipe, unused;

    while (!kv_get(names, name, &unused)) {
        if (reader_left(&sources) == 0) return false;
        name = read_bytes(&sources, SIZE_MAX);
    }
    return true;
}

static void wake_call(struct resolver *r, struct parked_call *c, size_t *woken_bytes)
{
    if (watches_fit_wake(c, woken_bytes)) {
        call_ready(r, c);
        return;
    }
    c->again_ms = r->now_ms + 1;
    call_due_changed(r, c);
}

/* Invariant M5: a migrated recipe may now wait for different nodes. A call that was held waits for
 * the migration's node, and wakes by itself. */
static void wake_calls(struct resolver *r, const struct migration *m)
{
    struct kv_overlay members;
    size_t woken_bytes = 0;

    kv_overlay_init(&members, NULL, r->seed);
    for (struct reader names = reader_of(buf_bytes(&m->members)); reader_left(&names) > 0;)
        kv_put(&members, read_bytes(&names, SIZE_MAX), BYTES_LIT(""), 0);
    LIST_EACH(at, &r->calls->lanes_all)
    {
        LIST_EACH(call, &CONTAINER_OF(at, struct lane, by_all)->calls)
        {
            struct parked_call *c = CONTAINER_OF(call, struct parked_call, by_lane);

            if (!work_is_pending(&c->work) && uses_one_of(&members.view, c))
                wake_call(r, c, &woken_bytes);
        }
    }
    kv_overlay_fini(&members);
}

static bool run_finish(struct resolver *r, const struct migration *m)
{
    bool released = false;

    if (!migration_run_deferred(r, m)) {
        txn_begin(r, 0, 0);
        released = release_members(r, m);
    }
    if (!commit(r)) return false;
    if (released) wake_calls(r, m);
    return true;
}

/* --- scheduling --- */

/* Runs one transaction of the migration. Returns false if it must wait for a later tick. */
static bool run_one(struct resolver *r, struct migration *m, struct lead *lead)
{
    struct guarded_work work = background_work("migration", m->s.lead);
    struct deployments *d = r->deployments;
    bool ran;

    if (background_enter(r, &work) != 0) return false;
    r->migrating = m->s.lead;
    m->turn = lead;
    d->is_paused = false;
    (void) kv_pausable_init(&d->records, &r->pending.view, lead->pauses, &d->is_paused);
    if (m->s.phase == MIGRATION_FINISHING) ran = run_finish(r, m);
    else if (!undo_load_steps(r, &m->s, &m->turn->steps)) ran = true;
    else if (m->s.phase == MIGRATION_RUNNING) ran = run_forward(r, m);
    else ran = run_undo(r, m);
    r->migrating = (struct bytes){ 0 };
    lead->pauses = d->is_paused ? lead->pauses + 1 : 0;
    (void) background_leave(r, &work);
    return ran && !d->is_paused;
}

void migration_visit(struct resolver *r, struct work_item *w)
{
    struct lead *lead = CONTAINER_OF(w, struct lead, work);
    const struct bytes name = buf_bytes(&lead->name);
    struct migration m;

    r->deployments->awaits_recall = false;
    if (!migration_load(r, name, &m) || !bytes_equal(m.s.lead, name))
        leads_remove(&r->deployments->leads, lead);
    else if (!resolver_is_suspended(r) && run_one(r, &m, lead)) work_continue(r, w);
    else work_put_off(r, w, r->deployments->awaits_recall);
    migration_fini(&m);
}

void migrations_poll(struct resolver *r)
{
    struct leads *all = &r->deployments->leads;

    if (!all->complete) work_add(r, &all->loading, NULL, WORK_MIGRATIONS);
}
