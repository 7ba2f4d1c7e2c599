#include "core/server/clients/meter.h"

#include "core/access/user_pace.h"

enum {
    ORDINARY_STEPS = 4, /* of a delivery, which WATCH_DELIVERY_STEPS has paid for */
    FIRST_STEPS =
        24, /* likewise while the pool is nearly full, so that one change reaches everyone */
    FEW_FREE_STEPS = 64,     /* of a connection whose user must leave the rest to others */
    BEHIND_FREE_STEPS = 24,  /* of a connection while the server is behind its peers */
    SMALL_TASK_STEPS = 1024, /* that each user may take in any case */
    BILL_US = 1000, /* less work for events in an iteration does not make a user active */
    /* Deliveries to thousands of connections miss the processor's caches, which no step counts. */
    POOL_CPU_MS_MAX = 225,
    SHARED_CPU_MS_MAX =
        70,            /* the overdue events and their writes must end within 100 ms too */
    LONG_CPU_MS = 150, /* then many watches earn no free events, and can be evicted */
    POOLS_BYTES_MAX = 48 << 20, /* of several users' events; touching new memory is slow */
};

static uint32_t events_cpu_ms(const struct service *s)
{
    return meter_cpu_ms(&s->meter) - s->meter.events_began_cpu_ms;
}

static bool is_overdue(const struct event_pool *pool, const struct service *s)
{
    const uint32_t ms = events_cpu_ms(s);

    if (!pool->is_contended && s->shares.event_users == 1) return ms >= POOL_CPU_MS_MAX;
    return ms >= SHARED_CPU_MS_MAX ||
           (s->shares.event_users > 1 && s->shares.event_bytes >= POOLS_BYTES_MAX);
}

static struct event_pool *pool_of(struct conn *c)
{
    struct service *s = c->service;
    struct user_load *u = c->load.user;
    struct event_pool *pool = u == NULL ? &s->meter.common : &u->events;

    if (pool->turn != s->shares.turn) {
        if (s->user_shares.is_behind)
            pool->turn += s->shares.heavy_turns - pool->heavy_turns;
        pool->heavy_turns = s->shares.heavy_turns;
        event_pool_refill(pool, s->shares.turn,
                          u != NULL &&
                              pace_is_limited(&s->user_shares, &u->usage, s->loads.now_ms));
        if (u != NULL && s->shares.event_users++ == 0)
            s->meter.events_began_cpu_ms = meter_cpu_ms(&s->meter);
    }
    return pool;
}

static void bill(struct conn *c, struct event_pool *pool)
{
    struct service *s = c->service;
    struct user_load *u = c->load.user;

    if (u == NULL || pool->unbilled < BILL_US * SHARE_UNIT_BYTES) return;
    pace_charge(&s->user_shares, &u->usage, &u->usage.pace,
                pool->unbilled / SHARE_UNIT_BYTES, s->loads.now_ms);
    pool->unbilled = 0;
}

static int64_t steps_left_for_all(const struct conn *c)
{
    return EVENT_ALL_POOLS_STEPS - (int64_t) c->service->shares.event_steps;
}

/* Idle watches earn free steps too, and encoding those events is charged only afterwards. Without
 * this, the debts of many users would add up, and one user's would leave nothing for the others. */
static uint64_t free_steps_max(const struct conn *c, const struct event_pool *pool)
{
    const int64_t left = steps_left_for_all(c);

    if (c->load.user == NULL) return UINT64_MAX;
    if (pool->used < left && pool->is_contended && c->service->user_shares.is_behind)
        return BEHIND_FREE_STEPS;
    if (pool->used < left)
        return events_cpu_ms(c->service) < LONG_CPU_MS ? UINT64_MAX : FEW_FREE_STEPS;
    return left > EVENT_OVERDUE_STEPS / 2 || pool->used < SMALL_TASK_STEPS ? FEW_FREE_STEPS
                                                                           : 0;
}

/* Even one event can be expensive, for example with a large ACL. */
static uint64_t task_steps_max(const struct conn *c)
{
    if (c->load.user == NULL) return METER_EVENTS_STEPS;
    const int64_t half = (steps_left_for_all(c) - c->load.user->events.used) / 2;

    if (half > METER_EVENTS_STEPS) return METER_EVENTS_STEPS;
    return half > SMALL_TASK_STEPS ? (uint64_t) half : SMALL_TASK_STEPS;
}

bool meter_afford(struct conn *c, uint64_t steps, size_t watches)
{
    struct event_pool *pool = pool_of(c);

    event_pool_shrink(pool, &c->service->shares,
                      c->load.user != NULL && is_overdue(pool, c->service));
    /* The events of several watches must be merged. */
    const uint64_t delivery_steps = (watches > 1 ? 2u : 1u) * WATCH_DELIVERY_STEPS;
    const uint64_t earned = 2 * (watches + delivery_steps), most = free_steps_max(c, pool);
    const uint64_t free_steps = earned < most ? earned : most;
    const int64_t used = pool->used;

    if (!event_pool_take(pool, &c->event_share, steps + delivery_steps, free_steps))
        return false;
    c->service->shares.event_steps += (uint64_t) (pool->used - used);
    bill(c, pool);
    return true;
}

bool meter_may_visit(struct conn *c, uint32_t visits)
{
    enum { USER_VISITS = 16000, ALL_VISITS = 250000 };
    enum { LATE_USER_VISITS = 250, LATE_CPU_MS = 200 }; /* many users' visits add up */
    struct service *s = c->service;
    struct share *own = &pool_of(c)->visits;
    const uint32_t ms = events_cpu_ms(s);

    share_overdraw(&s->shares, own, visits);
    share_overdraw(&s->shares, &s->meter.visits, visits);
    return c->load.user == NULL || s->meter.visits.spent <= ALL_VISITS ||
           ms < LONG_CPU_MS ||
           own->spent <= (ms < LATE_CPU_MS ? USER_VISITS : LATE_USER_VISITS);
}

void meter_events_begin(struct conn *c, size_t room)
{
    c->service->meter.steps = 0;
    c->service->meter.steps_max = task_steps_max(c);
    c->service->meter.queued_max = out_queued(&c->out) + room;
}

void meter_events_end(struct conn *c, size_t bytes)
{
    const uint64_t steps = c->service->meter.steps + bytes / WATCH_STEP_BYTES;

    if (steps <= ORDINARY_STEPS) return;
    struct event_pool *pool = pool_of(c);
    const uint64_t paid = pool->used < EVENT_POOL_STEPS_MIN ? FIRST_STEPS : ORDINARY_STEPS;

    if (steps <= paid) return;
    event_pool_charge(pool, &c->event_share, steps - paid);
    c->service->shares.event_steps += steps - paid;
    c->service->shares.event_bytes += bytes;
    bill(c, pool);
}
