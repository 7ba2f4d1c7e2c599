#include "core/resolver/sessions/session_counts.h"

#include "core/base/check.h"
#include "core/resolver/txn/shares.h"

bool session_counted(const struct resolver *r, uint64_t id)
{
    return r->sessions->renewals.loaded || id <= r->sessions->renewals.at;
}

void session_count(struct resolver *r, uint64_t id)
{
    struct user_usage *u = session_usage(r, id);

    if (u != NULL && session_counted(r, id)) u->used[SHARE_SESSIONS]++;
}

void session_uncount(struct resolver *r, struct user_usage *u, uint64_t id)
{
    if (u == NULL || !session_counted(r, id)) return;
    CHECK(u->used[SHARE_SESSIONS] > 0); /* U1 */
    u->used[SHARE_SESSIONS]--;
}

bool sessions_await_count(struct resolver *r)
{
    while (!r->sessions->renewals.loaded && !r->attempt.is_active) renewals_load_some(r);
    if (!r->sessions->renewals.loaded) r->attempt.io_budget.gave_way = true;
    return r->sessions->renewals.loaded;
}
