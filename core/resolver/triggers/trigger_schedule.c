/* trigger_schedule.c -- runs scheduled triggers, which a recipe declares with `every` in its `on`
 * field. Times are measured from the Unix epoch on the leaders' wall clock, which never goes
 * backwards (machine.h).
 *
 * A schedule is stored like a trigger binding, with the pattern "/../<every>/<at>", which
 * matches no path. A function may have several schedules. A *round* runs the function once
 * for each schedule that is due, earliest first. A run may take several steps.
 *
 *     /tidelock/times/<recipe>/<function>      the latest time that a round covers, as text
 *     /tidelock/times/<recipe>/<function>/run  the rest of struct schedule_progress; it exists only during a
 *                                              round of several steps, and after a failure
 *
 * A leader running version 0.2.0 ignores the /run node, so it skips the rest of an unfinished
 * round. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/errors.h"
#include "core/machine/later.h"
#include "core/resolver/triggers/triggers.h"
#include "core/tree/path.h"

#define RUN_NODE "/run"

/* The progress of a round, which runs a function for its due times in (from_ms, last_ms]. A
 * round is in progress while from_ms < last_ms. */
struct schedule_progress {
    int64_t from_ms, last_ms;
    uint64_t runs;     /* the number of finished runs in this round */
    uint64_t steps;    /* the number of steps in the current run so far */
    struct buf cursor; /* the result of the latest step, as MessagePack */
    uint64_t failures;
    int code;
};

/* --- schedules --- */

static bool schedule_parse(const struct script_binding *b, struct schedule *s)
{
    char text[64] = "";

    if (b->pattern.len >= sizeof text || b->function.len > SCRIPT_NAME_BYTES_MAX)
        return false;
    memcpy(text, b->pattern.ptr, b->pattern.len);
    return sscanf(text, SCRIPT_TIME_PATTERN, &s->every_ms, &s->at_ms) == 2 &&
           s->every_ms >= SCRIPT_EVERY_MS_MIN && s->at_ms >= 0;
}

static bool schedules_have(const struct schedules *all, const struct schedule *s)
{
    for (size_t i = 0; i < all->count; i++) {
        if (all->at[i].every_ms == s->every_ms && all->at[i].at_ms == s->at_ms) return true;
    }
    return false;
}

static void schedules_of(struct bytes bindings, struct bytes function,
                         struct schedules *all)
{
    struct reader reader = reader_of(bindings);
    struct script_binding b;
    struct schedule s;

    all->count = 0;
    while (all->count < SCRIPT_BINDINGS_MAX && script_binding_next(&reader, &b)) {
        if (bytes_equal(b.function, function) && schedule_parse(&b, &s) &&
            !schedules_have(all, &s)) {
            all->at[all->count++] = s;
        }
    }
}

/* The latest scheduled time up to `time_ms`; 0 if there is none. */
static int64_t schedule_latest_ms(const struct schedule *s, int64_t time_ms)
{
    return time_ms < s->at_ms ? 0 : time_ms - (time_ms - s->at_ms) % s->every_ms;
}

static int64_t schedules_latest_ms(const struct schedules *all, int64_t time_ms)
{
    int64_t latest_ms = 0;

    for (size_t i = 0; i < all->count; i++) {
        const int64_t ms = schedule_latest_ms(&all->at[i], time_ms);

        if (ms > latest_ms) latest_ms = ms;
    }
    return latest_ms;
}

static uint64_t schedules_next_ms(const struct schedules *all, int64_t time_ms)
{
    uint64_t next_ms = UINT64_MAX;

    for (const struct schedule *s = all->at; s < all->at + all->count; s++) {
        const uint64_t ms = time_ms < s->at_ms ? (uint64_t) s->at_ms
                                               : (uint64_t) schedule_latest_ms(s, time_ms) +
                                                     (uint64_t) s->every_ms;

        if (ms < next_ms) next_ms = ms;
    }
    return next_ms;
}

/* --- loading and replacing --- */

/* Stores each function that has a schedule once, and returns their number. */
static size_t functions_of(struct bytes bindings, struct bytes *functions)
{
    struct reader reader = reader_of(bindings);
    struct script_binding b;
    struct schedule s;
    size_t count = 0;

    for (int i = 0; i < SCRIPT_BINDINGS_MAX && script_binding_next(&reader, &b); i++) {
        size_t at = 0;

        while (at < count && !bytes_equal(functions[at], b.function)) at++;
        if (at == count && schedule_parse(&b, &s)) functions[count++] = b.function;
    }
    return count;
}

size_t schedules_count(struct bytes bindings)
{
    struct bytes functions[SCRIPT_BINDINGS_MAX];

    return functions_of(bindings, functions);
}

void schedules_load(struct resolver *r, struct bytes recipe, struct bytes bindings)
{
    struct bytes functions[SCRIPT_BINDINGS_MAX];
    const size_t count = functions_of(bindings, functions);
    struct timer *t;

    while ((t = timer_find(r, TIMER_SCHEDULED, recipe)) != NULL) timer_free(r, t);
    for (size_t i = 0; i < count; i++) {
        if ((t = timer_new(r, TIMER_SCHEDULED, recipe)) == NULL) return;
        timer_name_function(t, functions[i]);
        schedules_of(bindings, functions[i], &t->schedules);
    }
}

static bool schedules_stay(struct bytes function, struct bytes old_bindings,
                           struct bytes new_bindings)
{
    struct schedules old, new;

    schedules_of(old_bindings, function, &old);
    schedules_of(new_bindings, function, &new);
    for (size_t i = 0; i < old.count; i++) {
        if (!schedules_have(&new, &old.at[i])) return false;
    }
    return new.count > 0 && old.count == new.count;
}

/* Stores the start time of a scheduled function that has no progress record yet. Without a
 * record, the schedule counts from the last time that the recipe was stored. Storing the
 * recipe again would move that start, and could skip a due run. Errors are ignored here,
 * because the scheduled run reports them. */
static void record_keep_start(struct resolver *r, struct bytes recipe,
                              struct bytes function, struct bytes bindings)
{
    struct buf directory = { 0 }, path = { 0 };
    struct schedules all;
    struct node put, record;
    char text[24];

    path_join(&path, BYTES_LIT(SCRIPT_EVENTS), recipe);
    const bool was_put = node_read(&r->tx.over.view, buf_bytes(&path), &put);

    path_join(&directory, BYTES_LIT(SCRIPT_TIMES), recipe);
    path_join(&path, buf_bytes(&directory), function);
    if (was_put && !node_read(&r->tx.over.view, buf_bytes(&path), &record)) {
        schedules_of(bindings, function, &all);
        snprintf(text, sizeof text, "%" PRId64, schedules_latest_ms(&all, put.mtime));
        (void) timer_store(r, buf_bytes(&path), bytes_str(text), NODE_STAYS);
    }
    buf_fini(&directory);
    buf_fini(&path);
}

static void records_keep_starts(struct resolver *r, struct bytes recipe,
                                struct bytes old_bindings, struct bytes new_bindings)
{
    struct bytes functions[SCRIPT_BINDINGS_MAX];
    const size_t count = functions_of(old_bindings, functions);

    for (size_t i = 0; i < count; i++) {
        if (schedules_stay(functions[i], old_bindings, new_bindings))
            record_keep_start(r, recipe, functions[i], old_bindings);
    }
}

/* Deletes a function's progress record when a new recipe version changes its schedules.
 * Otherwise the new schedules would fire for times in the past. */
int schedules_forget(struct resolver *r, struct bytes recipe, struct bytes old_bindings,
                     struct bytes new_bindings)
{
    struct buf directory = { 0 }, prefix = { 0 }, key = { 0 }, path = { 0 };
    struct tx_deleted deleted;
    struct node n;
    int code = 0;

    path_join(&directory, BYTES_LIT(SCRIPT_TIMES), recipe);
    node_children_prefix(&prefix, buf_bytes(&directory));
    const bool exists = node_read(&r->tx.over.view, buf_bytes(&directory), &n);
    bool some_stay = false;

    while (exists && code == 0 && kv_next(tx_seek_view(&r->tx), buf_bytes(&prefix), &key)) {
        const bool stays =
            schedules_stay(node_key_name(buf_bytes(&key)), old_bindings, new_bindings);

        node_key_path(&path, buf_bytes(&key));
        if (!stays) code = tx_delete_tree(&r->tx, buf_bytes(&path), false, &deleted);
        some_stay = some_stay || stays;
    }
    if (exists && code == 0 && tx_is_put_off(&r->tx)) code = ERR_PENDING;
    if (exists && code == 0 && !some_stay)
        code = tx_delete(&r->tx, buf_bytes(&directory), -1);
    if (code == 0) records_keep_starts(r, recipe, old_bindings, new_bindings);
    buf_fini(&directory);
    buf_fini(&prefix);
    buf_fini(&key);
    buf_fini(&path);
    return code;
}

/* --- records --- */

static struct bytes record_path(struct resolver *r, const struct timer *t,
                                const char *suffix)
{
    buf_clear(&r->triggers->path);
    buf_printf(&r->triggers->path, SCRIPT_TIMES "/%s/%s%s", t->recipe, t->function, suffix);
    return buf_bytes(&r->triggers->path);
}

/* Returns the node that holds the recipe's trigger bindings. Its mtime and mzxid show when
 * the recipe was last stored. */
static struct node latest_put(struct resolver *r, const struct timer *t)
{
    struct node n;

    path_join(&r->triggers->path, BYTES_LIT(SCRIPT_EVENTS), bytes_str(t->recipe));
    return node_read(&r->pending.view, buf_bytes(&r->triggers->path), &n)
               ? n
               : (struct node){ 0 };
}

static void run_decode(struct bytes data, struct schedule_progress *p)
{
    struct reader reader = reader_of(data);
    struct schedule_progress stored = { .last_ms = (int64_t) read_uint(&reader) };

    stored.from_ms = (int64_t) read_uint(&reader);
    stored.runs = read_uint(&reader);
    stored.steps = read_uint(&reader);
    stored.failures = read_uint(&reader);
    stored.code = -read_u8(&reader);
    const struct bytes cursor = read_bytes(&reader, TIMER_CURSOR_BYTES_MAX);

    /* Ignores the /run node if it is invalid or stale. It is stale if its `last_ms`
     * differs, which means that a 0.2.0 leader ran the function without updating the
     * node. */
    if (!reader_done(&reader) || stored.last_ms != p->last_ms || stored.from_ms < 0) return;
    *p = stored;
    buf_put_bytes_raw(&p->cursor, cursor);
}

static void run_encode(struct buf *out, const struct schedule_progress *p)
{
    buf_put_uint(out, (uint64_t) p->last_ms);
    buf_put_uint(out, (uint64_t) p->from_ms);
    buf_put_uint(out, p->runs);
    buf_put_uint(out, p->steps);
    buf_put_uint(out, p->failures);
    buf_put_u8(out, (uint8_t) -p->code);
    buf_put_bytes(out, buf_bytes(&p->cursor));
}

/* Returns false if the function has no record yet. */
static bool progress_read(struct resolver *r, const struct timer *t,
                          struct schedule_progress *p)
{
    char text[24] = "";
    struct node n;

    if (!node_read(&r->pending.view, record_path(r, t, ""), &n)) return false;
    if (n.data.len == 0 || n.data.len >= sizeof text || n.data.ptr[0] == '-') return false;
    memcpy(text, n.data.ptr, n.data.len);
    p->from_ms = p->last_ms = strtoll(text, NULL, 10);
    if (n.children == 0 || !node_read(&r->pending.view, record_path(r, t, RUN_NODE), &n)) {
        return true;
    }
    run_decode(n.data, p);
    /* Failures of an earlier version of the recipe do not count. */
    if (latest_put(r, t).mzxid > n.mzxid) p->failures = 0;
    return true;
}

static bool run_store(struct resolver *r, const struct timer *t,
                      const struct schedule_progress *p)
{
    const struct bytes path = record_path(r, t, RUN_NODE);
    struct buf data = { 0 };
    struct node n;

    if (p->from_ms == p->last_ms && p->failures == 0) {
        if (!node_read(&r->tx.over.view, path, &n)) return true;
        if (n.children == 0) tx_append_delete(&r->tx, path);
        return n.children == 0;
    }
    run_encode(&data, p);
    const bool stored = timer_store(r, path, buf_bytes(&data), NODE_STAYS);

    buf_fini(&data);
    return stored;
}

static void progress_commit(struct resolver *r, struct timer *t,
                            const struct schedule_progress *p)
{
    char text[24];

    snprintf(text, sizeof text, "%" PRId64, p->last_ms);
    timer_commit(r, t,
                 timer_store(r, record_path(r, t, ""), bytes_str(text), NODE_STAYS) &&
                     run_store(r, t, p));
}

/* --- rounds --- */

/* Fills in the times of the round's current run. Returns false if the round has no more
 * runs. */
static bool round_event(const struct timer *t, const struct schedule_progress *p,
                        struct script_event *event)
{
    const struct schedules *all = &t->schedules;

    for (size_t i = 0; i < all->count; i++) {
        const int64_t due_ms = schedule_latest_ms(&all->at[i], p->last_ms);
        uint64_t earlier = 0;

        for (size_t k = 0; k < all->count; k++) {
            const int64_t ms = schedule_latest_ms(&all->at[k], p->last_ms);

            earlier += ms > p->from_ms && (ms < due_ms || (ms == due_ms && k < i));
        }
        if (due_ms <= p->from_ms || earlier != p->runs) continue;
        event->due_ms = due_ms;
        event->missed = (due_ms - p->from_ms - 1) / all->at[i].every_ms;
        return true;
    }
    return false;
}

static void run_finish(const struct timer *t, struct schedule_progress *p, int code)
{
    struct script_event next = { 0 };

    p->failures = code == 0 ? 0 : p->failures + 1;
    p->code = code;
    p->steps = 0;
    p->runs++;
    buf_clear(&p->cursor);
    if (!round_event(t, p, &next)) p->from_ms = p->last_ms;
}

/* Returns 0 if the run may continue with this cursor, or the error with which the step
 * fails. */
static int cursor_check(struct resolver *r, const struct timer *t,
                        const struct schedule_progress *p, struct bytes cursor)
{
    static_assert(TIMER_CURSOR_BYTES_MAX == 4096, "the message names it");

    if (cursor.len > TIMER_CURSOR_BYTES_MAX) {
        return timer_reject(
            r, t, ERR_TOO_LARGE,
            "the scheduled function returned a cursor (the position at which to "
            "continue) that exceeds 4096 bytes: return a short value, such as a node name");
    }
    if (r->tx.ops.len == 0 && bytes_equal(cursor, buf_bytes(&p->cursor))) {
        return timer_reject(r, t, ERR_SCRIPT_FAILED,
                            "the scheduled function made no progress: it wrote nothing "
                            "and returned `event.at` unchanged. Return a new cursor to "
                            "continue from, or nil when the work is done");
    }
    if (p->steps + 1 >= TIMER_STEPS_MAX) {
        return timer_reject(r, t, ERR_OVER_BUDGET,
                            "the scheduled function was called too many times in a row "
                            "without finishing. It is called again until it returns nil, "
                            "so return nil when the work is done");
    }
    return 0;
}

static void round_step(struct resolver *r, struct timer *t, struct schedule_progress *p,
                       const struct script_event *event)
{
    struct buf cursor = { 0 };

    timer_begin(r, t);
    int code = timer_call(r, t, event, &cursor);

    if (code == 0 && cursor.len > 0) code = cursor_check(r, t, p, buf_bytes(&cursor));
    if (code == 0 && cursor.len > 0) {
        p->steps++;
        buf_clear(&p->cursor);
        buf_put_bytes_raw(&p->cursor, buf_bytes(&cursor));
    } else {
        run_finish(t, p, code);
    }
    if (code != ERR_PENDING) progress_commit(r, t, p);
    buf_fini(&cursor);
}

static void round_continue(struct resolver *r, struct timer *t, struct schedule_progress *p)
{
    struct script_event event = { .cause = SCRIPT_DUE };

    timer_set_failures(r, t, p->failures, p->code);
    if (!round_event(t, p, &event)) {
        p->from_ms = p->last_ms;
        p->last_ms = schedules_latest_ms(&t->schedules, r->batch.time_ms);
        p->runs = p->steps = 0;
        buf_clear(&p->cursor);
    }
    event.data = buf_bytes(&p->cursor);
    if (round_event(t, p, &event)) round_step(r, t, p, &event);
    else timer_wake_at(r, t, schedules_next_ms(&t->schedules, r->batch.time_ms));
}

void schedule_step(struct resolver *r, struct timer *t)
{
    struct schedule_progress p = { 0 };

    if (later_recipe_czxid(&r->pending.view, bytes_str(t->recipe)) == 0) {
        timer_free(r,
                   t); /* a recursive delete has removed the source and left the bindings */
    } else if (progress_read(r, t, &p)) {
        round_continue(r, t, &p);
    } else {
        p.from_ms = p.last_ms = schedules_latest_ms(&t->schedules, latest_put(r, t).mtime);
        txn_begin(r, 0, CALL_OPS_MAX);
        progress_commit(r, t, &p);
    }
    buf_fini(&p.cursor);
}
