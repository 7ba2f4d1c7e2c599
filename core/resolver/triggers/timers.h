/* timers.h -- the leader's schedule of recipe functions that run at a certain time.
 *
 * A `struct timer` stands for one scheduled function (trigger_schedule.c) or for one directory of
 * one-shot timers (timer_queue.c). It only records when to look at the tree again. Each step
 * reads from the tree what is due, so looking too early is harmless, and a new leader simply
 * looks at every timer once. A timer with more to do goes behind the others that are due.
 *
 * Invariants: T1 a function's writes and the record that it ran are one transaction, so it takes
 * effect once, whichever server leads. T2 no function runs before its time, or while its recipe is
 * being migrated. T3 adding, finding and running a timer does not visit the other timers. */
#ifndef CORE_RESOLVER_TIMERS_H
#define CORE_RESOLVER_TIMERS_H

#include "core/base/deadlines.h"
#include "core/base/list.h"
#include "core/base/table.h"
#include "core/machine/script.h"
#include "core/resolver/txn/work.h"

struct resolver;

enum {
    TIMER_CURSOR_BYTES_MAX = 4096, /* it is stored with every step */
    TIMER_STEPS_MAX =
        LIMIT(1000000, 1000), /* of one run: ends a function that never finishes */
};

enum timer_kind { TIMER_SCHEDULED, TIMER_QUEUE, TIMER_RETRY_QUEUE };

struct schedules {
    size_t count;
    struct schedule {
        int64_t every_ms, at_ms;
    } at[SCRIPT_BINDINGS_MAX];
};

struct timer {
    struct table_link link; /* by recipe */
    struct deadline due;    /* UTC */
    struct work_item work;  /* from then until its step */
    struct list by_all, by_failing, by_unlogged;
    enum timer_kind kind;
    char recipe[SCRIPT_NAME_BYTES_MAX + 1];
    char function[SCRIPT_NAME_BYTES_MAX + 1]; /* of a queue: that of its first timer */
    struct schedules schedules;
    uint64_t failures;
    int code;
    uint32_t tries; /* steps in a row that were put off */
    uint64_t log_from_ms;
    bool awaits_recall; /* of mirror leases: mirror_recalls.h */
};

struct timers {
    struct table by_recipe;
    struct deadlines due;
    struct work_item dispatch; /* moves due timers to the queues of their owners */
    struct list all, failing, unlogged;
    uint64_t failing_count;
    uint64_t order;    /* of the timer that was scheduled last */
    bool await_recall; /* some timer does */
};

/* --- timers.c --- */

void timers_init(struct timers *all);
void timers_clear(struct resolver *r);
void timers_poll(struct resolver *r);
void timers_resume(struct resolver *r); /* those that wait for a recall */
bool timers_are_due_soon(const struct resolver *r);

/* A new timer is due at once. NULL: the name is too long for a recipe. */
struct timer *timer_new(struct resolver *r, enum timer_kind kind, struct bytes recipe);
void timer_free(struct resolver *r, struct timer *t);
/* Any of the recipe's timers of that kind, or NULL. */
struct timer *timer_find(const struct resolver *r, enum timer_kind kind,
                         struct bytes recipe);
void timer_name_function(struct timer *t, struct bytes function);
/* A time in the past means now, behind the timers that are due already. */
void timer_wake_at(struct resolver *r, struct timer *t, uint64_t time_ms);

/* A step is timer_begin(), timer_call(), the caller's records, and timer_commit(). */
void timer_begin(struct resolver *r, const struct timer *t);
/* Runs t->function and the triggers that its writes fire. `cursor` may be NULL; it receives the
 * value with which the function continues, or nothing. Returns 0, the error, after which the
 * transaction is empty again, or ERR_PENDING: the step is postponed, and must not be committed. */
int timer_call(struct resolver *r, struct timer *t, const struct script_event *event,
               struct buf *cursor);
/* Fails a step whose function succeeded: logs `why`, empties the transaction, returns `code`. */
int timer_reject(struct resolver *r, const struct timer *t, int code, const char *why);
/* Sets or creates a record. No quota applies, or a full tree would repeat the run. False if an
 * administrator's node is in the way. */
bool timer_store(struct resolver *r, struct bytes path, struct bytes data,
                 enum node_life parent_life);
/* `stored` is false if timer_store() failed. Then nothing is committed (T1). */
void timer_commit(struct resolver *r, struct timer *t, bool stored);

/* --- timer_failures.c --- */

void timer_set_failures(struct resolver *r, struct timer *t, uint64_t failures, int code);

/* --- trigger_schedule.c --- */

/* Replaces the recipe's scheduled timers by those among these bindings. */
void schedules_load(struct resolver *r, struct bytes recipe, struct bytes bindings);
/* The number of timers that schedules_load() would make. */
size_t schedules_count(struct bytes bindings);
/* In the transaction of a put: deletes the records of the functions whose schedule changes. The
 * other functions keep their runs that are due. */
int schedules_forget(struct resolver *r, struct bytes recipe, struct bytes old_bindings,
                     struct bytes new_bindings);
void schedule_step(struct resolver *r, struct timer *t);

/* --- timer_queue.c --- */

/* `directory` is the name of a child of LATER_DIRECTORY in which something changed. */
void timer_queue_changed(struct resolver *r, struct bytes directory);
void timer_queues_recipe_changed(struct resolver *r, struct bytes recipe);
void timer_queue_step(struct resolver *r, struct timer *t);

#endif
