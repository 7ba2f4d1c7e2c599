/* scheduler.h -- decides which work of a server runs next.
 *
 * Work comes from sources, such as a connection or a user's woken calls. Each source belongs to an
 * account (account_id.h), and works in steps. The scheduler measures each step and charges its account.
 *
 * 1. Accounts take turns of SLICE_US (deficit round robin), and the sources of an account take turns
 *    step by step. An account that had no work and has no debt goes before those that are busy.
 * 2. A step cannot be interrupted. What it takes beyond the slice is debt, up to DEBT_US_MAX, for which
 *    the account misses turns.
 * 3. A loop iteration has two stages, and each ends after STAGE_US.
 * 4. While another user has work, a user or the background gets at most `user-work-percent` of the time.
 * 5. While the write gate is limited, the leader's stage serves only accounts with a positive balance of
 *    changed bytes, and the others wait in order. Each iteration refills the balances if the
 *    gate is open, or has opened since the last refill. New accounts share NEW_ACCOUNTS_BYTES until the next,
 *    or short connections could keep the gate from opening.
 *
 * Pure: the clock is injected. tuning.h has the constants. */
#ifndef CORE_SCHEDULER_SCHEDULER_H
#define CORE_SCHEDULER_SCHEDULER_H

#include "core/base/list.h"
#include "core/scheduler/account_id.h"
#include "core/scheduler/tuning.h"

struct scheduler;
struct account;

enum loop_stage { STAGE_CLIENTS, STAGE_LEADER, STAGES };

enum step_result {
    STEP_DONE,  /* it has no work, or it is blocked: it runs again after scheduler_wake() */
    STEP_MORE,  /* it runs again in its next turn */
    STEP_LATER, /* it runs again in a later iteration, within RETRY_US */
};

/* Its owner embeds it, and sets the first four fields. The others start as zero. */
struct work_source {
    /* May wake and cancel any source. It may free its own source after scheduler_cancel(). */
    enum step_result (*step)(struct work_source *source);
    enum loop_stage stage;
    uint64_t account_id; /* a change takes effect after the next scheduler_cancel() */
    void *user;          /* for scheduler_config.paused; may be NULL */

    struct account *account; /* NULL: it has no work */
    struct list link;
    bool is_deferred;  /* by STEP_LATER */
    uint64_t spent_us; /* in all its steps */
};

struct scheduler_config {
    void *ctx;
    uint64_t (*now_us)(void *ctx); /* monotonic */
    const uint64_t *work_percent;  /* borrowed; NULL or 0: no limit */
    /* Rule 4 begins to hold back a source with this `user`, which is not NULL. May be NULL. */
    void (*paused)(void *ctx, void *user);
};

struct scheduler *scheduler_new(const struct scheduler_config *config);
void scheduler_free(struct scheduler *s); /* no source has work */

/* The source has work. It keeps its place if it has one. A step that wakes its own source runs again. */
void scheduler_wake(struct scheduler *s, struct work_source *source);
/* The source has no work, and may be freed. */
void scheduler_cancel(struct scheduler *s, struct work_source *source);

static inline bool source_has_work(const struct work_source *source)
{
    return source->account != NULL;
}

/* Gives the stage its time for a new iteration. */
void scheduler_begin(struct scheduler *s, enum loop_stage stage);
/* Runs steps until the stage has no time or no work, or `may_step` is false. That function may be NULL.
 * An iteration may have several runs, but they must not nest. */
void scheduler_run(struct scheduler *s, enum loop_stage stage, bool (*may_step)(void *ctx),
                   void *ctx);
/* For a step that loops over items: its slice is over, so it should return STEP_MORE. It reads the
 * clock. Outside a step it is false. */
bool scheduler_should_yield(const struct scheduler *s);
bool scheduler_stage_is_over(const struct scheduler *s, enum loop_stage stage);

/* For work that cannot be a step, such as delivering the events of a transaction. It counts against the
 * account, but not against the stage's time. */
uint64_t scheduler_now_us(const struct scheduler *s);
void scheduler_charge(struct scheduler *s, enum loop_stage stage, uint64_t account_id,
                      uint64_t us);
/* The user has work elsewhere that waits for this server, such as a write that needs its vote. */
void scheduler_note_active(struct scheduler *s, uint64_t account_id);

enum stage_state {
    STAGE_IDLE,    /* the loop may sleep */
    STAGE_WAITING, /* the next iteration must begin within RETRY_US */
    STAGE_READY,   /* it must begin at once */
};
enum stage_state scheduler_state(const struct scheduler *s, enum loop_stage stage);

/* Sets the write gate from the bytes that await a flush or an apply. It is limited from `threshold`. */
void scheduler_set_gate(struct scheduler *s, uint64_t bytes, uint64_t threshold);
/* The current step has changed so many bytes. Outside a step, nobody pays. */
void scheduler_charge_bytes(struct scheduler *s, uint64_t bytes);

#endif
