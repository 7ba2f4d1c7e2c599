/* tick.c -- schedules the work that the leader starts itself, and reports whether any is left. */
#include "core/resolver/deployment/recipe_migrations.h"
#include "core/resolver/expiring.h"
#include "core/resolver/inside.h"
#include "core/resolver/txn/pacing.h"
#include "core/tree/tx_meter.h"

static bool tick_awaits_apply(const struct resolver *r)
{
    return backlog_size(&r->unapplied_own) >= UNAPPLIED_COST_MAX;
}

/* False: it is paused. */
static bool run_unless_paused(struct resolver *r, enum unpaced_kind kind,
                              void (*run)(struct resolver *))
{
    const struct paced_work work = pacing_of_nobody(r, kind);

    if (pacing_pauses(r, &work)) return false;
    run(r);
    pacing_charge(r, &work, 0);
    return true;
}

static void expire_sessions(struct resolver *r)
{
    renewals_tick(r);
    leases_expire_due(r);
}

static void expire_nodes(struct resolver *r)
{
    const uint32_t began_cpu_ms = quarantine_cpu_ms(r->quarantine);
    const uint64_t runs = r->runs;
    const size_t batch_bytes = r->txns.len;

    if (r->now_ms < r->slow_expiries_rest_ms || pacing_pauses_expiries(r) ||
        !run_unless_paused(r, UNPACED_EXPIRIES, nodes_expire_due))
        run_unless_paused(r, UNPACED_OVERTAKING, nodes_overtake);
    if (r->runs == runs) return;
    const uint32_t cpu_ms = quarantine_cpu_ms(r->quarantine) - began_cpu_ms;

    pacing_charge_expiries(r, r->txns.len - batch_bytes, cpu_ms);
    if (cpu_ms >= WORK_SLOW_MS && pacing_pauses_expiries(r))
        r->slow_expiries_rest_ms = r->now_ms + cpu_ms + WORK_SLOW_MS;
}

static void expire_with_triggers(struct resolver *r)
{
    run_unless_paused(r, UNPACED_BYPASSING, nodes_bypass_with_triggers);
}

static void run_due(struct resolver *r, void (*run)(struct resolver *))
{
    const bool was_put_off = r->due_put_off;

    r->due_put_off = r->was_paced = false;
    run(r);
    if (r->was_paced) recalls_note_pause(r);
    r->due_put_off = r->due_put_off || was_put_off;
}

/* All that ends or begins by itself. One kind alone may use up a turn, again and again: a giant's
 * end, say, while a lock waits for a node that expires. So the kind after it goes first next time. */
void resolver_tick(struct resolver *r, struct resolver_time time)
{
    static const struct {
        void (*run)(struct resolver *);
        bool can_be_suspended; /* as a whole */
    } kinds[] = { { expire_sessions, false },     { endings_go_on, false },
                  { expire_nodes, true },         { nodes_expire_awaited, true },
                  { expire_with_triggers, true }, { migrations_run, true },
                  { timers_run_due, true },       { calls_time_out, false },
                  { helds_time_out, false },      { run_put_off, false } };
    enum { KINDS = sizeof kinds / sizeof *kinds };
    const bool suspended = resolver_is_suspended(r);
    const uint64_t runs = r->runs;

    if (!r->started || tick_awaits_apply(r)) return;
    set_time(r, time);
    r->is_ticking = true;
    r->tick_began_us = kv_waited_us(&r->pending.view);
    r->due_put_off = false;
    cleanups_run(r);
    background_tick(r);
    const bool is_gap = pacing_leaves_gap(r);

    if (is_gap) recalls_note_pause(r);
    for (unsigned i = 0, first = r->first_kind; i < KINDS; i++) {
        const unsigned kind = (first + i) % KINDS;

        if (resolver_room(r) && !is_gap) r->first_kind = kind + 1;
        if (!(suspended || is_gap) || !kinds[kind].can_be_suspended)
            run_due(r, kinds[kind].run);
    }
    if (resolver_room(r) && !is_gap) r->first_kind = 0;
    run_put_off(r); /* what they have woken */
    /* A tick with triggers can be long, so clients keep the time until the next regular one. */
    r->has_plain_backlog = !resolver_room(r) && r->runs == runs;
    r->is_ticking = false;
}

static bool is_behind(const struct resolver *r)
{
    return r->started &&
           (r->due_put_off || tick_awaits_apply(r) || !list_empty(&r->sessions->endings) ||
            !r->sessions->renewals.loaded || r->sessions->renewals.to_mark.len > 0 ||
            r->deployments->behind || timers_are_due_soon(r) ||
            r->mirrors->recalling != 0 || !list_empty(&r->calls->cleanups) ||
            !list_empty(&r->calls->user_cleanups) ||
            !list_empty(&r->calls->cleanups_paused) ||
            !list_empty(&r->calls->cleanups_recalling) ||
            !list_empty(&r->calls->unanswered) || !list_empty(&r->calls->waking) ||
            !list_empty(&r->calls->ripe) || !list_empty(&r->calls->ripe_paused));
}

struct resolver_stats resolver_stats(const struct resolver *r)
{
    return (struct resolver_stats){ .waiting = r->calls->count,
                                    .held = r->calls->helds_count,
                                    .pending_cells = r->pending.count,
                                    .script_runs = r->runs,
                                    .expiries = r->sessions->expiries,
                                    .behind = is_behind(r),
                                    .timers_backlog = r->has_timers_backlog,
                                    .plain_backlog = r->has_plain_backlog,
                                    .leased = expiry_count(r->sessions->expiry) };
}
