/* trigger_schedule.c -- runs scheduled triggers, which a recipe declares with `every` in
 * its `on` field.
 *
 * Only the leader runs them. Each run stores its time in the tree, in the same
 * transaction, so the next leader continues the schedule.
 *
 * Schedules are stored among the bindings (bindings.c) under the pattern
 * "/../<every>/<at>". It matches no path, so older servers ignore it. Times are measured
 * from the Unix epoch on the leaders' wall clock, which never goes backwards
 * (machine.h). */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/machine/resolver/inside.h"
#include "core/machine/resolver/recipe_migrations.h"

static const struct asker nobody = { 0 };

struct timer {
    struct binding binding; /* first: its bytes follow this struct */
    struct timer *next;
    int64_t every_ms, at_ms;
    int64_t last_ms; /* the newest time that counted; 0: none did yet */
};

/* --- what there is --- */

static int64_t read_last(struct resolver *r, const struct binding *b)
{
    struct node n;
    char text[24] = "";

    buf_clear(&r->kept);
    buf_put_bytes_raw(&r->kept, BYTES_LIT(SCRIPT_TIMES "/"));
    buf_put_bytes_raw(&r->kept, b->recipe);
    buf_put_u8(&r->kept, '/');
    buf_put_bytes_raw(&r->kept, b->b.function);
    if (node_read(&r->pending.view, buf_bytes(&r->kept), &n) && n.data.len < sizeof text) {
        memcpy(text, n.data.ptr, n.data.len);
    }
    return strtoll(text, NULL, 10);
}

bool timer_add(struct resolver *r, struct bytes recipe, const struct script_binding *from)
{
    const size_t bytes = recipe.len + from->function.len;
    char text[64] = "";
    struct timer *t;
    uint8_t *room;
    int64_t every_ms, at_ms;

    if (from->pattern.len >= sizeof text) return false;
    memcpy(text, from->pattern.ptr, from->pattern.len);
    if (sscanf(text, SCRIPT_TIME_PATTERN, &every_ms, &at_ms) != 2) return false;
    if (every_ms < SCRIPT_EVERY_MS_MIN || at_ms < 0) return false;
    t = mem_zalloc(sizeof *t + bytes);
    room = (uint8_t *) (t + 1);
    memcpy(room, recipe.ptr, recipe.len);
    memcpy(room + recipe.len, from->function.ptr, from->function.len);
    t->binding.recipe = bytes_of(room, recipe.len);
    t->binding.b.function = bytes_of(room + recipe.len, from->function.len);
    t->every_ms = every_ms;
    t->at_ms = at_ms;
    t->last_ms = read_last(r, &t->binding);
    t->next = r->timers;
    r->timers = t;
    return true;
}

void timers_clear(struct resolver *r)
{
    while (r->timers != NULL) {
        struct timer *t = r->timers;

        r->timers = t->next;
        free(t);
    }
}

int timers_forget(struct resolver *r, struct bytes name, struct bytes bindings)
{
    const struct bytes times = BYTES_LIT("/../");
    struct reader reader = reader_of(bindings);
    struct script_binding b;
    struct tx_deleted deleted;
    struct node n;

    while (script_binding_next(&reader, &b)) {
        if (b.pattern.len > times.len && memcmp(b.pattern.ptr, times.ptr, times.len) == 0) {
            return 0;
        }
    }
    buf_clear(&r->kept);
    buf_put_bytes_raw(&r->kept, BYTES_LIT(SCRIPT_TIMES "/"));
    buf_put_bytes_raw(&r->kept, name);
    if (!tx_read(&r->tx, buf_bytes(&r->kept), &n)) return 0;
    return tx_delete_tree(&r->tx, buf_bytes(&r->kept), false, &deleted);
}

/* --- runs --- */

/* In the transaction at hand. */
static void put_last(struct resolver *r, struct timer *t, int64_t due_ms)
{
    char text[24];
    const int len = snprintf(text, sizeof text, "%" PRId64, due_ms);
    const struct bytes data = bytes_of(text, (size_t) len);
    int code;

    t->last_ms = due_ms; /* also when the tree is full: it is not to run again and again */
    (void) read_last(r, &t->binding); /* leaves the path in r->kept */
    r->tx.reserved_allowed = true;
    code = tx_set(&r->tx, buf_bytes(&r->kept), data, -1);
    if (code == ERR_NO_NODE) {
        code = tx_create(&r->tx, buf_bytes(&r->kept), data, TX_PARENTS, &r->created);
    }
    MAYBE(code != 0);
}

/* True: what it wrote, and what others made of that, is in the transaction at hand. */
static bool run(struct resolver *r, const struct timer *t, int64_t due_ms)
{
    const struct script_event event = { .cause = SCRIPT_DUE,
                                        .due_ms = due_ms,
                                        .missed = (due_ms - t->last_ms) / t->every_ms - 1 };
    struct events e = { .r = r, .fuel = SCRIPT_FUEL_MAX };

    if (event_run(&e, &r->tx, &t->binding, &event) != 0) return false;
    if (events_hear(&e, &r->tx) == 0 && txn_fits(r, ENDING_BYTES_MAX)) return true;
    script_undone(r, t->binding.recipe, t->binding.b.function);
    return false;
}

/* One that has just come waits for its first time. One that fails has its next chance at
 * the next time: what it wrote is dropped. */
static void timer_run(struct resolver *r, struct timer *t, int64_t due_ms)
{
    try_begin(r, r->due_tries);
    txn_begin_try(r, 0, CALL_OPS_MAX);
    const bool good = t->last_ms == 0 || run(r, t, due_ms);

    if (try_end_due(r)) return;
    if (!good) txn_begin(r, 0, CALL_OPS_MAX);
    put_last(r, t, due_ms);
    tx_finish(&r->tx);
    txn_commit(r, &nobody, TXN_FINAL, (struct bytes){ 0 });
}

void timers_run_due(struct resolver *r)
{
    migrations_run(r);
    if (r->events_changed) bindings_load(r);
    for (struct timer *t = r->timers; t != NULL && resolver_room(r); t = t->next) {
        const int64_t due_ms = r->time_ms - (r->time_ms - t->at_ms) % t->every_ms;

        if (due_ms <= t->last_ms) continue;
        if (migration_is_on(&r->pending.view, t->binding.recipe)) continue; /* later */
        timer_run(r, t, due_ms);
    }
}
