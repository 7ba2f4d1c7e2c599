#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/machine/call_auth.h"
#include "core/resolver/calls/account.h"
#include "core/resolver/calls/call_records.h"
#include "core/resolver/calls/cleanups.h"
#include "core/resolver/calls/parked.h"
#include "core/resolver/calls/queue_entries.h"
#include "core/resolver/calls/refs.h"
#include "core/resolver/calls/runs.h"
#include "core/resolver/txn/rejected_request.h"
#include "core/resolver/txn/shares.h"
#include "core/session/session.h"
#include "core/tree/lock_delay.h"
#include "core/tree/path.h"

enum { RESULT_HEADER_BYTES = 64 }; /* at most, around the value of a call */

/* What the function asked to wait for, else what it read. */
static struct bytes paths_of_run(const struct resolver *r)
{
    return buf_bytes(r->out.paths.len > 0 ? &r->out.paths : &r->tx.reads);
}

static bool paths_are_few(struct bytes paths)
{
    struct reader reader = reader_of(paths);
    size_t count = 0;

    while (reader_left(&reader) > 0 && count <= CALL_PATHS_MAX) {
        (void)read_bytes(&reader, paths.len);
        count++;
    }
    CHECK(!reader.bad);
    return count <= CALL_PATHS_MAX;
}

/* What event functions wrote behind the run, in the same transaction, it has not seen. */
static void wake_by_others(struct resolver *r)
{
    const struct buf *ops = &r->tx.ops;

    if (ops->len == r->calls->own_ops) return;
    watches_wake(r, bytes_of(ops->ptr + r->calls->own_ops, ops->len - r->calls->own_ops));
}

/* A call that takes over the seq of a rejected request replaces that marker, so that the next
 * leader finds the version with which the call began. */
static void commit_wait(struct resolver *r, const struct asker *a)
{
    uint8_t room[SESSION_MARKER_BYTES];
    struct session s;
    const bool replaces =
        a->began == 0 && session_read(&r->pending.view, a->session, &s) && s.last >= a->seq;

    txn_commit(r, a, 0, replaces ? session_marker(room, r->tx.zxid) : (struct bytes){ 0 });
}

/* Ends the run of a call that goes on waiting. Its writes are committed before it watches
 * anything, and a call that runs again watches nothing: so they cannot wake it (V3). A run
 * that wrote nothing leaves no trace in the log, except the first of a reign, which marks
 * the seq as seen. */
static int call_wait(struct resolver *r, struct parked_call *c, bool has_cancel)
{
    const struct asker *a = &c->asker;
    const char *no_session = "this call has to wait, which requires a session: open a "
                             "session and call again";
    const bool needs_record = has_cancel && !c->has_record;
    char why[SHARE_WHY_MAX];
    int code = 0;

    tx_finish(&r->tx);
    const bool records = a->session != 0 &&
                         (needs_record || (c->has_unrecorded_release && !c->only_held)) &&
                         call_record_put(r, c);

    buf_fini(&c->until_gone);
    if (a->session == 0) {
        txn_refuse(r, a, ERR_BAD_MESSAGE, bytes_str(no_session), -1);
    } else if (!paths_are_few(paths_of_run(r))) {
        txn_refuse(r, a, ERR_OVER_BUDGET,
                   BYTES_LIT("a call can wait on at most 1024 paths, and by default it "
                             "waits on every path that it has read: choose fewer paths "
                             "with tx:wait(path)"),
                   -1);
    } else if (!call_admit(r, c, watches_bytes(r, paths_of_run(r), r->out.until_gone), why)) {
        txn_skip_rejected(r, a, ERR_BUSY, bytes_str(why));
    } else if (call_limit(r, c) != NULL) {
        txn_skip_rejected(r, a, ERR_BUSY, bytes_str(call_limit(r, c)));
    } else if (needs_record && !records) {
        txn_skip_rejected(r, a, ERR_DISK_FULL,
                          BYTES_LIT("there is no disk space to store this waiting call"));
    } else if (!txn_fits(r, 0)) {
        txn_refuse(r, a, ERR_TOO_LARGE, txn_why_too_large(r), -1);
    } else if (a->began == 0 && (code = result_admit(r, a, 0, why)) != 0) {
        txn_skip_rejected(r, a, code, bytes_str(why)); /* later, its small result is exempt */
    } else {
        call_note_queues(r, c);
        if (r->tx.ops.len > 0 || !c->recorded) commit_wait(r, a);
        c->recorded = true;
        c->has_record |= records;
        c->has_unrecorded_release &= !records;
        if (c->asker.began == 0) c->asker.began = r->zxid;
        if (!c->waits) call_register(r, c);
        watches_set(r, c, paths_of_run(r), r->out.until_gone);
        c->has_read_data = r->out.has_read_data;
        c->again_ms = ms_from_now(r, r->out.within_ms);
        call_due_changed(r, c);
        wake_by_others(r);
        return ERR_PENDING;
    }
    return 0;
}

/* The caller could not release what the function has taken. A recipe that passes on another recipe's
 * grant need not declare one, so the result decides. A false match only leaves the check to the client. */
static void reject_unless_grant(struct script_result *out, const struct request *q)
{
    const struct bytes value = buf_bytes(&out->value), key = BYTES_LIT("\254release_with");

    if (out->outcome != SCRIPT_DONE || out->is_grant || value.len == 0 ||
        bytes_equal(value, BYTES_LIT("\300")) || memmem(value.ptr, value.len, key.ptr, key.len) != NULL)
        return;
    out->outcome = SCRIPT_ERROR;
    out->code = ERR_BAD_PARAMS;
    buf_clear(&out->value);
    buf_clear(&out->paths);
    buf_printf(&out->message,
               "%.*s.%.*s does not declare a grant, so its writes were discarded: add `grant = {}` "
               "to its entry in the recipe's `about` table",
               (int) q->recipe.len, (const char *) q->recipe.ptr, (int) q->function.len,
               (const char *) q->function.ptr);
}

void call_run_script(struct resolver *r, const struct parked_call *c, const struct request *q,
                       struct buf *sources, bool cancel)
{
    struct script_call call = { .recipe = q->recipe,
                                .function = q->function,
                                .args = q->args,
                                .session = c->asker.session,
                                .seq = c->asker.seq,
                                .user = usage_name(c->usage),
                                .began = c->asker.began,
                                .steps = r->steps,
                                .level = r->level.number,
                                .migration = r->migrating,
                                .cannot_wait = cancel,
                                .sources = sources,
                                .cancel = cancel };

    script_result_clear(&r->out);
    r->tx.by = c->asker.by; /* also for a built-in `cancel`, which has no txn_ask() */
    call_auth_run(r->scripts, &r->permissions, &call, &r->tx, &r->out);
    if (q->expects_grant && !cancel) reject_unless_grant(&r->out, q);
    r->calls->own_ops = r->tx.ops.len;
    r->fuel += r->out.fuel;
    r->runs++;
}

/* An earlier run of this call was committed, here or under another leader. */
static bool call_has_waited(const struct parked_call *c)
{
    return c->asker.began != 0;
}

/* What a call is to wait for tells it of changes there: that is to read. */
static void ask_for_waits(struct resolver *r)
{
    struct reader paths = reader_of(buf_bytes(&r->out.paths));

    while (r->tx.who != NULL && reader_left(&paths) > 0) {
        const struct bytes path = script_wait_path(read_bytes(&paths, SIZE_MAX));

        if (!path_is_within(path, BYTES_LIT(TREE_LOCK_DELAYS))) {
            (void) tx_ask(&r->tx, PERMISSION_READ, path);
        }
    }
}

bool call_is_built_in(const struct resolver *r, const struct request *q)
{
    return r->scripts->is_built_in != NULL && r->scripts->is_built_in(q->recipe);
}

/* A trigger that keeps an audit trail must not make a release fail at a quota. A call that can be
 * repeated without freeing anything gets no overdraft for its triggers, and a full disk allows none,
 * because a trigger's writes have no fixed size. */
static enum overdraft overdraft_of_triggers(const struct resolver *r)
{
    const bool frees = r->tx.tally.nodes < r->tx.nodes_before;

    return frees && !r->tx.full ? OVERDRAFT_ALL : OVERDRAFT_NONE;
}

/* What the run wrote is judged by event functions, beside which its own result is kept.
 * False: one refused it, or who called it may not do that, and r->out says why. */
bool call_passes(struct resolver *r, const struct parked_call *c, const struct request *q)
{
    struct script_result own = r->out;
    int code;

    if (own.outcome == SCRIPT_WAIT) ask_for_waits(r);
    code = txn_allowed(r);
    if (code != 0 && own.outcome != SCRIPT_ERROR) script_undone(r, q->recipe, q->function);
    if (code != 0 || own.outcome == SCRIPT_ERROR) return false;
    if (r->triggers->bindings_count == 0 || r->tx.ops.len + r->tx.judged.len == 0) return true;
    r->out = r->calls->spare;
    r->tx.overdraft = overdraft_of_triggers(r);
    code = events_run(r, &c->asker);
    r->tx.overdraft = OVERDRAFT_NONE;
    if (code != 0) script_undone(r, q->recipe, q->function);
    r->calls->spare = code == 0 ? r->out : own;
    if (code == 0) r->out = own;
    return code == 0;
}

static void discard_writes(struct resolver *r, const struct parked_call *c)
{
    txn_begin(r, c->asker.session, CALL_OPS_MAX);
    r->calls->own_ops = 0;
}

/* The run needed a recipe that is being migrated. Its writes are dropped, and the call waits for
 * the end of the migration. */
static int call_hold(struct resolver *r, struct parked_call *c, const struct request *q)
{
    if (!call_has_waited(c)) c->only_held = true;
    txn_begin(r, c->asker.session, CALL_OPS_MAX);
    if (c->only_held) held_call_mark(r, &c->asker);
    r->calls->own_ops = r->tx.ops.len;
    /* While it is held, nothing tells whether its recipe has a `cancel`. */
    return call_wait(r, c, !c->only_held && !call_is_built_in(r, q));
}

/* The function has now run, and the call waits or has its result. */
static void call_end_hold(struct resolver *r, struct parked_call *c)
{
    const struct asker nobody = { 0 };

    c->only_held = false;
    txn_begin(r, c->asker.session, 0);
    held_call_unmark(r, &c->asker);
    if (r->tx.ops.len > 0) txn_commit(r, &nobody, 0, (struct bytes){ 0 });
}

/* Its user's other sessions hold too many results. Their clients will acknowledge them, so a call that
 * has waited waits longer instead of failing. */
static bool awaits_room(struct resolver *r, const struct parked_call *c, size_t result_bytes)
{
    return call_has_waited(c) && result_awaits_room(r, &c->asker, result_bytes);
}

static int call_wait_for_room(struct resolver *r, struct parked_call *c, size_t result_bytes)
{
    c->result_bytes = result_bytes;
    txn_begin(r, c->asker.session, 0);
    script_result_clear(&r->out);
    r->out.within_ms = 1; /* the next tick */
    r->calls->own_ops = 0;
    return call_wait(r, c, false);
}

static int call_succeed(struct resolver *r, struct parked_call *c, const struct request *q, bool *good)
{
    const size_t result_bytes = r->out.value.len + RESULT_HEADER_BYTES;
    struct result result = { .index = -1 };

    if (awaits_room(r, c, result_bytes)) return call_wait_for_room(r, c, result_bytes);
    if (c->has_record) call_record_delete(r, &c->asker);
    if (r->out.value.len > 0) result.value = buf_bytes(&r->out.value);
    *good = txn_answer(r, &c->asker, &result);
    if (*good && r->out.is_grant) r->hooks->granted(r, c, q);
    if (*good) c->wants_grant = false;
    return 0;
}

static int run_once(struct resolver *r, struct parked_call *c, const struct request *q, bool *good)
{
    txn_begin_try(r, c->asker.session, CALL_OPS_MAX);
    txn_ask(r, &c->asker, q->recipe);
    if (!r->hooks->guards_pass(r, &c->asker, q) || !refs_pass(r, c, q))
        return is_put_off(r) ? ERR_PENDING : 0;
    r->tx.track_reads = true;
    call_run_script(r, c, q, &c->sources, false);
    (void) call_passes(r, c, q);
    if (is_put_off(r)) return ERR_PENDING;
    if (r->out.held && c->asker.session != 0) return call_hold(r, c, q);
    if (r->out.outcome != SCRIPT_ERROR && txn_put_off_for_recall(r)) return ERR_PENDING;
    switch (r->out.outcome) {
    case SCRIPT_DONE:
        return call_succeed(r, c, q, good);
    case SCRIPT_WAIT:
        c->wants_grant = r->out.is_grant;
        if (!call_has_waited(c)) c->knows_queues = !call_is_built_in(r, q);
        if (r->out.discards) discard_writes(r, c);
        return call_wait(r, c, r->out.has_cancel);
    case SCRIPT_ERROR:
        CHECK(r->out.code < 0);
        txn_refuse_script(r, &c->asker);
        return 0;
    }
    CHECK(false);
    return 0;
}

/* The run has failed, and its error is withheld. If the cleanup must wait, the function runs again. */
static int fail_after_cleanup(struct resolver *r, struct parked_call *c, const struct request *q)
{
    const enum cleanup_outcome outcome = cleanup_failed_call(r, c, q);

    if (outcome == CLEANUP_GAVE_WAY) r->attempt.io_budget.gave_way = true;
    if (outcome == CLEANUP_AWAITS_RECALL) r->attempt.awaits_recall = true;
    return outcome == CLEANUP_DONE ? 0 : ERR_PENDING;
}

/* One run. Returns 0 when the call has its answer, and ERR_PENDING when it waits or is put off. */
static int call_run(struct resolver *r, struct parked_call *c, const struct request *q)
{
    const bool has_waited = call_has_waited(c);
    struct guarded_work work = request_work(&c->asker, q, "call");
    bool good = false;
    int code = 0;

    r->out.held = false;
    r->withheld.is_enabled = has_waited; /* K1 of cleanups.h */
    c->result_bytes = 0;
    if (quarantine_enter(r->quarantine, &work)) {
        code = run_once(r, c, q, &good);
        quarantine_leave(r->quarantine, &work);
    } else {
        txn_refuse(r, &c->asker, ERR_QUARANTINED, BYTES_LIT(QUARANTINE_WHY), -1);
    }
    r->withheld.is_enabled = false;
    if (code == 0 && !good && has_waited) return fail_after_cleanup(r, c, q);
    if (c->only_held && !r->out.held && !is_put_off(r) && c->result_bytes == 0) call_end_hold(r, c);
    return code;
}

int call_start(struct resolver *r, const struct asker *a, const struct request *q,
               struct bytes request)
{
    struct parked_call *c;
    int code;

    if (r->scripts == NULL) {
        txn_refuse(r, a, ERR_NO_RECIPE, BYTES_LIT("this server cannot run recipes"), -1);
        return 0;
    }
    c = call_new(a, request);
    c->ref_bytes = (uint32_t) refs_bytes(q);
    c->account = c->usage = principal_usage(r, a);
    c->tries = r->attempt.is_active ? r->attempt.io_budget.tries : 0;
    if (c->usage != NULL && !call_is_built_in(r, q)) c->account = call_account(r, c->usage, q->recipe);
    if (call_has_waited(c)) {
        c->only_held = held_call_is_marked(r, a);
        c->has_record = call_record_load(r, c);
    }
    code = call_run(r, c, q);
    c->tries = 0;
    if (code == ERR_PENDING && c->waits) return 0;
    call_finish(r, c);
    return code;
}

/* Afterwards the call is in no queue. */
static void call_mark_withdrawn(struct resolver *r, struct parked_call *c, int code)
{
    c->withdrawn = code;
    c->deadline_ms = c->again_ms = 0;
    call_due_changed(r, c);
    watches_drop(r, c);
    work_remove(&c->work);
}

void call_fail_soon(struct resolver *r, struct parked_call *c, int code, struct bytes detail)
{
    result_put_message(&c->why, code, detail);
    call_mark_withdrawn(r, c, code);
    call_ready(r, c);
}

/* Withdraws the call now, or in a later turn. Its function does not run again in between. */
static void call_withdraw_soon(struct resolver *r, struct parked_call *c, int code)
{
    const enum cleanup_outcome outcome = cleanup_withdrawn_call(r, c, code, true);

    if (outcome == CLEANUP_DONE) return;
    recalls_after_turn(r, writer_of(c), true, outcome == CLEANUP_AWAITS_RECALL);
    call_mark_withdrawn(r, c, code);
    call_ready(r, c);
    work_put_off(r, &c->work, outcome == CLEANUP_AWAITS_RECALL);
}

static void run_again(struct resolver *r, struct parked_call *c)
{
    struct request q;

    CHECK(request_decode(c->request, &q) == 0);
    try_begin(r, c->tries);
    const int code = call_run(r, c, &q);
    const bool awaits_recall = r->attempt.awaits_recall;
    const bool put_off = try_end(r);

    recalls_after_turn(r, writer_of(c), put_off, awaits_recall);
    c->tries = put_off ? c->tries + 1 : 0;
    if (put_off) work_put_off(r, &c->work, awaits_recall);
    if (code != ERR_PENDING) call_finish(r, c);
}

/* Much cheaper than the run that would find it out. */
static bool still_awaits_room(struct resolver *r, const struct parked_call *c)
{
    if (c->result_bytes == 0) return false;
    txn_begin(r, c->asker.session, 0);
    return awaits_room(r, c, c->result_bytes);
}

void call_run_woken(struct resolver *r, struct work_item *w)
{
    struct parked_call *c = CONTAINER_OF(w, struct parked_call, work);

    recalls_note_busy(r);
    if (c->withdrawn != 0) call_withdraw_soon(r, c, c->withdrawn);
    else if (still_awaits_room(r, c)) work_put_off(r, w, false);
    else run_again(r, c);
}

void call_cancel(struct resolver *r, const struct asker *a, uint64_t target_seq)
{
    struct asker unstored = asker_unstored(a);
    struct parked_call *c = call_find(r, a->session, target_seq);
    struct result done = { .index = -1 };

    if (c == NULL) {
        txn_refuse(r, &unstored, ERR_NO_CALL, (struct bytes){ 0 }, -1);
        return;
    }
    const enum cleanup_outcome outcome =
        cleanup_withdrawn_call(r, c, ERR_CANCELLED, r->attempt.is_active);

    /* In both cases the request stays pending, so a new leader receives it too. */
    if (outcome == CLEANUP_GAVE_WAY) r->attempt.io_budget.gave_way = true;
    if (outcome == CLEANUP_AWAITS_RECALL) r->attempt.awaits_recall = true;
    if (outcome != CLEANUP_DONE) return;
    txn_begin(r, 0, 0);
    txn_answer(r, &unstored, &done);
}

void call_abandon(struct resolver *r, const struct asker *a)
{
    call_withdraw_soon(r, call_find(r, a->session, a->seq), ERR_CANCELLED);
}

/* A `cancel` function can be slow, so it takes its user's turn like a woken call. */
void calls_time_out_first(struct resolver *r, struct work_item *w)
{
    struct deadline *due = deadlines_due(&r->calls->deadlines, r->now_ms);

    if (due == NULL) return;
    struct parked_call *c = CONTAINER_OF(due, struct parked_call, due);

    if (c->again_ms == 0 || c->again_ms > r->now_ms) call_mark_withdrawn(r, c, ERR_TIMEOUT);
    call_ready(r, c);
    work_continue(r, w);
}
