/* driver_turn.c -- one iteration of the event loop, in the order that driver.h gives. */
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/replica/next_tick.h"
#include "core/server/loop/driver_inside.h"
#include "core/server/loop/say.h"
#include "core/server/net/clock.h"
#include "core/server/net/counters.h"
#include "core/server/peers/busy_loops.h"
#include "core/server/peers/membership.h"
#include "core/server/peers/stats.h"

enum { ROUNDS_MAX = 4 }; /* of starting requests in one turn */

/* What began or ended within this turn. */
static void follow_snapshots(struct driver *d)
{
    bool installing = replica_installing(d->replica);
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
    d->flush_due_ms = 0; /* a new member may need a snapshot */
    peers_follow(d->peers, roster, d->members_seq);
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

static void tell_durable(struct driver *d)
{
    uint64_t durable = log_durable(d->log);

    if (durable == d->durable) return;
    d->durable = durable;
    backlog_finish(&d->backlog, durable);
    peers_durable(d->peers, durable);
    replica_durable(d->replica, clock_now(), durable);
}

/* A leader's receipts confirm forwarded requests, which must not fall behind its own. */
static void limit_backlog(struct driver *d)
{
    peers_withhold_receipts(d->peers,
                            (log_backlog_is_large(&d->backlog) || held_is_busy(&d->held)) &&
                                replica_status(d->replica).role != PAXOS_LEADING);
}

/* A frozen server keeps its connections. It loses its followers after an election timeout, and
 * a server that runs sends heartbeats far more often. */
static bool is_sending(const struct driver *d, uint32_t id)
{
    const struct config *c = d->config.config;
    const uint64_t silent_ms = uv_now(d->config.loop) - d->heard_ms[id - 1];

    return id == c->id || (peers_stats(d->peers, id).from &&
                           silent_ms < (c->heartbeat_ms + c->election_min_ms) / 2);
}

static void log_role(struct driver *d)
{
    const struct replica_status s = replica_status(d->replica);
    const uint32_t before = leader_history_newest(&d->leaders);
    const bool reached = before != 0 && is_sending(d, before);

    d->role_changed = false;
    leader_history_note(&d->leaders, s.leader, reached, (uint64_t) clock_ms(CLOCK_BOOTTIME),
                        clock_ms(CLOCK_REALTIME));
    if (s.leader != 0 && ballot_cmp(s.ballot, d->counted_term) != 0) {
        d->counted_term = s.ballot;
        counters.leader_changes++;
    }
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
        if (!c->again(c->ctx) || replica_again(d->replica) ||
            scheduler_stage_is_over(d->config.scheduler, STAGE_CLIENTS))
            return;
    }
}

static void submit_log(struct driver *d)
{
    if (d->appended == 0) return;
    sync_latency_begin(&d->syncs, d->appended,
                       clock_us()); /* first: it may be on disk at once */
    log_submit(d->log);
    d->appended = 0;
}

/* Setting a timer is a system call, and a batch gathers over many iterations. */
static void wake_at(struct driver *d, uint64_t us)
{
    if (us != d->wake_at_us) waker_wake_at(&d->wake, us);
    d->wake_at_us = us;
}

/* For what waits less than a tick. After a batch has gathered, paused work is tried too. */
static void plan_wake(struct driver *d)
{
    const struct scheduler *s = d->config.scheduler;

    if (d->gathers) {
        wake_at(d, d->gather.wake_us);
    } else if (scheduler_state(s, STAGE_CLIENTS) == STAGE_WAITING ||
               scheduler_state(s, STAGE_LEADER) == STAGE_WAITING) {
        wake_at(d, clock_us() + RETRY_US);
    }
}

/* The log's thread stores its position and then reads the flag. The opposite order here ensures
 * that one of the two threads notices a sync that is awaited. */
static void plan_wake_on_sync(struct driver *d)
{
    const bool awaits = replica_awaits_sync(d->replica);

    if (!awaits) {
        atomic_store(&d->awaits_sync, false);
    } else if (!atomic_exchange(&d->awaits_sync, true) &&
               log_durable(d->log) != d->durable) {
        waker_wake(&d->wake);
    }
}

/* An iteration begins when the loop wakes. libuv measures that only at the cost of a second
 * epoll_wait(), so the first read stands for it. The loop's coarse time, which libuv reads on
 * waking, covers slow callbacks before that. */
static void on_check(uv_check_t *check)
{
    enum { COARSE_MS = 2 };
    struct driver *d = check->data;
    const uint64_t latest_ns = (uv_now(d->config.loop) + COARSE_MS) * 1000000;

    counter_note_input();
    d->began_ns = counters.input_ns < latest_ns ? counters.input_ns : latest_ns;
    if (d->began_ns < d->ended_ns) d->began_ns = d->ended_ns;
}

static void count_iteration(struct driver *d)
{
    d->ended_ns = uv_hrtime();
    counters.input_ns = 0;
    if (d->began_ns == 0) return;
    const uint64_t took_us = (d->ended_ns - d->began_ns) / 1000;

    counter_time(&counters.turns, took_us);
    busy_loops_count(d->peers, d->began_ns / 1000000, d->ended_ns / 1000000);
    if (took_us > UINT64_C(1000) * d->config.config->heartbeat_ms) counters.stalls++;
}

static void on_prepare(uv_prepare_t *prepare)
{
    struct driver *d = prepare->data;
    const struct driver_clients *c = &d->config.clients;

    held_turn(&d->held);
    state_ahead_turn(d->state);
    tell_durable(d);
    limit_backlog(d);
    if (d->is_long)
        peers_flush(d->peers); /* heartbeats do not wait until the work is done */
    rounds(d);
    peers_flush(d->peers); /* first: what a peer has to do takes longest */
    submit_log(d);
    c->flush(c->ctx);
    gather_answered(&d->gather, clock_us());
    plan_wake(d);
    state_turn(d->state, machine_slot(replica_machine(d->replica)));
    d->has_installed = false;
    if (d->members_changed) follow_members(d);
    if (d->level_changed) follow_level(d);
    if (d->removed) follow_removal(d);
    if (d->role_changed) log_role(d);
    follow_snapshots(d);
    d->is_long = replica_again(d->replica);
    /* What is left, or got room by the flush, is the next turn's: do not sleep before it.
     */
    if (peers_resume(d->peers) || c->again(c->ctx) || replica_again(d->replica) ||
        held_again(&d->held))
        waker_wake(&d->wake);
    plan_wake_on_sync(d);
    driver_plan_tick(d);
    count_iteration(d);
}

void driver_start_turns(struct driver *d)
{
    uv_loop_t *loop = d->config.loop;

    CHECK(uv_timer_init(loop, &d->tick) == 0);
    CHECK(uv_prepare_init(loop, &d->prepare) == 0);
    CHECK(uv_check_init(loop, &d->check) == 0);
    d->tick.data = d->prepare.data = d->check.data = d;
    uv_timer_start(&d->tick, driver_on_tick, TICK_MS, 0);
    uv_prepare_start(&d->prepare, on_prepare);
    uv_check_start(&d->check, on_check);
}
