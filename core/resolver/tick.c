/* tick.c -- queues the work that is due, and lets the scheduler run the leader's stage. */
#include "core/resolver/calls/cleanup_retries.h"
#include "core/resolver/deployment/recipe_migrations.h"
#include "core/resolver/expiring.h"
#include "core/resolver/inside.h"
#include "core/resolver/locks/table.h"

void resolver_poll(struct resolver *r, struct resolver_time time)
{
    if (!r->started || !bindings_are_loaded(r)) return;
    set_time(r, time);
    if (r->batch.txns_count == 0) batch_times_set(r);
    background_tick(r);
    work_resume(r, &r->stage.put_off);
    renewals_poll(r);
    calls_poll(r);
    locks_poll(r);
    if (resolver_is_suspended(r)) return;
    leases_poll(r);
    expiring_poll(r);
    if (r->scripts == NULL) return;
    migrations_poll(r);
    timers_poll(r);
    cleanup_retries_poll(r);
}

void resolver_turn(struct resolver *r)
{
    r->turn++;
    deployments_note_turn(r->deployments);
    (void) bindings_load_some(r);
    recalls_note_turn(r);
    write_gate_update(r);
    scheduler_begin(r->scheduler, STAGE_LEADER);
}

static bool may_step(void *ctx)
{
    const struct resolver *r = ctx;

    return resolver_room(r) && !r->stage.is_interrupted;
}

void resolver_interrupt(struct resolver *r)
{
    r->stage.is_interrupted = true;
}

void resolver_run(struct resolver *r, struct resolver_time time, bool holds_background)
{
    set_time(r, time);
    r->stage.holds_background = holds_background;
    r->stage.is_interrupted = false;
    scheduler_run(r->scheduler, STAGE_LEADER, may_step, r);
}

void resolver_turn_end(struct resolver *r)
{
    if (scheduler_state(r->scheduler, STAGE_LEADER) != STAGE_IDLE) recalls_note_backlog(r);
}

void resolver_tick(struct resolver *r, struct resolver_time time)
{
    if (!r->started) return;
    resolver_poll(r, time);
    resolver_run(r, time, false);
    resolver_turn_end(r);
}

struct user_usage *resolver_step_user(const struct resolver *r)
{
    return r->stage.step_user;
}

bool resolver_is_loading(const struct resolver *r)
{
    return !bindings_are_loaded(r);
}

bool resolver_has_work(const struct resolver *r)
{
    return scheduler_state(r->scheduler, STAGE_LEADER) == STAGE_READY;
}

bool resolver_prefetch_subtree(struct resolver *r)
{
    r->prefetches.now_ms = r->now_ms;
    const bool again =
        subtree_prefetches_step(&r->prefetches, STEP_NODES_MAX) || r->attempt.retry_is_due;

    r->attempt.retry_is_due = false;
    if (again) work_resume(r, &r->stage.put_off);
    return again;
}

bool resolver_prefetch_subtrees(const struct resolver *r)
{
    return r->prefetches.open > 0 || r->attempt.retry_is_due;
}

static bool is_behind(const struct resolver *r)
{
    return r->started &&
           (scheduler_state(r->scheduler, STAGE_LEADER) != STAGE_IDLE ||
            !list_empty(&r->stage.put_off) || !list_empty(&r->stage.recalling) ||
            !r->sessions->renewals.loaded || r->sessions->renewals.to_mark.len > 0 ||
            timers_are_due_soon(r) || r->mirrors->recalling != 0);
}

struct resolver_stats resolver_stats(const struct resolver *r)
{
    return (struct resolver_stats){ .waiting = r->calls->count,
                                    .held = r->calls->helds_count,
                                    .pending_cells = r->pending.count,
                                    .script_runs = r->runs,
                                    .expiries = r->sessions->expiries,
                                    .behind = is_behind(r),
                                    .leased = expiry_count(r->sessions->expiry) };
}
