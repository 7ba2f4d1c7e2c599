/* user_pace.h -- limits one user's share of a server's time while other users are active.
 *
 * Taking turns is not enough. A request needs several loop iterations on several servers, and
 * in each of them it would wait for a full turn of the busy user. So work is paid for with
 * time: at `user-work-percent` = 50, one millisecond of work takes two milliseconds to pay
 * off, and a user who owes more than PACE_BURST_US is paused. A user who is alone pays nothing.
 *
 * Work is counted in estimated microseconds. Only long work is timed too. The server cannot interrupt
 * a request, so the delay that it causes for others grows with the square of its length. Its price does too.
 *
 * Each queue of work has its own `struct user_pace` per user. With a common one, the queue that
 * is served first would starve the others. Long work also pauses the user's other queues, or their
 * long pieces would follow each other without a gap. Pure. */
#ifndef CORE_ACCESS_USER_PACE_H
#define CORE_ACCESS_USER_PACE_H

#include "core/access/user_shares.h"

enum {
    PACE_ACTIVE_MS = 1000, /* a user counts as active for this long after a request */
    PACE_BURST_US = 4000,
    PACE_READ_US = 4,          /* the work of a small read */
    PACE_WRITE_US = 8,         /* of a small write, with its replication */
    PACE_DOUBLE_US = 2000,     /* a request of this length costs twice its work */
    PACE_LONG_MS = 20,         /* two ticks of the CPU clock */
    PACE_VERY_LONG_MS = 60,    /* more than a recipe may take */
    PACE_PRICE_US_MAX = 75000, /* bounds a queue's own pause: 150 ms at 50 percent */
};

void pace_note_active(struct user_shares *s, const struct user_usage *u, uint64_t now_ms);
/* Whether `user-work-percent` applies to the user, because another one is active. */
bool pace_is_limited(const struct user_shares *s, const struct user_usage *u,
                     uint64_t now_ms);

/* In these functions, `u` is NULL for work of no user, which yields to every active user. */

/* Charges one uninterrupted piece of work, and notes the user as active. */
void pace_charge(struct user_shares *s, const struct user_usage *u, struct user_pace *pace,
                 uint64_t work_us, uint64_t now_ms);
/* The same without the extra price for length, for pieces whose size the server has chosen. */
void pace_charge_price(struct user_shares *s, const struct user_usage *u,
                       struct user_pace *pace, uint64_t price_us, uint64_t now_ms);
/* pace_charge() for work that began at `now_ms` and took `cpu_ms`. If it was long, its estimate may be too
 * low, and its pause begins at its end, or the pause would be over by then. */
void pace_charge_timed(struct user_shares *s, const struct user_usage *u,
                       struct user_pace *pace, uint64_t work_us, uint32_t cpu_ms,
                       uint64_t now_ms);
/* True: the next piece of work must wait. The caller then sets `s->pausing`. */
bool pace_must_wait(const struct user_shares *s, const struct user_usage *u,
                    const struct user_pace *pace, uint64_t now_ms);

#endif
