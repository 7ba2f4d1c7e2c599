/* shares.c -- the leader's ledger of what each user holds in the whole cluster.
 *
 * It exists only in memory. A new leader recounts the sessions while it takes them over
 * (session_renewals.c), and counts waiting calls as their servers resend them. */
#include "core/machine/resolver/shares.h"

#include "core/base/check.h"
#include "core/session/session.h"

static bool shares_apply(const struct resolver *r)
{
    return r->shares != NULL && r->permissions.mode == ACCESS_CLOSED;
}

struct user_usage *principal_usage(struct resolver *r, const struct asker *a)
{
    if (!shares_apply(r)) return NULL;
    return user_ledger_entry(
        &r->usage, permissions_limited_user(&r->permissions, r->tally.access_zxid, a->by));
}

struct user_usage *session_usage(struct resolver *r, uint64_t session)
{
    if (!shares_apply(r)) return NULL;
    return user_ledger_entry(&r->usage, session_user(&r->pending.view, session));
}

struct bytes usage_name(const struct user_usage *u)
{
    return bytes_str(u == NULL ? "" : u->name);
}

/* --- sessions --- */

bool session_counted(const struct resolver *r, uint64_t id)
{
    return r->renewals.loaded || id <= r->renewals.at;
}

void session_count(struct resolver *r, uint64_t id)
{
    struct user_usage *u = session_usage(r, id);

    if (u != NULL && session_counted(r, id)) u->used[SHARE_SESSIONS]++;
}

void session_uncount(struct resolver *r, uint64_t id)
{
    struct user_usage *u = session_usage(r, id);

    if (u == NULL || !session_counted(r, id)) return;
    CHECK(u->used[SHARE_SESSIONS] > 0); /* U1 */
    u->used[SHARE_SESSIONS]--;
}

bool sessions_await_count(struct resolver *r)
{
    while (!r->renewals.loaded && !r->trying) renewals_load_some(r);
    if (!r->renewals.loaded) r->io_budget.gave_way = true;
    return r->renewals.loaded;
}

/* --- waiting calls and held requests --- */

bool waiting_admit(struct resolver *r, const struct user_usage *u, struct bytes request,
                   char why[SHARE_WHY_MAX])
{
    return share_admit(r->shares, u, SHARE_WAITING_CALLS, 1, why) &&
           share_admit(r->shares, u, SHARE_WAITING_BYTES, request.len, why);
}

void waiting_count(struct user_usage *u, struct bytes request)
{
    if (u == NULL) return;
    u->used[SHARE_WAITING_CALLS]++;
    u->used[SHARE_WAITING_BYTES] += request.len;
}

void waiting_uncount(struct user_usage *u, struct bytes request)
{
    if (u == NULL) return;
    CHECK(u->used[SHARE_WAITING_CALLS] > 0); /* U2 */
    u->used[SHARE_WAITING_CALLS]--;
    u->used[SHARE_WAITING_BYTES] -= request.len;
}

/* --- woken calls --- */

void ready_push(struct resolver *r, struct parked_call *c)
{
    struct user_usage *u = c->usage;

    if (u != NULL && u->queued == USER_READY_CALLS_MAX) {
        list_push(&u->backlog, &c->by_ready);
        return;
    }
    list_push(&r->ready, &c->by_ready);
    c->is_queued = u != NULL;
    if (c->is_queued) u->queued++;
}

void ready_remove(struct resolver *r, struct parked_call *c)
{
    struct user_usage *u = c->usage;

    list_remove(&c->by_ready);
    if (!c->is_queued) return;
    c->is_queued = false;
    u->queued--;
    if (list_empty(&u->backlog)) return;
    struct parked_call *next = LIST_FIRST(&u->backlog, struct parked_call, by_ready);

    list_remove(&next->by_ready);
    ready_push(r, next);
}

/* --- invariants --- */

static void recount_lane(const struct lane *lane, struct user_ledger *fresh)
{
    LIST_EACH(at, &lane->calls)
    {
        const struct parked_call *c = CONTAINER_OF(at, struct parked_call, by_lane);

        waiting_count(user_ledger_entry(fresh, usage_name(c->usage)), c->request);
    }
    LIST_EACH(at, &lane->helds)
    {
        const struct held_request *h = CONTAINER_OF(at, struct held_request, by_lane);

        waiting_count(user_ledger_entry(fresh, usage_name(h->usage)), h->request);
    }
}

static void recount(struct resolver *r, struct user_ledger *fresh)
{
    struct session s;

    for (uint64_t id = 0; session_next(&r->pending.view, &id);) {
        const struct user_usage *u = session_usage(r, id);

        if (u != NULL && session_counted(r, id) && session_read(&r->pending.view, id, &s))
            user_ledger_entry(fresh, usage_name(u))->used[SHARE_SESSIONS]++;
    }
    LIST_EACH(at, &r->lanes_all) recount_lane(CONTAINER_OF(at, struct lane, by_all), fresh);
}

void shares_check(struct resolver *r)
{
    struct user_ledger fresh;

    if (!r->started) return;
    user_ledger_init(&fresh, sizeof(struct user_usage));
    recount(r, &fresh);
    LIST_EACH(at, &r->usage.all)
    {
        const struct user_usage *u = CONTAINER_OF(at, struct user_usage, member);
        const uint64_t *counted = user_ledger_entry(&fresh, usage_name(u))->used;

        CHECK(u->used[SHARE_SESSIONS] == counted[SHARE_SESSIONS]);
        CHECK(u->used[SHARE_WAITING_CALLS] == counted[SHARE_WAITING_CALLS]);
        CHECK(u->used[SHARE_WAITING_BYTES] == counted[SHARE_WAITING_BYTES]);
    }
    user_ledger_clear(&fresh);
}
