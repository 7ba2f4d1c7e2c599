#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/base/os_time.h"
#include "core/replica/next_tick.h"
#include "core/server/loop/driver_inside.h"
#include "core/server/loop/say.h"
#include "core/server/net/clock.h"
#include "core/server/net/counters.h"
#include "core/server/peers/membership.h"
#include "core/server/peers/peer_context.h"
#include "core/server/peers/stats.h"
#include "lua/host/host.h"

enum {
    FLUSH_EVERY_MS = 10000, /* bounds what a restart must apply again */
    DIRTY_BYTES = 4 << 20,  /* applied changes in memory before they are written behind */
    PAUSE_POLL_US = 1000,   /* how often the work of a paused user is tried again */
    ROUNDS_MAX = 4,         /* of starting requests in one turn */
    /* For a peer that gets a snapshot the log behind it is kept to so many times its usual
     * size. If that is not enough, the peer gets another snapshot. */
    LOG_KEEP_FACTOR = 8,
    SCRIPT_CPU_MAX_MS = 50, /* of one run: less than a heartbeat may be late */
    /* Whoever dials this address does so again in less, and would know of a cluster that was
     * founded here before: the clients of that one must not meet an empty tree. */
    FOUND_ALONE_MS = 600,
    /* How long the first election of a new cluster waits for all initial members to report
     * their format levels. A member that is lost for good must not block the others. */
    LEVELS_WAIT_MS = 5000,
    LEADERLESS_MS = 2000, /* longer than any election: the operator has to hear of it */
};

/* A server alone needs no quorum but its own, so haste disturbs nobody. */
enum { ALONE_HEARTBEAT_MS = 10, ALONE_ELECTION_MIN_MS = 30, ALONE_ELECTION_MAX_MS = 40 };

/* --- snapshots --- */

static void on_installed(void *ctx)
{
    struct driver *d = ctx;

    d->config.clients.installed(d->config.clients.ctx);
}

/* What began or ended within this turn. */
static void follow_snapshots(struct driver *d)
{
    bool installing = replica_status(d->replica).installing;
    uint64_t sending = replica_sending(d->replica);

    if (sending != d->sending && sending != 0) {
        log_line(LOG_INFO, "state",
                 "msg=\"sending a snapshot to a server that is too far behind to catch up "
                 "from the log\" slot=%llu",
                 (unsigned long long) sending);
    }
    d->sending = sending;
    if (installing == d->installing) return;
    d->installing = installing;
    log_line(LOG_INFO, "state", "msg=\"%s\"",
             installing
                 ? "this server lags too far behind: receiving a snapshot from a peer"
                 : "the snapshot transfer has ended");
    d->config.clients.installing(d->config.clients.ctx, installing);
}

/* --- what peers tell --- */

/* Before, the replica promises nothing, votes for nothing and asks for no leadership: it is
 * not driven at all. */
static bool takes_part(const struct driver *d)
{
    return d->founded && (d->levels_due_ms == 0 || !replica_awaits_levels(d->replica));
}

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
    membership_end(&d->config.datadir->identity, node, code);
    if (!joined) log_exit(EXIT_FAILURE);
    d->config.ended(d->config.ctx);
}

/* Connections are left at the end of the turn: not within the replica. */
static void follow_level(struct driver *d)
{
    d->level_changed = false;
    peers_leave_older(d->peers);
}

static void follow_members(struct driver *d)
{
    const struct roster *roster = replica_roster(d->replica);

    d->members_changed = false;
    if (roster->number == 0) return;
    say_members(roster);
    peers_follow(d->peers, roster);
}

/* Only who has left is noted as gone: one that ends before tells the others when it is
 * started again. */
static void follow_removal(struct driver *d)
{
    if (!d->parts) d->config.ended(d->config.ctx);
    d->parts = true;
    if (replica_status(d->replica).leaving) return;
    d->removed = false;
    membership_end(&d->config.datadir->identity, 0, ERR_NO_MEMBER);
}

/* Who the others are is known once this server has joined. */
static void found_when_joined(struct driver *d)
{
    if (d->founded || !d->begun || !d->config.datadir->identity.joined) return;
    const struct roster founders =
        membership_founders(&d->config.datadir->identity, d->config.advertise);
    if (founders.number != 0) replica_found(d->replica, &founders, driver_founding(d));
    d->founded = true;
    d->levels_due_ms = clock_now().now_ms + LEVELS_WAIT_MS;
}

static void end_wait_for_levels(struct driver *d, uint64_t now_ms)
{
    const bool awaits = replica_awaits_levels(d->replica);

    if (d->levels_due_ms == 0 || (awaits && now_ms < d->levels_due_ms)) return;
    d->levels_due_ms = 0;
    if (!awaits) return;
    log_line(LOG_WARN, "server",
             "msg=\"an initial member has not reported its format level\" text=\"that "
             "member might run an old version, so the new cluster may start with the "
             "oldest data format. When all members are up, run `tidelock upgrade finish` "
             "to switch to the newest format\"");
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

    found_when_joined(d);
    return held_take(&d->held, from, frame) || give_frame(d, from, frame);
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

/* --- a turn --- */

static void tell_durable(struct driver *d)
{
    uint64_t durable = log_durable(d->log);

    if (durable == d->durable) return;
    d->durable = durable;
    log_backlog_durable(&d->backlog, durable);
    peers_durable(d->peers, durable);
    replica_durable(d->replica, clock_now(), durable);
}

/* A leader's receipts confirm forwarded requests, which must not fall behind its own. */
static void limit_log_backlog(struct driver *d)
{
    peers_withhold_receipts(d->peers, log_backlog_is_large(&d->backlog) &&
                                          replica_status(d->replica).role != PAXOS_LEADING);
}

static void log_role(struct driver *d)
{
    const struct replica_status s = replica_status(d->replica);
    const uint32_t before = leader_history_newest(&d->leaders);
    const bool reached =
        before == d->config.config->id || (before != 0 && peers_stats(d->peers, before).from);

    d->role_changed = false;
    leader_history_note(&d->leaders, s.leader, reached, (uint64_t)clock_ms(CLOCK_BOOTTIME),
                 clock_ms(CLOCK_REALTIME));
    counters.leader_changes += s.leader != 0;
    say_role(&s);
}

/* Answers may allow further requests to start, which belong to this turn still. */
static void rounds(struct driver *d)
{
    const struct driver_clients *c = &d->config.clients;

    for (int i = 0; i < ROUNDS_MAX; i++) {
        c->turn(c->ctx);
        d->gathers = false;
        if (takes_part(d)) replica_turn(d->replica, clock_now());
        /* One that is tired comes back after the loop has looked at its sockets and timers. */
        if (!c->again(c->ctx) || replica_again(d->replica)) return;
    }
}

static void submit_log(struct driver *d)
{
    if (d->appended == 0) return;
    sync_latency_begin(&d->syncs, d->appended, clock_us()); /* first: it may be on disk at once */
    log_submit(d->log);
    d->appended = 0;
}

static void on_tick(uv_timer_t *timer);

/* An idle server costs a third so. What came in this turn may be due before the tick that was
 * planned: the loss of a leader, above all. */
static void plan_tick(struct driver *d)
{
    const uint64_t within_ms = takes_part(d) ? replica_tick_within_ms(d->replica) : TICK_MS;
    const uint64_t now_ms = uv_now(d->config.loop), due_ms = d->ticked_ms + within_ms;

    if (due_ms == d->tick_due_ms || uv_is_closing((uv_handle_t *) &d->tick)) return;
    d->tick_due_ms = due_ms;
    uv_timer_start(&d->tick, on_tick, due_ms > now_ms ? due_ms - now_ms : 0, 0);
}

/* For what waits less than a tick. After a batch has gathered, paused work is tried too. */
static void plan_wake(struct driver *d)
{
    struct user_shares *shares = d->config.shares;

    if (d->gathers) {
        waker_wake_at(&d->wake, d->gather.wake_us);
    } else if (shares->pausing) {
        waker_wake_at(&d->wake, clock_us() + PAUSE_POLL_US);
    }
    shares->pausing = false;
}

static void on_prepare(uv_prepare_t *prepare)
{
    struct driver *d = prepare->data;
    const struct driver_clients *c = &d->config.clients;

    state_ahead_turn(d->state);
    tell_durable(d);
    limit_log_backlog(d);
    queries_turn(driver_queries(d));
    if (d->is_long) peers_flush(d->peers); /* heartbeats do not wait until the work is done */
    rounds(d);
    peers_flush(d->peers); /* first: what a peer has to do takes longest */
    submit_log(d);
    c->flush(c->ctx);
    gather_answered(&d->gather, clock_us());
    plan_wake(d);
    state_turn(d->state, machine_slot(replica_machine(d->replica)));
    if (d->members_changed) follow_members(d);
    if (d->level_changed) follow_level(d);
    if (d->removed) follow_removal(d);
    if (d->role_changed) log_role(d);
    follow_snapshots(d);
    d->is_long = replica_again(d->replica) || queries_are_tired(driver_queries(d));
    /* What is left, or got room by the flush, is the next turn's: do not sleep before it.
     */
    if (c->again(c->ctx) || replica_again(d->replica)) waker_wake(&d->wake);
    plan_tick(d);
}

static void wake_loop(void *ctx)
{
    struct driver *d = ctx;

    waker_wake(&d->wake);
}

/* On the log's thread. The log is there once something was submitted to it. */
static void on_durable(void *ctx)
{
    struct driver *d = ctx;

    if (sync_latency_watch(&d->syncs)) sync_latency_durable(&d->syncs, log_durable(d->log), clock_us());
    waker_wake(&d->wake);
}

static bool disk_is_full(const struct driver *d)
{
    return log_spent(d->log) || state_spent(d->state);
}

static void flush_when_due(struct driver *d, uint64_t now_ms)
{
    uint64_t applied = machine_slot(replica_machine(d->replica));

    if (now_ms < d->flush_due_ms) return;
    d->flush_due_ms = now_ms + FLUSH_EVERY_MS;
    if (applied > state_flushed(d->state)) state_flush(d->state, applied);
}

/* What is on disk as state is needed as log by watches and peers that come back, and by a
 * peer that is sent a snapshot. */
static void trim_log(struct driver *d)
{
    uint64_t keep_bytes = d->config.config->log_keep_bytes;
    uint64_t slot = log_slot_within(d->log, keep_bytes), flushed = state_flushed(d->state);
    uint64_t sending = replica_sending(d->replica);

    if (sending != 0 && slot > sending + 1) {
        slot = log_slot_within(d->log, LOG_KEEP_FACTOR * keep_bytes);
        if (slot < sending + 1) slot = sending + 1;
    }
    if (slot > flushed) slot = flushed;
    if (slot > d->trimmed) log_trim(d->log, slot);
    if (slot > d->trimmed) d->trimmed = slot;
}

/* Whatever else is kept. */
static void trim_damaged(struct driver *d)
{
    uint64_t slot = log_slot_damaged(d->log);

    if (slot != 0 && slot <= state_flushed(d->state) + 1) log_trim(d->log, slot);
}

static void tell_leaderless(struct driver *d, struct replica_time time)
{
    const bool leaderless = replica_leaderless_ms(d->replica, time) >= LEADERLESS_MS;

    if (leaderless && !d->leaderless) say_leaderless();
    d->leaderless = leaderless;
}

static void on_tick(uv_timer_t *timer)
{
    struct driver *d = timer->data;
    const struct replica_time time = clock_now();

    replica_full(d->replica, disk_is_full(d));
    replica_nearly_full(d->replica, log_full(d->log) || state_full(d->state));
    log_defer_spare(d->log, state_reclaim(d->state, log_full(d->log)));
    replica_listens(d->replica, d->config.clients.listens(d->config.clients.ctx));
    d->begun = d->begun || time.now_ms >= d->begins_ms;
    found_when_joined(d);
    end_wait_for_levels(d, time.now_ms);
    if (takes_part(d)) {
        replica_tick(d->replica, time);
        tell_leaderless(d, time);
        say_timer_failures(driver_resolver(d));
    }
    flush_when_due(d, time.now_ms);
    trim_log(d);
    trim_damaged(d);
    driver_lower_level(d, time.now_ms);
    d->ticked_ms = uv_now(d->config.loop);
}

/* --- start --- */

static int open_log(struct driver *d, struct log_recovered *recovered, char *why,
                    size_t why_size)
{
    const struct config *c = d->config.config;
    const struct log_config config = { .dir = d->config.datadir->log,
                                       .segment_bytes = c->log_segment_bytes,
                                       .cluster = config_cluster_hash(c),
                                       .node = c->id,
                                       .slot_at_rest = store_slot(&d->store),
                                       .on_durable = on_durable,
                                       .ctx = d };

    int code = log_open(&config, &d->log, recovered, why, why_size);
    if (code != 0) return code;
    d->boot = recovered->boot;
    say_recovered(recovered);
    return identity_settle(&d->config.datadir->identity, why);
}

static int open_state(struct driver *d, char *why, size_t why_size)
{
    const struct state_config config = { .dir = d->config.datadir->state,
                                         .cache_bytes = d->config.config->cache_bytes,
                                         .dirty_bytes = DIRTY_BYTES,
                                         .seed = os_random(),
                                         .audit_ms = driver_audit_ms(d->config.config),
                                         .on_flushed = wake_loop,
                                         .ctx = d };

    int code = state_open(&config, &d->state, why, why_size);
    d->store = (struct store){ d->state, on_installed, d };
    d->held.state = d->state;
    d->held.ctx = d;
    d->held.give = on_held_frame;
    return code;
}

static void open_peers(struct driver *d)
{
    const struct peers_config config = { .loop = d->config.loop,
                                         .config = d->config.config,
                                         .identity = &d->config.datadir->identity,
                                         .advertise = d->config.advertise,
                                         .cluster = config_cluster_hash(d->config.config),
                                         .seed = os_random(),
                                         .events = { d, on_frame, on_meets, on_speaks,
                                                     on_up, on_down, on_refused, on_active } };

    d->peers = peers_new(&config);
}

static struct paxos_config paxos_config_of(const struct config *c)
{
    struct paxos_config p = { .self = c->id,
                              .heartbeat_ms = c->heartbeat_ms,
                              .election_min_ms = c->election_min_ms,
                              .election_max_ms = c->election_max_ms,
                              .lease_ms = c->lease_ms,
                              .seed = os_random() };

    if (config_is_alone(c)) {
        p.heartbeat_ms = ALONE_HEARTBEAT_MS;
        p.election_min_ms = ALONE_ELECTION_MIN_MS;
        p.election_max_ms = ALONE_ELECTION_MAX_MS;
        p.lease_ms = 0; /* there is nobody to ask anyway */
    }
    return p;
}

static int open_replica(struct driver *d, const struct log_recovered *recovered, char *why,
                        size_t why_size)
{
    const struct replica_config config = {
        .paxos = paxos_config_of(d->config.config),
        .founders = membership_founders(&d->config.datadir->identity, d->config.advertise),
        .incarnation = d->config.datadir->identity.incarnation,
        .level_used = d->config.datadir->identity.level,
        .placement = d->config.config->placement,
        .io = driver_io(d),
        .store = store_hooks(&d->store),
        .limits = { d->config.config->tree_nodes_max, d->config.config->tree_bytes_max },
        .access = d->config.config->access,
        .denials = d->config.denials,
        .shares = d->config.shares,
        .scripts = host_scripts(d->host),
        .applied = state_applied(d->state),
        .boot = d->boot,
        .process = os_random(),
        .seed = os_random(),
    };
    const struct replica_restored restored = { .promised = recovered->promised,
                                               .chosen = recovered->chosen,
                                               .votes_count = recovered->votes_count,
                                               .votes = recovered->votes };

    d->replica = replica_new(&config, &restored, clock_now(), why, why_size);
    if (d->replica == NULL) return ERR_DAMAGED;
    log_forget_doubtful(d->log, recovered, &replica_machine(d->replica)->run);
    d->members_changed = true;
    d->removed = !membership_is_mine(&d->config.datadir->identity, replica_roster(d->replica));
    if (d->removed) replica_leave(d->replica);
    return 0;
}

/* One that has decided something is known by its directory. */
static bool founds_alone(const struct driver *d, const struct log_recovered *recovered)
{
    const struct identity *i = &d->config.datadir->identity;

    return i->number == IDENTITY_NUMBER_FOUNDED && i->config->members_count == 1 &&
           !config_is_alone(i->config) && recovered->chosen == 0;
}

static void start_handles(struct driver *d)
{
    uv_loop_t *loop = d->config.loop;

    CHECK(uv_timer_init(loop, &d->tick) == 0);
    CHECK(uv_prepare_init(loop, &d->prepare) == 0);
    d->tick.data = d->prepare.data = d;
    uv_timer_start(&d->tick, on_tick, TICK_MS, 0);
    uv_prepare_start(&d->prepare, on_prepare);
}

static void votes_release(struct log_recovered *recovered)
{
    for (uint32_t i = 0; i < recovered->votes_count; i++) {
        blob_unref(recovered->votes[i].proposal.batch);
    }
}

int driver_open(const struct driver_config *config, struct driver **driver, char *why,
                size_t why_size)
{
    struct driver *d = mem_zalloc(sizeof *d);
    struct log_recovered *recovered = mem_zalloc(sizeof *recovered);

    *driver = d;
    d->config = *config;
    waker_init(&d->wake, config->loop);
    held_init(&d->held);
    d->host = host_new(
        (struct sandbox_budget){ SCRIPT_MEMORY_MAX, SCRIPT_FUEL_MAX, SCRIPT_CPU_MAX_MS });
    host_limit_cache(d->host, config->config->recipe_cache_bytes);
    int code = open_state(d, why, why_size);
    if (code == 0) code = open_log(d, recovered, why, why_size);
    if (code == 0) {
        open_peers(d);
        code = open_replica(d, recovered, why, why_size);
    }
    d->begun = !founds_alone(d, recovered);
    d->begins_ms = clock_now().now_ms + FOUND_ALONE_MS;
    votes_release(recovered);
    free(recovered);
    if (code != 0) return code;
    found_when_joined(d);
    start_handles(d);

    const struct witness_claim claim = replica_claim(d->replica);

    return peers_start(d->peers, &claim, why, why_size);
}

/* --- end --- */

void driver_close(struct driver *d)
{
    bool started = d->replica != NULL;

    if (d->peers != NULL) peers_stop(d->peers);
    if (started) replica_free(d->replica);
    d->replica = NULL;
    d->held.give = NULL;
    if (d->state != NULL) state_close(d->state);
    if (d->log != NULL) log_close(d->log);
    host_free(d->host);
    waker_close(&d->wake); /* now that nobody wakes us any more */
    if (!started) return;
    uv_close((uv_handle_t *)&d->tick, NULL);
    uv_close((uv_handle_t *)&d->prepare, NULL);
}

void driver_free(struct driver *d)
{
    if (d->peers != NULL) peers_free(d->peers);
    free(d);
}

/* --- what clients ask --- */

/* A write is only queued here, so those of one iteration share a reading of the clocks. */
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
    return replica_read(d->replica, clock_now(), tag, session);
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
        .lag_ms = fresh_ms == 0 || now.now_ms < fresh_ms ? UINT64_MAX : now.now_ms - fresh_ms,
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
