/* trigger_on_expiry.c -- runs triggers when a session ends or a TTL expires.
 *
 * These deletions cannot be rejected, so validating triggers do not run for them. Each
 * reacting trigger runs in its own transaction, and a failure discards only that
 * trigger's writes. Its writes are validated, and a rejection undoes them. They may fire
 * further triggers, again in separate transactions. If triggers fire each other
 * endlessly, all of their writes are discarded. */
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/machine/resolver/inside.h"
#include "core/machine/resolver/recipe_migrations.h"

/* All that the functions of one end write together, so that it fits beside the end itself.
 */
enum { FOLLOW_BYTES_MAX = TXN_BYTES_MAX / 2 };

enum {
    FOLLOW_BUDGETS_MAX =
        4, /* for the functions of one node; with more nodes they share one */
    CHAIN_DEPTH_MAX = 64, /* functions that wake each other */
    CHAIN_DEPTH_ODD = 8,  /* ... and from here on a spent budget means that they go on */
};

struct following {
    struct resolver *r;
    uint64_t fuel;     /* spent */
    struct bytes user; /* whose session ends */
    size_t written;    /* bytes of ops */
    size_t heard;      /* nodes that went, whose functions have had their turn */
    struct before before;
};

/* What one function wrote, in the ops of its chain. */
struct follow_stretch {
    size_t at, emptied, end; /* from `emptied` on: containers that went for it */
    unsigned depth;
};

/* A function that hears of the end, and all who follow what it and they write. */
struct chain {
    struct events events; /* one budget for all */
    struct tx tx;         /* on top of the end; each run is on top of this one */
    struct before before;
    struct buf stretches, event;
    bool endless;
    bool held; /* by a migration, so the whole chain runs when that ends */
};

static void undone(struct resolver *r, const struct binding *b, const char *why)
{
    buf_clear(&r->out.message);
    buf_put_bytes_raw(&r->out.message, bytes_str(why));
    script_undone(r, b->recipe, b->b.function);
}

/* Runs one function, whose writes are judged, in `inside`. */
static bool run_well(struct chain *c, struct tx *inside, const struct binding *b,
                     const struct script_event *event, struct follow_stretch *s)
{
    struct events *e = &c->events;
    const int code = event_run(e, inside, b, event);
    bool good;

    if (code != 0) {
        c->endless = code == ERR_OVER_BUDGET && s->depth >= CHAIN_DEPTH_ODD;
        c->held = code == ERR_BUSY && e->r->out.held;
        return false;
    }
    s->emptied = s->at + inside->ops.len; /* who judges writes nothing */
    e->hears = HEARS_JUDGES;
    good = events_hear(e, inside) == 0 && tx_join(&c->tx, inside) == 0;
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

    if (tx_ops_left(&c->tx) == 0) {
        undone(c->events.r, b,
               "the trigger was skipped, because earlier triggers already filled the "
               "transaction with the maximum number of operations");
        return;
    }
    tx_begin_inside(&inside, &c->tx);
    if (run_well(c, &inside, b, event, &s)) {
        s.end = c->tx.ops.len;
        buf_put(&c->stretches, &s, sizeof s);
    }
    tx_fini(&inside);
    if (depth >= CHAIN_DEPTH_MAX) c->endless = true;
}

/* The functions that follow the op at `s->at`, which moves on behind it. */
static void follow_write(struct chain *c, struct follow_stretch *s)
{
    const size_t here = s->at;
    const struct op op = event_op_at(&c->tx.ops, &s->at);
    struct script_event event = { .kind = op.kind,
                                  .cause =
                                      here < s->emptied ? SCRIPT_WRITTEN : SCRIPT_EMPTIED,
                                  .path = op.path,
                                  .data = op.data };
    const struct binding *b =
        event_is_told(&op) ? event_next(&c->events, NULL, op.path) : NULL;

    if (b == NULL) return;
    event.before = before_write(&c->before, here, op.path);
    event_copy(&c->event, &event);
    for (; !c->endless && !c->held && b != NULL;
         b = event_next(&c->events, b, event.path)) {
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
        while (!c->endless && !c->held && s.at < s.end) follow_write(c, &s);
    }
}

/* Its writes become the end's. False: there is no room, and with fewer nodes there is. */
static bool chain_join(struct following *f, struct chain *c, const struct binding *b)
{
    if (c->endless) {
        undone(f->r, b, "the trigger started an endless loop of triggers");
        return true;
    }
    f->written += c->tx.ops.len;
    if (f->written <= FOLLOW_BYTES_MAX && tx_join(&f->r->tx, &c->tx) == 0) return true;
    if (f->heard > 0) return false;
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
                                   .hears = HEARS_FOLLOWERS } };
    bool fits;

    tx_begin_inside(&c.tx, &f->r->tx);
    c.tx.ops_max = CALL_OPS_MAX;
    before_begin(&c.before, &c.tx);
    chain_run(&c, b, event);
    before_end(&c.before);
    if (c.held) {
        tx_fini(&c.tx);
        tx_begin_inside(&c.tx, &f->r->tx);
        migration_defer_trigger(f->r, &c.tx, b, event);
    }
    f->fuel += SCRIPT_FUEL_MAX - c.events.fuel;
    fits = chain_join(f, &c, b);
    tx_fini(&c.tx);
    buf_fini(&c.stretches);
    buf_fini(&c.event);
    return fits;
}

/* The first node has nobody who could make room for it. */
static bool has_fuel(const struct following *f)
{
    return f->fuel < (f->heard == 0 ? FOLLOW_BUDGETS_MAX : 1) * (uint64_t) SCRIPT_FUEL_MAX;
}

/* An empty node takes the place of one whose name lingers: it tells what was there. */
static struct bytes data_before(struct following *f, const struct op *op, size_t at)
{
    struct node n;

    if (op->kind != OP_CREATE) return before_write(&f->before, at, op->path);
    return node_read(&f->r->pending.view, op->path, &n) ? n.data : (struct bytes){ 0 };
}

/* False: a function is bound to it, and there is nothing left for it. `at`: of the op. */
static bool follow_end(struct following *f, const struct op *op, size_t at,
                       enum script_cause cause)
{
    struct script_event event = {
        .kind = op->kind, .cause = cause, .path = op->path, .data = op->data
    };
    const struct binding *b = NULL;

    while ((b = binding_next(f->r, b, op->path)) != NULL) {
        if (b->b.validates) continue;
        if (!has_fuel(f) && f->heard > 0) return false;
        if (!has_fuel(f)) {
            undone(f->r, b,
                   "earlier triggers in the same transaction used the whole "
                   "instruction budget (fuel)");
            continue;
        }
        event.before = data_before(f, op, at);
        if (!follow(f, b, &event)) return false;
    }
    return true;
}

/* The ops from `from` on, of which `ended` is a copy: those at hand move. */
static bool follow_ends(struct following *f, size_t from, struct bytes ended,
                        enum script_cause cause)
{
    struct reader reader = reader_of(ended);
    struct op op;

    while (reader_left(&reader) > 0) {
        const size_t at = from + (size_t) (reader.at - ended.ptr);

        CHECK(op_decode(&reader, &op) == 0);
        if (event_is_told(&op) && !follow_end(f, &op, at, cause)) return false;
        f->heard += op.kind == OP_DELETE;
    }
    return true;
}

size_t events_follow(struct resolver *r, enum script_cause cause, struct bytes user)
{
    struct following f = { .r = r, .user = user };
    struct buf ended = { 0 };
    size_t from = 0;
    bool all = true;

    before_begin(&f.before, &r->tx);
    while (all && r->bindings_count > 0 && from < r->tx.ops.len) {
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
    return all ? SIZE_MAX : f.heard;
}
