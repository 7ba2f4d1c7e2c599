#include "core/resolver/calls/cleanups.h"

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/resolver/calls/call_records.h"
#include "core/resolver/calls/parked.h"
#include "core/resolver/calls/queue_entries.h"
#include "core/resolver/calls/runs.h"
#include "core/resolver/triggers/deferred.h"
#include "core/resolver/txn/shares.h"

static const struct asker nobody = { 0 };

/* The transaction is empty unless the function ran or was deferred. */
enum cancel_end {
    CANCEL_RAN,
    CANCEL_DEFERRED,
    CANCEL_FAILED,
    CANCEL_LACKS_ROOM,
    CANCEL_GAVE_WAY
};

/* A migration holds the function or one of its triggers. If the migration's queue is full, a built-in
 * `cancel` runs without triggers. */
static enum cancel_end defer_cancel(struct resolver *r, const struct parked_call *c,
                                    const struct request *q)
{
    txn_begin(r, c->asker.session, CALL_OPS_MAX);
    if (migration_defer_cancel(r, &c->asker, c->request)) return CANCEL_DEFERRED;
    if (!call_is_built_in(r, q)) return CANCEL_FAILED;
    call_run_script(r, c, q, NULL, true);
    return r->out.outcome == SCRIPT_ERROR ? CANCEL_FAILED : CANCEL_RAN;
}

/* The function gets the caller's arguments, so it has only the caller's permissions. The built-in recipes
 * delete only the call's own nodes. */
static enum cancel_end run_cancel(struct resolver *r, const struct parked_call *c,
                                  const struct request *q)
{
    struct guarded_work work = request_work(&c->asker, q, "cancel");

    if (!quarantine_enter(r->quarantine, &work)) return CANCEL_FAILED;
    if (!call_is_built_in(r, q)) txn_ask(r, &c->asker, q->recipe);
    call_run_script(r, c, q, NULL, true);
    r->triggers->cannot_wait = true;
    const bool passes = call_passes(r, c, q);

    r->triggers->cannot_wait = false;
    quarantine_leave(r->quarantine, &work);
    if (passes) return CANCEL_RAN;
    if (r->out.held) return defer_cancel(r, c, q);
    return cleanup_lacks_room(r->out.code) ? CANCEL_LACKS_ROOM : CANCEL_FAILED;
}

static bool cancel_fits(struct resolver *r, const struct request *q)
{
    tx_finish(&r->tx);
    if (txn_fits(r, CALL_RECORD_PATH_BYTES + TXN_SMALL_BYTES_MAX)) return true;
    buf_clear(&r->out.message);
    buf_put_bytes_raw(&r->out.message, txn_why_too_large(r));
    script_undone(r, q->recipe, BYTES_LIT("cancel"));
    return false;
}

/* The budget is its own, because an enclosing try has used its budget for the call's function. */
static enum cancel_end txn_begin_cancel(struct resolver *r, const struct parked_call *c,
                                        const struct request *q, bool may_give_way)
{
    struct io_budget budget = io_budget_of(&r->pending.view, c->tries);

    txn_begin(r, c->asker.session, CALL_OPS_MAX);
    if (may_give_way) r->tx.io_budget = &budget;
    enum cancel_end end = run_cancel(r, c, q);

    r->tx.io_budget = NULL;
    if (budget.gave_way) end = CANCEL_GAVE_WAY;
    if (end == CANCEL_RAN && !cancel_fits(r, q)) end = CANCEL_FAILED;
    if (end >= CANCEL_FAILED) txn_begin(r, c->asker.session, 0);
    r->attempt.retry_is_due |= budget.gave_way;
    return end;
}

/* The client may send a skipped seq again, and a retried `cancel` would then undo that call. So a retry
 * makes the call's error final. */
static enum cleanup_outcome txn_begin_cleanup(struct resolver *r,
                                              const struct parked_call *c,
                                              const struct request *q, bool may_give_way)
{
    if (c->only_held) {
        txn_begin(r, c->asker.session, 0);
        held_call_unmark(r, &c->asker);
        return CLEANUP_DONE;
    }
    const enum cancel_end end = txn_begin_cancel(r, c, q, may_give_way);

    if (end == CANCEL_GAVE_WAY) return CLEANUP_GAVE_WAY;
    const bool is_built_in = call_is_built_in(r, q);

    if (end >= CANCEL_FAILED || (end == CANCEL_RAN && !is_built_in))
        call_leave_queues(r, c, q);
    if (end == CANCEL_LACKS_ROOM) {
        cleanup_retry_cancel(r, &c->asker, c->request);
        r->withheld.is_skipped = false;
    }
    if (c->has_record) call_record_delete(r, &c->asker);
    tx_finish(&r->tx);
    return txn_awaits_recall(r) ? CLEANUP_AWAITS_RECALL : CLEANUP_DONE;
}

static void commit_cleanup(struct resolver *r)
{
    if (r->tx.ops.len > 0) (void) txn_commit(r, &nobody, 0, (struct bytes){ 0 });
}

enum cleanup_outcome cleanup_failed_call(struct resolver *r, struct parked_call *c,
                                         const struct request *q)
{
    const enum cleanup_outcome outcome = txn_begin_cleanup(r, c, q, r->attempt.is_active);

    if (outcome != CLEANUP_DONE) return outcome;
    commit_cleanup(r);
    txn_refuse_withheld(r, &c->asker);
    return CLEANUP_DONE;
}

enum cleanup_outcome cleanup_withdrawn_call(struct resolver *r, struct parked_call *c,
                                            int code, bool may_give_way)
{
    struct result result = { .code = code,
                             .index = -1,
                             .message = c->why.len > 0 ? buf_bytes(&c->why)
                                                       : bytes_str(error_name(code)) };
    struct request q;

    CHECK(request_decode(c->request, &q) == 0);
    const enum cleanup_outcome outcome = txn_begin_cleanup(r, c, &q, may_give_way);

    c->tries += outcome == CLEANUP_GAVE_WAY;
    if (outcome != CLEANUP_DONE) return outcome;
    watches_drop(r, c);
    txn_answer(r, &c->asker, &result);
    call_finish(r, c);
    return CLEANUP_DONE;
}

/* A call that is no longer in memory. It borrows `request`. */
static struct parked_call stored_call(struct resolver *r, const struct asker *a,
                                      struct bytes request, uint32_t tries,
                                      struct request *q)
{
    CHECK(request_decode(request, q) == 0);
    return (struct parked_call){
        .asker = *a, .request = request, .tries = tries, .usage = principal_usage(r, a)
    };
}

enum cleanup_outcome cleanup_recorded_call(struct resolver *r, struct bytes path,
                                           uint32_t tries)
{
    enum cleanup_outcome outcome = CLEANUP_DONE;
    struct buf data = { 0 };
    struct deferred record;
    struct request q;

    if (call_record_read(r, path, &data, &record)) {
        const struct parked_call c =
            stored_call(r, &record.asker, record.request, tries, &q);

        if (call_is_built_in(r, &q)) txn_begin(r, 0, 0);
        else outcome = txn_begin_cleanup(r, &c, &q, true);
    } else {
        txn_begin(r, 0, 0);
    }
    buf_fini(&data);
    if (outcome != CLEANUP_DONE) return outcome;
    call_record_delete_at(r, path);
    commit_cleanup(r);
    return CLEANUP_DONE;
}

void cleanup_deferred_call(struct resolver *r, const struct asker *a, struct bytes request)
{
    struct request q;
    const struct parked_call c = stored_call(r, a, request, r->attempt.io_budget.tries, &q);

    if (txn_begin_cleanup(r, &c, &q, true) == CLEANUP_GAVE_WAY)
        r->attempt.io_budget.gave_way = true;
}

bool cleanup_rerun_cancel(struct resolver *r, const struct asker *a, struct bytes request)
{
    struct request q;
    const struct parked_call c = stored_call(r, a, request, r->attempt.io_budget.tries, &q);
    const enum cancel_end end = txn_begin_cancel(r, &c, &q, true);

    if (end == CANCEL_GAVE_WAY) r->attempt.io_budget.gave_way = true;
    return end != CANCEL_LACKS_ROOM;
}
