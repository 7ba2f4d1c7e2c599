#include "core/server/clients/meter.h"

#include "core/access/user_pace.h"

enum {
    ORDINARY_STEPS = 4, /* of a delivery, which WATCH_DELIVERY_STEPS has paid for */
    FIRST_STEPS =
        24, /* likewise while the pool is nearly full, so that one change reaches everyone */
    BILL_US = 1000, /* less work for events in an iteration does not make a user active */
    /* Deliveries to thousands of connections miss the processor's caches, which no step counts. */
    POOL_CPU_MS_MAX = 225,
};

static bool is_overdue(const struct event_pool *pool, const struct meter *m)
{
    return meter_cpu_ms(m) - m->events_began_cpu_ms >=
           POOL_CPU_MS_MAX / (pool->is_contended ? 3u : 1u);
}

static struct event_pool *pool_of(struct conn *c)
{
    struct service *s = c->service;
    struct user_load *u = c->load.user;
    struct event_pool *pool = u == NULL ? &s->meter.common : &u->events;

    if (pool->turn != s->shares.turn) {
        event_pool_refill(pool, s->shares.turn,
                          u != NULL &&
                              pace_is_limited(&s->user_shares, &u->usage, s->loads.now_ms));
        if (!s->shares.has_events) s->meter.events_began_cpu_ms = meter_cpu_ms(&s->meter);
        s->shares.has_events = true;
    }
    event_pool_shrink(pool, &s->shares, u != NULL && is_overdue(pool, &s->meter));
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

bool meter_afford(struct conn *c, uint64_t steps, size_t watches)
{
    struct event_pool *pool = pool_of(c);
    /* The events of several watches must be merged. */
    const uint64_t delivery_steps = (watches > 1 ? 2u : 1u) * WATCH_DELIVERY_STEPS;
    const uint64_t free_steps = 2 * (watches + delivery_steps);
    const int64_t used = pool->used;

    if (!event_pool_take(pool, &c->event_share, steps + delivery_steps, free_steps))
        return false;
    c->service->shares.event_steps += (uint64_t) (pool->used - used);
    bill(c, pool);
    return true;
}

void meter_events_begin(struct conn *c, size_t room)
{
    c->service->meter.steps = 0;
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
    bill(c, pool);
}
