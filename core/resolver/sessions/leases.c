#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/hash.h"
#include "core/resolver/sessions/lock_search.h"
#include "core/resolver/sessions/session_counts.h"
#include "core/resolver/sessions/sessions.h"
#include "core/resolver/txn/pacing.h"
#include "core/resolver/txn/shares.h"
#include "core/session/session.h"

enum {
    /* So long a new leader gives a client that was closing its session to ask again, as its
     * server does by itself. Else what is left would end as if the session had expired, and
     * its locks would be held up. */
    CLOSE_AGAIN_MS = 500,
    REST_MS_MAX = 50,
    CANCELS_FUEL_MAX = SCRIPT_FUEL_MAX, /* of a session, before its held locks are released */
    CANCELS_PATIENCE_FUEL = 50 * SCRIPT_FUEL_MAX, /* and before all its locks are */
    CANCEL_FUEL = 500,                  /* for each, beside its function */
    SESSION_NAME_BYTES = 24,
};

#define AFTER_RECALL UINT64_MAX /* for ending.from_ms */

struct sessions *sessions_new(void)
{
    struct sessions *s = mem_zalloc(sizeof *s);

    s->expiry = expiry_new();
    idle_sessions_init(&s->renewals.before);
    list_init(&s->endings);
    return s;
}

void sessions_free(struct sessions *s)
{
    expiry_free(s->expiry);
    table_fini(&s->endings_by_session);
    free(s);
}

static uint64_t clamp_timeout(uint64_t timeout_ms)
{
    if (timeout_ms == 0) return SESSION_TIMEOUT_DEFAULT_MS;
    if (timeout_ms < SESSION_TIMEOUT_MIN_MS) return SESSION_TIMEOUT_MIN_MS;
    if (timeout_ms > SESSION_TIMEOUT_MAX_MS) return SESSION_TIMEOUT_MAX_MS;
    return timeout_ms;
}

/* False: the request was rejected, or is put off until the new leader has counted all sessions. */
static bool open_is_admitted(struct resolver *r, const struct asker *a)
{
    const struct user_usage *u = principal_usage(r, a);
    char why[SHARE_WHY_MAX];

    if (expiry_count(r->sessions->expiry) + r->sessions->endings_by_session.count >= CLUSTER_SESSIONS_MAX) {
        snprintf(why, sizeof why, "the cluster has reached the limit of %u sessions: close unused ones", CLUSTER_SESSIONS_MAX);
        txn_refuse(r, a, ERR_BUSY, bytes_str(why), -1);
        return false;
    }
    if (u == NULL) return true;
    if (!sessions_await_count(r)) return false;
    if (share_admit(r->shares, u, SHARE_SESSIONS, 1, why)) return true;
    txn_refuse(r, a, ERR_BUSY, bytes_str(why), -1);
    return false;
}

void lease_open(struct resolver *r, const struct asker *a, const struct request *q)
{
    uint64_t timeout_ms = clamp_timeout(q->timeout_ms);
    struct result result = { .index = -1, .parts_count = 1 };
    struct result_part part = { 0 };
    int code;

    if (!open_is_admitted(r, a)) return;
    txn_begin(r, 0, 1);
    part.id = r->tx.zxid;
    code = session_open(&r->tx, timeout_ms, q->secret);
    if (code != 0) {
        txn_refuse(r, a, code, (struct bytes){ 0 }, -1);
        return;
    }
    buf_clear(&r->parts);
    result_part_encode(&r->parts, &part);
    result.parts = buf_bytes(&r->parts);
    txn_answer(r, a, &result);
    expiry_add(r->sessions->expiry, part.id, timeout_ms, r->now_ms);
    session_count(r, part.id);
}

/* --- ends --- */

/* A session that is over, while some of its nodes are left. They go a part at a time, and those
 * of several such sessions in turns, so that a giant holds up nobody. A next leader finds it by
 * its cell, and goes on where it stands: session_teardown.h. */
struct ending {
    struct list link;
    struct table_link by_session;
    struct user_usage *usage; /* of the session's owner; may be NULL */
    struct asker asker; /* hears of the last part; its session is the one that ends */
    bool expired;
    uint64_t from_ms; /* it rests until then */
    struct buf last;  /* the path that went last */
    struct list orphans; /* calls whose `cancel` runs before their nodes go */
    uint64_t cancels_fuel; /* that those have taken */
    bool cancel_has_waited; /* the first of them, for a recall */
    struct buf next;  /* ... once the transaction at hand is committed */
    bool is_large;    /* a step has left nodes */
    bool step_has_waited; /* for a recall */
    bool is_hindered; /* a step has run another team's trigger, or needed a second recall */
    uint64_t nodes_max; /* of a step; it shrinks to what the triggers can follow */
    struct lock_search locks;
    size_t locks_next; /* the bytes of its paths that the transaction at hand takes */
};

static struct user_turns *turns_of(const struct ending *e)
{
    return e->usage == NULL ? NULL : &e->usage->endings;
}

static void ending_free(struct resolver *r, struct ending *e)
{
    user_turns_remove(turns_of(e), &r->sessions->endings, &e->link);
    table_remove(&r->sessions->endings_by_session, &e->by_session);
    buf_fini(&e->last);
    buf_fini(&e->next);
    lock_search_fini(&e->locks);
    free(e);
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

/* Lock delays apply unless the session's own client closed it. */
static bool ending_delays_locks(const struct ending *e)
{
    return e->expired || (e->asker.seq == 0 && e->asker.ack == REQUEST_CLOSE_FORCED);
}

static struct ending *ending_new(struct resolver *r, const struct asker *a, bool expired)
{
    struct ending *e = mem_zalloc(sizeof *e);

    e->asker = *a;
    e->expired = expired;
    e->nodes_max = CLOSE_NODES_MAX;
    list_init(&e->orphans);
    buf_put_bytes_raw(&e->last, session_teardown_path(&r->machine->ends, a->session));
    e->usage = session_usage(r, a->session);
    user_turns_push(turns_of(e), &r->sessions->endings, &e->link);
    table_add(&r->sessions->endings_by_session, &e->by_session, hash_u64(a->session, r->seed));
    return e;
}

/* The locks that were found go first. */
static int delete_nodes(struct resolver *r, struct ending *e, uint64_t nodes_max)
{
    const struct bytes locks = lock_search_found(&e->locks);
    const uint64_t id = e->asker.session;

    e->locks_next = 0;
    if (locks.len == 0) return session_close(&r->tx, id, ending_delays_locks(e), nodes_max, &e->next);
    e->locks_next = session_release(&r->tx, id, ending_delays_locks(e), nodes_max, locks);
    return ERR_PENDING;
}

/* A full budget of slow triggers takes most of 100 ms, so one turn does not run them twice. */
static bool has_spent_budget(const struct resolver *r, uint64_t fuel_before)
{
    return resolver_fuel(r) - fuel_before >= SCRIPT_FUEL_MAX ||
           quarantine_is_past(r->quarantine, DEADLINE_OF_REBUILDS);
}

/* The transaction at hand ends nodes_max nodes of it, or fewer if event functions that follow
 * cost too much: as session_close(). ERR_BUSY: discard it; a later turn tries fewer nodes. */
static int close_some(struct resolver *r, struct ending *e, uint64_t nodes_max)
{
    const enum script_cause cause = e->expired ? SCRIPT_EXPIRED : SCRIPT_CLOSED;
    const struct bytes user = usage_name(session_usage(r, e->asker.session));
    const uint64_t fuel = resolver_fuel(r), foreign_runs = r->foreign_runs;
    size_t heard = 0;
    int code;

    if (nodes_max > e->nodes_max) nodes_max = e->nodes_max;
    for (bool again = false;; again = true) {
        buf_clear(&e->next);
        buf_put_bytes_raw(&e->next, buf_bytes(&e->last));
        txn_begin_try(r, 0, UINT32_MAX);
        code = delete_nodes(r, e, nodes_max);
        CHECK(code == 0 || code == ERR_PENDING);
        heard = events_follow(r, cause, user, nodes_max > 1);
        e->is_hindered |= r->foreign_runs > foreign_runs && r->permissions.mode == ACCESS_CLOSED;
        if (heard == SIZE_MAX || nodes_max == 1 || is_put_off(r)) break;
        nodes_max = again || heard == 0 || heard >= nodes_max ? 1 : heard;
        e->nodes_max = nodes_max;
        if (has_spent_budget(r, fuel)) return ERR_BUSY;
    }
    txn_spend_ending(r);
    return code;
}

/* The result is not stored, so no limit on stored results can reject it. */
static int commit_last(struct resolver *r, const struct ending *e)
{
    buf_clear(&r->result);
    result_encode(&r->result, &(struct result){ .index = -1, .zxid = r->tx.zxid });
    return txn_commit(r, &e->asker, TXN_FINAL, buf_bytes(&r->result));
}

/* Of close_some(), which gave `code`. The last one answers whoever asked for it, and frees `e`.
 * A step that takes locks names no session, or replicas would take it for progress in path order. */
static void commit_some(struct resolver *r, struct ending *e, int code)
{
    const struct asker step = { .session = e->locks_next > 0 ? 0 : e->asker.session };
    const struct buf last = e->last;

    if (code == 0) {
        if (commit_last(r, e) != 0) return;
        session_uncount(r, e->usage, e->asker.session);
        ending_free(r, e);
        return;
    }
    if (txn_commit(r, &step, TXN_FINAL, (struct bytes){ 0 }) != 0) return;
    if (e->nodes_max < END_STEP_NODES_MAX) e->nodes_max += 1 + e->nodes_max / 8;
    e->locks.taken += e->locks_next;
    e->is_large = e->is_large || !bytes_equal(buf_bytes(&e->next), buf_bytes(&last));
    e->last = e->next;
    e->next = last;
}

static uint64_t results_of(struct resolver *r, uint64_t id)
{
    struct session s;

    CHECK(session_read(&r->pending.view, id, &s));
    return session_results_in(&r->pending.view, &s, s.last);
}

/* A single op drops all results of a session, on every replica. Uncounted, many such ends would
 * fit into one batch, and applying it would take longer than an election timeout. */
static void spend_on_drops(struct resolver *r, uint64_t id)
{
    const struct lane *lane = lane_find(r, id);

    r->fuel += (results_of(r, id) + (lane == NULL ? 0 : lane->calls_count)) * DROP_FUEL;
}

/* Builds the first transaction of an end, mostly the only one: as close_some(). When that is put
 * off the session lives on. So its calls are answered only once the end has been built without a
 * wait; their answers come before it, and it is built again. */
static int end_at_once(struct resolver *r, struct ending *e)
{
    const bool trying = r->trying;
    const uint64_t fuel = resolver_fuel(r);
    int code = close_some(r, e, CLOSE_NODES_MAX);

    if (is_put_off(r) || txn_put_off_for_recall(r)) return code;
    const bool is_costly = has_spent_budget(r, fuel);

    spend_on_drops(r, e->asker.session);
    if (lane_find(r, e->asker.session) == NULL) return code;
    lane_end(r, e->asker.session, NULL);
    if (is_costly) return ERR_BUSY;
    r->trying = false;
    code = close_some(r, e, CLOSE_NODES_MAX);
    r->trying = trying;
    return code;
}

/* `cancel` functions may need many turns, and may look for the call's ephemeral nodes. So the first
 * transaction only marks the session as over, and endings_go_on() does the rest. */
static int end_after_cancels(struct resolver *r, struct ending *e)
{
    spend_on_drops(r, e->asker.session);
    lane_end(r, e->asker.session, &e->orphans);
    txn_begin(r, 0, 1);
    session_mark_ended(&r->tx, e->asker.session);
    return ERR_PENDING;
}

/* Triggers may write elsewhere when end_at_once() builds the end again. The calls are answered by
 * then, so the session ends now, and only the deletion of its nodes waits. */
static int end_before_nodes(struct resolver *r, struct ending *e, uint64_t from_ms)
{
    buf_clear(&e->next);
    e->from_ms = from_ms;
    txn_begin(r, 0, 1);
    session_mark_ended(&r->tx, e->asker.session);
    return ERR_PENDING;
}

static bool needs_search_for_own_nodes(const struct ending *e)
{
    return e->is_hindered && list_empty(&e->orphans) && e->locks.kinds < LOCKS_AND_OWN_NODES;
}

/* The search for locks need not wait for a recall. */
static uint64_t recall_rest(const struct ending *e)
{
    return needs_search_for_own_nodes(e) ? 0 : AFTER_RECALL;
}

/* Another team's trigger or mirror can put off every attempt, and the user's own locks must not wait. */
static int end_without_waiting(struct resolver *r, struct ending *e)
{
    r->prefetches.wanted = r->io_budget.gave_way = r->awaits_recall = false;
    buf_clear(&e->next);
    return end_after_cancels(r, e);
}

static void end_begin(struct resolver *r, const struct asker *a, bool expired)
{
    struct ending *e = ending_new(r, a, expired);
    int code = lane_has_cancels(r, a->session) ? end_after_cancels(r, e) : end_at_once(r, e);
    const bool awaits_mirror = r->awaits_recall && r->permissions.mode == ACCESS_CLOSED;

    if (awaits_mirror || (is_put_off(r) && e->is_hindered)) code = end_without_waiting(r, e);
    if (is_put_off(r)) {
        ending_free(r, e);
        return;
    }
    if (txn_awaits_recall(r)) code = end_before_nodes(r, e, recall_rest(e));
    if (code == ERR_BUSY || !txn_fits(r, 0)) code = end_before_nodes(r, e, 0);
    expiry_remove(r->sessions->expiry, a->session);
    commit_some(r, e, code);
}

/* The end of a session that lives, for whoever asks. False: it is quarantined, and lives on. */
static bool lease_end(struct resolver *r, const struct asker *a, bool expired)
{
    char name[SESSION_NAME_BYTES];
    struct guarded_work work = end_work(r, a->session, name);

    if (background_enter(r, &work) != 0) return false;
    end_begin(r, a, expired);
    (void) background_leave(r, &work);
    return true;
}

static struct ending *ending_find(const struct resolver *r, uint64_t id)
{
    if (r->sessions->endings_by_session.count == 0) return NULL;
    struct table_link *at = table_chain(&r->sessions->endings_by_session, hash_u64(id, r->seed));

    for (; at != NULL; at = at->next) {
        struct ending *e = CONTAINER_OF(at, struct ending, by_session);

        if (e->asker.session == id) return e;
    }
    return NULL;
}

/* One that is over already, and has nodes still. Whoever closed it asks again when the leader has
 * changed meanwhile, and is to hear when all are gone. What is left goes as by a close, also when it
 * had expired: who closes knows that it is done. False: there is none, or somebody waits. */
static bool ending_join(struct resolver *r, const struct asker *a)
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
    return true;
}

void lease_close(struct resolver *r, const struct asker *a)
{
    struct session s;

    if (session_read(&r->pending.view, a->session, &s)) {
        if (!lease_end(r, a, false))
            txn_refuse_unstored(r, a, ERR_QUARANTINED, BYTES_LIT(QUARANTINE_WHY));
    } else if (!ending_join(r, a)) {
        txn_refuse_unstored(r, a, ERR_SESSION_EXPIRED, (struct bytes){ 0 });
    }
}

/* The next one whose turn it is; it moves to the end of the list, like those that rest. While
 * background work is suspended, only an end that somebody has asked for goes on. */
static struct ending *ending_next(struct resolver *r)
{
    for (size_t left = r->sessions->endings_by_session.count; left > 0; left--) {
        struct ending *e = LIST_FIRST(&r->sessions->endings, struct ending, link);

        user_turns_remove(turns_of(e), &r->sessions->endings, &e->link);
        user_turns_push(turns_of(e), &r->sessions->endings, &e->link);
        if (e->from_ms <= r->now_ms && (e->asker.origin != 0 || !resolver_is_suspended(r)) &&
            !pacing_pauses_ending(r, e->usage, ENDING_LATER))
            return e;
        if (e->step_has_waited) recalls_note_busy(r); /* no new lease before its turn */
        r->fuel++;
    }
    return NULL;
}

/* Every replica has as much to do for a step as the leader. So steps wait until those before them
 * are applied, and longer when that was late: servers that are behind get time for others. */
static bool endings_rest(struct resolver *r)
{
    struct pace *p = &r->sessions->endings_pace;

    if (p->zxid > r->machine->zxid) {
        const uint64_t late_ms = r->now_ms - p->began_ms;

        p->until_ms = r->now_ms + (late_ms < REST_MS_MAX ? 2 * late_ms : 2 * REST_MS_MAX);
    }
    return p->zxid > r->machine->zxid || r->now_ms < p->until_ms;
}

/* A `cancel` function may look for its call's nodes, so at first only held locks overtake it. */
static void search_locks_if_slow(struct ending *e)
{
    const bool cancels = !list_empty(&e->orphans);
    const enum lock_kinds kinds =
        cancels && e->cancels_fuel < CANCELS_PATIENCE_FUEL ? LOCKS_HELD : LOCKS_ALL;

    if (needs_search_for_own_nodes(e))
        lock_search_start(&e->locks, LOCKS_AND_OWN_NODES, e->asker.session, buf_bytes(&e->last));
    if (cancels ? e->cancels_fuel < CANCELS_FUEL_MAX : !e->is_large) return;
    if (e->locks.kinds < kinds && lock_search_found(&e->locks).len == 0)
        lock_search_start(&e->locks, kinds, e->asker.session, buf_bytes(&e->last));
}

static void cancel_next(struct resolver *r, struct ending *e)
{
    const uint64_t fuel = r->fuel;
    const bool waits = call_orphan_cancel(r, &e->orphans) == CANCEL_AWAITS_RECALL;

    if (waits) e->from_ms = AFTER_RECALL;
    /* Another team's function can need a further recall in each attempt. */
    if (waits && r->permissions.mode == ACCESS_CLOSED)
        e->cancels_fuel += e->cancel_has_waited ? CANCELS_PATIENCE_FUEL : CANCELS_FUEL_MAX;
    e->cancel_has_waited = waits;
    r->fuel += CANCEL_FUEL;
    e->cancels_fuel += r->fuel - fuel;
}

/* A turn without a transaction would look as if no work were left. */
static void commit_nothing(struct resolver *r)
{
    txn_begin(r, 0, 0);
    (void) txn_commit(r, &(struct asker){ 0 }, TXN_FINAL, (struct bytes){ 0 });
}

static void try_begin_end(struct resolver *r, uint64_t id)
{
    uint8_t room[KV_ID_KEY_BYTES];

    try_begin_due(r, DUE_SESSION_END, kv_id_key(room, 's', id));
}

/* False: it was put off. */
static bool delete_next(struct resolver *r, struct ending *e)
{
    try_begin_end(r, e->asker.session);
    const int code = close_some(r, e, END_STEP_NODES_MAX);

    if (try_end_due(r)) return false;
    const bool waits = txn_awaits_recall(r);

    recalls_after_turn(r, (struct writer_id){ .session = e->asker.session }, waits, waits);
    if (waits) {
        e->is_hindered |= e->step_has_waited && r->permissions.mode == ACCESS_CLOSED;
        e->step_has_waited = true;
        e->from_ms = recall_rest(e);
        return true;
    }
    if (code == ERR_BUSY) commit_nothing(r);
    else commit_some(r, e, code);
    r->sessions->endings_pace = (struct pace){ .zxid = r->zxid, .began_ms = r->now_ms };
    return true;
}

/* False: it was put off. `e` may be freed. */
static bool ending_step(struct resolver *r, struct ending *e)
{
    search_locks_if_slow(e);
    if (lock_search_found(&e->locks).len > 0) return delete_next(r, e);
    if (e->locks.is_running) lock_search_step(r, &e->locks, e->asker.session);
    else if (!list_empty(&e->orphans)) cancel_next(r, e);
    else return delete_next(r, e);
    return true;
}

/* Sessions that are due go first, but not twice in a row. */
static bool endings_yield(struct resolver *r)
{
    struct sessions *s = r->sessions;

    s->endings_have_yielded = !s->endings_have_yielded && expiry_first_due(s->expiry, r->now_ms) != 0;
    return s->endings_have_yielded;
}

void endings_go_on(struct resolver *r)
{
    char name[SESSION_NAME_BYTES];
    struct ending *e;
    bool goes_on = true;

    if (endings_rest(r) || !resolver_room(r) || endings_yield(r)) return;
    while (goes_on && resolver_room(r) && (e = ending_next(r)) != NULL) {
        struct guarded_work work = end_work(r, e->asker.session, name);
        const struct paced_work paced = pacing_of_ending(r, e->usage, ENDING_LATER);
        const uint64_t runs = r->runs;
        int code = background_enter(r, &work);

        if (code == 0) {
            goes_on = ending_step(r, e);
            code = background_leave(r, &work);
        }
        if (r->runs > runs) pacing_charge(r, &paced, 0);
        else pacing_count_unflushed(r, &paced);
        if (code != 0 && (e = ending_find(r, work.session)) != NULL)
            e->from_ms = r->now_ms + BACKGROUND_RETRY_MS;
        if (goes_on && resolver_room(r) && paced.user != NULL)
            user_turns_keep(&paced.user->endings, &r->sessions->endings);
    }
}

static void ending_resume(struct list *link)
{
    struct ending *e = CONTAINER_OF(link, struct ending, link);

    if (e->from_ms == AFTER_RECALL) e->from_ms = 0;
}

void endings_resume(struct resolver *r)
{
    LIST_EACH(at, &r->sessions->endings)
    {
        struct user_turns *turns = turns_of(CONTAINER_OF(at, struct ending, link));

        ending_resume(at);
        if (turns != NULL) LIST_EACH(later, &turns->backlog) ending_resume(later);
    }
}

void lease_ending_found(struct resolver *r, uint64_t id)
{
    if (ending_find(r, id) != NULL) return;
    ending_new(r, &(struct asker){ .session = id }, true)->from_ms = r->now_ms + CLOSE_AGAIN_MS;
}

void leases_clear(struct resolver *r)
{
    while (!list_empty(&r->sessions->endings)) {
        struct ending *e = LIST_FIRST(&r->sessions->endings, struct ending, link);

        while (!list_empty(&e->orphans)) call_orphan_drop(r, &e->orphans);
        ending_free(r, e);
    }
    r->sessions->endings_pace = (struct pace){ 0 };
    renewals_clear(r);
}

/* If it is put off, it is due again in the next tick, unless it is renewed; and it may have had a
 * mark. */
static void lease_expire(struct resolver *r, const struct asker *a, const struct user_usage *u)
{
    struct session s;

    try_begin_end(r, a->session);
    const bool skipped = !lease_end(r, a, true);
    const bool awaits_recall = r->awaits_recall;

    r->awaits_recall = false;
    if (!try_end_due(r) && !skipped && !awaits_recall) {
        r->sessions->expiries++;
        return;
    }
    const uint64_t later_ms = skipped ? BACKGROUND_RETRY_MS : 1;

    CHECK(session_read(&r->pending.view, a->session, &s));
    expiry_inherit(r->sessions->expiry, s.id, s.timeout_ms, r->now_ms + later_ms);
    *expiry_mark(r->sessions->expiry, s.id) = LEASE_MARKED;
    if (u != NULL) expiry_assign(r->sessions->expiry, s.id, u->link.hash);
}

/* A user yields when its sessions have used up a turn, so many cheap ones do not alternate with
 * another user's expensive ones. An end that takes several turns' fuel costs as many turns. */
void leases_expire_due(struct resolver *r)
{
    struct expiry *all = r->sessions->expiry;

    if (resolver_is_suspended(r)) return;
    while (resolver_room(r)) {
        const struct asker a = { .session = expiry_first_due(all, r->now_ms) };

        if (a.session == 0) return;
        if (expiry_skips_turn(all, r->now_ms)) continue;
        struct user_usage *u = session_usage(r, a.session);

        if (pacing_pauses_ending(r, u, ENDING_FIRST)) {
            expiry_yield(all, r->now_ms + 1, 0);
            continue;
        }
        const struct paced_work paced = pacing_of_ending(r, u, ENDING_FIRST);
        const uint64_t runs = r->runs, fuel = resolver_fuel(r);
        /* Plain nodes are not paced, because others may wait for the user's locks. */
        const bool has_many_results = results_of(r, a.session) * DROP_FUEL >= TURN_FUEL_MAX;

        expiry_remove(all, a.session);
        lease_expire(r, &a, u);
        if (r->runs > runs || has_many_results) pacing_charge(r, &paced, 0);
        else pacing_count_unflushed(r, &paced);
        if (!resolver_room(r)) expiry_yield(all, r->now_ms, (resolver_fuel(r) - fuel) / TURN_FUEL_MAX);
    }
}
