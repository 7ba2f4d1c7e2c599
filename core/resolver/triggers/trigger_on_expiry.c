/* trigger_on_expiry.c -- runs triggers for nodes that are deleted because a session ends or
 * a TTL expires.
 *
 * These deletions cannot be rejected, so only reacting triggers run for them. Each trigger
 * runs in its own nested transaction. If the trigger fails, or a validating trigger rejects
 * its writes, only that transaction is discarded. One that failed for lack of room is
 * retried later (deferred.h). A trigger's writes may fire further
 * triggers. If such a chain never ends, all of its writes are discarded. */
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/machine/recipe_caller.h"
#include "core/resolver/triggers/deferred.h"
#include "core/resolver/triggers/triggers.h"
#include "core/tree/tx_meter.h"

enum {
    /* The target size of an expiry transaction. If trigger writes would exceed it, the
     * transaction is built again and deletes fewer nodes. */
    FOLLOW_BYTES_AIM = TXN_BYTES_MAX / 2,
    /* The triggers of the first deleted node may use this multiple of SCRIPT_FUEL_MAX.
     * Triggers of later nodes run only while the total fuel used is below
     * SCRIPT_FUEL_MAX. */
    FOLLOW_BUDGETS_MAX = 4,
    /* The extra budgets end after this part of an election timeout. */
    FOLLOW_STALL_PART = 3,
    /* So does the first one, in case fuel has missed a cost. */
    UNMETERED_STALL_PART = 2,
    CHAIN_FUEL = 100, /* the fixed cost of a trigger, even if it is skipped */
    LINK_FUEL = 20,   /* the same for each further trigger of its chain */
    BYTES_OF_A_FUEL = 16,
    /* The least that an operation costs. A trigger pays almost nothing for the parents that it
     * creates or the containers that it empties. */
    OP_FUEL = 150,
    CHAIN_DEPTH_MAX = 64, /* the longest chain of triggers that fire each other */
    /* If a chain of triggers runs out of fuel at this depth or deeper, it is treated as an
     * endless loop. */
    CHAIN_DEPTH_ODD = 8,
    /* A chain goes on after a trigger fails or is skipped, but not beyond this many triggers. */
    CHAIN_TRIGGERS_MAX = 2 * EVENT_RUNS_MAX,
};

struct following {
    struct resolver *r;
    uint32_t began_cpu_ms;
    uint64_t fuel;     /* the fuel spent so far */
    struct bytes user; /* the user whose session is ending */
    bool may_shrink;   /* the caller can retry with fewer nodes */
    size_t heard;      /* the number of deleted nodes whose triggers have run */
    struct before before;
};

/* The ops that one trigger wrote, as offsets into the ops of its struct chain. */
struct follow_stretch {
    /* The ops from `emptied` to `end` delete containers that became empty. */
    size_t at, emptied, end;
    unsigned depth;
};

/* A chain consists of one trigger that reacts to an expiry, and all triggers that its
 * writes fire, directly or indirectly. */
struct chain {
    struct events events; /* the whole chain shares one budget */
    /* Collects the writes of the whole chain. This transaction is nested in the expiry
     * transaction. Each trigger runs in a further transaction, nested in this one. */
    struct tx tx;
    struct before before;
    struct buf stretches, event;
    uint32_t triggers;    /* including those that were skipped */
    uint64_t unpaid_fuel; /* of the writes in `tx` */
    bool endless;
    /* One of these triggers belongs to a recipe that is being migrated. All their writes
     * are discarded, and the first trigger runs again after the migration. */
    bool held;
    bool lacks_room; /* the latest trigger has failed at a quota or on a full disk */
};

static void undone(struct resolver *r, const struct binding *b, const char *why)
{
    buf_clear(&r->out.message);
    buf_put_bytes_raw(&r->out.message, bytes_str(why));
    script_undone(r, b->recipe, b->b.function);
}

/* Returns the fuel to charge for writes that were rolled back. They count toward no size
 * limit, so only this charge limits them. `work` is the value of r->work before the
 * writes. */
static uint64_t fuel_of_discarded(const struct resolver *r, const struct tx *t,
                                  uint64_t work)
{
    return (r->work - work) * WORK_FUEL + t->ops.len / BYTES_OF_A_FUEL;
}

/* What the ops of `t` cost beyond `paid`, before it joins `around`. Subtrees count as `work` instead. */
static uint64_t unpaid_fuel(const struct tx *t, const struct tx *around, uint64_t paid)
{
    const uint64_t ops =
        t->ops_count - t->subtree_ops + t->cleanup_ops - around->cleanup_ops;

    return ops * OP_FUEL > paid ? ops * OP_FUEL - paid : 0;
}

/* Runs one trigger in the transaction `inside`, and validates its writes. */
static bool run_well(struct chain *c, struct tx *inside, const struct binding *b,
                     const struct script_event *event, struct follow_stretch *s)
{
    struct events *e = &c->events;
    const uint64_t fuel_before = e->fuel;
    const int code = event_run(e, inside, b, event);
    const uint64_t paid = fuel_before - e->fuel;
    bool good;

    if (code != 0) {
        c->endless = code == ERR_OVER_BUDGET && s->depth >= CHAIN_DEPTH_ODD;
        c->held = code == ERR_BUSY && e->r->out.held;
        c->lacks_room = cleanup_lacks_room(code);
        return false;
    }
    s->emptied = s->at + inside->ops.len; /* validating triggers write nothing */
    e->hears = HEARS_JUDGES;
    good = events_hear(e, inside) == 0;
    const uint64_t unpaid = unpaid_fuel(inside, &c->tx, paid);

    good = good && tx_join(&c->tx, inside) == 0;
    if (good) c->unpaid_fuel += unpaid;
    e->hears = HEARS_FOLLOWERS;
    c->held = !good && e->r->out.held;
    if (!good && !c->held) script_undone(e->r, b->recipe, b->b.function);
    return good;
}

static void run_apart(struct chain *c, const struct binding *b,
                      const struct script_event *event, unsigned depth)
{
    struct follow_stretch s = { .at = c->tx.ops.len, .depth = depth };
    struct tx inside;

    c->triggers++;
    c->lacks_room = false;
    if (tx_ops_left(&c->tx) == 0) {
        undone(c->events.r, b,
               "the trigger was skipped, because earlier triggers already filled the "
               "transaction with the maximum number of operations");
        return;
    }
    const uint64_t work = c->events.r->work, fuel_before = c->events.fuel;
    const struct caller_position joined_at = caller_position(&c->tx);

    tx_begin_inside(&inside, &c->tx);
    if (run_well(c, &inside, b, event, &s)) {
        caller_join(&c->tx, &inside, joined_at);
        s.end = c->tx.ops.len;
        buf_put(&c->stretches, &s, sizeof s);
    } else {
        const uint64_t ops_fuel =
            unpaid_fuel(&inside, &c->tx, fuel_before - c->events.fuel);
        const uint64_t fuel = fuel_of_discarded(c->events.r, &inside, work) + ops_fuel;

        c->events.r->fuel += ops_fuel;
        c->events.fuel -= fuel < c->events.fuel ? fuel : c->events.fuel;
    }
    tx_fini(&inside);
    if (c->lacks_room && c->tx.ops.len < FOLLOW_BYTES_AIM)
        cleanup_retry_trigger(c->events.r, &c->tx, b, event);
    if (depth >= CHAIN_DEPTH_MAX) c->endless = true;
}

static bool goes_on(const struct chain *c)
{
    return !c->endless && !c->held && c->triggers < CHAIN_TRIGGERS_MAX;
}

/* Runs the triggers for the op at `s->at`, and advances `s->at` past it. */
static void follow_write(struct chain *c, struct follow_stretch *s)
{
    const size_t here = s->at;
    const struct op op = event_op_at(&c->tx.ops, &s->at);
    struct script_event event = { .kind = op.kind,
                                  .cause =
                                      here < s->emptied ? SCRIPT_WRITTEN : SCRIPT_EMPTIED,
                                  .path = op.path,
                                  .data = op.data,
                                  .op_end = s->at,
                                  .written_in = &c->tx };
    const struct binding *b =
        event_is_told(&op) ? event_next(&c->events, NULL, op.path) : NULL;

    if (b == NULL) return;
    event.before = before_write(&c->before, here, op.path);
    event_copy(&c->event, &event);
    for (; goes_on(c) && b != NULL; b = event_next(&c->events, b, event.path)) {
        run_apart(c, b, &event, s->depth + 1);
    }
}

static void chain_run(struct chain *c, const struct binding *b,
                      const struct script_event *event)
{
    struct follow_stretch s;

    run_apart(c, b, event, 0);
    for (size_t i = 0; i < c->stretches.len; i += sizeof s) {
        memcpy(&s, c->stretches.ptr + i, sizeof s);
        while (goes_on(c) && s.at < s.end) follow_write(c, &s);
    }
}

/* Adds a trigger chain's writes to the expiry transaction, or discards them. Returns false if
 * the caller should retry with fewer deleted nodes to make room. */
static bool chain_join(struct following *f, struct chain *c, const struct binding *b)
{
    if (c->endless) {
        undone(f->r, b, "the trigger started an endless loop of triggers");
        return true;
    }
    const bool shrinks = f->heard > 0 && f->may_shrink;

    if (shrinks && c->tx.ops.len > 0 && f->r->tx.ops.len + c->tx.ops.len > FOLLOW_BYTES_AIM)
        return false;
    if (f->r->match_steps <= MATCH_STEPS_MAX && tx_join(&f->r->tx, &c->tx) == 0)
        return true;
    if (shrinks) return false;
    undone(f->r, b,
           "the trigger's writes were discarded, because they exceed the transaction size "
           "limit");
    return true;
}

static bool follow(struct following *f, const struct binding *b,
                   const struct script_event *event)
{
    struct chain c = { .events = { .user = f->user,
                                   .r = f->r,
                                   .fuel = SCRIPT_FUEL_MAX,
                                   .hears = HEARS_FOLLOWERS,
                                   .follows_expiry = true,
                                   .cannot_wait = true } };
    const uint64_t work = f->r->work, match_steps = f->r->match_steps;
    const size_t ops_len = f->r->tx.ops.len;
    bool fits;

    tx_begin_inside(&c.tx, &f->r->tx);
    c.tx.ops_max = CALL_OPS_MAX;
    before_begin(&c.before, &c.tx);
    chain_run(&c, b, event);
    before_end(&c.before);
    const uint64_t used = SCRIPT_FUEL_MAX - c.events.fuel +
                          (f->r->match_steps - match_steps) / MATCH_STEPS_OF_A_FUEL;

    if (c.held) {
        tx_fini(&c.tx);
        tx_begin_inside(&c.tx, &f->r->tx);
        const uint64_t work_of_chain = f->r->work;

        migration_defer_trigger(f->r, &c.tx, b, event);
        /* Each entry rewrites the queue's parent, which can be large. */
        f->fuel += (f->r->work - work_of_chain) * WORK_FUEL;
    }
    const uint64_t added_fuel =
        CHAIN_FUEL + LINK_FUEL * (uint64_t) (c.triggers - 1) + c.unpaid_fuel;

    f->fuel += added_fuel + used;
    f->r->fuel += added_fuel;
    fits = chain_join(f, &c, b);
    if (c.tx.ops.len > 0 && f->r->tx.ops.len == ops_len)
        f->fuel += fuel_of_discarded(f->r, &c.tx, work);
    tx_fini(&c.tx);
    buf_fini(&c.stretches);
    buf_fini(&c.event);
    return fits;
}

/* Slow instructions can make one budget last ten times as long as usual. */
static bool has_time(const struct following *f, uint32_t stall_part)
{
    const struct quarantine *q = f->r->quarantine;

    return q == NULL || q->clock == NULL || q->clock->stall_ms == 0 ||
           quarantine_cpu_ms(q) - f->began_cpu_ms < q->clock->stall_ms / stall_part;
}

/* True if there is fuel for another trigger. The triggers of the first deleted node get a
 * larger budget. Later nodes can be left to the next transaction when fuel runs out, but
 * each transaction must delete at least one node, with the containers that it empties. */
static bool has_fuel(const struct following *f)
{
    if (f->fuel < SCRIPT_FUEL_MAX) return has_time(f, UNMETERED_STALL_PART);
    return (f->heard == 0 || !f->may_shrink) &&
           f->fuel < FOLLOW_BUDGETS_MAX * (uint64_t) SCRIPT_FUEL_MAX &&
           has_time(f, FOLLOW_STALL_PART);
}

/* Returns the data that an expired node had before `op`. `op` is usually an OP_DELETE. It
 * is an OP_CREATE if the node's name stays reserved, because an empty placeholder then
 * replaces the node. */
static struct bytes data_before(struct following *f, const struct op *op, size_t at)
{
    struct node n;

    if (op->kind != OP_CREATE) return before_write(&f->before, at, op->path);
    return node_read(&f->r->pending.view, op->path, &n) ? n.data : (struct bytes){ 0 };
}

/* Runs the triggers for the op at offset `at`. Returns false if a trigger could not run for
 * lack of fuel or space. */
static bool follow_end(struct following *f, const struct op *op, size_t at,
                       enum script_cause cause)
{
    struct script_event event = {
        .kind = op->kind, .cause = cause, .path = op->path, .data = op->data
    };
    const struct binding *b = NULL;

    while ((b = binding_next(f->r, b, op->path, HEARS_FOLLOWERS)) != NULL) {
        const bool is_spent = !has_fuel(f) || f->r->tx.cost >= TX_COST_MAX / 2;

        if (is_spent && f->heard > 0 && f->may_shrink) return false;
        if (!has_fuel(f)) {
            undone(f->r, b,
                   "earlier triggers in the same transaction used the whole "
                   "instruction budget (fuel) or CPU time");
            if (f->heard > 0) return false;
            continue;
        }
        event.before = data_before(f, op, at);
        if (!follow(f, b, &event)) return false;
    }
    return f->r->match_steps <= MATCH_STEPS_MAX;
}

/* Runs the triggers for the transaction's ops from offset `from` on. `ended` is a copy of those
 * ops, because trigger writes may reallocate the original buffer. */
static bool follow_ends(struct following *f, size_t from, struct bytes ended,
                        enum script_cause cause)
{
    struct reader reader = reader_of(ended);
    struct op op;

    while (reader_left(&reader) > 0) {
        const size_t at = from + (size_t) (reader.at - ended.ptr);

        CHECK(op_decode_valid(&reader, &op) == 0);
        if (event_is_told(&op) && !follow_end(f, &op, at, cause)) return false;
        f->heard += op.kind == OP_DELETE;
    }
    return true;
}

static size_t follow_all(struct resolver *r, enum script_cause cause, struct bytes user,
                         bool may_shrink, size_t from)
{
    struct following f = { .r = r,
                           .began_cpu_ms = quarantine_cpu_ms(r->quarantine),
                           .user = user,
                           .may_shrink = may_shrink };
    struct buf ended = { 0 };
    bool all = true;

    before_begin(&f.before, &r->tx);
    while (all && r->triggers->bindings_count > 0 && from < r->tx.ops.len) {
        buf_clear(&ended);
        buf_put(&ended, r->tx.ops.ptr + from, r->tx.ops.len - from);
        all = follow_ends(&f, from, buf_bytes(&ended), cause);
        from = r->tx.ops.len;
        tx_finish(&r->tx);
        cause = SCRIPT_EMPTIED;
    }
    before_end(&f.before);
    buf_fini(&ended);
    tx_finish(&r->tx);
    r->match_steps = 0; /* an expiry must not fail on the limit for pattern matching */
    return all ? SIZE_MAX : f.heard;
}

size_t events_follow(struct resolver *r, enum script_cause cause, struct bytes user,
                     bool may_shrink)
{
    return follow_all(r, cause, user, may_shrink, 0);
}

void events_follow_from(struct resolver *r, enum script_cause cause, struct bytes user,
                        size_t from)
{
    (void) follow_all(r, cause, user, false, from);
}
