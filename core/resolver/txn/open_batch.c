#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/resolver/txn/rejected_request.h"
#include "core/resolver/txn/state.h"
#include "core/session/session.h"
#include "core/tree/tx_meter.h"

/* See machine.h. A clock that stood still, as for a stall, is not set back. */
static uint64_t clock_now_ms(const struct resolver *r)
{
    if (r->now_ms <= r->clock.from_ms) return r->clock.ms;
    const uint64_t clock_ms = r->clock.base_ms + (r->now_ms - r->clock.from_ms);

    return clock_ms > r->clock.ms ? clock_ms : r->clock.ms;
}

void batch_clear(struct open_batch *b)
{
    buf_clear(&b->txns);
    b->txns_count = b->answers_count = 0;
    b->origins = 0;
    b->cost = 0;
}

void batch_times_set(struct resolver *r)
{
    if (r->wall_ms > r->batch.time_ms) r->batch.time_ms = r->wall_ms;
    r->clock.ms = clock_now_ms(r);
}

struct guarded_work request_work(const struct asker *a, const struct request *q, const char *stage)
{
    const bool is_call = q->kind == REQUEST_CALL;

    return (struct guarded_work){ .stage = stage,
                          .recipe = q->recipe,
                          .operation = q->function,
                          .content = is_call ? q->args : q->wants,
                          .path = q->first_path,
                          .session = a->session,
                          .seq = a->seq,
                          .by = a->by };
}

void txn_begin(struct resolver *r, uint64_t session, uint32_t ops_max)
{
    tx_reset(&r->tx);
    if (r->batch.txns_count == 0) batch_times_set(r);
    r->tx.zxid = r->zxid + 1;
    r->tx.time_ms = r->batch.time_ms;
    r->tx.clock_ms = r->clock.ms;
    r->tx.clock_lag_ms = clock_now_ms(r) - r->clock.ms;
    r->tx.level = r->level.number;
    r->tx.tally = r->tally;
    r->tx.limits = r->limits;
    r->tx.full = r->full;
    r->tx.flush_is_behind = r->full && write_gate_flush_is_behind(r);
    r->tx.reserve_bytes = r->reserve_bytes;
    r->tx.nodes_before = r->tally.nodes;
    r->tx.bytes_before = r->tally.bytes;
    r->tx.work = &r->work;
    r->tx.session = session;
    r->tx.ops_max = ops_max;
    r->tx.reserved_allowed = false;
    r->tx.track_reads = false;
    r->txn_number++;
    r->match_steps = 0;
}

void try_begin(struct resolver *r, uint32_t tries)
{
    CHECK(!r->attempt.is_active);
    r->attempt.is_active = true;
    r->prefetches.tries = tries;
    r->attempt.io_budget = io_budget_of(&r->pending.view, tries);
}

void txn_begin_try(struct resolver *r, uint64_t session, uint32_t ops_max)
{
    txn_begin(r, session, ops_max);
    if (!r->attempt.is_active) return;
    r->tx.prefetches = &r->prefetches;
    r->tx.io_budget = &r->attempt.io_budget;
}

bool try_end(struct resolver *r)
{
    const bool put_off = r->prefetches.wanted || r->attempt.io_budget.gave_way;

    r->attempt.retry_is_due = r->attempt.retry_is_due || r->attempt.io_budget.gave_way;
    r->attempt.is_active = r->attempt.io_budget.gave_way = false;
    r->tx.prefetches = NULL; /* what the caller adds is not put off */
    r->tx.io_budget = NULL;
    r->prefetches.wanted = put_off || r->attempt.awaits_recall; /* keeps them for its next try */
    subtree_prefetches_end(&r->prefetches);
    const bool awaits_recall = r->attempt.awaits_recall;

    r->attempt.awaits_recall = false;
    return put_off || awaits_recall;
}

bool txn_fits(const struct resolver *r, size_t result_len)
{
    const size_t bytes = r->tx.ops.len + (result_len > TXN_SMALL_BYTES_MAX ? result_len : 0);
    /* Either margin holds a small result, and the headers of the batch and the transaction. */
    const size_t margin = bytes > TXN_SMALL_BYTES_MAX ? BATCH_RESERVE : 2 * TXN_SMALL_BYTES_MAX;

    return bytes <= TXN_BYTES_MAX && result_len <= TXN_RESULT_BYTES_MAX &&
           r->batch.txns.len + bytes + margin <= BATCH_BYTES_MAX &&
           r->match_steps <= MATCH_STEPS_MAX;
}

bool batch_has_room(const struct resolver *r)
{
    return r->batch.txns.len < BATCH_START_MAX;
}

static void put_into_batch(struct resolver *r, const struct txn *t)
{
    if (r->batch.txns_count == 0) r->batch.zxid_first = r->tx.zxid;
    txn_encode(&r->batch.txns, t);
    r->batch.txns_count++;
    if ((t->flags & TXN_FINAL) == 0 || t->origin == 0) return;
    r->batch.origins |= node_bit(t->origin);
    r->batch.answers_count++;
}

int txn_commit(struct resolver *r, const struct asker *a, unsigned flags, struct bytes result)
{
    struct txn t = { .flags = flags,
                     .origin = a->origin,
                     .tag = a->tag,
                     .session = a->session,
                     .seq = a->seq,
                     .ack = a->ack,
                     .by = a->by,
                     .ops = buf_bytes(&r->tx.ops),
                     .result = result };

    if (!txn_fits(r, result.len)) return r->background.code = ERR_TOO_LARGE;
    CHECK(!r->prefetches.wanted && !r->attempt.io_budget.gave_way); /* V6 */
    CHECK(r->tx.zxid == r->zxid + 1); /* V1: computed on the one before */
    put_into_batch(r, &t);
    r->zxid++;
    const uint64_t cells = r->tx.over.count, bytes = r->tx.over.bytes + result.len;

    if (r->tx.reserve_bytes > r->reserve_bytes) r->reserve_bytes = r->tx.reserve_bytes;
    subtree_prefetches_follow(&r->prefetches, &r->tx.over);
    kv_overlay_move(&r->tx.over, &r->pending, r->zxid);
    r->tally = r->tx.tally;
    const struct session_drops drops = machine_record(&r->pending, &t, r->zxid, true);
    const uint64_t cells_cost = cost_of_cells(cells + drops.reads);

    if (drops.cost > 0) tx_charge(&r->tx, drops.cost);
    backlog_add(&r->gate.unapplied, r->zxid,
                r->tx.cost + cells_cost + cost_of_logging(t.ops.len + result.len));
    work_estimate(r, 1 + cells + drops.count, t.ops.len + result.len + r->tx.cost / COST_OF_LOADED_BYTE);
    write_gate_charge(r, cells + drops.count, bytes);
    r->batch.cost += r->tx.cost + cells_cost;
    if (r->batch.cost >= TX_STEP_COST_MAX) r->batch.slow_zxid = r->zxid;
    r->hooks->committed(r, &t);
    return 0;
}

struct bytes txn_why_too_large(const struct resolver *r)
{
    if (r->match_steps <= MATCH_STEPS_MAX)
        return BYTES_LIT("the writes exceed the transaction size limit");
    return BYTES_LIT("comparing the written paths with the patterns of all triggers takes too "
                     "long: change fewer nodes per request, or remove triggers");
}

bool txn_answer(struct resolver *r, const struct asker *a, struct result *result)
{
    char why[SHARE_WHY_MAX];

    tx_finish(&r->tx);
    result->zxid = r->tx.zxid;
    buf_clear(&r->result);
    result_encode(&r->result, result);
    if (!txn_fits(r, r->result.len)) {
        if (result->code != ERR_TOO_LARGE || r->tx.ops.len + r->result.len > TXN_SMALL_BYTES_MAX)
            txn_refuse(r, a, ERR_TOO_LARGE, txn_why_too_large(r), -1);
        return false;
    }
    const int code = result_admit(r, a, r->result.len, why);

    if (code == 0) txn_commit(r, a, TXN_FINAL, buf_bytes(&r->result));
    if (code != 0) txn_skip_rejected(r, a, code, bytes_str(why));
    return code == 0;
}

bool txn_withhold(struct resolver *r, const struct result *error, struct bytes detail,
                  bool is_skipped)
{
    struct withheld_error *w = &r->withheld;

    if (!r->withheld.is_enabled) return false;
    w->is_skipped = is_skipped;
    w->code = error->code;
    w->index = error->index;
    buf_clear(&w->detail);
    buf_put_bytes_raw(&w->detail, detail);
    buf_clear(&w->value);
    buf_put_bytes_raw(&w->value, error->value);
    return true;
}

static void refuse(struct resolver *r, const struct asker *a, struct result *result,
                   struct bytes detail)
{
    if (txn_withhold(r, result, detail, false)) return;
    buf_clear(&r->message);
    result_put_message(&r->message, result->code, detail);
    result->message = buf_bytes(&r->message);
    txn_begin(r, a->session, 0);
    txn_answer(r, a, result);
}

void txn_refuse_withheld(struct resolver *r, const struct asker *a)
{
    const struct withheld_error *w = &r->withheld;
    struct result result = { .code = w->code, .index = w->index };

    if (w->value.len > 0) result.value = buf_bytes(&w->value);
    if (w->is_skipped) txn_skip_rejected(r, a, w->code, buf_bytes(&w->detail));
    else refuse(r, a, &result, buf_bytes(&w->detail));
}

/* What ends by itself is the result of no request: who asks again, under the same seq, is to have
 * it done. */
static bool may_be_done_later(const struct asker *a, int code)
{
    return (code == ERR_DISK_FULL || code == ERR_BUSY) && a->seq != 0;
}

void txn_refuse(struct resolver *r, const struct asker *a, int code, struct bytes detail,
                int64_t index)
{
    struct result result = { .code = code, .index = index };

    if (may_be_done_later(a, code)) {
        txn_skip_rejected(r, a, code, detail);
        return;
    }
    refuse(r, a, &result, detail);
}

void txn_refuse_script(struct resolver *r, const struct asker *a)
{
    struct result result = { .code = r->out.code, .index = -1 };

    if (may_be_done_later(a, r->out.code)) {
        txn_skip_rejected(r, a, r->out.code, buf_bytes(&r->out.message));
        return;
    }
    if (r->out.value.len > 0) result.value = buf_bytes(&r->out.value);
    refuse(r, a, &result, buf_bytes(&r->out.message));
}

/* The result is not in the batch, so the batch's size does not limit how many are sent at once. */
void txn_repeat(struct resolver *r, const struct asker *a)
{
    struct bytes stored;

    txn_begin(r, a->session, 0);
    if (session_result(&r->pending.view, a->session, a->seq, &stored))
        tx_charge(&r->tx, stored.len * COST_OF_REPEATED_BYTE);
    txn_commit(r, a, TXN_FINAL | TXN_REPEATED, (struct bytes){ 0 });
}

struct asker asker_unstored(const struct asker *a)
{
    return (struct asker){ .origin = a->origin, .tag = a->tag, .by = a->by };
}

void txn_refuse_unstored(struct resolver *r, const struct asker *a, int code,
                         struct bytes detail)
{
    struct asker unstored = asker_unstored(a);

    txn_refuse(r, &unstored, code, detail, -1);
}

bool resolver_apply_is_slow(const struct resolver *r)
{
    return r->batch.slow_zxid > r->machine->zxid;
}

bool resolver_has_batch(const struct resolver *r)
{
    return r->batch.txns_count > 0;
}

uint32_t resolver_answers(const struct resolver *r)
{
    return r->batch.answers_count;
}

static struct blob *batch_new(struct resolver *r, uint64_t zxid_first)
{
    const struct batch b = { .level = r->level.number,
                             .zxid_first = zxid_first,
                             .time_ms = r->batch.time_ms,
                             .clock_ms = r->clock.ms,
                             .digest_slot = machine_slot(r->machine),
                             .digest = r->machine->applied->digest };

    r->clock.told_ms = r->clock.ms;
    buf_clear(&r->batch.header);
    batch_begin(&r->batch.header, &b);
    buf_put_uint(&r->batch.header, r->batch.txns_count);
    return blob_join(buf_bytes(&r->batch.header), buf_bytes(&r->batch.txns));
}

struct blob *resolver_take(struct resolver *r, uint32_t *origins)
{
    if (r->batch.txns_count == 0) return NULL;
    struct blob *batch = batch_new(r, r->batch.zxid_first);

    *origins = r->batch.origins;
    batch_clear(&r->batch);
    return batch;
}

struct blob *resolver_take_opening(struct resolver *r, struct resolver_time time)
{
    CHECK(r->started);
    CHECK(r->batch.txns_count == 0);
    set_time(r, time);
    batch_times_set(r);
    CHECK(r->batch.txns.len == 0);
    return batch_new(r, r->zxid + 1);
}
