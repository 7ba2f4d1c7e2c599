#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/machine/call_auth.h"
#include "core/resolver/calls/account.h"
#include "core/resolver/calls/parked.h"
#include "core/resolver/rejected_request.h"
#include "core/resolver/triggers/deferred.h"
#include "core/resolver/txn/pacing.h"
#include "core/resolver/txn/shares.h"
#include "core/session/session.h"
#include "core/tree/lock_delay.h"
#include "core/tree/path.h"

/* A function pays the same for each read, but long paths are slow to check, hash and watch. */
enum { PATH_BYTES_PER_FUEL = 4 };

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

    if (ops->len == r->own_ops) return;
    watches_wake(r, bytes_of(ops->ptr + r->own_ops, ops->len - r->own_ops));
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
static int call_wait(struct resolver *r, struct parked_call *c)
{
    const struct asker *a = &c->asker;
    const char *no_session = "this call has to wait, which requires a session: open a "
                             "session and call again";
    char why[SHARE_WHY_MAX];
    int code = 0;

    tx_finish(&r->tx);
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
    } else if (!txn_fits(r, 0)) {
        txn_refuse(r, a, ERR_TOO_LARGE, txn_why_too_large(r), -1);
    } else if (a->began == 0 && (code = result_admit(r, a, 0, why)) != 0) {
        txn_skip_rejected(r, a, code, bytes_str(why)); /* later, its small result is exempt */
    } else {
        if (r->tx.ops.len > 0 || !c->recorded) commit_wait(r, a);
        c->recorded = true;
        c->has_cancel = c->has_cancel || r->out.has_cancel;
        if (c->asker.began == 0) c->asker.began = r->zxid;
        if (!c->waits) call_register(r, c);
        watches_set(r, c, paths_of_run(r), r->out.until_gone);
        c->again_ms = ms_from_now(r, r->out.within_ms);
        call_due_changed(r, c);
        wake_by_others(r);
        return ERR_PENDING;
    }
    return 0;
}

static void run_script(struct resolver *r, const struct parked_call *c, const struct request *q,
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
    const uint64_t slow_fuel = slow_script_fuel(r);

    script_result_clear(&r->out);
    r->tx.by = c->asker.by; /* also for a built-in `cancel`, which has no txn_ask() */
    call_auth_run(r->scripts, &r->permissions, &call, &r->tx, &r->out);
    r->own_ops = r->tx.ops.len;
    r->fuel += r->out.fuel + slow_script_fuel(r) - slow_fuel;
    r->fuel += r->tx.reads.len / PATH_BYTES_PER_FUEL;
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
static enum overdraft overdraft_of_triggers(const struct resolver *r, const struct request *q)
{
    const bool frees = r->tx.tally.nodes < r->tx.nodes_before;

    return frees && call_is_built_in(r, q) && !r->tx.full ? OVERDRAFT_ALL : OVERDRAFT_NONE;
}

/* What the run wrote is judged by event functions, beside which its own result is kept.
 * False: one refused it, or who called it may not do that, and r->out says why. */
static bool call_passes(struct resolver *r, const struct parked_call *c, const struct request *q)
{
    struct script_result own = r->out;
    int code;

    if (own.outcome == SCRIPT_WAIT) ask_for_waits(r);
    code = txn_allowed(r);
    if (code != 0 && own.outcome != SCRIPT_ERROR) script_undone(r, q->recipe, q->function);
    if (code != 0 || own.outcome == SCRIPT_ERROR) return false;
    if (r->triggers->bindings_count == 0 || r->tx.ops.len + r->tx.judged.len == 0) return true;
    r->out = r->spare;
    r->tx.overdraft = overdraft_of_triggers(r, q);
    code = events_run(r, &c->asker);
    r->tx.overdraft = OVERDRAFT_NONE;
    if (code != 0) script_undone(r, q->recipe, q->function);
    r->spare = code == 0 ? r->out : own;
    if (code == 0) r->out = own;
    return code == 0;
}

void call_cancel_bare(struct resolver *r, const struct asker *a, const struct request *q)
{
    if (!call_is_built_in(r, q)) {
        call_leave_queues(r, a);
        return;
    }
    txn_begin(r, a->session, CALL_OPS_MAX);
    run_script(r, &(struct parked_call){ .asker = *a }, q, NULL, true);
    if (r->out.outcome == SCRIPT_ERROR) txn_begin(r, a->session, 0);
}

/* Runs the recipe's `cancel` function. False: what it wrote must be dropped.
 *
 * It gets the caller's arguments, so it has only the caller's permissions. The built-in recipes delete
 * only the call's own nodes. */
static bool run_cancel(struct resolver *r, const struct parked_call *c, const struct request *q)
{
    struct guarded_work work = request_work(&c->asker, q, "cancel");

    if (c->only_held) {
        held_call_unmark(r, &c->asker);
        return true;
    }
    if (!quarantine_enter(r->quarantine, &work)) return false;
    if (!call_is_built_in(r, q)) txn_ask(r, &c->asker, q->recipe);
    run_script(r, c, q, NULL, true);
    r->cancelling = true;
    const bool passes = call_passes(r, c, q);

    r->cancelling = false;
    quarantine_leave(r->quarantine, &work);
    if (passes || !r->out.held) return passes;
    txn_begin(r, c->asker.session, CALL_OPS_MAX);
    if (!migration_defer_cancel(r, &c->asker, c->request)) call_cancel_bare(r, &c->asker, q);
    return true;
}

/* When a cancellation may continue in a later turn. Each value includes the one before it. */
enum cancel_pause { PAUSES_NEVER, PAUSES_FOR_DISK, PAUSES_AFTER_SLOW_FAILURE };

/* False: `cancel` gave way after waiting for the disk. The budget is its own, because an enclosing
 * try may have done something that cannot be repeated. */
static bool try_cancel(struct resolver *r, struct parked_call *c, const struct request *q,
                       enum cancel_pause pauses)
{
    struct io_budget budget = io_budget_of(&r->pending.view, c->tries);

    txn_begin(r, c->asker.session, CALL_OPS_MAX);
    if (pauses >= PAUSES_FOR_DISK) r->tx.io_budget = &budget;
    c->cancel_has_failed = !run_cancel(r, c, q) && !budget.gave_way;
    r->tx.io_budget = NULL;
    if (!r->trying) r->fuel += io_budget_cost_us(&budget) * FUEL_OF_A_US; /* else try_end() does */
    return !budget.gave_way;
}

/* Begins a transaction with the writes of `cancel`, or of call_leave_queues(). False: it must continue
 * in a later turn. The time of a slow `cancel` would add to that of its entries' triggers. */
static bool txn_begin_cancel(struct resolver *r, struct parked_call *c, const struct request *q,
                             enum cancel_pause pauses)
{
    const uint32_t began_cpu_ms = quarantine_cpu_ms(r->quarantine);
    const uint64_t fuel_before = r->fuel;
    const bool has_run = c->cancel_has_failed || try_cancel(r, c, q, pauses);
    const bool was_slow = quarantine_cpu_ms(r->quarantine) - began_cpu_ms >= TURN_CPU_MS_MAX;

    if (has_run && !c->cancel_has_failed) return true;
    if (has_run && (!was_slow || pauses < PAUSES_AFTER_SLOW_FAILURE)) {
        call_leave_queues(r, &c->asker);
        if (!was_slow) call_follow_leaving(r, &c->asker, q, began_cpu_ms, fuel_before);
        return true;
    }
    txn_begin(r, c->asker.session, 0);
    c->tries++;
    r->gave_way = true;
    return false;
}

void call_run_deferred_cancel(struct resolver *r, const struct asker *a, struct bytes request)
{
    struct parked_call c = { .asker = *a, .request = request, .tries = r->io_budget.tries };
    struct request q;

    CHECK(request_decode(request, &q) == 0);
    if (!txn_begin_cancel(r, &c, &q, PAUSES_FOR_DISK)) r->io_budget.gave_way = true;
}

/* The run needed a recipe that is being migrated. Its writes are dropped, and the call waits for
 * the end of the migration. */
static int call_hold(struct resolver *r, struct parked_call *c)
{
    if (!call_has_waited(c)) c->only_held = true;
    txn_begin(r, c->asker.session, CALL_OPS_MAX);
    if (c->only_held) held_call_mark(r, &c->asker);
    if (!c->only_held) c->has_cancel = true; /* a new leader cannot find out while it is held */
    r->own_ops = r->tx.ops.len;
    return call_wait(r, c);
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

static void cancel_undone(struct resolver *r, const struct request *q)
{
    buf_clear(&r->out.message);
    buf_put_bytes_raw(&r->out.message, txn_why_too_large(r));
    script_undone(r, q->recipe, BYTES_LIT("cancel"));
}

/* What the earlier runs of a call left must not stay when a later one is refused: its module
 * cleans up, in a transaction of its own behind the refusal. */
static enum cancel_outcome call_clean_up(struct resolver *r, struct parked_call *c,
                                         const struct request *q)
{
    const struct asker nobody = { 0 };

    if (!txn_begin_cancel(r, c, q, PAUSES_AFTER_SLOW_FAILURE)) return CANCEL_GAVE_WAY;
    tx_finish(&r->tx);
    if (!txn_fits(r, 0)) cancel_undone(r, q);
    if (r->tx.ops.len == 0 || !txn_fits(r, 0)) return CANCEL_DONE;
    if (txn_awaits_recall(r)) return CANCEL_AWAITS_RECALL;
    txn_commit(r, &nobody, 0, (struct bytes){ 0 });
    return CANCEL_DONE;
}

enum cancel_outcome call_orphan_cancel(struct resolver *r, struct list *orphans)
{
    struct parked_call *c = LIST_FIRST(orphans, struct parked_call, by_lane);
    struct request q;

    CHECK(request_decode(c->request, &q) == 0);
    const enum cancel_outcome outcome = call_clean_up(r, c, &q);

    if (outcome == CANCEL_DONE) call_orphan_drop(r, orphans);
    return outcome;
}

/* The call's error is already committed, so a copy of the call waits for a recall, or for the next
 * batch. */
static void cleanup_defer(struct resolver *r, const struct parked_call *c)
{
    struct parked_call *copy = call_new(&c->asker, c->request);
    struct list one;

    list_init(&one);
    copy->usage = c->usage;
    copy->account = c->account;
    copy->tries = c->tries;
    copy->only_held = c->only_held;
    copy->cancel_has_failed = c->cancel_has_failed;
    call_orphan(r, copy, &one);
    cleanups_add(r, &one);
}

static int run_once(struct resolver *r, struct parked_call *c, const struct request *q, bool *good)
{
    struct result result = { .index = -1 };

    *good = false;
    txn_begin_try(r, c->asker.session, CALL_OPS_MAX);
    r->tx.track_reads = true;
    txn_ask(r, &c->asker, q->recipe);
    if (!r->hooks->guards_pass(r, &c->asker, q)) return is_put_off(r) ? ERR_PENDING : 0;
    run_script(r, c, q, &c->sources, false);
    (void) call_passes(r, c, q);
    if (is_put_off(r)) return ERR_PENDING;
    if (r->out.held && c->asker.session != 0) return call_hold(r, c);
    if (r->out.outcome != SCRIPT_ERROR && txn_put_off_for_recall(r)) return ERR_PENDING;
    switch (r->out.outcome) {
    case SCRIPT_DONE:
        if (r->out.value.len > 0) result.value = buf_bytes(&r->out.value);
        *good = txn_answer(r, &c->asker, &result);
        return 0;
    case SCRIPT_WAIT:
        return call_wait(r, c);
    case SCRIPT_ERROR:
        CHECK(r->out.code < 0);
        txn_refuse_script(r, &c->asker);
        return 0;
    }
    CHECK(false);
    return 0;
}

/* One run. Returns 0 when the call has its answer, ERR_PENDING when it waits, another code
 * when it was not taken at all. */
static int call_run(struct resolver *r, struct parked_call *c, const struct request *q)
{
    const bool has_waited = call_has_waited(c);
    struct guarded_work work = request_work(&c->asker, q, "call");
    const uint32_t began_cpu_ms = quarantine_cpu_ms(r->quarantine);
    bool good = false;
    int code = 0;

    if (has_waited && !c->waits) c->only_held = held_call_is_marked(r, &c->asker);
    r->out.held = c->cancel_has_failed = false;
    if (quarantine_enter(r->quarantine, &work)) {
        code = run_once(r, c, q, &good);
        quarantine_leave(r->quarantine, &work);
    } else {
        txn_refuse(r, &c->asker, ERR_QUARANTINED, BYTES_LIT(QUARANTINE_WHY), -1);
    }
    if (code == 0 && !good && has_waited) {
        const bool was_slow = quarantine_cpu_ms(r->quarantine) - began_cpu_ms >= TURN_CPU_MS_MAX;
        const bool turn_is_over = !batch_has_room(r) || (was_slow && resolver_is_tired(r));

        c->tries = IO_BUDGET_LONG_TRIES; /* a new leader would not run the cleanup */
        if (turn_is_over || call_clean_up(r, c, q) != CANCEL_DONE) cleanup_defer(r, c);
    } else if (c->only_held && !r->out.held && !is_put_off(r)) {
        call_end_hold(r, c);
    }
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
    c->account = c->usage = principal_usage(r, a);
    if (c->usage != NULL && !call_is_built_in(r, q)) c->account = call_account(r, c->usage, q->recipe);
    code = call_run(r, c, q);
    if (code == ERR_PENDING && !is_put_off(r)) return 0;
    call_finish(r, c);
    return code;
}

static void call_withdraw_soon(struct resolver *r, struct parked_call *c, int code);

static void charge_woken(struct resolver *r, const struct paced_work *w, size_t request_bytes)
{
    pacing_charge(r, w, request_bytes);
    if (w->user != NULL) ready_spend(r, w->user, resolver_fuel(r) - w->fuel + r->txns.len - w->batch_bytes);
}

void call_run_first(struct resolver *r)
{
    struct parked_call *c = LIST_FIRST(&r->calls->ready, struct parked_call, by_ready);

    recalls_note_busy(r);
    const struct paced_work work = pacing_of_woken(r, c->account);

    if (pacing_pauses(r, &work)) {
        list_remove(&c->by_ready);
        list_push(&r->calls->paused, &c->by_ready);
        return;
    }
    if (c->withdrawn != 0) {
        call_withdraw_soon(r, c, c->withdrawn);
        charge_woken(r, &work, 0);
        return;
    }
    struct request q;

    CHECK(request_decode(c->request, &q) == 0);
    ready_remove(r, c);
    try_begin(r, c->tries);
    const int code = call_run(r, c, &q);
    const bool awaits_recall = r->awaits_recall;
    const bool put_off = try_end(r);

    recalls_after_turn(r, writer_of(c), put_off, awaits_recall);
    charge_woken(r, &work, c->request.len);
    c->tries = put_off ? c->tries + 1 : 0;
    if (put_off) list_push(&r->calls->resting, &c->by_ready);
    if (code != ERR_PENDING) call_finish(r, c);
}

/* The call ends without its answer: its module cleans up, and `code` is its one result.
 * When the clean-up fails, nothing but the result is written. Nothing has changed unless the
 * outcome is CANCEL_DONE. */
static enum cancel_outcome call_withdraw(struct resolver *r, struct parked_call *c, int code,
                                         bool may_give_way)
{
    struct result result = { .code = code, .index = -1 };
    struct request q;

    CHECK(request_decode(c->request, &q) == 0);
    result.message = bytes_str(error_name(code));
    if (!txn_begin_cancel(r, c, &q, may_give_way ? PAUSES_AFTER_SLOW_FAILURE : PAUSES_NEVER))
        return CANCEL_GAVE_WAY;
    if (txn_awaits_recall(r)) return CANCEL_AWAITS_RECALL;
    watches_drop(r, c);
    txn_answer(r, &c->asker, &result);
    call_finish(r, c);
    return CANCEL_DONE;
}

/* Afterwards the call is in no queue. */
static void call_mark_withdrawn(struct resolver *r, struct parked_call *c, int code)
{
    c->withdrawn = code;
    c->deadline_ms = c->again_ms = 0;
    call_due_changed(r, c);
    watches_drop(r, c);
    ready_remove(r, c);
}

/* Withdraws the call now, or in a later turn. Its function does not run again in between. */
static void call_withdraw_soon(struct resolver *r, struct parked_call *c, int code)
{
    const enum cancel_outcome outcome = call_withdraw(r, c, code, true);

    if (outcome == CANCEL_DONE) return;
    recalls_after_turn(r, writer_of(c), true, outcome == CANCEL_AWAITS_RECALL);
    call_mark_withdrawn(r, c, code);
    list_push(&r->calls->resting, &c->by_ready);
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
    const enum cancel_outcome outcome = call_withdraw(r, c, ERR_CANCELLED, r->trying);

    /* In both cases the request stays pending, so a new leader receives it too. */
    if (outcome == CANCEL_GAVE_WAY) r->io_budget.gave_way = true;
    if (outcome == CANCEL_AWAITS_RECALL) r->awaits_recall = true;
    if (outcome != CANCEL_DONE) return;
    txn_begin(r, 0, 0);
    txn_answer(r, &unstored, &done);
}

void call_abandon(struct resolver *r, const struct asker *a)
{
    call_withdraw_soon(r, call_find(r, a->session, a->seq), ERR_CANCELLED);
}

/* A `cancel` function can be slow, so it takes its user's turn like a woken call. */
void calls_time_out(struct resolver *r)
{
    while (resolver_room(r)) {
        struct deadline *due = deadlines_due(&r->calls->deadlines, r->now_ms);

        if (due == NULL) return;
        struct parked_call *c = CONTAINER_OF(due, struct parked_call, due);

        if (c->again_ms == 0 || c->again_ms > r->now_ms) call_mark_withdrawn(r, c, ERR_TIMEOUT);
        call_ready(r, c);
    }
}
