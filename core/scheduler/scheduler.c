#include "core/scheduler/scheduler.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/table.h"

/* An account's part in one stage. */
struct turn {
    struct list link; /* in `fresh`, `busy` or `waiting` of the stage, or in none */
    struct list sources;
    size_t count; /* of them */
    int64_t credit_us;
    struct account *account;
    bool is_waiting;
};

struct account {
    struct table_link link;
    struct list by_all;
    uint64_t id;
    size_t sources; /* that have work */
    struct turn turns[STAGES];
    uint64_t paid_us; /* when its work so far is within `user-work-percent` */
    bool is_paused;
    int64_t balance_bytes;
    uint64_t refills; /* that the balance includes */
    uint64_t refills_at_creation;
};

struct run_queue {
    struct list fresh, busy; /* of turns; an account is fresh for its first slice */
    struct list waiting;     /* of turns that rule 4 or 5 holds back in this iteration */
    struct list deferred;    /* of sources */
    size_t ready;            /* the sources of the turns in `fresh` and `busy` */
    uint64_t spent_us;
};

struct scheduler {
    struct scheduler_config config;
    struct table by_id;
    struct list accounts;
    struct run_queue stages[STAGES];
    uint64_t now_us;   /* the latest reading, which is when the current step began */
    struct turn *turn; /* of the current step, or NULL */
    struct work_source *source; /* likewise, unless it was cancelled */
    bool source_was_woken;
    struct active_user {
        uint64_t id, until_us;
    } active[2]; /* the two users who had work last, the latest first */
    enum { GATE_OPEN, GATE_LIMITED, GATE_SHUT } gate;
    bool has_opened; /* since the last refill, although it may be closed again */
    uint64_t refills;
    uint64_t
        new_accounts_bytes; /* spent of their balances by the accounts newer than the last refill */
};

/* --- accounts --- */

static struct account *account_new(struct scheduler *s, uint64_t id, uint64_t hash)
{
    struct account *a = mem_alloc(sizeof *a);
    const bool has_balance =
        id <= ACCOUNT_SESSIONS || s->new_accounts_bytes < NEW_ACCOUNTS_BYTES;

    *a = (struct account){ .id = id,
                           .balance_bytes = has_balance ? WRITE_BALANCE_BYTES : 0,
                           .refills = s->refills,
                           .refills_at_creation = s->refills };
    for (struct turn *t = a->turns; t < a->turns + STAGES; t++) {
        list_init(&t->link);
        list_init(&t->sources);
        t->account = a;
    }
    list_push(&s->accounts, &a->by_all);
    table_add(&s->by_id, &a->link, hash);
    return a;
}

static struct account *account_of(struct scheduler *s, uint64_t id)
{
    const uint64_t hash = hash_u64(id, 0);
    struct table_link *at = s->by_id.count == 0 ? NULL : table_chain(&s->by_id, hash);

    for (; at != NULL; at = at->next) {
        struct account *a = CONTAINER_OF(at, struct account, link);

        if (a->id == id) return a;
    }
    return account_new(s, id, hash);
}

static void account_free(struct scheduler *s, struct account *a)
{
    CHECK(a->sources == 0);
    for (int i = 0; i < STAGES; i++) list_remove(&a->turns[i].link);
    list_remove(&a->by_all);
    table_remove(&s->by_id, &a->link);
    free(a);
}

static int64_t balance_of(const struct scheduler *s, struct account *a)
{
    a->balance_bytes += (int64_t) (s->refills - a->refills) * WRITE_BALANCE_BYTES;
    if (a->balance_bytes > WRITE_BALANCE_BYTES) a->balance_bytes = WRITE_BALANCE_BYTES;
    a->refills = s->refills;
    return a->balance_bytes;
}

/* An account without work keeps its debts for DEBT_US_MAX, or a client that sends one long request at
 * a time would never pay. */
static bool is_settled(const struct scheduler *s, struct account *a)
{
    return a->sources == 0 && a->paid_us + DEBT_US_MAX < s->now_us &&
           balance_of(s, a) == WRITE_BALANCE_BYTES;
}

/* Frees settled accounts until it meets one that is in use. */
static void sweep_accounts(struct scheduler *s)
{
    while (!list_empty(&s->accounts)) {
        struct account *a = LIST_FIRST(&s->accounts, struct account, by_all);

        if (!is_settled(s, a)) {
            list_remove(&a->by_all);
            list_push(&s->accounts, &a->by_all);
            return;
        }
        account_free(s, a);
    }
}

/* --- `user-work-percent` --- */

static void note_active(struct scheduler *s, uint64_t id)
{
    if (!account_is_user(id)) return;
    if (s->active[0].id != id) s->active[1] = s->active[0];
    s->active[0] = (struct active_user){ id, s->now_us + ACTIVE_US };
}

/* 0 if the account has no limit at the time `at_us`. */
static uint64_t percent_of(const struct scheduler *s, const struct account *a,
                           uint64_t at_us)
{
    if (s->config.work_percent == NULL) return 0;
    if (!account_is_user(a->id) && a->id != ACCOUNT_BACKGROUND) return 0;
    return at_us < s->active[s->active[0].id == a->id].until_us ? *s->config.work_percent
                                                                : 0;
}

/* The work has just ended. */
static void charge(struct scheduler *s, struct turn *t, uint64_t took_us)
{
    struct account *a = t->account;
    const uint64_t us = took_us < DEBT_US_MAX ? took_us : DEBT_US_MAX;
    const uint64_t began_us = s->now_us > us ? s->now_us - us : 0;
    const uint64_t percent = percent_of(s, a, began_us);

    t->credit_us -= (int64_t) us;
    if (t->credit_us < -DEBT_US_MAX) t->credit_us = -DEBT_US_MAX;
    note_active(s, a->id);
    if (percent == 0) {
        a->paid_us = s->now_us;
        return;
    }
    const uint64_t paid_us_max = s->now_us + (uint64_t) DEBT_US_MAX * 100 / percent;

    a->paid_us = (a->paid_us > began_us ? a->paid_us : began_us) + us * 100 / percent;
    if (a->paid_us > paid_us_max) a->paid_us = paid_us_max;
}

static bool must_pause(struct scheduler *s, const struct turn *t)
{
    struct account *a = t->account;
    const bool was_paused = a->is_paused;
    void *user = LIST_FIRST(&t->sources, struct work_source, link)->user;

    a->is_paused = a->paid_us > s->now_us + BURST_US && percent_of(s, a, s->now_us) != 0;
    if (a->is_paused && !was_paused && user != NULL && s->config.paused != NULL)
        s->config.paused(s->config.ctx, user);
    return a->is_paused;
}

/* --- the write gate --- */

static void refill(struct scheduler *s)
{
    s->refills++;
    s->new_accounts_bytes = 0;
    s->has_opened = false;
}

void scheduler_set_gate(struct scheduler *s, uint64_t bytes, uint64_t threshold)
{
    if (bytes < threshold && s->gate != GATE_OPEN) s->has_opened = true;
    if (bytes < threshold) s->gate = GATE_OPEN;
    else s->gate = bytes / GATE_SHUT_FACTOR < threshold ? GATE_LIMITED : GATE_SHUT;
}

void scheduler_charge_bytes(struct scheduler *s, uint64_t bytes)
{
    if (s->turn == NULL) return;
    struct account *a = s->turn->account;
    const int64_t before = balance_of(s, a), balance = before - (int64_t) bytes;

    a->balance_bytes = balance > -WRITE_DEBT_BYTES_MAX ? balance : -WRITE_DEBT_BYTES_MAX;
    if (a->refills_at_creation == s->refills && before > 0)
        s->new_accounts_bytes += balance > 0 ? bytes : (uint64_t) before;
}

static bool is_gated(const struct scheduler *s, enum loop_stage stage, struct account *a)
{
    if (stage != STAGE_LEADER || s->gate == GATE_OPEN) return false;
    return s->gate == GATE_SHUT || balance_of(s, a) <= 0;
}

/* --- turns --- */

static void move_to(struct list *list, struct list *link)
{
    list_remove(link);
    list_push(list, link);
}

static void enqueue(struct scheduler *s, struct work_source *source)
{
    struct run_queue *q = &s->stages[source->stage];
    struct turn *t = &source->account->turns[source->stage];

    list_push(&t->sources, &source->link);
    t->count++;
    q->ready += !t->is_waiting;
    if (!list_empty(&t->link)) return;
    if (t->credit_us >= 0) t->credit_us = SLICE_US;
    list_push(t->credit_us > 0 ? &q->fresh : &q->busy, &t->link);
}

static void dequeue(struct scheduler *s, struct work_source *source)
{
    struct turn *t = &source->account->turns[source->stage];

    list_remove(&source->link);
    if (source->is_deferred) {
        source->is_deferred = false;
        return;
    }
    t->count--;
    s->stages[source->stage].ready -= !t->is_waiting;
}

void scheduler_wake(struct scheduler *s, struct work_source *source)
{
    if (source == s->source) s->source_was_woken = true;
    if (source->account == NULL) {
        source->account = account_of(s, source->account_id);
        source->account->sources++;
    } else if (source->is_deferred) {
        dequeue(s, source);
    } else {
        return;
    }
    enqueue(s, source);
}

void scheduler_cancel(struct scheduler *s, struct work_source *source)
{
    if (source->account == NULL) return;
    if (source == s->source) s->source = NULL;
    dequeue(s, source);
    source->account->sources--;
    source->account = NULL;
}

static void set_waiting(struct run_queue *q, struct turn *t, bool is_waiting)
{
    t->is_waiting = is_waiting;
    q->ready = is_waiting ? q->ready - t->count : q->ready + t->count;
    move_to(is_waiting ? &q->waiting : &q->busy, &t->link);
}

/* An account without work leaves by way of `busy`. Otherwise accounts that come and go could stay fresh
 * and starve the busy ones. */
static struct turn *next_turn(struct scheduler *s, enum loop_stage stage)
{
    struct run_queue *q = &s->stages[stage];

    while (q->ready > 0) {
        const bool is_fresh = !list_empty(&q->fresh);
        struct turn *t = LIST_FIRST(is_fresh ? &q->fresh : &q->busy, struct turn, link);

        if (t->credit_us <= 0) {
            t->credit_us += SLICE_US;
            move_to(&q->busy, &t->link);
        } else if (t->count == 0) {
            list_remove(&t->link);
            if (is_fresh) list_push(&q->busy, &t->link);
        } else if (is_fresh && is_gated(s, stage, t->account)) {
            move_to(&q->busy, &t->link); /* it waits behind those that came before it */
        } else if (is_gated(s, stage, t->account) || must_pause(s, t)) {
            set_waiting(q, t, true);
        } else {
            return t;
        }
    }
    return NULL;
}

static void requeue(struct scheduler *s, struct turn *t, struct work_source *source,
                    enum step_result result)
{
    if (result == STEP_LATER) {
        dequeue(s, source);
        source->is_deferred = true;
        list_push(&s->stages[source->stage].deferred, &source->link);
    } else if (result == STEP_MORE || s->source_was_woken) {
        move_to(&t->sources, &source->link);
    } else {
        scheduler_cancel(s, source);
    }
}

static void run_step(struct scheduler *s, enum loop_stage stage, struct turn *t)
{
    const uint64_t began_us = s->now_us;

    s->turn = t;
    s->source = LIST_FIRST(&t->sources, struct work_source, link);
    s->source_was_woken = false;
    const enum step_result result = s->source->step(s->source);

    s->now_us = scheduler_now_us(s);
    if (s->source != NULL) {
        s->source->spent_us += s->now_us - began_us;
        requeue(s, t, s->source, result);
    }
    s->turn = NULL;
    s->source = NULL;
    s->stages[stage].spent_us += s->now_us - began_us;
    charge(s, t, s->now_us - began_us);
    /* The account that has closed the gate must not be the first when it opens. */
    if (is_gated(s, stage, t->account)) move_to(&s->stages[stage].busy, &t->link);
}

void scheduler_run(struct scheduler *s, enum loop_stage stage, bool (*may_step)(void *ctx),
                   void *ctx)
{
    CHECK(s->turn == NULL);
    if (s->stages[stage].ready == 0) return;
    s->now_us = scheduler_now_us(s);
    while (!scheduler_stage_is_over(s, stage) && (may_step == NULL || may_step(ctx))) {
        struct turn *t = next_turn(s, stage);

        if (t == NULL) return;
        run_step(s, stage, t);
    }
}

void scheduler_begin(struct scheduler *s, enum loop_stage stage)
{
    struct run_queue *q = &s->stages[stage];

    CHECK(s->turn == NULL);
    q->spent_us = 0;
    if (stage == STAGE_LEADER && (s->gate == GATE_OPEN || s->has_opened)) refill(s);
    while (!list_empty(&q->waiting))
        set_waiting(q, LIST_FIRST(&q->waiting, struct turn, link), false);
    while (!list_empty(&q->deferred))
        scheduler_wake(s, LIST_FIRST(&q->deferred, struct work_source, link));
    sweep_accounts(s);
}

bool scheduler_should_yield(const struct scheduler *s)
{
    if (s->turn == NULL) return false;
    return scheduler_now_us(s) - s->now_us >= SLICE_US;
}

bool scheduler_stage_is_over(const struct scheduler *s, enum loop_stage stage)
{
    return s->stages[stage].spent_us >= STAGE_US;
}

enum stage_state scheduler_state(const struct scheduler *s, enum loop_stage stage)
{
    const struct run_queue *q = &s->stages[stage];

    if (q->ready > 0) return STAGE_READY;
    return list_empty(&q->waiting) && list_empty(&q->deferred) ? STAGE_IDLE : STAGE_WAITING;
}

uint64_t scheduler_now_us(const struct scheduler *s)
{
    return s->config.now_us(s->config.ctx);
}

/* The current step is measured from `now_us`, which must not move during it. */
static void update_time(struct scheduler *s)
{
    if (s->turn == NULL) s->now_us = scheduler_now_us(s);
}

void scheduler_charge(struct scheduler *s, enum loop_stage stage, uint64_t account_id,
                      uint64_t us)
{
    update_time(s);
    charge(s, &account_of(s, account_id)->turns[stage], us);
}

void scheduler_note_active(struct scheduler *s, uint64_t account_id)
{
    if (!account_is_user(account_id)) return;
    update_time(s);
    note_active(s, account_id);
}

struct scheduler *scheduler_new(const struct scheduler_config *config)
{
    struct scheduler *s = mem_zalloc(sizeof *s);

    s->config = *config;
    list_init(&s->accounts);
    for (struct run_queue *q = s->stages; q < s->stages + STAGES; q++) {
        list_init(&q->fresh);
        list_init(&q->busy);
        list_init(&q->waiting);
        list_init(&q->deferred);
    }
    return s;
}

void scheduler_free(struct scheduler *s)
{
    if (s == NULL) return;
    while (!list_empty(&s->accounts))
        account_free(s, LIST_FIRST(&s->accounts, struct account, by_all));
    table_fini(&s->by_id);
    free(s);
}
