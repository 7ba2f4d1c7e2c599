#include "core/replica/placement.h"

#include <string.h>

#include "core/paxos/disk.h"
#include "core/paxos/members.h"
#include "core/replica/internal.h"

enum {
    ANNOUNCE_MS = 500,
    WISH_KEEP_MS = 3 * ANNOUNCE_MS,
    BEHIND_MS = 1000,       /* a server whose state is older than this is behind */
    TRANSFER_MS_MAX = 3000, /* with its election */
    /* A watch cannot resume from before a snapshot, and the position of a watch without events
     * advances only every 5 seconds. */
    HISTORY_MS = 7000,
};

static uint32_t priority_of(const struct replica *r, uint32_t id)
{
    return r->placements.of[id - 1].lead_priority;
}

/* --- this server --- */

static bool is_in_service(const struct replica *r)
{
    return paxos_leader(r->paxos) != 0 && !r->placements.is_stopping &&
           !r->membership.removed && !snapshots_receiving(&r->snapshots) &&
           !nodes_has(full_nodes(r), r->self);
}

static void track_lag(struct replica *r)
{
    struct placements *p = &r->placements;
    const uint64_t now_ms = r->time.now_ms, applied = machine_slot(&r->machine);

    if (!is_in_service(r)) {
        p->current_ms = p->target = p->target_ms = p->caught_up_ms = 0;
        return;
    }
    if (applied >= p->target) {
        p->target = paxos_chosen_known(r->paxos);
        p->current_ms = applied >= p->target ? now_ms : p->target_ms;
        p->target_ms = now_ms;
    }
    if (p->current_ms == 0 || now_ms - p->current_ms > BEHIND_MS) {
        p->caught_up_ms = 0;
    } else if (p->caught_up_ms == 0) {
        p->caught_up_ms = now_ms;
    }
}

uint64_t replica_lag_ms(const struct replica *r)
{
    const struct placements *p = &r->placements;
    const bool lags = machine_slot(&r->machine) < p->target && p->current_ms != 0;

    return lags ? r->time.now_ms - p->current_ms : 0;
}

bool placement_is_ready(const struct replica *r)
{
    const struct placements *p = &r->placements;

    return is_in_service(r) && p->caught_up_ms != 0 &&
           (p->installed_ms == 0 || r->time.now_ms - p->installed_ms >= HISTORY_MS);
}

static void track_hold(struct replica *r)
{
    struct placements *p = &r->placements;
    const uint32_t leader = paxos_leader(r->paxos);

    if (leader == 0) return;
    if (r->time.now_ms < p->hold.binds_until_ms) p->hold.leader = leader;
    if (leader != p->hold.leader) p->hold.binds_until_ms = 0;
}

/* A transfer passes through a moment without a leader, which ends the wish. */
static void track_wish(struct replica *r)
{
    struct placements *p = &r->placements;
    const uint64_t now_ms = r->time.now_ms;
    const bool leads = paxos_leader(r->paxos) == r->self;

    if (leads && now_ms < p->expects_until_ms) {
        p->wants_again_ms = now_ms + PLACEMENT_REST_MS - PLACEMENT_STABLE_MS;
    }
    p->wants = !leads && priority_of(r, r->self) > 0 && p->caught_up_ms != 0 &&
               p->hold.binds_until_ms == 0 && now_ms >= p->wants_again_ms;
    if (p->wants && now_ms - p->caught_up_ms >= PLACEMENT_STABLE_MS - ANNOUNCE_MS) {
        p->expects_until_ms = now_ms + TRANSFER_MS_MAX;
    }
}

/* --- announcements --- */

static void announce(struct replica *r)
{
    struct placements *p = &r->placements;
    const struct placement *own = &p->of[r->self - 1];
    const struct frame f = { .kind = FRAME_PLACEMENT,
                             .limit = own->lead_priority,
                             .again = p->wants,
                             .last = p->transfers_manually,
                             .cursor = bytes_str(own->zone) };

    p->announce_ms = r->time.now_ms + ANNOUNCE_MS;
    if (own->lead_priority == 0 && own->zone[0] == '\0' && !p->transfers_manually) return;
    buf_clear(&r->frame);
    frame_encode(&r->frame, &f);
    replica_send(r, members_all(paxos_members(r->paxos)) & ~node_bit(r->self), 0);
}

void placement_frame_came(struct replica *r, uint32_t from, const struct frame *f)
{
    struct placements *p = &r->placements;

    p->of[from - 1] = (struct placement){ .lead_priority = (uint32_t) f->limit };
    if (f->cursor.len > 0) memcpy(p->of[from - 1].zone, f->cursor.ptr, f->cursor.len);
    if (r->time.now_ms >= p->wants_until_ms[from - 1]) {
        p->wants_since_ms[from - 1] = r->time.now_ms;
    }
    p->wants_until_ms[from - 1] = f->again ? r->time.now_ms + WISH_KEEP_MS : 0;
    if (f->last) p->hold.binds_until_ms = r->time.now_ms + TRANSFER_MS_MAX;
}

/* The peer may have restarted with default settings, which it would not announce. */
void placement_forget(struct replica *r, uint32_t node)
{
    if (node == r->self) return;
    r->placements.of[node - 1] = (struct placement){ 0 };
    r->placements.wants_until_ms[node - 1] = 0;
    r->placements.announce_ms = 0;
}

/* --- as the leader --- */

/* Stricter than the rule by which a leader steps aside, so that the two do not alternate. */
static bool has_slow_disk(const struct replica *r, uint32_t id)
{
    const uint64_t us = paxos_peer_disk_us(r->paxos, id);

    for (uint32_t other = 1; other <= NODES_MAX && us > DISK_SLOW_US; other++) {
        const uint64_t other_us = paxos_peer_disk_us(r->paxos, other);

        if (!nodes_has(r->placements.heard, other) || other_us == 0) continue;
        if (us > DISK_TIMES / 2 * other_us) return true;
    }
    return false;
}

static uint32_t preferred_voter(const struct replica *r)
{
    const struct placements *p = &r->placements;
    uint32_t best = r->self;

    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if (!nodes_has(p->heard, id) || r->time.now_ms >= p->wants_until_ms[id - 1])
            continue;
        if (priority_of(r, id) > priority_of(r, best) && !has_slow_disk(r, id)) best = id;
    }
    return best;
}

static void transfer_if_preferred(struct replica *r)
{
    struct placements *p = &r->placements;
    const nodes_set heard = paxos_quorum_heard(r->paxos);
    const uint64_t now_ms = r->time.now_ms;

    if (heard != p->heard) p->heard_since_ms = now_ms;
    p->heard = heard;
    if (heard == 0) p->retry_ms = 0;
    if (now_ms - p->heard_since_ms < PLACEMENT_STABLE_MS || now_ms < p->retry_ms) return;
    const uint32_t best = preferred_voter(r);

    if (best == r->self || membership_is_next(r)) return;
    if (now_ms - p->wants_since_ms[best - 1] < PLACEMENT_STABLE_MS) return;
    if (replica_transfer(r, r->time, best) == 0) p->retry_ms = now_ms + PLACEMENT_REST_MS;
}

int replica_transfer_manually(struct replica *r, struct replica_time time, uint32_t node)
{
    struct placements *p = &r->placements;
    const int code = replica_transfer(r, time, node);
    bool has_priorities = false;

    for (uint32_t id = 1; id <= NODES_MAX; id++) has_priorities |= priority_of(r, id) > 0;
    if (code != 0 || !has_priorities) return code;
    p->transfers_manually = true;
    p->hold.binds_until_ms = time.now_ms + TRANSFER_MS_MAX;
    announce(r);
    return 0;
}

void replica_stopping(struct replica *r)
{
    r->placements.is_stopping = true;
    r->placements.announce_ms = 0;
}

void placement_tick(struct replica *r)
{
    struct placements *p = &r->placements;
    const bool wanted = p->wants;

    track_lag(r);
    track_hold(r);
    track_wish(r);
    p->transfers_manually &= paxos_transferring(r->paxos);
    if (r->time.now_ms >= p->announce_ms || p->wants != wanted || p->transfers_manually) {
        announce(r);
    }
    transfer_if_preferred(r);
}
