/* Event functions: recipes' functions that are bound to paths, and judge or follow what is
 * written there in the same transaction.
 *
 * What somebody asks for is refused when one of them fails. The end of a session and of a
 * TTL cannot be refused: trigger_on_expiry.c.
 *
 * A write that is only proposed (tx_judge()) is judged like one that was made, and followed by
 * nobody. */
#include <stdio.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/machine/recipe_caller.h"
#include "core/machine/recipe_owner.h"
#include "core/machine/migration_state.h"
#include "core/resolver/triggers/triggers.h"
#include "core/resolver/txn/shares.h"
#include "core/tree/path.h"
#include "core/tree/tx_meter.h"

enum { MANY_RUNS = 64 }; /* from here on it is not one function that spent the budget */

static int fail(struct resolver *r, int code, const char *message)
{
    r->out.outcome = SCRIPT_ERROR;
    r->out.code = code;
    buf_clear(&r->out.value);
    buf_clear(&r->out.message);
    buf_put_bytes_raw(&r->out.message, bytes_str(message));
    return code;
}

static int fail_cost(struct resolver *r, const struct tx *t, int code)
{
    (void) fail(r, code, "");
    buf_put_bytes_raw(&r->out.message, buf_bytes(&t->why));
    return code;
}

static int fail_many(struct events *e)
{
    char text[200];

    snprintf(text, sizeof text,
             "one write caused too many trigger runs (%u): change fewer nodes per "
             "request, or check whether the triggers fire each other in a loop",
             e->runs);
    return fail(e->r, ERR_OVER_BUDGET, text);
}

/* A placeholder exists only to be held, so the migration's own writes pass it. */
static bool is_idle_placeholder(const struct resolver *r, struct tx *t, const struct binding *b)
{
    return bytes_equal(b->b.function, BYTES_LIT(MIGRATION_PLACEHOLDER)) &&
           (r->migrating.ptr != NULL || !migration_is_on(&t->over.view, b->recipe));
}

/* In case fuel has missed a cost of each run. */
static bool is_overdue(struct events *e)
{
    const struct quarantine *q = e->r->quarantine;

    if (q == NULL || q->clock == NULL || q->clock->stall_ms == 0) return false;
    if (e->runs == 1) e->began_cpu_ms = quarantine_cpu_ms(q);
    return quarantine_cpu_ms(q) - e->began_cpu_ms >= q->clock->stall_ms / 2 ||
           quarantine_is_past(q, e->follows_expiry ? DEADLINE_OF_RUNS : DEADLINE_OF_REQUEST);
}

/* Work without a user is throttled under the name "@OWNER", so that a team's timer cannot get a trigger
 * throttled for everyone. The owner's own name would not do: other users' expiries fire its triggers. */
static void name_userless(struct events *e, const struct binding *b)
{
    const struct user_usage *owner = owner_usage(e->r, b->recipe);

    if (owner == NULL) return;
    snprintf(e->userless, sizeof e->userless, "@%s", owner->name);
    e->user = bytes_str(e->userless);
}

/* Invariant O2 of recipe_owner.h: removing or demoting a user must not turn validation off. */
static bool cannot_validate(struct tx *t, const struct binding *b, struct bytes path)
{
    if (!b->b.validates || b->owner.name[0] == '\0' || t->permissions->mode != ACCESS_CLOSED)
        return false;
    const struct rules *rules = owner_rules(t, bytes_str(b->owner.name));

    return !owner_may_observe(rules, b->recipe, path) &&
           !owner_covers_pattern(rules, b->recipe, b->b.pattern);
}

static int fail_unvalidated(struct resolver *r, const struct binding *b)
{
    script_result_clear(&r->out);
    (void) fail(r, ERR_REFUSED, "");
    buf_printf(&r->out.message,
               "the recipe `%.*s` validates this path, but its owner %s no longer exists or "
               "lacks the `read` or `write` permission here. Ask an administrator to restore "
               "the permissions, to change the recipe's owner, or to run `tidelock recipe rm "
               "%.*s`",
               (int) b->recipe.len, (const char *) b->recipe.ptr, b->owner.name,
               (int) b->recipe.len, (const char *) b->recipe.ptr);
    return ERR_REFUSED;
}

static int run_function(struct events *e, struct tx *t, const struct binding *b,
                        const struct script_event *event)
{
    struct resolver *r = e->r;
    const bool reserved_allowed = t->reserved_allowed, track_reads = t->track_reads;

    if (e->user.len == 0) name_userless(e, b);
    const struct script_call call = { .recipe = b->recipe,
                                      .function = b->b.function,
                                      .session = e->session,
                                      .seq = e->seq,
                                      .user = e->user,
                                      .level = t->level,
                                      .event = event,
                                      .migration = r->migrating,
                                      .cannot_wait = e->cannot_wait,
                                      .steps = r->steps,
                                      .fuel_max = e->fuel };

    if (tx_gives_way(t)) return fail(r, ERR_PENDING, "");
    if (is_idle_placeholder(r, t, b)) return 0;
    if (++e->runs > EVENT_RUNS_MAX || e->fuel == 0) return fail_many(e);
    if (is_overdue(e)) {
        return fail(r, ERR_OVER_BUDGET, "time: the triggers of one write take too long: change fewer nodes per request");
    }
    if (!binding_has_source(r, b)) return 0; /* only now, because that can load 1 MB */
    if (cannot_validate(t, b, event->path)) return fail_unvalidated(r, b);
    t->reserved_allowed = t->track_reads = false;
    t->read_only = b->b.validates;
    script_result_clear(&r->out);
    r->scripts->run(r->scripts, &call, t, &r->out);
    t->read_only = false;
    t->reserved_allowed = reserved_allowed;
    t->track_reads = track_reads;
    r->fuel += r->out.fuel;
    r->runs++;
    e->fuel -= r->out.fuel < e->fuel ? r->out.fuel : e->fuel;
    if (r->out.outcome == SCRIPT_WAIT) {
        (void)fail(r, ERR_SCRIPT_FAILED, "a trigger cannot wait");
        script_undone(r, b->recipe, b->b.function);
    }
    if (r->out.outcome != SCRIPT_ERROR) return 0;
    if (r->out.code == ERR_OVER_BUDGET && e->runs > MANY_RUNS) return fail_many(e);
    return r->out.code;
}

/* A crash within a client's request is blamed on that request, so that the function keeps
 * running for other writes. Timers and expiries have no request. */
int event_run(struct events *e, struct tx *t, const struct binding *b,
              const struct script_event *event)
{
    struct quarantine *q = e->r->quarantine;
    struct guarded_work work = { .stage = "trigger",
                         .recipe = b->recipe,
                         .operation = b->b.function,
                         .content = bytes_str(event->payer == NULL ? "" : event->payer),
                         .path = event->path };

    if (q == NULL || q->current != NULL) return run_function(e, t, b, event);
    if (!quarantine_enter(q, &work)) return fail(e->r, ERR_QUARANTINED, QUARANTINE_WHY);
    const int code = run_function(e, t, b, event);

    quarantine_leave(q, &work);
    return code;
}

bool event_is_told(const struct op *op)
{
    return (op->kind == OP_CREATE || op->kind == OP_SET || op->kind == OP_DELETE) &&
           !path_is_reserved(op->path);
}

void event_copy(struct buf *room, struct script_event *event)
{
    struct reader reader;

    buf_clear(room);
    buf_put_bytes(room, event->path);
    buf_put_bytes(room, event->data);
    buf_put_bytes(room, event->before);
    reader = reader_of(buf_bytes(room));
    event->path = read_bytes(&reader, SIZE_MAX);
    event->data = read_bytes(&reader, SIZE_MAX);
    event->before = read_bytes(&reader, SIZE_MAX);
}

const struct binding *event_next(const struct events *e, const struct binding *b,
                                 struct bytes path)
{
    do b = binding_next(e->r, b, path, e->hears);
    while (b != NULL && (b->source == SOURCE_MISSING || is_idle_placeholder(e->r, &e->r->tx, b)));
    return b;
}

/* The op's bytes move when a function writes: what it is told of is a copy. */
static int run_bound(struct events *e, struct tx *t, const struct binding *b,
                     struct script_event *event)
{
    int code = 0;

    event_copy(&e->r->triggers->event, event);
    for (; code == 0 && b != NULL; b = event_next(e, b, event->path)) {
        code = event_run(e, t, b, event);
    }
    return code;
}

struct op event_op_at(const struct buf *ops, size_t *at)
{
    struct reader reader = reader_of(bytes_of(ops->ptr + *at, ops->len - *at));
    struct op op;

    CHECK(op_decode_valid(&reader, &op) == 0); /* the tx has just written it */
    *at = (size_t)(reader.at - ops->ptr);
    return op;
}

/* In the tree as the transaction leaves it. Who judges cannot write: nothing moves. */
static int run_proposed(struct events *e, struct tx *t)
{
    struct reader reader = reader_of(buf_bytes(&t->judged));
    const enum event_hearing hears = e->hears;
    int code = 0;

    e->hears = HEARS_JUDGES;
    while (code == 0 && reader_left(&reader) > 0) {
        struct script_event event = { .kind = OP_CREATE };
        const struct binding *b;
        struct node n;

        event.path = read_bytes(&reader, PATH_BYTES_MAX);
        event.data = read_bytes(&reader, SIZE_MAX);
        event.judged_end = t->judged.len - reader_left(&reader);
        b = path_is_reserved(event.path) ? NULL : event_next(e, NULL, event.path);
        if (b == NULL) continue;
        if (node_read(&t->over.view, event.path, &n)) {
            event.kind = OP_SET;
            event.before = n.data;
            tx_charge(t, n.data.len); /* for its copy, which no write has paid for */
            code = tx_check_cost(t, 0);
        }
        if (code == 0) code = run_bound(e, t, b, &event);
        else code = fail_cost(e->r, t, code);
    }
    e->hears = hears;
    caller_clear_judged(t);
    return code;
}

/* What a function writes is an event too, further on in the same ops; and so are containers
 * that go with their last child, once nothing else is left to do. */
static int run_written(struct events *e, struct tx *t, struct before *before)
{
    size_t at = 0, finished = 0; /* up to here tx_finish() wrote last */
    int code = 0;

    while (code == 0) {
        if (at == t->ops.len) {
            tx_finish(t);
            finished = t->ops.len;
            if (at == finished) break;
        }
        const size_t here = at;
        const struct op op = event_op_at(&t->ops, &at);
        const struct binding *b = event_is_told(&op) ? event_next(e, NULL, op.path) : NULL;
        struct script_event event = { .kind = op.kind, .path = op.path, .data = op.data };

        if (b == NULL) continue;
        event.cause = here < finished ? SCRIPT_EMPTIED : SCRIPT_WRITTEN;
        event.op_end = at;
        event.before = before_write(before, here, op.path);
        e->r->triggers->triggering_op = here;
        code = run_bound(e, t, b, &event);
    }
    return code;
}

int events_hear(struct events *e, struct tx *t)
{
    struct before before;
    int code;

    before_begin(&before, t);
    code = run_written(e, t, &before);
    before_end(&before);
    return code != 0 ? code : run_proposed(e, t);
}

int events_run(struct resolver *r, const struct asker *a)
{
    struct events e = { .r = r,
                        .session = a->session,
                        .seq = a->seq,
                        .fuel = SCRIPT_FUEL_MAX,
                        .cannot_wait = r->triggers->cannot_wait };

    if (r->triggers->bindings_count == 0) return 0;
    e.user = usage_name(principal_usage(r, a));
    return events_hear(&e, &r->tx);
}

void script_undone(struct resolver *r, struct bytes recipe, struct bytes function)
{
    const struct script_call call = {
        .recipe = recipe, .function = function, .level = r->tx.level, .steps = r->steps
    };

    if (r->scripts->undone == NULL || is_put_off(r)) return;
    r->scripts->undone(r->scripts, &call, &r->tx, buf_bytes(&r->out.message));
}
