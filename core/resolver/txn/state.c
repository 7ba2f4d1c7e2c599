#include "core/resolver/txn/state.h"

#include "core/resolver/txn/shares.h"

static bool is_late(const void *context)
{
    const struct resolver *r = context;

    return quarantine_is_past(r->quarantine, DEADLINE_OF_RUNS);
}

static void pending_init(struct resolver *r, const struct resolver_config *config)
{
    struct kv_view *applied = &r->machine->applied->view;

    kv_overlay_init(&r->pending, applied, applied->seed);
    permissions_init(&r->permissions, &r->pending.view, config->access);
    r->permissions.denials = config->denials;
    subtree_prefetches_init(&r->prefetches, &r->pending.view);
    tx_init(&r->tx, &r->pending.view, applied->seed);
    r->tx.permissions = &r->permissions;
    r->tx.is_late = is_late;
    r->tx.late_context = r;
}

void shared_state_init(struct resolver *r, const struct resolver_config *config,
                       struct machine *m)
{
    r->machine = m;
    r->scripts = config->scripts;
    r->quarantine = config->quarantine;
    r->shares = config->shares;
    r->limits = config->limits;
    r->seed = config->seed;
    r->gate.unflushed_bytes_max =
        config->unflushed_bytes_max == 0 ? SIZE_MAX : config->unflushed_bytes_max;
    leader_stage_init(r, config->scheduler);
    leader_ledgers_init(&r->ledgers);
    pending_init(r, config);
}

void shared_state_start(struct resolver *r, uint64_t now_ms)
{
    const struct machine *m = r->machine;
    const uint64_t clock_ms = service_clock_ms(&m->clock, m->clock_ms);

    r->started = true;
    /* K5 holds only while this server leads: a follower's changes do not pass through it. */
    kv_overlay_remember(&r->pending);
    r->pending.indexes_quotas = true;
    r->now_ms = now_ms;
    r->zxid = r->zxid_inherited = m->zxid;
    r->batch.time_ms = m->time_ms;
    r->clock = (struct leader_clock){
        .ms = clock_ms, .base_ms = clock_ms, .from_ms = now_ms, .told_ms = m->clock_ms
    };
    r->level = m->level;
    r->tally = m->tally;
    r->tally.expires_first = 0;
}

void shared_state_clear(struct resolver *r)
{
    background_clear(&r->background);
    subtree_prefetches_clear(&r->prefetches);
    permissions_forget(&r->permissions);
    tx_reset(&r->tx);
    leader_stage_clear(r); /* first, because the ledgers hold the users' queues */
    leader_ledgers_clear(&r->ledgers);
    kv_overlay_clear(&r->pending);
    kv_overlay_stop_remembering(&r->pending);
    batch_clear(&r->batch);
    r->batch.slow_zxid = 0;
    r->gate.unapplied = (struct backlog){ 0 };
    r->reserve_bytes = 0;
    r->started = r->attempt.retry_is_due = false;
}

void script_result_fini(struct script_result *out)
{
    buf_fini(&out->value);
    buf_fini(&out->message);
    buf_fini(&out->paths);
}

void shared_state_fini(struct resolver *r)
{
    tx_fini(&r->tx);
    permissions_fini(&r->permissions);
    kv_overlay_fini(&r->pending);
    buf_fini(&r->batch.txns);
    buf_fini(&r->batch.header);
    script_result_fini(&r->out);
    buf_fini(&r->result);
    buf_fini(&r->parts);
    buf_fini(&r->created);
    buf_fini(&r->message);
    buf_fini(&r->withheld.detail);
    buf_fini(&r->withheld.value);
    leader_stage_fini(r);
}
