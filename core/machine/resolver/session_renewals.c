/* session_renewals.c -- maintains session deadlines: their initial values at a new
 * leader, their renewal, and the markers that report idle sessions to the next leader
 * (idle_sessions.h). */
#include "core/base/check.h"
#include "core/machine/resolver/inside.h"
#include "core/machine/resolver/shares.h"
#include "core/session/session.h"

enum { LEASES_STEP = 1000 }; /* sessions that a new leader looks at in one turn */

struct mark_due {
    uint64_t session, since_ms;
};

/* --- marks --- */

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
    r->renewals.lifted_zxid = r->zxid;
}

/* Takes the last of an array; false: it is empty. */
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

/* Disks that are nearly full may not take what lifts a mark, and sessions must outlive
 * that. */
static void mark_due(struct resolver *r)
{
    struct mark_due due;

    while (resolver_room(r) && pop(&r->renewals.to_mark, &due, sizeof due)) {
        enum lease_mark *mark = expiry_mark(r->expiry, due.session);

        if (mark == NULL || *mark != LEASE_UNHEARD || r->full) continue;
        commit_mark(r, due.session, due.since_ms + 1);
        *mark = LEASE_MARKED;
    }
}

void resolver_lift_marks(struct resolver *r)
{
    uint64_t session;

    while (resolver_room(r) && pop(&r->renewals.to_lift, &session, sizeof session)) {
        enum lease_mark *mark = expiry_mark(r->expiry, session);

        if (mark != NULL && *mark == LEASE_LIFTING) lift(r, session, mark);
    }
}

bool resolver_lifts_marks(const struct resolver *r)
{
    return r->renewals.to_lift.len > 0;
}

/* --- a new leader --- */

/* After a reign that lasted for its whole timeout a session is not marked: most leaders
 * change once, and cost no write then. The clock is that of the newest batch, never ahead
 * of the service's. */
static void inherit(struct resolver *r, const struct session *s)
{
    struct renewals *n = &r->renewals;
    struct mark_due due = { s->id, r->clock_ms };
    const bool marked = idle_sessions_since(&n->before, s->id, &due.since_ms);
    const uint64_t silent_ms = r->clock_ms - due.since_ms;

    CHECK(due.since_ms <= r->clock_ms);
    if (expiry_mark(r->expiry, s->id) != NULL)
        return; /* it was opened, or heard from, since */
    expiry_inherit(r->expiry, s->id, s->timeout_ms,
                   r->now_ms + (silent_ms < s->timeout_ms ? s->timeout_ms - silent_ms : 0));
    if (marked ||
        (n->before.saw_reign && r->clock_base_ms - n->before.reign_ms < s->timeout_ms)) {
        buf_put(&n->to_mark, &due, sizeof due);
    }
}

/* A session that is met later counts from then on: it never gets less than it was promised.
 */
void renewals_load_some(struct resolver *r)
{
    const struct io_budget io_budget = io_budget_of(&r->pending.view, 0);
    struct renewals *n = &r->renewals;
    struct session s;

    for (int i = 0; i < LEASES_STEP && !n->loaded && !io_budget_is_exhausted(&io_budget);
         i++) {
        if (!session_next(&r->pending.view, &n->at)) {
            n->loaded = true;
            idle_sessions_fini(&n->before);
        } else if (session_read(&r->pending.view, n->at, &s)) {
            inherit(r, &s);
            session_count(r, s.id);
        } else {
            lease_ending_found(r, n->at);
        }
    }
}

void renewals_start(struct resolver *r)
{
    idle_sessions_move(&r->machine->idle_sessions, &r->renewals.before);
    renewals_load_some(r);
}

void renewals_tick(struct resolver *r)
{
    renewals_load_some(r);
    mark_due(r);
}

void renewals_clear(struct resolver *r)
{
    idle_sessions_fini(&r->renewals.before);
    buf_fini(&r->renewals.to_mark);
    buf_fini(&r->renewals.to_lift);
    r->renewals = (struct renewals){ 0 };
    idle_sessions_init(&r->renewals.before);
    expiry_clear(r->expiry);
}

/* --- renewals --- */

/* Its mark; NULL: it is over, or its end is resolved. */
static enum lease_mark *renew(struct resolver *r, uint64_t id, uint64_t now_ms)
{
    enum lease_mark *mark = expiry_renew(r->expiry, id, now_ms);
    struct session s;

    if (mark == NULL && r->started && !r->renewals.loaded &&
        session_read(&r->pending.view, id, &s)) {
        expiry_add(r->expiry, id, s.timeout_ms, now_ms);
        mark = expiry_mark(r->expiry, id);
    }
    if (mark != NULL && *mark == LEASE_UNHEARD) *mark = LEASE_HEARD;
    return mark;
}

void renewal_by_request(struct resolver *r, uint64_t session)
{
    enum lease_mark *mark = renew(r, session, r->now_ms);

    if (mark != NULL && *mark != LEASE_HEARD) lift(r, session, mark); /* N1 */
}

bool resolver_renew(struct resolver *r, uint64_t session, uint64_t now_ms)
{
    enum lease_mark *mark = renew(r, session, now_ms);

    if (mark == NULL) return false;
    if (*mark == LEASE_MARKED) {
        *mark = LEASE_LIFTING;
        buf_put(&r->renewals.to_lift, &session, sizeof session);
    }
    return *mark == LEASE_HEARD && r->renewals.lifted_zxid <= r->machine->zxid; /* N1 */
}
