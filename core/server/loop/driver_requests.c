/* driver_requests.c -- the clients' requests, and what the service reads from the driver. */
#include "core/base/errors.h"
#include "core/replica/full_members.h"
#include "core/server/loop/driver_inside.h"
#include "core/server/net/clock.h"

/* A request is only queued here, so those of one iteration share a reading of the clocks. A lease
 * is judged by the time that replica_turn() gets. */
static struct replica_time submit_time(struct driver *d)
{
    const uint64_t loop_ms = uv_now(d->config.loop);

    if (d->submitted_ms == loop_ms) return clock_latest();
    d->submitted_ms = loop_ms;
    return clock_now();
}

int driver_submit(struct driver *d, uint64_t tag, uint64_t flow, struct bytes request)
{
    if (!takes_part(d)) return ERR_NO_QUORUM;
    if (disk_is_full(d)) return ERR_DISK_FULL; /* known before the next tick */
    return replica_submit(d->replica, submit_time(d), tag, flow, request);
}

bool driver_disk_full(struct driver *d)
{
    return log_full(d->log) || state_full(d->state);
}

uint64_t driver_first_zxid(const struct driver *d)
{
    return identity_first_zxid(&d->config.datadir->identity);
}

bool driver_is_new(const struct driver *d)
{
    return replica_machine(d->replica)->time_ms == 0;
}

nodes_set driver_full_members(const struct driver *d)
{
    return replica_full_members(d->replica);
}

bool driver_cluster_full(const struct driver *d)
{
    return takes_part(d) && replica_cluster_full(d->replica);
}

struct quarantine *driver_quarantine(struct driver *d)
{
    return d->replica == NULL ? NULL : replica_quarantine(d->replica);
}

struct mirror_holders *driver_mirror_holders(struct driver *d)
{
    return d->replica == NULL ? NULL : replica_mirror_holders(d->replica);
}

void driver_quarantine_add(struct driver *d, uint64_t fingerprint, uint64_t left_ms)
{
    if (d->replica == NULL) return;
    replica_quarantine_add(d->replica, fingerprint, left_ms);
    peers_flush(d->peers);
}

int driver_read(struct driver *d, uint64_t tag, uint64_t session)
{
    if (!takes_part(d)) return ERR_NO_QUORUM;
    return replica_read(d->replica, submit_time(d), tag, session);
}

void driver_attached(struct driver *d, uint64_t session, uint64_t zxid)
{
    if (takes_part(d)) replica_attached(d->replica, clock_now(), session, zxid);
}

int driver_transfer(struct driver *d, uint32_t node)
{
    return replica_transfer_manually(d->replica, clock_now(), node);
}

int driver_step_down(struct driver *d)
{
    replica_stopping(d->replica);
    return replica_transfer(d->replica, clock_now(), 0);
}

struct kv_view *driver_view(struct driver *d)
{
    return &state_applied(d->state)->view;
}

struct replica_status driver_status(const struct driver *d)
{
    return replica_status(d->replica);
}

uint64_t driver_zxid(const struct driver *d)
{
    return replica_machine(d->replica)->zxid;
}

struct driver_age driver_age(const struct driver *d)
{
    const struct replica_time now = clock_now();
    const uint64_t fresh_ms = replica_fresh_ms(d->replica);

    return (struct driver_age){
        .lag_ms =
            fresh_ms == 0 || now.now_ms < fresh_ms ? UINT64_MAX : now.now_ms - fresh_ms,
        .leaderless_ms = replica_leaderless_ms(d->replica, now),
    };
}

const struct tree_tally *driver_tally(const struct driver *d)
{
    return &replica_machine(d->replica)->tally;
}

struct queries *driver_queries(struct driver *d)
{
    return replica_queries(d->replica);
}

struct resolver *driver_resolver(struct driver *d)
{
    return replica_resolver(d->replica);
}

const struct lua_host *driver_host(const struct driver *d)
{
    return d->host;
}

uint64_t driver_boot(const struct driver *d)
{
    return d->boot;
}

int driver_read_log(struct driver *d, uint64_t slot, struct proposal *p)
{
    return log_read(d->log, slot, p);
}

struct peers *driver_peers(struct driver *d)
{
    return d->peers;
}

uint64_t driver_founding(const struct driver *d)
{
    return d->config.datadir->identity.founding;
}

const struct roster *driver_roster(const struct driver *d)
{
    return replica_roster(d->replica);
}

uint64_t driver_member_chosen(const struct driver *d, uint32_t id)
{
    return replica_member_chosen(d->replica, id);
}
