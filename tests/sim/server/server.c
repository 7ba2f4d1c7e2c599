/* server.c -- the life of a server: its clock, its turns, its starts and its ends. */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/replica/next_tick.h"
#include "lua/host/host.h"
#include "tests/sim/operator/admin.h"
#include "tests/sim/operator/upgrade.h"
#include "tests/sim/checks/checks.h"
#include "tests/sim/checks/past_values.h"
#include "tests/sim/clients/clients.h"
#include "tests/sim/server/effects.h"
#include "tests/sim/faults/faults.h"
#include "tests/sim/server/front.h"
#include "tests/sim/network/network.h"
#include "tests/sim/faults/pauses.h"
#include "tests/sim/workloads/auth_workload.h"
#include "tests/sim/server/snapshots.h"
#include "tests/sim/world/world.h"

/* --- its clock --- */

struct replica_time node_time(const struct server *n)
{
    uint64_t ran_us = (n->world->now_us - n->clock_set_us) * n->clock_permille / 1000;
    uint64_t ms = (n->clock_us + ran_us) / 1000;

    return (struct replica_time){ .now_ms = ms + 1,
                                  .wall_ms = (int64_t) ms + n->wall_offset_ms };
}

void node_clock_rate(struct server *n, uint32_t permille)
{
    uint64_t now_us = n->world->now_us;

    n->clock_us += (now_us - n->clock_set_us) * n->clock_permille / 1000;
    n->clock_set_us = now_us;
    n->clock_permille = permille;
}

/* --- its turns --- */

struct node_event {
    struct server *node;
    uint64_t life;
};

static struct node_event *node_event(struct server *n)
{
    struct node_event *e = mem_alloc(sizeof *e);

    *e = (struct node_event){ n, n->life };
    return e;
}

static bool alive(const struct node_event *e)
{
    return e->node->up && e->node->life == e->life;
}

/* Ticks in which nothing would be due are left out, as the driver does. */
static void tick_if_due(struct server *n)
{
    const uint64_t now_ms = node_time(n).now_ms;

    if (now_ms < n->ticked_ms + replica_tick_within_ms(n->replica)) return;
    n->ticked_ms = now_ms;
    cpu_time_begin(n);
    replica_tick(n->replica, node_time(n));
    cpu_time_end(n, "tick");
}

static void tick(struct world *w, void *ctx)
{
    struct node_event *e = ctx;
    struct server *n = e->node;

    if (node_defers(n, tick, e)) return;
    if (!alive(e)) {
        free(e);
        return;
    }
    n->told_full = disk_is_full(n);
    replica_full(n->replica, n->told_full);
    replica_listens(n->replica, front_listens(n));
    tick_if_due(n);
    admin_tick(n);
    for (uint32_t id = 1; id <= w->options.nodes; id++) {
        if (id != n->id) (void) replica_speaks(n->replica, id, upgrade_level_spoken(w));
    }
    node_soon(n); /* clients have work for a turn, whatever is due */
    world_at(w, 1000 * TICK_MS + rng_below(&w->rng, 1000), tick, e);
}

static void turn(struct world *w, void *ctx)
{
    struct node_event *e = ctx;

    if (node_defers(e->node, turn, e)) return;
    if (alive(e)) {
        e->node->turning = false;
        cpu_time_begin(e->node);
        front_turn(e->node);
        cpu_time_end(e->node, "turn");
        replica_check(e->node->replica);
        if (replica_again(e->node->replica)) node_soon(e->node);
    }
    (void) w;
    free(e);
}

void node_soon(struct server *n)
{
    struct world *w = n->world;

    if (n->turning) return;
    n->turning = true;
    world_at(w, chance(w, 700) ? 0 : rng_below(&w->rng, 1000), turn, node_event(n));
}

int node_strong_read(struct server *n, uint64_t tag, uint64_t session)
{
    const int code = replica_read(n->replica, node_time(n), tag, session);

    if (code == 0 && !front_is_untagged(tag)) checks_read_begins(n->world, n, tag);
    return code;
}

void node_durable(struct server *n)
{
    replica_durable(n->replica, node_time(n), n->disk.seq_durable);
    network_release(n);
    node_soon(n);
}

static void write_behind(struct server *n)
{
    past_values_flush(n);
    kv_overlay_move(&n->applied, &n->flushed, 0);
    sim_trim(n, machine_slot(replica_machine(n->replica)));
}

void node_chill(struct server *n, uint32_t read_us)
{
    /* A seek that cannot pause would break W3 on a cold disk, and a real one always can. */
    if (read_us > 0 && n->cold.far.slice_us == 0) n->cold.far.slice_us = 1;
    write_behind(n);
    cold_disk_chill(&n->cold, read_us);
}

/* The state is written behind, now and then: what is on disk is at one applied slot. */
static void flush(struct world *w, void *ctx)
{
    struct node_event *e = ctx;
    struct server *n = e->node;

    if (node_defers(n, flush, e)) return;
    if (!alive(e)) {
        free(e);
        return;
    }
    const uint64_t full_us = n->disk.full_until_us;
    const uint64_t from_us = n->flush_from_us > full_us ? n->flush_from_us : full_us;

    if (w->now_us < from_us) {
        world_at(w, from_us - w->now_us, flush, e);
        return;
    }
    if (w->options.cold_us > 0) {
        node_chill(n, w->options.cold_us);
    } else {
        write_behind(n);
    }
    world_at(w, 100000 + rng_below(&w->rng, 3000000), flush, e);
}

/* --- its start --- */

static struct replica_config config_of(struct server *n, uint64_t boot)
{
    struct world *w = n->world;

    return (struct replica_config){
        .paxos = { .self = n->id,
                   .heartbeat_ms = HEARTBEAT_MS,
                   .election_min_ms = ELECTION_MIN_MS,
                   .election_max_ms = ELECTION_MAX_MS,
                   .lease_ms = w->options.lease_ms,
                   .seed = w->options.seed },
        .founders = admin_founders(n),
        .founding = 1, /* as driver_founding() */
        .incarnation = n->incarnation,
        .level_used = n->level_stored,
        .placement = { .lead_priority = w->options.lead_priorities[n->id - 1] },
        .io = effects_of(n),
        .store = sim_store(n),
        .scripts = cpu_time_scripts(n, host_scripts(n->host)),
        .access = w->options.auth_workload ? ACCESS_CLOSED : ACCESS_OPEN,
        .shares = auth_workload_shares(w),
        .applied = &n->applied,
        .boot = boot,
        .process = hash_u64(n->life, n->incarnation),
        .seed = 7,
    };
}

static bool meets(struct server *n, const struct server *peer)
{
    const struct witness_claim claim = replica_claim(peer->replica);

    checks_announces(n->world, peer->id, claim.slot); /* `n` may have missed a VOTED for it */
    return replica_meets(n->replica, (struct replica_peer){ peer->id, peer->incarnation },
                         &claim);
}

/* Who was removed and has not heard of it is told by the first member that it connects with:
 * that one's roster is newer, and does not know it. Its process ends when the replica allows it,
 * or at once if its ID has been reused. */
static void judge(struct server *n, const struct server *by)
{
    const struct roster *own = replica_roster(n->replica), *theirs = replica_roster(by->replica);
    const uint32_t number = own->number == 0 ? n->let_in_by : own->number;

    if (n->dying || replica_status(n->replica).removed) return;
    if (theirs->number <= number || roster_knows(theirs, n->id, n->incarnation)) return;
    const bool is_reused = roster_find(theirs, n->id) != NULL;

    if (!is_reused && !admin_roster_is_durable(by)) return;
    trace(n->world, "node %u is refused by node %u: it was removed", n->id, by->id);
    if (!is_reused && !replica_refused(n->replica, node_time(n), by->id)) return;
    n->away = n->dying = n->world->some_dying = true;
}

/* It connects with all that it can reach. Whoever finds out that an older disk was put back
 * ends it; of any other they must not say so (W1 of core/replica/witness.h). */
static void greet(struct server *n)
{
    struct world *w = n->world;
    bool refused = false;

    for (uint32_t id = 1; id <= w->options.nodes; id++) {
        struct server *peer = &w->nodes[id - 1];

        if (peer == n || !peer->up || peer->frozen || peer->founding != n->founding) continue;
        if (w->cut[id - 1][n->id - 1] || w->cut[n->id - 1][id - 1]) continue;
        if (!meets(n, peer)) broken(w, "node %u refuses one that it never met", n->id);
        refused |= !meets(peer, n);
        (void) replica_speaks(n->replica, peer->id, upgrade_level_spoken(w));
        (void) replica_speaks(peer->replica, n->id, upgrade_level_spoken(w));
        judge(n, peer);
        judge(peer, n);
    }
    if (refused && !n->older) broken(w, "node %u is refused, and forgot nothing", n->id);
    if (refused) node_crash(n);
}

/* As log_forget_doubtful() for a server: its state may be newer than its log. */
static void forget_doubtful(struct server *n, const struct disk_restored *kept)
{
    const struct run *run = &replica_machine(n->replica)->run;

    if (run->slot <= kept->chosen || run->slot <= n->trimmed) return;
    if (log_votes_are_chosen(kept->votes, kept->votes_count, kept->chosen, run)) return;
    n->trimmed = run->slot;
}

void node_start(struct server *n)
{
    struct world *w = n->world;
    struct disk_restored kept;
    struct replica_restored restored;
    char why[256];

    CHECK(!n->up);
    n->zxid_told = 0;
    w->stats.restarts += n->life > 0;
    if (n->state_damaged || !disk_recover(w, n->id, &kept)) {
        trace(w, "node %u finds its memory damaged and stays away", n->id);
        n->lost = w->options.admin_gap_ms == 0;
        if (!n->lost) admin_lost(n);
        return;
    }
    if (!n->older) checks_restored(w, n->id, &kept);
    restored = (struct replica_restored){ kept.promised, kept.chosen, kept.votes_count,
                                          kept.votes };
    trace(w, "node %u starts: promised %" PRIu64 ".%u, chosen %" PRIu64 ", %u votes", n->id,
          kept.promised.round, kept.promised.node, kept.chosen, kept.votes_count);
    n->expected_reign = (struct ballot){ 0 };
    cold_disk_chill(&n->cold, n->cold.read_us);
    front_start(n);
    n->host = host_new((struct sandbox_budget){ SCRIPT_MEMORY_MAX, SCRIPT_FUEL_MAX, 0 });

    struct replica_config config = config_of(n, kept.boot);

    n->replica = replica_new(&config, &restored, node_time(n), why, sizeof why);
    if (n->replica == NULL) broken(w, "node %u does not start: %s", n->id, why);
    forget_doubtful(n, &kept);
    for (uint32_t i = 0; i < kept.votes_count; i++) {
        blob_unref(kept.votes[i].proposal.batch);
    }
    n->history = checks_history(w, machine_slot(replica_machine(n->replica)));
    /* Chosen before it fell, and applied only now. */
    if (replica_roster(n->replica)->number > admin_roster(w)->number) admin_members(n);
    if (admin_was_removed(n)) replica_leave(n->replica);
    n->up = true;
    n->turning = false;
    world_at(w, rng_below(&w->rng, 10000), tick, node_event(n));
    world_at(w, rng_below(&w->rng, 1000000), flush, node_event(n));
    greet(n);
}

/* --- its end --- */

void node_crash(struct server *n)
{
    struct world *w = n->world;

    CHECK(n->up);
    trace(w, "node %u crashes", n->id);
    w->stats.spared += replica_status(n->replica).rounds_spared;
    w->stats.peer_confirmed += replica_status(n->replica).peer_confirmed;
    node_thaw(n);
    n->up = n->dying = n->told_full = false;
    n->effects_left = 0;
    n->stopped = 0;
    n->life++;
    network_drop_held(n);
    front_end(n);
    replica_free(n->replica);
    n->replica = NULL;
    host_free(n->host);
    disk_crash(n);
    memory_store_crash(&n->store);
    past_values_crash(n);
    kv_overlay_clear(&n->applied);
    for (uint32_t id = 1; id <= w->options.nodes; id++) {
        struct server *peer = &w->nodes[id - 1];

        if (peer != n && !w->cut[n->id - 1][id - 1]) node_peer_down(peer, n->id);
    }
    clients_server_ends(w, n->id);
    faults_restart_later(n);
}

void node_wipe(struct server *n)
{
    CHECK(!n->up);
    disk_fini(&n->disk);
    disk_format(&n->disk, n->id);
    kv_overlay_clear(&n->flushed);
    n->trimmed = n->history = 0;
    past_values_free(n);
    n->level_stored = 0;
    n->state_damaged = false;
}

/* --- its peers --- */

/* Who is paused does not notice, and will find out by silence. */
void node_peer_down(struct server *n, uint32_t peer)
{
    if (!n->up || n->frozen || n->dying) return;
    replica_peer_down(n->replica, node_time(n), peer);
    node_soon(n);
}

/* Also of a connection that was never told to be down. */
void node_peer_up(struct server *n, uint32_t peer)
{
    const struct server *other = &n->world->nodes[peer - 1];

    if (!n->up || n->frozen || n->dying) return;
    if (other->up && !other->frozen && other->founding == n->founding) judge(n, other);
    replica_peer_up(n->replica, node_time(n), peer);
    node_soon(n);
}

/* --- before the first start, and after all --- */

void node_init(struct server *n, struct world *w, uint32_t id)
{
    *n = (struct server){ .world = w, .id = id, .incarnation = id, .clock_permille = 1000 };
    n->wall_offset_ms = 1700000000000 + (int64_t) rng_below(&w->rng, 5000);
    n->slots = mem_zalloc(SIM_SLOTS_MAX * sizeof *n->slots);
    list_init(&n->held);
    disk_format(&n->disk, id);
    kv_overlay_init(&n->flushed, NULL, 1);
    cold_disk_init(&n->cold, &n->flushed.view);
    n->cold.is_ahead = true;
    n->cold.far.slice_us = (uint64_t) n->wall_offset_ms % 3; /* seeks pause after a few deletions */
    n->cold.pause_every = 16;
    kv_overlay_init(&n->applied, &n->cold.view, 2);
    sim_store_init(n);
}

void node_fini(struct server *n)
{
    network_drop_held(n);
    front_end(n);
    replica_free(n->replica);
    if (n->up) host_free(n->host);
    disk_fini(&n->disk);
    for (size_t i = 0; i < SIM_SLOTS_MAX; i++) blob_unref(n->slots[i].proposal.batch);
    free(n->slots);
    free(n->deferred);
    past_values_free(n);
    kv_overlay_fini(&n->applied);
    kv_overlay_fini(&n->flushed);
    memory_store_fini(&n->store);
}
