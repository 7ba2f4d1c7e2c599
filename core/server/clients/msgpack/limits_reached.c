#include "core/server/clients/msgpack/limits_reached.h"

#include "core/server/clients/msgpack/fields.h"

enum { RECENT_MS = 5 * 60 * 1000 };

static void put_limit(struct list_out *list, const struct conn *c, const char *limit,
                      uint64_t at_ms, bool paces, const char *user)
{
    const uint64_t ago_ms = uv_now(c->service->loop) - at_ms;
    const bool names_user = user != NULL && c->load.user == NULL;

    if (at_ms == 0 || ago_ms > RECENT_MS) return;
    pack_map(&list->items, 3u + names_user);
    put_str(&list->items, "limit", limit);
    put_uint(&list->items, "ago_ms", ago_ms);
    put_bool(&list->items, "paces", paces);
    if (names_user) put_str(&list->items, "user", user);
    list->count++;
}

void put_limits_reached(const struct conn *c, struct buf *out)
{
    const struct service *s = c->service;
    struct list_out list = { 0 };

    put_limit(&list, c, "connections", s->admission.rejected_ms, false, NULL);
    put_limit(&list, c, "unauthenticated connections", s->admission.evicted_ms, false,
              NULL);
    for (enum share_kind kind = 0; kind < SHARE_KINDS; kind++) {
        const struct share_hits *hits = &s->user_shares.hits[kind];

        put_limit(&list, c, share_key(kind), hits->at_ms, share_is_flow_control(kind),
                  hits->user);
    }
    put_list(out, "limits_reached", &list);
}
