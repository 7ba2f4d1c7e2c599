/* The leader's ledger of what each user holds in the whole cluster. It lives in memory
 * only. A new leader counts the sessions again while it takes them over (renewals.c), and
 * counts waiting calls as their servers resend them. */
#include "core/machine/inside.h"
#include "core/session/session.h"

static bool shares_apply(const struct resolver *r)
{
    return r->shares != NULL && r->rights.mode == ACCESS_CLOSED;
}

struct user_usage *asker_usage(struct resolver *r, const struct asker *a)
{
    if (!shares_apply(r)) return NULL;
    return user_ledger_entry(&r->usage,
                             rights_limited_user(&r->rights, r->tally.access_zxid, a->by));
}

struct user_usage *session_usage(struct resolver *r, uint64_t session)
{
    if (!shares_apply(r)) return NULL;
    return user_ledger_entry(&r->usage, session_user(&r->pending.view, session));
}
