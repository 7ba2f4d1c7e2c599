#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/resolver/sessions/session_counts.h"
#include "core/resolver/sessions/sessions.h"
#include "core/resolver/txn/shares.h"
#include "core/session/lease.h"
#include "core/session/session.h"

static void dispatch_first(struct resolver *r, struct work_item *w);

struct sessions *sessions_new(void)
{
    struct sessions *s = mem_zalloc(sizeof *s);

    s->expiry = expiry_new();
    renewals_init(&s->renewals);
    work_init(&s->dispatch, dispatch_first);
    list_init(&s->due);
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

bool session_is_admitted(struct resolver *r, const struct asker *a)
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
    const uint64_t bound_ms = q->timeout_ms <= UINT32_MAX ? q->timeout_ms - q->timeout_ms % LEASE_BOUND_UNIT_MS : 0;
    const uint64_t timeout_ms = clamp_timeout(q->timeout_ms - bound_ms);
    struct result result = { .index = -1, .parts_count = 1 };
    struct result_part part = { 0 };
    int code;

    if (!session_is_admitted(r, a)) return;
    txn_begin(r, 0, 1);
    part.id = r->tx.zxid;
    code = session_open(&r->tx, bound_ms + timeout_ms, q->secret);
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

void lease_close(struct resolver *r, const struct asker *a)
{
    struct session s;

    if (session_read(&r->pending.view, a->session, &s)) {
        if (!ending_begin(r, a, false))
            txn_refuse_unstored(r, a, ERR_QUARANTINED, BYTES_LIT(QUARANTINE_WHY));
    } else if (!ending_join(r, a)) {
        txn_refuse_unstored(r, a, ERR_SESSION_EXPIRED, (struct bytes){ 0 });
    }
}

/* --- expiry --- */

/* A session that waits for its user's turn to expire. Until then, a renewal still saves it. */
struct due_session {
    struct work_item work;
    struct list link;
    uint64_t id;
    uint32_t tries; /* that were put off */
};

static void due_free(struct due_session *d)
{
    work_remove(&d->work);
    list_remove(&d->link);
    free(d);
}

static void retry_later(struct resolver *r, uint64_t id)
{
    struct session s;

    CHECK(session_read(&r->pending.view, id, &s));
    expiry_remove(r->sessions->expiry, id);
    expiry_inherit(r->sessions->expiry, id, s.timeout_ms, r->now_ms + BACKGROUND_RETRY_MS);
    *expiry_mark(r->sessions->expiry, id) = LEASE_MARKED; /* it may have had a mark */
}

/* False: it was put off. */
static bool try_expire(struct resolver *r, struct due_session *d)
{
    try_begin(r, d->tries++);
    const bool has_begun = ending_begin(r, &(struct asker){ .session = d->id }, true);
    const bool awaits_recall = r->attempt.awaits_recall;

    if (try_end(r)) {
        expiry_set_aside(r->sessions->expiry, d->id);
        work_put_off(r, &d->work, awaits_recall);
        return false;
    }
    if (has_begun) r->sessions->expiries++;
    else retry_later(r, d->id);
    return true;
}

static void expire(struct resolver *r, struct work_item *w)
{
    struct due_session *d = CONTAINER_OF(w, struct due_session, work);
    const uint64_t left_ms = lease_left_ms(r, d->id);

    if (left_ms > 0) expiry_reset(r->sessions->expiry, d->id, r->now_ms + left_ms);
    const bool is_due = expiry_confirm(r->sessions->expiry, d->id, r->now_ms);

    if (!is_due || resolver_is_suspended(r) || try_expire(r, d)) due_free(d);
}

static void dispatch_first(struct resolver *r, struct work_item *w)
{
    const uint64_t id = expiry_first_due(r->sessions->expiry, r->now_ms);

    if (id == 0 || resolver_is_suspended(r)) return;
    struct due_session *d = mem_alloc(sizeof *d);

    *d = (struct due_session){ .id = id };
    list_push(&r->sessions->due, &d->link);
    work_init(&d->work, expire);
    work_add(r, &d->work, session_usage(r, id), WORK_SESSION_EXPIRY);
    expiry_set_aside(r->sessions->expiry, id);
    work_continue(r, w);
}

void leases_poll(struct resolver *r)
{
    if (expiry_first_due(r->sessions->expiry, r->now_ms) != 0)
        work_add(r, &r->sessions->dispatch, NULL, WORK_SYSTEM);
}

void leases_clear(struct resolver *r)
{
    work_remove(&r->sessions->dispatch);
    while (!list_empty(&r->sessions->due))
        due_free(LIST_FIRST(&r->sessions->due, struct due_session, link));
    endings_clear(r);
    renewals_clear(r);
}
