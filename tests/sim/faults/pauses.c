/* pauses.c -- what happens to a server that is paused is kept aside until it wakes. */
#include <stdlib.h>

#include "core/base/check.h"
#include "tests/sim/faults/pauses.h"
#include "tests/sim/world/world.h"

void node_freeze(struct server *n)
{
    trace(n->world, "node %u is paused", n->id);
    n->frozen = true;
    n->frozen_us = n->world->now_us;
}

/* A pause near STALL_MS is a short one by a clock that runs slow. */
static void note_sleep(struct server *n)
{
    const uint64_t now_us = n->world->now_us;

    if (now_us - n->frozen_us < 1100 * (uint64_t)STALL_MS) return;
    n->sleeps[n->sleeps_next++ % SLEEPS] = (struct sleep){ n->frozen_us, now_us };
}

void node_leads(struct server *n)
{
    if (n->world->latest_leader != n->id) memset(n->sleeps, 0, sizeof n->sleeps);
    n->world->latest_leader = n->id;
}

uint64_t node_slept_us(const struct server *n, uint64_t since_us)
{
    uint64_t sum = 0;

    for (uint32_t i = 0; i < SLEEPS; i++) {
        const struct sleep *s = &n->sleeps[i];

        if (s->until_us <= since_us) continue;
        sum += s->until_us - (s->from_us > since_us ? s->from_us : since_us);
    }
    return sum;
}

void node_thaw(struct server *n)
{
    if (!n->frozen) return;
    trace(n->world, "node %u runs again", n->id);
    n->frozen = false;
    note_sleep(n);
    for (size_t i = 0; i < n->deferred_count; i++) {
        world_at(n->world, rng_below(&n->world->rng, 3000), n->deferred[i].run,
                 n->deferred[i].ctx);
    }
    n->deferred_count = 0;
}

bool node_defers(struct server *n, happen_fn run, void *ctx)
{
    if (!n->frozen && n->up && n->world->now_us < n->work.until_us) {
        world_at(n->world, n->work.until_us - n->world->now_us, run, ctx);
        return true;
    }
    if (!n->frozen) return false;
    if (n->deferred_count == n->deferred_cap) {
        n->deferred_cap = n->deferred_cap == 0 ? 64 : 2 * n->deferred_cap;
        n->deferred = mem_grow(n->deferred, n->deferred_cap * sizeof *n->deferred);
    }
    n->deferred[n->deferred_count++] = (struct deferred){ run, ctx };
    return true;
}
