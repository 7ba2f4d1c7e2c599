/* guest_ears.c -- what guests watch, and what they are told: judged by hearing.h. */
#include <stdio.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "tests/sim/clients/guest.h"

static bool is_armed(const struct ear *e)
{
    const struct client_core *c = e->guest->core;
    const uint64_t slot = e->handle & ((1u << 20) - 1);

    return slot < c->watch_slots_count && c->watch_slots[slot] != NULL &&
           c->watch_slots[slot]->handle == e->handle &&
           c->watch_slots[slot]->state == WATCH_ARMED;
}

/* --- what it is told --- */

static void event_came(struct ear *e, enum hearing_kind kind, const struct client_event *event)
{
    world_stats(e->guest->world)->events_told++;
    trace(e->guest->world, "guest %u, watching %s, hears of %.*s: kind %u zxid %" PRIu64,
          e->guest->id, e->path, (int)event->path.len, (const char *)event->path.ptr, kind,
          event->zxid);
    heard_event(&e->heard, kind, event->zxid, event->path, event->data);
    if (e->once) e->handle = 0;
}

static void armed(struct ear *e, uint64_t zxid, bool lagged)
{
    trace(e->guest->world, "guest %u watches %s from zxid %" PRIu64 " on%s", e->guest->id,
          e->path, zxid, lagged ? ", and lagged" : "");
    (lagged ? heard_lagged : heard_armed)(&e->heard, zxid);
}

static void ended(struct ear *e, int code)
{
    e->handle = 0;
    if (code == ERR_CLOSED) return;
    broken(e->guest->world, "guest %u, the watch of %s ends: %s", e->guest->id, e->path,
           error_name(code));
}

static void on_event(void *ctx, const struct client_event *event)
{
    struct ear *e = ctx;
    struct stats *stats = world_stats(e->guest->world);

    switch (event->kind) {
    case CLIENT_EVENT_CREATED:
        event_came(e, HEARING_CREATED, event);
        return;
    case CLIENT_EVENT_CHANGED:
        event_came(e, HEARING_CHANGED, event);
        return;
    case CLIENT_EVENT_DELETED:
        event_came(e, HEARING_DELETED, event);
        return;
    case CLIENT_EVENT_CHILDREN:
        event_came(e, HEARING_CHILDREN, event);
        return;
    case CLIENT_EVENT_LAGGED:
        stats->lagged++;
        armed(e, event->zxid, true);
        return;
    case CLIENT_EVENT_ARMED:
        armed(e, event->zxid, false);
        return;
    case CLIENT_EVENT_NODE:
        heard_node(&e->heard, event->zxid, event->path, event->data);
        return;
    case CLIENT_EVENT_READY:
        stats->snapshots_told++;
        heard_ready(&e->heard, event->zxid);
        return;
    case CLIENT_EVENT_ENDED:
        ended(e, event->code);
    }
}

/* --- what it asks for --- */

/* A directory, or all of it: what stands there first, or only what changes. */
static void wish_directory(struct guest *g, struct ear *e, struct client_watch *wish)
{
    static const char *const directories[] = { "/left", "/left", "/shared", "/guest" };

    snprintf(e->path, sizeof e->path, "%s", directories[draw(g->world, 4)]);
    wish->recursive = chance(g->world, 700);
    wish->snapshot = wish->recursive && chance(g->world, 700);
    wish->children = !wish->recursive;
    wish->data = wish->recursive || chance(g->world, 500);
}

/* False: there is no such node to speak of. */
static bool wish_node(struct guest *g, struct ear *e, struct client_watch *wish)
{
    const struct guest *other = &g->all->at[draw(g->world, g->all->count)];

    wish->data = true;
    switch (draw(g->world, 3)) {
    case 0:
        guest_counter_name(other, e->path);
        wish->snapshot = chance(g->world, 300);
        return true;
    case 1:
        if (other->made_count == 0) return false;
        snprintf(e->path, sizeof e->path, "%s",
                 other->made[draw(g->world, other->made_count)]);
        return true;
    default:
        guest_shared_name((uint32_t)draw(g->world, PATHS), e->path);
        wish->children = chance(g->world, 200);
        return true;
    }
}

static void listen_on(struct ear *e, struct client_watch wish)
{
    struct guest *g = e->guest;

    wish.fn = on_event;
    wish.ctx = e;
    wish.path = bytes_str(e->path);
    e->heard = (struct heard){ .world = g->world,
                               .guest = g->id,
                               .path = wish.path,
                               .data = wish.data,
                               .children = wish.children,
                               .value = wish.value,
                               .tree = wish.recursive,
                               .snapshot = wish.snapshot };
    if (wish.since != 0) heard_before(&e->heard, wish.since);
    e->once = wish.once;
    e->handle = client_core_watch(g->core, guest_now_ms(g), &wish);
}

void guest_watches(struct guest *g)
{
    struct ear *e = &g->ears[draw(g->world, EARS)];
    struct client_watch wish = { .value = chance(g->world, 500) };

    if (e->handle != 0) return;
    *e = (struct ear){ .guest = g };
    if (chance(g->world, 400)) {
        wish_directory(g, e, &wish);
    } else if (!wish_node(g, e, &wish)) {
        return;
    }
    wish.once = !wish.snapshot && chance(g->world, 200);
    listen_on(e, wish);
}

/* Half of them go on as another watch, which begins where the first one ended: as a program
 * does that notes how far it was told. */
void guest_unwatches(struct guest *g)
{
    struct ear *e = &g->ears[draw(g->world, EARS)];
    const struct heard h = e->heard;
    uint64_t since;

    if (e->handle == 0) return;
    since = client_core_watch_zxid(g->core, e->handle);
    CHECK(client_core_unwatch(g->core, guest_now_ms(g), e->handle) == e);
    e->handle = 0;
    if (since == 0 || chance(g->world, 500)) return;
    trace(g->world, "guest %u watches %s anew, behind zxid %" PRIu64, g->id, e->path, since);
    listen_on(e, (struct client_watch){ .data = h.data && !h.tree,
                                        .children = h.children,
                                        .recursive = h.tree,
                                        .value = h.value,
                                        .since = since });
}

/* --- how far it is told --- */

void guest_is_shown(struct guest *g, uint64_t zxid)
{
    for (uint32_t i = 0; i < EARS; i++) {
        struct ear *e = &g->ears[i];

        if (e->handle != 0 && is_armed(e)) heard_shown(&e->heard, zxid);
    }
}

uint32_t guest_ears_armed(const struct guest *g)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < EARS; i++) {
        count += g->ears[i].handle != 0 && g->ears[i].heard.armed;
    }
    return count;
}

static bool waits(struct ear *e)
{
    return e->handle != 0 && (!is_armed(e) || !heard_all(&e->heard));
}

bool guest_has_heard_all(struct guest *g)
{
    for (uint32_t i = 0; i < EARS; i++) {
        if (waits(&g->ears[i])) return false;
    }
    return true;
}

void guest_print_ears(struct guest *g)
{
    for (uint32_t i = 0; i < EARS && g->core != NULL; i++) {
        struct ear *e = &g->ears[i];

        if (!waits(e)) continue;
        printf(" [watch of %s, %s, told up to %" PRIu64 "]", e->path,
               is_armed(e) ? "armed" : "not armed", e->heard.at);
    }
}
