#include "core/resolver/txn/shares.h"

#include "core/access/owner.h"
#include "core/session/session.h"

void leader_ledgers_init(struct leader_ledgers *l)
{
    user_ledger_init(&l->usage, sizeof(struct leader_user));
    user_ledger_init(&l->foreign_usage, sizeof(struct leader_user));
}

void leader_ledgers_clear(struct leader_ledgers *l)
{
    user_ledger_clear(&l->usage);
    user_ledger_clear(&l->foreign_usage);
}

static bool shares_apply(const struct resolver *r)
{
    return r->shares != NULL && r->permissions.mode == ACCESS_CLOSED;
}

struct user_usage *principal_usage(struct resolver *r, const struct asker *a)
{
    if (!shares_apply(r)) return NULL;
    return user_ledger_entry(
        &r->ledgers.usage,
        permissions_limited_user(&r->permissions, r->tally.access_zxid, a->by));
}

struct user_usage *session_usage(struct resolver *r, uint64_t session)
{
    if (!shares_apply(r)) return NULL;
    return user_ledger_entry(&r->ledgers.usage, session_user(&r->pending.view, session));
}

struct user_usage *owner_usage(struct resolver *r, struct bytes recipe)
{
    struct recipe_owner owner;

    if (!shares_apply(r) || !owner_read(&r->pending.view, recipe, &owner)) return NULL;
    return user_ledger_entry(&r->ledgers.usage, bytes_str(owner.name));
}

struct user_usage *call_account(struct resolver *r, struct user_usage *u,
                                struct bytes recipe)
{
    const struct user_usage *owner = u == NULL ? NULL : owner_usage(r, recipe);

    return owner == NULL || owner == u
               ? u
               : user_ledger_entry(&r->ledgers.foreign_usage, usage_name(u));
}

struct bytes usage_name(const struct user_usage *u)
{
    return bytes_str(u == NULL ? "" : u->name);
}
