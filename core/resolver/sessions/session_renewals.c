/* session_renewals.c -- maintains session deadlines: their initial values at a new
 * leader, their renewal, and the markers that report idle sessions to the next leader
 * (idle_sessions.h). */
#include "core/base/check.h"
#include "core/resolver/sessions/session_counts.h"
#include "core/resolver/sessions/sessions.h"
#include "core/session/session.h"

enum { LEASES_STEP = 1000 }; /* sessions that a new leader loads per iteration */

struct mark_due {
    uint64_t session, since_ms;
};

/* --- idle markers --- */

static void commit_mark(struct resolver *r, uint64_t session, uint64_t tag)
{
    txn_begin(r, 0, 0);
    txn_commit(r, &(struct asker){ .session = session, .tag = tag }, TXN_FINAL,
               (struct bytes){ 0 });
}

static void lift(struct resolver *r, uint64_t session, enum lease_mark *mark)
{
    commit_mark(r, session, 0);
    *mark = LEASE_HEARD;
    r->sessions->renewals.lifted_zxid = r->zxid;
}

/* Removes the last element of an array. Returns false if the array is empty. */
static bool pop(struct buf *all, void *one, size_t size)
{
    if (all->len == 0) {
        buf_fini(all);
        return false;
    }
    all->len -= size;
    memcpy(one, all->ptr + all->len, size);
    return true;
}

/* Writes the queued idle markers (idle_sessions.h), but discards them while the disks are
 * nearly full. On a full disk, the write that clears a marker could fail, and the remaining
 * marker could make a live session expire. */
static void mark_due(struct resolver *r)
{
    struct mark_due due;

    while (resolver_room(r) && pop(&r->sessions->renewals.to_mark, &due, sizeof due)) {
        enum lease_mark *mark = expiry_mark(r->sessions->expiry, due.session);

        if (mark == NULL || *mark != LEASE_UNHEARD || r->full) continue;
        commit_mark(r, due.session, due.since_ms + 1);
        *mark = LEASE_MARKED;
    }
}

void resolver_lift_marks(struct resolver *r)
{
    uint64_t session;

    while (resolver_room(r) &&
           pop(&r->sessions->renewals.to_lift, &session, sizeof session)) {
        enum lease_mark *mark = expiry_mark(r->sessions->expiry, session);

        if (mark != NULL && *mark == LEASE_LIFTING) lift(r, session, mark);
    }
}

bool resolver_lifts_marks(const struct resolver *r)
{
    return r->sessions->renewals.to_lift.len > 0;
}

/* A session's ID is the zxid that opened it. A follower may apply that before this server does. */
bool resolver_session_is_gone(struct resolver *r, uint64_t session)
{
    struct session s;

    if (session > r->zxid) return true;
    return session <= r->machine->zxid &&
           !session_read(&r->machine->applied->view, session, &s);
}

/* --- a new leader --- */

/* Sets the deadline of a session inherited from the previous leader. Also queues an idle
 * marker (idle_sessions.h) if leaders are changing quickly: the previous term was shorter
 * than the session timeout, or the session is already marked. */
static void inherit(struct resolver *r, const struct session *s)
{
    struct renewals *n = &r->sessions->renewals;
    struct mark_due due = { s->id, r->clock.ms };
    const bool marked = idle_sessions_since(&n->before, s->id, &due.since_ms);
    const uint64_t silent_ms = r->clock.ms - due.since_ms;

    CHECK(due.since_ms <= r->clock.ms);
    if (expiry_mark(r->sessions->expiry, s->id) != NULL)
        return; /* the session was opened or renewed in this term */
    expiry_inherit(r->sessions->expiry, s->id, s->timeout_ms,
                   r->now_ms + (silent_ms < s->timeout_ms ? s->timeout_ms - silent_ms : 0));
    if (marked ||
        (n->before.saw_reign && r->clock.base_ms - n->before.reign_ms < s->timeout_ms)) {
        buf_put(&n->to_mark, &due, sizeof due);
    }
}

/* Loads the next few sessions on a new leader. Each deadline is counted from the time of
 * loading, so a session loses no time by being loaded late. */
void renewals_load_some(struct resolver *r)
{
    enum { READS_US_MAX = 20000 };
    const struct io_budget io_budget = io_budget_of(&r->pending.view, 0);
    struct renewals *n = &r->sessions->renewals;
    struct session s;

    for (int i = 0; i < LEASES_STEP && !n->loaded && !io_budget_is_exhausted(&io_budget) &&
                    io_budget_cost_us(&io_budget) < READS_US_MAX;
         i++) {
        const enum kv_step step = session_next_step(&r->pending.view, &n->at);

        if (step == KV_PAUSED) return;
        if (step == KV_NONE) {
            n->loaded = true;
            idle_sessions_fini(&n->before);
            return;
        }
        if (session_read(&r->pending.view, n->at, &s)) inherit(r, &s);
        else ending_found(r, n->at);
        session_count(r, n->at);
    }
}

void renewals_start(struct resolver *r)
{
    idle_sessions_move(&r->machine->idle_sessions, &r->sessions->renewals.before);
    renewals_load_some(r);
}

static void renewals_step(struct resolver *r, struct work_item *w)
{
    const struct renewals *n = &r->sessions->renewals;

    renewals_load_some(r);
    mark_due(r);
    if (n->to_mark.len > 0) work_continue(r, w);
}

void renewals_poll(struct resolver *r)
{
    struct renewals *n = &r->sessions->renewals;

    if (!n->loaded || n->to_mark.len > 0) work_add(r, &n->work, NULL, WORK_SYSTEM);
}

void renewals_init(struct renewals *n)
{
    *n = (struct renewals){ 0 };
    idle_sessions_init(&n->before);
    work_init(&n->work, renewals_step);
}

void renewals_clear(struct resolver *r)
{
    idle_sessions_fini(&r->sessions->renewals.before);
    buf_fini(&r->sessions->renewals.to_mark);
    buf_fini(&r->sessions->renewals.to_lift);
    work_remove(&r->sessions->renewals.work);
    renewals_init(&r->sessions->renewals);
    expiry_clear(r->sessions->expiry);
}

/* --- renewals --- */

/* Renews the session and returns its marker state, or NULL if the session has ended or is being
 * closed. */
static enum lease_mark *renew(struct resolver *r, uint64_t id, uint64_t now_ms)
{
    enum lease_mark *mark = expiry_renew(r->sessions->expiry, id, now_ms);
    struct session s;

    if (mark == NULL && r->started && !r->sessions->renewals.loaded &&
        session_read(&r->pending.view, id, &s)) {
        expiry_add(r->sessions->expiry, id, s.timeout_ms, now_ms);
        mark = expiry_mark(r->sessions->expiry, id);
    }
    if (mark != NULL && *mark == LEASE_UNHEARD) *mark = LEASE_HEARD;
    return mark;
}

void renewal_by_request(struct resolver *r, uint64_t session)
{
    enum lease_mark *mark = renew(r, session, r->now_ms);

    if (mark != NULL && *mark != LEASE_HEARD) lift(r, session, mark); /* invariant N1 */
}

bool resolver_renew(struct resolver *r, uint64_t session, uint64_t now_ms)
{
    enum lease_mark *mark = renew(r, session, now_ms);

    if (mark == NULL) return false;
    if (*mark == LEASE_MARKED) {
        *mark = LEASE_LIFTING;
        buf_put(&r->sessions->renewals.to_lift, &session, sizeof session);
    }
    return *mark == LEASE_HEARD &&
           r->sessions->renewals.lifted_zxid <= r->machine->zxid; /* invariant N1 */
}
