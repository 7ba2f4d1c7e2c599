/* replica.c -- inputs, the turn, what follows from a Paxos step. */
#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/resolver/mirrors/mirror_recalls.h"
#include "core/paxos/members.h"
#include "core/replica/early_learning.h"
#include "core/replica/internal.h"
#include "core/tree/quota.h"

static bool ballot_is(struct ballot a, struct ballot b)
{
    return ballot_cmp(a, b) == 0;
}

static struct resolver_time resolver_now(const struct replica *r)
{
    return (struct resolver_time){ r->time.now_ms, r->time.wall_ms };
}

/* --- applying --- */

static void txn_applied(void *ctx, const struct txn *t, uint64_t zxid, struct bytes result)
{
    struct replica *r = ctx;

    r->io.txn(r->io.ctx, t, zxid);
    if (t->origin == r->self && (t->flags & TXN_FINAL) != 0) writes_applied(r, t, result);
}

void replica_stop(struct replica *r, uint64_t slot, const char *why)
{
    if (r->stopped) return;
    r->stopped = true;
    r->io.stop(r->io.ctx, slot, why);
}

static void apply(struct replica *r, uint64_t slot, const struct proposal *p)
{
    bool counted = false;

    if (r->stopped) return;
    CHECK(slot == machine_slot(&r->machine) + 1); /* M1 */
    levels_use_batch(r, p);
    if (r->stopped) return;
    if (machine_apply(&r->machine, p, txn_applied, r, &counted) != 0) {
        replica_stop(r, slot,
                     "a log entry is malformed or does not match this server's state "
                     "database");
        return;
    }
    if (resolver_started(r->resolver)) resolver_applied(r->resolver, r->machine.zxid);
    r->io.applied(r->io.ctx, slot, p, counted);
    digests_applied(r, p);
    membership_applied(r, p, counted);
}

/* --- roles --- */

static void leadership_lost(struct replica *r)
{
    resolver_stop(r->resolver);
    r->reign = (struct ballot){ 0 };
    membership_reign_ended(r);
    writes_leader_lost(r);
    reads_leader_lost(r);
}

/* The very first reign also says who founded the cluster. One that finds an old level raises it. */
static struct blob *take_opening(struct replica *r)
{
    uint32_t origins;

    if (r->membership.stated && r->machine.level.number >= LEVEL_SERVED) {
        return resolver_take_opening(r->resolver, resolver_now(r));
    }
    const struct format_version level = levels_initial(r);

    resolver_found(r->resolver, r->membership.stated ? NULL : &r->config.founders, &level,
                   resolver_now(r));
    struct blob *batch = resolver_take(r->resolver, &origins);

    CHECK(batch != NULL);
    return batch;
}

/* A reign opens with an empty batch: once that is applied here, all that went before it is
 * decided, and no slot of an older reign can count any more. */
static void reign_open(struct replica *r)
{
    r->reign = paxos_ballot(r->paxos);
    membership_reign_begun(r);
    resolver_start(r->resolver, r->time.now_ms);
    recalls_inherit(r->resolver, members_all(paxos_members(r->paxos)), r->time.now_ms);

    struct blob *batch = take_opening(r);

    replica_step(r, &(struct paxos_input){ .kind = PAXOS_IN_PROPOSE,
                                           .batch = batch,
                                           .urgent = members_all(paxos_members(r->paxos)) });
    blob_unref(batch);
}

static void role_follow(struct replica *r)
{
    bool leading = paxos_role(r->paxos) == PAXOS_LEADING;

    if (paxos_leader(r->paxos) != 0) {
        r->leaderless_ms = 0;
    } else if (r->leaderless_ms == 0) {
        r->leaderless_ms = r->time.now_ms;
    }
    if (r->reign.round != 0 &&
        (!leading || !ballot_is(r->reign, paxos_ballot(r->paxos)))) {
        leadership_lost(r);
    }
}

/* --- steps --- */

void replica_send(struct replica *r, nodes_set to, uint64_t after)
{
    CHECK((to & node_bit(r->self)) == 0);
    to &= ~levels_deaf(r);
    if (to != 0) r->io.send(r->io.ctx, to, after, buf_bytes(&r->frame));
}

static void send_all(struct replica *r)
{
    struct frame f = { .kind = FRAME_PAXOS };

    for (uint32_t i = 0; i < r->out.sends_count; i++) {
        const struct paxos_send *s = &r->out.sends[i];
        nodes_set to = s->to;

        if (links_omits(r, s)) continue;
        if (s->message.kind == PAXOS_ACCEPT) to &= ~catch_up_too_far_behind(r, s->message.slot);
        if (to == 0) continue;
        f.paxos = s->message;
        buf_clear(&r->frame);
        frame_encode(&r->frame, &f);
        replica_send(r, to, s->after);
    }
}

void replica_step(struct replica *r, const struct paxos_input *in)
{
    struct paxos_input timed = *in;

    timed.now_ms = r->time.now_ms;
    links_before_step(r, &timed);
    paxos_step(r->paxos, &timed, &r->out);
    for (uint32_t i = 0; i < r->out.writes_count; i++) {
        levels_use_batch(r, &r->out.writes[i].vote.proposal);
        if (r->stopped) return;
        r->io.write(r->io.ctx, &r->out.writes[i]);
    }
    send_all(r);
    if (r->out.chosen_count > 0 && r->io.flush != NULL && resolver_apply_is_slow(r->resolver))
        r->io.flush(r->io.ctx);
    for (uint32_t i = 0; i < r->out.chosen_count; i++) {
        apply(r, r->out.chosen[i].slot, &r->out.chosen[i].proposal);
    }
    if (r->out.role_changed) {
        role_follow(r);
        r->io.role(r->io.ctx);
    }
    if (r->out.round_confirmed != 0) reads_confirmed(r, r->out.round_confirmed);
    if (r->out.serve.to != 0) catch_up_request(r, r->out.serve.to, r->out.serve.slot_first);
}

uint32_t replica_serving(const struct replica *r)
{
    const struct run *run = &r->machine.run;
    uint32_t leader = paxos_leader(r->paxos);

    if (leader == 0 || !run->valid) return 0;
    return ballot_is(run->reign, paxos_ballot(r->paxos)) ? leader : 0;
}

uint64_t replica_fresh_ms(const struct replica *r)
{
    return r->reads.fresh_ms;
}

uint64_t replica_leaderless_ms(const struct replica *r, struct replica_time time)
{
    return r->leaderless_ms == 0 || time.now_ms < r->leaderless_ms
               ? 0
               : time.now_ms - r->leaderless_ms;
}

bool replica_hopeless(const struct replica *r)
{
    if (r->membership.removed) return true;
    return r->leaderless_ms != 0 && r->time.now_ms - r->leaderless_ms >
                                        HOPELESS_MS + GIVE_UP_TRIPS * links_rtt_ms_max(r);
}

/* --- inputs --- */

/* E2: a leader that did not run received no renewals, so that time must not count against
 * sessions or TTLs. The first input after a stall is not always a tick, and a batch that is built
 * before the correction would log a service time that includes the stall. Up to STALL_MS of the
 * loop's own work do count, or a series of slow requests would stop the clock. */
static void discount_stall(struct replica *r)
{
    const uint64_t now_ms = r->time.now_ms;

    if (now_ms - r->ticked_ms <= STALL_MS) return;
    const uint32_t cpu_ms = quarantine_cpu_ms(&r->quarantine) - r->ticked_cpu_ms;
    const uint64_t began_ms = r->ticked_ms + (cpu_ms < STALL_MS ? cpu_ms : STALL_MS);
    const uint64_t from_ms = r->stalled_until_ms > began_ms ? r->stalled_until_ms : began_ms;

    r->stalled_until_ms = now_ms;
    if (r->reign.round != 0) resolver_stalled(r->resolver, now_ms - from_ms);
}

static bool enter(struct replica *r, struct replica_time time)
{
    CHECK(time.now_ms >= r->time.now_ms);
    r->time = time;
    if (!r->stopped) discount_stall(r);
    return !r->stopped;
}

static bool has_quorum(const struct replica *r)
{
    int heard = __builtin_popcount(paxos_quorum_heard(r->paxos));

    return heard > __builtin_popcount(paxos_members(r->paxos)->voters) / 2;
}

/* Who hands over leaves all that is new to its successor. */
static bool resolves(const struct replica *r)
{
    return replica_serving(r) == r->self && !paxos_transferring(r->paxos) &&
           !r->machine.needs_migration;
}

static bool runs_background(const struct replica *r)
{
    return has_quorum(r) && !r->full.self;
}

static void tick_paxos(struct replica *r)
{
    replica_step(r, &(struct paxos_input){
                        .kind = PAXOS_IN_TICK,
                        .disk_us = r->io.disk_us == NULL ? 0 : r->io.disk_us(r->io.ctx) });
}

void replica_tick(struct replica *r, struct replica_time time)
{
    if (!enter(r, time)) return;
    r->ticked_ms = time.now_ms;
    r->ticked_cpu_ms = quarantine_cpu_ms(&r->quarantine);
    service_clock_step(&r->machine.clock, r->machine.clock_ms, time.now_ms, time.wall_ms,
               paxos_leader(r->paxos) != 0);
    tick_paxos(r);
    if (resolves(r) && runs_background(r)) {
        resolver_poll(r->resolver, resolver_now(r));
        if (!resolver_is_loading(r->resolver)) membership_tick(r);
    }
    if (replica_hopeless(r)) {
        writes_refuse(r);
        reads_refuse(r);
    }
    quarantine_expire(&r->quarantine, time.now_ms);
    reads_tick(r);
    digests_tick(r);
    full_tick(r);
    placement_tick(r);
}

/* What serves learning is for everybody whom the connection let in. */
static bool is_for_members(enum frame_kind kind)
{
    return kind != FRAME_PAXOS && kind != FRAME_SNAPSHOT_OFFER &&
           kind != FRAME_SNAPSHOT_ASK && kind != FRAME_SNAPSHOT_CHUNK;
}

bool replica_receive(struct replica *r, struct replica_time time, struct replica_peer peer,
                     struct bytes bytes)
{
    const bool strange = membership_is_stranger(r, peer);
    const uint32_t from = peer.id;
    struct frame f;

    CHECK(from >= 1 && from <= NODES_MAX);
    if (!enter(r, time) || levels_is_deaf(r, from)) return true;
    if (frame_decode(bytes, &f) != 0) return false;
    if (strange && is_for_members(f.kind)) return true;
    switch (f.kind) {
    case FRAME_PAXOS:
        f.paxos.from = from;
        if (!strange) witness_hears(&r->witnesses[from - 1], peer.incarnation, &f.paxos);
        if (!full_drops(r, &f)) {
            replica_step(r, &(struct paxos_input){ .kind = PAXOS_IN_MESSAGE,
                                                   .message = &f.paxos,
                                                   .strange = strange });
        }
        blob_unref(f.paxos.vote.proposal.batch);
        break;
    case FRAME_FORWARD:
        if (!full_drops(r, &f)) writes_forward_came(r, from, &f);
        break;
    case FRAME_FORWARD_NEXT:
        writes_next_came(r, from, &f);
        break;
    case FRAME_READ_ASK:
        reads_ask_came(r, from, &f);
        break;
    case FRAME_READ_OK:
        reads_ok_came(r, &f);
        break;
    case FRAME_SNAPSHOT_OFFER:
    case FRAME_SNAPSHOT_ASK:
    case FRAME_SNAPSHOT_CHUNK:
        if (!full_drops(r, &f)) install_frame_came(r, from, &f);
        break;
    case FRAME_DIGEST:
        digests_frame_came(r, from, &f);
        break;
    case FRAME_FULL:
        full_frame_came(r, from, &f);
        break;
    case FRAME_QUARANTINE:
        quarantine_frame_came(r, &f);
        break;
    case FRAME_PLACEMENT:
        placement_frame_came(r, from, &f);
        break;
    case FRAME_RECALL:
    case FRAME_RECALL_OK:
        mirror_leases_frame_came(r, from, &f);
        break;
    case FRAME_ATTACHED:
        r->io.attached(r->io.ctx, f.id, f.index);
        break;
    }
    return true;
}

void replica_attached(struct replica *r, struct replica_time time, uint64_t session,
                      uint64_t zxid)
{
    const struct frame f = { .kind = FRAME_ATTACHED, .id = session, .index = zxid };
    const struct members *m = paxos_members(r->paxos);

    if (!enter(r, time)) return;
    buf_clear(&r->frame);
    frame_encode(&r->frame, &f);
    /* The notice may be lost. Nothing else limits how many of them queue up on one slow link. */
    replica_send(r, (m->voters | m->learners) & ~node_bit(r->self) & ~links_backed_up(r), 0);
}

void replica_durable(struct replica *r, struct replica_time time, uint64_t seq)
{
    if (!enter(r, time)) return;
    replica_step(r, &(struct paxos_input){ .kind = PAXOS_IN_DURABLE,
                                           .seq = seq,
                                           .early = early_learning_allowed(r) });
}

void replica_listens(struct replica *r, bool listens)
{
    paxos_listens(r->paxos, listens);
}

void replica_peer_down(struct replica *r, struct replica_time time, uint32_t node)
{
    if (!enter(r, time)) return;
    catch_up_peer_down(r, node);
    replica_step(r, &(struct paxos_input){ .kind = PAXOS_IN_PEER_DOWN, .node = node });
}

void replica_peer_active(struct replica *r, struct replica_time time,
                         struct replica_peer peer)
{
    if (!enter(r, time) || levels_is_deaf(r, peer.id)) return;
    snapshots_source_active(&r->snapshots, time.now_ms, peer.id);
    if (membership_is_stranger(r, peer)) return;
    replica_step(r, &(struct paxos_input){ .kind = PAXOS_IN_PEER_ACTIVE, .node = peer.id });
}

void replica_peer_up(struct replica *r, struct replica_time time, uint32_t node)
{
    if (!enter(r, time)) return;
    quarantine_peer_up(r, node);
    placement_forget(r, node);
    if (node != replica_serving(r)) return;
    writes_peer_up(r);
    reads_peer_up(r);
}

int replica_transfer(struct replica *r, struct replica_time time, uint32_t node)
{
    const nodes_set others = paxos_members(r->paxos)->voters & ~node_bit(r->self);

    if (!enter(r, time) || replica_serving(r) != r->self) return ERR_NOT_LEADER;
    if (paxos_transferring(r->paxos)) return ERR_BUSY;
    if (node > NODES_MAX || (node == 0 ? others : others & node_bit(node)) == 0) {
        return ERR_BAD_PARAMS;
    }
    replica_step(r, &(struct paxos_input){ .kind = PAXOS_IN_TRANSFER, .node = node });
    return 0;
}

/* One slot for all that is at hand. False: nothing was proposed. */
bool replica_propose(struct replica *r, const struct members *members)
{
    uint32_t origins = 0;

    if (!paxos_can_propose(r->paxos)) return false;
    struct blob *batch = resolver_take(r->resolver, &origins);

    if (batch == NULL) return false;
    /* All servers apply a slow batch at the same time, or a request would wait for each in turn. */
    if (r->reads.renewal_waits || resolver_apply_is_slow(r->resolver))
        origins = members_all(paxos_members(r->paxos));

    replica_step(r, &(struct paxos_input){ .kind = PAXOS_IN_PROPOSE,
                                           .batch = batch,
                                           .members = *members,
                                           .urgent = origins });
    blob_unref(batch);
    return true;
}

bool replica_expects_more(const struct replica *r, uint64_t count)
{
    return r->io.more != NULL && r->io.more(r->io.ctx, (uint32_t)count);
}

/* A batch leaves in any case if it has no more room, or if the turn has no more time. */
static bool propose_next(struct replica *r)
{
    if (!resolver_has_batch(r->resolver) || !paxos_can_propose(r->paxos)) return false;
    if (resolver_room(r->resolver) && !scheduler_stage_is_over(r->scheduler, STAGE_LEADER) &&
        replica_expects_more(r, resolver_answers(r->resolver))) return false;
    return replica_propose(r, &(struct members){ 0 });
}

/* A membership change needs a moment without open slots. */
static bool may_resolve(const struct replica *r)
{
    return resolver_room(r->resolver) && !membership_is_next(r) && !links_hold_requests(r);
}

void replica_turn(struct replica *r, struct replica_time time)
{
    if (!enter(r, time)) return;
    if (paxos_can_advance(r->paxos)) {
        replica_step(r, &(struct paxos_input){ .kind = PAXOS_IN_ADVANCE });
        if (r->stopped) return;
    }
    if (r->reign.round == 0 && paxos_role(r->paxos) == PAXOS_LEADING) reign_open(r);
    catch_up_turn(r);
    mirror_leases_turn(r);
    writes_turn(r);
    levels_migrate(r);
    if (resolves(r)) {
        resolver_turn(r->resolver);
        levels_turn(r);
        writes_prefetch_subtrees(r);
        do {
            do {
                /* This is never held, because all read rounds wait for it. */
                if (!membership_is_next(r)) resolver_lift_marks(r->resolver);
                if (resolver_has_work(r->resolver) && may_resolve(r))
                    resolver_run(r->resolver, resolver_now(r), !runs_background(r));
            } while (propose_next(r));
        } while (resolves(r) && membership_turn(r));
        resolver_turn_end(r->resolver);
        writes_turn_end(r);
        mirror_leases_turn(r); /* for the writes that were just put off */
    }
    reads_turn(r);
    reads_release(r);
    install_turn(r);
}

bool replica_again(const struct replica *r)
{
    if (r->stopped) return false;
    if (snapshots_again(&r->snapshots) || catch_up_again(r)) return true;
    if (paxos_can_advance(r->paxos) || r->levels.migrates) return true;
    if (!resolves(r)) return false;
    if (resolver_is_loading(r->resolver) || resolver_prefetch_subtrees(r->resolver)) return true;
    if (resolver_lifts_marks(r->resolver) && resolver_room(r->resolver)) return !membership_is_next(r);
    return resolver_has_work(r->resolver) && may_resolve(r);
}

/* --- life --- */

/* Applies what the log knows as chosen above the state at rest. */
static int replay(struct replica *r, uint64_t chosen, char *why, size_t why_size)
{
    while (machine_slot(&r->machine) < chosen) {
        uint64_t slot = machine_slot(&r->machine) + 1;
        struct proposal p;
        bool counted;
        int code = r->io.read_log(r->io.ctx, slot, &p);

        if (code == 0) {
            code = machine_apply(&r->machine, &p, txn_applied, r, &counted);
            /* Of its own digest a replica need not ask others; those of other leaders are
             * judged by a majority when it meets them again. */
            if (r->machine.differs_slot != 0 && p.reign.node == r->self) code = ERR_DAMAGED;
            if (code == 0) r->io.applied(r->io.ctx, slot, &p, counted);
            blob_unref(p.batch);
        }
        if (code != 0) {
            snprintf(why, why_size,
                     "the log entry at position %llu cannot be applied to the state "
                     "database (%s). Either the log or the database is damaged, or they "
                     "were copied from different servers or at different times",
                     (unsigned long long) slot, error_text(code));
            return code;
        }
    }
    return 0;
}

int replica_load(struct replica *r)
{
    const struct resolver_config resolver = { r->config.scripts, r->config.seed,
                                              r->config.limits, r->config.access,
                                              r->config.denials, r->config.shares,
                                              &r->quarantine, r->config.container_delay_ms,
                                              r->config.unflushed_bytes_max, r->scheduler };
    int code = machine_init(&r->machine, r->config.applied);

    if (code == 0) quotas_preload(&r->machine.applied->view);
    r->resolver = resolver_new(&resolver, &r->machine); /* on what machine_init() loaded */
    queries_init(&r->queries, r->config.scripts, &r->machine, r->config.seed);
    r->queries.permissions.mode = r->config.access;
    r->queries.permissions.denials = r->config.denials;
    return code;
}

void replica_unload(struct replica *r)
{
    if (r->resolver != NULL) {
        r->estimated_us += resolver_estimated_us(r->resolver);
        resolver_free(r->resolver);
        queries_fini(&r->queries);
    }
    r->resolver = NULL;
    machine_fini(&r->machine);
}

static uint64_t estimated_clock(void *ctx)
{
    const struct replica *r = ctx;

    return r->time.now_ms * 1000 + r->estimated_us + resolver_estimated_us(r->resolver);
}

static struct scheduler *own_scheduler(struct replica *r)
{
    const struct user_shares *shares = r->config.shares;

    return scheduler_new(&(struct scheduler_config){
        .ctx = r,
        .now_us = estimated_clock,
        .work_percent = shares == NULL ? NULL : &shares->max[SHARE_WORK] });
}

static struct replica *alloc(const struct replica_config *config, struct replica_time time)
{
    struct replica *r = mem_zalloc(sizeof *r);

    CHECK(time.now_ms > 0);
    CHECK(config->boot > 0); /* 0 is no boot on the wire */
    r->config = *config;
    r->io = config->io;
    r->self = config->paxos.self;
    r->time = time;
    r->ticked_ms = time.now_ms;
    r->leaderless_ms = time.now_ms;
    r->scheduler = config->scheduler != NULL ? config->scheduler : own_scheduler(r);
    writes_init(r, config->boot);
    reads_init(&r->reads);
    mirror_leases_init(r);
    install_init(r);
    membership_init(r);
    levels_init(r);
    r->placements.of[config->paxos.self - 1] = config->placement;
    return r;
}

/* Of its memory as it is before anything new is promised or voted for. */
static void make_claim(struct replica *r, const struct replica_restored *restored)
{
    r->claim = (struct witness_claim){ .process = r->config.process,
                                       .boot = r->config.boot,
                                       .promised = restored->promised,
                                       .slot = machine_slot(&r->machine) };
    for (uint32_t i = 0; i < restored->votes_count; i++) {
        if (restored->votes[i].slot > r->claim.slot) r->claim.slot = restored->votes[i].slot;
    }
}

struct witness_claim replica_claim(const struct replica *r)
{
    return r->claim;
}

bool replica_meets(struct replica *r, struct replica_peer peer,
                   const struct witness_claim *claim)
{
    CHECK(peer.id >= 1 && peer.id <= NODES_MAX && peer.id != r->self);
    return witness_meets(&r->witnesses[peer.id - 1], peer.incarnation, claim);
}

struct replica *replica_new(const struct replica_config *config,
                            const struct replica_restored *restored, struct replica_time time,
                            char *why, size_t why_size)
{
    struct replica *r = alloc(config, time);
    struct members members;
    uint64_t chosen;

    r->paxos = paxos_new(&config->paxos);
    if (replica_load(r) != 0) {
        snprintf(why, why_size, "%s",
                 r->machine.level.number > LEVEL_NEWEST
                     ? REPLICA_OTHER_LEVEL
                     : "the state database does not record its log position: the "
                       "database is damaged or was written by another version of Tidelock");
        goto fail;
    }
    levels_use(r, r->machine.level.number);
    replica_recall(r, restored->chosen);
    if (replay(r, restored->chosen, why, why_size) != 0) goto fail;

    /* The state at rest may be ahead of the log: what was applied is chosen. */
    chosen = machine_slot(&r->machine);
    if (membership_load(r) != 0) {
        snprintf(why, why_size, "the list of cluster members in the state database is "
                                "damaged");
        goto fail;
    }
    members = roster_sets(&r->membership.roster);
    paxos_init(r->paxos, restored->promised, &r->machine.run, &members, time.now_ms);
    membership_tell_paxos(r);
    for (uint32_t i = 0; i < restored->votes_count; i++) {
        if (restored->votes[i].slot > chosen) paxos_restore(r->paxos, &restored->votes[i]);
    }
    make_claim(r, restored);
    return r;
fail:
    replica_free(r);
    return NULL;
}

void replica_free(struct replica *r)
{
    if (r == NULL) return;
    snapshots_fini(&r->snapshots);
    writes_fini(r);
    reads_fini(&r->reads);
    holders_fini(&r->mirrors.holders);
    replica_unload(r);
    if (r->config.scheduler == NULL) scheduler_free(r->scheduler);
    paxos_free(r->paxos);
    buf_fini(&r->frame);
    free(r);
}

struct replica_status replica_status(const struct replica *r)
{
    struct resolver_stats stats = resolver_stats(r->resolver);

    return (struct replica_status){
        .role = paxos_role(r->paxos),
        .leader = paxos_leader(r->paxos),
        .ballot = paxos_ballot(r->paxos),
        .chosen = paxos_chosen(r->paxos),
        .applied = machine_slot(&r->machine),
        .zxid = r->machine.zxid,
        .digest = r->machine.applied->digest,
        .serving = replica_serving(r) == r->self,
        .transferring = paxos_transferring(r->paxos),
        .disk_us = paxos_disk_us(r->paxos),
        .changing = r->reign.round != 0 && membership_is_next(r),
        .removed = r->membership.removed,
        .leaving = paxos_leaving(r->paxos),
        .pending_writes = r->writes.count,
        .pending_reads = r->reads.count,
        .sessions_leased = stats.leased,
        .sessions_expired = stats.expiries,
        .rounds_spared = r->reads.leased,
        .peer_confirmed = r->reads.peer_confirmed,
        .waiting_calls = stats.waiting,
        .installing = snapshots_receiving(&r->snapshots),
        .ready = placement_is_ready(r),
        .placements = r->placements.of,
        .level = r->machine.level,
        .level_newest = LEVEL_NEWEST,
        .level_used = r->levels.used,
    };
}

struct machine *replica_machine(struct replica *r)
{
    return &r->machine;
}

struct queries *replica_queries(struct replica *r)
{
    return &r->queries;
}

struct resolver *replica_resolver(struct replica *r)
{
    return r->resolver;
}

bool replica_installing(const struct replica *r)
{
    return snapshots_receiving(&r->snapshots);
}

uint64_t replica_sending(const struct replica *r)
{
    return snapshots_sending(&r->snapshots);
}

void replica_check(struct replica *r)
{
    paxos_check(r->paxos);
    CHECK(r->stopped || machine_slot(&r->machine) == paxos_chosen(r->paxos));
    CHECK(IMPLIES(r->reign.round != 0, paxos_role(r->paxos) == PAXOS_LEADING));
    CHECK((r->reign.round != 0) == resolver_started(r->resolver));
    resolver_check(r->resolver);
    writes_check(r);
    membership_check(r);
    snapshots_check(&r->snapshots);
}
