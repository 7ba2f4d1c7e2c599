#include "core/machine/resolver/txn/full_growth.h"

#include "core/machine/resolver/txn/shares.h"
#include "core/session/session.h"

enum { SMALL_DATA_BYTES = 4 << 10, SMALL_RESULTS_BYTES = 512 };

/* Only differences have a meaning. */
static uint64_t tree_bytes(const struct tree_tally *tally)
{
    return tally->bytes + tally->overhead_bytes;
}

static int64_t growth_of_tx(const struct resolver *r)
{
    return (int64_t) (tree_bytes(&r->tx.tally) - tree_bytes(&r->tally));
}

static uint64_t stored_bytes(struct resolver *r, const struct asker *a)
{
    struct session s;
    const bool has_results =
        a->session != 0 && session_read(&r->pending.view, a->session, &s);

    return tree_bytes(&r->tally) + (has_results ? s.result_bytes : 0);
}

struct full_growth full_growth_begin(struct resolver *r, const struct asker *a)
{
    return (struct full_growth){ a->session != 0 ? session_usage(r, a->session)
                                                 : principal_usage(r, a),
                                 stored_bytes(r, a) };
}

void full_growth_end(struct resolver *r, const struct asker *a, struct full_growth growth)
{
    const int64_t total = (int64_t) (growth.user->full_growth_bytes + stored_bytes(r, a) -
                                     growth.bytes_before);

    growth.user->full_growth_bytes = total > 0 ? (uint64_t) total : 0;
}

static bool results_stay_small(struct resolver *r, const struct asker *a,
                               size_t result_bytes)
{
    struct session s;

    if (a->seq == 0 || !session_read(&r->pending.view, a->session, &s) || !s.counted)
        return true;
    if (result_bytes == 0) return true; /* a rejected request must not block later ones */
    if (a->seq <= s.last && result_bytes <= SMALL_RESULTS_BYTES)
        return true; /* a wait ends */
    const uint64_t after = session_bytes_after(&r->pending.view, &s, a->seq, a->ack) +
                           session_result_cost(result_bytes);

    return after <= SMALL_RESULTS_BYTES || after <= s.result_bytes;
}

bool full_growth_allows(struct resolver *r, const struct asker *a, size_t result_bytes)
{
    const struct user_usage *u = principal_usage(r, a);

    if (u == NULL || u->full_growth_bytes < FULL_GROWTH_BYTES_MAX) return true;
    if (r->tx.tally.bytes > r->tally.bytes + SMALL_DATA_BYTES) return false;
    if (u->full_growth_bytes >= FULL_GROWTH_BYTES_CEILING && growth_of_tx(r) > 0)
        return false;
    return r->tx.tally.nodes < r->tally.nodes || results_stay_small(r, a, result_bytes);
}

uint64_t *full_growth_reserve(struct resolver *r)
{
    struct user_usage *u = r->tx.session == 0 ? NULL : session_usage(r, r->tx.session);

    return u == NULL ? &r->full_reserve_bytes : &u->full_reserve_bytes;
}

void full_growth_forget(struct resolver *r)
{
    r->full_reserve_bytes = 0;
    LIST_EACH(at, &r->usage.all)
    {
        struct user_usage *u = CONTAINER_OF(at, struct user_usage, member);

        u->full_growth_bytes = u->full_reserve_bytes = 0;
    }
}
