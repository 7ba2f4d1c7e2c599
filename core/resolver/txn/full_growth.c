#include "core/resolver/txn/full_growth.h"

#include "core/resolver/txn/shares.h"
#include "core/session/session.h"

enum { SMALL_DATA_BYTES = 4 << 10, SMALL_RESULTS_BYTES = 512, UNCOUNTED_RESULTS_MAX = 4 };

static uint64_t stored_bytes(struct resolver *r, const struct asker *a)
{
    struct session s;
    const bool has_results =
        a->session != 0 && session_read(&r->pending.view, a->session, &s);

    return r->tally.bytes + (has_results ? s.result_bytes : 0);
}

struct full_growth full_growth_begin(struct resolver *r, const struct asker *a)
{
    return (struct full_growth){ a->session != 0 ? session_usage(r, a->session)
                                                 : principal_usage(r, a),
                                 stored_bytes(r, a) };
}

/* A session from below level 3 does not know the size of what it drops, so it gets no credit. */
static uint64_t uncounted_bytes(struct resolver *r, const struct asker *a,
                                size_t result_bytes)
{
    struct session s;

    return a->seq != 0 && session_read(&r->pending.view, a->session, &s) && !s.counted
               ? session_result_cost(result_bytes)
               : 0;
}

void full_growth_end(struct resolver *r, const struct asker *a, struct full_growth growth,
                     size_t result_bytes)
{
    const uint64_t after = growth.user->full.stored_bytes + stored_bytes(r, a) +
                           uncounted_bytes(r, a, result_bytes);

    growth.user->full.stored_bytes =
        after > growth.bytes_before ? after - growth.bytes_before : 0;
}

static bool results_stay_small(struct resolver *r, const struct asker *a,
                               size_t result_bytes)
{
    struct session s;

    if (a->seq == 0 || !session_read(&r->pending.view, a->session, &s)) return true;
    if (result_bytes == 0) return true; /* a rejected request must not block later ones */
    if (a->seq <= s.last && result_bytes <= SMALL_RESULTS_BYTES)
        return true; /* a wait ends */
    if (!s.counted) {
        const uint64_t kept = s.last > a->ack ? s.last - a->ack : 0;

        return result_bytes <= SMALL_RESULTS_BYTES && kept <= UNCOUNTED_RESULTS_MAX;
    }
    const uint64_t after = session_bytes_after(&r->pending.view, &s, a->seq, a->ack) +
                           session_result_cost(result_bytes);

    return after <= SMALL_RESULTS_BYTES || after <= s.result_bytes;
}

bool full_growth_allows(struct resolver *r, const struct asker *a, size_t result_bytes)
{
    const struct user_usage *u = principal_usage(r, a);

    if (u == NULL || u->full.stored_bytes < FULL_GROWTH_BYTES_MAX) return true;
    if (r->tx.tally.bytes > r->tally.bytes + SMALL_DATA_BYTES) return false;
    return r->tx.tally.nodes < r->tally.nodes || results_stay_small(r, a, result_bytes);
}

static struct full_account *payer_account(struct resolver *r)
{
    return r->payer == NULL ? &r->unpaid_full : &r->payer->full;
}

void full_growth_begin_tx(struct resolver *r)
{
    struct full_account *account = payer_account(r);

    /* Nobody is credited for what expires, so an account can overstate its part. */
    if (account->tree_bytes > r->full_tree_bytes) account->tree_bytes = r->full_tree_bytes;
    r->tx.reserve_bytes = account->reserve_bytes;
    r->tx.is_overdrawn =
        r->payer != NULL && account->tree_bytes >= FULL_OVERDRAFT_BYTES_MAX;
}

static void add_growth(uint64_t *total, const struct tree_tally *before,
                       const struct tree_tally *after)
{
    const int64_t sum = (int64_t) (*total + after->bytes + after->overhead_bytes -
                                   before->bytes - before->overhead_bytes);

    *total = sum > 0 ? (uint64_t) sum : 0;
}

void full_growth_commit_tx(struct resolver *r)
{
    struct full_account *account = payer_account(r);

    if (r->tx.reserve_bytes > account->reserve_bytes)
        account->reserve_bytes = r->tx.reserve_bytes;
    add_growth(&account->tree_bytes, &r->tally, &r->tx.tally);
    add_growth(&r->full_tree_bytes, &r->tally, &r->tx.tally);
}

static void clear_accounts(struct user_ledger *ledger)
{
    LIST_EACH(at, &ledger->all)
    CONTAINER_OF(at, struct user_usage, member)->full = (struct full_account){ 0 };
}

void full_growth_forget(struct resolver *r)
{
    clear_accounts(&r->usage);
    clear_accounts(&r->foreign_usage);
    r->unpaid_full = (struct full_account){ 0 };
    r->full_tree_bytes = 0;
}
