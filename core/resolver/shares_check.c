/* shares_check.c -- verifies the ledger of users by counting everything again. For tests. */
#include "core/base/check.h"
#include "core/resolver/inside.h"
#include "core/resolver/sessions/session_counts.h"
#include "core/resolver/txn/shares.h"
#include "core/session/session.h"

static void recount_one(struct user_ledger *fresh, const struct user_usage *old,
                        size_t bytes)
{
    struct user_usage *u = user_ledger_entry(fresh, usage_name(old));

    if (u == NULL) return;
    u->used[SHARE_WAITING_CALLS]++;
    u->used[SHARE_WAITING_BYTES] += bytes;
}

static void recount_lane(const struct lane *lane, struct user_ledger *fresh)
{
    LIST_EACH(at, &lane->calls)
    {
        const struct parked_call *c = CONTAINER_OF(at, struct parked_call, by_lane);

        recount_one(fresh, c->usage, c->account == c->usage ? c->charged : c->request.len);
    }
    LIST_EACH(at, &lane->helds)
    {
        const struct held_request *h = CONTAINER_OF(at, struct held_request, by_lane);

        recount_one(fresh, h->usage, h->request.len);
    }
}

static void recount(struct resolver *r, struct user_ledger *fresh)
{
    for (uint64_t id = 0; session_next(&r->pending.view, &id);) {
        const struct user_usage *u = session_usage(r, id);

        if (u != NULL && session_counted(r, id))
            user_ledger_entry(fresh, usage_name(u))->used[SHARE_SESSIONS]++;
    }
    LIST_EACH(at, &r->calls->lanes_all)
    recount_lane(CONTAINER_OF(at, struct lane, by_all), fresh);
}

void shares_check(struct resolver *r)
{
    struct user_ledger fresh;

    if (!r->started) return;
    user_ledger_init(&fresh, sizeof(struct user_usage));
    recount(r, &fresh);
    LIST_EACH(at, &r->ledgers.usage.all)
    {
        const struct user_usage *u = CONTAINER_OF(at, struct user_usage, member);
        const uint64_t *counted = user_ledger_entry(&fresh, usage_name(u))->used;

        CHECK(u->used[SHARE_SESSIONS] == counted[SHARE_SESSIONS]);
        CHECK(u->used[SHARE_WAITING_CALLS] == counted[SHARE_WAITING_CALLS]);
        CHECK(u->used[SHARE_WAITING_BYTES] == counted[SHARE_WAITING_BYTES]);
    }
    user_ledger_clear(&fresh);
}
