#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/machine/resolver/inside.h"
#include "core/machine/resolver/shares.h"
#include "core/session/session.h"

enum {
    /* So long a new leader gives a client that was closing its session to ask again, as its
     * server does by itself. Else what is left would end as if the session had expired, and
     * its locks would be held up. */
    CLOSE_AGAIN_MS = 500,
    REST_MS_MAX = 50,
};

#define AFTER_RECALL UINT64_MAX /* for ending.from_ms */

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
    expiry_add(r->expiry, part.id, timeout_ms, r->now_ms);
    session_count(r, part.id);
}

/* --- ends --- */

/* A session that is over, while some of its nodes are left. They go a part at a time, and those
 * of several such sessions in turns, so that a giant holds up nobody. A next leader finds it by
 * its cell, and goes on where it stands: session_teardown.h. */
struct ending {
    struct list link;
    struct asker asker; /* hears of the last part; its session is the one that ends */
    bool expired;
    uint64_t from_ms; /* it rests until then */
    struct buf last;  /* the path that went last */
    struct list orphans; /* calls whose `cancel` runs before any node goes */
    struct buf next;  /* ... once the transaction at hand is committed */
};

static void ending_free(struct ending *e)
{
    list_remove(&e->link);
    buf_fini(&e->last);
    buf_fini(&e->next);
    free(e);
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
    list_init(&e->orphans);
    buf_put_bytes_raw(&e->last, session_teardown_path(&r->machine->ends, a->session));
    list_push(&r->endings, &e->link);
    return e;
}

/* The transaction at hand ends nodes_max nodes of it, or fewer if event functions that follow
 * cost too much: as session_close(). */
static int close_some(struct resolver *r, struct ending *e, uint64_t nodes_max)
{
    const enum script_cause cause = e->expired ? SCRIPT_EXPIRED : SCRIPT_CLOSED;
    const struct bytes user = usage_name(session_usage(r, e->asker.session));
    size_t heard = 0;
    int code;

    for (bool again = false;; again = true) {
        buf_clear(&e->next);
        buf_put_bytes_raw(&e->next, buf_bytes(&e->last));
        txn_begin_try(r, 0, UINT32_MAX);
        code = session_close(&r->tx, e->asker.session, ending_delays_locks(e), nodes_max,
                             &e->next);
        CHECK(code == 0 || code == ERR_PENDING);
        heard = events_follow(r, cause, user);
        if (heard == SIZE_MAX || nodes_max == 1 || is_put_off(r)) break;
        nodes_max = again || heard == 0 ? 1 : heard;
    }
    txn_spend_ending(r);
    return code;
}

/* Of close_some(), which gave `code`. The last one answers whoever asked for it, and frees `e`. */
static void commit_some(struct resolver *r, struct ending *e, int code)
{
    const struct buf last = e->last;

    if (code == 0) {
        txn_answer(r, &e->asker, &(struct result){ .index = -1 });
        ending_free(e);
        return;
    }
    txn_commit(r, &(struct asker){ .session = e->asker.session }, TXN_FINAL, (struct bytes){ 0 });
    e->last = e->next;
    e->next = last;
}

/* A single op drops all results of a session, on every replica. Uncounted, many such ends would
 * fit into one batch, and applying it would take longer than an election timeout. */
static void spend_on_drops(struct resolver *r, uint64_t id)
{
    const struct lane *lane = lane_find(r, id);
    struct session s;

    CHECK(session_read(&r->pending.view, id, &s));
    r->fuel += (s.last - s.ack_high + (lane == NULL ? 0 : lane->calls_count)) * DROP_FUEL;
}

/* Builds the first transaction of an end, mostly the only one: as close_some(). When that is put
 * off the session lives on. So its calls are answered only once the end has been built without a
 * wait; their answers come before it, and it is built again. */
static int end_at_once(struct resolver *r, struct ending *e)
{
    const bool trying = r->trying;
    int code = close_some(r, e, CLOSE_NODES_MAX);

    if (is_put_off(r) || txn_put_off_for_recall(r)) return code;
    spend_on_drops(r, e->asker.session);
    if (lane_find(r, e->asker.session) == NULL) return code;
    lane_end(r, e->asker.session, NULL);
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
static int end_after_recall(struct resolver *r, struct ending *e)
{
    buf_clear(&e->next);
    e->from_ms = AFTER_RECALL;
    txn_begin(r, 0, 1);
    session_mark_ended(&r->tx, e->asker.session);
    return ERR_PENDING;
}

/* The end of a session that lives, for whoever asks. */
static void lease_end(struct resolver *r, const struct asker *a, bool expired)
{
    struct ending *e = ending_new(r, a, expired);
    int code = lane_has_cancels(r, a->session) ? end_after_cancels(r, e) : end_at_once(r, e);

    if (is_put_off(r)) {
        ending_free(e);
        return;
    }
    if (txn_awaits_recall(r)) code = end_after_recall(r, e);
    expiry_remove(r->expiry, a->session);
    session_uncount(r, a->session);
    commit_some(r, e, code);
}

static struct ending *ending_find(const struct resolver *r, uint64_t id)
{
    LIST_EACH(at, &r->endings)
    {
        struct ending *e = CONTAINER_OF(at, struct ending, link);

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
        lease_end(r, a, false);
    } else if (!ending_join(r, a)) {
        txn_refuse_unstored(r, a, ERR_SESSION_EXPIRED, (struct bytes){ 0 });
    }
}

static struct ending *ending_next(const struct resolver *r)
{
    LIST_EACH(at, &r->endings)
    {
        struct ending *e = CONTAINER_OF(at, struct ending, link);

        if (e->from_ms <= r->now_ms) return e;
    }
    return NULL;
}

/* Every replica has as much to do for a step as the leader. So steps wait until those before them
 * are applied, and longer when that was late: servers that are behind get time for others. */
static bool endings_rest(struct resolver *r)
{
    struct pace *p = &r->endings_pace;

    if (p->zxid > r->machine->zxid) {
        const uint64_t late_ms = r->now_ms - p->began_ms;

        p->until_ms = r->now_ms + (late_ms < REST_MS_MAX ? 2 * late_ms : 2 * REST_MS_MAX);
    }
    return p->zxid > r->machine->zxid || r->now_ms < p->until_ms;
}

static void endings_go_on(struct resolver *r)
{
    struct ending *e;

    if (endings_rest(r)) return;
    while (resolver_room(r) && (e = ending_next(r)) != NULL) {
        list_remove(&e->link);
        list_push(&r->endings, &e->link);
        if (!list_empty(&e->orphans)) {
            if (!call_orphan_end(r, &e->orphans, true)) e->from_ms = AFTER_RECALL;
            continue;
        }
        try_begin(r, r->due_tries);
        const int code = close_some(r, e, END_STEP_NODES_MAX);

        if (try_end_due(r)) return;
        if (txn_awaits_recall(r)) {
            e->from_ms = AFTER_RECALL;
            continue;
        }
        commit_some(r, e, code);
        r->endings_pace = (struct pace){ .zxid = r->zxid, .began_ms = r->now_ms };
    }
}

void endings_resume(struct resolver *r)
{
    LIST_EACH(at, &r->endings)
    {
        struct ending *e = CONTAINER_OF(at, struct ending, link);

        if (e->from_ms == AFTER_RECALL) e->from_ms = 0;
    }
}

void lease_ending_found(struct resolver *r, uint64_t id)
{
    if (ending_find(r, id) != NULL) return;
    ending_new(r, &(struct asker){ .session = id }, true)->from_ms = r->now_ms + CLOSE_AGAIN_MS;
}

void leases_clear(struct resolver *r)
{
    while (!list_empty(&r->endings)) {
        struct ending *e = LIST_FIRST(&r->endings, struct ending, link);

        while (!list_empty(&e->orphans)) (void) call_orphan_end(r, &e->orphans, false);
        ending_free(e);
    }
    r->endings_pace = (struct pace){ 0 };
    renewals_clear(r);
}

/* False: it was put off. It is due again behind those that are due now, unless it is renewed;
 * and it may have had a mark. */
static bool lease_expire(struct resolver *r, const struct asker *a)
{
    struct session s;

    try_begin(r, r->due_tries);
    lease_end(r, a, true);
    const bool awaits_recall = r->awaits_recall;

    r->awaits_recall = false; /* it holds up no other work, and is due again in the next tick */
    if (!try_end_due(r) && !awaits_recall) {
        r->expiries++;
        return true;
    }
    CHECK(session_read(&r->pending.view, a->session, &s));
    expiry_inherit(r->expiry, s.id, s.timeout_ms, r->now_ms + awaits_recall);
    *expiry_mark(r->expiry, s.id) = LEASE_MARKED;
    return awaits_recall;
}

/* Those that are due first: each is in the log as over before the next giant goes on. */
void leases_expire_due(struct resolver *r)
{
    renewals_tick(r);
    while (resolver_room(r)) {
        const struct asker a = { .session = expiry_take_due(r->expiry, r->now_ms) };

        if (a.session == 0) break;
        if (!lease_expire(r, &a)) break;
    }
    endings_go_on(r);
}
