/* endings.c -- ends a session: its calls' cleanups first, and then its nodes.
 *
 * Most sessions end in one transaction, and live on while it waits for the disk or a recall. Otherwise the first one only marks the session as over, and the
 * rest is work of the session's user. Up to CLOSE_NODES_MAX nodes still go in one transaction, if their
 * triggers fit. More go in steps, the locks first (lock_search.h). A new leader finds the session by its
 * cell, and goes on where it stands (core/machine/session_teardown.h). */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/hash.h"
#include "core/resolver/calls/call_records.h"
#include "core/resolver/calls/cleanups.h"
#include "core/resolver/sessions/lock_search.h"
#include "core/resolver/sessions/session_counts.h"
#include "core/resolver/sessions/sessions.h"
#include "core/resolver/txn/shares.h"
#include "core/session/session.h"

enum {
    /* So long a new leader gives a client that was closing its session to ask again, as its
     * server does by itself. Else what is left would end as if the session had expired, and
     * its locks would be held up. */
    CLOSE_AGAIN_MS = 500,
    SESSION_NAME_BYTES = 24,
};

struct ending {
    struct work_item work;
    struct list link;
    struct table_link by_session;
    struct user_usage *usage; /* of the session's owner; may be NULL */
    struct asker asker;       /* hears of the last part; its session is the one that ends */
    bool expired;
    uint64_t from_ms;   /* it rests until then */
    uint32_t tries;     /* that were put off in a row */
    bool has_cleanups;  /* it may still have records of calls */
    struct buf record;  /* the path of the last one that was cleaned up */
    struct buf last;    /* the path of the node that went last */
    struct buf next;    /* ... once the transaction at hand is committed */
    bool is_large;      /* a step has left nodes */
    uint64_t nodes_max; /* of a step; it shrinks to what the triggers can follow */
    struct lock_search locks;
    size_t locks_next; /* the bytes of its paths that the transaction at hand takes */
};

static void step_or_skip(struct resolver *r, struct work_item *w);

static struct ending *ending_new(struct resolver *r, const struct asker *a, bool expired)
{
    struct ending *e = mem_zalloc(sizeof *e);

    e->asker = *a;
    e->expired = expired;
    e->has_cleanups = true;
    e->nodes_max = CLOSE_NODES_MAX;
    buf_put_bytes_raw(&e->last, session_teardown_path(&r->machine->ends, a->session));
    e->usage = session_usage(r, a->session);
    work_init(&e->work, step_or_skip);
    list_push(&r->sessions->endings, &e->link);
    table_add(&r->sessions->endings_by_session, &e->by_session,
              hash_u64(a->session, r->seed));
    return e;
}

static void ending_queue(struct resolver *r, struct ending *e)
{
    work_add(r, &e->work, e->usage, WORK_SESSION_ENDS);
}

static void ending_free(struct resolver *r, struct ending *e)
{
    work_remove(&e->work);
    list_remove(&e->link);
    table_remove(&r->sessions->endings_by_session, &e->by_session);
    buf_fini(&e->record);
    buf_fini(&e->last);
    buf_fini(&e->next);
    lock_search_fini(&e->locks);
    free(e);
}

static struct ending *ending_find(const struct resolver *r, uint64_t id)
{
    const struct table *all = &r->sessions->endings_by_session;
    struct table_link *at =
        all->count == 0 ? NULL : table_chain(all, hash_u64(id, r->seed));

    for (; at != NULL; at = at->next) {
        struct ending *e = CONTAINER_OF(at, struct ending, by_session);

        if (e->asker.session == id) return e;
    }
    return NULL;
}

/* `name` must outlive the result. */
static struct guarded_work end_work(struct resolver *r, uint64_t id,
                                    char name[SESSION_NAME_BYTES])
{
    snprintf(name, SESSION_NAME_BYTES, "%" PRIu64, id);
    struct guarded_work work = background_work("session_end", bytes_str(name));

    work.session = id;
    work.by = session_key(&r->pending.view, id);
    return work;
}

/* --- one transaction --- */

/* Lock delays apply unless the session's own client closed it. */
static bool ending_delays_locks(const struct ending *e)
{
    return e->expired || (e->asker.seq == 0 && e->asker.ack == REQUEST_CLOSE_FORCED);
}

/* The locks that were found go first. */
static int delete_nodes(struct resolver *r, struct ending *e, uint64_t nodes_max)
{
    const struct bytes locks = lock_search_found(&e->locks);
    const uint64_t id = e->asker.session;

    e->locks_next = 0;
    if (locks.len == 0)
        return session_close(&r->tx, id, ending_delays_locks(e), nodes_max, &e->next);
    e->locks_next = session_release(&r->tx, id, ending_delays_locks(e), nodes_max, locks);
    return ERR_PENDING;
}

/* A full budget of slow triggers takes most of 100 ms, so one step does not run them twice. */
static bool has_spent_budget(const struct resolver *r, uint64_t fuel_before)
{
    return resolver_fuel(r) - fuel_before >= SCRIPT_FUEL_MAX ||
           quarantine_is_past(r->quarantine, DEADLINE_OF_REBUILDS);
}

/* Begins a transaction that deletes nodes, and fewer if their triggers cost too much. Returns as
 * session_close(), or ERR_BUSY: discard it, and a later step tries fewer nodes. */
static int close_some(struct resolver *r, struct ending *e)
{
    const enum script_cause cause = e->expired ? SCRIPT_EXPIRED : SCRIPT_CLOSED;
    const uint64_t fuel = resolver_fuel(r);
    uint64_t nodes_max = e->is_large ? END_STEP_NODES_MAX : CLOSE_NODES_MAX;

    if (nodes_max > e->nodes_max) nodes_max = e->nodes_max;
    for (bool again = false;; again = true) {
        buf_clear(&e->next);
        buf_put_bytes_raw(&e->next, buf_bytes(&e->last));
        txn_begin_try(r, 0, UINT32_MAX);
        const int code = delete_nodes(r, e, nodes_max);

        CHECK(code == 0 || code == ERR_PENDING);
        const size_t heard = events_follow(r, cause, usage_name(e->usage), nodes_max > 1);

        if (heard == SIZE_MAX || nodes_max == 1 || is_put_off(r)) return code;
        nodes_max = again || heard == 0 || heard >= nodes_max ? 1 : heard;
        e->nodes_max = nodes_max;
        if (has_spent_budget(r, fuel)) return ERR_BUSY;
    }
}

/* The result is not stored, so no limit on stored results can reject it. */
static void commit_last(struct resolver *r, struct ending *e)
{
    buf_clear(&r->result);
    result_encode(&r->result, &(struct result){ .index = -1, .zxid = r->tx.zxid });
    if (txn_commit(r, &e->asker, TXN_FINAL, buf_bytes(&r->result)) != 0) {
        ending_queue(r, e);
        return;
    }
    session_uncount(r, e->usage, e->asker.session);
    ending_free(r, e);
}

/* A step that takes locks names no session, or replicas would take it for progress in path order. */
static void commit_part(struct resolver *r, struct ending *e)
{
    const struct asker step = { .session = e->locks_next > 0 ? 0 : e->asker.session };
    const struct buf last = e->last;

    ending_queue(r, e);
    if (txn_commit(r, &step, TXN_FINAL, (struct bytes){ 0 }) != 0) return;
    if (e->nodes_max < END_STEP_NODES_MAX) e->nodes_max += 1 + e->nodes_max / 8;
    e->locks.taken += e->locks_next;
    e->last = e->next;
    e->next = last;
    if (e->is_large || bytes_equal(buf_bytes(&e->last), buf_bytes(&last))) return;
    e->is_large = true;
    lock_search_start(&e->locks, e->asker.session, buf_bytes(&e->last));
}

/* For close_some(), which gave `code`. The last transaction answers whoever asked, and frees `e`. */
static void commit_some(struct resolver *r, struct ending *e, int code)
{
    if (code == 0) commit_last(r, e);
    else commit_part(r, e);
}

/* --- the first transaction --- */

/* The transaction names no session, or replicas would take a deleted record for progress in path order. */
static void mark_ended(struct resolver *r, struct ending *e)
{
    txn_begin(r, 0, 1);
    if (e->has_cleanups) call_records_prune(r, e->asker.session);
    session_mark_ended(&r->tx, e->asker.session);
    CHECK(txn_commit(r, &(struct asker){ 0 }, TXN_FINAL, (struct bytes){ 0 }) == 0);
    ending_queue(r, e);
}

/* Returns as close_some(). The session's calls are answered only once the end has been built without
 * a wait. Their answers come before it, so it is built again. */
static int close_at_once(struct resolver *r, struct ending *e)
{
    const bool trying = r->attempt.is_active;
    const uint64_t fuel = resolver_fuel(r);
    int code = close_some(r, e);

    if (is_put_off(r) || txn_put_off_for_recall(r) ||
        lane_find(r, e->asker.session) == NULL)
        return code;
    lane_end(r, e->asker.session);
    if (has_spent_budget(r, fuel)) return ERR_BUSY;
    r->attempt.is_active = false;
    code = close_some(r, e);
    r->attempt.is_active = trying;
    return code;
}

static void end_live(struct resolver *r, const struct asker *a, bool expired)
{
    struct ending *e = ending_new(r, a, expired);

    e->has_cleanups = call_record_next(r, a->session, &e->record) != KV_NONE;
    buf_clear(&e->record);
    if (e->has_cleanups) lane_end(r, a->session);
    const int code = e->has_cleanups ? ERR_BUSY : close_at_once(r, e);

    if (!e->has_cleanups && is_put_off(r)) {
        ending_free(r, e);
        return;
    }
    expiry_remove(r->sessions->expiry, a->session);
    if (code == ERR_BUSY || !txn_fits(r, 0) || txn_awaits_recall(r)) mark_ended(r, e);
    else commit_some(r, e, code);
}

bool ending_begin(struct resolver *r, const struct asker *a, bool expired)
{
    char name[SESSION_NAME_BYTES];
    struct guarded_work work = end_work(r, a->session, name);

    if (background_enter(r, &work) != 0) return false;
    end_live(r, a, expired);
    (void) background_leave(r, &work);
    return true;
}

/* --- later steps --- */

static void put_off(struct resolver *r, struct ending *e, bool awaits_recall)
{
    e->tries += !awaits_recall;
    work_put_off(r, &e->work, awaits_recall);
    recalls_after_turn(r, (struct writer_id){ .session = e->asker.session }, true,
                       awaits_recall);
}

static void note_progress(struct resolver *r, struct ending *e)
{
    e->tries = 0;
    recalls_after_turn(r, (struct writer_id){ .session = e->asker.session }, false, false);
}

/* A `cancel` function may look for its call's ephemeral nodes, so it runs before they go. */
static void clean_up_next(struct resolver *r, struct ending *e)
{
    buf_clear(&e->next);
    buf_put_bytes_raw(&e->next, buf_bytes(&e->record));
    e->has_cleanups = call_record_next(r, e->asker.session, &e->next) != KV_NONE;
    const enum cleanup_outcome outcome =
        e->has_cleanups ? cleanup_recorded_call(r, buf_bytes(&e->next), e->tries)
                        : CLEANUP_DONE;

    if (outcome != CLEANUP_DONE) {
        put_off(r, e, outcome == CLEANUP_AWAITS_RECALL);
        return;
    }
    note_progress(r, e);
    buf_clear(&e->record);
    buf_put_bytes_raw(&e->record, buf_bytes(&e->next));
}

static void delete_next(struct resolver *r, struct ending *e)
{
    try_begin(r, e->tries);
    const int code = close_some(r, e);

    if (try_end(r)) {
        put_off(r, e, false);
    } else if (code != ERR_BUSY && txn_awaits_recall(r)) {
        put_off(r, e, true);
    } else if (code != ERR_BUSY) {
        note_progress(r, e);
        commit_some(r, e, code);
    }
}

/* `e` may be freed. */
static void step(struct resolver *r, struct ending *e)
{
    recalls_note_busy(r);
    ending_queue(r, e);
    if (e->has_cleanups) clean_up_next(r, e);
    else if (e->locks.is_running && lock_search_found(&e->locks).len == 0)
        lock_search_step(r, &e->locks, e->asker.session);
    else delete_next(r, e);
}

/* While background work is suspended, only an end that somebody has asked for goes on. */
static void step_or_skip(struct resolver *r, struct work_item *w)
{
    struct ending *e = CONTAINER_OF(w, struct ending, work);
    char name[SESSION_NAME_BYTES];

    if (r->now_ms < e->from_ms || (e->asker.origin == 0 && resolver_is_suspended(r))) {
        work_put_off(r, w, false);
        return;
    }
    struct guarded_work work = end_work(r, e->asker.session, name);
    int code = background_enter(r, &work);

    if (code == 0) {
        step(r, e);
        code = background_leave(r, &work);
    }
    if (code == 0 || (e = ending_find(r, work.session)) == NULL) return;
    e->from_ms = r->now_ms + BACKGROUND_RETRY_MS;
    work_put_off(r, &e->work, false);
}

/* Whoever closed it asks again when the leader has changed meanwhile. What is left goes as by a close,
 * also when it had expired: who closes knows that it is done. */
bool ending_join(struct resolver *r, const struct asker *a)
{
    struct ending *e = ending_find(r, a->session);

    if (e == NULL && session_is_ending(&r->pending.view, a->session)) {
        e = ending_new(r, a, false);
    } else if (e == NULL || e->asker.origin != 0) {
        return false;
    }
    e->asker = *a;
    e->expired = false;
    e->from_ms = 0;
    ending_queue(r, e);
    return true;
}

void ending_found(struct resolver *r, uint64_t id)
{
    if (ending_find(r, id) != NULL) return;
    struct ending *e = ending_new(r, &(struct asker){ .session = id }, true);

    e->from_ms = r->now_ms + CLOSE_AGAIN_MS;
    ending_queue(r, e);
}

void ending_of_lease(struct resolver *r, uint64_t id)
{
    expiry_remove(r->sessions->expiry, id);
    ending_queue(r, ending_new(r, &(struct asker){ .session = id }, true));
}

void endings_clear(struct resolver *r)
{
    while (!list_empty(&r->sessions->endings))
        ending_free(r, LIST_FIRST(&r->sessions->endings, struct ending, link));
}
