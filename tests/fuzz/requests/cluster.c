#include "tests/fuzz/requests/cluster.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/resolver/inside.h"
#include "core/replica/frame.h"
#include "core/replica/next_tick.h"
#include "core/server/clients/audit_log.h"
#include "core/server/clients/msgpack/protocol.h"
#include "core/server/clients/service.h"
#include "core/server/clients/zookeeper/protocol.h"
#include "lua/host/host.h"
#include "tests/sim/server/effects.h"
#include "tests/sim/server/front.h"
#include "tests/sim/runner/jobs.h"
#include "tests/sim/faults/pauses.h"
#include "tests/sim/server/port.h"
#include "tests/sim/world/world.h"

enum {
    DELAY_US =
        100, /* of a frame, and of a log write; equal, so no frame overtakes its write */
    ACCEPT_US = 200,
    ELECTION_US_MAX = 10000000,
    SCRIPT_CPU_MS = 50,
    RECIPE_CACHE_BYTES = 48 << 20, /* so that inputs fill it, and memory beyond it shows */
    CELL_OVERHEAD_BYTES = 160,
    SMALL_TREE_NODES = 40,
    SMALL_TREE_BYTES = 20000,
    SMALL_SHARE = 2,
    SMALL_SHARE_BYTES = 2000,
    SMALL_SHARE_RATE = 20,
};

struct stored {         /* what survives a restart, in addition to the applied state */
    struct vote *votes; /* by slot */
    uint64_t slots, chosen, log_bytes;
    struct ballot promised;
    uint64_t nearly_full_until_us;
};

struct task {
    struct server *server;
    uint64_t life;
    uint64_t number; /* of a log write, or of a frame's sender */
    struct buf frame;
};

static struct world world;
static struct cluster_options options;
static struct stored stored[SIM_NODES_MAX];
static uint32_t working;    /* the server that the current event belongs to, or 0 */
static bool ends_iteration; /* the current event does */

static struct stored *stored_of(const struct server *n)
{
    return &stored[n->id - 1];
}

static struct server *server_at(uint32_t number)
{
    return &world.nodes[number % options.servers];
}

/* --- events --- */

static struct task *schedule(struct server *n, uint64_t delay_us, happen_fn run)
{
    struct task *e = mem_alloc(sizeof *e);

    *e = (struct task){ .server = n, .life = n->life };
    world_at(&world, delay_us, run, e);
    return e;
}

static bool is_current(const struct task *e)
{
    return e->server->up && e->server->life == e->life;
}

bool cluster_turns_take_time;
static uint64_t syncs_stall_until_us;
static uint64_t latest_turn_us[NODES_MAX + 1]; /* 0 unless turns take time */

static void on_turn(struct world *w, void *ctx)
{
    const struct task *e = ctx;
    struct server *n = e->server;

    (void) w;
    if (is_current(e)) {
        const uint64_t began_us = cluster_monotonic_us();

        n->turning = false;
        front_turn(n);
        latest_turn_us[n->id] =
            cluster_turns_take_time ? cluster_monotonic_us() - began_us : 0;
        working = n->id;
        ends_iteration = true;
        if (options.observer == NULL) replica_check(n->replica);
        if (replica_again(n->replica)) node_soon(n);
    }
    free(ctx);
}

static void on_tick(struct world *w, void *ctx)
{
    const struct task *e = ctx;
    struct server *n = e->server;

    if (is_current(e)) {
        replica_full(n->replica, disk_is_full(n));
        replica_nearly_full(n->replica, w->now_us < stored_of(n)->nearly_full_until_us);
        replica_listens(n->replica, front_listens(n));
        replica_tick(n->replica, node_time(n));
        node_soon(n);
        /* Timers that run back to back cost real time, while virtual time would barely move. */
        const uint64_t within_ms = replica_tick_within_ms(n->replica);

        schedule(n, 1000 * (within_ms < TICK_MS ? TICK_MS : within_ms), on_tick);
    }
    free(ctx);
}

static void on_durable(struct world *w, void *ctx)
{
    const struct task *e = ctx;

    (void) w;
    if (is_current(e)) {
        replica_durable(e->server->replica, node_time(e->server), e->number);
        node_soon(e->server);
    }
    free(ctx);
}

static void on_frame(struct world *w, void *ctx)
{
    struct task *e = ctx;
    const struct replica_peer from = { (uint32_t) e->number, e->number };

    (void) w;
    if (is_current(e)) {
        CHECK(replica_receive(e->server->replica, node_time(e->server), from,
                              buf_bytes(&e->frame)));
        node_soon(e->server);
    }
    buf_fini(&e->frame);
    free(e);
}

/* --- what the simulator's front and sockets expect of a server --- */

struct replica_time node_time(const struct server *n)
{
    const uint64_t ms = world.now_us / 1000;

    return (struct replica_time){ .now_ms = ms + 1,
                                  .wall_ms = (int64_t) ms + n->wall_offset_ms };
}

int node_strong_read(struct server *n, uint64_t tag, uint64_t session)
{
    return replica_read(n->replica, node_time(n), tag, session);
}

/* A turn takes time, so that a server that is never idle cannot stop the clock. */
void node_soon(struct server *n)
{
    working = n->id;
    if (!n->turning) schedule(n, 10 + latest_turn_us[n->id], on_turn);
    n->turning = true;
}

bool node_defers(struct server *n, happen_fn run, void *ctx)
{
    (void) n, (void) run, (void) ctx;
    return false;
}

int node_read_log(const struct server *n, uint64_t slot, struct proposal *p)
{
    const struct stored *s = stored_of(n);

    if (slot >= s->slots || s->votes[slot].slot == 0) return ERR_NO_NODE;
    *p = s->votes[slot].proposal;
    blob_ref(p->batch);
    return 0;
}

bool disk_is_full(const struct server *n)
{
    return world.now_us < n->disk.full_until_us;
}

void jobs_broken(const char *why)
{
    fprintf(stderr, "%s\n", why);
    abort();
}

const struct lua_host *driver_host(const struct driver *d)
{
    return d->server->host;
}

/* --- the replica's effects --- */

static struct {
    uint64_t until_us;
    uint32_t server; /* 0: no batch has been sent yet */
    uint64_t slot, count;
} late;

/* Copies of the late batch wait behind it, and so does a catch-up. They arrive in separate
 * iterations, because a real server stops reading from a peer after slow work. */
static uint64_t lateness_us(uint32_t to, struct bytes frame)
{
    struct frame f;

    if (world.now_us >= late.until_us) return 0;
    CHECK(frame_decode(frame, &f) == 0);
    if (f.paxos.vote.proposal.batch == NULL) return 0;
    blob_unref(f.paxos.vote.proposal.batch);
    if (late.server == 0) {
        late.server = to;
        late.slot = f.paxos.slot;
    }
    if (to != late.server || (f.paxos.slot != late.slot && f.paxos.kind != PAXOS_LEARN))
        return 0;
    return late.until_us - world.now_us + DELAY_US * late.count++;
}

static void io_send(void *ctx, nodes_set to, uint64_t after, struct bytes frame)
{
    const struct server *n = ctx;

    (void) after;
    for (uint32_t id = 1; id <= options.servers; id++) {
        if ((to & node_bit(id)) == 0) continue;
        struct task *e =
            schedule(server_at(id - 1), DELAY_US + lateness_us(id, frame), on_frame);

        e->number = n->id;
        buf_put_bytes_raw(&e->frame, frame);
    }
}

static void store_vote(struct stored *s, const struct vote *v)
{
    if (v->slot >= s->slots) {
        s->votes = mem_grow(s->votes, 2 * v->slot * sizeof *s->votes);
        while (s->slots < 2 * v->slot) s->votes[s->slots++] = (struct vote){ 0 };
    }
    s->log_bytes += blob_bytes(v->proposal.batch).len;
    s->log_bytes -= blob_bytes(s->votes[v->slot].proposal.batch).len;
    blob_ref(v->proposal.batch);
    blob_unref(s->votes[v->slot].proposal.batch);
    s->votes[v->slot] = *v;
}

static void io_write(void *ctx, const struct paxos_write *w)
{
    struct stored *s = stored_of(ctx);

    s->promised = w->promised;
    s->chosen = w->chosen;
    if (w->vote.slot != 0) store_vote(s, &w->vote);
    const uint64_t stall_us =
        syncs_stall_until_us > world.now_us ? syncs_stall_until_us - world.now_us : 0;

    schedule(ctx, stall_us + DELAY_US, on_durable)->number = w->seq;
}

static int io_read_log(void *ctx, uint64_t slot, struct proposal *p)
{
    return node_read_log(ctx, slot, p);
}

static void io_txn(void *ctx, const struct txn *t, uint64_t zxid)
{
    front_txn(ctx, t, zxid);
}

static void io_answer(void *ctx, uint64_t tag, int code, struct bytes result)
{
    front_answer(ctx, tag, code, result);
}

static void io_ready(void *ctx, uint64_t tag, int code)
{
    front_ready(ctx, tag, code);
}

static void io_applied(void *ctx, uint64_t slot, const struct proposal *p, bool counted)
{
    (void) p, (void) counted;
    front_applied(ctx, slot);
}

static void io_recalled(void *ctx, uint64_t slot, uint64_t zxid_first, uint64_t zxid_last)
{
    front_recalled(ctx, slot, zxid_first, zxid_last);
}

static void io_attached(void *ctx, uint64_t session, uint64_t zxid)
{
    front_attached(ctx, session, zxid);
}

static void io_level(void *ctx, uint32_t level)
{
    ((struct server *) ctx)->level_stored = level;
}

static void io_stop(void *ctx, uint64_t slot, const char *why)
{
    broken(&world, "server %u stops at slot %" PRIu64 ": %s", ((struct server *) ctx)->id,
           slot, why);
}

static void io_ignore(void *ctx)
{
    (void) ctx;
}

/* --- starting and stopping --- */

static struct roster initial_members(void)
{
    struct roster m = { .number = 1 };

    for (uint32_t id = 1; id <= options.servers; id++) {
        struct member *one = &m.at[m.count++];

        *one = (struct member){ .id = id, .kind = MEMBER_VOTER, .incarnation = id };
        snprintf(one->peer, sizeof one->peer, "node%u:1", id);
    }
    return m;
}

static struct replica_config config_of(struct server *n)
{
    const struct tx_limits small = { SMALL_TREE_NODES, SMALL_TREE_BYTES };

    return (struct replica_config){
        .paxos = { .self = n->id,
                   .heartbeat_ms = HEARTBEAT_MS,
                   .election_min_ms = ELECTION_MIN_MS,
                   .election_max_ms = ELECTION_MAX_MS,
                   .seed = 1 },
        .founders = initial_members(),
        .founding = 1,
        .incarnation = n->id,
        .level_used = n->level_stored,
        .io = { .ctx = n,
                .send = io_send,
                .write = io_write,
                .read_log = io_read_log,
                .txn = io_txn,
                .answer = io_answer,
                .ready = io_ready,
                .role = io_ignore,
                .applied = io_applied,
                .recalled = io_recalled,
                .attached = io_attached,
                .members = io_ignore,
                .removed = io_ignore,
                .level = io_level,
                .stop = io_stop },
        .store = memory_store_hooks(&n->store),
        .scripts = host_scripts(n->host),
        .limits = options.small_tree ? small : (struct tx_limits){ 0 },
        .access = options.access,
        .denials = &n->front->service.denials,
        .shares = &n->front->service.user_shares,
        .applied = &n->applied,
        .boot = n->life + 1,
        .process = n->life + 1,
        .seed = 7,
    };
}

static void start_replica(struct server *n)
{
    const struct stored *s = stored_of(n);
    const struct replica_config config = config_of(n);
    struct vote open[WINDOW_MAX];
    struct replica_restored log = { .promised = s->promised,
                                    .chosen = s->chosen,
                                    .votes = open };
    char why[256];

    for (uint64_t slot = s->chosen + 1; slot < s->slots && slot <= s->chosen + WINDOW_MAX;
         slot++) {
        if (s->votes[slot].slot != 0) open[log.votes_count++] = s->votes[slot];
    }
    n->replica = replica_new(&config, &log, node_time(n), why, sizeof why);
    if (n->replica == NULL) broken(&world, "server %u does not start: %s", n->id, why);
}

static void introduce(struct server *n, const struct server *peer)
{
    if (replica_speaks(n->replica, peer->id, replica_status(peer->replica).level_newest))
        replica_peer_up(n->replica, node_time(n), peer->id);
}

static void shrink_shares(struct user_shares *shares)
{
    for (enum share_kind kind = 0; kind < SHARE_KINDS; kind++) {
        const bool is_size = strstr(share_key(kind), "bytes") != NULL;

        shares->max[kind] = is_size ? SMALL_SHARE_BYTES : SMALL_SHARE;
    }
    shares->max[SHARE_RATE] = SMALL_SHARE_RATE;
    shares->max[SHARE_WORK] = USER_WORK_PERCENT;
}

static void start_server(struct server *n)
{
    front_wire = &MSGPACK_PROTOCOL;
    front_start(n);
    n->front->config.access = options.access;
    if (options.default_shares)
        memcpy(n->front->service.user_shares.max, SHARE_DEFAULTS, sizeof SHARE_DEFAULTS);
    if (options.small_shares) shrink_shares(&n->front->service.user_shares);
    CHECK(service_open(&n->front->service, &ZOOKEEPER_PROTOCOL, NULL, NULL, 0) == 0);
    if (options.observer != NULL) n->front->service.feed.page_nodes = FEED_PAGE_NODES;
    n->host = host_new((struct sandbox_budget){ SCRIPT_MEMORY_MAX, SCRIPT_FUEL_MAX,
                                                options.observer ? SCRIPT_CPU_MS : 0 });
    host_limit_cache(n->host, RECIPE_CACHE_BYTES);
    start_replica(n);
    audit_log_open(&n->front->service, "");
    if (options.observer != NULL)
        replica_quarantine(n->replica)->clock = options.observer->clock;
    /* Fingerprints are computed only while the quarantine has an entry. */
    if (options.observer == NULL)
        quarantine_add(replica_quarantine(n->replica), 1,
                       node_time(n).now_ms + QUARANTINE_MS);
    n->up = true;
    n->turning = false;
    schedule(n, 0, on_tick);
    for (uint32_t i = 0; i < options.servers; i++) {
        if (server_at(i) == n || !server_at(i)->up) continue;
        introduce(n, server_at(i));
        introduce(server_at(i), n);
    }
}

static void stop_server(struct server *n)
{
    machine_check(replica_machine(n->replica));
    n->up = false;
    n->life++;
    audit_log_close(&n->front->service);
    front_end(n);
    replica_free(n->replica);
    host_free(n->host);
}

static bool has_leader(void)
{
    for (uint32_t i = 0; i < options.servers; i++) {
        if (replica_status(server_at(i)->replica).serving) return true;
    }
    return false;
}

void cluster_start(const struct cluster_options *o)
{
    options = *o;
    world =
        (struct world){ .options = { .nodes = o->servers, .guests = 1, .flight_us = 1 } };
    rng_init(&world.rng, 1);
    events_init(&world);
    for (uint32_t i = 0; i < o->servers; i++) {
        struct server *n = server_at(i);

        *n = (struct server){ .world = &world,
                              .id = i + 1,
                              .wall_offset_ms = 1700000000000 };
        kv_overlay_init(&n->applied, NULL, 1);
        if (o->observer != NULL) o->observer->state_created(&n->applied);
        memory_store_init(&n->store, &n->applied, NULL, 4096);
        start_server(n);
    }
    while (!has_leader()) {
        cluster_run(10000);
        CHECK(world.now_us < ELECTION_US_MAX);
    }
}

void cluster_stop(void)
{
    for (uint32_t i = 0; i < options.servers; i++) stop_server(server_at(i));
    while (events_run_next(&world)) continue; /* each event frees its own memory */
    events_fini(&world);
    for (uint32_t i = 0; i < options.servers; i++) {
        struct stored *s = &stored[i];

        while (s->slots > 0) blob_unref(s->votes[--s->slots].proposal.batch);
        free(s->votes);
        *s = (struct stored){ 0 };
        memory_store_fini(&server_at(i)->store);
        kv_overlay_fini(&server_at(i)->applied);
    }
}

/* --- steps --- */

static uintptr_t runs_begun, run_at_deadline;

static void on_deadline(struct world *w, void *run)
{
    (void) w;
    run_at_deadline = (uintptr_t) run;
}

void cluster_run(uint64_t us)
{
    world_at(&world, us, on_deadline, (void *) ++runs_begun);
    while (run_at_deadline != runs_begun) {
        working = 0;
        ends_iteration = false;
        if (options.observer != NULL) options.observer->event_begins();
        CHECK(events_run_next(&world));
        if (options.observer == NULL) continue;
        options.observer->event_ended(working, ends_iteration);
        if (ends_iteration && options.observer->must_pause()) return;
    }
}

uint64_t cluster_now_us(void)
{
    return world.now_us;
}

uint64_t cluster_monotonic_us(void)
{
    return world.now_us +
           (options.observer != NULL ? options.observer->cpu_ns() / 1000 : 0);
}

uint64_t cluster_events(void)
{
    return world.stats.events;
}

uint64_t cluster_cpu_ns(void)
{
    return options.observer != NULL ? options.observer->cpu_ns() : 1000 * world.now_us;
}

uint64_t cluster_disk_bytes(void)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < options.servers; i++) {
        const struct kv_overlay *state = &server_at(i)->applied;

        bytes += stored[i].log_bytes + stored[i].slots * sizeof(struct vote);
        bytes += state->bytes + state->count * CELL_OVERHEAD_BYTES;
    }
    return bytes;
}

static struct replica *most_advanced(void)
{
    struct replica *best = server_at(0)->replica;

    for (uint32_t i = 1; i < options.servers; i++) {
        struct replica *r = server_at(i)->replica;

        if (replica_machine(r)->zxid > replica_machine(best)->zxid) best = r;
    }
    return best;
}

uint32_t cluster_level(void)
{
    return replica_status(most_advanced()).level.number;
}

uint64_t cluster_zxid(void)
{
    return replica_machine(most_advanced())->zxid;
}

uint64_t cluster_held_requests(void)
{
    uint64_t held = 0;

    for (uint32_t i = 0; i < options.servers; i++)
        held += resolver_stats(replica_resolver(server_at(i)->replica)).held;
    return held;
}

uint64_t cluster_waiting_calls(const char *user)
{
    uint64_t calls = 0;

    for (uint32_t i = 0; i < options.servers; i++) {
        const struct resolver *r = replica_resolver(server_at(i)->replica);

        LIST_EACH(at, &r->ledgers.usage.all)
        {
            const struct user_usage *u = CONTAINER_OF(at, struct user_usage, member);

            if (strcmp(u->name, user) == 0) calls += u->used[SHARE_WAITING_CALLS];
        }
    }
    return calls;
}

static uint64_t kept_by_others(const struct user_ledger *ledger, const char *user)
{
    uint64_t bytes = 0;

    LIST_EACH(at, &ledger->all)
    {
        const struct user_usage *u = CONTAINER_OF(at, struct user_usage, member);

        if (strcmp(u->name, user) != 0 && u->kept_bytes <= USER_WAITING_BYTES_MAX)
            bytes += u->kept_bytes;
    }
    return bytes;
}

uint64_t cluster_waiting_bytes(const char *user)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < options.servers; i++) {
        const struct resolver *r = replica_resolver(server_at(i)->replica);
        const uint64_t kept = r->calls->kept_bytes -
                              kept_by_others(&r->ledgers.usage, user) -
                              kept_by_others(&r->ledgers.foreign_usage, user);

        if (kept > bytes) bytes = kept;
    }
    return bytes;
}

bool cluster_overcharges_origins(uint64_t bytes_max)
{
    for (uint32_t i = 0; i < options.servers; i++) {
        const struct calls *all = replica_resolver(server_at(i)->replica)->calls;
        uint64_t copies = 0;

        for (uint32_t origin = 0; origin <= NODES_MAX; origin++) {
            copies += all->by_origin[origin].count;
            if (all->by_origin[origin].request_bytes > bytes_max) return true;
        }
        if (copies > all->count * (1 + CALL_ASKERS_MAX)) return true;
    }
    return false;
}

struct kv_view *cluster_view(void)
{
    return &replica_machine(most_advanced())->applied->view;
}

void cluster_restart(uint32_t server)
{
    struct server *n = server_at(server);

    if (replica_status(n->replica).removed) return; /* a real server refuses to start */
    stop_server(n);
    kv_overlay_clear(&n->applied); /* so that the whole log is applied again */
    for (uint32_t i = 0; i < options.servers; i++) {
        if (server_at(i) != n)
            replica_peer_down(server_at(i)->replica, node_time(n), n->id);
    }
    start_server(n);
}

void cluster_stall_syncs(uint64_t ms)
{
    syncs_stall_until_us = world.now_us + 1000 * ms;
}

void cluster_delay_batch(uint64_t ms)
{
    late.until_us = world.now_us + 1000 * ms;
    late.server = 0;
    late.count = 0;
}

void cluster_fill_disk(uint32_t server, uint64_t ms, bool completely)
{
    struct server *n = server_at(server);

    stored_of(n)->nearly_full_until_us = world.now_us + 1000 * ms;
    if (completely) n->disk.full_until_us = world.now_us + 1000 * ms;
}

void cluster_shift_wall_clock(uint32_t server, int64_t ms)
{
    server_at(server)->wall_offset_ms += ms;
}

struct wire *cluster_connect(uint32_t server, const struct client_protocol *protocol,
                             const struct wire_owner *owner, const struct conn **conn)
{
    struct driver *d = server_at(server)->front;
    const uint64_t before = d->service.conns_ever;

    /* The simulator's port has one listener, so it is switched to the wanted protocol. */
    d->port.listener = &d->service.entrances[protocol == &ZOOKEEPER_PROTOCOL].stream;
    struct wire *wire = wire_open(&world, d->server->id - 1, owner);

    cluster_run(ACCEPT_US);
    *conn = NULL;
    LIST_EACH(at, &d->service.conns)
    {
        const struct conn *c = CONTAINER_OF(at, struct conn, member);

        if (c->number > before) *conn = c;
    }
    return wire;
}
