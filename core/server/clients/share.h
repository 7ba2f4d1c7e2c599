/* share.h -- what one connection may take of what all share: the work of a turn, places for
 * requests, memory.
 *
 * A TURN has work for so much (TURN_COST), and a connection has a slice of it. Whoever has
 * spent its slice, or comes when the turn is spent, goes on in the next turn, behind those
 * that wait already; so it costs the others one turn at most, however much it asks for. Of
 * a turn `any` reads may spend half, so they come last, except on a closed server; what keeps sessions alive and what
 * administers the service is done all the same.
 *
 * On a closed server all connections of one USER together have SHARE_USER_COST of a turn. What
 * a user spends beyond that, as with one large answer, is not taken from the others' work. Each
 * of its connections may still take one message, until such messages have cost as much again. After
 * that, only a renewal passes.
 *
 * LARGE RESPONSES of many users would add up, so a turn has a limit for them. Only they wait for it,
 * oldest first. The native protocol has pages instead.
 *
 * PLACES AND MEMORY  A connection may hold a quarter of what is free, and a little in any
 * case. So those that ask for much get equal parts, and leave enough for one that comes.
 *
 * WATCH EVENTS cannot wait for a turn. A connection gets a few of them free in each turn, so one
 * change reaches any number of clients. Further events draw on a pool of the user, from which
 * the connections that have taken most are refused first. Pools count steps (meter.h).
 *
 * Cost is counted and not measured: one unit, near a microsecond, for a request, and one
 * for so many bytes of it or of its answer. Pure. */
#ifndef CORE_SERVER_CLIENTS_SHARE_H
#define CORE_SERVER_CLIENTS_SHARE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/base/limits.h"

enum {
    SHARE_TURN_COST = LIMIT(8192, 64), /* less than a heartbeat may be late */
    SHARE_SLICE_COST = LIMIT(2048, 16),
    SHARE_USER_COST = SHARE_TURN_COST * 3 / 8, /* two busy users leave room for a third */
    SHARE_MODEST_COST = SHARE_TURN_COST / 32,
    SHARE_UNIT_BYTES = 32,
    SHARE_SMALL_BYTES = 1024, /* a smaller response costs no more than its request */
    SHARE_PART = 4,     /* of what is free: one such part */
    SHARE_JOBS_MIN = 8, /* in any case */
    SHARE_REPEATED_BYTES_MAX = 4 << 20, /* of stored results that one turn sends again */
    SHARE_LARGE_BYTES = LIMIT(2 << 20, 4096),           /* a larger response may have to wait */
    SHARE_LARGE_TURN_BYTES = LIMIT(16 << 20, 16 << 10), /* once those of a turn total this */
    EVENT_POOL_STEPS = 1 << 21, /* up to about 95 ms */
    /* While other users are active, the pool takes several turns to fill. */
    EVENT_POOL_REFILL_STEPS = 1 << 19,
    /* While the server is behind its peers, a turn with more steps of all pools refills none. */
    EVENT_LIGHT_TURN_STEPS = 1 << 17,
    EVENT_POOL_STEPS_MIN = 1 << 19,  /* is left after expensive transactions */
    EVENT_ALL_POOLS_STEPS = 3 * EVENT_POOL_STEPS, /* in one turn: two users can empty theirs */
    EVENT_OVERDUE_STEPS = EVENT_POOL_STEPS / 8,   /* of these are left once events are overdue */
    EVENT_POOL_DEBT_STEPS = 1 << 20, /* with this much debt, not even free events are sent */
};

struct shares { /* of all */
    uint64_t turn;
    uint32_t spent;
    bool has_made_room;
    size_t large_bytes;
    /* The lowest ticket for a large response that had to wait in the previous turn, and in this one; or 0. */
    uint64_t due_ticket, waiting_ticket;
    size_t repeated_bytes;
    bool is_repeating; /* the transaction that is being applied returns a stored result */
    uint64_t applied_cost; /* of the turn's transactions (core/tree/tx_meter.h) */
    uint64_t event_steps;  /* that all pools have given in this turn */
    uint64_t event_bytes;  /* of the large deliveries among them */
    uint64_t heavy_turns;  /* so far, with more than EVENT_LIGHT_TURN_STEPS */
    uint32_t event_users;  /* whose pools were used in this turn */
};

struct share {     /* of one */
    uint64_t turn; /* the one that `spent` is about */
    uint32_t spent;
};

struct event_pool { /* initially zero */
    uint64_t turn, heavy_turns; /* of the last refill */
    int64_t used;
    int64_t size;
    bool is_contended;
    struct share visits; /* meter_may_visit() */
    uint64_t unbilled; /* taken in this turn; the caller may reset it */
};

static inline uint32_t share_spent(const struct shares *all, const struct share *part)
{
    return part->turn == all->turn ? part->spent : 0;
}

void shares_next_turn(struct shares *all);
/* New input comes first in a turn, and may spend all of it. This gives part of the turn back for the
 * connections that have waited. Only its first call in a turn has an effect. */
void shares_make_room(struct shares *all);
/* A request, or its answer, of so many bytes. Returns what it cost. */
uint32_t share_spend(struct shares *all, struct share *one, size_t bytes);
/* After share_spend() returned `cost` for a connection of this user. */
void share_of_user_spend(struct shares *all, struct share *user, uint32_t cost);
bool share_of_user_is_over(const struct shares *all, const struct share *user);
/* True: the user has spent so little that it is served although the turn is spent. Otherwise it
 * would wait behind all connections of the busy users. */
bool share_of_user_is_modest(const struct shares *all, const struct share *user);
/* For work beyond the user's share. share_of_user_is_over() applies to `overdraft` too. */
void share_overdraw(const struct shares *all, struct share *overdraft, uint32_t cost);
/* True: a large response must wait for a later turn. `ticket` is its connection's, and initially 0. */
bool share_large_must_wait(struct shares *all, uint64_t *ticket);
void share_large_spend(struct shares *all, uint64_t *ticket, size_t bytes);
/* It waits for the next turn. */
bool share_is_over(const struct shares *all, const struct share *one);
/* So does everybody; `last`: whoever comes last. */
bool shares_are_over(const struct shares *all, bool last);

/* Call it before the pool's first use in a turn. */
void event_pool_refill(struct event_pool *p, uint64_t turn, bool contended);
/* Applying transactions and delivering their events share the time of one turn. A pool also
 * gives no more than is left for all pools, so the users who have taken most are refused first. */
void event_pool_shrink(struct event_pool *p, struct shares *all, bool is_overdue);
/* False: the connection `one` may not take these steps. `free_steps` is its allowance per turn. */
bool event_pool_take(struct event_pool *p, struct share *one, uint64_t steps, uint64_t free_steps);
/* For steps that were already taken. */
void event_pool_charge(struct event_pool *p, struct share *one, uint64_t steps);

/* What one may hold of `max` when `used` of it are in use by all. */
uint64_t share_of(uint64_t max, uint64_t used, uint64_t min);

#endif
