/* driver_peers.c -- passes what the peers send to the replica. */
#include <stdlib.h>

#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/server/loop/driver_inside.h"
#include "core/server/loop/say.h"
#include "core/server/net/clock.h"
#include "core/server/peers/membership.h"

/* One that never took part has nothing to tidy, and lingering would only mislead. */
static void on_refused(void *ctx, uint32_t node, int code)
{
    struct driver *d = ctx;
    bool joined = d->config.datadir->identity.joined;

    if (code == ERR_OTHER_LEVEL) {
        if (!d->outdated) say_other_level(node);
        d->outdated = true;
        d->config.ended(d->config.ctx);
        return;
    }
    if (d->removed) {
        replica_let_go(d->replica, node);
        return;
    }
    if (code == ERR_NO_MEMBER && joined && d->replica != NULL &&
        !replica_refused(d->replica, clock_now(), node))
        return;
    membership_end(&d->config.datadir->identity, node, code);
    if (!joined) log_exit(EXIT_FAILURE);
    d->config.ended(d->config.ctx);
}

static bool on_meets(void *ctx, struct peer_id peer, const struct witness_claim *claim)
{
    struct driver *d = ctx;

    if (d->replica == NULL) return true; /* it is about to end */
    return replica_meets(d->replica, (struct replica_peer){ peer.node, peer.incarnation },
                         claim);
}

static bool on_speaks(void *ctx, uint32_t node, uint32_t newest)
{
    struct driver *d = ctx;

    return d->replica == NULL || replica_speaks(d->replica, node, newest);
}

static bool give_frame(struct driver *d, struct peer_id from, struct bytes frame)
{
    const struct replica_peer sender = { from.node, from.incarnation };

    return replica_receive(d->replica, clock_now(), sender, frame);
}

static bool on_frame(void *ctx, struct peer_id from, struct bytes frame)
{
    struct driver *d = ctx;

    d->heard_ms[from.node - 1] = uv_now(d->config.loop);
    driver_found_when_joined(d);
    return held_take(&d->held, from, frame) || give_frame(d, from, frame);
}

static uint64_t on_now_ms(void *ctx)
{
    const struct driver *d = ctx;

    return uv_now(d->config.loop);
}

static void on_held_frame(void *ctx, struct peer_id from, struct bytes frame)
{
    (void) give_frame(ctx, from, frame); /* it was decoded before: it is one */
}

static void on_up(void *ctx, uint32_t node)
{
    struct driver *d = ctx;

    if (d->replica != NULL) replica_peer_up(d->replica, clock_now(), node);
}

static void on_down(void *ctx, uint32_t node)
{
    struct driver *d = ctx;

    if (d->replica != NULL) replica_peer_down(d->replica, clock_now(), node);
}

static void on_active(void *ctx, struct peer_id peer)
{
    struct driver *d = ctx;
    const struct replica_peer sender = { peer.node, peer.incarnation };

    if (d->replica != NULL) replica_peer_active(d->replica, clock_now(), sender);
}

static uint32_t on_cpu_ms(void *ctx)
{
    return quarantine_cpu_ms(driver_quarantine(ctx));
}

static bool on_has_begun(void *ctx)
{
    const struct driver *d = ctx;

    return d->founded;
}

void driver_open_peers(struct driver *d)
{
    const struct peers_config config = { .loop = d->config.loop,
                                         .config = d->config.config,
                                         .identity = &d->config.datadir->identity,
                                         .advertise = d->config.advertise,
                                         .cluster = config_cluster_hash(d->config.config),
                                         .seed = os_random(),
                                         .events = { d, on_frame, on_meets, on_speaks,
                                                     on_up, on_down, on_refused, on_active,
                                                     on_cpu_ms, on_has_begun } };

    d->held.ctx = d;
    d->held.give = on_held_frame;
    d->held.cpu_ms = on_cpu_ms;
    d->held.now_ms = on_now_ms;
    d->peers = peers_new(&config);
}
