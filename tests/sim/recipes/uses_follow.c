/* uses_follow.c -- clients that follow what others do, and wait for the next change: who
 * leads, who the members are, what is rolled out. U13, in the order of the zxids. */
#include <stdlib.h>

#include "core/rpc/rpc.h"
#include "tests/sim/checks/checks.h"
#include "tests/sim/clients/client.h"
#include "tests/sim/world/world.h"

void uses_note(struct client *c, struct use_sight sight)
{
    struct uses *u = &c->world->shared->uses;

    if (u->sights_count == USE_ITEMS_MAX) broken(c->world, "no more sights can be noted");
    u->sights[u->sights_count++] = sight;
}

void uses_note_change(struct client *c, uint64_t zxid)
{
    uses_note(c, (struct use_sight){ .kind = SIGHT_CHANGE, .zxid = zxid });
}

bool uses_follow(struct client *c)
{
    enum { PATIENCE_MS_MAX = 1000 };
    struct world *w = c->world;
    const struct uses *u = &w->shared->uses;

    if (!use_follows(w->options.use) || chance(w, 700)) return false;
    c->use.follows = true;
    if (w->options.use == USE_ROLLOUT) c->use.item = (uint32_t)draw(w, ROLLOUT_MEMBERS);
    c->use.after = u->known[c->use.item].after;
    c->use.floor = u->known[c->use.item].zxid;
    c->use.timeout_ms = 1 + draw(w, PATIENCE_MS_MAX);
    return true;
}

/* --- what they are told --- */

/* Who certainly leads was elected before, or after this was said. */
static void judge_leader(struct client *c, uint64_t token, uint64_t zxid)
{
    struct world *w = c->world;

    for (uint32_t i = 0; i < w->options.clients; i++) {
        const struct client *other = &w->clients[i];

        if (!uses_holds(other) || other->use.token > zxid || other->use.token == token)
            continue;
        broken(w,
               "client %u is told that token %" PRIu64
               " leads, and client %u does by %" PRIu64,
               c->id, token, other->id, other->use.token);
    }
}

void uses_knows(struct client *c, uint32_t member, uint64_t after, uint64_t zxid)
{
    struct uses *u = &c->world->shared->uses;

    if (zxid <= u->known[member].zxid) return;
    u->known[member].after = after;
    u->known[member].zxid = zxid;
}

void uses_followed(struct client *c, const msgpack_object *value, uint64_t zxid)
{
    const uint64_t after = rpc_uint(rpc_member(value, "after"), 0);

    switch (c->world->options.use) {
    case USE_ELECTION:
        judge_leader(c, rpc_uint(rpc_member(value, "token"), 0), zxid);
        uses_knows(c, 0, after, after);
        return;
    case USE_REGISTRY:
        uses_listed(c, value, zxid);
        return;
    case USE_ROLLOUT:
        uses_saw_value(c, c->use.item, value, zxid);
        return;
    default:
        return;
    }
}

/* Who knows of no leader waits for one: who led before is no news. */
void uses_followed_in_vain(struct client *c, uint64_t zxid)
{
    const struct use *u = &c->use;

    if (c->world->options.use == USE_ELECTION && u->after == 0) return;
    uses_note(
        c, (struct use_sight){
               .kind = SIGHT_NOTHING, .member = u->item, .after = u->floor, .zxid = zxid });
}

/* --- the end --- */

/* A woken call can miss the turn of the change, for example on a cold disk, and its timeout also
 * applies while it is queued. It then runs within the next few ticks. */
bool uses_missed(struct world *w, const struct use_sight *one, uint64_t news)
{
    enum { QUEUED_MS_MAX = 3 * TICK_MS };

    return news > one->after &&
           checks_clock_ms(w, news) + QUEUED_MS_MAX < checks_clock_ms(w, one->zxid);
}

void uses_left_waiting(struct world *w, const struct use_sight *one, uint64_t news)
{
    broken(w,
           "a client that knew of zxid %" PRIu64 " waited for news of the %s up to %" PRIu64
           ", and was not told of %" PRIu64,
           one->after, use_name(w->options.use), one->zxid, news);
}

static int by_zxid(const void *a, const void *b)
{
    const struct use_sight *x = a, *y = b;

    return (x->zxid > y->zxid) - (x->zxid < y->zxid);
}

void uses_sort_sights(struct uses *u)
{
    qsort(u->sights, u->sights_count, sizeof u->sights[0], by_zxid);
}

/* A rollout that was stopped was no news: uses_rollout.c judges its start. */
static void check_timeout(struct world *w, uint32_t at)
{
    const struct use_sight *all = w->shared->uses.sights, *one = &all[at];

    while (at-- > 0 && all[at].zxid > one->after) {
        if (all[at].kind != SIGHT_CHANGE && all[at].kind != SIGHT_FINISH) continue;
        if (uses_missed(w, one, all[at].zxid)) uses_left_waiting(w, one, all[at].zxid);
    }
}

void uses_check_followed(struct world *w)
{
    struct uses *u = &w->shared->uses;

    uses_sort_sights(u);
    for (uint32_t i = 0; i < u->sights_count; i++) {
        if (u->sights[i].kind == SIGHT_NOTHING) check_timeout(w, i);
    }
}
