#include "core/access/user_pace.h"

/* The hash of the name is the same in every ledger. */
static uint64_t id_of(const struct user_usage *u)
{
    return u == NULL ? 0 : u->link.hash;
}

void pace_note_active(struct user_shares *s, const struct user_usage *u, uint64_t now_ms)
{
    if (s->active[0].user != id_of(u)) s->active[1] = s->active[0];
    s->active[0] = (struct active_user){ id_of(u), now_ms + PACE_ACTIVE_MS };
}

bool pace_is_limited(const struct user_shares *s, const struct user_usage *u,
                     uint64_t now_ms)
{
    const struct active_user *other = &s->active[s->active[0].user == id_of(u) ? 1 : 0];

    return s->max[SHARE_WORK] != 0 && now_ms < other->until_ms;
}

static uint64_t at_most(uint64_t value, uint64_t max)
{
    return value < max ? value : max;
}

static uint64_t price_of(uint64_t work_us)
{
    const uint64_t us = at_most(work_us, PACE_PRICE_US_MAX);

    return at_most(us + us * us / PACE_DOUBLE_US, PACE_PRICE_US_MAX);
}

void pace_charge_price(struct user_shares *s, const struct user_usage *u,
                       struct user_pace *pace, uint64_t price_us, uint64_t now_ms)
{
    if (u != NULL) pace_note_active(s, u, now_ms);
    if (!pace_is_limited(s, u, now_ms)) return;
    const uint64_t percent = s->max[SHARE_WORK], now_us = 1000 * now_ms;
    const uint64_t owed_us = pace->paid_us > now_us ? pace->paid_us - now_us : 0;

    pace->paid_us = now_us + at_most(owed_us + price_us * 100 / percent,
                                     PACE_BURST_US + PACE_PRICE_US_MAX * 100 / percent);
}

void pace_charge(struct user_shares *s, const struct user_usage *u, struct user_pace *pace,
                 uint64_t work_us, uint64_t now_ms)
{
    pace_charge_price(s, u, pace, price_of(work_us), now_ms);
}

enum {
    SLOW_MS = 2000, /* a user or a queue counts as slow for this long after long work */
    EXTRA_MS_MAX = 100,
    GAP_MS_MIN = 15, /* enough to replicate a write */
    GAP_MS_MAX = 40,
};

/* Takes the user's own entry, or else the one that ends first. */
static void pause_all_queues(struct user_shares *s, uint64_t user, uint64_t ended_ms,
                             uint64_t until_ms)
{
    struct slow_user *entry = s->slow;

    for (size_t i = 1; i < sizeof s->slow / sizeof *s->slow && entry->user != user; i++) {
        if (s->slow[i].user == user || s->slow[i].until_ms < entry->until_ms)
            entry = &s->slow[i];
    }
    *entry = (struct slow_user){ user, ended_ms, until_ms };
}

/* Work of no user extends the pauses of those who lately were slow and may have caused it. */
static void extend_pauses(struct user_shares *s, uint64_t blamed, uint64_t until_ms,
                          uint64_t now_ms)
{
    for (size_t i = 0; i < sizeof s->slow / sizeof *s->slow; i++) {
        if (blamed != 0 && s->slow[i].user != blamed) continue;
        if (s->slow[i].ended_ms != 0 && now_ms < s->slow[i].ended_ms + SLOW_MS &&
            until_ms > s->slow[i].until_ms)
            s->slow[i].until_ms = until_ms;
    }
}

/* A queue that lately had long work stays paused a little longer, so the others get their turn. If it
 * has no user, it waits for every user's pause. */
static bool all_queues_are_paused(const struct user_shares *s, uint64_t user,
                                  const struct user_pace *pace, uint64_t now_ms)
{
    if (s->slow_until_ms == 0 || now_ms >= s->slow_until_ms + EXTRA_MS_MAX) return false;
    const uint64_t age_ms = now_ms > pace->long_ms ? now_ms - pace->long_ms : 0;
    const bool is_slow = pace->long_ms != 0 && age_ms < SLOW_MS;
    const uint64_t extra_ms = is_slow ? EXTRA_MS_MAX - age_ms * EXTRA_MS_MAX / SLOW_MS : 0;

    if (user == 0) return is_slow && now_ms < s->slow_until_ms + extra_ms;
    for (size_t i = 0; i < sizeof s->slow / sizeof *s->slow; i++) {
        if (s->slow[i].user == user) return now_ms < s->slow[i].until_ms + extra_ms;
    }
    return false;
}

/* The pauses of several slow users overlap, so their pieces would follow each other without a gap.
 * The queue whose own long work is oldest has the shortest gap, and goes next. Long iterations can
 * upset that order, so a queue stops waiting once another one has passed it. */
static bool leaves_gap(const struct user_shares *s, const struct user_pace *pace,
                       uint64_t now_ms)
{
    if (!pace->is_often_slow || pace->long_ms < s->passed_ms ||
        now_ms >= pace->long_ms + SLOW_MS)
        return false;
    const uint64_t age_ms = now_ms > pace->long_ms ? now_ms - pace->long_ms : 0;

    return now_ms <
           s->long_ended_ms + GAP_MS_MAX - age_ms * (GAP_MS_MAX - GAP_MS_MIN) / SLOW_MS;
}

/* On a busy machine, work takes longer than its CPU time. */
static uint64_t end_of_work(const struct user_shares *s, uint64_t earliest_ms)
{
    const uint64_t clock_ms = s->clock_ms == NULL ? 0 : s->clock_ms();

    return clock_ms > earliest_ms ? clock_ms : earliest_ms;
}

void pace_charge_timed(struct user_shares *s, const struct user_usage *u,
                       struct user_pace *pace, uint64_t work_us, uint32_t cpu_ms,
                       uint64_t now_ms)
{
    if (cpu_ms < PACE_LONG_MS) {
        pace_charge(s, u, pace, work_us, now_ms);
        return;
    }
    const uint64_t long_ms = cpu_ms, ended_ms = end_of_work(s, now_ms + long_ms);

    /* It delays the renewals, expiries and hand-overs of users who send nothing else. */
    if (cpu_ms >= PACE_VERY_LONG_MS) pace_note_active(s, NULL, ended_ms);
    s->had_very_long_work |= cpu_ms >= PACE_VERY_LONG_MS;
    pace_charge(s, u, pace, work_us > 1000 * long_ms ? work_us : 1000 * long_ms, ended_ms);
    if (!pace_is_limited(s, u, now_ms)) return;
    const uint64_t until_ms =
        ended_ms - long_ms +
        at_most(long_ms * 100 / s->max[SHARE_WORK], long_ms + PACE_ACTIVE_MS);

    pace->is_often_slow = pace->long_ms != 0 && ended_ms < pace->long_ms + 2 * SLOW_MS;
    if (pace->long_ms > s->passed_ms) s->passed_ms = pace->long_ms;
    pace->long_ms = s->long_ended_ms = ended_ms;
    if (u == NULL) extend_pauses(s, pace->blamed, until_ms, now_ms);
    else pause_all_queues(s, id_of(u), ended_ms, until_ms);
    if (until_ms > s->slow_until_ms) s->slow_until_ms = until_ms;
}

bool pace_must_wait(const struct user_shares *s, const struct user_usage *u,
                    const struct user_pace *pace, uint64_t now_ms)
{
    return (pace->paid_us > 1000 * now_ms + PACE_BURST_US ||
            all_queues_are_paused(s, id_of(u), pace, now_ms) ||
            leaves_gap(s, pace, now_ms)) &&
           pace_is_limited(s, u, now_ms);
}
