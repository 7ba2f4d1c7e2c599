/* uses_numbers.c -- what clients add to a recipe that keeps it (sums, ids, versions, what
 * is done before a latch), what they are told of it, and whether it may be so: U8 to U10.
 */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/rpc/rpc.h"
#include "tests/sim/clients/client.h"
#include "tests/sim/world/world.h"

enum {
    AT_ONCE_MAX = 3, /* what one call adds */
    QUARTER = 25,    /* of 100 members */
};

static void begin_latch_item(struct uses *u, struct use_item *i)
{
    i->latch = u->latch;
    i->creates = !u->latch_ready;
    if (!i->creates) u->latches[u->latch].asked++;
    i->floor = u->latches[u->latch].told;
}

uint32_t uses_new_item(struct client *c)
{
    struct world *w = c->world;
    struct uses *u = &w->shared->uses;
    struct use_item *i = &u->items[u->items_count];

    if (u->items_count == USE_ITEMS_MAX) broken(w, "no more items can be noted");
    i->count = 1;
    i->floor = u->highest;
    if (w->options.use == USE_COUNTER || w->options.use == USE_ID) {
        i->count += (uint32_t)draw(w, AT_ONCE_MAX);
    }
    if (w->options.use == USE_SEMAPHORE) i->count = 2 + (uint32_t)draw(w, SEMAPHORE_LIMIT);
    if (w->options.use == USE_ROLLOUT) i->count = (uint32_t)draw(w, ROLLOUT_MEMBERS);
    if (w->options.use == USE_CONFIG) i->follows = chance(w, 500);
    if (w->options.use == USE_LATCH) begin_latch_item(u, i);
    return u->items_count++;
}

void uses_draw_wish(struct client *c)
{
    struct world *w = c->world;
    const uint64_t highest = w->shared->uses.highest;

    if (w->options.use == USE_REGISTRY) c->use.item = (uint32_t)draw(w, MEMBERS);
    if (w->options.use == USE_ROLLOUT) {
        c->use.item = uses_new_item(c);
        c->use.floor = highest;
        w->shared->uses.items[c->use.item].count = QUARTER * (uint32_t)draw(w, 5);
    }
    if (w->options.use == USE_COUNTER) c->use.after = highest + draw(w, AT_ONCE_MAX);
    if (w->options.use == USE_CONFIG) {
        const uint64_t behind = draw(w, 2 * VERSIONS_KEPT);

        c->use.after = behind > highest ? 0 : highest - behind;
    }
}

/* --- a latch: U9 --- */

static void latch_stands(struct client *c, uint32_t latch, uint64_t left)
{
    struct uses *u = &c->world->shared->uses;
    const uint32_t asked = u->latches[latch].asked;

    if (left + asked < LATCH_COUNT) {
        broken(c->world,
               "client %u is told that %" PRIu64 " of %u are left at latch %u, and "
               "only %u were ever counted",
               c->id, left, LATCH_COUNT, latch, asked);
    }
    if (latch != u->latch) return;
    u->latch_ready = left > 0;
    if (left > 0) return;
    if (++u->latch == USE_LATCHES_MAX) broken(c->world, "no more latches can be noted");
}

static void counted_down(struct client *c, const struct use_item *i, uint64_t left)
{
    struct uses *u = &c->world->shared->uses;
    const uint64_t done = i->floor + !i->creates;

    if (left > 0 && left + done > LATCH_COUNT) {
        broken(c->world,
               "client %u is told that %" PRIu64 " of %u are left at latch %u, after "
               "%" PRIu64 " were done",
               c->id, left, LATCH_COUNT, i->latch, done);
    }
    u->latches[i->latch].told += !i->creates;
    latch_stands(c, i->latch, left);
}

/* --- versions: U10 --- */

static void version_is(struct client *c, uint32_t item, uint64_t version)
{
    struct use_item *i = &c->world->shared->uses.items[item];

    if (i->refused || (i->last != 0 && i->last != version)) {
        broken(c->world,
               "client %u is told that version %" PRIu64 " has value %u, which %s", c->id,
               version, item, i->refused ? "was refused" : "another one has");
    }
    i->last = version;
}

static void watched(struct client *c, const msgpack_object *value)
{
    const uint64_t version = rpc_uint(rpc_member(value, "version"), 0);
    const uint64_t after = c->use.after;
    const struct bytes data = rpc_bytes(rpc_member(value, "data"));
    const bool skipped = rpc_member(value, "skipped") != NULL;

    if (skipped ? version <= after + VERSIONS_KEPT : version != after + 1) {
        broken(c->world, "client %u has version %" PRIu64 " and is told %" PRIu64 " next%s",
               c->id, after, version, skipped ? ", as if those between were gone" : "");
    }
    version_is(c, use_number(data), version);
}

/* --- what they are told --- */

static void last_is(struct client *c, uint32_t item, uint64_t last)
{
    struct uses *u = &c->world->shared->uses;

    version_is(c, item, last);
    if (last > u->highest) u->highest = last;
}

void uses_added(struct client *c, uint32_t item, const msgpack_object *value, uint64_t zxid)
{
    struct use_item *i = &c->world->shared->uses.items[item];

    i->added = true;
    i->zxid = zxid;
    switch (c->world->options.use) {
    case USE_COUNTER:
        last_is(c, item, rpc_uint(rpc_member(value, "value"), 0));
        return;
    case USE_ID:
        last_is(c, item, rpc_uint(rpc_member(value, "last"), 0));
        if (rpc_uint(rpc_member(value, "first"), 0) + i->count == i->last + 1) return;
        broken(c->world, "client %u asked for %u ids and got others", c->id, i->count);
    case USE_LATCH:
        counted_down(c, i, rpc_uint(rpc_member(value, "left"), 0));
        return;
    case USE_CONFIG:
        last_is(c, item, rpc_uint(rpc_member(value, "version"), 0));
        if (!i->follows || i->last == i->floor + 1) return;
        broken(c->world,
               "client %u wrote after version %" PRIu64 ", and that is version "
               "%" PRIu64,
               c->id, i->floor, i->last);
    case USE_ROLLOUT:
        uses_saw_value(c, i->count, value, zxid);
        return;
    case USE_REGISTRY:
        uses_listed(c, value, zxid);
        return;
    default:
        return;
    }
}

bool uses_awaited(struct client *c, const msgpack_object *value)
{
    switch (c->world->options.use) {
    case USE_COUNTER:
        if (rpc_uint(rpc_member(value, "value"), 0) >= c->use.after) return true;
        broken(c->world, "client %u waited for %" PRIu64 " and is told less", c->id,
               c->use.after);
    case USE_LATCH:
        latch_stands(c, c->use.latch, rpc_uint(rpc_member(value, "left"), LATCH_COUNT));
        return true;
    case USE_CONFIG:
        watched(c, value);
        return true;
    default:
        return false;
    }
}

/* --- the end: U8 --- */

static int by_zxid(const void *a, const void *b)
{
    const struct use_item *x = a, *y = b;

    return (x->zxid > y->zxid) - (x->zxid < y->zxid);
}

/* Those that were not told sort to the front. */
void uses_check_rows(struct world *w)
{
    struct uses *u = &w->shared->uses;
    const uint32_t kind = w->options.use;
    uint64_t before = 0, missing = 0, lost = 0;

    if (kind != USE_COUNTER && kind != USE_ID && kind != USE_CONFIG) return;
    qsort(u->items, u->items_count, sizeof u->items[0], by_zxid);
    for (uint32_t i = 0; i < u->items_count; i++) {
        const struct use_item *one = &u->items[i];

        if (!one->added) {
            lost += one->refused ? 0 : one->count;
            continue;
        }
        if (one->last < before + one->count) {
            broken(w, "the %s gave %u up to %" PRIu64 " when it had given %" PRIu64,
                   use_name(kind), one->count, one->last, before);
        }
        missing += one->last - one->count - before;
        before = one->last;
    }
    if (missing <= lost) return;
    broken(w,
           "of %" PRIu64 " of the %s %" PRIu64 " were given to nobody, and clients that "
           "died asked for %" PRIu64,
           before, use_name(kind), missing, lost);
}
