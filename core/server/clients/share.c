#include "core/server/clients/share.h"

#include "core/tree/tx_meter.h"

void shares_next_turn(struct shares *all)
{
    *all = (struct shares){ .turn = all->turn + 1,
.heavy_turns = all->heavy_turns + (all->event_steps > EVENT_LIGHT_TURN_STEPS),
                            .due_ticket = all->waiting_ticket,
                            .is_repeating = all->is_repeating };
}

void shares_make_room(struct shares *all)
{
    if (!all->has_made_room && all->spent > SHARE_TURN_COST - SHARE_USER_COST)
        all->spent = SHARE_TURN_COST - SHARE_USER_COST;
    all->has_made_room = true;
}

uint32_t share_spend(struct shares *all, struct share *one, size_t bytes)
{
    const uint32_t cost = 1 + (uint32_t) (bytes / SHARE_UNIT_BYTES);

    if (one->turn != all->turn) *one = (struct share){ .turn = all->turn };
    one->spent += cost;
    all->spent += cost;
    return cost;
}

void share_of_user_spend(struct shares *all, struct share *user, uint32_t cost)
{
    if (user->turn != all->turn) *user = (struct share){ .turn = all->turn };
    const uint32_t left = SHARE_USER_COST - user->spent;
    const uint32_t counted = cost < left ? cost : left;

    user->spent += counted;
    all->spent -= cost - counted;
}

bool share_of_user_is_over(const struct shares *all, const struct share *user)
{
    return user->turn == all->turn && user->spent >= SHARE_USER_COST;
}

bool share_of_user_is_modest(const struct shares *all, const struct share *user)
{
    return (user->turn != all->turn || user->spent < SHARE_MODEST_COST) &&
           all->spent < 2 * SHARE_TURN_COST;
}

void share_overdraw(const struct shares *all, struct share *overdraft, uint32_t cost)
{
    if (overdraft->turn != all->turn) *overdraft = (struct share){ .turn = all->turn };
    overdraft->spent += cost;
}

/* A connection that no longer asks is not due in the next turn, so it delays the others by one turn only. */
bool share_large_must_wait(struct shares *all, uint64_t *ticket)
{
    if (*ticket == 0) *ticket = all->turn + 1;
    if (all->large_bytes < SHARE_LARGE_TURN_BYTES && (all->due_ticket == 0 || *ticket <= all->due_ticket))
        return false;
    if (all->waiting_ticket == 0 || *ticket < all->waiting_ticket) all->waiting_ticket = *ticket;
    return true;
}

void share_large_spend(struct shares *all, uint64_t *ticket, size_t bytes)
{
    all->large_bytes += bytes;
    *ticket = 0;
}

bool share_is_over(const struct shares *all, const struct share *one)
{
    return one->turn == all->turn && one->spent >= SHARE_SLICE_COST;
}

bool shares_are_over(const struct shares *all, bool last)
{
    return all->spent >= (last ? SHARE_TURN_COST / 2 : SHARE_TURN_COST);
}

void event_pool_refill(struct event_pool *p, uint64_t turn, bool contended)
{
    const int64_t refill = (int64_t) (turn - p->turn) * EVENT_POOL_REFILL_STEPS;

    p->size = EVENT_POOL_STEPS;
    if (p->used > p->size) p->used = p->size;
    p->used = contended && p->used > refill ? p->used - refill : 0;
    p->turn = turn;
    p->is_contended = contended;
    p->unbilled = 0;
}

/* A turn with few events is overdue because of other work, which must not make watches lag. */
static int64_t event_steps_left(struct shares *all, bool is_overdue)
{
    enum { OVERDUE_USED = EVENT_ALL_POOLS_STEPS - EVENT_OVERDUE_STEPS };

    if (is_overdue && all->event_steps >= EVENT_POOL_STEPS_MIN && all->event_steps < OVERDUE_USED)
        all->event_steps = OVERDUE_USED;
    return EVENT_ALL_POOLS_STEPS - (int64_t) all->event_steps;
}

void event_pool_shrink(struct event_pool *p, struct shares *all, bool is_overdue)
{
    enum { COST_MAX = TX_COST_MAX / 2, SHRINK_MAX = EVENT_POOL_STEPS - EVENT_POOL_STEPS_MIN };
    const uint64_t cost = !is_overdue && all->applied_cost < COST_MAX ? all->applied_cost : COST_MAX;
    const int64_t left = event_steps_left(all, is_overdue);
    int64_t size = EVENT_POOL_STEPS - (int64_t) (cost * SHRINK_MAX / COST_MAX);

    if (size > left) size = left;
    if (size < p->used) size = p->used; /* a debt would stop the free events too */
    if (size < p->size) p->size = size;
}

void event_pool_charge(struct event_pool *p, struct share *one, uint64_t steps)
{
    one->spent += (uint32_t) steps;
    p->used += (int64_t) steps;
    p->unbilled += steps;
}

bool event_pool_take(struct event_pool *p, struct share *one, uint64_t steps, uint64_t free_steps)
{
    if (one->turn != p->turn) *one = (struct share){ .turn = p->turn };
    const uint64_t total = one->spent + steps;
    const int64_t left = p->size - p->used;

    if (total <= free_steps && left > -EVENT_POOL_DEBT_STEPS) {
        one->spent = (uint32_t) total;
        return true;
    }
    if (2 * (int64_t) total > left) return false;
    event_pool_charge(p, one, steps);
    return true;
}

uint64_t share_of(uint64_t max, uint64_t used, uint64_t min)
{
    const uint64_t part = used < max ? (max - used) / SHARE_PART : 0;

    return part > min ? part : min;
}
