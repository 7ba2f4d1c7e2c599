/* leases.c -- the leases of linearizable mirrors. A lease belongs to one watch, and ends with it.
 * Responses and recalls are handled in the order in which the server sent them. */
#include "core/client/protocol/inside.h"

static void lease_answered(void *ctx, int code, const char *message,
                           const msgpack_object *result)
{
    struct kept_watch *w = ctx;
    struct client_core *c = w->core;
    struct watch_lease *lease = &w->lease;
    const uint64_t lease_ms = code == 0 ? rpc_uint(rpc_member(result, "lease_ms"), 0) : 0;

    lease->request = 0;
    lease->until_ms = lease_ms == 0 ? 0 : lease->sent_ms + lease_ms;
    lease->renew_ms = lease_ms == 0
                          ? c->now_ms + rpc_uint(rpc_member(result, "retry_ms"), 0)
                          : lease->sent_ms + lease_ms / 3;
    if (lease->until_ms > c->leased_until_ms) c->leased_until_ms = lease->until_ms;
    w->wish.leased(w->wish.ctx, code, message, result);
}

bool client_core_lease_renew(struct client_core *c, uint64_t now_ms, uint64_t handle)
{
    struct kept_watch *w = watch_find(c, handle);
    struct buf params = { 0 };

    if (w == NULL || !w->whole || w->lease.request != 0 || now_ms < w->lease.renew_ms)
        return false;
    pack_uint(&params, handle);
    w->lease.sent_ms = now_ms;
    w->lease.request =
        client_core_request(c, now_ms,
                            &(struct client_request){ .method = METHOD_MIRROR_LEASE,
                                                      .params = buf_bytes(&params),
                                                      .args_count = 1,
                                                      .done = lease_answered,
                                                      .ctx = w });
    buf_fini(&params);
    return true;
}

bool client_core_lease_holds(const struct client_core *c, uint64_t now_ms, uint64_t handle)
{
    const struct kept_watch *w = watch_find(c, handle);

    return w != NULL && now_ms < w->lease.until_ms;
}

int leases_recall_came(struct client_core *c, uint64_t now_ms, const msgpack_object *params)
{
    if (params->via.array.size < 2) return ERR_BAD_MESSAGE;
    const uint64_t handle = rpc_uint(&params->via.array.ptr[0], 0);
    struct kept_watch *w = watch_find(c, handle);

    if (w != NULL) w->lease.until_ms = w->lease.renew_ms = 0;
    control_begin(c, now_ms, CONTROL_RELEASE, METHOD_MIRROR_RELEASE);
    pack_array(&c->out, 2);
    pack_uint(&c->out, handle);
    pack_uint(&c->out, rpc_uint(&params->via.array.ptr[1], 0));
    return 0;
}

bool client_core_leases_release(struct client_core *c, uint64_t now_ms)
{
    if (now_ms >= c->leased_until_ms || c->stage != CLIENT_READY) return false;
    for (uint32_t slot = 0; slot < c->watch_slots_count; slot++) {
        struct kept_watch *w = c->watch_slots[slot];

        if (w != NULL && w->wish.leased != NULL) watch_again(c, w);
    }
    if (client_core_can_ping(c)) client_core_ping(c, now_ms);
    return true;
}
