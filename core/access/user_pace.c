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

void pace_charge_timed(struct user_shares *s, const struct user_usage *u,
                       struct user_pace *pace, uint64_t work_us, uint32_t cpu_ms,
                       uint64_t now_ms)
{
    const uint64_t long_ms = cpu_ms >= PACE_LONG_MS ? cpu_ms : 0;

    pace_charge(s, u, pace, work_us > 1000 * long_ms ? work_us : 1000 * long_ms,
                now_ms + long_ms);
}

bool pace_must_wait(const struct user_shares *s, const struct user_usage *u,
                    const struct user_pace *pace, uint64_t now_ms)
{
    return pace->paid_us > 1000 * now_ms + PACE_BURST_US && pace_is_limited(s, u, now_ms);
}
