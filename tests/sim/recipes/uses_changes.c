/* uses_changes.c -- what clients ask of something while they hold it, and what they are
 * told. */
#include <stdio.h>

#include "core/rpc/rpc.h"
#include "tests/sim/clients/client.h"
#include "tests/sim/world/world.h"

enum { UPGRADE_MS_MAX = 1000 };

static void draw_change(struct client *c)
{
    struct world *w = c->world;
    struct use *u = &c->use;

    switch (w->options.use) {
    case USE_ELECTION: /* who is to follow must be known first */
        u->hands_over = u->name[0] != '\0';
        u->change = u->hands_over ? "transfer" : chance(w, 500) ? "proclaim" : "candidates";
        return;
    case USE_SEMAPHORE:
        u->change = "resize";
        u->item = uses_new_item(c);
        return;
    case USE_RWLOCK: /* from now on it certainly reads, and no more than that */
        u->change = u->writes ? "downgrade" : "upgrade";
        u->writes = false;
        u->floor = w->shared->uses.token;
        u->timeout_ms = chance(w, 300) ? 1 + draw(w, UPGRADE_MS_MAX) : 0;
        return;
    case USE_REGISTRY:
        u->change = "update";
        return;
    default:
        return;
    }
}

void uses_change(struct client *c)
{
    draw_change(c);
    if (c->use.change == NULL) return;
    c->use.step = USE_CHANGES;
    if (!ask_new(c, USE)) c->use.step = USE_IN;
}

/* The last of the candidates, so that it passes others. */
static void candidates_are(struct use *u, const msgpack_object_array *candidates)
{
    struct bytes place;

    if (candidates->size == 0) return;
    place = rpc_bytes(rpc_member(&candidates->ptr[candidates->size - 1], "place"));
    snprintf(u->name, sizeof u->name, "%.*s", (int)place.len, (const char *)place.ptr);
}

void uses_changed(struct client *c, const msgpack_object *value, uint64_t zxid)
{
    struct use *u = &c->use;

    u->step = u->hands_over ? USE_OUT : USE_IN;
    if (value->type == MSGPACK_OBJECT_ARRAY)
        candidates_are(u, &value->via.array);
    else
        uses_note_change(c, zxid);
    if (c->world->options.use == USE_SEMAPHORE) uses_added(c, u->item, value, zxid);
    if (c->world->options.use == USE_REGISTRY && u->drains == 0) u->drains = zxid;
}

/* Another reader is to become the writer, or the candidate has gone. */
bool uses_stays(struct client *c)
{
    struct use *u = &c->use;
    const uint32_t kind = c->world->options.use;

    if (u->step != USE_CHANGES || (kind != USE_RWLOCK && !u->hands_over)) return false;
    u->step = USE_IN;
    u->hands_over = false;
    u->name[0] = '\0';
    return true;
}

/* One that nobody was told of may have been in force at any time. */
uint32_t uses_limit(const struct world *w, uint64_t zxid)
{
    const struct uses *u = &w->shared->uses;
    uint32_t limit = SEMAPHORE_LIMIT, maybe = 0;
    uint64_t newest = 0;

    for (uint32_t i = 0; i < u->items_count; i++) {
        const struct use_item *one = &u->items[i];

        if (!one->added && one->count > maybe) maybe = one->count;
        if (!one->added || one->zxid > zxid || one->zxid < newest) continue;
        newest = one->zxid;
        limit = one->count;
    }
    return maybe > limit ? maybe : limit;
}
