/* driver.c -- opens and closes the log, the state, the peers and the replica. */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/base/os_time.h"
#include "core/history/store.h"
#include "core/replica/first_slot.h"
#include "core/server/loop/driver_inside.h"
#include "core/server/loop/say.h"
#include "core/server/net/clock.h"
#include "core/server/peers/membership.h"
#include "core/server/peers/peer_context.h"
#include "core/server/peers/rival_check.h"
#include "lua/host/host.h"

enum {
    DIRTY_BYTES = 4 << 20,  /* applied changes in memory before they are written behind */
    /* The largest transaction on top of this stays below the size at which state_turn() blocks. */
    UNFLUSHED_BYTES_MAX = 6 * DIRTY_BYTES,
    SCRIPT_CPU_MAX_MS = 50, /* of one run: less than a heartbeat may be late */
    /* Whoever dials this address does so again in less, and would know of a cluster that was
     * founded here before: the clients of that one must not meet an empty tree. */
    FOUND_ALONE_MS = 600,
};

/* A server alone needs no quorum but its own, so haste disturbs nobody. */
enum { ALONE_HEARTBEAT_MS = 10, ALONE_ELECTION_MIN_MS = 30, ALONE_ELECTION_MAX_MS = 40 };

static void on_installed(void *ctx)
{
    struct driver *d = ctx;

    d->has_installed = true;
    d->config.clients.installed(d->config.clients.ctx);
}

static void wake_loop(void *ctx)
{
    struct driver *d = ctx;

    waker_wake(&d->wake);
}

static void before_flush(void *ctx)
{
    const struct driver *d = ctx;

    if (d->config.history != NULL) history_before_flush(d->config.history);
}

/* On the log's thread. The log is there once something was submitted to it. */
static void on_durable(void *ctx)
{
    struct driver *d = ctx;

    if (sync_latency_watch(&d->syncs)) sync_latency_durable(&d->syncs, log_durable(d->log), clock_us());
    if (atomic_load(&d->awaits_sync)) waker_wake(&d->wake);
}

static int open_log(struct driver *d, struct log_recovered *recovered, char *why,
                    size_t why_size)
{
    const struct config *c = d->config.config;
    const struct log_config config = { .dir = d->config.datadir->log,
                                       .segment_bytes = c->log_segment_bytes,
                                       .cluster = config_cluster_hash(c),
                                       .node = c->id,
                                       .slot_at_rest = store_slot(&d->store),
                                       .claimed_bytes = &d->claimed_bytes,
                                       .on_durable = on_durable,
                                       .ctx = d };

    int code = log_open(&config, &d->log, recovered, why, why_size);
    if (code != 0) return code;
    d->boot = recovered->boot;
    say_recovered(recovered);
    code = datadir_expect_newest(d->config.datadir, d->boot, why);
    return code == 0 ? identity_settle(&d->config.datadir->identity, why) : code;
}

static int open_state(struct driver *d, char *why, size_t why_size)
{
    const struct state_config config = { .dir = d->config.datadir->state,
                                         .cache_bytes = d->config.config->cache_bytes,
                                         .dirty_bytes = DIRTY_BYTES,
                                         .reclaims = true,
                                         .claimed_bytes = &d->claimed_bytes,
                                         .paces_users = d->config.config->access == ACCESS_CLOSED,
                                         .seed = os_random(),
                                         .audit_ms = driver_audit_ms(d->config.config),
                                         .before_flush = before_flush,
                                         .on_flushed = wake_loop,
                                         .ctx = d };

    int code = state_open(&config, &d->state, why, why_size);
    d->store = (struct store){ d->state, on_installed, d };
    d->held.state = d->state;
    return code;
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
        .container_delay_ms = d->config.config->zookeeper_container_delay_ms,
        .unflushed_bytes_max = UNFLUSHED_BYTES_MAX,
        .access = d->config.config->access,
        .denials = d->config.denials,
        .shares = d->config.shares,
        .scheduler = d->config.scheduler,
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

/* The state was lost or never flushed, and the log continues after the skipped slot. */
static void repeat_first_slot(struct driver *d, const struct log_recovered *recovered)
{
    const uint64_t zxid = identity_first_zxid(&d->config.datadir->identity);

    if (zxid != 0 && recovered->chosen > 0 && recovered->slot_first != 1)
        state_skip_first_slot(state_applied(d->state), zxid);
}

/* One that has decided something is known by its directory. */
static bool founds_alone(const struct driver *d, const struct log_recovered *recovered)
{
    const struct identity *i = &d->config.datadir->identity;

    return i->number == IDENTITY_NUMBER_FOUNDED && i->config->members_count == 1 &&
           !config_is_alone(i->config) && recovered->chosen == 0;
}

/* `join` is ignored for a member, but this server has never met the cluster that it names. Only
 * the replayed roster shows whether a cluster has grown. */
static int expect_no_join(const struct driver *d, char *why, size_t why_size)
{
    const struct identity *i = &d->config.datadir->identity;

    if (i->config->join[0] == '\0' || i->number != IDENTITY_NUMBER_FOUNDED ||
        i->config->members_count != 1 || replica_roster(d->replica)->number > i->number)
        return 0;
    snprintf(why, why_size,
             "`join` is set, but this server has created a cluster of its own. To move that "
             "data aside and join, start the server once with --rejoin, or run `tidelockd "
             "set-aside`. To keep its cluster, remove `join`");
    return ERR_OTHER_DATA;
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
        repeat_first_slot(d, recovered);
        driver_open_peers(d);
        code = open_replica(d, recovered, why, why_size);
    }
    d->begun = !founds_alone(d, recovered);
    d->begins_ms = clock_now().now_ms + FOUND_ALONE_MS;
    votes_release(recovered);
    free(recovered);
    if (code != 0) return code;
    driver_found_when_joined(d);
    driver_start_turns(d);
    code = expect_no_join(d, why, why_size);
    if (code != 0) return code;

    const struct witness_claim claim = replica_claim(d->replica);

    code = peers_start(d->peers, &claim, why, why_size);
    if (code == 0) d->rival_check = rival_check_start(d->peers);
    return code;
}

/* --- end --- */

void driver_close(struct driver *d)
{
    bool started = d->replica != NULL;

    rival_check_stop(d->rival_check);
    if (d->peers != NULL) peers_stop(d->peers);
    if (started) replica_free(d->replica);
    d->replica = NULL;
    d->held.give = NULL;
    held_turn(&d->held);
    if (d->state != NULL) state_close(d->state);
    if (d->log != NULL) log_close(d->log);
    host_free(d->host);
    waker_close(&d->wake); /* now that nobody wakes us any more */
    if (!started) return;
    uv_close((uv_handle_t *)&d->tick, NULL);
    uv_close((uv_handle_t *)&d->prepare, NULL);
    uv_close((uv_handle_t *)&d->check, NULL);
}

void driver_free(struct driver *d)
{
    free(d->rival_check);
    if (d->peers != NULL) peers_free(d->peers);
    free(d);
}
