/* pacing.h -- charges the resolver's work to the user who causes it (core/access/user_pace.h).
 *
 * It also keeps the changes from outrunning the state's flush. A small request can change many large
 * cells, so the log's backlog does not slow it down. While the pending and the unflushed cells exceed
 * `unflushed_bytes_max`, each queue of work that has added more than a little is paused. Other users
 * go on. Work without a user shares one queue of each kind. Deletions have few bytes, so the number of
 * cells is limited in the same way.
 *
 * A single transaction can change 64 MiB, and each queue could add one before the flush. So for a while after a large
 * change, all queues of its user wait at twice that limit, and those that make large changes share a
 * rate. Without a user, the expiries that may fire triggers form such a group, and so do the timers
 * and migrations.
 *
 * Lock delays and deferred cleanups are stored as records that no quota counts, and a transaction adds
 * them much faster than they expire. So each user may add them only at a fixed rate, after a burst.
 *
 * Work that needs a user's large rules compiled is paused once the turn has compiled enough. */
#ifndef CORE_RESOLVER_PACING_H
#define CORE_RESOLVER_PACING_H

#include "core/resolver/txn/state.h"

/* One request, one run of a woken call, or one step of a timer. */
struct paced_work {
    struct user_usage *user;
    struct user_pace *pace; /* NULL: it is not limited */
    struct unflushed *unflushed;
    struct large_changes *large;       /* NULL: they do not pause it */
    uint64_t fuel;                     /* of the resolver when the work began */
    size_t batch_bytes, pending_bytes; /* likewise */
    uint64_t changed_cells;            /* likewise */
    bool awaits_cleanup, awaits_rules;
    bool awaits_other_team; /* its cleanup need not hold the user's other connections */
    bool is_step; /* of work that the server has split, so its length costs nothing extra */
    uint32_t began_cpu_ms;
};

/* `may_wait`: the caller will obey pacing_pauses(). */
struct paced_work pacing_of_request(struct resolver *r, const struct asker *a,
                                    const struct request *q, bool may_wait);
struct paced_work pacing_of_held(struct resolver *r, struct user_usage *u,
                                 struct bytes request);
/* This counts toward no time share, and only waits for the flush. */
struct paced_work pacing_of_nobody(struct resolver *r, enum unpaced_kind kind);
struct paced_work pacing_of_woken(struct resolver *r, struct user_usage *u);
struct paced_work pacing_of_cleanup(struct resolver *r, struct user_usage *u);
/* The owner of the recipe pays. Without one, timers that have failed or were slow yield to all
 * active users. */
struct paced_work pacing_of_timer(struct resolver *r, struct bytes recipe, bool is_retry);
struct paced_work pacing_of_migration(struct resolver *r, struct bytes recipe);
/* Of the `cancel` functions and triggers that the end of the user's session runs. */
enum ending_stage { ENDING_FIRST, ENDING_LATER };
struct paced_work pacing_of_ending(struct resolver *r, struct user_usage *u,
                                   enum ending_stage stage);
bool pacing_pauses_ending(struct resolver *r, struct user_usage *u,
                          enum ending_stage stage);
/* The triggers of an expiry can belong to several owners, so no user pays. Instead, expiries that
 * fire triggers yield to active users after they have written much or taken long. */
void pacing_charge_expiries(struct resolver *r, size_t logged_bytes, uint32_t cpu_ms);
bool pacing_pauses_expiries(struct resolver *r);
/* Queues without a user run any user's triggers, so no user's pause keeps their long runs apart.
 * After a very long turn they therefore wait until the requests in flight can have finished. Call
 * this once per tick. Two gaps always have a tick between them. */
bool pacing_leaves_gap(struct resolver *r);
/* The timers of built-in recipes are ordered by time for all users. False: this
 * user has lately had a turn's fuel there, so its items must make way for those of other users. */
bool pacing_has_allowance(const struct resolver *r, const struct user_allowance *a);
/* What an item spends is the growth of this. A full batch or a pause for the flush ends a turn too. */
uint64_t pacing_turn_used(const struct resolver *r);
void pacing_spend_allowance(const struct resolver *r, struct user_allowance *a,
                            uint64_t used_before);
bool pacing_flush_is_behind(const struct resolver *r);
/* True: the work must not begin yet. */
bool pacing_pauses(struct resolver *r, const struct paced_work *w);
/* After the work, and before the open batch is taken. */
void pacing_charge(struct resolver *r, const struct paced_work *w, size_t request_bytes);
/* Instead of that, for work that counts toward no time share. */
void pacing_count_unflushed(const struct resolver *r, const struct paced_work *w);
/* `bytes` is a transaction's `record_bytes`. `u` may be NULL. */
void pacing_count_records(const struct resolver *r, struct user_usage *u, uint64_t bytes);
bool pacing_awaits_records(const struct resolver *r, const struct user_usage *u);
/* Moves the records of `t`, in which a trigger has run for an expiry, to the account of the
 * recipe's owner. An expiry cannot wait, so if the owner has too many, `t` must be discarded. */
bool pacing_admits_records(struct resolver *r, struct bytes recipe, struct tx *t);
/* Very slow triggers of background work pause their owner, whose own slow requests would otherwise
 * follow without a gap. */
void pacing_note_trigger(struct resolver *r, struct bytes recipe, uint32_t cpu_ms);

#endif
