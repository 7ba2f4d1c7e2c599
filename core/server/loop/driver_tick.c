/* driver_tick.c -- the periodic work: timeouts, founding, flushing the state, trimming the log. */
#include "core/base/log.h"
#include "core/replica/first_slot.h"
#include "core/replica/full_members.h"
#include "core/replica/next_tick.h"
#include "core/server/loop/driver_inside.h"
#include "core/server/loop/say.h"
#include "core/server/net/clock.h"
#include "core/server/peers/membership.h"

enum {
    FLUSH_EVERY_MS = 10000, /* bounds what a restart must apply again */
    /* For a peer that gets a snapshot the log behind it is kept to so many times its usual
     * size. If that is not enough, the peer gets another snapshot. */
    LOG_KEEP_FACTOR = 8,
    LEADERLESS_MS = 2000, /* longer than any election: the operator has to hear of it */
};

/* Who the others are is known once this server has joined. */
void driver_found_when_joined(struct driver *d)
{
    const struct identity *identity = &d->config.datadir->identity;

    if (d->founded || !d->begun || !identity->joined || identity->awaits_check) return;
    const struct roster founders = membership_founders(identity, d->config.advertise);
    replica_found(d->replica, &founders, driver_founding(d));
    replica_skip_first_slot(d->replica, identity_first_zxid(identity));
    d->founded = true;
}

static void tell_migration(struct driver *d)
{
    const struct machine *m = replica_machine(d->replica);

    if (m->needs_migration != d->migrating)
        say_migration(m->needs_migration, m->level.number);
    d->migrating = m->needs_migration;
}

/* A server that has stopped applying does not know the present size of the tree. */
static bool needs_smaller_state(const struct driver *d)
{
    enum { NODE_BYTES = 64, OPEN_BYTES = 256 << 10 };
    const struct tree_tally *tally = &replica_machine(d->replica)->tally;

    if (!state_is_stuck(d->state)) return false;
    const uint64_t live = disk_is_full(d) ? 0 : tally->bytes + tally->nodes * NODE_BYTES;

    return live + OPEN_BYTES < state_free_bytes(d->state);
}

/* Large results fill the log but change little, so the state would not flush by itself. */
static bool log_awaits_flush(const struct driver *d)
{
    enum { BYTES_MIN = 32 << 20 };
    const uint64_t keep_bytes = d->config.config->log_keep_bytes;

    if (log_full(d->log)) return false; /* state_reclaim() flushes then */
    return log_slot_within(d->log, keep_bytes > BYTES_MIN ? keep_bytes : BYTES_MIN) >
           state_flushed(d->state) + 1;
}

static void flush_when_due(struct driver *d, uint64_t now_ms)
{
    uint64_t applied = machine_slot(replica_machine(d->replica));

    if (now_ms < d->flush_due_ms && !log_awaits_flush(d)) return;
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

void driver_on_tick(uv_timer_t *timer)
{
    struct driver *d = timer->data;

    peers_excuse_silence(d->peers);
    const struct replica_time time = clock_now();

    replica_full(d->replica, disk_is_full(d));
    replica_nearly_full(d->replica, log_full(d->log) || state_full(d->state));
    (void) state_reclaim(d->state, log_full(d->log));
    replica_listens(d->replica, d->config.clients.listens(d->config.clients.ctx));
    d->begun = d->begun || time.now_ms >= d->begins_ms;
    driver_found_when_joined(d);
    tell_migration(d);
    if (takes_part(d)) {
        replica_tick(d->replica, time);
        replica_state_is_stuck(d->replica, needs_smaller_state(d));
        peers_flush(d->peers); /* a heartbeat does not wait for the clients' turn */
        tell_leaderless(d, time);
        say_timer_failures(driver_resolver(d));
        say_deadlocks(driver_resolver(d));
    }
    flush_when_due(d, time.now_ms);
    trim_log(d);
    trim_damaged(d);
    driver_follow_places(d);
    d->ticked_ms = uv_now(d->config.loop);
}

/* An idle server costs a third so. What came in this turn may be due before the tick that was
 * planned: the loss of a leader, above all. */
void driver_plan_tick(struct driver *d)
{
    const uint64_t within_ms = takes_part(d) ? replica_tick_within_ms(d->replica) : TICK_MS;
    const uint64_t now_ms = uv_now(d->config.loop), due_ms = d->ticked_ms + within_ms;

    if (due_ms == d->tick_due_ms || uv_is_closing((uv_handle_t *) &d->tick)) return;
    d->tick_due_ms = due_ms;
    uv_timer_start(&d->tick, driver_on_tick, due_ms > now_ms ? due_ms - now_ms : 0, 0);
}
