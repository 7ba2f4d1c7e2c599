#include "core/resolver/wait_probe.h"

#include "core/base/check.h"
#include "core/machine/call_auth.h"
#include "core/machine/later.h"
#include "core/resolver/inside.h"
#include "core/tree/path.h"

enum { BEHIND_MS = 50 }; /* between the ticks of a leader that has unfinished work */

static struct parked_call *find(const struct resolver *r, uint64_t session, uint64_t seq)
{
    const struct lane *lane = lane_find(r, session);

    if (lane == NULL) return NULL;
    LIST_EACH(at, &lane->calls)
    {
        struct parked_call *c = CONTAINER_OF(at, struct parked_call, by_lane);

        if (c->asker.seq == seq) return c;
    }
    return NULL;
}

/* At least 1, so that 0 can mean "never". */
static uint64_t ms_until(uint64_t then_ms, uint64_t now_ms)
{
    return then_ms > now_ms ? then_ms - now_ms : 1;
}

bool wait_probe_condition(struct resolver *r, uint64_t session, uint64_t seq,
                          struct wait_condition *out, struct buf *paths)
{
    const struct parked_call *c = find(r, session, seq);

    if (c == NULL) return false;
    *out = (struct wait_condition){
        .began = c->asker.began,
        .again_in_ms = c->again_ms == 0 ? 0 : ms_until(c->again_ms, r->now_ms),
        .timeout_in_ms = c->deadline_ms == 0 ? 0 : ms_until(c->deadline_ms, r->now_ms),
        .is_woken = work_is_pending(&c->work),
        .until_gone = buf_bytes(&c->until_gone),
    };
    watches_list(c, paths);
    return true;
}

static void run(struct resolver *r, const struct parked_call *c, const struct request *q)
{
    const struct script_call call = { .recipe = q->recipe,
                                      .function = q->function,
                                      .args = q->args,
                                      .session = c->asker.session,
                                      .seq = c->asker.seq,
                                      .began = c->asker.began,
                                      .level = r->level.number };

    script_result_clear(&r->out);
    r->tx.by = c->asker.by;
    call_auth_run(r->scripts, &r->permissions, &call, &r->tx, &r->out);
}

/* Whether the op at `at`, of the second run, adds nothing to the first run. Of the server's
 * records in /tidelock, only a timer counts. */
static bool repeats_a_write(const struct resolver *r, size_t first_len, size_t at)
{
    const struct op again = event_op_at(&r->tx.ops, &at);

    if (again.kind != OP_CREATE && again.kind != OP_SET) return true;
    if (path_is_within(again.path, BYTES_LIT("/tidelock")))
        return !bytes_begin_with(path_parent(again.path), BYTES_LIT(LATER_DIRECTORY "/"));
    for (at = 0; at < first_len;) {
        const struct op op = event_op_at(&r->tx.ops, &at);

        if (op.kind != OP_CREATE && op.kind != OP_SET) continue;
        if (bytes_equal(op.path, again.path) && bytes_equal(op.data, again.data))
            return true;
    }
    return false;
}

static enum wait_rerun classify(struct resolver *r, const struct parked_call *c,
                                const struct request *q, struct buf *detail)
{
    run(r, c, q);
    if (r->out.held) return RERUN_WAITS;
    if (r->out.outcome != SCRIPT_WAIT) {
        buf_put_bytes_raw(detail, buf_bytes(&r->out.message));
        return RERUN_ENDS;
    }
    const size_t first_len = r->tx.ops.len;

    if (first_len == 0) return RERUN_WAITS;
    run(r, c, q);
    for (size_t at = first_len; r->out.outcome == SCRIPT_WAIT && at < r->tx.ops.len;) {
        const bool repeats = repeats_a_write(r, first_len, at);
        const struct op op = event_op_at(&r->tx.ops, &at);

        if (repeats) continue;
        buf_put_bytes_raw(detail, op.path);
        return RERUN_ACCUMULATES;
    }
    return RERUN_WRITES;
}

enum wait_rerun wait_probe_rerun(struct resolver *r, uint64_t session, uint64_t seq,
                                 struct buf *detail)
{
    const struct parked_call *c = find(r, session, seq);
    struct request q;

    CHECK(c != NULL && request_decode(c->request, &q) == 0);
    buf_clear(detail);
    txn_begin(r, session, CALL_OPS_MAX);
    txn_ask(r, &c->asker, q.recipe);
    const enum wait_rerun rerun = classify(r, c, &q, detail);

    tx_reset(&r->tx);
    return rerun;
}

void wait_probe_time_out(struct resolver *r, uint64_t session, uint64_t seq)
{
    struct parked_call *c = find(r, session, seq);

    if (c == NULL) return;
    c->deadline_ms = r->now_ms;
    call_due_changed(r, c);
}

static uint64_t sooner(uint64_t idle_ms, uint64_t then_ms, uint64_t now_ms)
{
    return ms_until(then_ms, now_ms) < idle_ms ? ms_until(then_ms, now_ms) : idle_ms;
}

uint64_t wait_probe_idle_ms(const struct resolver *r)
{
    const struct deadline *call = deadlines_due(&r->calls->deadlines, UINT64_MAX);
    const struct deadline *timer = deadlines_due(&r->triggers->timers.due, UINT64_MAX);
    uint64_t idle_ms = resolver_stats(r).behind ? BEHIND_MS : UINT64_MAX;

    if (call != NULL) idle_ms = sooner(idle_ms, call->ms, r->now_ms);
    if (timer != NULL) idle_ms = sooner(idle_ms, timer->ms, (uint64_t) r->wall_ms);
    if (r->triggers->retry_ms != 0)
        idle_ms = sooner(idle_ms, r->triggers->retry_ms, r->now_ms);
    if (r->tally.expires_first != UINT64_MAX)
        idle_ms = sooner(idle_ms, r->tally.expires_first, r->clock.ms);
    return idle_ms;
}

bool wait_probe_has_timers(const struct resolver *r)
{
    return !list_empty(&r->triggers->timers.all) || r->triggers->retry_ms != 0;
}

void wait_probe_rewind(struct resolver *r)
{
    resolver_stop(r);
    resolver_set_access(r, ACCESS_OPEN);
    r->runs = r->sessions->expiries = 0;
}

struct saved_counters {
    uint64_t expires_first, clock_told_ms, runs;
    int64_t wall_ms, time_ms;
};

static bool has_only_waiting_calls(const struct resolver *r)
{
    return !resolver_stats(r).behind && !wait_probe_has_timers(r) &&
           r->calls->helds_count == 0;
}

bool wait_probe_save(struct resolver *r, struct buf *out)
{
    const struct saved_counters counters = { r->tally.expires_first, r->clock.told_ms,
                                             r->runs, r->wall_ms, r->batch.time_ms };

    if (!has_only_waiting_calls(r)) return false;
    buf_clear(out);
    buf_put(out, &counters, sizeof counters);
    LIST_EACH(lane, &r->calls->lanes_all)
    {
        LIST_EACH(at, &CONTAINER_OF(lane, struct lane, by_all)->calls)
        {
            const struct parked_call *c = CONTAINER_OF(at, struct parked_call, by_lane);

            buf_clear(&r->triggers->event);
            watches_save(c, &r->triggers->event);
            buf_put_bytes(out, bytes_of(c, sizeof *c));
            buf_put_bytes(out, c->request);
            buf_put_bytes(out, buf_bytes(&r->triggers->event));
            buf_put_bytes(out, buf_bytes(&c->until_gone));
            buf_put_bytes(out, buf_bytes(&c->sources));
        }
    }
    return true;
}

void wait_probe_restore(struct resolver *r, struct bytes saved)
{
    struct saved_counters counters;
    struct reader calls =
        reader_of(bytes_of(saved.ptr + sizeof counters, saved.len - sizeof counters));

    memcpy(&counters, saved.ptr, sizeof counters);
    r->tally.expires_first = counters.expires_first;
    r->clock.told_ms = counters.clock_told_ms;
    r->runs = counters.runs;
    r->wall_ms = counters.wall_ms;
    r->batch.time_ms = counters.time_ms;
    while (reader_left(&calls) > 0) {
        struct parked_call copy;

        memcpy(&copy, read_bytes(&calls, sizeof copy).ptr, sizeof copy);
        struct parked_call *c = call_repark(r, &copy, read_bytes(&calls, SIZE_MAX));

        watches_set(r, c, read_bytes(&calls, SIZE_MAX), false);
        buf_put_bytes_raw(&c->until_gone, read_bytes(&calls, SIZE_MAX));
        buf_put_bytes_raw(&c->sources, read_bytes(&calls, SIZE_MAX));
    }
}
